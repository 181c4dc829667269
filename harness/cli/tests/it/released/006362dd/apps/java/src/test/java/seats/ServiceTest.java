package seats;

import danso.Danso;
import org.junit.jupiter.api.Test;

class ServiceTest {
    @Test
    void underFaults() throws Exception {
        Danso.run("seats.toml");
    }
}

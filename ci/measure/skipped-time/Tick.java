import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;

/** Wakes up once a second. */
public final class Tick {
    private Tick() {}

    public static void main(String[] args) {
        Executors.newSingleThreadScheduledExecutor().scheduleAtFixedRate(() -> {}, 1, 1, TimeUnit.SECONDS);
        System.out.println("ready");
    }
}

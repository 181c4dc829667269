import danso.Danso;
import java.net.http.HttpClient;

/** The client of the oracle's system on the adapter for Java. Its argument says whether the test has keys. */
final class Client {
    private Client() {}

    record WithKeys(Danso.Connection to) {
        Object add(Object key, long number) throws Exception {
            return Danso.request("POST", "http://" + to.address() + "/add/" + key + "/" + number, null, Object.class);
        }

        Object read(Object key) throws Exception {
            return Danso.request("POST", "http://" + to.address() + "/read/" + key, null, Object.class);
        }
    }

    record WithoutKeys(Danso.Connection to) {
        Object add(long number) throws Exception {
            return new WithKeys(to).add("all", number);
        }

        Object read() throws Exception {
            return new WithKeys(to).read("all");
        }
    }

    public static void main(String[] args) throws Exception {
        // Loading these classes would delay the first requests until after a listed fault.
        HttpClient.newHttpClient();
        Danso.serveClient(args[0].equals("WithKeys") ? WithKeys.class : WithoutKeys.class);
    }
}

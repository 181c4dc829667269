import com.sun.net.httpserver.HttpServer;
import danso.Danso;
import java.net.InetSocketAddress;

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

    /** Loads the classes of a request. Otherwise that would delay the first ones until after a listed fault. */
    private static void sendRequestToItself() throws Exception {
        HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
        server.createContext("/", exchange -> {
            exchange.sendResponseHeaders(200, -1);
            exchange.close();
        });
        server.start();
        Danso.request("POST", "http://127.0.0.1:" + server.getAddress().getPort(), null, Object.class);
        server.stop(0);
    }

    public static void main(String[] args) throws Exception {
        sendRequestToItself();
        Danso.serveClient(args[0].equals("WithKeys") ? WithKeys.class : WithoutKeys.class);
    }
}

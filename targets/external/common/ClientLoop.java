import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/** The main loop of a client program, with or without `shared = true`: one thread for each client. */
final class ClientLoop {
    /** A connection or session, which performs one operation at a time. */
    interface Client {
        /** Returns the result of the operation, as something that Jackson writes as JSON. */
        Object invoke(JsonNode request) throws Exception;

        void close() throws Exception;
    }

    /** Makes a client before its first operation, and must not perform it. */
    interface Connector {
        Client connect(JsonNode request) throws Exception;
    }

    /** The operation did not take effect, and never will. Every other exception is an unknown outcome. */
    static final class Failed extends Exception {
        Failed(String reason) {
            super(reason);
        }
    }

    private static final ObjectMapper JSON = new ObjectMapper();
    private static final PrintStream OUTPUT = new PrintStream(System.out, true, StandardCharsets.UTF_8);

    private final ExecutorService thread = Executors.newSingleThreadExecutor();
    private Client client;

    /** Answers danso's requests. */
    static void serve(Connector connector) throws IOException {
        // What libraries print must not be taken for a response.
        System.setOut(System.err);
        Map<Long, ClientLoop> clients = new HashMap<>();
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        OUTPUT.println(JSON.createObjectNode().put("type", "ready"));
        for (String line; (line = input.readLine()) != null; ) {
            JsonNode request = JSON.readTree(line);
            long number = request.path("client").asLong();
            if (request.path("type").asText().equals("close")) {
                ClientLoop loop = clients.remove(number);
                loop.thread.execute(loop::close);
                loop.thread.shutdown();
            } else {
                ClientLoop loop = clients.computeIfAbsent(number, unused -> new ClientLoop());
                loop.thread.execute(() -> OUTPUT.println(loop.answer(connector, request)));
            }
        }
        // The threads of a driver would keep the program alive.
        Runtime.getRuntime().halt(0);
    }

    private ObjectNode answer(Connector connector, JsonNode request) {
        ObjectNode response = JSON.createObjectNode().set("op", request.get("op"));
        try {
            if (client == null) {
                client = connector.connect(request);
            }
            JsonNode value = JSON.valueToTree(client.invoke(request));
            return response.put("type", "ok").set("value", value);
        } catch (Failed error) {
            return response.put("type", "fail").put("error", error.getMessage());
        } catch (Exception error) {
            String reason = error.getClass().getSimpleName() + ": " + error.getMessage();
            return response.put("type", client == null ? "fail" : "info").put("error", reason);
        }
    }

    private void close() {
        try {
            if (client != null) {
                client.close();
            }
        } catch (Exception error) {
            System.err.println("closing a client: " + error);
        }
    }
}

package danso;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.EOFException;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.lang.reflect.Constructor;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Type;
import java.net.ConnectException;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeoutException;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.SerializationFeature;
import tools.jackson.databind.cfg.CoercionAction;
import tools.jackson.databind.cfg.CoercionInputShape;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.NullNode;
import tools.jackson.databind.node.ObjectNode;
import tools.jackson.databind.type.LogicalType;

/** Connects a model and a client to danso. See `danso help languages`. */
public final class Danso {
    /** Converts values and results. For your own types, set it to `JSON.rebuild().addModule(module).build()` before you serve. */
    public static JsonMapper JSON = mapper();

    private static final String CHOOSE = "danso:next";

    private Danso() {}

    /**
     * Runs a test file with further arguments of `danso run`. Unless it is valid, throws danso's explanation.
     * The program is $DANSO, or else danso in $PATH. The test starts classes with `java @target/danso.args`.
     */
    public static void run(String file, String... args) throws IOException, InterruptedException {
        Path folder = Files.createDirectories(Path.of(file).toAbsolutePath().resolveSibling("target"));
        String classPath = System.getProperty("java.class.path").replace("\\", "\\\\").replace("\"", "\\\"");
        Files.writeString(folder.resolve("danso.args"), "-cp \"" + classPath + "\"\n");
        String program = System.getenv().getOrDefault("DANSO", "");
        List<String> command = new ArrayList<>(List.of(program.isEmpty() ? "danso" : program, "run", file));
        command.addAll(List.of(args));
        Process process;
        try {
            process = new ProcessBuilder(command).redirectErrorStream(true).start();
        } catch (IOException error) {
            throw new IOException("danso cannot be started; install it, or set DANSO", error);
        }
        String output = new String(process.getInputStream().readAllBytes(), UTF_8);
        if (process.waitFor() != 0) {
            throw new AssertionError(file + " did not pass (" + process.exitValue() + ")\n" + output);
        }
        output.lines().filter(line -> line.startsWith("warning")).forEach(System.err::println);
    }

    /** What the system answered. It is unknown if the reply was lost. */
    public record Result<T>(boolean unknown, T value) {
        /** The next state if this is unknown, or equals `wanted` or has its JSON; otherwise none. */
        public <S> List<S> expect(T wanted, S next) {
            boolean isAllowed = unknown || Objects.equals(value, wanted) || hasJsonOf(wanted);
            return isAllowed ? List.of(next) : List.of();
        }

        private boolean hasJsonOf(T wanted) {
            return encode(value).equals((one, other) -> isSame(one, other) ? 0 : 1, encode(wanted));
        }

        private static boolean isSame(JsonNode one, JsonNode other) {
            if (one.isNumber() && other.isNumber()) {
                return one.decimalValue().compareTo(other.decimalValue()) == 0;
            }
            return one.equals(other);
        }
    }

    /** One function for all operations of a model, which returns the possible next states. */
    @FunctionalInterface
    public interface Steps<S> {
        Collection<? extends S> next(S state, String f, JsonNode value, Result<JsonNode> result) throws Exception;
    }

    /**
     * Serves a model whose state has a method for each operation. A method takes the value of its operation
     * and a Result, either of which it may leave out, and returns the possible next states.
     */
    public static void serveModel(Object initial) throws IOException {
        Danso.<Object>serveSteps(initial, (state, f, value, result) -> {
            Method method = methodOf(state, f);
            Type[] types = method.getGenericParameterTypes();
            Object[] args = new Object[types.length];
            for (int i = 0; i < types.length; i++) {
                JavaType type = JSON.constructType(types[i]);
                if (type.isPrimitive() && value.isNull()) {
                    throw new IllegalStateException(f + " has no value; declare its result as a Result<T>");
                } else if (!type.hasRawClass(Result.class)) {
                    args[i] = decode(value, type);
                } else if (result.unknown()) {
                    args[i] = result;
                } else {
                    args[i] = new Result<>(false, decode(result.value(), type.containedTypeOrUnknown(0)));
                }
            }
            if (method.invoke(state, args) instanceof Collection<?> states) {
                return states;
            }
            throw new IllegalStateException(method.getName() + " must return a list of states");
        });
    }

    /** Serves a model. Its states need `equals`, as records have it, and a step must not change its state. */
    public static <S> void serveSteps(S initial, Steps<S> steps) throws IOException {
        PrintStream output = takeOutput();
        Model<S> model = new Model<>(steps);
        ObjectNode greeting = JSON.createObjectNode().put("model", initial.getClass().getSimpleName());
        send(output, greeting.put("init", model.numberOf(initial)).put("describes", true));
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            JsonNode question = JSON.readTree(line);
            ObjectNode answer = JSON.createObjectNode();
            if (question.has("steps")) {
                ArrayNode next = answer.putArray("next");
                for (JsonNode step : question.get("steps")) {
                    next.add(model.next(step));
                }
                send(output, answer);
            } else if (!question.has("f")) {
                send(output, answer.put("shown", model.stateOf(question).text()));
            }
        }
    }

    /** The text tells apart equal states whose maps or sets have another order, and shows a change. */
    private record State<S>(S value, String text) {}

    /** danso gets only the numbers of states. */
    private static final class Model<S> {
        private final Steps<S> steps;
        private final List<State<S>> states = new ArrayList<>();
        private final Map<State<S>, Integer> numbers = new HashMap<>();

        Model(Steps<S> steps) {
            this.steps = steps;
        }

        int numberOf(S value) {
            State<S> state = new State<>(value, String.valueOf(value));
            Integer known = numbers.putIfAbsent(state, states.size());
            if (known != null) {
                return known;
            }
            states.add(state);
            return states.size() - 1;
        }

        State<S> stateOf(JsonNode question) {
            return states.get(question.get("state").asInt());
        }

        JsonNode next(JsonNode step) {
            State<S> state = stateOf(step);
            String f = step.get("f").asString();
            ArrayNode all = JSON.createArrayNode();
            try {
                Result<JsonNode> result = new Result<>(!step.has("result"), step.get("result"));
                for (S next : steps.next(state.value(), f, step.get("value"), result)) {
                    all.add(numberOf(next));
                }
            } catch (Exception error) {
                StringWriter trace = new StringWriter();
                unwrap(error).printStackTrace(new PrintWriter(trace));
                return JSON.createObjectNode().put("error", trace.toString());
            }
            if (!numbers.containsKey(state) || !state.text().equals(String.valueOf(state.value()))) {
                throw new IllegalStateException(f + " or an earlier step has changed a state: copy its lists and maps first");
            }
            return all;
        }
    }

    /** Where a client sends its requests. An address is host:port, and `addresses` has all nodes by name. */
    public record Connection(String node, String address, Map<String, String> addresses) {}

    /** What the optional method nextOperation(key, Random) of a client chooses. */
    public record Operation(String f, Object value) {}

    /** The operation did not take effect, and never will. After any other exception, the outcome is unknown. */
    public static final class Failed extends RuntimeException {
        private static final long serialVersionUID = 1;

        public Failed(String reason) {
            super(reason);
        }

        public Failed(Throwable cause) {
            super(describe(cause), cause);
        }
    }

    /** The system is not working. The errors of sockets, timeouts and a Status of 500 or more count as that too. */
    public static final class Outage extends RuntimeException {
        private static final long serialVersionUID = 1;

        public Outage(Throwable cause) {
            super(describe(cause), cause);
        }
    }

    /** A response cannot be decoded. Unless a fault explains it, the verdict is unknown. Jackson's errors count as that too. */
    public static final class Unreadable extends RuntimeException {
        private static final long serialVersionUID = 1;

        public Unreadable(String reason) {
            super(reason);
        }
    }

    /** A response whose status is not 2xx. */
    public static final class Status extends RuntimeException {
        private static final long serialVersionUID = 1;

        public final int code;

        public Status(int code) {
            super("http-" + code);
            this.code = code;
        }
    }

    /** The body of a response that is not JSON. */
    public record Text(String body) {}

    /**
     * Sends an HTTP request with a body of JSON, unless that is null, and decodes the JSON of its response, unless the
     * type is Text. It throws Failed if nothing was sent. After any other exception, the outcome is unknown.
     */
    public static <T> T request(String method, String url, Object body, Class<T> type) throws InterruptedException {
        HttpRequest.Builder request = HttpRequest.newBuilder(URI.create(url));
        if (body == null) {
            request.method(method, HttpRequest.BodyPublishers.noBody());
        } else {
            request.header("Content-Type", "application/json");
            request.method(method, HttpRequest.BodyPublishers.ofString(JSON.writeValueAsString(body)));
        }
        HttpResponse<String> response;
        try {
            response = Http.CLIENT.send(request.build(), HttpResponse.BodyHandlers.ofString());
        } catch (ConnectException error) {
            throw Http.mayRepeat(method) ? new Outage(error) : new Failed(error);
        } catch (IOException error) {
            throw new Outage(error);
        }
        if (response.statusCode() / 100 != 2) {
            throw new Status(response.statusCode());
        }
        if (type == Text.class) {
            return type.cast(new Text(response.body()));
        }
        return JSON.readValue(response.body().isEmpty() ? "null" : response.body(), type);
    }

    /** This class is loaded by the first request. Its client follows no redirects. */
    private static final class Http {
        static final HttpClient CLIENT = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

        /** Whether the client sends this again if its connection breaks, so that a refusal could follow its effect. */
        static boolean mayRepeat(String method) {
            return List.of("GET", "HEAD").contains(method) || System.getProperty("jdk.httpclient.enableAllMethodRetry") != null;
        }
    }

    /**
     * Serves clients that have a constructor for a Connection, and a method for each operation. A method takes the key
     * and the value, if its operation has them. A client that is no longer needed gets a call of closeClient(), if it
     * has that method.
     */
    public static void serveClient(Class<?> type) throws IOException, NoSuchMethodException {
        Constructor<?> constructor = type.getDeclaredConstructor(Connection.class);
        constructor.setAccessible(true);
        PrintStream output = takeOutput();
        boolean chooses = METHODS.get(type).containsKey(comparable("nextOperation"));
        send(output, JSON.createObjectNode().put("type", "ready").put("chooses", chooses));
        Map<Long, Worker> workers = new HashMap<>();
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            JsonNode request = JSON.readTree(line);
            long number = request.path("client").asLong(0);
            Worker worker = workers.computeIfAbsent(number, _ -> new Worker(constructor));
            if (request.path("type").asString("").equals("close")) {
                workers.remove(number);
                worker.thread.execute(worker::close);
                worker.thread.shutdown();
            } else {
                worker.thread.execute(() -> send(output, worker.respond(request)));
            }
        }
        // The threads of a library would keep the program alive.
        Runtime.getRuntime().halt(0);
    }

    /** One client, and the thread of its operations. */
    private static final class Worker {
        final ExecutorService thread = Executors.newSingleThreadExecutor();
        private final Constructor<?> constructor;
        private Object client;

        Worker(Constructor<?> constructor) {
            this.constructor = constructor;
        }

        ObjectNode respond(JsonNode request) {
            ObjectNode response = JSON.createObjectNode().set("op", request.get("op"));
            Object result;
            try {
                result = perform(request);
            } catch (Exception error) {
                return addError(response, unwrap(error));
            }
            try {
                return response.put("type", "ok").set("value", encode(result));
            } catch (JacksonException error) {
                return response.put("type", "info").put("error", "unrecordable: " + error.getMessage());
            }
        }

        private Object perform(JsonNode request) throws ReflectiveOperationException {
            String f = request.get("f").asString();
            try {
                client = client == null ? constructor.newInstance(JSON.convertValue(request, Connection.class)) : client;
            } catch (InvocationTargetException error) {
                if (f.equals(CHOOSE)) {
                    return null; // The next operation reports the error.
                }
                throw new Failed(error.getCause());
            }
            Method method = methodOf(client, f.equals(CHOOSE) ? "nextOperation" : f);
            JsonNode key = request.get("key");
            JsonNode value = request.get("value");
            List<JsonNode> given = key.isNull() ? List.of(value) : List.of(key, value);
            Type[] types = method.getGenericParameterTypes();
            if (types.length != given.size() && (types.length != given.size() - 1 || !value.isNull())) {
                throw new IllegalArgumentException(method.getName() + " cannot take the key " + key + " and the value " + value);
            }
            Object[] args = new Object[types.length];
            for (int i = 0; i < types.length; i++) {
                boolean isRandom = f.equals(CHOOSE) && i == types.length - 1;
                args[i] = isRandom ? new Random(value.get("seed").numberValue().longValue()) : decode(given.get(i), JSON.constructType(types[i]));
            }
            return method.invoke(client, args);
        }

        void close() {
            Method method = client == null ? null : METHODS.get(client.getClass()).get(comparable("closeClient"));
            try {
                if (method != null) {
                    method.invoke(client);
                }
            } catch (ReflectiveOperationException error) {
                unwrap(error).printStackTrace();
            }
        }
    }

    private static ObjectNode addError(ObjectNode response, Throwable error) {
        List<Throwable> causes = new ArrayList<>();
        for (Throwable cause = error; cause != null && !causes.contains(cause); cause = cause.getCause()) {
            causes.add(cause);
        }
        response.put("outage", causes.stream().anyMatch(Danso::isOutage));
        if (error instanceof Failed) {
            return response.put("type", "fail").put("error", describe(error));
        }
        boolean isUnreadable = causes.stream().anyMatch(Danso::isUnreadable);
        return response.put("type", "info").put("error", (isUnreadable ? "bad-response: " : "") + describe(error));
    }

    private static boolean isOutage(Throwable error) {
        return switch (error) {
            case Status status -> status.code >= 500;
            // The class of connection exceptions in the SQL standard.
            case SQLException failure -> String.valueOf(failure.getSQLState()).startsWith("08");
            case Outage _, SocketException _, EOFException _, SocketTimeoutException _, TimeoutException _ -> true;
            default -> false;
        };
    }

    /** The name also matches the errors of Jackson 2, which the library of a client may use. */
    private static boolean isUnreadable(Throwable error) {
        for (Class<?> type = error.getClass(); type != null; type = type.getSuperclass()) {
            if (type == Unreadable.class || type.getSimpleName().equals("JacksonException")) {
                return true;
            }
        }
        return false;
    }

    private static String describe(Throwable error) {
        if (error.getClass().getEnclosingClass() == Danso.class) {
            return error.getMessage();
        }
        return error.getClass().getSimpleName() + (error.getMessage() == null ? "" : ": " + error.getMessage());
    }

    private static Throwable unwrap(Exception error) {
        return error instanceof InvocationTargetException ? error.getCause() : error;
    }

    /** The methods of each class by their names. Of two, the one with more parameters is not the accessor of a record. */
    private static final ClassValue<Map<String, Method>> METHODS = new ClassValue<>() {
        @Override
        protected Map<String, Method> computeValue(Class<?> type) {
            Map<String, Method> methods = new HashMap<>();
            List<Method> all = new ArrayList<>(List.of(type.getDeclaredMethods()));
            all.addAll(List.of(type.getMethods()));
            for (Method method : all) {
                boolean isExcluded = method.isSynthetic() || (method.getModifiers() & (Modifier.STATIC | Modifier.PRIVATE)) != 0;
                if (!isExcluded && method.getDeclaringClass() != Object.class && method.trySetAccessible()) {
                    methods.merge(comparable(method.getName()), method,
                            (one, other) -> other.getParameterCount() > one.getParameterCount() ? other : one);
                }
            }
            return methods;
        }
    };

    /** Finds addItem for the operation add-item or add_item. */
    private static Method methodOf(Object receiver, String f) {
        Method method = METHODS.get(receiver.getClass()).get(comparable(f));
        if (method == null) {
            throw new IllegalArgumentException(receiver.getClass().getName() + " has no method for the operation " + f);
        }
        return method;
    }

    private static String comparable(String name) {
        return name.replace("-", "").replace("_", "").toLowerCase(Locale.ROOT);
    }

    /** By default, Jackson would round fractions, take 1 for "1", and write {} for an object that it cannot read. */
    private static JsonMapper mapper() {
        return JsonMapper.builder()
                .enable(DeserializationFeature.USE_BIG_DECIMAL_FOR_FLOATS)
                .disable(DeserializationFeature.ACCEPT_FLOAT_AS_INT)
                .enable(SerializationFeature.FAIL_ON_EMPTY_BEANS)
                .withCoercionConfig(LogicalType.Integer, config -> config
                        .setCoercion(CoercionInputShape.String, CoercionAction.Fail))
                .withCoercionConfig(LogicalType.Boolean, config -> config
                        .setCoercion(CoercionInputShape.String, CoercionAction.Fail)
                        .setCoercion(CoercionInputShape.Integer, CoercionAction.Fail))
                .withCoercionConfig(LogicalType.Textual, config -> config
                        .setCoercion(CoercionInputShape.Integer, CoercionAction.Fail)
                        .setCoercion(CoercionInputShape.Boolean, CoercionAction.Fail))
                .build();
    }

    private static JsonNode encode(Object value) {
        if (value == null) {
            return NullNode.getInstance();
        }
        return JSON.valueToTree(value instanceof Text text ? text.body() : value);
    }

    private static Object decode(JsonNode value, JavaType type) {
        try {
            return JSON.treeToValue(value, type);
        } catch (JacksonException error) {
            // It has no cause, which would pass for an unreadable response.
            throw new IllegalArgumentException(
                    String.format("%.200s does not fit the type %s: %s", value, type.toCanonical(), error.getOriginalMessage()));
        }
    }

    /** Returns the only way to standard output. What the program prints goes to standard error. */
    private static PrintStream takeOutput() {
        System.setOut(System.err);
        return new PrintStream(new FileOutputStream(FileDescriptor.out), true, UTF_8);
    }

    private static void send(PrintStream output, JsonNode line) {
        output.print(line + "\n");
    }
}

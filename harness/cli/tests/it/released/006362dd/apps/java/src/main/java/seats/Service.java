package seats;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.HexFormat;
import java.util.concurrent.Executors;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Books seats, and keeps the user of each in a file. Replace it with your own service.
 * With BUG=race in the environment, a hold checks and books the seat in two steps.
 */
public final class Service {
    private static final String FREE = "0";

    private final Lock lock = new ReentrantLock();
    private final Path folder;

    private Service(Path folder) {
        this.folder = folder;
    }

    /** The arguments are an IP address, a port and a folder. */
    public static void main(String[] args) throws IOException {
        System.setProperty("sun.net.httpserver.nodelay", "true");
        HttpServer server = HttpServer.create(new InetSocketAddress(args[0], Integer.parseInt(args[1])), 0);
        server.createContext("/seats/", new Service(Path.of(args[2]))::handle);
        server.setExecutor(Executors.newCachedThreadPool());
        server.start();
    }

    /** Answers GET /seats/SEAT, POST /seats/SEAT/hold/USER and POST /seats/SEAT/cancel/USER. */
    private void handle(HttpExchange exchange) throws IOException {
        String[] path = exchange.getRequestURI().getPath().split("/");
        Path seat = folder.resolve(HexFormat.of().formatHex(path[2].getBytes(UTF_8)));
        String reply;
        lock.lock();
        try {
            if (path.length == 3) {
                reply = owner(seat);
            } else if (path[3].equals("hold")) {
                reply = hold(seat, path[4]);
            } else {
                reply = cancel(seat, path[4]);
            }
        } finally {
            lock.unlock();
        }
        byte[] body = reply.getBytes(UTF_8);
        exchange.sendResponseHeaders(200, body.length);
        exchange.getResponseBody().write(body);
        exchange.close();
    }

    private String hold(Path seat, String user) throws IOException {
        if (!owner(seat).equals(FREE)) {
            return "\"taken\"";
        }
        if ("race".equals(System.getenv("BUG"))) {
            lock.unlock();
            LockSupport.parkNanos(Duration.ofMillis(50).toNanos()); // as if the price were looked up
            lock.lock();
        }
        save(seat, user);
        return "\"held\"";
    }

    private static String cancel(Path seat, String user) throws IOException {
        if (!owner(seat).equals(user)) {
            return "\"not yours\"";
        }
        save(seat, FREE);
        return "\"cancelled\"";
    }

    private static String owner(Path seat) throws IOException {
        return Files.exists(seat) ? Files.readString(seat) : FREE;
    }

    /** This survives a kill, but not a power failure. */
    private static void save(Path seat, String user) throws IOException {
        Path written = Files.writeString(Path.of(seat + ".new"), user);
        Files.move(written, seat, StandardCopyOption.ATOMIC_MOVE);
    }
}

// The client of the HBase tests. Each register is a row with one cell. The driver's retries are off.
//
// | operation           | event                                                      | outcome  |
// | any                 | the call returns                                           | ok       |
// |                     | the row's region is not found, so no request is sent       | rejected |
// |                     | no connection could be opened                              | rejected |
// |                     | the server is starting, or does not serve the region       | rejected |
// | cas: checkAndMutate | the condition is false                                     | fail     |
// | write: put; cas     | any other exception: the write-ahead log may have the edit | info     |
// | read: get           | any other exception                                        | fail     |
//
// A rejected request had no effect. Regions open some time after their server is ready, so the client repeats such a
// request. After RECOVERY_TIME, the outcome is fail.

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.net.ConnectException;
import java.time.Duration;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.HBaseConfiguration;
import org.apache.hadoop.hbase.NotServingRegionException;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.CheckAndMutate;
import org.apache.hadoop.hbase.client.Connection;
import org.apache.hadoop.hbase.client.ConnectionFactory;
import org.apache.hadoop.hbase.client.Durability;
import org.apache.hadoop.hbase.client.Get;
import org.apache.hadoop.hbase.client.Put;
import org.apache.hadoop.hbase.client.RegionLocator;
import org.apache.hadoop.hbase.client.RetriesExhaustedException;
import org.apache.hadoop.hbase.client.Table;
import org.apache.hadoop.hbase.ipc.FailedServerException;
import org.apache.hadoop.hbase.ipc.ServerNotRunningYetException;
import org.apache.hadoop.hbase.util.Bytes;
import org.apache.hadoop.hbase.util.MD5Hash;

public final class RegisterClient implements ClientLoop.Client {
    private static final TableName TABLE = TableName.valueOf("registers");
    private static final byte[] FAMILY = Bytes.toBytes("f");
    private static final byte[] COLUMN = Bytes.toBytes("value");
    private static final Durability DURABILITY = Durability.valueOf(System.getenv("DURABILITY"));
    // Together less than `load.timeout`, so that the history has the driver's error.
    private static final Duration RECOVERY_TIME = Duration.ofSeconds(35);
    private static final int TIMEOUT_MS = 10_000;

    /** The request did not reach its region. */
    private static final class Rejected extends Exception {
        Rejected(String reason) {
            super(reason);
        }
    }

    private final Connection connection;
    private final Table table;

    public static void main(String[] arguments) throws IOException {
        Configuration configuration = HBaseConfiguration.create();
        configuration.set("hbase.zookeeper.quorum", arguments[0]);
        // A second attempt could apply a put twice, or report a mismatch with the value of the first attempt.
        configuration.setInt("hbase.client.retries.number", 0);
        configuration.setInt("hbase.rpc.timeout", TIMEOUT_MS);
        configuration.setInt("hbase.client.operation.timeout", TIMEOUT_MS);
        configuration.setInt("hbase.client.meta.operation.timeout", TIMEOUT_MS);
        Connection connection = ConnectionFactory.createConnection(configuration);
        ClientLoop.serve(request -> new RegisterClient(connection));
    }

    private RegisterClient(Connection connection) throws IOException {
        this.connection = connection;
        table = connection.getTable(TABLE);
    }

    @Override
    public Object invoke(JsonNode request) throws Exception {
        long start = System.nanoTime();
        while (true) {
            try {
                return attempt(request);
            } catch (Rejected rejected) {
                if (System.nanoTime() - start > RECOVERY_TIME.toNanos()) {
                    throw new ClientLoop.Failed(rejected.getMessage());
                }
                Thread.sleep(1000);
            }
        }
    }

    private Long attempt(JsonNode request) throws IOException, ClientLoop.Failed, Rejected {
        String f = request.get("f").asText();
        byte[] row = row(request.get("key").asText());
        JsonNode value = request.path("value");
        locate(row);
        try {
            switch (f) {
                case "read" -> {
                    byte[] cell = table.get(new Get(row)).getValue(FAMILY, COLUMN);
                    return cell == null ? null : Bytes.toLong(cell);
                }
                case "write" -> table.put(put(row, value));
                case "cas" -> compareAndSet(row, value.get(0), value.get(1));
                default -> throw new ClientLoop.Failed("unknown operation " + f);
            }
            return null;
        } catch (IOException error) {
            if (isRejection(cause(error))) {
                throw new Rejected(summary(error));
            }
            if (f.equals("read")) {
                throw new ClientLoop.Failed(summary(error));
            }
            throw new IOException(summary(error), error);
        }
    }

    @Override
    public void close() throws IOException {
        table.close();
    }

    /** A hash in front of the key spreads the rows over the regions. */
    private static byte[] row(String key) {
        return Bytes.toBytes(MD5Hash.getMD5AsHex(Bytes.toBytes(key)).substring(0, 2) + "-" + key);
    }

    private static Put put(byte[] row, JsonNode value) {
        return new Put(row).addColumn(FAMILY, COLUMN, Bytes.toBytes(value.asLong())).setDurability(DURABILITY);
    }

    private void compareAndSet(byte[] row, JsonNode expected, JsonNode value) throws IOException, ClientLoop.Failed {
        CheckAndMutate.Builder condition = expected.isNull()
            ? CheckAndMutate.newBuilder(row).ifNotExists(FAMILY, COLUMN)
            : CheckAndMutate.newBuilder(row).ifEquals(FAMILY, COLUMN, Bytes.toBytes(expected.asLong()));
        if (!table.checkAndMutate(condition.build(put(row, value))).isSuccess()) {
            throw new ClientLoop.Failed("mismatch");
        }
    }

    /** Fills the driver's cache of locations in a step of its own, whose failure is definite. */
    private void locate(byte[] row) throws IOException, Rejected {
        try (RegionLocator locator = connection.getRegionLocator(TABLE)) {
            locator.getRegionLocation(row);
        } catch (IOException error) {
            // hbase:meta may have moved, which the driver would find out in its second attempt.
            try (RegionLocator meta = connection.getRegionLocator(TableName.META_TABLE_NAME)) {
                meta.clearRegionLocationCache();
            }
            throw new Rejected("region not found: " + summary(error));
        }
    }

    private static boolean isRejection(Throwable error) {
        return error instanceof ConnectException || error instanceof FailedServerException
            || error instanceof ServerNotRunningYetException || error instanceof NotServingRegionException;
    }

    /** The error of the only attempt. */
    private static Throwable cause(IOException error) {
        return error instanceof RetriesExhaustedException && error.getCause() != null ? error.getCause() : error;
    }

    private static String summary(IOException error) {
        return cause(error).toString().lines().findFirst().orElseThrow();
    }
}

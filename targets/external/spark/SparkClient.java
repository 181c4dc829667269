import com.fasterxml.jackson.databind.JsonNode;
import java.io.File;
import java.io.FileOutputStream;
import java.io.IOException;
import java.net.DatagramSocket;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;
import org.apache.spark.SparkConf;
import org.apache.spark.api.java.JavaPairRDD;
import org.apache.spark.api.java.JavaSparkContext;
import org.apache.spark.storage.StorageLevel;
import org.apache.spark.util.CollectionAccumulator;
import scala.Tuple2;

/**
 * The driver of one Spark application, which runs the jobs of all clients. model.py has the expected results.
 *
 * <pre>
 * both actions return                       ok
 * the application had already stopped       fail
 * Spark aborts a job, or any other error    info: some tasks may have had their side effects
 * </pre>
 */
final class SparkClient implements ClientLoop.Client {
    private static final int BUCKETS = 101;
    private static final int GROUPS = 4;

    private final JavaSparkContext spark;

    private SparkClient(JavaSparkContext spark) {
        this.spark = spark;
    }

    /** The arguments are properties, as KEY=VALUE. `--classes` prints the folder of this class, for the executors. */
    public static void main(String[] arguments) throws Exception {
        if (arguments[0].equals("--classes")) {
            System.out.println(new File(SparkClient.class.getProtectionDomain().getCodeSource().getLocation().toURI()));
            return;
        }
        SparkConf conf = new SparkConf().setAppName("danso");
        conf.set("spark.ui.enabled", "false").set("spark.executor.memory", "512m");
        for (String argument : arguments) {
            String[] property = argument.split("=", 2);
            conf.set(property[0], property[1]);
        }
        if (conf.getBoolean("danso.one-job", false)) {
            try (JavaSparkContext spark = new JavaSparkContext(conf)) {
                System.out.println(new SparkClient(spark).aggregate("job-0", 0, 1000));
            }
            System.exit(0);
        }
        conf.set("spark.driver.host", ownAddress(URI.create(conf.get("spark.master"))));
        SparkClient client = new SparkClient(new JavaSparkContext(conf));
        // The first tasks of an executor are slow, and would use up a short load.
        client.totals(0, 1000).count();
        ClientLoop.serve(request -> client);
    }

    /** The address at which the nodes reach this program. Connecting a UDP socket sends nothing. */
    private static String ownAddress(URI master) throws IOException {
        try (DatagramSocket socket = new DatagramSocket()) {
            socket.connect(new InetSocketAddress(master.getHost(), master.getPort()));
            return socket.getLocalAddress().getHostAddress();
        }
    }

    @Override
    public Object invoke(JsonNode request) throws ClientLoop.Failed {
        if (spark.sc().isStopped()) {
            throw new ClientLoop.Failed("the application has stopped");
        }
        JsonNode value = request.get("value");
        return aggregate(value.get("job").asText(), value.get("first").asLong(), value.get("count").asLong());
    }

    /** Two shuffles: the sum of the numbers in each bucket, then the sum of the squares of these in each group. */
    private JavaPairRDD<Long, Long> totals(long first, long count) {
        return spark.parallelize(LongStream.range(first, first + count).boxed().toList(), GROUPS)
                .mapToPair(number -> new Tuple2<>(number % BUCKETS, number))
                .reduceByKey(Long::sum, GROUPS)
                .mapToPair(bucket -> new Tuple2<>(bucket._1() % GROUPS, bucket._2() * bucket._2()))
                // Without a combiner, Spark uses other writers for this shuffle than for the first.
                .groupByKey(GROUPS)
                .mapValues(SparkClient::sum);
    }

    private Object aggregate(String job, long first, long count) {
        StorageLevel level = StorageLevel.fromString(spark.getConf().get("danso.storage-level", "MEMORY_ONLY"));
        JavaPairRDD<Long, Long> totals = totals(first, count).persist(level);
        CollectionAccumulator<Tuple2<Long, Long>> accumulator = spark.sc().collectionAccumulator();
        totals.foreach(total -> {
            accumulator.add(total);
            appendEffect(job + " group " + total._1());
        });
        return Map.of("collected", rows(totals.collect()), "accumulated", rows(accumulator.value()));
    }

    private static long sum(Iterable<Long> numbers) {
        long sum = 0;
        for (long number : numbers) {
            sum += number;
        }
        return sum;
    }

    /** Runs in an executor, which inherits $EFFECTS from its worker. */
    private static void appendEffect(String line) throws IOException {
        try (FileOutputStream file = new FileOutputStream(System.getenv("EFFECTS"), true)) {
            file.write((line + "\n").getBytes(StandardCharsets.UTF_8));
            file.getFD().sync();
        }
    }

    private static List<List<Long>> rows(List<Tuple2<Long, Long>> totals) {
        return totals.stream().map(total -> List.of(total._1(), total._2())).toList();
    }

    /** The application outlives each client. */
    @Override
    public void close() {}
}

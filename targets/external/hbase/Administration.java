// The setup and the actions of the HBase tests: `Administration ZOOKEEPER COMMAND ARGUMENT...`.
//
//   create REGIONS ENCODING FLUSH-SIZE   creates the table
//   flush, compact                       flushes it, or requests a major compaction
//   move N, split N, merge N             changes region N, modulo the number of regions

import java.util.List;
import java.util.stream.IntStream;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.HBaseConfiguration;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.Admin;
import org.apache.hadoop.hbase.client.ColumnFamilyDescriptorBuilder;
import org.apache.hadoop.hbase.client.Connection;
import org.apache.hadoop.hbase.client.ConnectionFactory;
import org.apache.hadoop.hbase.client.RegionInfo;
import org.apache.hadoop.hbase.client.TableDescriptorBuilder;
import org.apache.hadoop.hbase.io.encoding.DataBlockEncoding;
import org.apache.hadoop.hbase.util.Bytes;

public final class Administration {
    private static final TableName TABLE = TableName.valueOf("registers");
    /** Rows begin with two hexadecimal digits. */
    private static final int PREFIXES = 256;

    public static void main(String[] arguments) throws Exception {
        Configuration configuration = HBaseConfiguration.create();
        configuration.set("hbase.zookeeper.quorum", arguments[0]);
        try (Connection connection = ConnectionFactory.createConnection(configuration);
                Admin admin = connection.getAdmin()) {
            int number = arguments.length > 2 ? Integer.parseInt(arguments[2]) : 0;
            switch (arguments[1]) {
                case "create" ->
                    create(admin, number, DataBlockEncoding.valueOf(arguments[3]), Long.parseLong(arguments[4]));
                case "flush" -> admin.flush(TABLE);
                case "compact" -> admin.majorCompact(TABLE);
                case "move" -> admin.move(region(admin, number).getEncodedNameAsBytes());
                case "split" -> split(admin, region(admin, number));
                case "merge" -> merge(admin, number);
                default -> throw new IllegalArgumentException("unknown command " + arguments[1]);
            }
        }
    }

    private static void create(Admin admin, int regions, DataBlockEncoding encoding, long flushSize) throws Exception {
        var family = ColumnFamilyDescriptorBuilder.newBuilder(Bytes.toBytes("f")).setDataBlockEncoding(encoding);
        var table = TableDescriptorBuilder.newBuilder(TABLE).setColumnFamily(family.build())
            .setMemStoreFlushSize(flushSize)
            // These checks reject a flush size below 1 MiB, which a test never reaches.
            .setValue("hbase.table.sanity.checks", "false");
        admin.createTable(table.build(),
            IntStream.range(1, regions).mapToObj(i -> boundary(i * PREFIXES / regions)).toArray(byte[][]::new));
    }

    private static void split(Admin admin, RegionInfo region) throws Exception {
        int start = region.isFirst() ? 0 : Integer.parseInt(Bytes.toString(region.getStartKey(), 0, 2), 16);
        int end = region.isLast() ? PREFIXES : Integer.parseInt(Bytes.toString(region.getEndKey(), 0, 2), 16);
        admin.splitRegionAsync(region.getRegionName(), boundary((start + end) / 2)).get();
    }

    private static void merge(Admin admin, int number) throws Exception {
        List<RegionInfo> regions = admin.getRegions(TABLE);
        if (regions.size() < 2) {
            throw new IllegalStateException("the table has only one region");
        }
        int first = number % (regions.size() - 1);
        byte[][] names = {regions.get(first).getEncodedNameAsBytes(), regions.get(first + 1).getEncodedNameAsBytes()};
        admin.mergeRegionsAsync(names, false).get();
    }

    private static RegionInfo region(Admin admin, int number) throws Exception {
        List<RegionInfo> regions = admin.getRegions(TABLE);
        return regions.get(number % regions.size());
    }

    private static byte[] boundary(int prefix) {
        return Bytes.toBytes("%02x".formatted(prefix));
    }
}

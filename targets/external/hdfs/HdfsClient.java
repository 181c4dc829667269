// The client of the HDFS tests. Each value is stored as a record of $RECORD_SIZE bytes.
//
// | operation                                    | event                                             | outcome |
// | write: a temporary file, closed and renamed  | the rename returns                                | ok      |
// |                                              | an exception before the rename is sent            | fail    |
// |                                              | an exception in the rename                        | info    |
// | add: a record, followed by the call in $SYNC | `hflush`, `hsync` or `close` returns              | ok      |
// |                                              | an exception before the record is written         | fail    |
// |                                              | a later exception: a DataNode may have the record | info    |
// | read                                         | each file was read to its end, or to a lost block | ok      |
// |                                              | any other exception                               | fail    |
//
// With one NameNode and no retry policy, the driver does not send a rename twice. It does replace a broken write
// pipeline and resend packets, and it reads from another replica after an error: the tests cover both.

import com.fasterxml.jackson.databind.JsonNode;
import java.io.ByteArrayOutputStream;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.CreateFlag;
import org.apache.hadoop.fs.FSDataOutputStream;
import org.apache.hadoop.fs.FileStatus;
import org.apache.hadoop.fs.Options;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.permission.FsPermission;
import org.apache.hadoop.hdfs.DFSClient;
import org.apache.hadoop.hdfs.DFSUtilClient;
import org.apache.hadoop.hdfs.DistributedFileSystem;
import org.apache.hadoop.hdfs.HdfsConfiguration;
import org.apache.hadoop.hdfs.protocol.ClientDatanodeProtocol;
import org.apache.hadoop.hdfs.protocol.ExtendedBlock;
import org.apache.hadoop.hdfs.protocol.HdfsFileStatus;
import org.apache.hadoop.hdfs.protocol.LocatedBlock;
import org.apache.hadoop.hdfs.protocol.LocatedBlocks;
import org.apache.hadoop.ipc.RPC;
import org.apache.hadoop.ipc.RemoteException;
import org.apache.hadoop.net.NetUtils;
import org.apache.hadoop.security.UserGroupInformation;

final class HdfsClient implements ClientLoop.Client {
    private static final String NAMENODE = System.getenv("NAMENODE");
    private static final int RECORD_SIZE = Integer.parseInt(System.getenv("RECORD_SIZE"));
    private static final Sync SYNC = Sync.valueOf(System.getenv("SYNC").toUpperCase(Locale.ROOT));
    private static final boolean READ_BARRIER = Boolean.parseBoolean(System.getenv("READ_BARRIER"));
    private static final int TIMEOUT_MS = 5000;
    /** Stands for a record with wrong bytes. No workload writes this value, so every checker rejects it. */
    private static final long DAMAGED = -1;
    private static final Path SET = new Path("/set");
    private static final Configuration CONFIGURATION = configuration();
    private static final ExecutorService THREADS = Executors.newFixedThreadPool(12);

    private enum Sync { HFLUSH, HSYNC, CLOSE }

    private final DistributedFileSystem fs = new DistributedFileSystem();
    private final DFSClient reader;
    private final List<String> dataNodes = new ArrayList<>();
    /** The open file to which this client adds records, or null. */
    private FSDataOutputStream log;

    public static void main(String[] arguments) throws IOException {
        UserGroupInformation.setConfiguration(CONFIGURATION);
        // Loads the driver's classes before the load begins. It does not connect.
        try (DistributedFileSystem first = new DistributedFileSystem()) {
            first.initialize(URI.create("hdfs://" + NAMENODE), CONFIGURATION);
        }
        ClientLoop.serve(HdfsClient::new);
    }

    private static Configuration configuration() {
        Configuration c = new HdfsConfiguration();
        c.set("dfs.blocksize", System.getenv("BLOCK_SIZE"));
        c.set("dfs.replication", System.getenv("REPLICATION"));
        c.set("dfs.checksum.type", System.getenv("CHECKSUM"));
        c.setInt("ipc.client.connect.max.retries", 0);
        c.setInt("ipc.client.connect.max.retries.on.timeouts", 0);
        c.setInt("ipc.client.connect.timeout", TIMEOUT_MS);
        c.setInt("ipc.client.rpc-timeout.ms", TIMEOUT_MS);
        c.setInt("dfs.client.socket-timeout", TIMEOUT_MS);
        c.setInt("dfs.client.retry.times.get-last-block-length", 0);
        c.setInt("dfs.client.max.block.acquire.failures", 0);
        c.setInt("dfs.client.block.write.locateFollowingBlock.initial.delay.ms", 50);
        c.setInt("dfs.client.block.write.locateFollowingBlock.retries", 6);
        // Three DataNodes have no spare one for a broken pipeline.
        c.set("dfs.client.block.write.replace-datanode-on-failure.policy", "NEVER");
        return c;
    }

    private HdfsClient(JsonNode request) throws IOException {
        request.get("addresses").forEach(address -> dataNodes.add(address.asText()));
        dataNodes.remove(NAMENODE);
        URI uri = URI.create("hdfs://" + NAMENODE);
        fs.initialize(uri, CONFIGURATION);
        String home = request.get("address").asText();
        // Prefers the replica on this client's DataNode, as a reader on that machine would.
        reader = new DFSClient(uri, CONFIGURATION) {
            @Override
            public LocatedBlocks getLocatedBlocks(String path, long start, long length) throws IOException {
                LocatedBlocks blocks = super.getLocatedBlocks(path, start, length);
                for (LocatedBlock block : blocks == null ? List.<LocatedBlock>of() : blocks.getLocatedBlocks()) {
                    Arrays.sort(block.getLocations(), Comparator.comparing(n -> !n.getIpcAddr(false).equals(home)));
                    block.updateCachedStorageInfo();
                }
                return blocks;
            }
        };
    }

    @Override
    public Object invoke(JsonNode request) throws Exception {
        JsonNode key = request.path("key");
        JsonNode value = request.path("value");
        String path = "/" + key.asText();
        String f = request.get("f").asText();
        switch (f) {
            case "write" -> replace(new Path(path), value);
            case "add" -> add(value.asLong());
            case "read" -> {
                return withoutEffect(() -> key.isNull() ? readSet() : readFile(path));
            }
            default -> throw new ClientLoop.Failed("unknown operation " + f);
        }
        return null;
    }

    @Override
    public void close() throws IOException {
        reader.close();
        // Abandons the open file: closing it would sync or complete what the test has not asked for.
        fs.getClient().closeAllFilesBeingWritten(true);
        fs.close();
    }

    private interface Step<T> {
        T run() throws IOException, InterruptedException;
    }

    /** Runs a step that changes nothing that a read returns, so that its failure is definite. */
    private static <T> T withoutEffect(Step<T> step) throws ClientLoop.Failed, InterruptedException {
        try {
            return step.run();
        } catch (IOException error) {
            throw new ClientLoop.Failed(error.toString().lines().findFirst().orElseThrow());
        }
    }

    private FSDataOutputStream create(Path path) throws IOException {
        // `hsync` syncs only the current block. SYNC_BLOCK syncs each block when it is full.
        EnumSet<CreateFlag> flags = EnumSet.of(CreateFlag.CREATE);
        if (SYNC == Sync.HSYNC) {
            flags.add(CreateFlag.SYNC_BLOCK);
        }
        return fs.create(path, FsPermission.getFileDefault(), flags, 4096, fs.getDefaultReplication(path),
            fs.getDefaultBlockSize(path), null);
    }

    private void replace(Path path, JsonNode values) throws Exception {
        Path temporary = new Path("/tmp/" + UUID.randomUUID());
        withoutEffect(() -> {
            try (FSDataOutputStream file = create(temporary)) {
                for (JsonNode value : values) {
                    file.write(record(value.asLong()));
                }
            }
            return null;
        });
        fs.rename(temporary, path, Options.Rename.OVERWRITE);
    }

    private void add(long value) throws Exception {
        FSDataOutputStream file = log != null ? log : withoutEffect(() -> create(new Path(SET, "from-" + value)));
        // After an exception the file is abandoned, and the next record begins a new one.
        log = null;
        file.write(record(value));
        switch (SYNC) {
            case HFLUSH -> file.hflush();
            case HSYNC -> file.hsync();
            case CLOSE -> file.close();
        }
        log = SYNC == Sync.CLOSE ? null : file;
    }

    private List<Long> readFile(String path) throws IOException {
        HdfsFileStatus status = reader.getFileInfo(path);
        if (status == null) {
            return null;
        }
        if (READ_BARRIER) {
            // The NameNode shows a rename before its edit log has it. Any change waits for the edits before it.
            reader.setTimes("/", System.currentTimeMillis(), -1);
            HdfsFileStatus durable = reader.getFileInfo(path);
            if (durable == null || durable.getFileId() != status.getFileId()) {
                throw new IOException("the file was replaced during the read");
            }
        }
        byte[] bytes = contents((FileStatus) status);
        List<Long> values = values(bytes);
        if (bytes.length % RECORD_SIZE != 0) {
            values.add(DAMAGED);
        }
        return values;
    }

    private List<Long> readSet() throws IOException, InterruptedException {
        List<Long> values = new ArrayList<>();
        if (fs.exists(SET)) {
            FileStatus[] files = fs.listStatus(SET);
            recover(files);
            for (byte[] bytes : inParallel(files, this::contents)) {
                values.addAll(values(bytes));
            }
        }
        return values;
    }

    /** Closes the files of other writers, as a database does with its log after a crash. */
    private void recover(FileStatus[] files) throws IOException, InterruptedException {
        // A second request for a file would restart its recovery.
        synchronized (HdfsClient.class) {
            // The recovery of a block without replicas never ends.
            List<Boolean> waiting =
                inParallel(files, file -> !fs.recoverLease(file.getPath()) && !isLost(inode(file), 0));
            long deadline = System.nanoTime() + TIMEOUT_MS * 1_000_000L;
            for (int i = 0; i < files.length; i++) {
                while (waiting.get(i) && !fs.isFileClosed(files[i].getPath())) {
                    if (System.nanoTime() - deadline > 0) {
                        throw new IOException("lease recovery has not finished");
                    }
                    Thread.sleep(200);
                }
            }
        }
    }

    private interface FileStep<T> {
        T run(FileStatus file) throws IOException;
    }

    /** The results in the order of the files. One after the other, the final reads would take too long. */
    private static <T> List<T> inParallel(FileStatus[] files, FileStep<T> step)
            throws IOException, InterruptedException {
        List<Callable<T>> tasks = Arrays.stream(files).<Callable<T>>map(file -> () -> step.run(file)).toList();
        List<T> results = new ArrayList<>();
        for (Future<T> result : THREADS.invokeAll(tasks)) {
            try {
                results.add(result.get());
            } catch (ExecutionException error) {
                throw new IOException(error.getCause());
            }
        }
        return results;
    }

    /** The path of this very file. After an error the driver looks a path up again, and could find another file. */
    private static String inode(FileStatus file) {
        return "/.reserved/.inodes/" + ((HdfsFileStatus) file).getFileId();
    }

    /** Reads a file to its end, or to the first block that is lost. */
    private byte[] contents(FileStatus file) throws IOException {
        String path = inode(file);
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (InputStream input = reader.open(path)) {
            input.transferTo(bytes);
        } catch (FileNotFoundException replaced) {
            throw replaced;
        } catch (IOException error) {
            // The blocks of a file that was replaced are deleted, so it must still exist afterwards.
            if (!isLost(path, bytes.size()) || reader.getFileInfo(path) == null) {
                throw error;
            }
            System.err.println(file.getPath() + " is lost from byte " + bytes.size() + " on: " + error);
        }
        return bytes.toByteArray();
    }

    /**
     * Whether every DataNode answers that its replica of the block at this offset is absent, too short or outdated.
     * Throws if one does not answer.
     */
    private boolean isLost(String path, long offset) throws IOException {
        LocatedBlocks blocks = reader.getLocatedBlocks(path, offset, 1);
        LocatedBlock located = blocks.locatedBlockCount() > 0 ? blocks.get(0) : blocks.getLastLocatedBlock();
        if (located == null || located.getStartOffset() > offset) {
            return false;
        }
        ExtendedBlock block = located.getBlock();
        for (String address : dataNodes) {
            ClientDatanodeProtocol node = DFSUtilClient.createClientDatanodeProtocolProxy(
                NetUtils.createSocketAddr(address), UserGroupInformation.getCurrentUser(), CONFIGURATION,
                NetUtils.getDefaultSocketFactory(CONFIGURATION));
            try {
                // -1 is a replica that waits for recovery, whatever its length.
                long length = node.getReplicaVisibleLength(block);
                if (length < 0 || length >= block.getNumBytes()) {
                    return false;
                }
            } catch (RemoteException error) {
                // A DataNode that is still starting answers with a RetriableException.
                boolean absent = error.getClassName().endsWith(".ReplicaNotFoundException");
                boolean outdated = error.getMessage().startsWith("replica.getGenerationStamp() < block");
                if (!absent && !outdated) {
                    throw error;
                }
            } finally {
                RPC.stopProxy(node);
            }
        }
        return true;
    }

    /** The value, followed by bytes that depend on it. */
    private static byte[] record(long value) {
        byte[] bytes = new byte[RECORD_SIZE];
        new Random(value).nextBytes(bytes);
        return ByteBuffer.wrap(bytes).putLong(value).array();
    }

    /** The values of the complete records. */
    private static List<Long> values(byte[] bytes) {
        List<Long> values = new ArrayList<>();
        for (int start = 0; start + RECORD_SIZE <= bytes.length; start += RECORD_SIZE) {
            long value = ByteBuffer.wrap(bytes).getLong(start);
            boolean intact = Arrays.equals(record(value), Arrays.copyOfRange(bytes, start, start + RECORD_SIZE));
            values.add(intact ? value : DAMAGED);
        }
        return values;
    }
}

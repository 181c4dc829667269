import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.LongDeserializer;
import org.apache.kafka.common.serialization.LongSerializer;

/**
 * The workload `kafka` with Kafka's Java client. The log `log-2` is partition 2 of the topic `log`.
 *
 * <pre>
 * operation        ok                         fail                                info
 * send             the broker acknowledged    the topic's metadata is missing,    any other error: an earlier attempt
 *                                             so the record was never queued      of the producer may have arrived
 * txn              commitTransaction returned it was never called                 it threw an exception
 * commit-offsets   commitSync returned                                            it threw an exception
 * the others       they returned              any error: they write no message
 * </pre>
 *
 * The producer's retries are on: they are a subject of the tests. KafkaConsumer.poll returns nothing if brokers are
 * unreachable, so a `poll` outside of a group or transaction is empty only if it has reached the high watermarks.
 *
 * Arguments are NAME=VALUE: `polls` and `workers` of the test, and properties that begin with `producer.` or
 * `consumer.`.
 */
@SuppressWarnings("deprecation") // The replacement of close(Duration) needs Kafka 4.1.
final class Client implements ClientLoop.Client {
    private static final String TOPIC = "log";
    private static final Duration REQUEST = Duration.ofSeconds(3);
    private static final Duration POLL = Duration.ofMillis(50);
    private static final Duration CLOSE = Duration.ofMillis(500);
    /** One of this many transactions is aborted after all its messages are written. */
    private static final int ABORT_EVERY = 5;
    private static final Map<String, String> ARGUMENTS = new HashMap<>();

    private final String servers;
    /** A worker's next process has the same id, and so fences this one. */
    private final String transactionalId;
    private KafkaProducer<Long, Long> producer;
    private KafkaProducer<Long, Long> transactional;
    private KafkaConsumer<Long, Long> consumer;
    /** Reads high watermarks: the end offsets of a `read_committed` consumer stop at an open transaction. */
    private KafkaConsumer<Long, Long> uncommitted;
    private boolean hasOffsetsToCommit;

    public static void main(String[] args) throws Exception {
        for (String argument : args) {
            String[] parts = argument.split("=", 2);
            ARGUMENTS.put(parts[0], parts[1]);
        }
        ClientLoop.serve(Client::new);
    }

    private Client(JsonNode request) {
        List<String> addresses = new ArrayList<>();
        request.get("addresses").forEach(address -> addresses.add(address.asText()));
        servers = String.join(",", addresses);
        transactionalId = "worker-" + request.get("process").asLong() % Long.parseLong(ARGUMENTS.get("workers"));
    }

    @Override
    public Object invoke(JsonNode request) throws Exception {
        JsonNode value = request.get("value");
        String f = request.get("f").asText();
        if (ARGUMENTS.get("polls").equals("from-offsets")) {
            if (consumer == null) {
                consumer = newConsumer(Map.of());
            }
            return switch (f) {
                case "send" -> send(producer(), request.get("key"), value);
                case "poll" -> pollFrom(offsets(value));
                case "commit-offsets" -> commit(offsets(value));
                case "list-committed-offsets" -> committed(partitions(value));
                default -> throw new ClientLoop.Failed("unsupported: " + f);
            };
        }
        return switch (f) {
            case "send" -> List.of(sendMicro(producer(), value.get(0)));
            case "poll" -> List.of(pollMicro(consumer().subscription().isEmpty() ? pollToEnd() : pollGroup()));
            case "txn" -> transaction(value, request.get("op").asLong() % ABORT_EVERY == 0);
            case "assign" -> assign(partitions(value));
            case "subscribe" -> subscribe();
            default -> throw new ClientLoop.Failed("unsupported: " + f);
        };
    }

    @Override
    public void close() {
        for (var open : new KafkaProducer<?, ?>[] {producer, transactional}) {
            if (open != null) {
                open.close(Duration.ZERO);
            }
        }
        for (var open : new KafkaConsumer<?, ?>[] {consumer, uncommitted}) {
            if (open != null) {
                open.close(CLOSE);
            }
        }
    }

    private Map<String, Object> properties(String prefix, Map<String, String> more) {
        Map<String, Object> all = new HashMap<>(
            Map.of("bootstrap.servers", servers, "enable.metrics.push", "false", "metric.reporters", ""));
        ARGUMENTS.forEach((name, value) -> {
            if (name.startsWith(prefix)) {
                all.put(name.substring(prefix.length()), value);
            }
        });
        all.putAll(more);
        return all;
    }

    private KafkaProducer<Long, Long> newProducer(Map<String, String> more) {
        return new KafkaProducer<>(properties("producer.", more), new LongSerializer(), new LongSerializer());
    }

    private KafkaConsumer<Long, Long> newConsumer(Map<String, String> more) {
        return new KafkaConsumer<>(properties("consumer.", more), new LongDeserializer(), new LongDeserializer());
    }

    private KafkaProducer<Long, Long> producer() throws ClientLoop.Failed {
        try {
            if (producer == null) {
                producer = newProducer(Map.of());
            }
            producer.partitionsFor(TOPIC);
            return producer;
        } catch (KafkaException error) {
            throw new ClientLoop.Failed("no-metadata: " + error.getMessage());
        }
    }

    private KafkaConsumer<Long, Long> consumer() throws ClientLoop.Failed {
        if (consumer == null) {
            throw new ClientLoop.Failed("no-consumer");
        }
        return consumer;
    }

    private static TopicPartition partition(String log) {
        return new TopicPartition(TOPIC, Integer.parseInt(log.substring(TOPIC.length() + 1)));
    }

    private static Set<TopicPartition> partitions(JsonNode logs) {
        Set<TopicPartition> all = new HashSet<>();
        logs.forEach(log -> all.add(partition(log.asText())));
        return all;
    }

    private static Map<TopicPartition, Long> offsets(JsonNode logs) {
        Map<TopicPartition, Long> all = new HashMap<>();
        logs.fieldNames().forEachRemaining(log -> all.put(partition(log), logs.get(log).asLong()));
        return all;
    }

    /** Adds records to the result of a poll: pairs of an offset and a message, by log. */
    private static void collect(ConsumerRecords<Long, Long> records, Map<String, List<long[]>> logs) {
        for (ConsumerRecord<Long, Long> record : records) {
            logs.computeIfAbsent(record.topic() + "-" + record.partition(), log -> new ArrayList<>())
                .add(new long[] {record.offset(), record.value()});
        }
    }

    private static long send(KafkaProducer<Long, Long> sender, JsonNode log, JsonNode message) throws Exception {
        int partition = partition(log.asText()).partition();
        try {
            return sender.send(new ProducerRecord<>(TOPIC, partition, null, message.asLong())).get().offset();
        } catch (ExecutionException error) {
            throw error.getCause() instanceof Exception cause ? cause : error;
        }
    }

    // Polls that name their offsets.

    /** Returns some messages of each log that has any from its offset on. */
    private Object pollFrom(Map<TopicPartition, Long> from) throws ClientLoop.Failed {
        Set<TopicPartition> behind = new HashSet<>(from.keySet());
        consumer.assign(from.keySet());
        Map<TopicPartition, Long> ends = consumer.endOffsets(behind, REQUEST);
        behind.removeIf(log -> from.get(log) >= ends.get(log));
        from.forEach(consumer::seek);
        Map<String, List<long[]>> logs = new HashMap<>();
        for (long deadline = System.nanoTime() + REQUEST.toNanos(); !behind.isEmpty(); ) {
            if (System.nanoTime() - deadline > 0) {
                throw new ClientLoop.Failed("behind: no messages of " + behind);
            }
            consumer.pause(from.keySet());
            consumer.resume(behind);
            ConsumerRecords<Long, Long> records = consumer.poll(POLL);
            collect(records, logs);
            behind.removeAll(records.partitions());
        }
        return logs;
    }

    /** The workload commits the last offset that it has read, and Kafka stores the next one. */
    private Object commit(Map<TopicPartition, Long> offsets) {
        Map<TopicPartition, OffsetAndMetadata> next = new HashMap<>();
        offsets.forEach((log, offset) -> next.put(log, new OffsetAndMetadata(offset + 1)));
        consumer.commitSync(next, REQUEST);
        return null;
    }

    private Map<String, Long> committed(Set<TopicPartition> logs) {
        Map<String, Long> offsets = new HashMap<>();
        consumer.committed(logs, REQUEST).forEach((log, next) -> {
            if (next != null) {
                offsets.put(log.toString(), next.offset() - 1);
            }
        });
        return offsets;
    }

    // Consumers that keep their positions.

    private static Object sendMicro(KafkaProducer<Long, Long> sender, JsonNode micro) throws Exception {
        return List.of("send", micro.get(1), List.of(send(sender, micro.get(1), micro.get(2)), micro.get(2)));
    }

    private static Object pollMicro(ConsumerRecords<Long, Long> records) {
        Map<String, List<long[]>> logs = new HashMap<>();
        collect(records, logs);
        return List.of("poll", logs);
    }

    /** The old consumer commits nothing more, as if it had crashed. */
    private void replaceConsumer() {
        KafkaConsumer<Long, Long> old = consumer;
        consumer = null;
        hasOffsetsToCommit = false;
        if (old != null) {
            old.close(CLOSE);
        }
        consumer = newConsumer(Map.of());
    }

    private Object assign(Set<TopicPartition> logs) throws ClientLoop.Failed {
        replaceConsumer();
        consumer.assign(logs);
        if (ARGUMENTS.get("polls").equals("assign")) {
            logs.forEach(log -> consumer.seek(log, 0));
        } else if (committed(logs).isEmpty()) {
            // Reading everything here would give a valid verdict that says nothing about the group.
            throw new ClientLoop.Failed("no-offsets: the group has committed nothing");
        }
        return null;
    }

    private Object subscribe() {
        replaceConsumer();
        consumer.subscribe(List.of(TOPIC));
        return null;
    }

    /** Commits what the previous polls have returned, which the history has by now, and polls again. */
    private ConsumerRecords<Long, Long> pollGroup() {
        try {
            if (hasOffsetsToCommit) {
                consumer.commitSync(REQUEST);
                hasOffsetsToCommit = false;
            }
        } catch (CommitFailedException | RebalanceInProgressException | TimeoutException error) {
            // The member must poll to rejoin its group. At worst, the messages are delivered again.
            System.err.println("offsets are not committed: " + error);
        }
        ConsumerRecords<Long, Long> records = consumer.poll(POLL);
        hasOffsetsToCommit |= !records.isEmpty();
        return records;
    }

    /** Returns the next messages, and none only at the end of all logs. */
    private ConsumerRecords<Long, Long> pollToEnd() throws ClientLoop.Failed {
        if (uncommitted == null) {
            uncommitted = newConsumer(Map.of("isolation.level", "read_uncommitted", "group.protocol", "classic"));
        }
        Map<TopicPartition, Long> ends = uncommitted.endOffsets(consumer.assignment(), REQUEST);
        for (long deadline = System.nanoTime() + REQUEST.toNanos(); System.nanoTime() - deadline < 0; ) {
            ConsumerRecords<Long, Long> records = consumer.poll(POLL);
            if (!records.isEmpty()
                || ends.keySet().stream().allMatch(log -> consumer.position(log, REQUEST) >= ends.get(log))) {
                return records;
            }
        }
        throw new ClientLoop.Failed("behind: the consumer has not reached the end of its logs");
    }

    private Object transaction(JsonNode micros, boolean aborts) throws ClientLoop.Failed {
        KafkaConsumer<Long, Long> reader = consumer();
        Map<TopicPartition, Long> firstPolled = new HashMap<>();
        List<Object> results = new ArrayList<>();
        try {
            if (transactional == null) {
                transactional = newProducer(Map.of("transactional.id", transactionalId));
                transactional.initTransactions();
            }
            transactional.beginTransaction();
            for (JsonNode micro : micros) {
                if (micro.get(0).asText().equals("send")) {
                    results.add(sendMicro(transactional, micro));
                    continue;
                }
                ConsumerRecords<Long, Long> records = reader.poll(POLL);
                records.partitions().forEach(log -> firstPolled.putIfAbsent(log, records.records(log).get(0).offset()));
                results.add(pollMicro(records));
            }
            if (aborts) {
                transactional.abortTransaction();
            }
        } catch (Exception error) {
            // The next producer with this id aborts the transaction, unless its timeout does.
            if (transactional != null) {
                transactional.close(Duration.ZERO);
                transactional = null;
            }
            firstPolled.forEach(reader::seek);
            throw new ClientLoop.Failed(error.getClass().getSimpleName() + ": " + error.getMessage());
        }
        if (aborts) {
            firstPolled.forEach(reader::seek);
            throw new ClientLoop.Failed("declined: aborted");
        }
        transactional.commitTransaction();
        return results;
    }
}

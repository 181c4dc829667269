import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.UnaryOperator;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewPartitionReassignment;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.common.ElectionType;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.TopicPartitionInfo;
import org.apache.kafka.common.errors.ElectionNotNeededException;

/**
 * Administers the topic `log`. The arguments are the addresses of the brokers, and one of:
 *
 * <pre>
 * create PARTITIONS REPLICAS   partition 0 is led by broker 1 and followed by 2, 3 ...; partition 1 is led by 2
 * lead BROKER                  makes it the leader of all partitions of which it has a replica
 * remove BROKER                deletes its replicas
 * add BROKER                   gives it a replica of each partition
 * </pre>
 */
final class Control {
    private static final String TOPIC = "log";

    public static void main(String[] args) throws Exception {
        boolean creates = args[1].equals("create");
        Map<String, Object> config = Map.of(
            "bootstrap.servers", args[0],
            "metric.reporters", "",
            "request.timeout.ms", creates ? 30_000 : 3_000,
            "default.api.timeout.ms", creates ? 240_000 : 10_000);
        try (Admin admin = Admin.create(config)) {
            Integer number = Integer.valueOf(args[2]);
            switch (args[1]) {
                case "create" -> create(admin, number, Integer.parseInt(args[3]));
                case "lead" -> lead(admin, number);
                case "remove" -> reassign(admin, replicas -> without(replicas, number));
                case "add" -> reassign(admin, replicas -> with(replicas, number));
                default -> throw new IllegalArgumentException("unknown command " + args[1]);
            }
        }
    }

    private static void create(Admin admin, int partitions, int replicas) throws Exception {
        // Also creates the topics of both coordinators, which needs enough brokers.
        admin.listConsumerGroupOffsets("setup").all().get();
        admin.fenceProducers(List.of("setup")).all().get();
        int brokers = admin.describeCluster().nodes().get().size();
        Map<Integer, List<Integer>> assignment = new HashMap<>();
        for (int partition = 0; partition < partitions; partition++) {
            assignment.put(partition, new ArrayList<>());
            for (int replica = 0; replica < replicas; replica++) {
                assignment.get(partition).add((partition + replica) % brokers + 1);
            }
        }
        admin.createTopics(List.of(new NewTopic(TOPIC, assignment))).all().get();
    }

    private static void lead(Admin admin, Integer broker) throws Exception {
        var changed = reassign(admin, replicas -> {
            Collections.rotate(replicas, -Math.max(0, replicas.indexOf(broker)));
            return replicas;
        });
        var errors = admin.electLeaders(ElectionType.PREFERRED, changed.keySet()).partitions().get();
        for (Optional<Throwable> error : errors.values()) {
            if (error.isPresent() && !(error.get() instanceof ElectionNotNeededException)) {
                throw new IllegalStateException(error.get());
            }
        }
    }

    /** A partition keeps two replicas, so that it survives the loss of one. */
    private static List<Integer> without(List<Integer> replicas, Integer broker) {
        replicas.remove(broker);
        if (replicas.size() < 2) {
            throw new IllegalStateException("a partition would have only the replicas " + replicas);
        }
        return replicas;
    }

    private static List<Integer> with(List<Integer> replicas, Integer broker) {
        if (!replicas.contains(broker)) {
            replicas.add(broker);
        }
        return replicas;
    }

    private static Map<TopicPartition, ?> reassign(Admin admin, UnaryOperator<List<Integer>> change) throws Exception {
        Map<TopicPartition, Optional<NewPartitionReassignment>> changes = new HashMap<>();
        var topic = admin.describeTopics(List.of(TOPIC)).allTopicNames().get().get(TOPIC);
        for (TopicPartitionInfo info : topic.partitions()) {
            List<Integer> replicas = new ArrayList<>();
            info.replicas().forEach(node -> replicas.add(node.id()));
            List<Integer> changed = change.apply(replicas);
            System.out.println(TOPIC + "-" + info.partition() + " " + changed);
            changes.put(
                new TopicPartition(TOPIC, info.partition()), Optional.of(new NewPartitionReassignment(changed)));
        }
        admin.alterPartitionReassignments(changes).all().get();
        return changes;
    }
}

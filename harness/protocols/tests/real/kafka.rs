//! Kafka, with its Java client and with librdkafka.

use std::process::Command;

use danso_testing::{require, wait};

use crate::{Server, installed, listen};

/// Its arguments are the script that starts a broker, and four ports. Clients connect to the address
/// that the broker advertises, so that is the relay's.
const SERVER: &str = r#"
cat >server.properties <<END
process.roles=broker,controller
node.id=1
log.dirs=$PWD/data
listeners=BROKER://127.0.0.1:$2,CONTROLLER://127.0.0.1:$3,CLIENT://127.0.0.1:$4
advertised.listeners=CLIENT://127.0.0.1:$1,BROKER://127.0.0.1:$2
listener.security.protocol.map=BROKER:PLAINTEXT,CONTROLLER:PLAINTEXT,CLIENT:SASL_PLAINTEXT
sasl.enabled.mechanisms=PLAIN
listener.name.client.plain.sasl.jaas.config=\
org.apache.kafka.common.security.plain.PlainLoginModule required user_me="private";
inter.broker.listener.name=BROKER
controller.listener.names=CONTROLLER
controller.quorum.voters=1@127.0.0.1:$3
group.initial.rebalance.delay.ms=0
offsets.topic.num.partitions=1
offsets.topic.replication.factor=1
transaction.state.log.num.partitions=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
share.coordinator.state.topic.num.partitions=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
log.cleaner.dedupe.buffer.size=2097152
END
exec "$0" server.properties >log 2>&1
"#;

const LIBRDKAFKA: &str = r#"
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
login = {"bootstrap.servers": "127.0.0.1:PORT", "security.protocol": "SASL_PLAINTEXT",
         "sasl.mechanism": "PLAIN", "sasl.username": "me", "sasl.password": "private"}
admin = AdminClient(login)
for created in admin.create_topics([NewTopic("orders-1", 1), NewTopic("log-1", 1)]).values():
    created.result()
producer = Producer(login | {"acks": 0})
producer.produce("log-1", "private")
producer.flush()
consumer = Consumer(login | {"group.id": "c", "auto.offset.reset": "earliest"})
consumer.subscribe(["orders-1"])
producer = Producer(login | {"transactional.id": "c"})
producer.init_transactions()
producer.begin_transaction()
producer.produce("orders-1", "private" * 9999)
producer.commit_transaction()
assert not consumer.poll(200).error()
consumer.commit(asynchronous=False)
offsets = [TopicPartition("orders-1", 0, 1)]
producer.begin_transaction()
producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata())
producer.abort_transaction()
consumer.close()
for deleted in admin.delete_records(offsets).values():
    deleted.result()
"#;

const JAVA: &str = r#"
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

class Client {
    static String address;

    static Map<String, Object> login(String... more) {
        var all = new HashMap<String, Object>(Map.of(
            "bootstrap.servers", address, "security.protocol", "SASL_PLAINTEXT",
            "sasl.mechanism", "PLAIN", "sasl.jaas.config",
            "org.apache.kafka.common.security.plain.PlainLoginModule required"
                + " username=me password=private;"));
        for (int i = 0; i < more.length; i += 2) all.put(more[i], more[i + 1]);
        return all;
    }

    public static void main(String[] arguments) throws Exception {
        address = arguments[0];
        var out = new StringSerializer();
        var in = new StringDeserializer();
        var admin = Admin.create(login());
        admin.createTopics(List.of(
            new NewTopic("orders-2", 1, (short) 1), new NewTopic("log-2", 1, (short) 1))).all().get();
        var consumer = new KafkaConsumer<>(
            login("group.id", "java", "auto.offset.reset", "earliest"), in, in);
        consumer.subscribe(List.of("orders-2"));
        var producer = new KafkaProducer<>(login("transactional.id", "java"), out, out);
        producer.initTransactions();
        producer.beginTransaction();
        producer.send(new ProducerRecord<>("orders-2", "private"));
        producer.commitTransaction();
        consumer.poll(Duration.ofSeconds(200));
        consumer.commitSync();
        var partition = new TopicPartition("orders-2", 0);
        producer.beginTransaction();
        producer.sendOffsetsToTransaction(
            Map.of(partition, new OffsetAndMetadata(1)), consumer.groupMetadata());
        producer.abortTransaction();
        consumer.close();
        admin.deleteRecords(Map.of(partition, RecordsToDelete.beforeOffset(1))).all().get();
        producer = new KafkaProducer<>(login("acks", "0"), out, out);
        var worker = new KafkaShareConsumer<>(login("group.id", "workers"), in, in);
        worker.subscribe(List.of("log-2"));
        for (int i = 0; i < 200 && worker.poll(Duration.ofSeconds(1)).isEmpty(); i++) {
            producer.send(new ProducerRecord<>("log-2", "private"));
        }
        worker.commitSync();
        worker.close();
    }
}
"#;

const COMMON: [&str; 16] = [
    "SaslAuthenticate -> OK",
    "!CreateTopics log-#, orders-# -> OK",
    "!Produce log-#",
    "!InitProducerId -> OK",
    "!Produce orders-# -> OK",
    "!EndTxn commit -> OK",
    "JoinGroup -> OK",
    "SyncGroup -> OK",
    "OffsetFetch orders-# -> OK",
    "ListOffsets orders-# -> OK",
    "Fetch orders-# -> records",
    "!OffsetCommit orders-# -> OK",
    "TxnOffsetCommit orders-# -> OK",
    "!EndTxn abort -> OK",
    "LeaveGroup -> OK",
    "!DeleteRecords orders-# -> OK",
];

/// Retries and polls depend on timing, so a call may also occur with other results.
fn compare(calls: &[String], own: &[&str]) {
    let expected = [&COMMON, own].concat();
    for call in &expected {
        assert!(calls.iter().any(|it| it == call), "{call} is missing from {calls:#?}");
    }
    for call in calls {
        let has_name = |it: &&str| it.split(" -> ").next() == call.split(" -> ").next();
        assert!(expected.iter().any(has_name), "{call} is unexpected in {calls:#?}");
    }
}

#[test]
#[ignore = "nightly"]
fn drivers_give_the_same_names() {
    let jars = require!(installed("kafka/libs"), "Kafka: ci/external/install kafka") + "/*";
    let python = installed("kafka-drivers/driver/bin/python");
    let python = require!(python, "librdkafka: ci/external/install kafka");
    let (folder, (relay, port)) = (tempfile::tempdir().unwrap(), listen());
    let mut command = Command::new("sh");
    command.args(["-c", SERVER]).arg(danso_testing::root().join("targets/external/kafka/server"));
    command.args([port, listen().1, listen().1].map(|port| port.to_string()));
    let server = Server::start(command.current_dir(&folder));
    wait::until_ok(|| {
        let log = std::fs::read_to_string(folder.path().join("log")).unwrap();
        if log.contains("Kafka Server started") { Ok(()) } else { Err(log) }
    });

    let calls = server.calls_through(&relay, &python, &["-c", LIBRDKAFKA]);
    compare(&calls, &["AddPartitionsToTxn orders-# -> OK", "AddOffsetsToTxn -> OK"]);

    let source = folder.path().join("Client.java");
    std::fs::write(&source, JAVA).unwrap();
    let arguments =
        ["-XX:TieredStopAtLevel=1", "-cp", &jars, source.to_str().unwrap(), "127.0.0.1:PORT"];
    let calls = server.calls_through(&relay, "java", &arguments);
    compare(&calls, &["!ShareFetch log-# -> records", "!ShareAcknowledge log-# -> OK"]);
}

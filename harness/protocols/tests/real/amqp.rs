//! AMQP 0-9-1, with RabbitMQ.

use std::path::Path;
use std::process::Command;

use danso_testing::require;

use crate::{HOST, PYTHON, Server, listen, runs};

/// The wrapper in `/usr/sbin` would change the user.
const PROGRAM: &str = "/usr/lib/rabbitmq/bin/rabbitmq-server";

const START: &str = r#"
export HOME=$PWD RABBITMQ_MNESIA_BASE=$PWD RABBITMQ_LOG_BASE=$PWD RABBITMQ_NODENAME=calls@localhost
export RABBITMQ_CONFIG_FILE=$PWD/rabbitmq.conf RABBITMQ_ENABLED_PLUGINS_FILE=$PWD/plugins
export ERL_FLAGS='+S 1:1 +sbwt none -start_epmd false -kernel inet_dist_use_interface {127,0,0,1}'
echo "listeners.tcp.1 = 127.0.0.1:$1" >rabbitmq.conf
exec "$0"
"#;

const PIKA: &str = r#"
import pika
connection = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", PORT))
channel, other = connection.channel(), connection.channel()
channel.confirm_delivery()
queue = channel.queue_declare("", exclusive=True).method.queue
def publish(channel, exchange, key, body="private"):
    channel.basic_publish(exchange, key, body, pika.BasicProperties(message_id="m-1"))
get = lambda: channel.basic_get(queue)[0]
consume = lambda out: channel.basic_consume(queue, lambda _, it, *rest: out.append(it))
poll, NotFound = connection.process_data_events, pika.exceptions.ChannelClosedByBroker
"#;

const PY_AMQP: &str = r#"
import amqp
connection = amqp.Connection("127.0.0.1:PORT")
connection.connect()
channel, other = connection.channel(), connection.channel()
channel.basic_publish = channel.basic_publish_confirm
queue = channel.queue_declare("", exclusive=True, auto_delete=False).queue
def publish(channel, exchange, key, body="private"):
    channel.basic_publish(amqp.Message(body, message_id="m-1"), exchange, key)
get = lambda: channel.basic_get(queue)
consume = lambda out: channel.basic_consume(queue, callback=out.append)
poll, NotFound = connection.drain_events, amqp.NotFound
"#;

const STEPS: &str = r#"
import contextlib
channel.queue_bind(queue, "amq.topic", "order.*")
get()
publish(channel, "", queue)
channel.basic_ack(get().delivery_tag)
publish(channel, "amq.topic", "order.17", "private" * 50000)
other.tx_select()
publish(other, "amq.topic", "order.18", "")
other.tx_commit()
received = []
consume(received)
while len(received) < 2:
    poll(None)
channel.basic_ack(received[1].delivery_tag, multiple=True)
channel.queue_purge(queue)
with contextlib.suppress(NotFound):
    publish(channel, "missing", "")
connection.close()
"#;

#[test]
#[ignore = "nightly"]
fn drivers_give_the_same_names() {
    let is_installed = Path::new(PROGRAM).exists() && runs(PYTHON, &["-c", "import amqp, pika"]);
    require!(is_installed, "RabbitMQ, pika and py-amqp: ci/external/install rabbitmq");
    let folder = tempfile::tempdir().unwrap();
    // Erlang would otherwise start a daemon that outlives the test.
    let epmd = Server::start(Command::new("epmd").args(["-address", HOST, "-port"]));
    let mut command = Command::new("sh");
    command.env("ERL_EPMD_PORT", epmd.port.to_string());
    command.env("RABBITMQ_DIST_PORT", listen().1.to_string());
    let server = Server::start(command.current_dir(&folder).args(["-c", START, PROGRAM]));
    let expected = [
        "connection.start-ok -> ok",
        "!basic.get amq.gen-# -> empty",
        "!basic.publish amq.gen-# -> ack",
        "!basic.get amq.gen-# -> message",
        "!basic.ack amq.gen-#",
        "!basic.publish amq.topic/order.# -> ack",
        "basic.publish amq.topic/order.#",
        "!tx.commit (basic.publish amq.topic/order.#) -> ok",
        "!basic.deliver amq.gen-# -> ack",
        "!basic.deliver amq.gen-# -> ack",
        "!queue.purge amq.gen-# -> ok",
        "!basic.publish missing -> error 404",
    ];
    for driver in [PIKA, PY_AMQP] {
        assert_eq!(server.calls(PYTHON, &["-c", &[driver, STEPS].concat()]), expected);
    }
}

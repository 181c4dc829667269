//! NATS and JetStream, with nats-py.

use std::process::Command;

use danso_testing::require;

use crate::{HOST, Server, installed, runs};

const CLIENT: &str = r#"
import asyncio, contextlib, nats
async def main():
    bus = await nats.connect("nats://127.0.0.1:PORT", token="private")
    async def answer(message):
        await message.respond(b"private")
    await bus.subscribe("price.*", cb=answer)
    await bus.request("price.17", b"private", timeout=60, headers={"Key": "private"})
    with contextlib.suppress(nats.errors.NoRespondersError):
        await bus.request("missing", timeout=60)
    streams = bus.jetstream(timeout=60)
    await streams.add_stream(name="jobs", subjects=["jobs.*"])
    await streams.publish("jobs.op-7", b"private")
    await streams.add_consumer("jobs", durable_name="worker")
    consumer = await streams.pull_subscribe_bind("worker", "jobs")
    await (await consumer.fetch(timeout=60))[0].ack()
    await bus.flush()
    await bus.close()
asyncio.run(main())
"#;

#[test]
fn requests_and_deliveries_have_stable_names() {
    let program = ["nats-server", "/usr/sbin/nats-server"].into_iter().find(|it| runs(it, &["-v"]));
    let program = require!(program, "NATS: ci/external/install nats");
    let python =
        require!(installed("nats-drivers/driver/bin/python"), "nats-py: ci/external/install nats");
    let folder = tempfile::tempdir().unwrap();
    let arguments = ["-a", HOST, "--auth", "private", "-js", "-sd", ".", "-p"];
    let server = Server::start(Command::new(program).current_dir(&folder).args(arguments));
    let expected = [
        "CONNECT -> ok",
        "SUB price.*",
        "SUB #",
        "!PUB price.# -> reply",
        "!MSG price.# -> reply",
        "!PUB missing -> 503",
        "!PUB $JS.API.STREAM.CREATE.jobs -> reply",
        "!PUB jobs.# -> reply",
        "!PUB $JS.API.CONSUMER.DURABLE.CREATE.jobs.worker -> reply",
        "SUB #",
        "!PUB $JS.API.CONSUMER.MSG.NEXT.jobs.worker",
        "!MSG jobs.# -> reply",
    ];
    assert_eq!(server.calls(&python, &["-c", CLIENT]), expected);
}

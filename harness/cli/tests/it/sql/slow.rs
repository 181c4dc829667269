//! Clients of other protocols share the limit for connecting with those of SQL databases.

use std::time::Duration;

use super::server::{Server, program, run, run_valid, slow_link};
use crate::harness::turn;

#[test]
fn a_login_may_take_almost_as_long_as_an_operation() {
    let Some(redis) = program("redis-server", "redis") else { return };
    let _turn = turn();
    let script = format!("exec {} --bind 127.0.0.1 --port $PORT --requirepass p", redis.display());
    let server = Server::start(&script, "Ready to accept connections");
    let test = r#"
        workload = "set"
        [client]
        kind = "redis"
        password = "p"
        [client.ops]
        add = { send = "SADD s {value}", ok = "nil" }
        read = { send = "SMEMBERS s", ok = "each int" }
    "#;
    let slow = slow_link(server.port, Duration::from_millis(300));
    run_valid(slow, test, &["load.time=3s"]);
    run(slow, test, &["load.time=2s", "load.timeout=500ms"]).records("raise load.timeout", "fail");
}

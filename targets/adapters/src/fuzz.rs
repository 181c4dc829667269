//! Entry points for `ci/crates/fuzz`, one for each hand-written protocol or parser. Whatever the
//! input is, none may panic, run without end or allocate without bound.

use danso_vocab::Value;

use crate::client;
use crate::pipeline::Pipeline;
use crate::template::Template;

fn block_on<T>(future: impl Future<Output = T>) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build();
    runtime.expect("a runtime without I/O needs no resources").block_on(future)
}

/// Replies of a Redis server.
#[cfg(feature = "redis")]
pub fn resp(data: &[u8]) {
    block_on(client::redis::replay(data));
}

/// Everything that an AMQP server sends on a connection.
pub fn amqp(data: &[u8]) {
    block_on(client::amqp::replay(data));
}

/// Everything that a NATS server sends on a connection.
pub fn nats(data: &[u8]) {
    block_on(client::nats::replay(data));
}

/// The seed of an NKey.
pub fn nkey(data: &[u8]) {
    client::nats::is_nkey(&String::from_utf8_lossy(data));
}

/// Everything that a ZooKeeper server sends on a connection.
pub fn jute(data: &[u8]) {
    block_on(client::zookeeper::replay(data));
}

/// The greeting of a MySQL server.
#[cfg(feature = "mysql")]
pub fn mysql_greeting(data: &[u8]) {
    client::mysql::tunnel::offers_tls(data);
}

/// An SQL statement.
#[cfg(any(feature = "mysql", feature = "postgres"))]
pub fn sql(data: &[u8]) {
    danso_protocols::sql::Writes::from_sql(&String::from_utf8_lossy(data));
}

/// The output of a Maelstrom program.
pub fn maelstrom(data: &[u8]) {
    crate::maelstrom::fuzz::replay(data);
}

/// A response to the clients `command` and `tcp-line`.
pub fn response_line(data: &[u8]) {
    client::command::protocol::is_ready_line(data);
    drop(client::command::protocol::parse_response(data, 1));
    client::tcp_line::replay(&String::from_utf8_lossy(data));
}

/// The output of `kubectl` or `nft`, which no crate parses.
pub fn tool_output(data: &[u8]) {
    let text = String::from_utf8_lossy(data);
    crate::kubernetes::replay(&text);
    crate::ssh::replay(&text);
}

/// A template. One without placeholders is its own text.
pub fn template(data: &[u8]) {
    let text = String::from_utf8_lossy(data);
    let Ok(template) = Template::new(&text, &|_| Ok(())) else { return };
    let filled = template.fill(None, &|name| Ok(name.into())).expect("every name has a value");
    assert!(template.names().next().is_some() || filled == text);
}

/// Steps in the first line, and the response that they read in the others.
pub fn pipeline(data: &[u8]) {
    let text = String::from_utf8_lossy(data);
    let (steps, response) = text.split_once('\n').unwrap_or((&text, ""));
    // Steps such as `split a | text` multiply a length, as the author of a test file asks them to.
    let steps = &steps[..steps.floor_char_boundary(120)];
    if let Ok(steps) = Pipeline::parse(steps, &|operand| Template::new(operand, &|_| Ok(()))) {
        drop(steps.read(response.into(), &|_| Ok(Value::Int(1))));
    }
}

#[cfg(test)]
mod tests {
    use danso_vocab::Outcome;

    use super::*;

    /// The inputs that `ci/crates/fuzz` starts with.
    fn corpus(name: &str) -> Vec<Vec<u8>> {
        let folder = format!("{}/../../ci/crates/fuzz/corpus/{name}", env!("CARGO_MANIFEST_DIR"));
        let mut files: Vec<_> =
            std::fs::read_dir(folder).unwrap().map(|f| f.unwrap().path()).collect();
        files.retain(|file| file.file_name().unwrap().to_string_lossy().starts_with("seed-"));
        files.sort();
        files.iter().map(|file| std::fs::read(file).unwrap()).collect()
    }

    #[test]
    fn no_input_causes_a_panic() {
        type Target = (&'static str, fn(&[u8]));
        let targets: &[Target] = &[
            #[cfg(feature = "redis")]
            ("resp", resp),
            ("amqp", amqp),
            ("nats", nats),
            ("nkey", nkey),
            ("jute", jute),
            #[cfg(feature = "mysql")]
            ("mysql_greeting", mysql_greeting),
            #[cfg(any(feature = "mysql", feature = "postgres"))]
            ("sql", sql),
            ("maelstrom", maelstrom),
            ("response_line", response_line),
            ("tool_output", tool_output),
            ("template", template),
            ("pipeline", pipeline),
        ];
        for (name, target) in targets {
            let seeds = corpus(name);
            assert!(!seeds.is_empty(), "{name}");
            let seeds: Vec<&[u8]> = seeds.iter().map(Vec::as_slice).collect();
            danso_vocab::fuzz::mutate(&seeds, 3_000, target);
        }
    }

    /// Otherwise the mutations would end in the handshake.
    #[test]
    fn the_seeds_are_complete_conversations() {
        let succeeded = |outcomes: Vec<Outcome>| {
            assert!(outcomes.iter().all(|o| matches!(o, Outcome::Ok(_))), "{outcomes:?}");
            outcomes.len()
        };
        assert_eq!(succeeded(block_on(client::amqp::replay(&corpus("amqp")[0]))), 3);
        assert_eq!(succeeded(block_on(client::nats::replay(&corpus("nats")[0]))), 6);
        assert_eq!(succeeded(block_on(client::zookeeper::replay(&corpus("jute")[0]))), 5);
        #[cfg(feature = "redis")]
        assert_eq!(succeeded(block_on(client::redis::replay(&corpus("resp")[0]))), 6);
        assert_eq!(crate::maelstrom::fuzz::replay(&corpus("maelstrom")[0]), 5);
        assert!(client::nats::is_nkey(std::str::from_utf8(&corpus("nkey")[0]).unwrap()));
    }

    #[test]
    fn a_nats_message_out_of_sequence_ends_a_drain() {
        let seed = String::from_utf8(corpus("nats").remove(0)).unwrap();
        // Of the same length, since messages announce theirs.
        for number in ["9223372036854775807", "                  0"] {
            let changed = seed.replace("1000000000000000000", number);
            let outcomes = block_on(client::nats::replay(changed.as_bytes()));
            assert_eq!(
                outcomes[2],
                Outcome::Info("bad-response: a message out of sequence".into())
            );
        }
    }
}

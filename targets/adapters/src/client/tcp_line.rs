//! Client `tcp-line`: a line for each operation over a TCP connection, and a line as the response.
//!
//! | response | outcome |
//! | --- | --- |
//! | a line with a prefix listed under `ok` | `ok` with the result of its conversions for the rest; `fail` if `expect` fails; `info` if the rest is invalid |
//! | a line with a prefix listed under `fail` | `fail`: the user asserts that nothing happened |
//! | any other line | `info` |
//! | no connection was established | `fail`: nothing was sent |
//! | a connection that breaks, a line too long or too late | `info` |
//!
//! The longest matching prefix counts. A prefix that ends in a letter or digit matches only whole
//! words: `OK` does not match `OKAY`. A connection with unsolicited data or an outstanding response
//! is not used again.
//!
//! No crate is used, because the test file defines the protocol.

use std::collections::BTreeMap;
use std::sync::Arc;

use danso_engine::target::{Client, Fut};
use danso_vocab::error_code::ErrorCode;
use danso_vocab::{Call, Outcome, Value};
use schemars::JsonSchema;
use serde::Deserialize;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;

use super::{ClientKind, ClientProtocol, op};
use crate::cluster_view::ClusterView;
use crate::config;
use crate::pipeline::{Pipeline, ReadError, Values};
use crate::template::Template;
use crate::{ConfigError, Settings, connect};

/// The registry's row.
pub(super) const KIND: ClientKind = ClientKind {
    name: "tcp-line",
    about: "a line over TCP for each operation, a table of how responses begin",
    build: |table, settings| Ok(Arc::new(TcpLine::new(table, settings)?)),
    schema: TcpLineConfig::json_schema,
};

/// The default maximum number of bytes of a line.
const DEFAULT_MAX_RESPONSE: u64 = 1 << 20;

/// `[client]` of kind `tcp-line`.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct TcpLineConfig {
    /// The port to connect to. The default is the first port of each node.
    #[schemars(extend("examples" = [8080]))]
    port: Option<u16>,
    /// The maximum size of a response in bytes. An operation with a longer one is `info`.
    #[schemars(extend("default" = DEFAULT_MAX_RESPONSE, "examples" = [65536]))]
    max_response: Option<u64>,
    /// The characters that end each line that is sent.
    #[schemars(extend("default" = "\n", "examples" = ["\r\n"]))]
    line_ending: Option<String>,
    /// The line for each operation of the workload, by its name.
    #[schemars(extend(
        "examples" = [{ "read": { "send": "GET {key}", "ok": { "VALUE ": "int" } } }]
    ))]
    ops: BTreeMap<String, TcpLineOpConfig>,
}

/// A line to send, and the meaning of its responses.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
#[schemars(rename = "TcpLineOperation")]
struct TcpLineOpConfig {
    /// The line, without its ending.
    #[schemars(extend("examples" = ["SET {key} {value}"]))]
    send: String,
    /// The prefixes of responses that mean success, each with the conversions that read the rest of
    /// the line. The longest matching prefix counts.
    #[schemars(extend("examples" = [{ "VALUE ": "int", "NONE": "nil" }]))]
    ok: BTreeMap<String, String>,
    /// The prefixes of responses that guarantee that nothing happened. Responses that are not
    /// listed are `info`.
    #[serde(default)]
    #[schemars(extend("examples" = [["BUSY"]]))]
    fail: Vec<String>,
}

#[derive(Clone)]
struct TcpLine {
    ops: Arc<BTreeMap<String, Op>>,
    port: Option<u16>,
    max_response: u64,
    end: String,
}

/// The request for an operation, and the meaning of its responses.
struct Op {
    send: Template,
    /// Prefixes, the longest first; `None` is a failure.
    responses: Vec<(String, Option<Pipeline>)>,
}

impl TcpLine {
    fn new(table: &Value, _: &Settings) -> Result<TcpLine, ConfigError> {
        let table: TcpLineConfig = config::parse(table)?;
        let mut ops = BTreeMap::new();
        for (f, op) in &table.ops {
            ops.insert(f.clone(), Op::new(op).map_err(|m| m.at(f).at("ops"))?);
        }
        Ok(TcpLine {
            ops: Arc::new(ops),
            port: table.port,
            max_response: table.max_response.unwrap_or(DEFAULT_MAX_RESPONSE),
            end: table.line_ending.unwrap_or_else(|| "\n".to_owned()),
        })
    }
}

impl Op {
    fn new(op: &TcpLineOpConfig) -> Result<Op, ConfigError> {
        let send =
            op::template(&op.send, &|_| false).map_err(|e| ConfigError::new(e).at("send"))?;
        if op.send.contains(['\n', '\r']) {
            return Err(ConfigError::new("the text contains a line break: remove it").at("send"));
        }
        if op.ok.is_empty() {
            return Err(ConfigError::new(
                "`ok` lists no response, so the operation can never succeed: add one",
            )
            .at("ok"));
        }
        let mut responses = Vec::new();
        for (prefix, steps) in &op.ok {
            let pipeline = op::pipeline(steps, &|_| false);
            let pipeline = pipeline.map_err(|e| ConfigError::new(e).at(prefix).at("ok"))?;
            responses.push((prefix.clone(), Some(pipeline)));
        }
        for prefix in &op.fail {
            if op.ok.contains_key(prefix) {
                let why = format!("`{prefix}` is listed under both `ok` and `fail`: remove one");
                return Err(ConfigError::new(why).at("fail"));
            }
            responses.push((prefix.clone(), None));
        }
        responses.sort_by_key(|(prefix, _)| std::cmp::Reverse(prefix.len()));
        Ok(Op { send, responses })
    }

    fn outcome(&self, line: &str, values: Values<'_>) -> Outcome {
        let found =
            self.responses.iter().find_map(|(b, pipeline)| Some((rest(line, b)?, b, pipeline)));
        match found {
            Some((rest, _, Some(pipeline))) => {
                pipeline.read(rest.into(), values).map_or_else(ReadError::outcome, Outcome::Ok)
            }
            Some((_, prefix, None)) => {
                danso_engine::target::refusal::declare();
                Outcome::Fail(prefix.trim().to_owned().into())
            }
            None => {
                let shown: String = line.chars().take(60).collect();
                Outcome::Info(format!("unlisted: {shown}").into())
            }
        }
    }
}

/// The rest of the line after `beginning`, if the line starts with it.
fn rest<'a>(line: &'a str, prefix: &str) -> Option<&'a str> {
    let rest = line.strip_prefix(prefix)?;
    let (last, next) = (prefix.chars().next_back(), rest.chars().next());
    let word = |c: Option<char>| c.is_some_and(char::is_alphanumeric);
    (!(word(last) && word(next))).then_some(rest)
}

impl ClientProtocol for TcpLine {
    fn supported_ops(&self) -> Option<Vec<String>> {
        Some(self.ops.keys().cloned().collect())
    }

    fn client(&self, cluster: ClusterView) -> Box<dyn Client> {
        Box::new(Connection { lines: self.clone(), cluster, open: None })
    }
}

struct Connection {
    lines: TcpLine,
    cluster: ClusterView,
    /// The connection, unless it owes a response.
    open: Option<BufReader<TcpStream>>,
}

impl Client for Connection {
    fn invoke<'a>(&'a mut self, call: &'a Call) -> Fut<'a, Outcome> {
        Box::pin(async {
            let ops = self.lines.ops.clone();
            let Some(op) = ops.get(&*call.f) else {
                return Outcome::Fail("unsupported".into());
            };
            match self.request(op, call).await {
                Ok(outcome) | Err(outcome) => outcome,
            }
        })
    }
}

impl Connection {
    async fn request(&mut self, op: &Op, call: &Call) -> Result<Outcome, Outcome> {
        let unsent = |why: String| Outcome::Fail(why.into());
        let process = self.cluster.process;
        let value = |name: &str| op::value(name, call, process);
        let mut line = op.send.fill(None, &value).map_err(unsent)?;
        if line.contains(['\n', '\r']) {
            return Err(Outcome::Fail("unsent: a line break in a value".into()));
        }
        line += &self.lines.end;
        // Taken out: if this future is dropped, the connection is closed with it.
        let mut connection = match self.open.take().filter(is_usable) {
            Some(connection) => connection,
            None => self.connect().await?,
        };
        let sent = connection.get_mut().write_all(line.as_bytes()).await;
        sent.map_err(|_| Outcome::Info("broken-connection".into()))?;
        let mut response = Vec::new();
        let read =
            (&mut connection).take(self.lines.max_response).read_until(b'\n', &mut response).await;
        match read {
            Ok(_) if response.ends_with(b"\n") => {}
            Ok(count) if count as u64 == self.lines.max_response => {
                return Err(Outcome::Info("response-too-long".into()));
            }
            _ => return Err(Outcome::Info("no-response".into())),
        }
        let Ok(text) = std::str::from_utf8(&response) else {
            return Err(Outcome::Info("bad-response: no UTF-8".into()));
        };
        self.open = Some(connection);
        Ok(op.outcome(text.trim_end_matches(['\n', '\r']), &value))
    }

    async fn connect(&self) -> Result<BufReader<TcpStream>, Outcome> {
        let host = self.cluster.hosts.get(self.cluster.home);
        let address = host.map(|host| host.address(self.lines.port)).unwrap_or_default();
        let connected = connect::limited(TcpStream::connect(address)).await;
        let late = |why| Outcome::Fail(ErrorCode::NoConnection.with(why).into());
        let Ok(stream) = connected.map_err(late)? else {
            return Err(Outcome::Fail("no-connection".into()));
        };
        // Without this option a line may wait for more data; it has no other effect.
        let _ = stream.set_nodelay(true);
        Ok(BufReader::new(stream))
    }
}

/// Whether a connection is open and has received no unsolicited data.
fn is_usable(connection: &BufReader<TcpStream>) -> bool {
    let nothing = connection.get_ref().try_read(&mut [0]);
    let waits = nothing.is_err_and(|e| e.kind() == std::io::ErrorKind::WouldBlock);
    waits && connection.buffer().is_empty()
}

/// For fuzzing: the outcome of a read with this response.
pub(crate) fn replay(line: &str) -> Outcome {
    let ok = [("VALUE ".to_owned(), "json".to_owned()), ("NONE".to_owned(), "nil".to_owned())];
    let op = TcpLineOpConfig {
        send: "GET".to_owned(),
        ok: BTreeMap::from_iter(ok),
        fail: vec!["BUSY".to_owned()],
    };
    Op::new(&op).expect("a valid operation").outcome(line, &|_| Ok(Value::Nil))
}

#[cfg(test)]
mod tests {
    use danso_vocab::{NodeId, Process};
    use tokio::net::TcpListener;

    use super::*;
    use crate::cluster_view::Host;

    fn lines() -> TcpLine {
        let op = |send: &str, ok: Value, fail: Value| {
            Value::from_entries([("send", send.into()), ("ok", ok), ("fail", fail)])
        };
        let read = Value::from_entries([("VALUE ", "int".into()), ("NONE", "nil".into())]);
        let write = Value::from_entries([("OK", "nil".into())]);
        let table = Value::from_entries([
            ("max-response", 1000.into()),
            (
                "ops",
                Value::from_entries([
                    ("read", op("GET {key}", read, Value::from(["BUSY"]))),
                    ("write", op("SET {key} {value}", write, Value::List(Vec::new()))),
                ]),
            ),
        ]);
        TcpLine::new(&table, &Settings::new()).unwrap()
    }

    /// A server that responds to each line with the next of these bytes; the connection ends after
    /// an empty one. Counts its connections.
    async fn server(
        responses: &'static [&'static [u8]],
    ) -> (Box<dyn Client>, Arc<std::sync::Mutex<Vec<usize>>>) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let seen = Arc::new(std::sync::Mutex::new(Vec::new()));
        let connections = seen.clone();
        tokio::spawn(async move {
            let mut responses = responses.iter();
            loop {
                let (stream, _) = listener.accept().await.unwrap();
                connections.lock().unwrap().push(0);
                let mut stream = BufReader::new(stream);
                let mut line = String::new();
                while stream.read_line(&mut line).await.is_ok_and(|n| n > 0) {
                    *connections.lock().unwrap().last_mut().unwrap() += 1;
                    let response = responses.next().copied().unwrap_or_default();
                    if response.is_empty() || stream.get_mut().write_all(response).await.is_err() {
                        break;
                    }
                }
            }
        });
        let hosts = vec![Host::external(NodeId(1), "127.0.0.1", port)];
        (lines().client(ClusterView { hosts, home: 0, process: Process(0) }), seen)
    }

    async fn outcomes(responses: &'static [&'static [u8]], calls: &[Call]) -> (Vec<String>, usize) {
        let (mut client, seen) = server(responses).await;
        let mut outcomes = Vec::new();
        for call in calls {
            outcomes.push(match client.invoke(call).await {
                Outcome::Ok(value) => format!("ok {value}"),
                Outcome::Fail(why) => format!("fail {why}"),
                Outcome::Info(why) => format!("info {why}"),
            });
        }
        let connections = seen.lock().unwrap().len();
        (outcomes, connections)
    }

    fn read() -> Call {
        Call::new("read", ()).on("k")
    }

    #[tokio::test]
    async fn each_answer_has_its_outcome() {
        let responses: &[&[u8]] =
            &[b"VALUE 3\n", b"NONE\r\n", b"BUSY now\n", b"NONEXISTENT\n", b"VALUE x\n", b""];
        let calls = vec![read(); 6];
        let (outcomes, connections) = outcomes(responses, &calls).await;
        assert_eq!(outcomes[..4], ["ok 3", "ok nil", "fail BUSY", "info unlisted: NONEXISTENT"]);
        assert!(outcomes[4].starts_with("info bad-response"), "{outcomes:?}");
        assert_eq!((outcomes[5].as_str(), connections), ("info no-response", 1));
    }

    #[tokio::test]
    async fn a_connection_out_of_step_is_not_used_again() {
        // The second line is not a response to any request.
        let responses: &[&[u8]] = &[b"VALUE 3\nVALUE 4\n", b"VALUE 5\n"];
        let (outcomes, connections) = outcomes(responses, &[read(), read()]).await;
        assert_eq!((outcomes, connections), (vec!["ok 3".into(), "ok 5".into()], 2));
    }

    #[tokio::test]
    async fn nonsense_is_info_and_bounded() {
        const LONG: &[u8] = &[b'x'; 5_000];
        let (output, connections) = outcomes(&[LONG, b"VALUE \xff\xfe\n"], &[read(), read()]).await;
        assert_eq!(output, ["info response-too-long", "info bad-response: no UTF-8"]);
        assert_eq!(connections, 2);
    }

    #[tokio::test]
    async fn an_answer_too_late_is_nobodys() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let hosts = vec![Host::external(NodeId(1), "127.0.0.1", port)];
        let mut client = lines().client(ClusterView { hosts, home: 0, process: Process(0) });
        let write = Call::new("write", 1).on("k");
        let first = async {
            let (mut stream, _) = listener.accept().await.unwrap();
            let mut bytes = [0; 8];
            stream.read_exact(&mut bytes).await.unwrap();
            stream
        };
        // The engine cancels the call once the line has arrived.
        let mut stream = tokio::select! {
            _ = client.invoke(&write) => panic!("nobody has answered"),
            stream = first => stream,
        };
        let _ = stream.write_all(b"VALUE 9\n").await;
        let call = read();
        let (response, ()) = tokio::join!(client.invoke(&call), async {
            let (stream, _) = listener.accept().await.unwrap();
            let mut stream = BufReader::new(stream);
            stream.read_line(&mut String::new()).await.unwrap();
            stream.get_mut().write_all(b"VALUE 1\n").await.unwrap();
        });
        assert_eq!(response, Outcome::Ok(1.into()));
    }

    #[tokio::test]
    async fn what_was_never_sent_failed() {
        let port = super::super::socket::script::unused_port();
        let hosts = vec![Host::external(NodeId(1), "127.0.0.1", port)];
        let mut client = lines().client(ClusterView { hosts, home: 0, process: Process(0) });
        let output = client.invoke(&read()).await;
        assert_eq!(output, Outcome::Fail("no-connection".into()));
        let output = client.invoke(&Call::new("write", "a\nb").on("k")).await;
        assert_eq!(output, Outcome::Fail("unsent: a line break in a value".into()));
    }
}

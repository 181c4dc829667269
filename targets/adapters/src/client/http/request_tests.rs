//! Tests of what reaches a server: each request once, with its path unchanged.

use std::sync::Mutex;
use std::time::Duration;

use danso_engine::target::deadline;
use danso_vocab::codec::json;
use danso_vocab::{NodeId, Process};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Notify;

use super::*;
use crate::cluster_view::Host;
use crate::probe::Probe;

/// A server on the loopback interface. The path of a request selects its response.
#[derive(Default)]
struct Server {
    /// The number of the connection and the first line of each request.
    requests: Mutex<Vec<(usize, String)>>,
    /// Notified when it withholds a response.
    withheld: Notify,
}

impl Server {
    async fn start() -> (Arc<Server>, u16) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (server, port) = (Arc::new(Server::default()), listener.local_addr().unwrap().port());
        let shared = server.clone();
        tokio::spawn(async move {
            for number in 0..usize::MAX {
                let (stream, _) = listener.accept().await.unwrap();
                tokio::spawn(shared.clone().serve(number, stream));
            }
        });
        (server, port)
    }

    async fn serve(self: Arc<Self>, number: usize, mut stream: TcpStream) {
        let mut request = Vec::new();
        while let Ok(1..) = stream.read_buf(&mut request).await {
            if !request.ends_with(b"\r\n\r\n") {
                continue;
            }
            let text = String::from_utf8(std::mem::take(&mut request)).unwrap();
            let line = text.split_once(" HTTP/1.1").unwrap().0;
            self.requests.lock().unwrap().push((number, line.to_owned()));
            let response = match line.rsplit('/').next().unwrap() {
                "close" => return,
                "withhold" => {
                    self.withheld.notify_one();
                    continue;
                }
                "redirect" => "307 X\r\nlocation: /elsewhere\r\ncontent-length: 0\r\n\r\n",
                "busy" => "503 X\r\nretry-after: 0\r\ncontent-length: 0\r\n\r\n",
                "incomplete" => "503 X\r\ncontent-length: 9\r\n\r\n1",
                "long" => "200 X\r\ncontent-length: 5\r\n\r\n12345",
                "chunks" => "200 X\r\ntransfer-encoding: chunked\r\n\r\n5\r\n12345\r\n",
                _ => "200 X\r\ncontent-length: 1\r\n\r\n1",
            };
            stream.write_all(format!("HTTP/1.1 {response}").as_bytes()).await.unwrap();
        }
    }

    fn lines(&self) -> Vec<String> {
        self.requests.lock().unwrap().iter().map(|(_, line)| line.clone()).collect()
    }
}

/// A client whose `read` sends this, with the other `keys` of `[client]`.
fn client(send: &str, keys: &str, port: u16) -> Result<Box<dyn Client>, ConfigError> {
    let op = serde_json::json!({ "send": send, "ok": { "200": "int" } });
    let table = format!(r#"{{{keys} "max-response": 4, "ops": {{"read": {op}}}}}"#);
    let hosts = vec![Host::external(NodeId(1), "127.0.0.1", port)];
    let http = Http::new(&json::from_str(&table).unwrap(), &Settings::new())?;
    Ok(http.client(ClusterView { hosts, home: 0, process: Process(0) }))
}

fn read(key: &str) -> Call {
    Call::new("read", ()).on(key)
}

fn info(why: &'static str) -> Outcome {
    Outcome::Info(why.into())
}

async fn probe(text: &str, port: u16) -> Result<(), String> {
    let address = |_: &str| Ok(format!("127.0.0.1:{port}").into());
    Probe::new(text, &|_| Ok(()))?.run(None, std::path::Path::new("."), &address).await
}

#[tokio::test]
async fn paths_are_sent_unchanged() {
    let (server, port) = Server::start().await;
    let paths = [
        "/",
        "//a//b/",
        "/a/.b/..c/.../d.",
        "/%41%2f%2F%25%zz",
        "/a;b=c,d:e@f!$&'()*+~[]",
        "/a?",
        "/a?b=/../c&d=%27&e=[1]+?\\",
    ];
    for path in paths {
        let mut client = client(&format!("GET {path}"), "", port).unwrap();
        assert_eq!(client.invoke(&read("k")).await, Outcome::Ok(1.into()), "{path}");
    }
    assert_eq!(server.lines(), paths.map(|path| format!("GET {path}")));
}

#[tokio::test]
async fn values_in_paths_are_encoded_once() {
    let (server, port) = Server::start().await;
    let mut client = client("GET /kv/{key}?k={key}", "", port).unwrap();
    client.invoke(&read("../a#b'\\%")).await;
    let key = "..%2Fa%23b%27%5C%25";
    assert_eq!(server.lines(), [format!("GET /kv/{key}?k={key}")]);
}

#[tokio::test]
async fn a_request_is_never_sent_twice() {
    for method in ["GET", "PUT", "POST"] {
        let (server, port) = Server::start().await;
        let mut client = client(&format!("{method} /{{key}}"), "", port).unwrap();
        let cases = [
            // On a new connection, and on one that was used before.
            ("close", info("no-response")),
            ("first", Outcome::Ok(1.into())),
            ("close", info("no-response")),
            ("redirect", info("http-307")),
            ("busy", info("http-503")),
            ("last", Outcome::Ok(1.into())),
        ];
        for (key, outcome) in &cases {
            assert_eq!(client.invoke(&read(key)).await, *outcome, "{method} {key}");
        }
        assert_eq!(server.lines(), cases.map(|(key, _)| format!("{method} /{key}")));
    }
}

#[tokio::test]
async fn a_connection_with_a_pending_response_is_not_used_again() {
    let (server, port) = Server::start().await;
    let mut client = client("GET /{key}", "", port).unwrap();
    let withhold = read("withhold");
    tokio::select! {
        outcome = client.invoke(&withhold) => panic!("no response was sent: {outcome:?}"),
        () = server.withheld.notified() => {}
    }
    assert_eq!(client.invoke(&read("incomplete")).await, info("http-503"));
    assert_eq!(client.invoke(&read("chunks")).await, info("response-too-long"));
    assert_eq!(client.invoke(&read("long")).await, info("response-too-long"));
    let connections: Vec<_> = server.requests.lock().unwrap().iter().map(|r| r.0).collect();
    assert_eq!(connections, [0, 1, 2, 3]);
}

#[tokio::test]
async fn an_operation_fails_if_no_connection_is_made_in_time() {
    // Never accepts, so the TLS handshake does not end.
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let mut silent = client("GET /", r#""tls": {"verify": false},"#, port).unwrap();
    let call = read("k");
    let outcome = deadline::scope("load.timeout", Duration::from_millis(50), silent.invoke(&call));
    let Outcome::Fail(why) = outcome.await else { panic!("nothing was sent") };
    assert!(why.starts_with("no-connection: no answer within 45"), "{why}");
    let mut refused = client("GET /", "", crate::client::socket::script::unused_port()).unwrap();
    assert_eq!(refused.invoke(&call).await, Outcome::Fail("no-connection".into()));
}

#[tokio::test]
async fn a_path_that_would_be_changed_is_rejected() {
    let (server, port) = Server::start().await;
    for path in ["/a/../b", "/a/.", "/a/%2e%2E/b", "/a\\b", "/a#b", "/a?b='c'"] {
        let error = client(&format!("GET {path}"), "", port).err().expect(path);
        assert_eq!(error.at, ["ops", "read", "send"], "{path}");
        let error = probe(&format!("GET http://{{addr}}{path}"), port).await.unwrap_err();
        assert!(error.contains("cannot be sent unchanged"), "{error}");
    }
    for (send, key) in [("GET /kv/{key}", ".."), ("GET /{key}/a", "."), ("GET /{key|raw}", "a#b")] {
        let outcome = client(send, "", port).unwrap().invoke(&read(key)).await;
        assert!(matches!(&outcome, Outcome::Fail(why) if why.starts_with("unsent: ")), "{key}");
    }
    assert_eq!(server.lines(), [""; 0]);
}

#[tokio::test]
async fn probes_send_one_request_and_follow_no_redirect() {
    let (server, port) = Server::start().await;
    assert_eq!(probe("GET http://{addr} => int | expect 1", port).await, Ok(()));
    assert_eq!(probe("GET http://me:pw@{addr}?a", port).await, Ok(()));
    assert!(probe("GET http://{addr}/redirect", port).await.unwrap_err().contains("307"));
    assert!(probe("GET http://{addr}/close", port).await.is_err());
    assert_eq!(server.lines(), ["GET /", "GET /?a", "GET /redirect", "GET /close"]);
}

/// The variables are set for a child process, since other tests share this one.
#[test]
fn proxies_in_the_environment_are_ignored() {
    let proxy = format!("http://127.0.0.1:{}", crate::client::socket::script::unused_port());
    let mut test = std::process::Command::new(std::env::current_exe().unwrap());
    test.args(["paths_are_sent_unchanged", "probes_send_one_request"]);
    test.envs(["http_proxy", "HTTP_PROXY", "all_proxy", "ALL_PROXY"].map(|name| (name, &proxy)));
    let output = test.env_remove("no_proxy").env_remove("NO_PROXY").output().unwrap();
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(printed.contains("ok. 2 passed"), "{printed}");
}

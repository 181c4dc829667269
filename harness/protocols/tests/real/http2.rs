//! HTTP/2 and gRPC.

use std::process::Command;

use danso_testing::require;

use crate::{PYTHON, Server, runs};

const NODE_SERVER: &str = r#"
const http2 = require("http2");
const options = { paddingStrategy: http2.constants.PADDING_STRATEGY_MAX };
http2.createServer(options).on("stream", (stream, headers) => {
  stream.resume().on("end", () => {
    stream.respond({ ":status": headers[":method"] == "GET" ? 200 : 201 });
    stream.end("private");
  });
}).listen(process.argv[1], "127.0.0.1");
"#;

/// The long header needs a `CONTINUATION`.
const NODE_CLIENT: &str = r#"
const http2 = require("http2");
const options = { paddingStrategy: http2.constants.PADDING_STRATEGY_MAX };
const session = http2.connect("http://127.0.0.1:PORT", options);
session.request({ ":path": "/?key=private", long: "~".repeat(20000) }).resume().on("end", () => {
  const stream = session.request({ ":method": "POST", ":path": "/v1/book_car/op-7" });
  stream.end("private".repeat(20000)).resume().on("end", () => session.close());
});
"#;

const CURL: &str = r#"
call() { curl -sS --noproxy '*' --http2-prior-knowledge -u me:private "$@"; }
call 127.0.0.1:PORT/?key=private && call -d private 127.0.0.1:PORT/v1/book_car/8
"#;

#[test]
fn clients_give_the_same_names() {
    require!(runs("node", &["--version"]), "Node.js: apt-get install nodejs");
    require!(runs("curl", &["--http2", "--version"]), "curl: apt-get install curl");
    let server = Server::start(Command::new("node").args(["-e", NODE_SERVER]));
    let expected = ["GET / -> 200", "!POST /v1/book_car/# -> 201"];
    assert_eq!(server.calls("node", &["-e", NODE_CLIENT]), expected);
    assert_eq!(server.calls("sh", &["-c", CURL]), expected);
}

const EVENT_SERVER: &str = r#"
require(process.argv[1]).createServer((_, response) => {
  response.writeHead(200, { "content-type": "text/event-stream" });
  response.write(": ping\n\nevent: private\n");
  response.end("data: private\n\n");
}).listen(process.argv[2], "127.0.0.1");
"#;

#[test]
fn events_have_the_same_name_in_both_versions() {
    require!(runs("node", &["--version"]), "Node.js: apt-get install nodejs");
    require!(runs("curl", &["--http2", "--version"]), "curl: apt-get install curl");
    for (module, option) in [("http", "--http1.1"), ("http2", "--http2-prior-knowledge")] {
        let server = Server::start(Command::new("node").args(["-e", EVENT_SERVER, module]));
        let calls = server.calls("curl", &["--noproxy", "*", option, "127.0.0.1:PORT/news/7"]);
        assert_eq!(calls, ["GET /news/# -> 200", "!event /news/#"]);
    }
}

const GRPC_SERVER: &str = r#"
import concurrent.futures, grpc, sys
methods = {
    "Charge": grpc.unary_unary_rpc_method_handler(lambda it, _: it),
    "Refund": grpc.unary_unary_rpc_method_handler(
        lambda _, call: call.abort(grpc.StatusCode.NOT_FOUND, "private")),
    "List": grpc.unary_stream_rpc_method_handler(lambda it, _: iter([it] * 2)),
    "Chat": grpc.stream_stream_rpc_method_handler(lambda messages, _: messages),
}
service = grpc.method_handlers_generic_handler("shop.v1.Pay", methods)
server = grpc.server(concurrent.futures.ThreadPoolExecutor(), [service])
server.add_insecure_port("127.0.0.1:" + sys.argv[1])
server.start()
server.wait_for_termination()
"#;

const GRPCIO: &str = r#"
import contextlib, grpc, queue
with grpc.insecure_channel("127.0.0.1:PORT", [("grpc.enable_http_proxy", 0)]) as channel:
    channel.unary_unary("/shop.v1.Pay/Charge")(b"a" * 99999, metadata=[("token", "private")])
    with contextlib.suppress(grpc.RpcError):
        channel.unary_unary("/shop.v1.Pay/Refund")(b"")
    list(channel.unary_stream("/shop.v1.Pay/List")(b"a"))
    outgoing = queue.Queue()
    incoming = channel.stream_stream("/shop.v1.Pay/Chat")(iter(outgoing.get, None))
    for message in [b"a", b"b", None]:
        outgoing.put(message)
        next(incoming, None)
"#;

const NODE_GRPC: &str = r#"
const session = require("http2").connect("http://127.0.0.1:PORT");
const message = Buffer.from([0, 0, 0, 0, 2, 8, 1]);
const common = { ":method": "POST", "content-type": "application/grpc", te: "trailers" };
(async () => {
  for (const method of ["Charge", "Refund", "List", "Chat"]) {
    const stream = session.request({ ...common, ":path": "/shop.v1.Pay/" + method });
    const next = event => new Promise(resolve => stream.once(event, resolve));
    if (method == "Chat") {
      stream.write(message);
      await next("data");
    }
    stream.end(message).resume();
    await next("close");
  }
  session.close();
})();
"#;

#[test]
fn grpc_clients_give_the_same_names() {
    require!(runs("node", &["--version"]), "Node.js: apt-get install nodejs");
    require!(runs(PYTHON, &["-c", "import grpc"]), "grpcio: ci/external/install compose");
    let server = Server::start(Command::new(PYTHON).args(["-c", GRPC_SERVER]));
    let expected = [
        "!gRPC /shop.v1.Pay/Charge -> OK",
        "!gRPC /shop.v1.Pay/Refund -> NOT_FOUND",
        "!gRPC /shop.v1.Pay/List -> OK",
        "!stream /shop.v1.Pay/List",
        "!gRPC /shop.v1.Pay/Chat -> OK",
        "!gRPC /shop.v1.Pay/Chat (stream) -> message",
    ];
    assert_eq!(server.calls(PYTHON, &["-c", GRPCIO]), expected);
    assert_eq!(server.calls("node", &["-e", NODE_GRPC]), expected);
}

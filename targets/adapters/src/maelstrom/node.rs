//! The stand-in for a node: `danso node maelstrom`. It runs the user's program as its child and
//! forwards its messages.
//!
//! | output of the program | effect |
//! | --- | --- |
//! | a message to another node | it is sent there: see [`super::link`] |
//! | a message to itself | it is returned to the program |
//! | a message to a client that has disconnected | it is dropped |
//! | a message to a service | the controller receives it: see [`super::services`] |
//! | a message to an unknown receiver, or an invalid message | the node exits, and the run cannot be valid |
//!
//! Every connection starts with its kind: `client`, `peer`, `services` or `ready`.

mod flags;
mod hub;

use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use clap::Parser;
use danso_engine::target::NodeError;
use danso_sandbox::task;
use serde_json::json;
use tokio::io::{AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream, UdpSocket};
use tokio::process::{Child, ChildStdout, Command};
use tokio::sync::oneshot;
use tokio::time::timeout;

use self::flags::Flags;
use self::hub::Hub;
pub(super) use self::hub::is_client;
use super::lines::{next_line, next_line_in_parts, pipe};
use super::link::Transport;
use super::message::Message;

/// How long the program may take to respond to `init`, and to `topology`.
const INIT_TIMEOUT: Duration = Duration::from_secs(10);
/// How long it may continue to run once it has closed its output.
const EXIT_TIMEOUT: Duration = Duration::from_secs(1);
/// The number of bytes of invalid output that are shown.
const MAX_SHOWN_BYTES: usize = 200;

/// Runs a node until its program ends.
///
/// # Errors
/// If the program fails, or violates the protocol: one line.
pub(crate) fn run(args: Vec<String>) -> Result<(), NodeError> {
    let flags = match Flags::try_parse_from(args) {
        Ok(flags) => flags,
        Err(error) if error.use_stderr() => return Err(NodeError::Usage(flags::one_line(&error))),
        Err(help) => return Ok(help.print().map_err(|e| format!("cannot print the help: {e}"))?),
    };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(|e| format!("no runtime: {e}"))?;
    let result = runtime.block_on(serve(flags));
    runtime.shutdown_background();
    Ok(result?)
}

async fn serve(flags: Flags) -> Result<(), String> {
    let cannot = |e: std::io::Error| format!("cannot listen on {}: {e}", flags.listen);
    let listener = TcpListener::bind(flags.listen).await.map_err(cannot)?;
    let socket = match flags.transport {
        Transport::Datagrams => {
            Some(Arc::new(UdpSocket::bind(flags.listen).await.map_err(cannot)?))
        }
        Transport::Streams => None,
    };
    let mut child = start(&flags.command)?;
    let streams = (child.stdin.take(), child.stdout.take());
    let (Some(mut stdin), Some(stdout)) = streams else {
        return Err("the program has no streams".to_owned());
    };
    let (to_child, mut lines) = pipe();
    let hub = Arc::new(Hub::new(&flags, to_child, socket.as_ref()));
    // When the program stops reading, it has exited, or is about to.
    task::spawn(async move { lines.write_to(&mut stdin).await });
    if let Some(socket) = socket {
        task::spawn(datagrams(hub.clone(), socket));
    }
    task::spawn(accept(hub.clone(), listener));
    let initialized = initialize(&hub, &flags);
    let ended = async {
        listen(&hub, stdout).await?;
        Err(exit_message(&mut child, &flags.command).await)
    };
    let work = async {
        initialized.await?;
        hub.set_ready();
        std::future::pending().await
    };
    tokio::select! {
        result = ended => result,
        result = work => result,
    }
}

fn start(command: &[String]) -> Result<Child, String> {
    let (program, args) = command.split_first().ok_or("no program is given")?;
    let mut command = Command::new(program);
    command.args(args).stdin(Stdio::piped()).stdout(Stdio::piped()).kill_on_drop(true);
    command.spawn().map_err(|e| {
        let fix = match e.kind() {
            std::io::ErrorKind::PermissionDenied => "; make it executable: chmod +x",
            std::io::ErrorKind::NotFound => {
                "; check that it exists, and the interpreter in its first line"
            }
            _ => "",
        };
        format!("cannot start {program}: {e}{fix}")
    })
}

/// Sends the program its name and those of all nodes, and waits for the response.
async fn initialize(hub: &Hub, flags: &Flags) -> Result<(), String> {
    let init = json!({ "type": "init", "node_id": flags.name, "node_ids": flags.nodes });
    request(hub, init).await?;
    if let Some(topology) = &flags.topology {
        request(hub, json!({ "type": "topology", "topology": topology })).await?;
    }
    Ok(())
}

/// Sends a request to the program and waits for its confirmation.
async fn request(hub: &Hub, mut body: serde_json::Value) -> Result<(), String> {
    let kind = body["type"].as_str().unwrap_or_default().to_owned();
    let (id, answer) = hub.expect();
    body["msg_id"] = id.into();
    hub.send_to_program(Message::line(
        hub::INIT_CLIENT,
        hub.name(),
        body.as_object().cloned().unwrap_or_default(),
    ));
    let answer: oneshot::Receiver<Message> = answer;
    let Ok(answer) = timeout(INIT_TIMEOUT, answer).await else {
        let mut why = format!("{}: no answer to {kind} within {INIT_TIMEOUT:?}", hub.name());
        let unfinished = hub.unfinished();
        if !unfinished.is_empty() {
            why += &format!(
                "; the program printed text without a line end: {}; end each message with a \
                 newline",
                shown(&unfinished)
            );
        }
        return Err(why);
    };
    let answer = answer.map_err(|_| format!("{}: the request {kind} was dropped", hub.name()))?;
    if answer.kind() != format!("{kind}_ok") {
        let body = serde_json::Value::Object(answer.body).to_string();
        return Err(format!("{} responded to {kind} with {}", hub.name(), shown(body.as_bytes())));
    }
    Ok(())
}

/// Forwards the program's output until it ends.
async fn listen(hub: &Hub, stdout: ChildStdout) -> Result<(), String> {
    let mut reader = BufReader::with_capacity(1 << 16, stdout);
    let mut line = Vec::new();
    loop {
        let unfinished = |text: &[u8]| hub.set_unfinished(text);
        match next_line_in_parts(&mut reader, &mut line, unfinished).await {
            Ok(true) => hub.set_unfinished(b""),
            Ok(false) => return Ok(()),
            Err(error) => return Err(format!("{}: its output: {error}", hub.name())),
        }
        let message = Message::read(&line).map_err(|error| {
            let line = shown(&line);
            format!(
                "{} printed {line} to its standard output, which is not a message ({error}); \
                 only messages go there, everything else to standard error",
                hub.name()
            )
        })?;
        let mut line = std::mem::take(&mut line);
        line.push(b'\n');
        hub.route(message, line).await?;
    }
}

/// The error message for a program that has closed its output.
async fn exit_message(child: &mut Child, command: &[String]) -> String {
    let program = command.join(" ");
    match timeout(EXIT_TIMEOUT, child.wait()).await {
        Ok(Ok(status)) => format!("{program} ended with {status}"),
        Ok(Err(error)) => format!("{program}: {error}"),
        Err(_) => format!("{program} closed its standard output"),
    }
}

/// The beginning of invalid output, in a form that fits into a line.
fn shown(bytes: &[u8]) -> String {
    let text = String::from_utf8_lossy(&bytes[..bytes.len().min(MAX_SHOWN_BYTES)]);
    let more = if bytes.len() > MAX_SHOWN_BYTES { "…" } else { "" };
    format!("{text:?}{more}")
}

/// Receives messages from other nodes.
async fn datagrams(hub: Arc<Hub>, socket: Arc<UdpSocket>) {
    let mut buffer = vec![0; 1 << 16];
    loop {
        // An error refers to an earlier datagram of this node that did not arrive; no other error
        // occurs here.
        let Ok((length, from)) = socket.recv_from(&mut buffer).await else { continue };
        if let Some(line) = hub.links().receive(&socket, from, &buffer[..length]).await {
            hub.deliver(line);
        }
    }
}

async fn accept(hub: Arc<Hub>, listener: TcpListener) {
    loop {
        match listener.accept().await {
            Ok((stream, _)) => drop(task::spawn(answer(hub.clone(), stream))),
            // Too many open files: some will be closed.
            Err(_) => tokio::time::sleep(Duration::from_millis(50)).await,
        }
    }
}

/// Serves a connection until it closes. A connection that cannot be read counts as closed.
async fn answer(hub: Arc<Hub>, stream: TcpStream) {
    // Without it, responses are late but correct.
    drop(stream.set_nodelay(true));
    let (reader, mut writer) = stream.into_split();
    let mut reader = BufReader::new(reader);
    let mut line = Vec::new();
    if !matches!(next_line(&mut reader, &mut line).await, Ok(true)) {
        return;
    }
    match line.as_slice() {
        b"ready" => {
            let word: &[u8] = if hub.is_ready() { b"yes\n" } else { b"no\n" };
            // A client that does not wait for the response asks again.
            drop(writer.write_all(word).await);
        }
        b"peer" => {
            while let Ok(true) = next_line(&mut reader, &mut line).await {
                hub.deliver(&line);
            }
        }
        b"client" => {
            let (to_client, mut lines) = pipe();
            let writing = task::spawn(async move { lines.write_to(&mut writer).await });
            let mut known: Option<String> = None;
            while let Ok(true) = next_line(&mut reader, &mut line).await {
                let Ok(message) = Message::read(&line) else { break };
                if known.as_deref() != Some(&message.src) {
                    hub.register_client(&message.src, to_client.clone());
                    known = Some(message.src);
                }
                hub.deliver(&line);
            }
            if let Some(name) = known {
                hub.remove_client(&name, &to_client);
            }
            writing.abort();
        }
        b"services" => {
            let mut outbox = hub.services().lock().await;
            let hearing = async {
                while let Ok(true) = next_line(&mut reader, &mut line).await {
                    hub.deliver(&line);
                }
            };
            tokio::select! {
                _ = outbox.write_to(&mut writer) => {}
                () = hearing => {}
            }
        }
        _ => {}
    }
}

//! [`ClientProcess`]: one process of a client's program, and the exchange of lines with it.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use danso_engine::target::Startup;
use danso_sandbox::shell::KillOnDrop;
use danso_sandbox::task;
use danso_vocab::error_code::ErrorCode;
use danso_vocab::{Call, Outcome};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::process::{Child, ChildStdin, ChildStdout};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};

use super::protocol::{chooses, encode_request, is_ready_line, parse_response};
use crate::cluster_view::ClusterView;

/// How long a program that has closed its output may take to exit.
const EXIT_TIMEOUT: Duration = Duration::from_secs(1);

/// The reason recorded if there is no response.
pub(super) const DIED: ErrorCode = ErrorCode::ClientDied;

/// What any program of the run has said in its first line.
#[derive(Default)]
pub(super) struct Announced {
    is_ready: AtomicBool,
    pub(super) chooses: AtomicBool,
}

/// Whether a program is still starting.
#[derive(Clone)]
pub(super) struct Starting {
    /// Closed once it has printed a line or has closed its output.
    silent: watch::Receiver<()>,

    announced: Arc<Announced>,
}

impl Starting {
    /// Its startup, unless it has printed a line.
    pub(super) fn startup(&self) -> Option<Startup> {
        self.silent.has_changed().ok()?;
        let mut silent = self.silent.clone();
        let finished = Box::pin(async move { while silent.changed().await.is_ok() {} });
        Some(Startup { finished, announced: self.announced.is_ready.load(Ordering::Relaxed) })
    }
}

/// A program, and everything it started; dropping this kills them.
pub(crate) struct ClientProcess {
    input: ChildStdin,
    lines: mpsc::Receiver<Vec<u8>>,
    reader: JoinHandle<()>,
    starting: Starting,
    /// The number of operations it has received.
    requests: i64,
    /// The maximum number of bytes of a response.
    max_response: u64,
    /// `None` once it is killed.
    guard: Option<KillOnDrop>,
    child: Child,
}

impl ClientProcess {
    /// Takes over a child with pipes for input and output.
    pub(super) fn new(
        mut child: Child,
        guard: KillOnDrop,
        announced: Arc<Announced>,
        max_response: u64,
    ) -> Option<ClientProcess> {
        let (input, output) = (child.stdin.take()?, child.stdout.take()?);
        let ((send, lines), (started, silent)) = (mpsc::channel(1), watch::channel(()));
        let reader =
            task::spawn(read_lines(output, send, started, announced.clone(), max_response));
        let starting = Starting { silent, announced };
        Some(ClientProcess {
            input,
            lines,
            reader,
            starting,
            requests: 0,
            max_response,
            guard: Some(guard),
            child,
        })
    }

    /// Returns the program, unless it has exited after an answer. If it has exited before its
    /// first operation, that operation records how.
    pub(crate) fn usable(mut self) -> Option<ClientProcess> {
        (self.requests == 0 || matches!(self.child.try_wait(), Ok(None))).then_some(self)
    }

    pub(super) fn starting(&self) -> Starting {
        self.starting.clone()
    }

    /// The outcome that the program reports.
    ///
    /// # Errors
    /// If it reports none, or an invalid one: the operation may have had any effect.
    pub(crate) async fn request(
        &mut self,
        call: &Call,
        cluster: &ClusterView,
        port: Option<u16>,
    ) -> Result<Outcome, String> {
        self.requests += 1;
        let line = encode_request(self.requests, None, call, cluster, port);
        if self.input.write_all(line.as_bytes()).await.is_err() {
            return Err(self.end().await);
        }
        match next_line(&mut self.lines, self.max_response).await? {
            Some(answer) => parse_response(&answer, self.requests),
            None => Err(self.end().await),
        }
    }

    /// Sends `requests` and passes each line of its output to `deliver`, until that fails or the
    /// program ends. Returns the reason.
    pub(super) async fn exchange(
        &mut self,
        requests: &mut mpsc::UnboundedReceiver<String>,
        mut deliver: impl FnMut(&[u8]) -> Result<(), String>,
    ) -> String {
        let send = async {
            while let Some(line) = requests.recv().await {
                if self.input.write_all(line.as_bytes()).await.is_err() {
                    break;
                }
            }
            // Its last responses may not have been read yet.
            sleep(EXIT_TIMEOUT).await;
            Ok(())
        };
        let receive = async {
            while let Some(line) = next_line(&mut self.lines, self.max_response).await? {
                deliver(&line)?;
            }
            Ok(())
        };
        let ended: Result<(), String> = tokio::select! {
            ended = send => ended,
            ended = receive => ended,
        };
        match ended {
            Ok(()) => self.end().await,
            Err(why) => why,
        }
    }

    /// How it died, if it exits soon: it has closed its output.
    async fn end(&mut self) -> String {
        let status = timeout(EXIT_TIMEOUT, self.child.wait()).await;
        self.guard = None;
        match status {
            Ok(Ok(status)) => DIED.with(status),
            _ => DIED.with("it has closed its standard output"),
        }
    }
}

impl Drop for ClientProcess {
    fn drop(&mut self) {
        self.reader.abort();
    }
}

/// The next whole line of a program, unless its output has ended.
async fn next_line(
    lines: &mut mpsc::Receiver<Vec<u8>>,
    max_response: u64,
) -> Result<Option<Vec<u8>>, String> {
    match lines.recv().await {
        Some(line) if line.ends_with(b"\n") => Ok(Some(line)),
        Some(line) if line.len() as u64 == max_response => Err("answer-too-long".to_owned()),
        _ => Ok(None),
    }
}

/// Sends each line of a program's output, until that ends. The last line may be incomplete.
/// Dropping `starting` reports that the first line has arrived.
async fn read_lines(
    output: ChildStdout,
    lines: mpsc::Sender<Vec<u8>>,
    starting: watch::Sender<()>,
    announced: Arc<Announced>,
    max_response: u64,
) {
    let (mut output, mut starting) = (BufReader::new(output), Some(starting));
    loop {
        let mut line = Vec::new();
        let read = (&mut output).take(max_response).read_until(b'\n', &mut line).await;
        let is_whole = read.is_ok() && line.ends_with(b"\n");
        if starting.take().is_some() && is_whole && is_ready_line(&line) {
            announced.chooses.fetch_or(chooses(&line), Ordering::Relaxed);
            announced.is_ready.store(true, Ordering::Relaxed);
        } else if lines.send(line).await.is_err() || !is_whole {
            return;
        }
    }
}

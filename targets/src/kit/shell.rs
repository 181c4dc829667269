//! `danso node NAME`: runs a node until it stops.

use danso_engine::target::NodeError;
use danso_vocab::Rng;
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::mpsc;

use super::args::{self, NodeArgs};
use super::driver::{Clocks, Driver};
use super::encoded::{Encoded, Typed};
use super::journal::Journal;
use super::log::log_line;
use super::peers::Outbox;
use super::{Boot, Node, listen, server};

/// The maximum number of inputs that wait for the driver.
const MAX_INBOUND: usize = 8_192;

/// Runs a node until it is asked to stop or its disk fails. It prints `restored records=N start=N`
/// and `listening on ADDRESS` to stderr, and the lines of the node itself.
pub(crate) fn run<N: Node + Send + 'static>(args: Vec<String>) -> Result<(), NodeError> {
    args::run(N::NAME, args, |args| run_blocking(args, open::<N>))
}

/// Runs the node inside an existing runtime; it also ends when the future is dropped.
#[cfg(test)]
pub(crate) async fn serve<N: Node + Send + 'static>(args: NodeArgs) -> Result<(), NodeError> {
    serve_opened(args, open::<N>).await
}

/// Starts a node with the journal in its data folder.
type OpenNode = fn(&NodeArgs, Clocks) -> Result<(Box<dyn Encoded>, Journal), NodeError>;

fn open<N: Node + Send + 'static>(
    args: &NodeArgs,
    clocks: Clocks,
) -> Result<(Box<dyn Encoded>, Journal), NodeError> {
    let options = args.options();
    let settings = N::settings(&options).map_err(NodeError::Usage)?;
    let (journal, records) =
        Journal::open(&args.data, N::fsync(&settings)).map_err(|e| e.to_string())?;
    log_line(&format!("restored records={} start={}", records.len(), journal.starts()));
    let boot = Boot {
        id: args.id,
        all: args.all(),
        settings,
        // A different stream at every start, or a node would repeat the random numbers of its
        // previous run.
        rng: Rng::new(args.seed).split(&format!("start-{}", journal.starts())),
        start: journal.starts(),
    };
    Ok((Box::new(Typed(N::new(boot, records, clocks.now()))), journal))
}

fn run_blocking(args: NodeArgs, open: OpenNode) -> Result<(), NodeError> {
    // One thread: the loop around the node is the bottleneck, so more threads do not help, and the
    // inputs that accumulate while it waits for the disk form its next batch.
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(|e| format!("no runtime: {e}"))?;
    let result = runtime.block_on(serve_opened(args, open));
    runtime.shutdown_background();
    result
}

async fn serve_opened(args: NodeArgs, open: OpenNode) -> Result<(), NodeError> {
    let mut terminate = signal(SignalKind::terminate()).map_err(|e| format!("no signals: {e}"))?;
    let listener = TcpListener::bind(args.listen)
        .await
        .map_err(|e| format!("cannot listen on {}: {e}", args.listen))?;
    let clocks = Clocks::start();
    let (node, journal) = open(&args, clocks)?;
    let (sender, inbound) = mpsc::channel(MAX_INBOUND);
    let outbox = Outbox::start(args.id, &args.peers(), &sender)?;
    let driver = Driver::new(node, journal, outbox, inbound, clocks);
    log_line(&format!("listening on {}", args.listen));
    let route = move |request| server::route(sender.clone(), request);
    tokio::select! {
        result = driver.run() => Ok(result?),
        never = listen::serve(listener, route) => match never {},
        _ = terminate.recv() => Ok(()),
        _ = tokio::signal::ctrl_c() => Ok(()),
    }
}

//! The server behind `danso serve`: pages about a folder of runs. It reads and never writes.
//!
//! Part of what it serves comes from targets: names, values, logs, whole files. Pages are escaped
//! and forbid foreign scripts, reports are isolated from everything else (`files`), any other file
//! can only be downloaded, and nothing outside the folder can be accessed (`root`).
//!
//! It uses hyper without a framework: there are few routes, and each has explicit limits.

mod files;
mod guard;
mod live;
mod pages;
mod root;
mod runs;

use std::convert::Infallible;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use danso_runner::common::error::usage;
use danso_sandbox::task;
use hyper::Request;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use pages::App;
pub(crate) use runs::began;
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::Semaphore;

/// The maximum number of connections; further ones wait.
const MAX_CONNECTIONS: usize = 64;
/// How long a browser may take to send a request.
const HEADER_TIMEOUT: Duration = Duration::from_secs(30);
/// The maximum duration of one connection, whatever it transfers.
const CONNECTION_TIMEOUT: Duration = Duration::from_secs(3600);
/// Threads that read the disk.
const READER_THREADS: usize = 8;
/// The maximum number of bytes of a request's head.
const MAX_HEADER_BYTES: usize = 32 << 10;

/// What to serve, and where.
pub(crate) struct ServeOptions {
    /// The folder, with links resolved.
    pub(crate) folder: PathBuf,
    pub(crate) host: IpAddr,
    pub(crate) port: u16,
}

/// Serves until SIGINT or SIGTERM. `on_listening` receives the address before the first request.
///
/// # Errors
/// If it cannot listen on the address.
pub(crate) fn run(
    options: &ServeOptions,
    on_listening: impl FnOnce(SocketAddr),
) -> anyhow::Result<()> {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .max_blocking_threads(READER_THREADS)
        .enable_all()
        .build()?;
    let served = runtime.block_on(serve(options, on_listening));
    // No client waits for a page that is still being rendered.
    runtime.shutdown_background();
    served
}

async fn serve(
    options: &ServeOptions,
    on_listening: impl FnOnce(SocketAddr),
) -> anyhow::Result<()> {
    let (mut int, mut term) = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
    let address = SocketAddr::new(options.host, options.port);
    let listener = TcpListener::bind(address).await.map_err(|e| {
        usage(format!("{address}: {e}; `--port 0` takes any free port, `--host` another address"))
    })?;
    let address = listener.local_addr()?;
    let app = App::open(&options.folder).with_context(|| options.folder.display().to_string())?;
    on_listening(address);
    tokio::select! {
        never = accept(listener, Arc::new(app), options.host) => never,
        _ = int.recv() => Ok(()),
        _ = term.recv() => Ok(()),
    }
}

async fn accept(listener: TcpListener, app: Arc<App>, bound: IpAddr) -> anyhow::Result<()> {
    let slots = Arc::new(Semaphore::new(MAX_CONNECTIONS));
    loop {
        let slot = slots.clone().acquire_owned().await?;
        // The connection was closed already, or no descriptor is available: the next one may
        // succeed.
        let Ok((stream, _)) = listener.accept().await else {
            tokio::time::sleep(Duration::from_millis(50)).await;
            continue;
        };
        let app = app.clone();
        let service = service_fn(move |request: Request<Incoming>| {
            let response = guard::answer(app.clone(), bound, request.into_parts().0);
            async { Ok::<_, Infallible>(response.await) }
        });
        task::spawn(async move {
            let connection = http1::Builder::new()
                .timer(TokioTimer::new())
                .header_read_timeout(HEADER_TIMEOUT)
                .max_buf_size(MAX_HEADER_BYTES)
                .serve_connection(TokioIo::new(stream), service);
            // A browser that disconnects early is not an error.
            let _ = tokio::time::timeout(CONNECTION_TIMEOUT, connection).await;
            drop(slot);
        });
    }
}

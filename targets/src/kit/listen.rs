//! The HTTP server of the bundled nodes.

use std::convert::Infallible;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use danso_sandbox::task;
use http_body_util::{BodyExt, Full, LengthLimitError, Limited};
use hyper::body::{Bytes, Incoming};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use nix::sys::socket::{setsockopt, sockopt};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

/// The maximum size of a body, in bytes.
const MAX_BODY: usize = 64 << 20;

/// A response with its whole body.
pub(crate) type Reply = Response<Full<Bytes>>;

type Handler = dyn Fn(Request<Bytes>) -> Pin<Box<dyn Future<Output = Reply> + Send>> + Send + Sync;

/// A response with this status and body.
pub(crate) fn reply(status: StatusCode, body: impl Into<Bytes>) -> Reply {
    let mut response = Response::new(Full::new(body.into()));
    *response.status_mut() = status;
    response
}

/// Answers requests until the future is dropped, which also closes all connections.
pub(crate) async fn serve<F: Future<Output = Reply> + Send + 'static>(
    listener: TcpListener,
    handler: impl Fn(Request<Bytes>) -> F + Send + Sync + 'static,
) -> Infallible {
    accept(listener, Arc::new(move |request| Box::pin(handler(request)))).await
}

/// Ends the connection soon after its client has lost power and returned, but not in a partition.
fn keep_alive(stream: &TcpStream) -> std::io::Result<()> {
    setsockopt(stream, sockopt::TcpKeepIdle, &1)?;
    setsockopt(stream, sockopt::TcpKeepInterval, &1)?;
    setsockopt(stream, sockopt::TcpKeepCount, &127)?;
    Ok(setsockopt(stream, sockopt::KeepAlive, &true)?)
}

async fn accept(listener: TcpListener, handler: Arc<Handler>) -> Infallible {
    let mut connections = JoinSet::new();
    loop {
        while connections.try_join_next().is_some() {}
        // The connection was closed already, or no descriptor is available: the next one may
        // succeed.
        let Ok((stream, _)) = listener.accept().await else {
            tokio::time::sleep(Duration::from_millis(50)).await;
            continue;
        };
        // It fails only for a connection that is closed already.
        let _ = stream.set_nodelay(true).and(keep_alive(&stream));
        let handler = handler.clone();
        let service = service_fn(move |request| answer(handler.clone(), request));
        connections.spawn(task::boxed(async move {
            // Faults break connections; the client records that.
            let _ = http1::Builder::new().serve_connection(TokioIo::new(stream), service).await;
        }));
    }
}

async fn answer(handler: Arc<Handler>, request: Request<Incoming>) -> Result<Reply, Infallible> {
    let (head, body) = request.into_parts();
    Ok(match Limited::new(body, MAX_BODY).collect().await {
        Ok(body) => handler(Request::from_parts(head, body.to_bytes())).await,
        Err(error) if error.is::<LengthLimitError>() => {
            reply(StatusCode::PAYLOAD_TOO_LARGE, error.to_string())
        }
        Err(error) => reply(StatusCode::BAD_REQUEST, error.to_string()),
    })
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpStream;

    use super::*;

    /// Starts a server that returns the length of each body, and sends it `length` bytes.
    async fn sent(length: usize) -> (tokio::task::JoinHandle<Infallible>, TcpStream, String) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mut client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let server = tokio::spawn(serve(listener, |request| async move {
            reply(StatusCode::OK, request.body().len().to_string())
        }));
        let head = format!("POST / HTTP/1.1\r\ncontent-length: {length}\r\n\r\n");
        client.write_all(head.as_bytes()).await.unwrap();
        client.write_all(&vec![0; length]).await.unwrap();
        let mut response = [0; 1024];
        let read = client.read(&mut response).await.unwrap();
        (server, client, String::from_utf8_lossy(&response[..read]).into_owned())
    }

    #[tokio::test]
    async fn bodies_are_read_up_to_the_limit() {
        let (_, _, response) = sent(MAX_BODY).await;
        assert!(response.ends_with(&format!("\r\n\r\n{MAX_BODY}")), "{response}");
        let (_, _, response) = sent(MAX_BODY + 1).await;
        assert!(response.starts_with("HTTP/1.1 413"), "{response}");
    }

    #[tokio::test]
    async fn connections_end_with_the_server() {
        let (server, mut client, _) = sent(1).await;
        server.abort();
        assert_eq!(client.read(&mut [0]).await.unwrap(), 0);
    }
}

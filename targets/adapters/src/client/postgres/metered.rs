//! [`Metered`]: a stream with a limit on the bytes read.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::ConnectionState;

/// A stream that fails when more is read than the limit allows.
pub(super) struct Metered<S> {
    stream: S,
    state: Arc<ConnectionState>,
}

impl<S> Metered<S> {
    /// Wraps `stream`; `state` has the remaining number of bytes.
    pub(super) fn new(stream: S, state: Arc<ConnectionState>) -> Metered<S> {
        Metered { stream, state }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Metered<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(context, buffer))?;
        let more = (buffer.filled().len() - before) as u64;
        let left = self.state.left.load(Ordering::Acquire);
        self.state.left.store(left.saturating_sub(more), Ordering::Release);
        if more > left {
            self.state.over.store(true, Ordering::Release);
            return Poll::Ready(Err(io::Error::other("the answer is too long")));
        }
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Metered<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

//! [`Pump`]: forwards one direction of a connection over its link, and applies the link's policy. A
//! stream has no packets: delays, bandwidth limits and resets apply to chunks, which are the result
//! of one read from a socket, and bytes are never reordered. A cut holds back bytes, closes and
//! resets alike; it never closes a connection.

use std::io;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{ReadHalf, WriteHalf};

use super::alarm::Alarm;
use super::gate::{Attempt, Gates, Waited};
use super::http::{HttpConnection, Piece};
use super::queue::{Item, Queue, StreamEvent};
use crate::network::{Http, Policy};

/// The maximum size of a chunk in bytes.
const CHUNK: usize = 64 << 10;
/// With limited bandwidth, one write has at most the bytes that the link sends in this time, but at
/// least this many.
const WRITE_INTERVAL: Duration = Duration::from_millis(10);
const MIN_WRITE_BYTES: usize = 512;

/// One direction of a connection.
pub(super) struct Pump<'a> {
    gates: &'a Gates,
    connection: &'a Mutex<HttpConnection>,
    /// Whether this direction carries the data of the node that was connected to.
    answers: bool,
    link: usize,
    reverse: usize,
    queue: Queue,
    /// The number of items that were read and not yet written.
    undelivered: AtomicUsize,
}

/// How a whole connection ended.
#[derive(Debug)]
pub(super) enum ConnectionEnd {
    /// By a reset of both ends.
    Reset,
    /// By a close that the reader of this direction has already received.
    Ended,
}

impl<'a> Pump<'a> {
    /// Creates the pumps for both directions of a connection, which share `connection`.
    pub(super) fn pair(
        gates: &'a Gates,
        (forth, back): (usize, usize),
        connection: &'a Mutex<HttpConnection>,
    ) -> (Pump<'a>, Pump<'a>) {
        let one = |link, reverse, answers| Pump {
            gates,
            connection,
            answers,
            link,
            reverse,
            queue: Queue::default(),
            undelivered: AtomicUsize::new(0),
        };
        (one(forth, back, false), one(back, forth, true))
    }

    /// Forwards data until the direction ends.
    ///
    /// # Errors
    /// If the whole connection ends with it.
    pub(super) async fn run(
        &self,
        from: ReadHalf<'_>,
        to: WriteHalf<'_>,
    ) -> Result<(), ConnectionEnd> {
        tokio::try_join!(self.fill(from), self.drain(to)).map(drop)
    }

    /// Whether its sender would have nothing to retransmit.
    pub(super) fn has_delivered_all(&self) -> bool {
        self.undelivered.load(Ordering::Relaxed) == 0
    }

    /// Reads data, and decides which faults to apply to it.
    async fn fill(&self, mut from: ReadHalf<'_>) -> Result<(), ConnectionEnd> {
        let mut chunk = vec![0; CHUNK];
        loop {
            let read = from.read(&mut chunk).await;
            let policy = self.gates.policy(self.link);
            let late = self.gates.delay(self.link, &policy);
            let length = match read {
                Ok(0) => return self.end(StreamEvent::Closed, late, &policy).await,
                Ok(length) => length,
                Err(_) => return self.end(StreamEvent::Reset, late, &policy).await,
            };
            if self.gates.resets(self.link, &policy) {
                self.gates.touched(self.link);
                return Err(ConnectionEnd::Reset);
            }
            for piece in self.hear(&chunk[..length], policy.http) {
                (0..piece.wrong).for_each(|_| self.gates.touched(self.link));
                if !piece.bytes.is_empty() {
                    self.push(StreamEvent::Bytes(piece.bytes), late, piece.late).await;
                }
                if piece.last {
                    self.push(StreamEvent::ConnectionEnd, late, Duration::ZERO).await;
                    return Ok(());
                }
            }
        }
    }

    /// Determines what to forward for these bytes.
    fn hear(&self, bytes: &[u8], http: Option<Http>) -> Vec<Piece> {
        let mut connection = self.connection.lock().unwrap_or_else(PoisonError::into_inner);
        if self.answers {
            return connection.responses(bytes, http, |share| self.gates.happens(self.link, share));
        }
        connection.requests(bytes);
        vec![Piece { bytes: bytes.to_vec(), ..Piece::default() }]
    }

    /// Forwards the end of `from`.
    async fn end(
        &self,
        node_events: StreamEvent,
        late: Duration,
        policy: &Policy,
    ) -> Result<(), ConnectionEnd> {
        if self.answers {
            let rest = self.connection.lock().unwrap_or_else(PoisonError::into_inner).rest();
            if !rest.is_empty() {
                self.push(StreamEvent::Bytes(rest), late, Duration::ZERO).await;
            }
        }
        if !policy.linger.is_zero() {
            self.gates.touched(self.link);
        }
        self.push(node_events, late, policy.linger).await;
        Ok(())
    }

    /// Queues an item, with the link's delay `late` and an additional delay `later` for another
    /// reason, which is already counted.
    async fn push(&self, node_events: StreamEvent, late: Duration, later: Duration) {
        if !late.is_zero() {
            self.gates.touched(self.link);
        }
        self.undelivered.fetch_add(1, Ordering::Relaxed);
        self.queue.push(Item { node_events, came: Instant::now(), late: late + later }).await;
    }

    /// Writes queued data when it is due.
    async fn drain(&self, mut to: WriteHalf<'_>) -> Result<(), ConnectionEnd> {
        let mut alarm = Alarm::default();
        loop {
            let Item { node_events, came, late } = self.queue.pop().await;
            self.until(came + late, &mut alarm).await;
            let node_events = match node_events {
                StreamEvent::Bytes(bytes) => {
                    self.write(&bytes, &to, late.is_zero(), &mut alarm).await?;
                    self.undelivered.fetch_sub(1, Ordering::Relaxed);
                    continue;
                }
                end => end,
            };
            if self.gates.wait(&[self.link]).await == Waited::Refused {
                return Err(ConnectionEnd::Reset);
            }
            return match node_events {
                StreamEvent::Reset => Err(ConnectionEnd::Reset),
                StreamEvent::Closed => to.shutdown().await.map_err(|_| ConnectionEnd::Reset),
                StreamEvent::ConnectionEnd | StreamEvent::Bytes(_) => {
                    to.shutdown().await.map_err(|_| ConnectionEnd::Reset)?;
                    Err(ConnectionEnd::Ended)
                }
            };
        }
    }

    /// Waits until `moment`, or until the link no longer delays data.
    async fn until(&self, moment: Instant, alarm: &mut Alarm) {
        if moment <= Instant::now() {
            return;
        }
        let link = self.link;
        self.wait(moment, alarm, |policy| !delays(&policy[link])).await;
    }

    /// Waits until `moment`, or until the policies fulfil the condition `such`.
    async fn wait(
        &self,
        moment: Instant,
        alarm: &mut Alarm,
        such: impl FnMut(&Vec<Policy>) -> bool,
    ) {
        let mut changes = self.gates.changes();
        tokio::select! {
            () = alarm.until(moment) => {}
            // The sender exists as long as the gates, so this does not fail.
            _ = changes.wait_for(such) => {}
        }
    }

    /// Writes all of `bytes`, and nothing while the link is closed.
    async fn write(
        &self,
        bytes: &[u8],
        to: &WriteHalf<'_>,
        mut untouched: bool,
        alarm: &mut Alarm,
    ) -> Result<(), ConnectionEnd> {
        let mut rest = bytes;
        while !rest.is_empty() {
            let mut length = rest.len();
            let rate = self.gates.policy(self.link).bandwidth;
            if let Some(rate) = rate {
                let most = (rate as f64 / 8.0 * WRITE_INTERVAL.as_secs_f64()) as usize;
                length = length.min(most.max(MIN_WRITE_BYTES));
                if std::mem::take(&mut untouched) {
                    self.gates.touched(self.link);
                }
                let link = self.link;
                let moment = self.gates.reserve(link, length, rate);
                self.wait(moment, alarm, |policy| policy[link].bandwidth != Some(rate)).await;
            }
            if self.write_when_open(&rest[..length], to).await?.is_err() {
                // The reader is gone. This information travels over the reverse link, which must be
                // open.
                self.gates.wait(&[self.reverse]).await;
                return Err(ConnectionEnd::Reset);
            }
            rest = &rest[length..];
        }
        Ok(())
    }

    /// Writes all of `bytes` as soon as the link is open. The outer error comes from the policy,
    /// the inner one from the socket.
    async fn write_when_open(
        &self,
        mut bytes: &[u8],
        to: &WriteHalf<'_>,
    ) -> Result<io::Result<()>, ConnectionEnd> {
        while !bytes.is_empty() {
            if let Err(error) = to.writable().await {
                return Ok(Err(error));
            }
            match self.gates.pass(self.link, || to.try_write(bytes)) {
                Attempt::Taken(Ok(count)) => bytes = &bytes[count..],
                Attempt::Taken(Err(error)) if error.kind() == io::ErrorKind::WouldBlock => {}
                Attempt::Taken(Err(error)) => return Ok(Err(error)),
                Attempt::Held | Attempt::Refused => {
                    if self.gates.wait(&[self.link]).await == Waited::Refused {
                        return Err(ConnectionEnd::Reset);
                    }
                }
            }
        }
        Ok(Ok(()))
    }
}

/// Whether this policy can delay data.
fn delays(policy: &Policy) -> bool {
    let Policy { delay, linger, http, .. } = policy;
    !(delay.mean.is_zero() && delay.jitter.is_zero() && linger.is_zero() && http.is_none())
}

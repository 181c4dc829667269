//! Faults of a message of a call between services: `lose-request`, `lose-reply`, `deliver-late` and
//! `close-after-reply`. Each does only what a connection that breaks can do.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use danso_sandbox::network::{Ability, Close, HalfOpen, Party, Sent};
use danso_sandbox::points::{HeldRequest, Requests};
use danso_vocab::point::Message;
use danso_vocab::time::human;
use danso_vocab::{NodeId, Value};
use tokio::time::{Instant, sleep};

use super::active::{Active, Effect, Inject, inject};
use super::choices::Choices;
use super::select::CALLERS;
use super::{Arg, ArgKind, Impairs, Nemesis};
use crate::cluster::Cluster;
use crate::target::need::Need;

/// How long a late request waits for its operation to complete, and then for its reply.
const LATE_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a message is held for its caller to react, and then for the caller's next call.
const REACTION_TIMEOUT: Duration = Duration::from_secs(10);
const AFTER_REACTION: Duration = Duration::from_millis(300);
/// How long the rest of a reply may take, and the pause that ends one in an opaque protocol.
const REPLY_TIMEOUT: Duration = Duration::from_secs(10);
const END_OF_BURST: Duration = Duration::from_secs(1);
const POLL_INTERVAL: Duration = Duration::from_millis(5);

const CLOSES: [&str; 4] = ["reset", "fin", "none", "half-open"];
const CLOSE: Arg = Arg::new(
    "close",
    ArgKind::Word(&CLOSES),
    "how the caller's connection ends: by an RST, by a FIN, by an RST when the fault heals, or only when it sends again after that",
)
.default(r#""reset""#)
.example(r#""fin""#);

pub(super) const NO_REQUEST: &str = "it needs a call between services: write a [[fault]] with \
    args = { point = \"app -> db COMMIT*\" }; `danso run --points` lists them";

const fn nemesis(
    kind: &'static str,
    about: &'static str,
    args: &'static [Arg],
    read: fn(&mut Choices<'_>) -> Result<Inject, String>,
) -> Nemesis {
    Nemesis {
        needs: |_| vec![Need::Processes, Need::Link(Ability::Calls)],
        impairs: |_| Impairs::Nothing,
        chosen_by_auto: false,
        ..Nemesis::new(kind, about, args, read)
    }
}

/// A request that never arrives.
pub(super) static LOSE_REQUEST: Nemesis = nemesis(
    "lose-request",
    "drops the request of a call between services, and resets both ends",
    &[CALLERS],
    |args| {
        at_request(args, |_, _, held| {
            held.segments.cut(Close::Reset);
            |_, _| async { done("the request was dropped, and both ends were reset") }
        })
    },
);

/// A call that takes effect, although its caller does not learn that.
pub(super) static LOSE_REPLY: Nemesis = nemesis(
    "lose-reply",
    "drops the reply to a call between services, and ends the connection",
    &[CALLERS, CLOSE],
    |args| {
        let (close, is_silent, how) = match args.word(CLOSE.name, &CLOSES, |_| CLOSES[0])? {
            "fin" => (Close::Fin, false, "got a FIN"),
            "none" => (Close::Reset, true, "got nothing until it was reset"),
            "half-open" => (Close::HalfOpen, true, "was left with a half-open connection"),
            _ => (Close::Reset, false, "was reset"),
        };
        at_request(args, move |cluster, _, held| {
            if !is_silent {
                held.segments.cut(close);
            } else if close == Close::HalfOpen {
                held.segments.reset_sender();
            }
            move |caller, held: HeldRequest| async move {
                if is_silent {
                    held.segments.cut(close);
                }
                if close == Close::HalfOpen && !held.has_client {
                    let [remote, local] = held.segments.ports;
                    let (local, remote) = (
                        cluster.network.listen(caller, local),
                        cluster.network.listen(held.callee, remote),
                    );
                    cluster
                        .half_open
                        .add(held.callee, [HalfOpen { party: Party::Node(caller), local, remote }]);
                }
                done(format!("the reply was dropped, and the caller {how}"))
            }
        })
    },
);

/// A connection that ends between two calls, as after a failover or an idle timeout.
pub(super) static CLOSE_AFTER_REPLY: Nemesis = nemesis(
    "close-after-reply",
    "delivers the reply to a call between services, and then ends the connection",
    &[CALLERS],
    |args| {
        at_request(args, |_, _, held| {
            held.segments.close_after_reply();
            |_, held| closed_after_reply(held)
        })
    },
);

/// A request that arrives after its caller has given up.
pub(super) static DELIVER_LATE: Nemesis = nemesis(
    "deliver-late",
    "resets the caller of a call between services, and delivers its request afterwards",
    &[CALLERS],
    |args| {
        at_request(args, |_, requests, held| {
            let (contention, since) = (requests.contend(held), Instant::now());
            held.segments.reset_sender();
            move |_, held: HeldRequest| async move {
                wait_while(LATE_TIMEOUT, || requests.has_open_operation(&held)).await;
                let long = human(since.elapsed());
                held.segments.resume();
                drop(contention);
                let has_ended = wait_while(LATE_TIMEOUT, || requests.is_pending(&held)).await;
                held.segments.cut(Close::Reset);
                let rest = if has_ended { "" } else { ", but not answered" };
                done(format!(
                    "the caller was reset, and the request was delivered {long} later{rest}"
                ))
            }
        })
    },
);

/// The length of a fault that acts at once, unless its arguments have one.
pub(super) fn default_length(kind: &str, args: &BTreeMap<String, Value>) -> Option<Duration> {
    let is_silent = args.get(CLOSE.name).and_then(Value::str) == Some("none");
    let acts_at_once = [LOSE_REQUEST.kind, CLOSE_AFTER_REPLY.kind].contains(&kind)
        || kind == LOSE_REPLY.kind && !is_silent;
    (acts_at_once && !args.contains_key("for")).then_some(Duration::from_millis(1))
}

/// A fault of the held message. `begin` injects it, and returns what heals and describes it.
fn at_request<H, F>(
    args: &mut Choices<'_>,
    begin: impl FnOnce(Arc<Cluster>, Requests, &HeldRequest) -> H + Send + 'static,
) -> Result<Inject, String>
where
    H: FnOnce(NodeId, HeldRequest) -> F + Send + 'static,
    F: Future<Output = Effect> + Send,
{
    let hit = args.hit.take();
    inject(async move |cluster: Arc<Cluster>, _| {
        let (caller, held) =
            hit.and_then(|hit| Some((hit.node, hit.into_request()?))).ok_or(NO_REQUEST)?;
        let heal =
            begin(cluster.clone(), cluster.points.requests().ok_or(NO_REQUEST)?.clone(), &held);
        Ok(Active::new(vec![caller], Value::Nil, async move { Ok(heal(caller, held).await) }))
    })
}

fn done(words: impl Into<String>) -> Effect {
    Effect { observed: true, words: words.into() }
}

/// Waits until the connection has ended after the whole reply.
async fn closed_after_reply(held: HeldRequest) -> Effect {
    let [callee, caller] = held.segments.sent();
    let is_open = || !caller.is_cut() && !callee.has_closed();
    let end = Instant::now() + REPLY_TIMEOUT;
    while is_open() {
        if Instant::now() > end {
            let words = format!(
                "the reply had not ended after {}, so the connection stayed open",
                human(REPLY_TIMEOUT)
            );
            return Effect { observed: false, words };
        }
        let position = callee.position();
        let has_paused =
            !wait_while(END_OF_BURST, || is_open() && callee.position() == position).await;
        if has_paused && held.segments.is_opaque {
            held.segments.cut(Close::Fin);
            break;
        }
    }
    done("the caller got the reply, and then a FIN")
}

/// What the caller has sent on the connection of this call.
pub(super) fn sent_by_caller(held: &HeldRequest) -> &Sent {
    held.segments.sent()[usize::from(held.message == Message::Reply)]
}

/// Waits until the caller closes the connection or sends again, or its operation ends. `first` is
/// its position when the hold began. Returns whether it has reacted.
pub(super) async fn reaction(requests: &Requests, held: &HeldRequest, first: u32) -> bool {
    let sent = sent_by_caller(held);
    // On a connection that several calls share, more data is not a reaction.
    let (is_shared, was_open) = (sent.position() != first, requests.has_open_operation(held));
    let is_waiting = || {
        !sent.has_closed()
            && (is_shared || sent.position() == first)
            && (!was_open || requests.has_open_operation(held))
    };
    let has_reacted = wait_while(REACTION_TIMEOUT, is_waiting).await;
    sleep(AFTER_REACTION).await;
    has_reacted
}

/// Returns whether the condition has ended in time.
async fn wait_while(limit: Duration, condition: impl Fn() -> bool) -> bool {
    let end = Instant::now() + limit;
    while condition() && Instant::now() < end {
        sleep(POLL_INTERVAL).await;
    }
    !condition()
}

impl Nemesis {
    /// The message that it affects, if it is one of these faults.
    pub fn message(&self) -> Option<Message> {
        match self.kind {
            kind if [LOSE_REPLY.kind, CLOSE_AFTER_REPLY.kind].contains(&kind) => {
                Some(Message::Reply)
            }
            kind => {
                [LOSE_REQUEST.kind, DELIVER_LATE.kind].contains(&kind).then_some(Message::Request)
            }
        }
    }
}

//! Faults of a message of a call between services: `lose-request`, `lose-reply` and `deliver-late`.
//! Each does only what a connection that breaks can do.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use danso_sandbox::network::{Ability, Close};
use danso_sandbox::points::{HeldRequest, Requests};
use danso_vocab::Value;
use danso_vocab::point::Message;
use danso_vocab::time::human;
use tokio::time::{Instant, sleep};

use super::active::{Active, Effect, Inject, inject};
use super::choices::Choices;
use super::{Arg, ArgKind, Impairs, Nemesis, select::CALLERS};
use crate::cluster::Cluster;
use crate::target::need::Need;

/// How long a late request waits for its operation to complete, and then for its reply.
const LATE_TIMEOUT: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(5);

const CLOSES: [&str; 3] = ["reset", "fin", "none"];
const CLOSE: Arg = Arg::new(
    "close",
    ArgKind::Word(&CLOSES),
    "how the caller's connection ends: by an RST, by a FIN, or not before the fault heals",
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
        at_request(args, |_, held| {
            held.segments.cut(Close::Reset);
            |_| async { "the request was dropped, and both ends were reset".to_owned() }
        })
    },
);

/// A call that takes effect, although its caller does not learn that.
pub(super) static LOSE_REPLY: Nemesis = nemesis(
    "lose-reply",
    "drops the reply to a call between services, and ends the connection",
    &[CALLERS, CLOSE],
    |args| {
        let (close, how) = match args.word(CLOSE.name, &CLOSES, |_| CLOSES[0])? {
            "fin" => (Some(Close::Fin), "got a FIN"),
            "none" => (None, "got nothing until it was reset"),
            _ => (Some(Close::Reset), "was reset"),
        };
        at_request(args, move |_, held| {
            close.into_iter().for_each(|close| held.segments.cut(close));
            move |held: HeldRequest| async move {
                if close.is_none() {
                    held.segments.cut(Close::Reset);
                }
                format!("the reply was dropped, and the caller {how}")
            }
        })
    },
);

/// A request that arrives after its caller has given up.
pub(super) static DELIVER_LATE: Nemesis = nemesis(
    "deliver-late",
    "resets the caller of a call between services, and delivers its request afterwards",
    &[CALLERS],
    |args| {
        at_request(args, |requests, held| {
            let (contention, since) = (requests.contend(held), Instant::now());
            held.segments.reset_sender();
            move |held: HeldRequest| async move {
                wait_while(|| requests.has_open_operation(&held)).await;
                let long = human(since.elapsed());
                held.segments.resume();
                drop(contention);
                let has_ended = wait_while(|| requests.is_pending(&held)).await;
                held.segments.cut(Close::Reset);
                let rest = if has_ended { "" } else { ", but not answered" };
                format!("the caller was reset, and the request was delivered {long} later{rest}")
            }
        })
    },
);

/// The length of a fault that acts at once, unless its arguments have one.
pub(super) fn default_length(kind: &str, args: &BTreeMap<String, Value>) -> Option<Duration> {
    let is_silent = args.get(CLOSE.name).and_then(Value::str) == Some("none");
    let acts_at_once = kind == LOSE_REQUEST.kind || kind == LOSE_REPLY.kind && !is_silent;
    (acts_at_once && !args.contains_key("for")).then_some(Duration::from_millis(1))
}

/// A fault of the held message. `begin` injects it, and returns what heals and describes it.
fn at_request<H, F>(
    args: &mut Choices<'_>,
    begin: impl FnOnce(Requests, &HeldRequest) -> H + Send + 'static,
) -> Result<Inject, String>
where
    H: FnOnce(HeldRequest) -> F + Send + 'static,
    F: Future<Output = String> + Send,
{
    let hit = args.hit.take();
    inject(async move |cluster: Arc<Cluster>, _| {
        let (caller, held) =
            hit.and_then(|hit| Some((hit.node, hit.into_request()?))).ok_or(NO_REQUEST)?;
        let heal = begin(cluster.points.requests().ok_or(NO_REQUEST)?.clone(), &held);
        Ok(Active::new(vec![caller], Value::Nil, async move {
            Ok(Effect { observed: true, words: heal(held).await })
        }))
    })
}

/// Returns whether the condition has ended in time.
async fn wait_while(condition: impl Fn() -> bool) -> bool {
    let end = Instant::now() + LATE_TIMEOUT;
    while condition() && Instant::now() < end {
        sleep(POLL_INTERVAL).await;
    }
    !condition()
}

impl Nemesis {
    /// The message that it affects, if it is one of these faults.
    pub fn message(&self) -> Option<Message> {
        match self.kind {
            kind if kind == LOSE_REPLY.kind => Some(Message::Reply),
            kind => {
                [LOSE_REQUEST.kind, DELIVER_LATE.kind].contains(&kind).then_some(Message::Request)
            }
        }
    }
}

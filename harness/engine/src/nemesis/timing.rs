//! When faults happen: the timing arguments of every nemesis.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_record::fault::{AFTER_READY, EFFECT, FAILOVER, OK_RATE};
use danso_vocab::point::Message;
use danso_vocab::{Rng, Start, Time, Value};

use super::after_ops::AFTER_OPS;
use super::arg::{Arg, ArgKind};
use super::args::duration;
use super::arrange::WITHOUT_LEADER;
use super::first_start::FIRST_START;
use super::select::{PRIMARY, SPARE};
use super::trigger::{
    AFTER, ARMED_FOR, ENDS_LOAD, HOLD, LABEL, MAX_NTH, MESSAGE, NTH, ONCE_PER_OP, POINT,
    PRECEDED_BY, REACHED_BY, UNTIL, UNTIL_WHEN, WHEN, When,
};

/// The arguments of every fault: when it happens, what it spares, and what must still work then.
pub const ARGS: &[Arg] = &[
    Arg::new("for", ArgKind::Duration, "how long each injection lasts")
        .computed("half of every, or 2s")
        .example(r#""5s""#),
    Arg::new("every", ArgKind::Duration, "the time from one start to the next")
        .computed("10s, unless at, on, point or after is given")
        .example(r#""4s""#),
    Arg::new("at", ArgKind::Durations, "the starts, in place of every")
        .example(r#"["2s", "9s"]"#),
    Arg::new("offset", ArgKind::Duration, "a delay that is added to each start")
        .default(r#""0s""#)
        .example(r#""500ms""#),
    Arg::new("delay", ArgKind::Duration, "with on or after: the wait after that event")
        .default(r#""0s""#)
        .example(r#""50ms""#),
    Arg::new("stagger", ArgKind::Duration, "the longest random delay that is added to each start")
        .default(r#""0s""#)
        .example(r#""1s""#),
    Arg::new(
        AFTER_READY,
        ArgKind::Duration,
        "without on, point or after: postpone it until restarted nodes have been ready for this long; \
         with an `effect` other than each, a restart also waits for operations, as a generated one does",
    )
        .example(r#""1s""#),
    AFTER_OPS,
    Arg::new(
        "on",
        ArgKind::Text,
        "from each start on, wait until a node prints a line with this text",
    )
        .example(r#""became leader""#),
    Arg::new(
        OK_RATE,
        ArgKind::Percent,
        "the least share of the operations begun during the fault that must succeed during it",
    )
        .example(r#""50%""#),
    Arg::new(
        EFFECT,
        ArgKind::Word(&["each", "some", "optional"]),
        "which injections must have an observed effect (optional: half of all such faults; some: also one of this kind)",
    )
        .default(r#""each""#)
        .example(r#""some""#),
    Arg::new(FAILOVER, ArgKind::Boolean, "it has an effect only if another node becomes the leader")
        .default("false")
        .example("true"),
    Arg::new(
        WITHOUT_LEADER,
        ArgKind::Node,
        "with nodes such as primaries: the node to affect if no node leads",
    )
        .example(r#""n1""#),
    Arg::new(SPARE, ArgKind::Names, "the nodes or roles that it never selects")
        .example(r#"["n1"]"#),
    Arg::new(
        PRIMARY,
        ArgKind::Integer { min: 1, max: 1_000 },
        "with nodes = primaries: affect only this one, counted from 1 and wrapping around",
    )
        .example("2"),
    Arg::new(
        POINT,
        ArgKind::Text,
        "from each start on, wait until a node is about to make this call",
    )
        .example(r#""fsync wal/#.wal""#),
    Arg::new(
        NTH,
        ArgKind::Integer { min: 1, max: MAX_NTH },
        "with point: which of a node's calls, counted from the start of the wait",
    )
        .default("1")
        .example("2"),
    Arg::new(
        HOLD,
        ArgKind::Duration,
        "with point: how long the calling thread waits before the fault, while the others continue",
    )
        .default(r#""0s""#)
        .example(r#""50ms""#),
    Arg::new(
        PRECEDED_BY,
        ArgKind::Text,
        "with point: count only calls that directly follow this point",
    )
        .example(r#""create wal/#.wal""#),
    Arg::new(REACHED_BY, ArgKind::Selector, "with point: the nodes whose calls count")
        .computed("the nodes to affect, else those of the fault that it follows, else all")
        .example(r#""followers""#),
    Arg::new(ARMED_FOR, ArgKind::Duration, "with point: how long to wait for it")
        .computed("until the next start or the end of the load; 10s in a follow-up")
        .example(r#""5s""#),
    Arg::new(
        MESSAGE,
        ArgKind::Word(&Message::WORDS),
        "with a call between services as point: which of its messages is held",
    )
        .default(r#""request""#)
        .example(r#""reply""#),
    Arg::new(
        ONCE_PER_OP,
        ArgKind::Boolean,
        "with a call between services as point: skip the calls of operations that have had a fault at one",
    )
        .default("false")
        .example("true"),
    Arg::new(
        FIRST_START,
        ArgKind::Text,
        "with point, for kill and power-failure: crash the first start of the process with this command line",
    )
        .example(r#""python3 store.py *""#),
    Arg::new(LABEL, ArgKind::Text, "the name by which after and until refer to it")
        .example(r#""crash""#),
    Arg::new(AFTER, ArgKind::Text, "follow each injection of the fault with this label")
        .example(r#""crash""#),
    Arg::new(WHEN, ArgKind::Word(&When::WORDS), "with after: how far that fault must have come")
        .default(r#""ready""#)
        .example(r#""injected""#),
    Arg::new(UNTIL, ArgKind::Text, "wait for the fault with this label before for begins to count")
        .example(r#""crash""#),
    Arg::new(
        UNTIL_WHEN,
        ArgKind::Word(&When::WORDS),
        "with until: how far that fault must have come",
    )
        .default(r#""ready""#)
        .example(r#""injected""#),
    Arg::new(ENDS_LOAD, ArgKind::Boolean, "end the load once it and its follow-ups are over")
        .default("false")
        .example("true"),
];

/// The windows that these arguments describe, within the load.
///
/// # Errors
/// If an argument is malformed, or no window fits.
pub(super) fn windows(
    args: &BTreeMap<String, Value>,
    load: Duration,
    rng: &mut Rng,
) -> Result<Vec<(Start, Duration)>, String> {
    let get = |name: &str| args.get(name).map(|v| duration(name, v)).transpose();
    let (every, lasts) = (get("every")?, get("for")?);
    let stagger = get("stagger")?.unwrap_or_default();
    let on = match args.get("on") {
        None => None,
        Some(Value::Str(text)) if !text.is_empty() => Some(text.clone()),
        Some(other) => return Err(format!("on = {other} is not a text to wait for")),
    };
    let (offset, delay) = (get("offset")?.unwrap_or_default(), get("delay")?.unwrap_or_default());
    let follows = args.contains_key(AFTER);
    if on.is_none() && !follows && args.contains_key("delay") {
        let other = if args.contains_key(POINT) {
            "to wait at a point, use hold"
        } else {
            "to shift other starts, use offset"
        };
        return Err(format!("delay needs on or after; {other}"));
    }
    let waits = on.is_some() || follows || args.contains_key(POINT);
    let lasts = lasts.unwrap_or_else(|| every.map_or(Duration::from_secs(2), |e| e / 2));
    let mut starts = match args.get("at") {
        Some(_) if every.is_some() => return Err("give either every or at".to_owned()),
        Some(Value::List(list)) => {
            list.iter().map(|v| duration("at", v)).collect::<Result<Vec<_>, _>>()?
        }
        Some(one) => vec![duration("at", one)?],
        None if waits && every.is_none() => vec![Duration::ZERO],
        None => {
            let every = every.unwrap_or(Duration::from_secs(10));
            if every.is_zero() {
                return Err("every must be longer than 0".to_owned());
            }
            (1..100_000).map(|k| every * k).take_while(|s| *s <= load).collect()
        }
    };
    for start in &mut starts {
        *start += offset + Duration::from_nanos(rng.between(0, Time::from(stagger).0));
    }
    // A triggered fault may begin any time after its start; only plain windows must fit.
    if follows && (every.is_some() || starts.len() > 1) {
        return Err("after repeats it with the fault that it follows: remove every or at".into());
    }
    if waits {
        starts.retain(|s| *s <= load);
    } else {
        starts.retain(|s| *s + lasts <= load);
    }
    if starts.is_empty() {
        return Err(format!(
            "no window of {lasts:?} fits into a load of {load:?}: lengthen the load or shorten every, at or for"
        ));
    }
    let start = |s: Duration| match &on {
        None => Start::At(Time::from(s)),
        Some(text) => Start::OnLog { from: Time::from(s), text: text.clone(), delay },
    };
    Ok(starts.into_iter().map(|s| (start(s), lasts)).collect())
}

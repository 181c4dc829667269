//! When faults happen: the timing arguments of every nemesis.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_vocab::{Rng, Start, Time, Value};

use super::arg::{Arg, ArgKind};
use super::args::duration;
use super::arrange::WITHOUT_LEADER;
use super::required::EFFECT;
use super::select::{PRIMARY, SPARE};

/// The argument for the share of operations that must succeed during a fault.
pub(super) const OK_RATE: &str = "ok-rate";

/// The arguments of every fault: when it happens, what it spares, and what must still work then.
pub const ARGS: &[Arg] = &[Arg::new("for", ArgKind::Duration, "how long each injection lasts").computed("half of every, or 2s").example(r#""5s""#), Arg::new("every", ArgKind::Duration, "the time from one start to the next").computed("10s, unless at or on is given").example(r#""4s""#), Arg::new("at", ArgKind::Durations, "the starts, in place of every").example(r#"["2s", "9s"]"#), Arg::new("offset", ArgKind::Duration, "a delay that is added to each start").default(r#""0s""#).example(r#""500ms""#), Arg::new("delay", ArgKind::Duration, "with on: the wait after the line was printed").default(r#""0s""#).example(r#""50ms""#), Arg::new("stagger", ArgKind::Duration, "the longest random delay that is added to each start").default(r#""0s""#).example(r#""1s""#), Arg::new("on", ArgKind::Text, "from each start on, wait until a node prints a line with this text").example(r#""became leader""#), Arg::new(OK_RATE, ArgKind::Percent, "the least share of the operations begun during the fault that must succeed during it").example(r#""50%""#), Arg::new(EFFECT, ArgKind::Word(&["each", "some", "optional"]), "which injections must have an observed effect (optional: half of all such faults; some: also one of this kind)").default(r#""each""#).example(r#""some""#), Arg::new(WITHOUT_LEADER, ArgKind::Node, "with nodes such as primaries: the node to affect if no node leads").example(r#""n1""#), Arg::new(SPARE, ArgKind::Names, "the nodes or roles that it never selects").example(r#"["n1"]"#), Arg::new(PRIMARY, ArgKind::Integer { min: 1, max: 1_000 }, "with nodes = primaries: affect only this one, counted from 1 and wrapping around").example("2")];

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
    if on.is_none() && args.contains_key("delay") {
        return Err("delay needs on; to shift other starts, use offset".to_owned());
    }
    let lasts = lasts.unwrap_or_else(|| every.map_or(Duration::from_secs(2), |e| e / 2));
    let mut starts = match args.get("at") {
        Some(_) if every.is_some() => return Err("give either every or at".to_owned()),
        Some(Value::List(list)) => {
            list.iter().map(|v| duration("at", v)).collect::<Result<Vec<_>, _>>()?
        }
        Some(one) => vec![duration("at", one)?],
        None if on.is_some() && every.is_none() => vec![Duration::ZERO],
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
    if on.is_some() {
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

//! [`Trigger`]: what an injection waits for besides its time: a point, or another injection.
//!
//! Plans and notes have it as arguments, under the names of test files. There are two exceptions:
//! `after` is `follows`, and a selector that is relative to the source is [`Nodes::Speaker`] with the
//! argument `relative`.

use std::collections::BTreeMap;
use std::time::Duration;

use strum::{EnumString, IntoStaticStr};

use crate::point::{Message, Point};
use crate::{Nodes, Value};

use super::args::{Args, time};

/// The argument `point`.
pub const POINT: &str = "point";
/// The argument `nth`.
pub const NTH: &str = "nth";
/// The argument `hold`.
pub const HOLD: &str = "hold";
/// The argument `preceded-by`.
pub const PRECEDED_BY: &str = "preceded-by";
/// The argument `reached-by`.
pub const REACHED_BY: &str = "reached-by";
/// The argument `armed-for`.
pub const ARMED_FOR: &str = "armed-for";
/// The argument `message`.
pub const MESSAGE: &str = "message";
/// The argument `once-per-op`.
pub const ONCE_PER_OP: &str = "once-per-op";
/// The argument `label`.
pub const LABEL: &str = "label";
/// The argument `after`.
pub const AFTER: &str = "after";
/// The argument `when`.
pub const WHEN: &str = "when";
/// The argument `until`.
pub const UNTIL: &str = "until";
/// The argument `until-when`.
pub const UNTIL_WHEN: &str = "until-when";
/// The argument `ends-load`.
pub const ENDS_LOAD: &str = "ends-load";
const DELAY: &str = "delay";
/// `kill-on-start` stores its times as `after`.
const FOLLOWS: &str = "follows";
const RELATIVE: &str = "relative";

/// The greatest value of `nth`.
pub const MAX_NTH: u64 = 1_000_000_000;

/// What an injection waits for; the default waits for nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Trigger {
    /// The point at which it begins.
    pub point: Option<AtPoint>,
    /// The name by which other injections refer to it.
    pub label: Option<String>,
    /// It begins, or is armed, when the injection with this label has come this far.
    pub after: Option<(String, When)>,
    /// The wait after that.
    pub delay: Duration,
    /// Its duration counts from when the injection with this label has come this far.
    pub until: Option<(String, When)>,
    /// Whether the load ends when it is finished.
    pub ends_load: bool,
    /// The nodes that [`Nodes::Speaker`] stands for.
    pub relative: Relative,
}

/// An occurrence of a point.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AtPoint {
    /// The point, as in `fsync wal/#.wal`.
    pub point: String,
    /// Which occurrence on a node, counted from 1 and from when it is armed.
    pub nth: u64,
    /// How long the calling thread is held before the fault is injected.
    pub hold: Duration,
    /// Only calls that follow this point directly count.
    pub preceded_by: Option<String>,
    /// The selector of the nodes to watch, if not the default.
    pub reached_by: Option<Value>,
    /// How long it stays armed, if not the default.
    pub armed_for: Option<Duration>,
    /// Whether the point is a call between services.
    pub is_request: bool,
    /// The message of that call that is held.
    pub message: Message,
    /// Whether calls do not count whose operation has had a fault at a call.
    pub once_per_op: bool,
}

/// How far an injection has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum When {
    /// It waits for its point.
    Armed,
    /// It is in force.
    Injected,
    /// It is healed.
    Healed,
    /// Its nodes serve again.
    Ready,
    /// It and its follow-ups are over, whether or not they happened.
    Finished,
}

/// Nodes in relation to the source: the node that reached the point.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, EnumString, IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum Relative {
    /// The source.
    #[default]
    Source,
    /// The other nodes of its role.
    Others,
    /// The fewest of them that form a majority with it; not the leader, if possible.
    QuorumPeers,
    /// The rest of them.
    OutsideQuorum,
    /// The node to which it has sent the request of the point.
    Callee,
}

impl When {
    /// The words, in the order of the variants.
    pub const WORDS: [&str; 5] = ["armed", "injected", "healed", "ready", "finished"];
    const ALL: [When; 5] = [When::Armed, When::Injected, When::Healed, When::Ready, When::Finished];

    /// Its word in test files.
    pub fn word(self) -> &'static str {
        When::WORDS[self as usize]
    }

    /// Whether an injection that waits for this knows the source of the one that it follows.
    pub fn has_source(self) -> bool {
        (When::Injected..=When::Ready).contains(&self)
    }

    fn read(args: Args<'_>, name: &str) -> Result<When, String> {
        let word = args.word(name, &When::WORDS)?;
        Ok(When::ALL.into_iter().find(|when| Some(when.word()) == word).unwrap_or(When::Ready))
    }
}

impl Relative {
    /// Its selector in test files.
    pub fn word(self) -> &'static str {
        self.into()
    }

    /// The one that this selector names, if any.
    pub fn from_selector(selector: Option<&Value>) -> Option<Relative> {
        selector?.str()?.parse().ok()
    }
}

impl AtPoint {
    fn read(args: Args<'_>) -> Result<Option<AtPoint>, String> {
        let Some(point) = read_point(args, POINT)? else {
            let names = [NTH, HOLD, PRECEDED_BY, REACHED_BY, ARMED_FOR, MESSAGE, ONCE_PER_OP];
            return match names.iter().find(|name| args.get(name).is_some()) {
                Some(name) => Err(format!("{name} needs a point: add point = \"fsync FILE\"")),
                None => Ok(None),
            };
        };
        let armed_for = args.duration(ARMED_FOR)?;
        if armed_for == Some(Duration::ZERO) {
            return Err(format!("{ARMED_FOR} must be longer than 0"));
        }
        let is_request = point.parse::<Point>().is_ok_and(|point| point.is_request());
        let (foreign, kind): (&[&str], _) = match is_request {
            true => (&[PRECEDED_BY], "system calls"),
            false => (&[MESSAGE, ONCE_PER_OP], "calls between services"),
        };
        if let Some(name) = foreign.iter().find(|name| args.get(name).is_some()) {
            return Err(format!("{name} applies only to {kind}, not to `{point}`: remove it"));
        }
        let is_reply = args.word(MESSAGE, &Message::WORDS)? == Some(Message::Reply.word());
        Ok(Some(AtPoint {
            is_request,
            message: if is_reply { Message::Reply } else { Message::Request },
            once_per_op: args.flag(ONCE_PER_OP)?,
            point,
            nth: args.number(NTH, 1, MAX_NTH)?.unwrap_or(1),
            hold: args.duration(HOLD)?.unwrap_or_default(),
            preceded_by: read_point(args, PRECEDED_BY)?,
            reached_by: args.get(REACHED_BY).cloned(),
            armed_for,
        }))
    }
}

fn read_point(args: Args<'_>, name: &str) -> Result<Option<String>, String> {
    let Some(value) = args.get(name) else { return Ok(None) };
    let wrong = || format!("{name} = {value} is not a point: write \"fsync wal/#.wal\"");
    let point = value.str().ok_or_else(wrong)?.parse::<Point>();
    point.map(|point| Some(point.to_string())).map_err(|why| format!("{name}: {why}"))
}

fn read_label(args: Args<'_>, name: &str) -> Result<Option<String>, String> {
    let Some(value) = args.get(name) else { return Ok(None) };
    let label = value.str().filter(|label| !label.is_empty()).map(str::to_owned);
    label.map(Some).ok_or_else(|| format!("{name} = {value} is not a label: write \"crash\""))
}

/// Reads the label under `name`, and the stage under `stage`.
fn read_stage(args: Args<'_>, name: &str, stage: &str) -> Result<Option<(String, When)>, String> {
    let when = When::read(args, stage)?;
    match read_label(args, name)? {
        None if args.get(stage).is_some() => {
            Err(format!("{stage} needs {name}, with the label of another fault"))
        }
        label => Ok(label.map(|label| (label, when))),
    }
}

impl Trigger {
    /// Reads what [`Trigger::to_args`] has written. Other arguments are ignored.
    ///
    /// # Errors
    /// If an argument is invalid.
    pub fn from_args(args: &BTreeMap<String, Value>) -> Result<Trigger, String> {
        let relative = Relative::from_selector(args.get(RELATIVE)).unwrap_or_default();
        Ok(Trigger { relative, ..Trigger::read(Args(args), FOLLOWS)? })
    }

    /// Reads all but the selector. `after` is the name of that argument.
    fn read(args: Args<'_>, after: &str) -> Result<Trigger, String> {
        let after = read_stage(args, after, WHEN)?;
        Ok(Trigger {
            point: AtPoint::read(args)?,
            label: read_label(args, LABEL)?,
            delay: args.duration(DELAY)?.filter(|_| after.is_some()).unwrap_or_default(),
            after,
            until: read_stage(args, UNTIL, UNTIL_WHEN)?,
            ends_load: args.flag(ENDS_LOAD)?,
            relative: Relative::Source,
        })
    }

    /// Reads what a user wrote.
    ///
    /// # Errors
    /// If an argument is invalid, or contradicts another one.
    pub fn from_request(args: &BTreeMap<String, Value>) -> Result<Trigger, String> {
        let mut trigger = Trigger::read(Args(args), AFTER)?;
        if args.contains_key("on") && (trigger.point.is_some() || trigger.after.is_some()) {
            let other = if trigger.point.is_some() { POINT } else { AFTER };
            return Err(format!("give either on or {other}"));
        }
        if trigger.has_source() {
            trigger.relative = trigger.relative_in(args.get("nodes")).unwrap_or_default();
        }
        Ok(trigger)
    }

    /// Whether it begins at a call between services.
    pub fn is_at_request(&self) -> bool {
        self.point.as_ref().is_some_and(|at| at.is_request)
    }

    /// What this selector of its fault names. Without a request, `callee` can only be a role.
    pub fn relative_in(&self, selector: Option<&Value>) -> Option<Relative> {
        Relative::from_selector(selector)
            .filter(|it| *it != Relative::Callee || self.is_at_request())
    }

    /// Whether it begins and ends at times that are known in advance, and no other injection
    /// depends on it.
    pub fn is_timed(&self) -> bool {
        *self == Trigger::default()
    }

    /// Whether it follows an injection that has a source by then.
    pub fn inherits_source(&self) -> bool {
        self.after.as_ref().is_some_and(|(_, when)| when.has_source())
    }

    /// Whether it has a source, so that it can select nodes in relation to that.
    pub fn has_source(&self) -> bool {
        self.point.is_some() || self.inherits_source()
    }

    /// Its arguments that differ from their defaults. `after` is the name of that argument.
    fn entries(&self, after: &'static str) -> BTreeMap<String, Value> {
        let text = |text: &String| Value::from(text.as_str());
        let positive = |long: Duration| (!long.is_zero()).then(|| time(long));
        let label = |stage: &Option<(String, When)>| stage.as_ref().map(|(label, _)| text(label));
        let when = |stage: &Option<(String, When)>| {
            let when = stage.as_ref().map(|(_, when)| *when).filter(|when| *when != When::Ready);
            when.map(|when| Value::from(when.word()))
        };
        let at = self.point.as_ref();
        let entries = [
            (POINT, at.map(|at| text(&at.point))),
            (NTH, at.filter(|at| at.nth > 1).map(|at| at.nth.cast_signed().into())),
            (HOLD, at.and_then(|at| positive(at.hold))),
            (PRECEDED_BY, at.and_then(|at| at.preceded_by.as_ref().map(text))),
            (REACHED_BY, at.and_then(|at| at.reached_by.clone())),
            (ARMED_FOR, at.and_then(|at| at.armed_for.map(time))),
            (
                MESSAGE,
                at.filter(|at| at.message == Message::Reply).map(|at| at.message.word().into()),
            ),
            (ONCE_PER_OP, at.filter(|at| at.once_per_op).map(|_| true.into())),
            (LABEL, self.label.as_ref().map(text)),
            (after, label(&self.after)),
            (WHEN, when(&self.after)),
            (DELAY, positive(self.delay).filter(|_| self.after.is_some())),
            (UNTIL, label(&self.until)),
            (UNTIL_WHEN, when(&self.until)),
            (ENDS_LOAD, self.ends_load.then(|| true.into())),
        ];
        entries.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect()
    }

    /// The arguments by which plans and notes describe it.
    pub fn to_args(&self) -> BTreeMap<String, Value> {
        let mut args = self.entries(FOLLOWS);
        if self.relative != Relative::Source {
            args.insert(RELATIVE.to_owned(), self.relative.word().into());
        }
        args
    }

    /// Adds it to the arguments of its fault in a test file, which include `nodes`.
    pub fn add_to_request(&self, args: &mut BTreeMap<String, Value>) {
        args.extend(self.entries(AFTER));
        let nodes = args.get("nodes").and_then(Value::str).and_then(Nodes::from_word);
        if self.has_source() && nodes == Some(Nodes::Speaker) {
            args.insert("nodes".to_owned(), self.relative.word().into());
        }
    }
}

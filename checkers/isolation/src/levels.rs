//! Isolation levels, the anomalies that each prohibits, and what users require.

mod lattice;
mod proofs;
mod statuses;
#[cfg(test)]
mod tests;

use danso_vocab::suggest::similar;
use danso_vocab::{ParamError, ParamSpec, Params, Value};

use crate::classes::{CycleBound, CycleClass, OrderKind};
use lattice::{
    IMPLIED, IMPLIED_WITH_SEARCHES, LEVELS, LevelSet, Names, SESSION, and_stronger, contains,
    level_index, set,
};

pub(crate) use statuses::LevelStatuses;

/// Objects whose transactions can have an anomaly.
const LISTS: u8 = 1;
const REGISTERS: u8 = 2;
const ROWS: u8 = 4;
const ITEMS: u8 = LISTS | REGISTERS;
const ALL: u8 = ITEMS | ROWS;
/// An anomaly that a search may cause, and that repeatable read therefore allows. It is reported under
/// its first other name.
const PREDICATE_VARIANT: u8 = 0;

/// What an anomaly rules out: its name, other names, the weakest levels that prohibit it, and the
/// objects that have it. The most severe come first.
const ANOMALIES: &[(&str, Names, Names, u8)] = &[
    ("duplicate-element", &["duplicate-elements"], &["read-uncommitted"], ITEMS),
    ("invented-value", &["unwritten-value", "garbage-read"], &["read-uncommitted"], ALL),
    ("cyclic-versions", &[], &["read-uncommitted"], REGISTERS),
    ("G0", &["dirty-write"], &["read-uncommitted"], ALL),
    ("future-read", &[], &["read-committed"], ALL),
    ("G1a", &["aborted-read", "dirty-read"], &["read-committed"], ALL),
    ("dirty-update", &[], &["read-committed"], ITEMS),
    ("incompatible-order", &[], &["read-committed"], ITEMS),
    ("G1b", &["intermediate-read"], &["read-committed"], ALL),
    ("G1c", &[], &["read-committed"], ALL),
    ("predicate-read-miss", &[], &["read-committed"], ROWS),
    ("missed-own-write", &[], &["read-committed"], ALL),
    ("internal", &[], &["read-atomic"], ALL),
    ("observed-transaction-vanishes", &["otv"], &["monotonic-atomic-view"], ALL),
    (
        "otv-predicate",
        &["observed-transaction-vanishes"],
        &["monotonic-atomic-view"],
        PREDICATE_VARIANT,
    ),
    ("fractured-read", &["fractured-reads"], &["read-atomic"], ALL),
    ("causality-violation", &[], &["causal-cerone"], ALL),
    ("lost-update", &["g-cursor"], &["cursor-stability"], ITEMS),
    ("G-single", &["g-single-item", "read-skew"], &["consistent-view", "repeatable-read"], ALL),
    ("G-single-predicate", &[], &["consistent-view"], ROWS),
    (
        "G-nonadjacent",
        &["g-nonadjacent-item", "g-si"],
        &["snapshot-isolation", "repeatable-read"],
        ALL,
    ),
    ("G-nonadjacent-predicate", &[], &["snapshot-isolation"], ROWS),
    ("G2-item", &["write-skew"], &["repeatable-read"], ALL),
    ("G2", &[], &["serializable"], ROWS),
    ("G0-process", &[], &["strong-session-read-uncommitted"], ALL),
    ("G1c-process", &[], &["strong-session-read-committed"], ALL),
    (
        "G-single-process",
        &["g-single-item-process"],
        &["strong-session-consistent-view", "strong-session-repeatable-read"],
        ALL,
    ),
    (
        "G-single-predicate-process",
        &["G-single-process"],
        &["strong-session-consistent-view"],
        PREDICATE_VARIANT,
    ),
    (
        "G-nonadjacent-process",
        &["g-nonadjacent-item-process"],
        &["strong-session-snapshot-isolation", "strong-session-repeatable-read"],
        ALL,
    ),
    (
        "G-nonadjacent-predicate-process",
        &["G-nonadjacent-process"],
        &["strong-session-snapshot-isolation"],
        PREDICATE_VARIANT,
    ),
    ("G2-item-process", &[], &["strong-session-repeatable-read"], ALL),
    ("G2-process", &[], &["strong-session-serializable"], ROWS),
    (
        "observed-transaction-vanishes-process",
        &["otv-process"],
        &["strong-session-monotonic-atomic-view"],
        ALL,
    ),
    (
        "otv-predicate-process",
        &["observed-transaction-vanishes-process"],
        &["strong-session-monotonic-atomic-view"],
        PREDICATE_VARIANT,
    ),
    ("fractured-read-process", &[], &["strong-session-read-atomic"], ALL),
    ("causality-violation-process", &[], &["causal"], ALL),
    ("lost-update-process", &[], &["strong-session-cursor-stability"], ITEMS),
    ("G0-realtime", &[], &["strong-read-uncommitted"], ALL),
    ("G1c-realtime", &[], &["strong-read-committed"], ALL),
    ("G-single-realtime", &["g-single-item-realtime"], &["strong-snapshot-isolation"], ALL),
    (
        "G-nonadjacent-realtime",
        &["g-nonadjacent-item-realtime"],
        &["strong-snapshot-isolation"],
        ALL,
    ),
    ("G2-item-realtime", &[], &["strict-serializable"], ALL),
    ("G2-realtime", &[], &["strict-serializable"], ROWS),
];

/// The names of cycles, and those of the same cycles if they exist only because a search for rows by
/// their value missed one. Repeatable read allows these: it does not lock rows that do not exist.
const PREDICATE_VARIANTS: [(&str, &str); 9] = [
    ("observed-transaction-vanishes", "otv-predicate"),
    ("observed-transaction-vanishes-process", "otv-predicate-process"),
    ("G-single", "G-single-predicate"),
    ("G-nonadjacent", "G-nonadjacent-predicate"),
    ("G2-item", "G2"),
    ("G-single-process", "G-single-predicate-process"),
    ("G-nonadjacent-process", "G-nonadjacent-predicate-process"),
    ("G2-item-process", "G2-process"),
    ("G2-item-realtime", "G2-realtime"),
];

/// The name of a cycle that exists only because of a search.
pub(crate) fn predicate_variant(cycle: &'static str) -> &'static str {
    PREDICATE_VARIANTS
        .iter()
        .find(|(item, _)| *item == cycle)
        .map_or(cycle, |(_, predicate_variant)| predicate_variant)
}

/// The name under which an anomaly is reported.
pub(crate) fn reported(anomaly: &'static str) -> &'static str {
    match ANOMALIES[severity(anomaly)] {
        (_, names, _, PREDICATE_VARIANT) => names[0],
        _ => anomaly,
    }
}

/// The anomalies of transactions on these objects.
const fn anomalies_of<const N: usize>(objects: u8) -> [&'static str; N] {
    let (mut names, mut count, mut at) = ([""; N], 0, 0);
    while at < ANOMALIES.len() {
        if ANOMALIES[at].3 & objects != 0 {
            names[count] = ANOMALIES[at].0;
            count += 1;
        }
        at += 1;
    }
    assert!(count == N, "all have a place");
    names
}

pub(crate) const LIST_ANOMALIES: [&str; 32] = anomalies_of(LISTS);
pub(crate) const REGISTER_ANOMALIES: [&str; 33] = anomalies_of(REGISTERS);
pub(crate) const ROW_ANOMALIES: [&str; 33] = anomalies_of(ROWS);

/// G1 is any of these.
const G1: [&str; 4] = ["G0", "G1a", "G1b", "G1c"];

/// How severe an anomaly is: 0 is the most severe.
pub(crate) fn severity(anomaly: &str) -> usize {
    ANOMALIES.iter().position(|(name, ..)| *name == anomaly).unwrap_or(ANOMALIES.len())
}

/// The levels that prohibit each anomaly.
const PROHIBITING: [LevelSet; ANOMALIES.len()] = {
    let (mut sets, mut at) = ([0; ANOMALIES.len()], 0);
    while at < ANOMALIES.len() {
        let (_, _, weakest, objects) = ANOMALIES[at];
        let implied = if objects == PREDICATE_VARIANT { &IMPLIED_WITH_SEARCHES } else { &IMPLIED };
        sets[at] = and_stronger(set(weakest), implied);
        at += 1;
    }
    sets
};

/// The levels that prohibit an anomaly of the table.
fn prohibiting(anomaly: &str) -> LevelSet {
    PROHIBITING[severity(anomaly)]
}

/// Of some anomalies, one that the fewest levels prohibit.
pub(crate) fn weakest(anomalies: impl Iterator<Item = &'static str>) -> &'static str {
    anomalies.min_by_key(|name| prohibiting(name).count_ones()).expect("there is an anomaly")
}

/// The anomalies that users can name, with their other names.
fn nameable() -> impl Iterator<Item = (&'static str, Names)> {
    ANOMALIES
        .iter()
        .filter(|row| row.3 != PREDICATE_VARIANT)
        .map(|(name, aliases, ..)| (*name, *aliases))
}

/// A name without the notation of Elle's options or of SQL.
fn normalize(name: &str) -> String {
    name.trim_start_matches(':').to_lowercase().replace(['_', ' '], "-")
}

/// The anomaly of transactions with this name, which can be one that other tools use:
/// `fractured-read` for `fractured-reads`.
pub fn anomaly(name: &str) -> Option<&'static str> {
    let name = normalize(name);
    let fits = |known: &str, aliases: &[&str]| {
        known.to_lowercase() == name || aliases.contains(&name.as_str())
    };
    nameable().find(|(known, aliases)| fits(known, aliases)).map(|(known, _)| known)
}

/// The parameters that [`Requirement::from_params`] reads.
pub(crate) const PARAMS: &[ParamSpec] = &[
    ParamSpec {
        name: "consistency",
        about: "the isolation levels that must hold: strict-serializable if not given, none, or all to list them",
        default: || Value::Nil,
    },
    ParamSpec {
        name: "consistency-models",
        about: "Elle's name for the parameter consistency",
        default: || Value::Nil,
    },
    ParamSpec {
        name: "anomalies",
        about: "further anomalies that must not occur: G1, G-single, lost-update, …",
        default: || Value::Nil,
    },
];

/// The names in a parameter: a list, or text with commas or spaces between them. A name can also
/// contain spaces, as in SQL: `repeatable read`.
fn names(value: &Value, is_known: impl Fn(&str) -> bool) -> Vec<String> {
    let list = value.list().map_or(std::slice::from_ref(value), |list| list);
    let separators = [',', '[', ']', '#', '{', '}'];
    let texts = list.iter().filter_map(Value::str).flat_map(|text| text.split(separators));
    let mut names = Vec::new();
    for text in texts.map(str::trim) {
        match is_known(text) {
            true => names.push(text.to_owned()),
            false => names.extend(text.split_whitespace().map(str::to_owned)),
        }
    }
    names
}

/// The number of the level with this name.
fn level(name: &str) -> Option<usize> {
    lattice::find(&normalize(name))
}

/// The anomaly with this name, or the group of them.
fn anomaly_or_g1(name: &str) -> Option<&'static str> {
    if normalize(name) == "g1" { Some("G1") } else { anomaly(name) }
}

/// What all names resolve to, or the first unknown one.
fn resolve_all<T>(names: &[String], find: fn(&str) -> Option<T>) -> Result<Vec<T>, String> {
    names.iter().map(|name| find(name).ok_or_else(|| name.clone())).collect()
}

/// The levels with these names and whether `all` is among them, or the first unknown name.
fn levels_or_all(names: &[String]) -> Result<(Vec<usize>, bool), String> {
    let levels: Vec<String> =
        names.iter().filter(|name| normalize(name) != "all").cloned().collect();
    Ok((resolve_all(&levels, level)?, levels.len() < names.len()))
}

/// Whether a level prohibits an anomaly.
pub(crate) fn level_prohibits(level: &str, anomaly: &str) -> bool {
    contains(prohibiting(anomaly), level_index(level))
}

/// What a history must satisfy: isolation levels, and the absence of further anomalies.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Requirement {
    levels: Vec<usize>,
    anomalies: Vec<&'static str>,
    /// Whether all levels are listed. If none is required, at least one must hold.
    lists_all: bool,
}

impl Default for Requirement {
    /// Strict serializability.
    fn default() -> Self {
        let levels = vec![level_index("strict-serializable")];
        Requirement { levels, anomalies: Vec::new(), lists_all: false }
    }
}

impl Requirement {
    /// The levels and anomalies with these names. Without any, strict serializability.
    ///
    /// # Errors
    /// The first unknown name.
    pub(crate) fn new(levels: &[String], anomalies: &[String]) -> Result<Requirement, String> {
        if levels.is_empty() && anomalies.is_empty() {
            return Ok(Requirement::default());
        }
        let (levels, lists_all) = levels_or_all(levels)?;
        Ok(Requirement { levels, anomalies: resolve_all(anomalies, anomaly_or_g1)?, lists_all })
    }

    /// The requirement in [`PARAMS`].
    ///
    /// # Errors
    /// The first name that is unknown.
    pub(crate) fn from_params(params: &Params) -> Result<Requirement, ParamError> {
        let bad = |name: &str, unknown: &str, known: &[&str], want: String| {
            let nearest = similar(&normalize(unknown), known);
            let nearest =
                nearest.map_or_else(String::new, |name| format!("; did you mean `{name}`?"));
            let (got, want) = (params.get(name).clone(), want + &nearest);
            ParamError::Bad { name: name.to_owned(), got, want }
        };
        let (mut levels, mut lists_all) = (None, false);
        for name in ["consistency", "consistency-models"] {
            let given = names(params.get(name), |name| level(name).is_some());
            if !given.is_empty() {
                let given = if given == ["none"] { Vec::new() } else { given };
                let (more, is_all) = levels_or_all(&given).map_err(|odd| {
                    let mut known: Vec<&str> = LEVELS.iter().map(|level| level.name).collect();
                    let plain = known.iter().filter(|name| !name.starts_with(SESSION));
                    let plain = plain.copied().collect::<Vec<_>>().join(", ");
                    let want = format!("all, or one or more of {plain}, each also after {SESSION}");
                    known.push("strong-session-causal");
                    bad(name, &odd, &known, want)
                })?;
                levels.get_or_insert_with(Vec::new).extend(more);
                lists_all |= is_all;
            }
        }
        let anomalies = names(params.get("anomalies"), |name| anomaly(name).is_some());
        let anomalies = resolve_all(&anomalies, anomaly_or_g1).map_err(|odd| {
            let known: Vec<&str> = nameable().map(|(name, _)| name).chain(["G1"]).collect();
            bad("anomalies", &odd, &known, format!("one or more of {}", known.join(", ")))
        })?;
        let levels = levels.unwrap_or_else(|| Requirement::default().levels);
        Ok(Requirement { levels, anomalies, lists_all })
    }

    /// Each level with the requirement that it holds, the strongest first.
    pub(crate) fn each_level() -> impl Iterator<Item = (&'static str, Requirement)> {
        let alone = |level| Requirement { levels: vec![level], ..Requirement::default() };
        (0..LEVELS.len()).rev().map(move |level| (LEVELS[level].name, alone(level)))
    }

    /// Whether the rarely used levels are listed, too.
    pub(crate) fn lists_all(&self) -> bool {
        self.lists_all
    }

    /// Whether users only ask which levels hold.
    pub(crate) fn is_survey(&self) -> bool {
        self.lists_all && self.levels.is_empty()
    }

    /// The numbers of the levels that must hold. In a survey that is the weakest one.
    fn required(&self) -> &[usize] {
        const WEAKEST: &[usize] = &[level_index("read-uncommitted")];
        if self.is_survey() { WEAKEST } else { &self.levels }
    }

    /// The names of the levels that must hold.
    pub(crate) fn levels(&self) -> impl Iterator<Item = &'static str> {
        self.required().iter().map(|level| LEVELS[*level].name)
    }

    /// A cycle that must not exist and may have been left out, because one of these anomalies is a
    /// more severe cycle, which rules out the same levels.
    pub(crate) fn left_out<'a>(
        &self,
        found: impl Iterator<Item = &'a str> + Clone,
    ) -> Option<(&'static str, &'a str)> {
        self.anomalies.iter().find_map(|named| {
            // Cycles of data are all searched for.
            let bound = cycle(named).filter(|bound| bound.order != OrderKind::Data)?;
            let hides = |found: &&str| cycle(found).is_some_and(|found| bound.covers(found));
            Some((*named, found.clone().find(hides)?))
        })
    }

    /// Whether an anomaly violates it.
    pub(crate) fn prohibits(&self, anomaly: &str) -> bool {
        self.required().iter().any(|level| contains(prohibiting(anomaly), *level))
            || self.names(anomaly)
    }

    /// Whether an anomaly is one of those that it names.
    pub(crate) fn names(&self, anomaly: &str) -> bool {
        self.anomalies.iter().any(|named| includes(named, anomaly))
    }
}

/// The class of cycles that an anomaly is, if it is one.
fn cycle(anomaly: &str) -> Option<CycleBound> {
    CycleBound::all()
        .find(|bound| bound.name() == anomaly || predicate_variant(bound.name()) == anomaly)
}

/// Whether users who ask for one anomaly mean the other one, too: a cycle with fewer kinds of edges.
fn includes(named: &str, found: &str) -> bool {
    use CycleClass::{G0, G1c, G2Item, GNonadjacent, GSingle};
    let cycles = || {
        let (wide, narrow) = (cycle(named)?, cycle(found)?);
        let classes: &[CycleClass] = match wide.class {
            G0 => &[G0],
            G1c => &[G0, G1c],
            GSingle => &[GSingle],
            GNonadjacent => &[GSingle, GNonadjacent],
            G2Item => &[GSingle, GNonadjacent, G2Item],
        };
        let is_searched =
            PREDICATE_VARIANTS.iter().any(|(_, predicate_variant)| *predicate_variant == found);
        let only_items = named.starts_with("G2-item");
        let is_one = classes.contains(&narrow.class) && narrow.order <= wide.order;
        Some(is_one && !(is_searched && only_items))
    };
    let is_variant = matches!(ANOMALIES.get(severity(found)), Some((_, [name], _, PREDICATE_VARIANT)) if *name == named);
    named == found || is_variant || named == "G1" && G1.contains(&found) || cycles() == Some(true)
}

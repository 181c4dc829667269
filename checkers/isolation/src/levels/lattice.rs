//! The isolation levels: their names, and which implies which.
//!
//! The levels and their order are those of Adya, Bailis and Cerone as Elle arranges them, with two
//! implications more: parallel snapshot isolation prohibits G-single, so it implies consistent view,
//! and an update-atomic history loses no updates, so it implies cursor stability.
//!
//! Each level has a `strong-session-` form, in which the transactions of a process commit in their
//! order. From read atomic on, they also see each other. `causal` is that form of `causal-cerone`.

pub(super) type Names = &'static [&'static str];

/// Levels, as one bit for each number in [`LEVELS`].
pub(super) type LevelSet = u64;

/// An isolation level.
pub(super) struct LevelSpec {
    pub(super) name: &'static str,
    /// Other names, in lower case.
    pub(super) aliases: Names,
    /// The next weaker levels, which come earlier in [`LEVELS`].
    pub(super) implies: Names,
    /// Whether results list it when it was not required.
    pub(super) listed: bool,
}

const fn listed(name: &'static str, aliases: Names, implies: Names) -> LevelSpec {
    LevelSpec { name, aliases, implies, listed: true }
}

const fn rare(name: &'static str, aliases: Names, implies: Names) -> LevelSpec {
    LevelSpec { name, aliases, implies, listed: false }
}

/// The prefix of levels that include the order of each process.
pub(super) const SESSION: &str = "strong-session-";

/// All levels, each after those that it implies.
#[rustfmt::skip]
pub(super) const LEVELS: &[LevelSpec] = &[
    listed("read-uncommitted", &["pl-1"], &[]),
    listed("strong-session-read-uncommitted", &[], &["read-uncommitted"]),
    listed("strong-read-uncommitted", &[], &["strong-session-read-uncommitted"]),
    listed("read-committed", &["pl-2"], &["read-uncommitted"]),
    listed("strong-session-read-committed", &[],
        &["read-committed", "strong-session-read-uncommitted"]),
    listed("strong-read-committed", &[],
        &["strong-session-read-committed", "strong-read-uncommitted"]),
    rare("monotonic-view", &["pl-2l"], &["read-committed"]),
    rare("strong-session-monotonic-view", &[],
        &["monotonic-view", "strong-session-read-committed"]),
    rare("monotonic-snapshot-read", &["pl-msr"], &["read-committed"]),
    rare("strong-session-monotonic-snapshot-read", &[],
        &["monotonic-snapshot-read", "strong-session-read-committed"]),
    listed("monotonic-atomic-view", &[], &["read-committed"]),
    rare("strong-session-monotonic-atomic-view", &[],
        &["monotonic-atomic-view", "strong-session-read-committed"]),
    listed("cursor-stability", &["pl-cs"], &["read-committed"]),
    rare("strong-session-cursor-stability", &[],
        &["cursor-stability", "strong-session-read-committed"]),
    listed("read-atomic", &[], &["monotonic-atomic-view"]),
    listed("strong-session-read-atomic", &[],
        &["read-atomic", "strong-session-monotonic-atomic-view"]),
    rare("update-atomic", &[], &["read-atomic", "cursor-stability"]),
    rare("strong-session-update-atomic", &[],
        &["update-atomic", "strong-session-read-atomic", "strong-session-cursor-stability"]),
    listed("causal-cerone", &[], &["read-atomic"]),
    listed("causal", &["causal-consistency", "strong-session-causal-cerone"],
        &["causal-cerone", "strong-session-read-atomic"]),
    rare("prefix", &["prefix-consistency"], &["causal-cerone"]),
    rare("strong-session-prefix", &[], &["prefix", "causal"]),
    rare("consistent-view", &["pl-2+"], &["cursor-stability", "monotonic-view"]),
    rare("strong-session-consistent-view", &[],
        &["consistent-view", "strong-session-cursor-stability", "strong-session-monotonic-view"]),
    listed("parallel-snapshot-isolation", &["psi"],
        &["causal-cerone", "update-atomic", "consistent-view"]),
    rare("strong-session-parallel-snapshot-isolation", &[],
        &["parallel-snapshot-isolation", "causal", "strong-session-update-atomic",
            "strong-session-consistent-view"]),
    rare("forward-consistent-view", &["pl-fcv"], &["consistent-view"]),
    rare("strong-session-forward-consistent-view", &[],
        &["forward-consistent-view", "strong-session-consistent-view"]),
    rare("update-serializable", &["pl-3u"], &["forward-consistent-view"]),
    rare("strong-session-update-serializable", &[],
        &["update-serializable", "strong-session-forward-consistent-view"]),
    listed("repeatable-read", &["pl-2.99"], &["cursor-stability", "monotonic-atomic-view"]),
    rare("strong-session-repeatable-read", &[],
        &["repeatable-read", "strong-session-cursor-stability",
            "strong-session-monotonic-atomic-view"]),
    listed("snapshot-isolation", &["pl-si", "si", "snapshot"],
        &["parallel-snapshot-isolation", "forward-consistent-view", "monotonic-snapshot-read",
            "prefix"]),
    listed("strong-session-snapshot-isolation", &[],
        &["snapshot-isolation", "strong-session-parallel-snapshot-isolation",
            "strong-session-forward-consistent-view", "strong-session-monotonic-snapshot-read",
            "strong-session-prefix"]),
    listed("strong-snapshot-isolation", &[],
        &["strong-session-snapshot-isolation", "strong-read-committed"]),
    listed("serializable", &["pl-3", "1sr", "view-serializable", "conflict-serializable"],
        &["repeatable-read", "snapshot-isolation", "update-serializable"]),
    listed("strong-session-serializable", &["session-serializable"],
        &["serializable", "strong-session-snapshot-isolation", "strong-session-repeatable-read",
            "strong-session-update-serializable"]),
    listed("strict-serializable", &["strong-serializable", "pl-ss"],
        &["strong-session-serializable", "strong-snapshot-isolation"]),
];

/// For each level those that it implies, itself included.
pub(super) type Implications = [LevelSet; LEVELS.len()];

/// The implications if transactions read objects by their key.
pub(super) const IMPLIED: Implications = closure(false);

/// The implications if they also search for rows. Repeatable read lets a search miss a row of a
/// transaction whose other rows were read, so it does not imply monotonic atomic view.
pub(super) const IMPLIED_WITH_SEARCHES: Implications = closure(true);

const fn closure(searches: bool) -> Implications {
    let locking = set(&["repeatable-read", "strong-session-repeatable-read"]);
    let atomic = set(&["monotonic-atomic-view", "strong-session-monotonic-atomic-view"]);
    let (mut sets, mut level) = ([0; LEVELS.len()], 0);
    while level < LEVELS.len() {
        let (next, mut weaker) = (set(LEVELS[level].implies), 0);
        sets[level] = 1 << level;
        while weaker < level {
            if contains(next, weaker) {
                sets[level] |= sets[weaker];
            }
            weaker += 1;
        }
        if searches && contains(locking, level) {
            sets[level] &= !atomic;
        }
        level += 1;
    }
    sets
}

pub(super) const fn contains(set: LevelSet, level: usize) -> bool {
    set >> level & 1 == 1
}

/// The levels with these names of the table.
pub(super) const fn set(names: Names) -> LevelSet {
    let (mut set, mut at) = (0, 0);
    while at < names.len() {
        set |= 1 << level_index(names[at]);
        at += 1;
    }
    set
}

/// These levels and all that imply one of them.
pub(super) const fn and_stronger(weakest: LevelSet, implied: &Implications) -> LevelSet {
    let (mut set, mut level) = (0, 0);
    while level < LEVELS.len() {
        if implied[level] & weakest != 0 {
            set |= 1 << level;
        }
        level += 1;
    }
    set
}

/// The number of the level with this name of the table.
pub(super) const fn level_index(name: &str) -> usize {
    let mut level = 0;
    while level < LEVELS.len() {
        let known = LEVELS[level].name;
        if known.len() == name.len() && known.eq_ignore_ascii_case(name) {
            return level;
        }
        level += 1;
    }
    panic!("levels are named as in the table")
}

/// The number of the level with this name in lower case, or this alias, with or without a prefix.
pub(super) fn find(name: &str) -> Option<usize> {
    let exact = |name: &str| {
        LEVELS.iter().position(|level| level.name == name || level.aliases.contains(&name))
    };
    // The weakest level of a form is implied by all that have this form already.
    let with = |prefix: &str, weakest: &str| {
        let base = exact(name.strip_prefix(prefix)?)?;
        match contains(IMPLIED[base], level_index(weakest)) {
            true => Some(base),
            false => exact(&format!("{prefix}{}", LEVELS[base].name)),
        }
    };
    exact(name)
        .or_else(|| with(SESSION, "strong-session-read-uncommitted"))
        .or_else(|| with("strong-", "strong-read-uncommitted"))
}

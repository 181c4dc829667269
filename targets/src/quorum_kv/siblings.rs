//! Versions that no client has reconciled yet (Dynamo, §4.4), distinguished by dots.
//!
//! Dynamo's vector clock has one entry per coordinator, so if two clients write through the same
//! coordinator without having seen each other's write, one of them appears to have seen the
//! other's. Here every version has a *dot*, its number among the writes of its coordinator, and a
//! key has one *context*, which covers all versions ever seen under it (Preguiça et al. 2010,
//! *Dotted Version Vectors*). A version is outdated if its dot is covered by a context that does
//! not come with the version.

use danso_vocab::Value;
use serde::{Deserialize, Serialize};

use super::origin::Origin;
use crate::kit::json;

/// One write: the `count`-th of this actor under this key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Dot {
    /// The coordinator: a replica, for as long as it stores the key.
    pub(crate) actor: Origin,
    pub(crate) count: u64,
}

/// The writes that have been seen: their number for each actor, in order of actors.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Context(Vec<(Origin, u64)>);

/// One version.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Version {
    pub(crate) dot: Dot,
    #[serde(with = "json")]
    pub(crate) value: Value,
}

/// All versions that no other version has replaced.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Siblings {
    /// In order of their dots.
    versions: Vec<Version>,
    seen: Context,
}

impl Context {
    fn count(&self, actor: Origin) -> u64 {
        self.0.binary_search_by_key(&actor, |(a, _)| *a).map_or(0, |at| self.0[at].1)
    }

    fn covers(&self, dot: Dot) -> bool {
        self.count(dot.actor) >= dot.count
    }

    /// Records that this many writes of the actor have been seen; returns true if that is more than
    /// before.
    fn raise(&mut self, actor: Origin, count: u64) -> bool {
        match self.0.binary_search_by_key(&actor, |(a, _)| *a) {
            Ok(at) if self.0[at].1 >= count => false,
            Ok(at) => {
                self.0[at].1 = count;
                true
            }
            Err(at) => {
                self.0.insert(at, (actor, count));
                true
            }
        }
    }

    fn merge(&mut self, other: &Context) -> bool {
        other.0.iter().fold(false, |news, (actor, count)| self.raise(*actor, *count) | news)
    }

    /// The text that clients receive and send back without interpreting it.
    pub(crate) fn text(&self) -> String {
        serde_json::to_string(self).unwrap_or_default()
    }

    /// Parses the text that a client sends back.
    pub(crate) fn parse(text: &str) -> Option<Context> {
        let mut context: Context = serde_json::from_str(text).ok()?;
        context.0.sort();
        Some(context)
    }
}

impl Siblings {
    /// A write of a client that has seen `context`, through the replica `actor`. It replaces the
    /// versions that the client has seen; the other versions remain beside it.
    ///
    /// With `drops`, the write counts as having seen all writes through the same coordinator: a
    /// version vector without dots.
    pub(crate) fn write(&mut self, actor: Origin, context: &Context, value: Value, drops: bool) {
        let dot = Dot { actor, count: self.seen.count(actor) + 1 };
        self.versions.retain(|v| {
            let same = drops && v.dot.actor == actor;
            !same && !context.covers(v.dot)
        });
        self.seen.merge(context);
        self.seen.raise(actor, dot.count);
        self.versions.push(Version { dot, value });
        self.versions.sort_by_key(|v| v.dot);
    }

    /// Merges another replica's siblings; returns true if that changed anything.
    pub(crate) fn merge(&mut self, other: &Siblings) -> bool {
        let has = |versions: &[Version], dot| versions.iter().any(|v| v.dot == dot);
        let before = self.versions.len();
        self.versions.retain(|v| has(&other.versions, v.dot) || !other.seen.covers(v.dot));
        let gone = self.versions.len() < before;
        let new = other.versions.iter().filter(|v| !self.seen.covers(v.dot));
        let new: Vec<Version> = new.cloned().collect();
        let came = !new.is_empty();
        self.versions.extend(new);
        self.versions.sort_by_key(|v| v.dot);
        self.seen.merge(&other.seen) | gone | came
    }

    /// The values of all siblings.
    pub(crate) fn values(&self) -> Vec<Value> {
        self.versions.iter().map(|v| v.value.clone()).collect()
    }

    /// The context for a client that reads these siblings.
    pub(crate) fn context(&self) -> &Context {
        &self.seen
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn actor(node: u16) -> Origin {
        Origin { node, life: 1, nth: 1 }
    }

    fn values(siblings: &Siblings) -> Vec<i64> {
        let mut values: Vec<i64> = siblings.values().iter().filter_map(Value::int).collect();
        values.sort_unstable();
        values
    }

    #[test]
    fn who_has_not_seen_a_version_does_not_replace_it() {
        let mut here = Siblings::default();
        here.write(actor(1), &Context::default(), 1.into(), false);
        let seen = here.context().clone();
        // Two clients that have both seen the first version write through the same replica.
        here.write(actor(1), &seen, 2.into(), false);
        here.write(actor(1), &seen, 3.into(), false);
        assert_eq!(values(&here), [2, 3]);
        let all = here.context().clone();
        assert_eq!(Context::parse(&all.text()), Some(all.clone()));
        here.write(actor(2), &all, 4.into(), false);
        assert_eq!(values(&here), [4]);
    }

    #[test]
    fn without_dots_a_sibling_is_dropped() {
        let mut here = Siblings::default();
        here.write(actor(1), &Context::default(), 1.into(), true);
        here.write(actor(1), &Context::default(), 2.into(), true);
        assert_eq!(values(&here), [2], "the client of 2 has never seen 1");
    }

    /// Random writes at three replicas, which merge at random, compared with a model: the set of
    /// all writes that each write has seen.
    #[test]
    fn replicas_that_have_met_agree_on_unseen_versions() {
        for seed in 0..400 {
            let mut rng = danso_vocab::Rng::new(seed);
            let mut replicas = vec![Siblings::default(); 3];
            // For each value: the writes that its writer had seen, transitively.
            let mut history: Vec<Vec<i64>> = Vec::new();
            for value in 0..12 {
                let at = rng.below(3) as usize;
                let (read, met) = (rng.below(3) as usize, rng.below(3) as usize);
                let context = replicas[read].context().clone();
                let mut seen = values(&replicas[read]);
                for direct in seen.clone() {
                    seen.extend(history[direct as usize].clone());
                }
                replicas[at].write(actor(at as u16), &context, value.into(), false);
                history.push(seen);
                if rng.chance(1, 2) {
                    let other = replicas[met].clone();
                    replicas[at].merge(&other);
                }
            }
            for _ in 0..2 {
                for i in 0..3 {
                    let other = replicas[(i + 1) % 3].clone();
                    replicas[i].merge(&other);
                }
            }
            let (a, b) = (replicas[0].clone(), replicas[1].clone());
            assert!(!replicas[0].merge(&b) && !replicas[1].merge(&a), "seed {seed}");
            assert_eq!(a, b, "seed {seed}");
            let unseen: Vec<i64> =
                (0..12).filter(|v| history.iter().all(|seen| !seen.contains(v))).collect();
            assert_eq!(values(&a), unseen, "seed {seed}");
        }
    }
}

//! Unused fields that divide the operations into groups, as keys and clients do.

use std::hash::Hash;

use rustc_hash::{FxHashMap, FxHashSet};

use super::names::Topic;
use super::reason::Reason;
use super::survey::{Facts, Survey, Unused};
use super::{option, words};

/// An operation: the digest of the field's value, the position of its name, and the other fields.
type Member<'s> = (u64, usize, &'s Facts<'static>);

/// The operations that have a field, by its value.
pub(super) struct Groups<'s> {
    survey: &'s Survey,
    field: &'s Unused,
    members: Vec<Member<'s>>,
    /// The number of different values.
    count: usize,
}

/// Where the values that reads returned were written.
#[derive(Default)]
struct Reads {
    /// In the group of the read.
    within: usize,
    /// Only in other groups.
    across: usize,
}

impl<'s> Groups<'s> {
    pub(super) fn new(survey: &'s Survey, field: &'s Unused) -> Self {
        let all = field.samples.iter().map(|(at, hash)| {
            let (f, facts) = &survey.samples[*at];
            (*hash, *f, facts)
        });
        let mut members: Vec<Member<'s>> = all.collect();
        // An id that both events of an operation have does not repeat.
        if members.iter().any(|(.., facts)| facts.status.is_some()) {
            members.retain(|(.., facts)| facts.status.is_some());
        }
        let count = members.iter().map(|(hash, ..)| *hash).collect::<FxHashSet<u64>>().len();
        Groups { survey, field, members, count }
    }

    /// Whether the value of the field follows from this property of an operation.
    fn follows<K: Hash + Eq>(&self, property: impl Fn(&Member<'s>) -> Option<K>) -> bool {
        let mut values = FxHashMap::default();
        self.members.iter().all(|member| {
            property(member).is_some_and(|key| *values.entry(key).or_insert(member.0) == member.0)
        })
    }

    fn follows_client(&self) -> bool {
        self.follows(|(.., facts)| facts.client)
    }

    /// Whether the field is an id, a constant or a property of the client.
    pub(super) fn is_label(&self) -> bool {
        self.count == 1 || self.count == self.members.len() || self.follows_client()
    }

    fn reads(&self, among: impl Fn(&Facts<'_>) -> bool) -> Reads {
        let answers = |f: usize| words::answers(&self.survey.totals[f].f);
        let (mut anywhere, mut in_group) = (FxHashSet::default(), FxHashSet::default());
        for (group, _, facts) in self.members.iter().filter(|(_, f, _)| !answers(*f)) {
            anywhere.insert((facts.key, facts.arg));
            in_group.insert((*group, facts.key, facts.arg));
        }
        let mut reads = Reads::default();
        for (group, f, facts) in &self.members {
            if answers(*f) && facts.ret.is_some() && among(facts) {
                if in_group.contains(&(*group, facts.key, facts.ret)) {
                    reads.within += 1;
                } else if anywhere.contains(&(facts.key, facts.ret)) {
                    reads.across += 1;
                }
            }
        }
        reads
    }

    /// Why the field may be the key, a part of it, or the client.
    pub(super) fn reason(&self) -> Option<Reason<'s>> {
        let field = self.field;
        let measures = field.has_fraction && !field.has_text;
        let described = matches!(
            field.topic,
            Topic::Id | Topic::Measure | Topic::Level | Topic::Message | Topic::Outcome
        );
        let levels = field.values.iter().all(|seen| words::is_level(&seen.text));
        let flag = field.is_flag() && field.has_text;
        if self.count < 2 || measures || described || levels || flag {
            return None;
        }
        let path = &field.path;
        let values =
            format!("`{path}` has {} values in {} operations", self.count, self.members.len());
        let (key, client) = (option(path, "key"), option(path, "process"));
        let text = match (self.is_key(), self.is_client()) {
            (true, true) => {
                format!("there is neither a key nor a client, but {values}: try {key} or {client}")
            }
            (true, false) => format!("there is no key, but {values}: try {key}"),
            (false, true) => format!("there is no client, but {values}: try {client}"),
            (false, false) if self.is_part_of_key() => format!(
                "one key occurs with several values of `{path}`: if both name the object, try {key} together with the same option for the field of the key"
            ),
            (false, false) => return None,
        };
        Some(Reason { fields: vec![path], place: self.members.first()?.2.place, text })
    }

    fn is_key(&self) -> bool {
        if self.members.iter().any(|(.., facts)| facts.key.is_some() || facts.compound) {
            return false;
        }
        let Reads { within, across } = self.reads(|_| true);
        // So many reads of other keys' values are not the anomalies of any system.
        if across >= 10 && 4 * across >= within {
            return false;
        }
        let all = self.members.len();
        match self.field.topic {
            Topic::Object | Topic::Namespace => true,
            Topic::Client | Topic::Location => across == 0 && within > 0 && !self.follows_client(),
            // As ids of requests, these values change nothing. As keys, they would make such a read wrong.
            _ if self.count == all => across > 0,
            // A few repeated ids, or very many keys.
            _ if all > 20 && 10 * self.count > 9 * all => within > across,
            // Another name for the operation.
            _ if self.follows(|(_, f, _)| Some(*f)) => across == 0 && all < 3 * self.count,
            _ => true,
        }
    }

    /// Whether the operations on one key form groups that never read each other's values.
    fn is_part_of_key(&self) -> bool {
        let mut first = FxHashMap::default();
        let mut shared = FxHashSet::default();
        for (group, _, facts) in &self.members {
            if let Some(key) = facts.key
                && *first.entry(key).or_insert(*group) != *group
            {
                shared.insert(key);
            }
        }
        let Reads { within, across } =
            self.reads(|facts| facts.key.is_some_and(|key| shared.contains(&key)));
        match self.field.topic {
            _ if shared.is_empty() => false,
            Topic::Namespace => across < 10,
            Topic::Client | Topic::Location => false,
            // Numbers are equal by chance more often than names.
            _ => {
                let enough = if self.field.has_text { 1 } else { 10 };
                across == 0 && within >= enough && !self.follows_client()
            }
        }
    }

    /// Whether there is no client, and the operations of each group follow one another.
    fn is_client(&self) -> bool {
        let unnamed = self.members.iter().all(|(.., facts)| facts.client.is_none());
        let all = self.members.len();
        let other = matches!(self.field.topic, Topic::Location | Topic::Object | Topic::Namespace);
        if !unnamed || other || self.count == all || all > 20 && 2 * self.count > all {
            return false;
        }
        let spans = self.members.iter().filter_map(|(group, _, facts)| Some((*group, facts.span?)));
        let mut spans: Vec<(u64, (u64, u64))> = spans.collect();
        spans.sort_unstable();
        let follow =
            |pair: &[(u64, (u64, u64))]| pair[0].0 != pair[1].0 || pair[0].1.1 <= pair[1].1.0;
        let derived = self.follows(|(_, f, _)| Some(*f)) || self.follows(|(.., facts)| facts.key);
        let named = self.field.topic == Topic::Client;
        named || !derived && !spans.is_empty() && spans.windows(2).all(follow)
    }
}

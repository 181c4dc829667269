//! [`Operations`]: finds the operation of a client to which a call between services belongs.
//!
//! A call belongs to the operations whose unique values or ids it contains. Otherwise its operation is
//! guessed: by an id that an earlier call of it had, such as that of a trace, or by its key and time. Without
//! the key, by a small number such as the element of a set, or by the node that is serving it.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};

use danso_vocab::point::Point;
use danso_vocab::{NodeId, Time};

/// How many words are remembered.
const MAX_WORDS: usize = 200_000;
/// How many words of one operation count, and how many operations of one call.
const MAX_WORDS_OF_OPERATION: usize = 32;
const MAX_OPERATIONS: usize = 8;
/// Shorter numbers occur in calls by chance.
const MIN_NUMBER_LENGTH: usize = 4;
/// How many calls a shorter number leads to its operation. It may also be a constant in all of them.
const MAX_USES: u8 = 8;
/// A word of this length with a digit is taken for a generated id.
const MIN_ID_LENGTH: usize = 16;
/// The longest id of an operation that is found at the beginning of a word.
const MAX_ID_LENGTH: usize = 64;

/// An operation of a client.
#[derive(Clone, Debug)]
pub struct Operation {
    /// When it was invoked, which identifies it.
    pub invoked: Time,
    /// The node that it was sent to.
    pub node: Option<NodeId>,
    /// Its name.
    pub kind: String,
    /// Whether the workload says that it has no effect.
    pub is_read: bool,
    /// Its key as text.
    pub key: Option<String>,
    /// The texts and numbers of its argument.
    pub values: Vec<String>,
    /// The seed from which its key was drawn.
    pub key_seed: Option<u64>,
}

/// The operations of a call.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Attribution {
    pub(super) ops: Vec<Time>,
    pub(super) is_guess: bool,
}

impl Attribution {
    fn guess(op: Option<Time>) -> Attribution {
        Attribution { is_guess: op.is_some(), ops: Vec::from_iter(op) }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Owner {
    /// Only the argument of this operation has the word.
    Unique(Time),
    /// The id of the work that this operation has begun. Reads of it do not share it.
    Id(Time),
    /// So far, only calls of this operation have it.
    Derived(Time),
    /// A small number that is the whole argument of only this operation, with its uses so far.
    Number(Time, u8),
    Shared,
}

/// See the [module](self).
#[derive(Default)]
pub(super) struct Operations {
    open: BTreeMap<Time, Operation>,
    owners: HashMap<Box<[u8]>, Owner>,
    /// The keys of `owners`, the oldest first.
    words: VecDeque<Box<[u8]>>,
    /// The kinds of operations that are known to make each call.
    kinds: BTreeMap<Point, BTreeSet<String>>,
    /// Keys that would stay in names, because they have no digit.
    plain_keys: BTreeSet<String>,
    has_ids: bool,
}

fn words(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    text.split(|byte| !byte.is_ascii_alphanumeric() && *byte != b'-').filter(|it| !it.is_empty())
}

/// The words, and their ends after a hyphen: `job-op-7` may be made of the value `op-7`.
fn words_and_ends(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    words(text).flat_map(|word| {
        std::iter::successors(Some(word), |word| {
            Some(&word[word.iter().position(|byte| *byte == b'-')? + 1..])
                .filter(|it| !it.is_empty())
        })
    })
}

fn has_digit(word: &[u8]) -> bool {
    word.iter().any(u8::is_ascii_digit)
}

/// Whether a word can identify an operation.
fn is_distinctive(word: &[u8]) -> bool {
    let is_number = word.iter().all(|byte| byte.is_ascii_digit() || *byte == b'-');
    has_digit(word) && (!is_number || word.len() >= MIN_NUMBER_LENGTH)
}

/// The words that look like generated ids.
fn ids(values: &[u8]) -> impl Iterator<Item = &[u8]> {
    words_and_ends(values).filter(|word| word.len() >= MIN_ID_LENGTH && has_digit(word))
}

/// Whether it is a number of two or three digits.
fn is_small_number(word: &[u8]) -> bool {
    (2..MIN_NUMBER_LENGTH).contains(&word.len()) && word.iter().all(u8::is_ascii_digit)
}

impl Operations {
    pub(super) fn begin(&mut self, operation: Operation) {
        let all = operation.values.iter().flat_map(|value| words(value.as_bytes()));
        for word in all.filter(|word| is_distinctive(word)).take(MAX_WORDS_OF_OPERATION) {
            self.claim(word, Owner::Unique(operation.invoked));
        }
        if let [value] = &operation.values[..]
            && is_small_number(value.as_bytes())
        {
            self.claim(value.as_bytes(), Owner::Number(operation.invoked, 0));
        }
        if let Some(key) = &operation.key {
            words(key.as_bytes()).for_each(|word| self.claim(word, Owner::Shared));
            if !has_digit(key.as_bytes()) && self.plain_keys.len() < MAX_WORDS {
                self.plain_keys.insert(key.clone());
            }
        }
        self.open.insert(operation.invoked, operation);
    }

    /// Notes the id of an operation, unless calls could have it by chance.
    pub(super) fn identify(&mut self, id: &str, op: Time) {
        for word in words(id.as_bytes()).filter(|word| is_distinctive(word)) {
            self.has_ids = true;
            match self.owners.get_mut(word) {
                Some(known @ Owner::Derived(_)) => *known = Owner::Id(op),
                _ => self.claim(word, Owner::Id(op)),
            }
        }
    }

    /// The operation with the longest id that begins this word, as `s0-5` begins `s0-5-charge`.
    fn by_id(&self, word: &[u8]) -> Option<Time> {
        let lengths = (1..=word.len().min(MAX_ID_LENGTH)).rev();
        let is_end = |length: &usize| match word.get(*length) {
            Some(next) => {
                *next == b'-' || word[length - 1].is_ascii_digit() && !next.is_ascii_digit()
            }
            None => true,
        };
        // A number at the beginning of a word is too often part of a hash or a date.
        let ids = lengths.filter(is_end).map(|length| &word[..length]);
        let mut ids =
            ids.filter(|id| id.len() == word.len() || id.iter().any(u8::is_ascii_alphabetic));
        ids.find_map(|id| if let Owner::Id(op) = self.owners.get(id)? { Some(*op) } else { None })
    }

    pub(super) fn end(&mut self, invoked: Time) {
        self.open.remove(&invoked);
    }

    /// The operation, if it has not completed.
    pub(super) fn open(&self, invoked: Time) -> Option<&Operation> {
        self.open.get(&invoked)
    }

    fn claim(&mut self, word: &[u8], owner: Owner) {
        match self.owners.get_mut(word) {
            Some(known) if *known == owner => {}
            Some(Owner::Id(_)) if !matches!(owner, Owner::Id(_)) => {}
            Some(known) => *known = Owner::Shared,
            None => {
                if self.words.len() >= MAX_WORDS
                    && let Some(oldest) = self.words.pop_front()
                {
                    self.owners.remove(&oldest);
                }
                self.words.push_back(word.into());
                self.owners.insert(word.into(), owner);
            }
        }
    }

    /// The name of a call with `#` for the keys of the workload in its path or key.
    pub(super) fn without_keys(&self, name: String) -> String {
        let Some((verb, rest)) = name.split_once(' ').filter(|_| !self.plain_keys.is_empty())
        else {
            return name;
        };
        if rest.contains(' ') {
            // SQL, whose literals are gone already.
            return name;
        }
        let parts = rest.split_inclusive(['/', ':']).map(|part| {
            let word = part.trim_end_matches(['/', ':']);
            if self.plain_keys.contains(word) {
                part.replacen(word, "#", 1)
            } else {
                part.to_owned()
            }
        });
        format!("{verb} {}", parts.collect::<String>())
    }

    /// The operations whose unique values are among these; none if there are very many.
    fn by_values(&self, values: &[u8]) -> Attribution {
        let (mut unique, mut derived) = (Vec::new(), Vec::new());
        for word in words_and_ends(values).filter(|word| is_distinctive(word)) {
            if self.has_ids
                && let Some(op) = self.by_id(word).filter(|op| !unique.contains(op))
            {
                unique.push(op);
            }
            match self.owners.get(word) {
                Some(Owner::Unique(op)) if !unique.contains(op) => unique.push(*op),
                Some(Owner::Derived(op)) if !derived.contains(op) => derived.push(*op),
                _ => {}
            }
        }
        let is_guess = unique.is_empty() && !derived.is_empty();
        let ops = if is_guess { derived } else { unique };
        if ops.len() > MAX_OPERATIONS {
            Attribution::default()
        } else {
            Attribution { ops, is_guess }
        }
    }

    /// The operations of a reply, from which a worker learns its job.
    pub(super) fn of_reply(&mut self, values: &[u8]) -> Attribution {
        let found = self.by_values(values);
        if found.ops.is_empty() { Attribution::guess(self.by_number(values)) } else { found }
    }

    /// The operations of a request. `is_waiting` says whether one has a call without a reply.
    pub(super) fn of_request(
        &mut self,
        (caller, point): (NodeId, &Point),
        values: &[u8],
        is_waiting: impl Fn(Time) -> bool,
    ) -> Attribution {
        let found = self.by_values(values);
        if !found.ops.is_empty() && !found.is_guess {
            if let [op] = found.ops[..] {
                self.derive(values, op);
                self.learn(point, op);
            }
            return found;
        }
        // This comes first, because an id of an earlier call may be that of the caller itself.
        if let Some(op) = self.creator(caller, values, &is_waiting) {
            self.derive(values, op);
            return Attribution::guess(Some(op));
        }
        let found = if found.ops.is_empty() {
            self.by_key(point, values, is_waiting, |op| op.invoked)
        } else {
            found
        };
        if found.ops.is_empty() { Attribution::guess(self.by_number(values)) } else { found }
    }

    /// The operations of a client's request. Clients send in the order of their invocations, so among equal
    /// operations it belongs to the first one that has not called yet, and that writes if the call does.
    pub(super) fn of_client_request(
        &mut self,
        (point, has_effect): (&Point, bool),
        values: &[u8],
        is_waiting: impl Fn(Time) -> bool,
        has_called: impl Fn(Time) -> bool,
    ) -> Attribution {
        let mut found = self.by_values(values);
        if found.is_guess {
            // An id of an earlier operation is that of a session.
            found.ops.retain(|op| self.open.contains_key(op));
        }
        if found.ops.is_empty() {
            let rank = |op: &Operation| {
                (op.is_read != has_effect, !has_called(op.invoked), Reverse(op.invoked))
            };
            found = self.by_key(point, values, &is_waiting, rank);
        }
        if found.ops.is_empty() {
            let alike = self.open.values().filter(|op| op.is_read != has_effect);
            let mut idle = alike.map(|op| op.invoked).filter(|op| !is_waiting(*op));
            found = Attribution::guess(idle.next().filter(|_| idle.next().is_none()));
        }
        if let [op] = found.ops[..] {
            self.derive(values, op);
        }
        found
    }

    /// Notes that the ids among these values belong to `op`.
    fn derive(&mut self, values: &[u8], op: Time) {
        for id in ids(values) {
            if self.owners.get(id) != Some(&Owner::Unique(op)) {
                self.claim(id, Owner::Derived(op));
            }
        }
    }

    /// The operation for which `caller` has made a new id, such as that of a job: the only one with
    /// an argument that it serves, or the only one of those whose argument the call has.
    fn creator(
        &self,
        caller: NodeId,
        values: &[u8],
        is_waiting: impl Fn(Time) -> bool,
    ) -> Option<Time> {
        ids(values).find(|id| !self.owners.contains_key(*id))?;
        let served =
            self.open.values().filter(|op| op.node == Some(caller) && !op.values.is_empty());
        let mut served: Vec<&Operation> = served.filter(|op| !is_waiting(op.invoked)).collect();
        if served.len() > 1 {
            let has = |value: &String| words(values).any(|word| word == value.as_bytes());
            served.retain(|op| op.values.iter().all(has));
        }
        if let [op] = served[..] { Some(op.invoked) } else { None }
    }

    /// The operation whose argument is the only small number among these values.
    fn by_number(&mut self, values: &[u8]) -> Option<Time> {
        let mut numbers = words(values).filter(|word| is_small_number(word));
        let number = numbers.next().filter(|first| numbers.all(|other| other == *first))?;
        let Owner::Number(op, uses @ ..MAX_USES) = self.owners.get_mut(number)? else {
            return None;
        };
        *uses += 1;
        Some(*op)
    }

    /// Of the open operations whose key the call has, the one that fits best, and then has the highest `rank`.
    fn by_key<R: Ord>(
        &mut self,
        point: &Point,
        values: &[u8],
        is_waiting: impl Fn(Time) -> bool,
        rank: impl Fn(&Operation) -> R,
    ) -> Attribution {
        if self.open.is_empty() {
            return Attribution::default();
        }
        let all: Vec<&[u8]> = words_and_ends(values).collect();
        let has =
            |text: &String| !text.is_empty() && words(text.as_bytes()).all(|it| all.contains(&it));
        let open = self.open.values().filter(|op| op.key.as_ref().is_some_and(has));
        let open: Vec<&Operation> = open.collect();
        let kinds = self.kinds.get(point);
        let best = open.iter().max_by_key(|op| {
            let is_usual = kinds.is_some_and(|kinds| kinds.contains(&op.kind));
            let equal = op.values.iter().filter(|value| has(value)).count();
            (is_usual, !is_waiting(op.invoked), equal, rank(op))
        });
        let ops = Vec::from_iter(best.map(|op| op.invoked));
        if let ([op], 1) = (&ops[..], open.len()) {
            self.learn(point, *op);
        }
        Attribution { is_guess: !ops.is_empty(), ops }
    }

    fn learn(&mut self, point: &Point, op: Time) {
        let Some(Operation { kind, .. }) = self.open.get(&op) else { return };
        if !self.kinds.get(point).is_some_and(|kinds| kinds.contains(kind)) {
            self.kinds.entry(point.clone()).or_default().insert(kind.clone());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn operation(invoked: u64, kind: &str, key: &str, values: &[&str]) -> Operation {
        let values = values.iter().map(ToString::to_string).collect();
        let (kind, key) = (kind.to_owned(), Some(key.to_owned()));
        Operation {
            invoked: Time(invoked),
            node: Some(NodeId(1)),
            is_read: kind == "get",
            kind,
            key,
            values,
            key_seed: None,
        }
    }

    #[test]
    fn only_unique_values_are_evidence() {
        let mut all = Operations::default();
        let mut found = |operation: Option<Operation>, name: &str, values: &str| {
            operation.into_iter().for_each(|operation| all.begin(operation));
            let found = all.of_request(
                (NodeId(2), &Point::request("a", "b", name)),
                values.as_bytes(),
                |_| false,
            );
            (found.ops.iter().map(|op| op.0).collect::<Vec<_>>(), found.is_guess)
        };
        let (exact, guess) = (|op| (vec![op], false), |op| (vec![op], true));
        assert_eq!(found(Some(operation(1, "get", "k0", &[])), "GET", "price:k0"), guess(1));
        let put = operation(2, "put", "k0", &["op-7", "57", "user-1"]);
        assert_eq!(found(Some(put), "SET", "job-op-7 0af7651916cd43dd8448"), exact(2));
        assert_eq!(found(None, "ACK", "00-0af7651916cd43dd8448"), guess(2));
        assert_eq!(found(None, "GET", "price:k0"), guess(1));
        let other = operation(3, "put", "k1", &["op-77", "user-1"]);
        assert_eq!(found(Some(other), "SET", "user-1 57 op-777"), (vec![], false));
    }

    #[test]
    fn a_job_with_a_small_number_is_followed_by_its_id() {
        let (mut all, point) = (Operations::default(), Point::request("a", "b", "LPUSH"));
        let mut found = |job: Option<u64>, caller, values: &str| {
            job.into_iter()
                .for_each(|job| all.begin(operation(job, "add", "k0", &[&job.to_string()])));
            let found = all.of_request((NodeId(caller), &point), values.as_bytes(), |_| false);
            assert_eq!(found.is_guess, !found.ops.is_empty());
            found.ops.iter().map(|op| op.0).collect::<Vec<_>>()
        };
        assert_eq!(found(Some(7), 1, "aaaaaaaaaaaaaaa1 sender0000000000"), [7]);
        assert_eq!(found(Some(18), 1, "bbbbbbbbbbbbbbb1 (18,) sender0000000000"), [18]);
        assert_eq!(found(None, 2, "aaaaaaaaaaaaaaa1 sender0000000000"), [7]);
        assert!(found(None, 2, "done 18 60").is_empty());
        assert_eq!((0..20).filter(|_| found(None, 2, "done 18") == [18]).count(), 8);
    }

    #[test]
    fn equal_operations_get_the_calls_of_clients_in_order_and_keep_their_ids() {
        let (mut all, point) = (Operations::default(), Point::request("clients", "db", "INCR"));
        all.begin(operation(0, "get", "k0", &["5"]));
        [1, 2].into_iter().for_each(|invoked| all.begin(operation(invoked, "add", "k0", &["5"])));
        let mut found = |called: &[u64], values: &str| {
            let has_called = |op: Time| called.contains(&op.0);
            all.of_client_request((&point, true), values.as_bytes(), |_| false, has_called).ops
        };
        assert_eq!(found(&[], "k0 5 aaaaaaaaaaaaaaa1"), [Time(1)]);
        assert_eq!(found(&[1], "k0 5 bbbbbbbbbbbbbbb1"), [Time(2)]);
        assert_eq!(found(&[1, 2], "k0 5 bbbbbbbbbbbbbbb1"), [Time(2)]);
        assert_eq!(found(&[1, 2], "HELLO"), []);
    }

    #[test]
    fn an_id_links_calls_after_its_operation_has_ended() {
        let (mut all, point) = (Operations::default(), Point::request("a", "b", "POST /charge"));
        for (invoked, id) in [(1, "s0-5"), (2, "s0-50")] {
            all.identify(id, Time(invoked));
            all.begin(operation(invoked, "start", id, &[]));
            all.end(Time(invoked));
        }
        all.begin(operation(3, "get", "s0-5", &[]));
        for (values, op) in [("/s0-5/charge", 1), ("gid=s0-5x", 1), ("order-s0-50-2", 2)] {
            let found = all.of_request((NodeId(2), &point), values.as_bytes(), |_| false);
            assert_eq!(found, Attribution { ops: vec![Time(op)], is_guess: false }, "{values}");
        }
        assert_eq!(all.of_reply(b"s0-51"), Attribution::default());
    }

    #[test]
    fn keys_leave_names() {
        let mut all = Operations::default();
        all.begin(operation(1, "get", "alice", &[]));
        assert_eq!(all.without_keys("GET /users/alice/cart".to_owned()), "GET /users/#/cart");
    }
}

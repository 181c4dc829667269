//! Explanations are claims about a whole history. Tests describe each kind of explanation by a
//! template and a predicate, and evaluate that predicate on the history.

mod accounts;
mod lists;
mod logs;
mod queues;
mod replicas;
mod tokens;

use danso_vocab::{Anomaly, Finding, History, Op, OpId, Status, Value};

pub use accounts::{BANKS, FORKS, SETS};
pub use lists::LISTS;
pub use logs::LOGS;
pub use queues::QUEUES;
pub use replicas::REPLICAS;
pub use tokens::TOKENS;

/// A kind of explanation.
pub struct Claim {
    /// Its text, with a name in braces for each variable part.
    pub words: &'static str,
    /// Whether an explanation of this kind is true.
    pub holds: fn(&Said<'_>) -> bool,
}

/// An explanation of an anomaly in a history.
pub struct Said<'t> {
    /// The history that it is about.
    pub history: &'t History,
    /// The anomaly.
    pub anomaly: &'t Anomaly,
    parts: Vec<(&'static str, &'t str)>,
}

/// Asserts that every explanation of a finding matches one of these kinds, and is true.
pub fn hold(claims: &[Claim], history: &History, finding: &Finding) {
    for anomaly in &finding.anomalies {
        let text = &anomaly.because;
        let said =
            |claim: &Claim| Some(Said { history, anomaly, parts: parts(claim.words, text)? });
        let found = claims.iter().find_map(|claim| Some((claim, said(claim)?)));
        let Some((claim, said)) = found else { panic!("no template for `{text}`") };
        assert!(
            (claim.holds)(&said),
            "`{text}` is false ({})\n{}",
            claim.words,
            crate::testing::show(history)
        );
    }
}

/// The text of each variable part if the explanation matches the template; the shortest match of
/// each.
fn parts<'t>(words: &'static str, text: &'t str) -> Option<Vec<(&'static str, &'t str)>> {
    let Some((before, rest)) = words.split_once('{') else {
        return (words == text).then(Vec::new);
    };
    let text = text.strip_prefix(before)?;
    let (name, rest) = rest.split_once('}').expect("a name ends with a brace");
    let next = rest.split('{').next().unwrap_or_default();
    let mut ends: Vec<usize> = match next {
        "" => vec![text.len()],
        next => text.match_indices(next).map(|(at, _)| at).collect(),
    };
    if next.is_empty() && !rest.is_empty() {
        // Two variable parts in a row: the first may have any length.
        ends = (0..=text.len()).filter(|at| text.is_char_boundary(*at)).collect();
    }
    ends.into_iter().find_map(|end| {
        let mut found = parts(rest, &text[end..])?;
        found.push((name, &text[..end]));
        Some(found)
    })
}

impl<'t> Said<'t> {
    /// The text of the part with this name.
    pub fn text(&self, name: &str) -> &'t str {
        let part = self.parts.iter().find(|(known, _)| *known == name);
        part.unwrap_or_else(|| panic!("no part `{name}`")).1
    }

    /// The number with this name in the template.
    pub fn int(&self, name: &str) -> i64 {
        let text = self.text(name);
        text.parse().unwrap_or_else(|_| panic!("`{text}` is not a number"))
    }

    /// The operations named in this part: `#4, #8`, or `T4` for a transaction.
    pub fn ids(&self, name: &str) -> Vec<Op<'t>> {
        let ids = self.text(name).split(|c: char| !c.is_ascii_digit() && c != '#' && c != 'T');
        let ids = ids.filter_map(|id| id.strip_prefix(['#', 'T'])?.parse().ok());
        ids.map(|id| self.history.op(OpId(id)).expect("an operation of the history")).collect()
    }

    /// The operation with this name in the template.
    pub fn op(&self, name: &str) -> Op<'t> {
        self.ids(name)[0]
    }

    /// An operation that the anomaly lists.
    pub fn shown(&self, place: usize) -> Op<'t> {
        self.history.op(self.anomaly.ops[place]).expect("an operation of the history")
    }

    /// The operations of the object with the anomaly.
    pub fn ops(&self) -> impl Iterator<Item = Op<'t>> {
        let key = self.anomaly.key.clone();
        self.history.ops().filter(move |op| op.key().as_deref() == key.as_ref())
    }

    /// The operations with this name and argument.
    pub fn of<'s>(&'s self, f: &'s str, arg: &'s str) -> impl Iterator<Item = Op<'t>> + 's {
        self.ops().filter(move |op| op.f() == f && op.arg().to_string() == arg)
    }

    /// The values of a list as an explanation words it, without the
    /// omitted ones.
    pub fn listed(&self, name: &str) -> Vec<String> {
        let text = self.text(name).split(" and ").next().unwrap_or_default();
        let all = text.split_whitespace().flat_map(|word| match word.split_once("..") {
            Some((from, to)) => {
                let (from, to): (i64, i64) = (from.parse().unwrap(), to.parse().unwrap());
                (from..=to).map(|n| n.to_string()).collect()
            }
            None => vec![word.to_owned()],
        });
        all.collect()
    }
}

/// The elements of a list as text.
pub fn elements(list: &Value) -> Vec<String> {
    list.list().unwrap_or_default().iter().map(Value::to_string).collect()
}

/// Whether an operation may have happened.
pub fn lives(op: &Op<'_>) -> bool {
    op.status() != Status::Fail
}

/// Whether `a` ended before `b` began.
pub fn precedes(a: &Op<'_>, b: &Op<'_>) -> bool {
    a.res_rank() < b.inv_rank()
}

#[test]
fn templates_are_matched_whole() {
    let words = "{p}'s read{of} ({read}) shows {value}, but not {rest}";
    let found = parts(words, "p1's read (#4) shows 7, but not 8").unwrap();
    assert_eq!(found, [("rest", "8"), ("value", "7"), ("read", "#4"), ("of", ""), ("p", "p1")]);
    assert!(parts(words, "p1's read (#4) shows 7").is_none());
    assert!(parts("a {b} c", "a b c d").is_none());
}

//! Operations in a few words, with the parts of their values that an anomaly is about.

use std::collections::{BTreeMap, BTreeSet};

use danso_record::{Anomaly, Evidence, inert};
use danso_vocab::evidence::Mark;
use danso_vocab::{History, Op, OpId, Status, Value};

/// The characters of a value, and the elements of a long list that are shown.
const MAX_VALUE: usize = 80;
const MAX_ELEMENTS: usize = 3;

/// An acknowledged append that a later transaction does not read, nor any after it.
pub(super) struct LostAppend {
    append: OpId,
    read: OpId,
    key: Value,
    value: Value,
    /// Whether another read lacks it too. A single one may only be stale.
    pub(super) is_confirmed: bool,
}

impl LostAppend {
    /// An anomaly that contains this loss, reduced to the append and the read.
    pub(super) fn reduce(&self, anomaly: &Anomaly) -> Anomaly {
        let LostAppend { append, read, key, value, .. } = self;
        let marks = [Mark::wrong(*read, format!("lacks {value}")), Mark::related(*append, "")];
        let mut evidence = anomaly.evidence.clone();
        evidence.retain(|it| !matches!(it, Evidence::Mark(_)));
        evidence.extend(marks.map(Evidence::Mark));
        Anomaly {
            key: Some(key.clone()),
            ops: vec![*read, *append],
            because: format!(
                "T{} read key {key} without {value}, which T{} had appended and committed before it began",
                read.0, append.0
            ),
            evidence,
            figure: None,
            ..anomaly.clone()
        }
    }
}

/// The name, key and value of each micro-operation of a transaction.
pub(super) fn micro_ops(op: Op<'_>) -> Vec<(String, Value, Value)> {
    let all = op.ret().filter(|it| it.list().is_some()).unwrap_or_else(|| op.arg());
    let part = |part: &Value| match part.list()? {
        [name, key, value, ..] => Some((name.str()?.to_owned(), key.clone(), value.clone())),
        _ => None,
    };
    all.list().filter(|_| op.f() == "txn").unwrap_or_default().iter().filter_map(part).collect()
}

/// The lost append among the transactions of an anomaly, if there is one.
pub(super) fn lost_append(history: &History, anomaly: &Anomaly) -> Option<LostAppend> {
    // The number of later transactions that are searched. In a longer history nothing is claimed.
    const MAX_LATER: usize = 20_000;
    let ops =
        || anomaly.ops.iter().take(8).filter_map(|id| history.op(*id)).filter(|op| op.is_ok());
    let shows = |op: Op<'_>, key: &Value, value: &Value| {
        let read = micro_ops(op).into_iter().find(|(name, own, _)| name == "r" && own == key)?;
        Some(read.2.list().unwrap_or_default().contains(value))
    };
    let appends = ops().flat_map(|op| micro_ops(op).into_iter().map(move |it| (op, it)));
    let mut missed = appends
        .filter(|(_, (name, key, _))| {
            name == "append" && anomaly.key.as_ref().is_none_or(|it| it == key)
        })
        .filter_map(|(append, (_, key, value))| {
            let read = ops().find(|it| {
                append.res_rank() < it.inv_rank() && shows(*it, &key, &value) == Some(false)
            })?;
            Some((
                read,
                LostAppend {
                    append: append.id(),
                    read: read.id(),
                    key,
                    value,
                    is_confirmed: false,
                },
            ))
        });
    let (read, lost) = missed.next()?;
    let later = || history.ops().filter(|op| op.is_ok() && op.res_rank() > read.inv_rank());
    let mut reads = later()
        .filter(|op| op.id() != read.id())
        .filter_map(|op| shows(op, &lost.key, &lost.value));
    let next = reads.next();
    let is_lost = later().nth(MAX_LATER).is_none() && next != Some(true) && !reads.any(|has| has);
    is_lost.then_some(LostAppend { is_confirmed: next.is_some(), ..lost })
}

/// The keys that several of these transactions use.
fn shared_keys(ops: &[Op<'_>]) -> BTreeSet<Value> {
    let mut users = BTreeMap::<Value, BTreeSet<OpId>>::new();
    for op in ops {
        micro_ops(*op)
            .into_iter()
            .for_each(|(_, key, _)| _ = users.entry(key).or_default().insert(op.id()));
    }
    users.into_iter().filter(|(_, ops)| ops.len() > 1).map(|(key, _)| key).collect()
}

/// The first elements in which two transactions read the same list differently.
pub(super) fn first_difference(a: Op<'_>, b: Op<'_>, key: Option<&Value>) -> Option<[Value; 2]> {
    let [a, b] = [a, b].map(|op| {
        let mut reads = micro_ops(op).into_iter().rev();
        reads.find(|(name, own, _)| name == "r" && Some(own) == key).map(|(.., list)| list)
    });
    let (a, b) = a.as_ref()?.list()?.iter().zip(b.as_ref()?.list()?).find(|(a, b)| a != b)?;
    Some([a.clone(), b.clone()])
}

/// The first entries in which two lists of maps differ, such as the blocks of two chains.
fn first_other_entries(a: Op<'_>, b: Op<'_>) -> Option<[Value; 2]> {
    let (a, b) = (a.ret()?, b.ret()?);
    let (a, b) = a.list()?.iter().zip(b.list()?).find(|(a, b)| a != b)?;
    a.map().map(|_| [a.clone(), b.clone()])
}

/// The words of a label as values, without counts.
fn named_values(label: &str) -> Vec<Value> {
    let words = Vec::from_iter(label.split(' ').map(|word| word.trim_matches(['"', ','])));
    let named = (0..words.len()).filter(|at| words.get(at + 1) != Some(&"times"));
    named
        .map(|at| words[at].parse::<i64>().map_or_else(|_| words[at].into(), Value::from))
        .collect()
}

/// The keys and the elements that the operations of an anomaly are about.
#[derive(Default)]
pub(super) struct Focus {
    keys: BTreeSet<Value>,
    elements: BTreeSet<Value>,
    /// Whether labels say what matters in the results.
    has_labels: bool,
    /// Whether a label has the only part of the result that matters.
    omits_result: bool,
}

impl Focus {
    pub(super) fn new(anomaly: &Anomaly, ops: &[Op<'_>], has_labels: bool) -> Focus {
        let key = anomaly.key.as_ref();
        let keys = key.map_or_else(|| shared_keys(ops), |key| BTreeSet::from([key.clone()]));
        let mut elements: BTreeSet<_> = ops.iter().map(|op| op.arg().into_owned()).collect();
        let parts = ops.iter().flat_map(|op| micro_ops(*op));
        elements.extend(
            parts
                .filter(|(name, key, _)| name != "r" && keys.contains(key))
                .map(|(.., value)| value),
        );
        elements.extend(
            ops.windows(2).filter_map(|two| first_difference(two[0], two[1], key)).flatten(),
        );
        elements
            .extend(ops.windows(2).filter_map(|two| first_other_entries(two[0], two[1])).flatten());
        elements.extend(anomaly.marks().flat_map(|mark| named_values(&mark.label)));
        Focus { keys, elements, has_labels, omits_result: false }
    }

    pub(super) fn without_result() -> Focus {
        Focus { omits_result: true, ..Focus::default() }
    }

    /// Of a long list, the elements in focus and the last ones.
    fn words(&self, value: &Value) -> String {
        if let Some(map) = value.map().filter(|_| self.has_labels) {
            // Beside the list that a label is about, a text is only an identifier.
            let has_list = map.values().any(|it| it.list().is_some());
            let is_shown =
                |it: &Value| !has_list || it.str().is_none() || self.elements.contains(it);
            let mut entries: Vec<_> = map
                .iter()
                .filter(|(_, it)| is_shown(it))
                .take(MAX_VALUE)
                .map(|(name, it)| format!("{}: {}", inert::brief(name, MAX_VALUE), self.words(it)))
                .collect();
            entries.extend((entries.len() < map.len()).then(|| "…".to_owned()));
            let all = Some(entries.join(", ")).filter(|all| all.len() <= MAX_VALUE);
            return format!("{{{}}}", all.as_deref().unwrap_or("…"));
        }
        let Some(all) = value.list().filter(|all| all.len() > 2 * MAX_ELEMENTS) else {
            return inert::brief(value, MAX_VALUE);
        };
        let mut kept: BTreeSet<_> = (0..all.len())
            .filter(|at| self.elements.contains(&all[*at]))
            .take(2 * MAX_ELEMENTS)
            .collect();
        kept.extend(all.len() - MAX_ELEMENTS.saturating_sub(kept.len()).max(1)..all.len());
        let words = kept.iter().map(|at| {
            let gap = if *at == 0 || kept.contains(&(at - 1)) { "" } else { "… " };
            format!("{gap}{}", inert::brief(&all[*at], MAX_VALUE / 2))
        });
        format!("[{}]", words.collect::<Vec<_>>().join(" "))
    }
}

/// `write k3 1807 → ok`. Of a transaction, only what concerns the keys in focus, if anything does.
pub(super) fn words(op: Op<'_>, focus: &Focus) -> String {
    let (keys, value) = (&focus.keys, |value: &Value| focus.words(value));
    let reason = op.reason().map_or("no answer".to_owned(), |it| inert::brief(it, 160));
    let mut parts = micro_ops(op);
    let outcome = match (op.status(), op.ret()) {
        (Status::Ok, Some(result))
            if parts.is_empty() && (!result.is_nil() || op.arg().is_nil()) =>
        {
            value(&result)
        }
        (Status::Ok, _) => "ok".to_owned(),
        (Status::Fail, _) => format!("failed ({reason})"),
        (Status::Info, _) => format!("outcome unknown ({reason})"),
    };
    if parts.is_empty() {
        let arg = Some(op.arg()).filter(|it| !it.is_nil()).map(|it| format!(" {}", value(&it)));
        let arg = arg.unwrap_or_default();
        let given = match op.key() {
            // A number alone would look like a further argument.
            Some(key) if key.int().is_some() => format!("{arg} on key {key}"),
            Some(key) => format!(" {}{arg}", value(&key)),
            None => arg,
        };
        let call = format!("{}{given}", inert::brief(op.f(), 40));
        return if focus.omits_result { call } else { format!("{call} → {outcome}") };
    }
    if parts.iter().any(|(_, key, _)| keys.contains(key)) {
        parts.retain(|(_, key, _)| keys.contains(key));
    }
    parts.dedup();
    let part =
        |(name, key, own): &(String, Value, Value)| match (name.as_str(), value(key), value(own)) {
            ("r", key, _) if !op.is_ok() => format!("read key {key}"),
            ("r", key, own) => format!("read key {key} as {own}"),
            ("w", key, own) => format!("write {own} to key {key}"),
            ("append", key, own) => format!("append {own} to key {key}"),
            (name, key, own) => format!("{} {key} {own}", inert::brief(name, 20)),
        };
    format!(
        "T{}: {} → {outcome}",
        op.id().0,
        inert::brief(parts.iter().map(part).collect::<Vec<_>>().join(", "), 200)
    )
}

/// Whether a label is about a part of the result of this operation, as in `read.todos[3] is absent`.
pub(super) fn begins_with_path(label: &str, op: Op<'_>) -> bool {
    label.split(['.', '[', ' ']).next() == Some(op.f())
}

/// `#12`, or `T12` for a transaction.
pub(super) fn name(op: Op<'_>) -> String {
    if micro_ops(op).is_empty() { op.id().to_string() } else { format!("T{}", op.id().0) }
}

//! Histories that are valid whatever the system did, because only operations succeeded that are always
//! possible and whose results the model ignores.

use std::collections::BTreeSet;

use danso_record::stat::COMPARED;
use danso_vocab::{
    Call, Checker, Event, Finding, History, Limits, Op, Outcome, Process, Time, Verdict,
};

/// Marks the findings of those built-in `checkers` that have compared nothing.
pub fn mark_built_in(history: &History, checkers: &[Box<dyn Checker>], findings: &mut [Finding]) {
    for (checker, finding) in checkers.iter().zip(findings) {
        let mut kinds = BTreeSet::new();
        let mut ops = history.ops().filter(|op| op.is_ok() && kinds.insert(op.f_id())).peekable();
        if finding.verdict == Verdict::Valid
            && ops.peek().is_some()
            && ops.all(|op| is_ignored(op, &**checker))
        {
            finding.stats.insert(COMPARED.into(), 0);
        }
    }
}

/// Whether two processes may make this call in a row, with a result that nothing explains.
fn is_ignored(op: Op<'_>, checker: &dyn Checker) -> bool {
    let (arg, key) = (op.arg().into_owned(), op.key().map(std::borrow::Cow::into_owned));
    if op.ret().is_some_and(|result| !result.is_nil() && *result != arg) {
        return false;
    }
    let call = Call { f: op.f().to_owned().into(), key, arg };
    let events = [Process(0), Process(1)].into_iter().flat_map(|process| {
        let outcome = Outcome::Ok(format!("no result of {process}").into());
        [
            Event::Invoke { process, node: None, call: call.clone() },
            Event::Complete { process, outcome },
        ]
    });
    let history =
        History::from_events((1..).map(Time).zip(events)).expect("complete calls are well formed");
    checker.check(&history, &Limits::default()).verdict == Verdict::Valid
}

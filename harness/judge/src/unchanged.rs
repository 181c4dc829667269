//! A system that ignores every write is eventually consistent if some order ends with a deletion. So
//! some read must show a change.

use danso_record::Finding;
use danso_record::stat::ONLY_INITIAL_STATE;
use danso_vocab::{Op, Value, Verdict};

use crate::case::Case;

pub(crate) const NAME: &str = "reads";

/// `others` are the findings of the checkers.
pub(crate) fn judge(case: Case<'_>, others: &[Finding]) -> Option<Finding> {
    let plan = case.plan?;
    let is_read = |op: &Op<'_>| case.ops.iter().any(|kind| kind.reads && kind.f == op.f());
    let succeeded = || case.history.ops().filter(|op| op.is_ok());
    let is_unchanged = others.iter().any(|finding| finding.stats.contains_key(ONLY_INITIAL_STATE))
        || crate::plan::end_of_run(plan).converges
            && succeeded().filter(is_read).all(|op| is_initial(&op.ret().unwrap_or_default()));
    if !is_unchanged || others.iter().any(|finding| finding.verdict != Verdict::Valid) {
        return None;
    }
    let reads = succeeded().filter(is_read).count();
    let writes = succeeded().count() - reads;
    let reason = format!(
        "all {reads} reads show the initial state, although {writes} writes were acknowledged: either \
         the system ignores them, or load.time must be longer than its lag"
    );
    (reads > 0 && writes > 0).then(|| Finding::unknown(NAME, reason))
}

/// Whether a built-in model answers this before any write.
fn is_initial(result: &Value) -> bool {
    matches!(result, Value::Nil | Value::Bool(false) | Value::Int(0))
        || result.list().is_some_and(<[Value]>::is_empty)
        || result.map().is_some_and(|entries| entries.is_empty())
}

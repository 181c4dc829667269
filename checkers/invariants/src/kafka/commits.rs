//! Committed offsets.

use danso_checkers_common::finding::FindingBuilder;
use danso_checkers_common::limits::CheckError;
use danso_vocab::sort::SortByU32;
use danso_vocab::{History, Status};
use rustc_hash::FxHashMap;

use super::logs::Logs;
use super::{malformed, offsets, report};

/// A client that starts at a listed offset must not miss a message: there must be none between the
/// greatest offset that any client had tried to commit by then and the listed one. So a server may
/// list the committed offset or the next one to read, and 0, or nothing, for a log without a
/// commit.
///
/// # Errors
/// If an operation has another form.
pub(super) fn judge(
    history: &History,
    logs: &Logs<'_>,
    builder: &mut FindingBuilder,
) -> Result<(), CheckError> {
    // The attempted commits of each key: their rank, and the greatest offset up to then.
    let mut tried = FxHashMap::<String, Vec<(u32, i64)>>::default();
    let commits = history.ops().filter(|op| op.f() == "commit-offsets");
    let mut commits: Vec<_> = commits.filter(|op| op.status() != Status::Fail).collect();
    commits.sort_by_u32(|op| op.inv_rank());
    for op in commits {
        let arg = op.arg();
        for (key, offset) in offsets(&arg).ok_or_else(|| malformed(op))? {
            let all = tried.entry(key.to_owned()).or_default();
            let greatest = all.last().map_or(offset, |(_, greatest)| offset.max(*greatest));
            all.push((op.inv_rank(), greatest));
        }
    }
    for op in history.ops().filter(|op| op.f() == "list-committed-offsets" && op.is_ok()) {
        let answer = op.ret().ok_or_else(|| malformed(op))?;
        for (key, listed) in offsets(&answer).ok_or_else(|| malformed(op))? {
            let before = tried.get(key).map_or(&[][..], Vec::as_slice);
            let count = before.partition_point(|(rank, _)| *rank < op.res_rank());
            let greatest = count.checked_sub(1).map(|last| before[last].1);
            let next = greatest.map_or(0, |greatest| greatest.saturating_add(1)).max(0);
            let log = logs.all.get(key).filter(|_| next < listed);
            let Some((missed, (_, by))) =
                log.and_then(|log| log.offsets.known.range(next..listed).next())
            else {
                continue;
            };
            report(builder, "invented-commit", key, [op, *by], || {
                let greatest = match greatest {
                    Some(greatest) => format!("no client had committed more than {greatest}"),
                    None => "no client had committed any".to_owned(),
                };
                format!(
                    "offset {listed} of log {key} is listed as committed ({}), but {greatest}: a client that starts there misses the message at offset {missed} ({})",
                    op.id(),
                    by.id()
                )
            });
        }
    }
    Ok(())
}

//! The finding on the `[[check]]`s of a run.

use std::time::Duration;

use danso_engine::cluster::inspect::notes::{CheckResult, DamagedNote, Recorded};
use danso_engine::run::late::{AGREEING_ROUNDS, Ending, Wait};
use danso_vocab::{Anomaly, History, Value};

use super::{anomaly, finding, listed};
use crate::late;
use crate::names::CHECK_VIOLATED;
use crate::subject::Judged;

pub(super) const NAME: &str = "checks";

pub(super) fn judge(
    history: &History,
    tables: &[Value],
    deadline: Duration,
) -> Result<Judged, DamagedNote> {
    let results = CheckResult::all(history)?;
    let (mut anomalies, mut gaps, mut held) = (Vec::new(), Vec::new(), Vec::new());
    let mut facts = Vec::new();
    for (position, table) in tables.iter().enumerate() {
        let name = danso_adapters::check::name(table, position);
        let Some((_, node, result)) = results.iter().find(|(.., r)| r.check == position) else {
            gaps.push(format!("the check `{name}` never ran"));
            continue;
        };
        let CheckResult { holds, why, output, errors, .. } = result;
        let wait = Wait::new(Some(position), deadline, AGREEING_ROUNDS).recorded(history)?;
        let waited = danso_adapters::check::repeats(table)
            .then(|| late::described(&wait, &format!("the check `{name}`")));
        let is_decided = matches!(wait.ending(), Ending::Complete | Ending::Stalled);
        match holds {
            Some(_) if waited.is_some() && !is_decided => gaps.extend(waited),
            Some(true) => {
                facts.extend(wait.first_lacking().and(waited));
                held.push(name);
            }
            None if result.is_pending => gaps.push(match waited {
                Some(_) if is_decided => {
                    format!("the check `{name}` is undecided while work is pending")
                }
                Some(waited) => waited,
                None => {
                    format!("the check `{name}` is undecided: {why}; set repeat = true to wait")
                }
            }),
            None => gaps.push(format!("the check `{name}` could not run: {why}")),
            Some(false) => {
                let on = node.map(|node| format!(" on {node}")).unwrap_or_default();
                let source = ["run", "sql"].into_iter().find_map(|key| {
                    let words: Vec<_> = table.get(key)?.str()?.split_whitespace().collect();
                    Some(format!("{key}: {}", words.join(" ")))
                });
                let (ops, key) = danso_reports::calls::named_operations(history, output);
                let label = if node.is_some() { "row" } else { "stdout" };
                let output = output.iter().map(|line| format!("{label}: {line}"));
                let errors = errors.iter().map(|line| format!("stderr: {line}"));
                let explain = source.into_iter().chain(output).chain(errors).collect();
                let mut because = format!("the check `{name}` is violated{on}: {why}");
                because.extend(waited.map(|_| {
                    format!(
                        "; it showed no progress at the end of expect.deadline = {deadline:?} (raise \
                         that if the system needs longer)"
                    )
                }));
                let found = Anomaly { ops, key, ..anomaly(CHECK_VIOLATED, because, explain) };
                anomalies.push((Some(name), found));
            }
        }
    }
    let fact = match held.len() {
        1 => format!("the check {} holds", listed(&held)),
        _ => format!("the checks {} hold", listed(&held)),
    };
    facts.insert(0, fact);
    let finding = finding(NAME, anomalies, gaps, facts);
    Ok(finding.stat("checks", tables.len() as u64).stat("held", held.len() as u64))
}

//! The finding on the `[[check]]`s of a run.

use std::time::Duration;

use danso_record::anomaly::CHECK_VIOLATED;
use danso_record::notes::inspection::CheckResult;
use danso_record::notes::late::{AGREEING_ROUNDS, Ending, Wait};
use danso_record::notes::{DamagedNote, Recorded};
use danso_record::planned::{check_name, check_repeats};
use danso_record::{Anomaly, Evidence};
use danso_vocab::evidence::Source;
use danso_vocab::words::seconds;
use danso_vocab::{History, Value};

use super::listed;
use crate::examined::Examined;
use crate::late;
use crate::onset::Onset;

pub(crate) const NAME: &str = "checks";

pub(super) fn judge(
    history: &History,
    tables: &[Value],
    deadline: Duration,
) -> Result<Examined, DamagedNote> {
    let results = CheckResult::latest(CheckResult::all(history)?);
    let (mut anomalies, mut gaps, mut held) = (Vec::new(), Vec::new(), Vec::new());
    let mut facts = Vec::new();
    for (position, table) in tables.iter().enumerate() {
        let name = check_name(table, position);
        let Some((_, node, result)) = results.iter().find(|(.., r)| r.check == position) else {
            gaps.push(format!("the check `{name}` never ran"));
            continue;
        };
        let CheckResult { holds, why, output, errors, .. } = result;
        let wait = Wait::new(Some(position), deadline, AGREEING_ROUNDS).recorded(history)?;
        let waited =
            check_repeats(table).then(|| late::described(&wait, &format!("the check `{name}`")));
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
                let (ops, key) = crate::calls::named_operations(history, output);
                let stream = if node.is_some() { Source::Row } else { Source::Stdout };
                let mut evidence = Vec::from_iter(source.map(Evidence::Text));
                evidence.extend(stream.lines(output));
                evidence.extend(Source::Stderr.lines(errors));
                let mut because = format!("the check `{name}` is violated{on}: {why}");
                if waited.is_some() {
                    let onset = Onset::of_check(history, position);
                    because += &format!("; {}", course_of_violation(&wait, onset));
                }
                anomalies.push(Anomaly {
                    ops,
                    key,
                    subject: Some(name),
                    is_output_cut: result.lacks_output(),
                    ..Anomaly::new(CHECK_VIOLATED, because).with_all(evidence)
                });
            }
        }
    }
    let fact = match held.len() {
        1 => format!("the check {} holds", listed(&held)),
        _ => format!("the checks {} hold", listed(&held)),
    };
    facts.insert(0, fact);
    let finding = Examined::new(NAME, anomalies, gaps, &facts);
    Ok(finding.stat("checks", tables.len() as u64).stat("held", held.len() as u64))
}

/// What the rounds of a check show about its violation. More time can only help if the check has never
/// held, does not report pending work separately, and has not only become worse.
fn course_of_violation(wait: &Wait, onset: Option<Onset>) -> String {
    if let Some(onset) = onset {
        let first = seconds(onset.first_violated.since_start());
        return format!("{}, and was violated from {first} on", onset.earlier_result());
    }
    let setting = format!("expect.deadline = {:?}", wait.deadline);
    let whole = wait.rounds.iter().filter(|round| round.whole);
    let distances = Vec::from_iter(whole.map(|round| round.backlog.missing));
    if distances.is_sorted() && distances.first() < distances.last() {
        return format!("it only became worse during {setting}");
    }
    format!("it showed no progress at the end of {setting} (raise that if this may only be late)")
}

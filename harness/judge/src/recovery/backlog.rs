//! Work that a check reports as pending, and that no longer moves.

use danso_record::Anomaly;
use danso_record::anomaly::NO_RECOVERY;
use danso_record::notes::Recorded;
use danso_record::notes::inspection::CheckResult;
use danso_record::notes::late::{AGREEING_ROUNDS, Ending, Wait};
use danso_record::planned::check_name;
use danso_vocab::Plan;
use danso_vocab::evidence::Source;

use super::{Accusation, Reservation};
use crate::case::Case;

/// The checks whose pending work no longer changes. Their own finding reports damaged notes.
pub(super) fn accusations(case: Case<'_>, plan: &Plan) -> Vec<Accusation> {
    let rules = plan.rules;
    let stalled = |result: CheckResult| {
        let wait = Wait::new(Some(result.check), rules.deadline, AGREEING_ROUNDS);
        let wait =
            wait.recorded(case.history).ok().filter(|wait| wait.ending() == Ending::Stalled)?;
        let name = check_name(plan.inspection.checks.get(result.check)?, result.check);
        let (last, changed) = (wait.rounds.last()?, wait.last_progress().or(wait.first_lacking())?);
        let because = format!(
            "the pending work of the check `{name}` no longer moves: {} left at expect.deadline = {:?}, \
             and no change for {:.1} s (raise it if the system has a longer timer, such as a lease)",
            last.backlog.missing,
            rules.deadline,
            last.after().saturating_sub(changed.after()).as_secs_f64()
        );
        let (ops, key) = crate::calls::named_operations(case.history, &result.output);
        let anomaly = Anomaly {
            ops,
            key,
            is_output_cut: result.lacks_output(),
            ..Anomaly::new(NO_RECOVERY, because).with_all(Source::Stdout.lines(&result.output))
        };
        let reservation = (last == changed).then_some(Reservation::ReportedOnce);
        Some(Accusation { anomaly, reservation })
    };
    let results = CheckResult::all(case.history).into_iter().flatten().map(|(.., result)| result);
    results.filter(|result| result.is_pending).filter_map(stalled).collect()
}

//! The properties that a checker or the run has left unchecked. Each is a finding that is `unknown`,
//! unless the test waives it.

use danso_record::actions::{self, FailedActions};
use danso_record::judgement::{Cause, Doubt};
use danso_record::notes::{DamagedNote, Recorded};
use danso_record::{Finding, unchecked};
use danso_vocab::{Property, Unchecked, Verdict};

use crate::case::Case;
use crate::panics;
use crate::ruling::Ruling;

/// The name of the rule.
pub(crate) const RULE: &str = "properties";

/// Whether a finding is that of such a property.
pub(crate) fn is_unchecked(finding: &Finding) -> bool {
    finding.checker.parse::<Property>().is_ok()
}

/// Applies the rule.
pub(crate) fn judge(case: Case<'_>, ruling: &mut Ruling) {
    let mut all = Vec::new();
    for finding in &mut ruling.findings {
        all.append(&mut finding.unchecked);
    }
    match of_run(case) {
        Ok(more) => all.extend(more),
        Err(damaged) => {
            let doubt = Doubt::new(RULE, Cause::Evidence, damaged.to_string());
            add(RULE, doubt, ruling);
        }
    }
    if case.plan.is_none() {
        // A file has what happened. Only a test could have made sagas abort, or leases expire.
        all.retain(|it| !matches!(it.property, Property::Compensation | Property::LeaseExpiry));
    }
    all.sort_by(|a, b| {
        (a.property, &a.reason, &a.subject).cmp(&(b.property, &b.reason, &b.subject))
    });
    all.dedup();
    let (waived, open): (Vec<_>, Vec<_>) =
        all.into_iter().partition(|it| case.waivers().any(|waiver| waiver.covers(it)));
    ruling.waived = waived;
    for alike in open.chunk_by(|a, b| a.property == b.property) {
        let (property, reason) =
            (alike[0].property, unchecked::with_waivers(alike, case.plan.is_some()));
        add(property.name(), Doubt::new(RULE, cause(property), reason), ruling);
    }
}

/// Adds a doubt, and its finding unless an anomaly has decided the verdict.
fn add(name: &'static str, mut doubt: Doubt, ruling: &mut Ruling) {
    if ruling.verdict() != Verdict::Invalid {
        ruling.findings.push(Finding::unknown(name, &doubt.reason));
        doubt.findings.push(name.into());
    }
    ruling.doubts.push(doubt);
}

fn of_run(case: Case<'_>) -> Result<Vec<Unchecked>, DamagedNote> {
    let Some(plan) = case.plan else { return Ok(Vec::new()) };
    let noted = Unchecked::all(case.history)?.into_iter().map(|(.., unchecked)| unchecked);
    let reports: Vec<_> = case.faults.iter().map(|fault| fault.report.clone()).collect();
    let mut failed = FailedActions::default();
    failed.count(plan, &reports);
    Ok(noted
        .chain(actions::unchecked(&failed.errors()))
        .chain(panics::unexplained(case)?)
        .collect())
}

/// How a hunt treats a run that has not checked this.
fn cause(property: Property) -> Cause {
    match property {
        // A result that may be wrong was passed over.
        Property::OrphanCompensations
        | Property::FailedAttempts
        | Property::SagaAmounts
        | Property::LostEdits
        | Property::VaryingFields
        | Property::RepeatedCalls
        | Property::OutsideData => Cause::Evidence,
        Property::Panics => Cause::System,
        // Another run may check it.
        Property::SagaOrder
        | Property::Compensation
        | Property::LeaseExpiry
        | Property::UnseenEffects
        | Property::LeaderFaults => Cause::Test,
        Property::Durability | Property::Actions | Property::CrashPoints | Property::Calls => {
            Cause::Missed
        }
    }
}

#[cfg(test)]
mod tests {
    use danso_record::judgement::PropertyStatus::{Held, NotChecked, Violated, Waived};
    use danso_record::{Anomaly, Judgement};
    use danso_vocab::{Event, Note};

    use super::*;
    use crate::tests::{checked_as, good, plan};

    fn judged(events: Vec<Event>, checked: Finding, waivers: &[&str]) -> Judgement {
        let mut plan = plan(Vec::new());
        plan.inspection.waivers = waivers.iter().map(|text| text.parse().unwrap()).collect();
        checked_as(events, &plan, checked)
    }

    fn without_order(finding: Finding) -> Finding {
        Finding { unchecked: vec![Property::SagaOrder.unchecked("no times")], ..finding }
    }

    #[test]
    fn what_was_not_checked_is_unknown_until_it_is_waived() {
        let statuses = |judgement: &Judgement| {
            Vec::from_iter(judgement.properties().into_iter().map(|it| it.status))
        };
        let checked = without_order(Finding::valid("saga", "fine"));
        let open = judged(good(), checked.clone(), &["panics"]);
        assert_eq!(
            (open.verdict, statuses(&open)),
            (Verdict::Unknown, vec![Held, Held, NotChecked])
        );
        assert_eq!(
            open.reason,
            "no times; to do without this check, add waive = [\"saga-order\"] to [expect]"
        );

        let waived = judged(good(), checked, &["saga-order"]);
        assert_eq!((waived.verdict, statuses(&waived)), (Verdict::Valid, vec![Held, Held, Waived]));
        assert!(waived.reason.ends_with("; waived: saga-order"), "{}", waived.reason);

        let anomaly = Anomaly::new("wrong-step-order", "reversed");
        let violated =
            judged(good(), without_order(Finding::invalid("saga", vec![anomaly])), &["saga-order"]);
        assert_eq!((violated.verdict, statuses(&violated)[0]), (Verdict::Invalid, Violated));
        let empty =
            judged(good(), without_order(Finding::unknown("saga", "no saga")), &["saga-order"]);
        assert_eq!(empty.verdict, Verdict::Unknown);
    }

    #[test]
    fn each_file_needs_its_waiver_and_a_damaged_note_has_none() {
        let with = |notes: &[Note], waivers| {
            let mut events = good();
            events.splice(1..1, notes.iter().cloned().map(Event::Note));
            judged(events, Finding::valid("set", "fine"), waivers)
        };
        let files = ["/srv/app.log", "/srv/app.db"]
            .map(|file| Property::OutsideData.unchecked("why").of(file).note());
        let one = with(&files, &["outside-data: *.log"]);
        assert!(
            one.verdict == Verdict::Unknown && one.reason.contains("[\"outside-data: app.db\"]"),
            "{}",
            one.reason
        );
        assert_eq!(with(&files, &["outside-data: app.*"]).verdict, Verdict::Valid);
        assert_eq!(with(&[Note::new("unchecked", 7)], &["panics"]).verdict, Verdict::Unknown);
    }

    #[test]
    fn the_manual_has_every_property_with_its_cause() {
        let page = danso_testing::root().join("docs/guarantees/verdicts.md");
        let page = std::fs::read_to_string(page).unwrap();
        let rows = page.lines().skip_while(|line| !line.starts_with("| property |")).skip(2);
        let rows = rows.map_while(|row| {
            let cells: Vec<_> = row.strip_prefix('|')?.split('|').map(str::trim).collect();
            Some((cells[0].trim_matches('`'), cells[3].to_owned()))
        });
        let own =
            Property::ALL.iter().map(|it| (it.name(), format!("{:?}", cause(*it)).to_lowercase()));
        assert_eq!(Vec::from_iter(rows), Vec::from_iter(own));
    }
}

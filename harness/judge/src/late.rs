//! Whether what the final reads lack is lost or only late, and what came late. Checkers judge the
//! last round of reads; the notes of the rounds show whether the system was still catching up.

use danso_checkers::eventual::documents;
use danso_checkers::late::{MISSING, OVERDUE, PERMANENT};
use danso_record::anomaly::STILL_OPEN;
use danso_record::notes::Phase;
use danso_record::notes::late::{Ending, Wait};
use danso_record::{Anomaly, Evidence, Finding, Timeline, inert};
use danso_vocab::evidence::Mark;
use danso_vocab::words::{counted, joined, seconds};
use danso_vocab::{History, Plan, Verdict};

use crate::alternation::Alternation;
use crate::case::Case;
use crate::plan::{closing, table_of};

/// The name of the finding.
pub(crate) const NAME: &str = "late effects";
/// The words before and after the size of a backlog.
const EFFECTS: (&str, &str) = ("", "update");

/// The findings that were not valid when the load of a run was about to resume: those of the first such
/// look at the system that has any. `check` has the checkers to which later operations can matter.
pub fn earlier_looks(
    history: &History,
    plan: &Plan,
    check: impl Fn(&History) -> Vec<Finding>,
) -> Vec<Finding> {
    for index in Timeline::new(history).resumptions {
        let part = history.until(index);
        let mut findings = check(&part);
        judge_look(Case::new(&part, &Timeline::new(&part), plan), &mut findings);
        findings.retain(|finding| finding.verdict != Verdict::Valid);
        if !findings.is_empty() {
            return findings;
        }
    }
    Vec::new()
}

/// Judges the last look. What an earlier one has found stays, unless the last has found worse.
pub(crate) fn judge(case: Case<'_>, findings: &mut Vec<Finding>) {
    judge_look(case, findings);
    for earlier in case.earlier {
        match findings.iter_mut().find(|last| last.checker == earlier.checker) {
            Some(last) if last.verdict <= earlier.verdict => last.clone_from(earlier),
            Some(_) => {}
            None => findings.push(earlier.clone()),
        }
    }
}

/// Qualifies the findings of the checkers, and adds one if something came late or may still come.
fn judge_look(case: Case<'_>, findings: &mut Vec<Finding>) {
    let Some(plan) = case.plan else { return };
    mark_open_sagas(findings);
    let wait = match closing::rounds(plan).map(|wait| wait.recorded(case.history)).transpose() {
        Ok(wait) => wait,
        Err(damaged) => return findings.push(Finding::unknown(NAME, damaged.to_string())),
    };
    let Some(wait) = wait else { return name_bound(plan, findings) };
    findings.extend(sample(&wait));
    if closing::wait(plan).is_none() {
        return judge_bounded(case, plan, &wait, findings);
    }
    let has_ended = case.timeline.phase(Phase::End).is_some();
    let is_interrupted = case.timeline.interrupted.is_some();
    // A program's own workload may have the name of a bundled one.
    if wait.rounds.is_empty() && has_ended && !is_interrupted {
        return;
    }
    // A model that is a program cannot count effects.
    let is_program = plan.workload.params.get("model").is_some_and(|model| model.map().is_some());
    let unit = if is_program { ("updates of ", "key") } else { EFFECTS };
    let (ending, words) = (wait.ending(), in_units(&wait, "the final reads", unit));
    let mut is_explained = false;
    for finding in lacking(findings).filter(|_| ending != Ending::Complete) {
        is_explained = true;
        if ending != Ending::Early && explain_alternations(case, &wait, finding) {
            let words =
                format!("the replicas still differed after expect.deadline = {:?}", wait.deadline);
            annotate(finding, &words);
            continue;
        }
        let is_proven = |anomaly: &Anomaly| has_recent_reads(anomaly, case, &wait);
        let is_lost = ending == Ending::Stalled && finding.anomalies.iter().any(is_proven);
        if is_lost || stat(finding, PERMANENT) > 0 {
            // A document may also have too much, or only differ.
            let still_wrong = format!(
                "the final reads were still wrong after expect.deadline = {:?}",
                wait.deadline
            );
            annotate(
                finding,
                if finding.checker == documents::NAME { &still_wrong } else { &words },
            );
            continue;
        }
        finding.retract(match ending {
            Ending::Stalled => format!("{words}, but the nodes that lack them no longer answered"),
            _ => format!("{words}; so far, {}", finding.reason),
        });
    }
    let own = match ending {
        Ending::Complete => wait.first_lacking().map(|_| Finding::valid(NAME, words)),
        Ending::Stalled => None,
        _ if is_explained || wait.rounds.is_empty() => None,
        _ => Some(Finding::unknown(NAME, words)),
    };
    let late = wait.rounds.iter().map(|round| round.backlog.missing).max().unwrap_or(0);
    findings.extend(own.map(|own| own.stat("rounds", wait.rounds.len() as u64).stat("late", late)));
}

/// Lets a hunt tell sagas that may still end from those that ended wrongly.
fn mark_open_sagas(findings: &mut [Finding]) {
    let overdue = findings.iter_mut().filter(|finding| stat(finding, OVERDUE) > 0);
    for anomaly in overdue.flat_map(|finding| &mut finding.anomalies) {
        anomaly.subject = Some(STILL_OPEN.to_owned());
    }
}

/// Says so if only a sample of the keys has confirmed the final state.
fn sample(wait: &Wait) -> Option<Finding> {
    let reads = wait.rounds.last()?.reads.filter(|reads| reads.keys < reads.all_keys)?;
    let reason = format!(
        "{} reads of each key confirmed the final state only for a sample of {} of {} keys",
        wait.agreeing_reads(),
        reads.keys,
        reads.all_keys
    );
    (wait.ending() == Ending::Complete).then(|| Finding::valid(NAME, reason))
}

/// Judges a run whose test bounds the delay, so that further rounds have only confirmed the first.
fn judge_bounded(case: Case<'_>, plan: &Plan, wait: &Wait, findings: &mut Vec<Finding>) {
    for finding in lacking(findings) {
        explain_alternations(case, wait, finding);
    }
    name_bound(plan, findings);
    if wait.rounds.len() > 1 && wait.ending() == Ending::Unconfirmed {
        findings.push(Finding::unknown(NAME, described(wait, "the final reads")));
    }
}

/// Explains the divergences of keys that alternate through one node. Returns whether the key of some
/// anomaly has done so until the deadline, which does not count as progress.
fn explain_alternations(case: Case<'_>, wait: &Wait, finding: &mut Finding) -> bool {
    let Some(closing) = case.timeline.phase(Phase::Closing).filter(|_| wait.confirms()) else {
        return false;
    };
    let (mut has_lasted, had_reason) =
        (false, finding.anomalies.first().map(|it| it.because.clone()));
    for anomaly in &mut finding.anomalies {
        let Some(found) = Alternation::find(case.history, anomaly, closing) else { continue };
        has_lasted |= found.lasts_beyond(closing + wait.last_third());
        if anomaly.name == "divergence" {
            explain_alternation(anomaly, &found);
        }
    }
    if let Some((former, first)) = had_reason.zip(finding.anomalies.first()) {
        finding.reason = finding.reason.replacen(&former, &first.because, 1);
    }
    has_lasted
}

fn explain_alternation(anomaly: &mut Anomaly, found: &Alternation<'_>) {
    let reads @ [first, between, last] = found.reads;
    let [one, other] = [first, between].map(|op| inert::brief(op.ret().unwrap_or_default(), 60));
    let key = anomaly.key.as_ref().map_or("the state".to_owned(), |key| inert::brief(key, 60));
    let nodes =
        if found.nodes.is_empty() { "the clients".to_owned() } else { joined(&found.nodes, "and") };
    anomaly.because = format!(
        "{key} alternates between {one} and {other} ({}, {}, {}), so the replicas behind {nodes} differ",
        first.id(),
        between.id(),
        last.id()
    );
    anomaly.ops = reads.iter().rev().map(|op| op.id()).collect();
    anomaly.evidence = vec![
        Mark::related(between.id(), "another result").into(),
        Mark::wrong(last.id(), "the first result again").into(),
        Evidence::Text(
            "several replicas answer through one node, so it is unknown which one is wrong"
                .to_owned(),
        ),
    ];
}

fn stat(finding: &Finding, name: &str) -> u64 {
    finding.stats.get(name).copied().unwrap_or(0)
}

/// The invalid findings whose last reads lack something.
fn lacking(findings: &mut [Finding]) -> impl Iterator<Item = &mut Finding> {
    findings.iter_mut().filter(|it| it.verdict == Verdict::Invalid && stat(it, MISSING) > 0)
}

fn annotate(finding: &mut Finding, words: &str) {
    finding.reason += &format!("; {words}");
    if stat(finding, PERMANENT) == 0 {
        finding
            .anomalies
            .iter_mut()
            .for_each(|anomaly| anomaly.evidence.push(Evidence::Text(words.to_owned())));
    }
}

/// Names the parameter with which the test has limited the delay.
fn name_bound(plan: &Plan, findings: &mut [Finding]) {
    let (name, params) = (&plan.workload.name, &plan.workload.params);
    let Some((bound, time)) = closing::given_bound(plan) else { return };
    let Some(value) = params.get(bound) else { return };
    let table = table_of(name).unwrap_or("params");
    let millis = time.as_millis();
    let words = format!("the test limits the wait to {millis} ms with {table}.{bound} = {value}");
    lacking(findings).for_each(|finding| annotate(finding, &words));
}

/// Whether an anomaly rests on reads from the end of the wait. The last answer of a node that then
/// stopped answering proves no loss.
fn has_recent_reads(anomaly: &Anomaly, case: Case<'_>, wait: &Wait) -> bool {
    let closing = case.timeline.phase(Phase::Closing);
    let is_partial = wait.rounds.last().is_some_and(|last| !last.whole);
    let Some(from) = closing.filter(|_| is_partial) else { return true };
    let ops = anomaly.ops.iter().filter_map(|id| case.history.op(*id));
    let recent = ops.filter(|op| op.inv_time() >= from + wait.last_third()).count();
    recent >= if anomaly.name == "divergence" { 2 } else { 1 }
}

/// How the wait for `subject` ended, in words.
pub(crate) fn described(wait: &Wait, subject: &str) -> String {
    in_units(wait, subject, EFFECTS)
}

fn in_units(wait: &Wait, subject: &str, (prefix, unit): (&str, &str)) -> String {
    let setting = format!("expect.deadline = {:?}", wait.deadline);
    let first = wait.first_lacking().map(|round| round.backlog.clone()).unwrap_or_default();
    let last = wait.rounds.last().cloned().unwrap_or_default();
    let effects = |count: u64| format!("{prefix}{}", counted(count, unit));
    let (before, left) = (first.missing, effects(last.backlog.missing));
    match (wait.ending(), wait.last_progress()) {
        (Ending::Complete, _) => {
            let after = seconds(wait.agreeing().first().unwrap_or(&last).after());
            let late = effects(before);
            format!("{subject} waited {after} for {late} that came late")
        }
        (Ending::Unconfirmed, _) if last.whole => {
            format!("the rounds of {subject} did not agree within {setting}")
        }
        (Ending::Unconfirmed, _) => format!("the last round of {subject} did not finish"),
        (Ending::Early, _) => {
            format!("what {subject} lacked may only be late: the run ended before {setting}")
        }
        (Ending::Shrinking, _) if before == last.backlog.missing => format!(
            "the system was still catching up after {setting}: {subject} lacked {left}, and kept \
             changing; raise expect.deadline"
        ),
        (Ending::Shrinking, _) => format!(
            "the system was still catching up after {setting}: {subject} lacked {left}, and \
             {before} at first; raise expect.deadline"
        ),
        (Ending::Stalled, Some(progress)) => format!(
            "after {setting}, {subject} still did not reflect {left} ({before} at first), and had \
             not improved since the first {} of that wait",
            seconds(progress.after())
        ),
        (Ending::Stalled, None) => {
            format!("after {setting}, {subject} still did not reflect {left}")
        }
    }
}

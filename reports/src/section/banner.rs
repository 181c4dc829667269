//! The banner: the verdict, the reason, and the evidence.

use danso_record::explanation::Explanation;
use danso_record::judgement::Expectation;
use danso_record::notes::FailedRehearsal;
use danso_record::{AnomalyCount, Judgement, Record, inert};
use danso_vocab::results::FaultReport;
use danso_vocab::words::{counted, number};
use danso_vocab::{Verdict, warning};
use maud::{Html, html};
use strum::IntoStaticStr;

use crate::checklist::{self, Checklist};
use crate::counts::op_stats;
use crate::fault_count::{self, FaultCount};
use crate::label::percent;
use crate::link;

/// The maximum number of warnings that are shown.
const MAX_WARNINGS: usize = 10;
/// The most kinds of faults that are named.
const MAX_KINDS: usize = 6;

/// The state in the banner: the verdict, unless the run was interrupted too early for a meaningful
/// one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub(crate) enum BannerState {
    Valid,
    Invalid,
    Unknown,
    Interrupted,
}

impl BannerState {
    /// A violation counts even if the run did not end; any other verdict of an interrupted run is
    /// incomplete.
    /// A failed rehearsal ends a run early, but with a result.
    pub(crate) fn from_record(record: &Record<'_>) -> BannerState {
        match BannerState::from_judgement(record.judgement) {
            BannerState::Interrupted if FailedRehearsal::from_history(record.history).is_some() => {
                BannerState::Unknown
            }
            state => state,
        }
    }

    fn from_judgement(judgement: &Judgement) -> BannerState {
        match (judgement.verdict, &judgement.interrupted) {
            (Verdict::Invalid, _) => BannerState::Invalid,
            (_, Some(_)) => BannerState::Interrupted,
            (Verdict::Unknown, None) => BannerState::Unknown,
            (Verdict::Valid, None) => BannerState::Valid,
        }
    }

    pub(crate) fn word(self) -> &'static str {
        self.into()
    }

    /// Outline and symbol: the state is recognizable without its colour.
    fn shapes(self) -> (&'static str, &'static str) {
        match self {
            BannerState::Valid => ("M24 2a22 22 0 1 0 0 44a22 22 0 0 0 0-44z", "M14 25l7 7 13-15"),
            BannerState::Invalid => {
                ("M15 2h18l13 13v18L33 46H15L2 33V15z", "M16 16l16 16M32 16L16 32")
            }
            BannerState::Unknown => (
                "M24 1l23 23-23 23L1 24z",
                "M18 19.5a6 6 0 1 1 8.5 5.4q-2.5 1.2-2.5 4.1M24 34.4v.2",
            ),
            BannerState::Interrupted => (
                "M8 3h32a5 5 0 0 1 5 5v32a5 5 0 0 1-5 5H8a5 5 0 0 1-5-5V8a5 5 0 0 1 5-5z",
                "M18 15v18M30 15v18",
            ),
        }
    }

    fn colour(self) -> &'static str {
        match self {
            BannerState::Valid => "067652",
            BannerState::Invalid => "c92a2a",
            BannerState::Unknown => "b35900",
            BannerState::Interrupted => "495f77",
        }
    }

    fn sign(self) -> Html {
        let (outline, sign) = self.shapes();
        html! {
            svg .sign viewBox="0 0 48 48" width="72" height="72" aria-hidden="true" {
                path .outline d=(outline) {}
                path .stroke d=(sign) {}
            }
        }
    }

    /// The icon for the browser's tab.
    pub(crate) fn favicon(self) -> String {
        let (outline, sign) = self.shapes();
        let colour = self.colour();
        format!(
            "data:image/svg+xml,%3Csvg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 48 48'%3E\
             %3Cpath d='{outline}' fill='%23{colour}'/%3E%3Cpath d='{sign}' fill='none' \
             stroke='white' stroke-width='5' stroke-linecap='round'/%3E%3C/svg%3E"
        )
    }
}

/// The head of the page.
pub(crate) fn render(record: &Record<'_>, explanation: Option<&Explanation>) -> Html {
    let judgement = record.judgement;
    let state = BannerState::from_record(record);
    let checklist = Checklist::from_record(record);
    let headline = match (explanation, &checklist) {
        (Some(explanation), _) => Some(&*explanation.headline),
        (None, Some(checklist)) => Some(&*checklist.sentence),
        (None, None) => (record.history.is_empty() && state == BannerState::Unknown)
            .then_some("Nothing was tested."),
    };
    html! {
        header .banner.(state.word()).explained[explanation.is_some()].listed[checklist.is_some()] {
            div .verdict {
                (state.sign())
                div {
                    p .title { (inert::clip(record.title, 200)) }
                    div .headline {
                        h1 { (state.word()) }
                        @if let Some(headline) = headline { p .qualifier { (headline) } }
                    }
                    @match &checklist {
                        Some(checklist) => (properties(record, checklist)),
                        None => p .reason { (link::prose(record, &reason(judgement, state))) },
                    }
                    @if let Some(note) = note(record, state) { p .note { (note) } }
                    @if let Some(release) = judgement.other_release() { (stored_by(&release)) }
                    @for warning in warning::all(record.history).iter().take(MAX_WARNINGS) {
                        p .warning { "Warning: " (inert::clip(warning, 1200)) }
                    }
                    @if let Some((met, words)) = expected(record) {
                        p .expected.unmet[!met] {
                            span aria-hidden="true" { (if met { "✓ " } else { "✗ " }) }
                            (words)
                        }
                    }
                }
            }
            dl .facts {
                @for (name, value, more) in facts(record) {
                    div { dt { (name) } dd { (value) @if !more.is_empty() { small { (more) } } } }
                }
            }
            @if !judgement.reproduce.is_empty() {
                div .again {
                    span #again { "Reproduce" }
                    pre tabindex="0" aria-labelledby="again" {
                        code #again-command { (inert::line(&judgement.reproduce)) }
                    }
                    // The page's script makes it visible.
                    button type="button" data-copy="#again-command" hidden { "Copy" }
                }
            }
        }
    }
}

/// The note on a verdict that another release gave.
pub(crate) fn stored_by(release: &str) -> Html {
    html! {
        p .note {
            "This is the stored verdict of danso " (release) ". "
            code { "danso check" } " judges the run by today's rules."
        }
    }
}

fn properties(record: &Record<'_>, checklist: &Checklist) -> Html {
    html! {
        ul .reason.properties aria-label="What was checked" {
            @for property in &checklist.properties {
                li class=[property.verdict.map(Verdict::word)] {
                    b {
                        @match property.verdict {
                            Some(verdict) => span role="img" aria-label=(verdict.word()) { (checklist::sign(verdict)) },
                            None => span {},
                        }
                        " " (property.name)
                    }
                    " " span { (link::prose(record, &property.text())) }
                }
            }
        }
    }
}

fn reason(judgement: &Judgement, state: BannerState) -> String {
    match (&judgement.interrupted, state) {
        (Some(why), BannerState::Interrupted) if why.is_empty() => {
            "The run was interrupted.".to_owned()
        }
        (Some(why), BannerState::Interrupted) => {
            format!("The run was interrupted: {}", inert::clip(why, 600))
        }
        _ if judgement.reason.is_empty() => "No reason was recorded.".to_owned(),
        _ => inert::clip(judgement.shown_reason(), 1200),
    }
}

/// Information that prevents a misreading of the verdict.
fn note(record: &Record<'_>, state: BannerState) -> Option<String> {
    let judgement = record.judgement;
    if state == BannerState::Interrupted {
        let judged = format!("The history up to that point is {}", judgement.verdict);
        return Some(match judgement.reason.is_empty() {
            true => format!("{judged}."),
            false => format!("{judged}: {}", inert::clip(&judgement.reason, 600)),
        });
    }
    // The reason of an unknown run has its interruption.
    if let Some(why) = &judgement.interrupted
        && state == BannerState::Invalid
    {
        return Some(format!("The run was also interrupted: {}", inert::clip(why, 600)));
    }
    None
}

/// The plan's expectation, if it is relevant, and whether it was met. The run has recorded the
/// comparison; without that record only the verdict is compared.
fn expected(record: &Record<'_>) -> Option<(bool, String)> {
    let expect = &record.plan?.expect;
    if let Some(recorded) = &record.judgement.expectation {
        let met = matches!(recorded, Expectation::Met(_));
        return Some((met, format!("Expected {}", inert::clip(recorded, 300))));
    }
    let anomalies = expect.anomalies.join(" or ");
    let with = match anomalies.as_str() {
        "" => String::new(),
        names => format!(", with {}", inert::clip(names, 80)),
    };
    let met = expect.verdict == record.judgement.verdict;
    (expect.verdict != Verdict::Valid)
        .then(|| (met, format!("The plan expected {}{with}.", expect.verdict)))
}

/// The facts: name, value, and a small additional text.
fn facts(record: &Record<'_>) -> Vec<(&'static str, String, String)> {
    let mut facts = Vec::new();
    let (_, all) = op_stats(record);
    let total = all.counts.total();
    let share = match total {
        0 => String::new(),
        _ => format!(" {} ok", percent(all.counts.ok, total)),
    };
    if let Some(plan) = record.plan {
        let nodes = format!(" {}", counted(plan.target.nodes(), "node"));
        facts.push(("Target", inert::clip(plan.system(), 80), nodes));
        let workers = format!(" {}", counted(plan.load.workers(), "client"));
        facts.push(("Workload", inert::clip(&plan.workload.name, 80), workers));
    }
    facts.push(("Operations", number(total), share));
    let skipped =
        crate::skipped::with_advice(record).map(|words| format!(" {words}")).unwrap_or_default();
    facts.push(("Duration", format!("{:.1} s", record.history.end().secs()), skipped));
    let faults = &record.judgement.faults;
    let unchecked = faults.iter().filter(|fault| record.is_unchecked(fault)).count();
    let applied = faults.iter().filter(|fault| fault.is_only_applied()).count();
    let effective = faults.iter().filter(|fault| fault.took_effect()).count() - unchecked - applied;
    let count = FaultCount { all: faults.len(), effective, applied };
    let seen = match faults.len() {
        0 => String::new(),
        _ if unchecked > 0 => {
            format!(" {}{}, {unchecked} not checked", kinds(faults), count.suffix())
        }
        n if n == effective => format!(" {}, all took effect", kinds(faults)),
        _ => format!(" {}{}", kinds(faults), count.suffix()),
    };
    if record.plan.is_some() || !faults.is_empty() {
        facts.push(("Faults", number(faults.len() as u64), seen));
    }
    let anomalies = AnomalyCount::from_judgement(record.judgement);
    if anomalies.shown > 0 {
        facts.push(("Anomalies", number(anomalies.shown), anomalies.suffix()));
    }
    if let Some(seed) = record.judgement.seed.or(record.plan.map(|plan| plan.seed)) {
        facts.push(("Seed", seed.to_string(), String::new()));
    }
    facts
}

/// The kinds of faults, each once.
fn kinds(faults: &[FaultReport]) -> String {
    let mut words = fault_count::kinds(faults);
    if words.len() > MAX_KINDS {
        let more = words.split_off(MAX_KINDS).len();
        words.push(format!("{more} more"));
    }
    words.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_violation_outlives_an_interruption() {
        let of = |verdict, interrupted: Option<&str>| {
            BannerState::from_judgement(&Judgement {
                verdict,
                interrupted: interrupted.map(str::to_owned),
                ..Judgement::default()
            })
        };
        assert_eq!(of(Verdict::Invalid, Some("^C")), BannerState::Invalid);
        assert_eq!(of(Verdict::Valid, Some("^C")), BannerState::Interrupted);
        assert_eq!(of(Verdict::Unknown, None), BannerState::Unknown);
        assert!(!BannerState::Valid.favicon().contains(['<', '"', '#']));
    }
}

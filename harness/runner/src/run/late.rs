//! What the engine needs to wait for late effects. It knows no checkers, so they run here, on the
//! history that has been written so far.

use std::sync::Arc;

use danso_checkers::late::{MISSING, PERMANENT, STATES, stat};
use danso_engine::record::run_dir::RunDir;
use danso_engine::run::{Generators, LateEffects};
use danso_record::notes::late::Backlog;
use danso_vocab::{Finding, Verdict};

use crate::check::budget::Budget;
use crate::check::load::{self, LoadOptions};
use crate::check::{checkers, program};
use crate::common::observer::Silent;
use crate::plan::parts::Parts;

/// The number of characters of a finding that the history keeps.
const MAX_EXAMPLE_CHARS: usize = 300;

/// `None` if the closing operations run only once. `again` has those of the later rounds.
pub(super) fn effects(
    parts: &Parts,
    again: Option<Generators>,
    run_dir: &RunDir,
    budget: &Budget,
) -> Option<LateEffects> {
    let wait = parts.rounds.clone()?;
    let all = program::measuring_checkers(&parts.workload, &parts.params);
    let (folder, mut budget) = (run_dir.root().to_owned(), budget.clone());
    budget.observer = &Silent;
    let measure = move || {
        let budget = budget.started();
        let loaded = load::load_within(&folder, &LoadOptions::default(), &budget);
        let loaded = loaded.map_err(|error| format!("{error:#}"))?;
        if let Some(results) = loaded.judgement_if_unread() {
            return Err(results.reason);
        }
        let (findings, _) = checkers::check(&loaded.history, &all, &budget);
        match findings.iter().find(|finding| finding.verdict == Verdict::Unknown) {
            Some(stopped) if budget.time_left().is_zero() => Err(stopped.reason.clone()),
            _ => Ok(backlog(&findings)),
        }
    };
    Some(LateEffects {
        again,
        measure: Arc::new(measure),
        pause: parts.repetition.map(|it| it.pause).unwrap_or_default(),
        wait,
        watches: !parts.watch_time.is_zero(),
    })
}

fn backlog(findings: &[Finding]) -> Backlog {
    let lacking = findings.iter().find(|finding| stat(finding, MISSING) > 0);
    lacking.map_or_else(Backlog::default, |finding| {
        // The reason also counts anomalies, which late effects are not.
        let sentence = finding.anomalies.first().map_or(&finding.reason, |first| &first.because);
        let mut example: String = sentence.chars().take(MAX_EXAMPLE_CHARS).collect();
        example.extend((example.len() < sentence.len()).then_some('…'));
        Backlog {
            missing: stat(finding, MISSING),
            states: stat(finding, STATES),
            is_invalid: stat(finding, PERMANENT) > 0,
            is_pending: false,
            example,
        }
    })
}

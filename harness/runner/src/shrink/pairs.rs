//! The tests of the pairs of operations that have an anomaly in a run.

use std::collections::BTreeSet;
use std::path::Path;

use danso_judge::plan::pairs;
use danso_vocab::Plan;

use super::regression::{RegressionTest, Shown};
use crate::common::error::usage;
use crate::common::observer::Observer;
use crate::run::stored;

/// Writes a test of each pair that has one of the `wanted` anomalies. If there are several, the names of
/// their operations are added to that of `test`.
pub(super) fn write_pairs(
    run: &Path,
    plan: &Plan,
    wanted: &BTreeSet<String>,
    base: Option<&Path>,
    test: &Path,
    observer: &dyn Observer,
) -> anyhow::Result<()> {
    let (_, judgement) = stored::judged(run)?;
    let all: Vec<_> = judgement
        .explanations
        .iter()
        .filter(|it| wanted.contains(&it.name))
        .filter_map(|it| Some((it, judgement.anomalies().nth(it.anomaly)?.pair.clone()?)))
        .collect();
    if all.is_empty() {
        return Err(usage(format!(
            "{}: its anomaly names no trial; `danso hunt` finds the pair",
            run.display()
        )));
    }
    let of_run = Shown::new(plan, &judgement);
    for (explanation, pair) in &all {
        let suffix = if all.len() == 1 { String::new() } else { format!("-{}", pair.join("-")) };
        let plan = pairs::only(plan, std::slice::from_ref(pair), pairs::REGRESSION_TIMES);
        // This rejects names that the workload does not have.
        crate::plan::parts::stored_workload(&plan)?;
        let file = format!("{}{suffix}.toml", test.with_extension("").display());
        let heading = [
            format!("{}: {}.", explanation.name, explanation.because),
            explanation.headline.clone(),
        ];
        let mut shown = of_run.clone();
        shown.symptoms.retain(|symptom| symptom.name == explanation.name);
        RegressionTest { wanted, shown: &shown, base, heading: &heading }.write(
            plan,
            Path::new(&file),
            observer,
        )?;
    }
    Ok(())
}

//! The checks, log patterns and assertions of a test: from its file to its plan, and from its plan
//! to the [`Inspection`] of a run.

use std::time::Duration;

use danso_adapters::ConfigError;
use danso_engine::cluster::inspect::{Inspection, LogPattern};
use danso_engine::target::parts::TargetParts;
use danso_record::anomaly::{ASSERTION_VIOLATED, CHECK_VIOLATED, LOG_MATCHED, SANITIZER_REPORT};
use danso_record::notes::late::max_wait;
use danso_record::planned::check_repeats;
use danso_vocab::{Plan, Value};

/// The anomalies that an inspection can show.
pub(crate) const ANOMALIES: [&str; 4] =
    [CHECK_VIOLATED, LOG_MATCHED, SANITIZER_REPORT, ASSERTION_VIOLATED];

/// How long the checks of a plan may take together.
pub(crate) fn max_time(plan: &Plan) -> Duration {
    let checks = &plan.inspection.checks;
    let deadline = plan.rules.deadline;
    let time = |check: &Value| {
        let once = danso_adapters::check::timeout(check);
        if check_repeats(check) { max_wait(deadline, once) } else { once }
    };
    checks.iter().map(time).fold(Duration::ZERO, Duration::saturating_add)
}

/// What a run of this target inspects.
///
/// # Errors
/// If a setting is invalid, or does not fit the target.
pub fn build(plan: &Plan, target: &TargetParts) -> Result<Inspection, ConfigError> {
    let request = &plan.inspection;
    let unfit = |why: &str, key: &str| Err(ConfigError::new(why).at(key).at("expect"));
    if !request.logs_lack.is_empty() && !target.starts() && target.platform().is_none() {
        let why = "danso does not see the logs of a system that is already running: search them \
                   in a [[check]]";
        return unfit(why, "logs-lack");
    }
    if request.assertions && !target.starts() {
        let why = "danso reads assertions only of nodes that it starts: use a target of kind \
                   process or ssh, or read the file of the SDK in a [[check]]";
        return unfit(why, "assertions");
    }
    let pattern = |(i, text): (usize, &String)| {
        let at = |why| ConfigError::new(why).at(&i.to_string()).at("logs-lack").at("expect");
        LogPattern::new(text).map_err(at)
    };
    let logs_lack = request.logs_lack.iter().enumerate().map(pattern).collect::<Result<_, _>>()?;
    let mut settings = plan.target.options.clone();
    settings.extend(request.dir.clone().map(|dir| ("dir".to_owned(), Value::Str(dir))));
    let checks = danso_adapters::check::build(&request.checks, &settings, plan.target.nodes())?;
    Ok(Inspection { checks, logs_lack, assertions: request.assertions })
}

//! The share of operations that must succeed, where a test requires one.

use danso_record::anomaly::UNAVAILABLE;
use danso_record::planned::required_availability;
use danso_record::{Anomaly, Finding};
use danso_vocab::error_code::ErrorCode;
use danso_vocab::{History, Plan, Status};

pub(crate) const NAME: &str = "availability";
/// At most this many of the operations that did not succeed are shown.
const MAX_SHOWN: usize = 10;

/// Whether as many operations succeeded as `availability` requires; `None` if it is not set.
pub(crate) fn judge(history: &History, plan: &Plan) -> Option<Finding> {
    let wanted = required_availability(plan)?;
    let sent =
        |reason: Option<&str>| !reason.is_some_and(|it| ErrorCode::Unsupported.is_code_of(it));
    let (mut all, mut ok, mut others) = (0_u64, 0_u64, Vec::new());
    for op in history.ops().filter(|op| sent(op.reason())) {
        all += 1;
        if op.status() == Status::Ok {
            ok += 1;
        } else if others.len() < MAX_SHOWN {
            others.push(op.id());
        }
    }
    if all == 0 {
        return None;
    }
    let share = ok as f64 / all as f64;
    let reported = format!("{ok} of {all} operations succeeded");
    if share >= wanted {
        return Some(Finding::valid(NAME, reported));
    }
    let because = match wanted {
        1.0 => format!("{reported}, but all must"),
        _ => format!("{reported}, a share of {share:.4}, but {wanted} must"),
    };
    let anomaly = Anomaly { ops: others, ..Anomaly::new(UNAVAILABLE, because) };
    Some(Finding::invalid(NAME, vec![anomaly]))
}

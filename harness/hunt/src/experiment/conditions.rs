//! [`Conditions`]: what has happened in a run that not every system promises to tolerate.

use std::collections::BTreeSet;

use danso_engine::nemesis::is_at_first_start;
use danso_record::hunt::Condition;
use danso_record::notes::Injected;
use danso_runner::plan::spec::Exclusion;
use danso_vocab::{Fault, Plan, Value};

use crate::experiment::site::PointAction;

/// Each as the value of `hunt.exclude` that leaves it out.
pub(crate) type Conditions = BTreeSet<Exclusion>;

/// The argument of a power failure that chooses the disk model, and its values.
pub(crate) const MODEL: &str = "model";
pub(crate) const POSIX: &str = "posix";
const JOURNAL: &str = "journal";

/// The condition that a fault can bring about.
pub(crate) fn of_fault(fault: &Fault) -> Option<Exclusion> {
    match () {
        () if is_at_first_start(fault) => Some(Exclusion::FirstStart),
        () if fault.kind == PointAction::FailCall.kind() => Some(Exclusion::FailedCalls),
        () if fault.args.get("close") == Some(&PointAction::HalfOpen.word().into()) => {
            Some(Exclusion::HalfOpen)
        }
        () => (fault.args.get(MODEL) == Some(&POSIX.into())).then_some(Exclusion::Posix),
    }
}

/// The one that it did bring about, according to the note of its injection.
pub(crate) fn of_injection(fault: &Fault, injected: Injected<'_>) -> Option<Exclusion> {
    let needs_posix = || injected.crash_state().is_some_and(|state| state.needs_posix);
    of_fault(fault).filter(|condition| *condition != Exclusion::Posix || needs_posix())
}

/// Replaces the model `posix` by `journal`.
pub(crate) fn use_journal(fault: &mut Fault) {
    if let Value::Map(args) = &mut fault.args {
        args.entry(MODEL.to_owned()).and_modify(|model| *model = JOURNAL.into());
    }
}

/// The conditions as reports show them.
pub(crate) fn described(conditions: &Conditions) -> Vec<Condition> {
    let describe = |condition: &Exclusion| {
        let (exclude, what) = match condition {
            Exclusion::TornWrites => ("torn-writes", "torn or reordered writes"),
            Exclusion::Calls => ("calls", "a fault at a call between services"),
            Exclusion::Clients => ("clients", "a fault at the connection of a client"),
            Exclusion::Posix => ("posix", "a state that only the disk model posix allows"),
            Exclusion::FailedCalls => ("failed-calls", "a failed call or a short write"),
            Exclusion::FailedFsync => ("failed-fsync", "pages lost by a failed fsync"),
            Exclusion::HalfOpen => {
                ("half-open", "a half-open connection, which only a timeout or a keepalive detects")
            }
            Exclusion::FirstStart => {
                ("first-start", "a crash of the first start, or the loss of what it has not synced")
            }
        };
        Condition {
            exclude: exclude.to_owned(),
            what: what.to_owned(),
            remedy: format!("set hunt.exclude = [\"{exclude}\"]"),
        }
    };
    conditions.iter().map(describe).collect()
}

/// That the load of `raised` shows what the test's `own` does not.
pub(crate) fn more_clients(raised: &Plan, own: &Plan) -> Condition {
    let (more, usual) = (raised.load.workers(), own.load.workers());
    Condition {
        what: format!("{more} clients, not only the {usual} of the test"),
        exclude: String::new(),
        remedy: format!("add --processes {usual}"),
    }
}

//! [`Echo`]: every result equals its argument.

use danso_checkers_common::finding::{FindingBuilder, anomaly};
use danso_checkers_common::known::{Fit, KnownOps};
use danso_checkers_common::limits::{CheckError, poll_stop};
use danso_vocab::words::counted_as;
use danso_vocab::{Checker, Finding, History, Limits, Op};

/// `echo value -> value`. Anomaly: `wrong-echo`, a result that differs from its argument.
/// O(operations).
#[derive(Clone, Copy, Debug, Default)]
pub struct Echo;

impl Checker for Echo {
    fn name(&self) -> &'static str {
        "echo"
    }

    fn decides(&self) -> &'static str {
        "every answer repeats its request"
    }

    fn anomalies(&self) -> &'static [&'static str] {
        &["wrong-echo"]
    }

    fn check(&self, history: &History, limits: &Limits) -> Finding {
        let known = KnownOps { names: &["echo"], certain: self.anomalies(), before: &[] };
        let fit = |op: Op<'_>| if op.f() == "echo" { Fit::Known } else { Fit::other(op) };
        let unknown = |error: CheckError| Finding::unknown(self.name(), error);
        known.check(history, fit, || self.judge(history, limits).unwrap_or_else(unknown))
    }
}

impl Echo {
    fn judge(self, history: &History, limits: &Limits) -> Result<Finding, CheckError> {
        let mut builder = FindingBuilder::default();
        for (nth, op) in history.ops().enumerate() {
            poll_stop(nth, limits)?;
            if op.f() != "echo" || !op.is_ok() {
                continue;
            }
            builder.count("answers", 1);
            if op.ret().is_some_and(|ret| *ret == *op.arg()) {
                continue;
            }
            builder.anomaly("wrong-echo", || {
                let (arg, ret) = (op.arg(), op.ret().unwrap_or_default());
                let because = format!("{arg} was sent, but {ret} came back ({})", op.id());
                anomaly(None, [op], because)
            });
        }
        match builder.stat("answers") {
            0 => Err(CheckError::Input("no request was answered".to_owned())),
            n => Ok(builder.finish(self.name(), |_| {
                counted_as(n, "answer repeats its request", "answers repeat their requests")
            })),
        }
    }
}

#[cfg(test)]
mod tests {
    use danso_vocab::{Call, Event, Outcome, Process, Time, Value, Verdict};

    use super::*;

    fn verdict(answer: Outcome) -> Verdict {
        let (process, node) = (Process(0), None);
        let events = [
            Event::Invoke { process, node, call: Call::new("echo", "a") },
            Event::Complete { process, outcome: answer },
        ];
        let history = History::from_events((0..).map(Time).zip(events)).unwrap();
        Echo.check(&history, &Limits::default()).verdict
    }

    #[test]
    fn an_answer_repeats_its_request() {
        assert_eq!(verdict(Outcome::Ok("a".into())), Verdict::Valid);
        assert_eq!(verdict(Outcome::Ok("b".into())), Verdict::Invalid);
        assert_eq!(verdict(Outcome::Ok(Value::Nil)), Verdict::Invalid);
        assert_eq!(verdict(Outcome::Ok(["a"].into())), Verdict::Invalid);
        assert_eq!(verdict(Outcome::Info("timeout".into())), Verdict::Unknown);
    }
}

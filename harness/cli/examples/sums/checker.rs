//! Additions are positive, so the sum never shrinks.

use danso::prelude::*;
use danso::vocab::{Anomaly, Finding, History, Limits, Mark, Op};

pub(crate) struct NeverShrinks;

impl Checker for NeverShrinks {
    fn name(&self) -> &'static str {
        "never-shrinks"
    }

    fn decides(&self) -> &'static str {
        "whether a read returns a smaller sum than an earlier one"
    }

    fn check(&self, history: &History, _: &Limits) -> Finding {
        let mut largest: Option<(Op<'_>, i64)> = None;
        for read in history.ops().filter(|op| op.f() == "read" && op.is_ok()) {
            let Some(sum) = read.ret().and_then(|sum| sum.int()) else {
                return Finding::unknown(self.name(), format!("{read} returned no number"));
            };
            let (earlier, larger) = largest.filter(|(_, it)| *it >= sum).unwrap_or((read, sum));
            if sum < larger && earlier.res_rank() < read.inv_rank() {
                let anomaly = Anomaly::new("shrinking-sum", format!("{larger} became {sum}"))
                    .with(Mark::right(earlier.id(), "the larger sum"))
                    .with(Mark::wrong(read.id(), "the smaller sum"));
                let ops = vec![read.id(), earlier.id()];
                return Finding::invalid(self.name(), vec![Anomaly { ops, ..anomaly }]);
            }
            largest = Some((earlier, larger));
        }
        if largest.is_none() {
            return Finding::unknown(self.name(), "no read succeeded");
        }
        Finding::valid(self.name(), "the sum never shrank")
    }
}

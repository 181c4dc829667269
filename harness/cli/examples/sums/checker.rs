//! Additions are positive, so the sum that one process reads never shrinks.

use std::collections::BTreeMap;

use danso::prelude::*;
use danso::vocab::{Anomaly, Finding, History, Limits, Mark};

pub(crate) struct NeverShrinks;

impl Checker for NeverShrinks {
    fn name(&self) -> &'static str {
        "never-shrinks"
    }

    fn decides(&self) -> &'static str {
        "whether a process reads a smaller sum than before"
    }

    fn check(&self, history: &History, _: &Limits) -> Finding {
        let mut last_reads = BTreeMap::new();
        for read in history.ops().filter(|op| op.f() == "read" && op.is_ok()) {
            let Some(sum) = read.ret().and_then(|sum| sum.int()) else {
                return Finding::unknown(self.name(), format!("{read} returned no number"));
            };
            if let Some((earlier, larger)) = last_reads.insert(read.process(), (read.id(), sum))
                && larger > sum
            {
                let anomaly = Anomaly::new("shrinking-sum", format!("{larger} became {sum}"))
                    .with(Mark::right(earlier, "the larger sum"))
                    .with(Mark::wrong(read.id(), "the smaller sum"));
                let ops = vec![read.id(), earlier];
                return Finding::invalid(self.name(), vec![Anomaly { ops, ..anomaly }]);
            }
        }
        if last_reads.is_empty() {
            return Finding::unknown(self.name(), "no read succeeded");
        }
        Finding::valid(self.name(), "no process saw the sum shrink")
    }
}

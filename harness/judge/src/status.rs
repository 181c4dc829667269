//! [`JudgedFault`]: what became of an injection, as the judge needs it.

use std::ops::Deref;

use danso_vocab::results::FaultReport;
use danso_vocab::stored::FaultStatus;

/// The report of an injection, with what the stored report says only in words.
pub(crate) struct JudgedFault {
    pub(crate) report: FaultReport,
    /// Whether it is an administrative action, which must be harmless.
    pub(crate) is_action: bool,
    /// Its status if it never began.
    unstarted: FaultStatus,
}

impl JudgedFault {
    pub(crate) fn new(report: FaultReport, is_action: bool) -> JudgedFault {
        JudgedFault { report, is_action, unstarted: FaultStatus::NeverBegan }
    }

    /// Records why it was not carried out.
    pub(crate) fn omit(&mut self, status: FaultStatus, why: &str) {
        (self.unstarted, self.report.effect) = (status, status.effect(why));
    }

    pub(crate) fn status(&self) -> FaultStatus {
        match FaultStatus::from_report(&self.report) {
            FaultStatus::NeverBegan => self.unstarted,
            status => status,
        }
    }
}

impl Deref for JudgedFault {
    type Target = FaultReport;

    fn deref(&self) -> &FaultReport {
        &self.report
    }
}

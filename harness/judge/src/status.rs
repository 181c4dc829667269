//! [`JudgedFault`]: what became of an injection, as the judge needs it.

use std::ops::Deref;

use danso_vocab::results::FaultReport;

/// The report of an injection, with what only its plan says.
pub(crate) struct JudgedFault {
    pub(crate) report: FaultReport,
    /// Whether it is an administrative action, which must be harmless.
    pub(crate) is_action: bool,
}

impl JudgedFault {
    pub(crate) fn new(report: FaultReport, is_action: bool) -> JudgedFault {
        JudgedFault { report, is_action }
    }
}

impl Deref for JudgedFault {
    type Target = FaultReport;

    fn deref(&self) -> &FaultReport {
        &self.report
    }
}

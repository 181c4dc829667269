//! [`Assumptions`]: what users state about each register, beyond what the history shows.

/// What is assumed about each register on its own.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Assumptions {
    /// Each process sees its versions in order.
    pub(crate) sequential_keys: bool,
    /// Its versions follow each other in real time.
    pub(crate) linearizable_keys: bool,
    /// A transaction that reads and then writes it installs a later version.
    pub(crate) wfr_keys: bool,
}

impl Assumptions {
    /// The names of the parameters, and whether each is set.
    pub(crate) fn params(self) -> [(&'static str, bool); 3] {
        [
            ("sequential-keys", self.sequential_keys),
            ("linearizable-keys", self.linearizable_keys),
            ("wfr-keys", self.wfr_keys),
        ]
    }

    /// The assumptions as a clause of a sentence.
    pub(crate) fn describe(self) -> &'static str {
        match (self.linearizable_keys, self.sequential_keys, self.wfr_keys) {
            (true, false, false) => "registers are linearizable",
            (false, true, false) => "registers are sequentially consistent",
            (false, false, true) => "writes follow reads",
            _ => "all assumptions about registers hold",
        }
    }
}

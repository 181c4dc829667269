//! [`Quota`]: limits the number of values in one event. A parsed value takes many times the memory
//! of its text, so a limit on bytes is not enough.

/// The values of one event that have been read.
#[derive(Debug, Default)]
pub(super) struct Quota {
    used: usize,
}

impl Quota {
    /// The greatest number of values. They take about 256 MiB, and readers hold a few copies.
    pub(super) const MAX_VALUES: usize = if cfg!(test) { 200_000 } else { 8_000_000 };
    /// A map takes as much memory as this many values, however few entries it has.
    pub(super) const MAP_WEIGHT: usize = 16;

    /// Counts more values.
    ///
    /// # Errors
    /// If there are too many then.
    #[inline]
    pub(super) fn take(&mut self, values: usize) -> Result<(), String> {
        self.used += values;
        if self.used <= Quota::MAX_VALUES { Ok(()) } else { Err(Quota::exceeded()) }
    }

    #[cold]
    fn exceeded() -> String {
        format!(
            "there are more than {} values in one event (a map counts as {}): split it, or record large values as text or as a hash",
            Quota::MAX_VALUES,
            Quota::MAP_WEIGHT
        )
    }
}

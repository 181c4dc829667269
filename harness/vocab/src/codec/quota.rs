//! [`Quota`]: limits the number of values in one event. A parsed value takes many times the memory
//! of its text, so a limit on bytes is not enough.

/// The values of one event that have been read.
#[doc(hidden)]
#[derive(Debug)]
pub struct Quota {
    used: usize,
    max: usize,
}

impl Quota {
    /// The greatest number of values. They take about 256 MiB, and readers hold a few copies.
    pub const MAX_VALUES: usize = if cfg!(test) { 200_000 } else { 8_000_000 };
    /// A map takes as much memory as this many values, however few entries it has.
    pub const MAP_WEIGHT: usize = 16;

    /// A quota of `max` values, of which none are used.
    #[inline]
    pub fn new(max: usize) -> Quota {
        Quota { used: 0, max }
    }

    /// Counts more values.
    ///
    /// # Errors
    /// If there are too many then.
    #[inline]
    pub fn take(&mut self, values: usize) -> Result<(), String> {
        self.used += values;
        if self.used <= self.max { Ok(()) } else { Err(Quota::exceeded(self.max)) }
    }

    #[cold]
    fn exceeded(max: usize) -> String {
        format!(
            "there are more than {max} values in one event (a map counts as {}): split it, or record large values as text or as a hash",
            Quota::MAP_WEIGHT
        )
    }
}

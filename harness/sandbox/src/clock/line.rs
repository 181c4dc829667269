//! [`Line`]: the parameters of one clock of a node, relative to the machine's clock. Uses `core`
//! only, because the preloaded library is built from this same file.

/// A clock's reading as a function of the true reading. All zero: the true clock.
///
/// All times are in nanoseconds; rates are nanoseconds gained per true nanosecond, times 2^32.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[repr(C)]
pub struct Line {
    /// The true reading from which the rates apply.
    pub anchor: i64,
    /// Added to every reading.
    pub offset: i64,
    /// The rate of gain after the anchor; -2^32 stops the clock.
    pub rate: i64,
    /// The rate of gain before the anchor: the previous rate, for readers who read the true clock
    /// just before the change.
    pub before: i64,
    /// The additional rate of gain after the anchor, for a limited time.
    pub slew: i64,
    /// How long after the anchor `slew` lasts.
    pub slew_for: i64,
    /// The true reading at which strobing started.
    pub strobe_from: i64,
    /// The length of a strobe interval. `strobe_by` is added in every other interval, starting with
    /// the first; 0 disables strobing.
    pub strobe_every: i64,
    /// The offset that strobing adds.
    pub strobe_by: i64,
    /// Pads the size to a multiple of a cache line.
    pub spare: [i64; 7],
}

/// The size of a line in bytes.
pub(super) const LINE: usize = 128;
/// Clocks that have a line: `CLOCK_REALTIME` (0) to `CLOCK_TAI` (11).
pub(super) const CLOCKS: usize = 12;
/// The offset of the first slot in the page.
pub(super) const SLOTS: usize = 0x400;
/// The distance from the first slot to the second, in bytes.
pub(super) const SLOT: usize = LINE * CLOCKS;
/// The offset of the generation, which counts the changes; its parity selects the slot.
pub(super) const GENERATION: usize = 8;
/// The offset of the skipped nanoseconds, which are added to the true reading: one word for each clock.
#[allow(dead_code, reason = "no time is skipped with the preloaded library")]
pub(super) const SKIPPED: usize = 64;
/// The size of the page in bytes.
pub(super) const PAGE: usize = SLOTS + 2 * SLOT;
/// The page's first eight bytes, as an integer.
pub(super) const MAGIC: u64 = u64::from_le_bytes(*b"danso\0c1");

const _: () = assert!(size_of::<Line>() == LINE && PAGE == 4096);

impl Line {
    /// The reading when the true clock reads `t`. Never negative.
    pub fn at(&self, t: i64) -> i64 {
        let since = t.wrapping_sub(self.anchor);
        let gained = if since < 0 {
            scale(since, self.before)
        } else {
            let slewed = if since < self.slew_for { since } else { self.slew_for };
            scale(since, self.rate).wrapping_add(scale(slewed, self.slew))
        };
        let reading = t.wrapping_add(self.offset).wrapping_add(gained);
        let reading = reading.wrapping_add(self.strobe(t));
        if reading < 0 { 0 } else { reading }
    }

    /// The offset that strobing adds at `t`.
    fn strobe(&self, t: i64) -> i64 {
        let since = t.wrapping_sub(self.strobe_from);
        if self.strobe_every <= 0 || since < 0 || (since / self.strobe_every) & 1 == 1 {
            return 0;
        }
        self.strobe_by
    }

    /// The rate of gain at `t`, times 2^32.
    pub fn slope(&self, t: i64) -> i64 {
        let since = t.wrapping_sub(self.anchor);
        match since {
            ..0 => self.before,
            _ if since < self.slew_for => self.rate.wrapping_add(self.slew),
            _ => self.rate,
        }
    }
}

/// `span` times `rate` over 2^32, rounded down.
pub(super) fn scale(span: i64, rate: i64) -> i64 {
    ((span as i128 * rate as i128) >> 32) as i64
}

//! [`Prefix`]: a short text that is compared as one number.

/// Up to 16 bytes.
#[derive(Clone, Copy)]
pub(super) struct Prefix {
    bytes: u128,
    mask: u128,
    len: usize,
}

impl Prefix {
    /// No text begins with it.
    pub(super) const NONE: Prefix = Prefix { bytes: 1, mask: 0, len: 0 };

    /// These texts one after the other; [`Prefix::NONE`] if that is too long.
    pub(super) const fn new(mut parts: &[&str]) -> Prefix {
        let (mut bytes, mut len) = ([0; 16], 0);
        while let [part, rest @ ..] = parts {
            let Some((free, _)) = bytes.split_at_mut(len).1.split_at_mut_checked(part.len()) else {
                return Prefix::NONE;
            };
            free.copy_from_slice(part.as_bytes());
            (len, parts) = (len + part.len(), rest);
        }
        Prefix { bytes: u128::from_le_bytes(bytes), mask: u128::MAX >> (128 - 8 * len), len }
    }

    /// Its length, if text begins with it.
    #[inline(always)]
    pub(super) fn find_at_start(&self, text: &[u8]) -> Option<usize> {
        let begins = match text.first_chunk() {
            Some(first) => u128::from_le_bytes(*first) & self.mask == self.bytes,
            None => self.len > 0 && text.starts_with(&self.bytes.to_le_bytes()[..self.len]),
        };
        begins.then_some(self.len)
    }
}

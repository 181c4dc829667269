//! The parts of names that several protocols share.

use std::hash::Hasher;

use danso_vocab::point::normalize;
use fnv::FnvHasher;

/// The maximum length of a name, in bytes.
pub(crate) const MAX_NAME: usize = 200;
/// A longer part of a path or a key is taken for a value.
const MAX_PART: usize = 48;
/// The maximum number of members in the name of a transaction.
const MAX_MEMBERS: usize = 8;

/// FNV-1a. Names are stored, so their hashes must be the same in every build, which those of the
/// standard library are not.
pub(crate) fn hash(bytes: &[u8]) -> u64 {
    let mut hasher = FnvHasher::default();
    hasher.write(bytes);
    hasher.finish()
}

/// Eight hexadecimal digits that identify `bytes`.
pub(crate) fn short_hash(bytes: &[u8]) -> String {
    let hash = hash(bytes);
    format!("{:08x}", (hash ^ (hash >> 32)) & 0xffff_ffff)
}

/// `name`, or its start and a hash of the whole if it is too long.
pub(crate) fn bounded(mut name: String) -> String {
    if name.len() > MAX_NAME {
        let end = format!("… {}", short_hash(name.as_bytes()));
        name.truncate(name.floor_char_boundary(MAX_NAME - end.len()));
        name.push_str(&end);
        name.shrink_to_fit();
    }
    name
}

/// A part of a path or a key, or `#` if it looks like a value.
pub(crate) fn part(bytes: &[u8]) -> &str {
    let is_plain = |byte: &u8| byte.is_ascii_alphabetic() || b"-_.{}~:$*".contains(byte);
    if bytes.len() > MAX_PART || !bytes.iter().all(is_plain) {
        return "#";
    }
    let text = std::str::from_utf8(bytes).unwrap_or("#");
    if text.is_empty() || normalize(text) == text { text } else { "#" }
}

/// The parts between dots, each as a [`part`], with one `#` for several in a row.
pub(crate) fn dotted(bytes: &[u8]) -> String {
    let mut parts: Vec<&str> = bytes.split(|byte| *byte == b'.').map(part).collect();
    parts.dedup_by(|a, b| *a == "#" && *b == "#");
    parts.join(".")
}

/// The first distinct members of a transaction, in order.
#[derive(Debug, Default)]
pub(crate) struct Members {
    names: Vec<String>,
    has_more: bool,
}

impl Members {
    pub(crate) fn add(&mut self, name: &str) {
        if self.names.iter().any(|known| known == name) {
            return;
        }
        if self.names.len() < MAX_MEMBERS {
            self.names.push(name.to_owned());
        } else {
            self.has_more = true;
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.names.is_empty()
    }

    /// `verb`, followed by the members in parentheses if there are any.
    pub(crate) fn name(&self, verb: &str) -> String {
        if self.is_empty() {
            return verb.to_owned();
        }
        let more = if self.has_more { ", …" } else { "" };
        bounded(format!("{verb} ({}{more})", self.names.join(", ")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hashes_are_those_of_stored_names() {
        assert_eq!(hash(b""), 0xcbf2_9ce4_8422_2325);
        assert_eq!(hash(b"foobar"), 0x8594_4171_f739_67e8);
    }
}

//! [`TemporaryNames`]: finds the random part of a name by the way in which the file is created.
//!
//! Some random names look like words, and `normalize` keeps them. But `mkstemp` and Python's
//! `tempfile` create files exclusively and for their owner only, and their random parts have a
//! fixed length. Once such a part was found, it is replaced in all later names of the same form.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

/// The number of files, and of forms, that are remembered.
const MAX_NAMES: usize = 1024;

/// See the [module](self).
#[derive(Debug, Default)]
pub(super) struct TemporaryNames {
    /// The text before a random part, its length, and the text after it.
    forms: Vec<(String, usize, String)>,
    /// Files, and the indices of their forms.
    files: BTreeMap<String, usize>,
    /// The same files, oldest first.
    order: VecDeque<String>,
}

impl TemporaryNames {
    /// Notes that `path` is being created with these flags and this mode.
    pub(super) fn create(&mut self, path: &str, flags: i32, mode: u32) {
        if flags & libc::O_EXCL == 0 || mode & 0o777 != 0o600 {
            return;
        }
        let known = self.forms.iter().position(|(before, length, after)| {
            let part = path.strip_prefix(before).and_then(|rest| rest.strip_suffix(after));
            part.is_some_and(|part| part.len() == *length && part.bytes().all(is_in_random_part))
        });
        let Some(form) = known.or_else(|| {
            let part = random_part(path, flags).filter(|_| self.forms.len() < MAX_NAMES)?;
            self.forms.push((path[..part.start].into(), part.len(), path[part.end..].into()));
            Some(self.forms.len() - 1)
        }) else {
            return;
        };
        self.files.insert(path.to_owned(), form);
        self.order.push_back(path.to_owned());
        if self.order.len() > MAX_NAMES
            && let Some(oldest) = self.order.pop_front()
        {
            self.files.remove(&oldest);
        }
    }

    /// `path` with `#` for its random part, if it has one.
    pub(super) fn replace(&self, path: &str) -> Option<String> {
        let (before, _, after) = &self.forms[*self.files.get(path)?];
        Some(format!("{before}#{after}"))
    }
}

fn is_in_random_part(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || byte == b'_'
}

/// The part of the file's name that looks most random. It ends with the name, or before a dot.
fn random_part(path: &str, flags: i32) -> Option<Range<usize>> {
    let is_python = flags & libc::O_NOFOLLOW != 0;
    let length = if is_python { 8 } else { 6 };
    let name = path.rfind('/').map_or(0, |slash| slash + 1);
    let ends = path.match_indices('.').map(|(dot, _)| dot).chain([path.len()]);
    let parts = ends.filter(|end| *end >= name + length).map(|end| end - length..end);
    let scored = parts.filter_map(|part| {
        let bytes = &path.as_bytes()[part.clone()];
        let count = |class: fn(&u8) -> bool| bytes.iter().filter(|byte| class(byte)).count();
        let (small, capitals) = (count(u8::is_ascii_lowercase), count(u8::is_ascii_uppercase));
        let digits = count(u8::is_ascii_digit);
        let fits = match is_python {
            true => small > 0 && small + digits + count(|byte| *byte == b'_') == length,
            false => {
                let is_mixed = small > 0 && bytes[1..].iter().any(u8::is_ascii_uppercase);
                is_mixed && small + capitals + digits == length
            }
        };
        let uncommon = count(|byte| !b"aeiounrstlhp".contains(byte));
        fits.then_some((uncommon + digits, part))
    });
    scored.max_by_key(|(score, _)| *score).map(|(_, part)| part)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_form_is_learned_from_its_first_random_name() {
        const PYTHON: i32 = libc::O_EXCL | libc::O_NOFOLLOW;
        let mut names = TemporaryNames::default();
        for (path, flags, mode, want) in [
            ("d/state.backup", libc::O_EXCL, 0o600, None),
            ("d/state.aXb3Qz", libc::O_EXCL, 0o600, Some("d/state.#")),
            ("d/state.wordly", libc::O_EXCL, 0o600, Some("d/state.#")),
            ("d/state.shadow", libc::O_TRUNC, 0o600, None),
            ("d/other.aXb3Qz", libc::O_EXCL, 0o644, None),
            ("postmaster.pid", libc::O_EXCL, 0o600, None),
            ("PG_VERSION", libc::O_EXCL, 0o600, None),
            ("é-kj_xwab9.snapshot", PYTHON, 0o600, Some("é-#.snapshot")),
            ("dataqwzxkvba", PYTHON, 0o600, Some("data#")),
        ] {
            names.create(path, flags, mode);
            assert_eq!(names.replace(path).as_deref(), want, "{path}");
        }
    }
}

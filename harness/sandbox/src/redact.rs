//! Replaces secrets in text by the names of the environment variables that they came from.
//!
//! Text may have been cut before it gets here, by a server or by danso, so every `WINDOW`
//! consecutive bytes of a secret are replaced on their own. But checkers compare results, and a
//! password often contains ordinary words. So results lose only whole secrets.

use std::borrow::Cow;
use std::collections::HashMap;
use std::io;
use std::ops::Range;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock, PoisonError, RwLock};

/// The length of the shortest part of a secret that is replaced, in bytes.
const WINDOW: usize = 8;
/// Shorter secrets occur in ordinary words by chance, so text is not searched for them.
const MIN_SECRET_BYTES: usize = 4;

static SECRETS: LazyLock<RwLock<Secrets>> = LazyLock::new(RwLock::default);
/// Whether any secret is registered. Most runs have none, and record events without the lock.
static ANY: AtomicBool = AtomicBool::new(false);

/// Secrets, each with the text that replaces it.
#[derive(Default)]
pub struct Secrets {
    windows: HashMap<[u8; WINDOW], Arc<str>>,
    /// Secrets shorter than a window, which are only found whole.
    short: HashMap<Vec<u8>, Arc<str>>,
    /// The secrets that results lose, the longest first. No two have the same replacement.
    whole: Vec<(String, String)>,
}

impl Secrets {
    /// Adds the value of the variable `name`.
    pub fn add(&mut self, name: &str, secret: &[u8]) {
        let replacement: Arc<str> = format!("{{env:{name}}}").into();
        if (MIN_SECRET_BYTES..WINDOW).contains(&secret.len()) {
            self.short.entry(secret.to_vec()).or_insert_with(|| replacement.clone());
        }
        for window in secret.array_windows() {
            self.windows.entry(*window).or_insert_with(|| replacement.clone());
        }
        let Ok(secret) = str::from_utf8(secret) else { return };
        let is_number = secret.trim_matches('"').parse::<f64>().is_ok();
        if secret.len() >= WINDOW
            && !is_number
            && self.whole.iter().all(|(known, _)| known != secret)
        {
            let other_forms = self
                .whole
                .iter()
                .filter(|(_, it)| it.starts_with(&format!("{{env:{name}|")))
                .count();
            let is_first = self.whole.iter().all(|(_, it)| *it != *replacement);
            let own = if is_first {
                replacement.to_string()
            } else {
                format!("{{env:{name}|form-{}}}", other_forms + 2)
            };
            let position = self.whole.partition_point(|(known, _)| known.len() >= secret.len());
            self.whole.insert(position, (secret.to_owned(), own));
        }
    }

    /// A text of a result without the secrets that it contains whole. Different texts stay different.
    pub fn result<'a>(&self, text: &'a str) -> Cow<'a, str> {
        let mut text = Cow::Borrowed(text);
        for (secret, replacement) in &self.whole {
            if text.contains(secret) {
                text = text.replace(secret, replacement).into();
            }
        }
        text
    }

    /// The ranges to replace, in order. They do not overlap, and do not divide a UTF-8 sequence.
    fn find(&self, text: &[u8]) -> Vec<(Range<usize>, &str)> {
        let mut found: Vec<(Range<usize>, &str)> = Vec::new();
        for at in 0..text.len() {
            let rest = &text[at..];
            let long = rest.first_chunk().and_then(|window| self.windows.get(window));
            let short = || {
                let here = self.short.iter().filter(|(secret, _)| rest.starts_with(secret));
                here.map(|(secret, replacement)| (secret.len(), replacement)).max()
            };
            let Some((length, replacement)) = long.map(|it| (WINDOW, it)).or_else(short) else {
                continue;
            };
            let range = whole_characters(text, at..at + length);
            match found.last_mut() {
                Some((last, _)) if range.start < last.end => last.end = last.end.max(range.end),
                _ => found.push((range, replacement)),
            }
        }
        found
    }

    /// The text without secrets; `None` if it has none.
    fn replace(&self, text: &[u8]) -> Option<Vec<u8>> {
        let found = Some(self.find(text)).filter(|found| !found.is_empty())?;
        let (mut out, mut from) = (Vec::with_capacity(text.len()), 0);
        for (range, replacement) in found {
            out.extend_from_slice(&text[from..range.start]);
            out.extend_from_slice(replacement.as_bytes());
            // The lines of a log keep their numbers, by which their times are stored.
            out.extend(text[range.clone()].iter().filter(|byte| **byte == b'\n'));
            from = range.end;
        }
        out.extend_from_slice(&text[from..]);
        Some(out)
    }

    /// The text without these secrets.
    pub fn text<'a>(&self, text: &'a str) -> Cow<'a, str> {
        match self.replace(text.as_bytes()) {
            Some(bytes) => String::from_utf8_lossy(&bytes).into_owned().into(),
            None => text.into(),
        }
    }
}

/// Extends a range to the borders of the UTF-8 sequences at its ends.
fn whole_characters(text: &[u8], mut range: Range<usize>) -> Range<usize> {
    let continues = |at: usize| text.get(at).is_some_and(|byte| byte & 0xc0 == 0x80);
    for _ in 1..char::MAX_LEN_UTF8 {
        range.start -= usize::from(range.start > 0 && continues(range.start));
        range.end += usize::from(continues(range.end));
    }
    range
}

/// Applies `work` to the secrets, if there are any.
pub fn with_secrets<T>(work: impl FnOnce(&Secrets) -> T) -> Option<T> {
    let secrets = || SECRETS.read().unwrap_or_else(PoisonError::into_inner);
    ANY.load(Ordering::Acquire).then(|| work(&secrets()))
}

/// From now on, `secret` is replaced by `{env:NAME}`. Call it for each encoding of a secret too.
pub fn register(name: &str, secret: &str) {
    SECRETS.write().unwrap_or_else(PoisonError::into_inner).add(name, secret.as_bytes());
    ANY.store(true, Ordering::Release);
}

/// The text without secrets.
pub fn text(text: &str) -> Cow<'_, str> {
    with_secrets(|secrets| secrets.text(text)).unwrap_or(text.into())
}

/// Removes the secrets from the logs in the folder of a node that has ended. While it runs, probes
/// and faults search its output, which must be as it was printed.
///
/// # Errors
/// If a log cannot be read or written.
pub fn logs(folder: &Path) -> io::Result<()> {
    let redact = |secrets: &Secrets| {
        for entry in std::fs::read_dir(folder)? {
            let entry = entry?;
            if entry.file_type()?.is_file()
                && let Some(bytes) = secrets.replace(&std::fs::read(entry.path())?)
            {
                std::fs::write(entry.path(), bytes)?;
            }
        }
        Ok(())
    };
    with_secrets(redact).unwrap_or(Ok(()))
}

#[cfg(test)]
mod tests {
    use super::*;

    const TOKEN: &str = "tök-0123456789abcdefghijklmnopqrstuvwxyz";

    fn secrets() -> Secrets {
        let mut secrets = Secrets::default();
        secrets.add("TOKEN", TOKEN.as_bytes());
        secrets.add("PIN", b"4711");
        secrets.add("SHORT", b"abc");
        secrets
    }

    #[test]
    fn every_part_of_eight_characters_is_replaced() {
        let (secrets, characters) = (secrets(), TOKEN.chars().collect::<Vec<_>>());
        for from in 0..characters.len() {
            for to in from + WINDOW..=characters.len() {
                let part: String = characters[from..to].iter().collect();
                let text = format!("ä `{part}…` ü");
                assert_eq!(secrets.text(&text), "ä `{env:TOKEN}…` ü");
            }
        }
    }

    #[test]
    fn a_result_loses_only_whole_secrets_and_stays_distinct() {
        let mut secrets = secrets();
        for form in ["cancelled-test-key", "\"cancelled-test-key\"", "Y2FuY2VsbGVk", "12345678"] {
            secrets.add("KEY", form.as_bytes());
        }
        for text in ["cancelled", "cancelled-test", "4711", "12345678"] {
            assert_eq!(secrets.result(text), text);
        }
        assert_eq!(secrets.result("a cancelled-test-key"), "a {env:KEY}");
        assert_eq!(secrets.result("\"cancelled-test-key\""), "{env:KEY|form-2}");
        assert_eq!(secrets.result("Y2FuY2VsbGVk"), "{env:KEY|form-3}");
    }

    #[test]
    fn short_secrets_are_replaced_whole_and_other_text_stays() {
        let text = "pin 4711, 471, abc, 0123456";
        assert_eq!(secrets().text(text), "pin {env:PIN}, 471, abc, 0123456");
    }
}

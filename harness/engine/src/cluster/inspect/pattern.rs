//! The lines that a search of logs looks for: [`LogPattern`]s, and the reports of panics and
//! sanitizers.

use std::borrow::Cow;

use regex::Regex;

/// An entry of `expect.logs-lack`: a regular expression. A line that contains its text matches,
/// too, so that a message with `(` or `+` is found as it was pasted.
#[derive(Clone, Debug)]
pub struct LogPattern {
    text: String,
    regex: Regex,
}

impl LogPattern {
    /// Parses a pattern.
    ///
    /// # Errors
    /// If it is invalid, or matches far more than its author can mean: one line, with the fix.
    pub fn new(text: &str) -> Result<LogPattern, String> {
        let literal = || format!("for the text itself, write '{}'", regex::escape(text));
        let regex = Regex::new(text).map_err(|error| {
            let error = error.to_string();
            let why = error.lines().last().unwrap_or_default().trim_start_matches("error: ");
            format!("`{text}` is not a regular expression: {why}; {}", literal())
        })?;
        if regex.is_match("") && regex.is_match("x") {
            return Err(format!("`{text}` matches every line: write a text that marks an error"));
        }
        if text.contains('\n') {
            return Err("a pattern matches one line: remove the line break".to_owned());
        }
        if let Some(word) = bracketed_word(text) {
            return Err(format!("`[{word}]` matches any one of these letters; {}", literal()));
        }
        Ok(LogPattern { text: text.to_owned(), regex })
    }

    /// Where a line matches, in bytes.
    pub(super) fn find(&self, line: &str) -> Option<usize> {
        self.regex.find(line).map(|found| found.start()).or_else(|| line.find(&self.text))
    }
}

/// A log level in brackets that are not escaped, such as `[ERROR]`.
fn bracketed_word(text: &str) -> Option<&str> {
    const LEVELS: [&str; 9] =
        ["err", "warn", "fatal", "crit", "panic", "alert", "emerg", "severe", "ftl"];
    let opened = text.match_indices('[').filter(|(at, _)| !text[..*at].ends_with('\\'));
    let mut words = opened.filter_map(|(at, _)| Some(text[at + 1..].split_once(']')?.0));
    words.find(|word| LEVELS.iter().any(|level| word.to_lowercase().starts_with(level)))
}

/// The beginning of the report of a panic, a data race or a sanitizer.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Report {
    /// As in `a Rust panic`.
    pub(super) what: String,
    /// Its position in the line.
    pub(super) at: usize,
    pub(super) kind: ReportKind,
}

/// What a report says about the program.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ReportKind {
    /// It has a defect.
    Defect,
    /// It may have one, unless a fault is the cause.
    Panic,
    /// Nothing: its sanitizer has failed.
    ToolFailure,
}

/// What a line reports, if it begins a report.
pub(super) fn report(line: &str) -> Option<Report> {
    const MARKS: [(&str, &str); 2] =
        [(" panicked at ", "a Rust panic"), ("http: panic serving ", "a Go panic")];
    const BEGINNINGS: [(&str, &str); 2] =
        [("panic: ", "a Go panic"), ("fatal error: ", "a fatal error of the Go runtime")];
    let defect = |what: &str, at| Report { what: what.to_owned(), at, kind: ReportKind::Defect };
    let marked = MARKS.iter().find(|(mark, _)| line.contains(mark));
    if let Some((mark, what)) = marked.or(BEGINNINGS.iter().find(|(b, _)| line.starts_with(b))) {
        return Some(Report {
            what: (*what).to_owned(),
            at: line.find(mark)?,
            kind: ReportKind::Panic,
        });
    }
    if let Some(at) = line.find("WARNING: DATA RACE") {
        return Some(defect("a data race that Go's race detector found", at));
    }
    if let Some(at) = line.find("Sanitizer: ") {
        return report_of_sanitizer(line, at);
    }
    // `x.c:3:5: runtime error: signed integer overflow`
    let at = line.find(": runtime error: ")?;
    let is_place = line[..at].ends_with(|c: char| c.is_ascii_digit() || c == '>');
    is_place.then(|| defect("a report of UndefinedBehaviorSanitizer", at))
}

/// `==7==ERROR: AddressSanitizer: heap-use-after-free`, which `SUMMARY:` repeats.
fn report_of_sanitizer(line: &str, at: usize) -> Option<Report> {
    /// The sanitizer could not work, or could not get memory for the program.
    const FAILURES: [&str; 5] =
        ["out of memory", "failed to", "unable to", "memory mapping", "memory layout"];
    let (level, tool) = line[..at].rsplit_once(": ")?;
    let is_report = ["ERROR", "WARNING", "FATAL"].iter().any(|word| level.ends_with(word));
    let is_name = tool.len() <= 20 && tool.bytes().all(|byte| byte.is_ascii_alphabetic());
    let is_defect =
        !level.ends_with("FATAL") && FAILURES.iter().all(|words| !line[at..].contains(words));
    let what = format!("a {} of {tool}Sanitizer", if is_defect { "report" } else { "failure" });
    let kind = if is_defect { ReportKind::Defect } else { ReportKind::ToolFailure };
    (is_report && is_name).then_some(Report { what, at, kind })
}

/// A line without the escape sequences that set colours, which may divide its words.
pub(super) fn without_colours(line: &str) -> Cow<'_, str> {
    if !line.contains('\u{1b}') {
        return line.into();
    }
    let mut parts = line.split("\u{1b}[");
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let rest = part.trim_start_matches(|c: char| c.is_ascii_digit() || c == ';');
        match rest.strip_prefix('m') {
            Some(rest) => plain += rest,
            None => plain.extend(["\u{1b}[", part]),
        }
    }
    plain.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_matches_as_an_expression_and_as_text() {
        let matches = |pattern, line| LogPattern::new(pattern).unwrap().find(line).is_some();
        assert!(matches("panicked|FATAL", "a FATAL b"));
        assert!(matches("(?i)^error .* corrupt", "ERROR page corrupt"));
        assert!(matches("out of range (len 3)", "index out of range (len 3)"));
        assert!(matches(r"\[ERROR\]", "[ERROR] x") && matches("[Ee]rror", "error"));
        assert!(!matches("panicked", "Panicked") && !matches(r"\[ERROR\]", "READY"));
    }

    #[test]
    fn mistaken_patterns_are_rejected_with_a_fix() {
        let error = |pattern| LogPattern::new(pattern).unwrap_err();
        assert!(error("panic(").ends_with(r"write 'panic\('"), "{}", error("panic("));
        assert!(error("[ERROR]").ends_with(r"write '\[ERROR\]'"));
        for pattern in ["", "a|", ".*"] {
            assert!(error(pattern).contains("every line"));
        }
    }

    #[test]
    fn reports_are_recognised_by_their_first_line() {
        for (line, what) in [
            ("thread 'main' (7) panicked at src/lib.rs:1:1:", "Rust panic"),
            ("panic: runtime error: index out of range [3] with length 3", "Go panic"),
            ("2026/01/02 15:04:05 http: panic serving 10.0.0.1:4: x", "Go panic"),
            ("fatal error: concurrent map writes", "Go runtime"),
            ("WARNING: DATA RACE", "race detector"),
            ("==1==ERROR: AddressSanitizer: heap-use-after-free", "AddressSanitizer"),
            ("==1==ERROR: LeakSanitizer: detected memory leaks", "LeakSanitizer"),
            ("==1==WARNING: MemorySanitizer: use-of-uninitialized-value", "MemorySanitizer"),
            ("WARNING: ThreadSanitizer: data race (pid=9)", "ThreadSanitizer"),
            ("a.c:3:5: runtime error: signed integer overflow", "UndefinedBehaviorSanitizer"),
        ] {
            let found = report(line).unwrap();
            assert!(found.what.contains(what), "{line}");
            assert_eq!(
                found.kind == ReportKind::Defect,
                what.ends_with("Sanitizer") || what == "race detector"
            );
        }
        for line in [
            "FATAL: ThreadSanitizer: unexpected memory mapping 0x5a-0x5b",
            "==1==WARNING: ThreadSanitizer: memory layout is incompatible",
            "==1==ERROR: AddressSanitizer: out of memory: allocator is trying to allocate 0x10 bytes",
        ] {
            assert_eq!(report(line).unwrap().kind, ReportKind::ToolFailure, "{line}");
        }
        for line in ["SUMMARY: AddressSanitizer: x", "no panic: all well", "lua: runtime error: x"]
        {
            assert_eq!(report(line), None, "{line}");
        }
    }

    #[test]
    fn colours_are_removed_and_other_sequences_stay() {
        assert_eq!(without_colours("\u{1b}[1;31mERROR\u{1b}[0m x\u{1b}[2J"), "ERROR x\u{1b}[2J");
    }
}

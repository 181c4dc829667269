//! The output for GitHub Actions about a suite: annotations and the summary of a step.
//!
//! The runner executes workflow commands in everything that is printed. These texts contain data
//! from targets, so it is escaped by the runner's rules, and no other data from them appears at the
//! start of a line.

use std::fmt::Write as _;

use danso_record::inert;

use crate::suite::{Outcome, State, Suite, Test};

/// GitHub shows at most this many annotations of a step.
const MAX_ANNOTATIONS: usize = 10;
/// The maximum number of rows of a table in the summary, which is limited to one mebibyte.
const MAX_ROWS: usize = 200;

/// The lines that attach failures to the files that they belong to.
pub fn annotations(suite: &Suite) -> String {
    let mut out = String::new();
    let bad = suite.bad();
    for test in bad.iter().take(MAX_ANNOTATIONS) {
        let file = test.file.as_ref().or(suite.file.as_ref());
        let file = file.map_or_else(String::new, |file| format!("file={},", property(file)));
        let title = property(&format!("{}: {}", test.outcome.word(), test.name));
        let flaky = test.flakiness().map_or_else(String::new, |f| format!("\n{f}"));
        let text =
            format!("{}{flaky}\nreproduce: {}", inert::clip(&test.reason, 1000), test.reproduce);
        let _ = writeln!(out, "::error {file}title={title}::{}", message(&text));
    }
    if bad.len() > MAX_ANNOTATIONS {
        let more = bad.len() - MAX_ANNOTATIONS;
        let _ = writeln!(out, "::notice title=danso::{more} more tests failed: see the summary");
    }
    out
}

/// Escapes the text after the second `::`.
fn message(text: &str) -> String {
    let text: Vec<String> = text.lines().map(inert::line).collect();
    text.join("\n").replace('%', "%25").replace('\r', "%0D").replace('\n', "%0A")
}

/// Escapes the text after a `=`.
fn property(text: &str) -> String {
    message(&inert::clip(text, 300)).replace(':', "%3A").replace(',', "%2C")
}

/// The summary of the step, in Markdown.
pub fn summary(suite: &Suite) -> String {
    let mut out = String::new();
    let good = suite.bad().is_empty() && suite.state == State::Ended;
    let sign = if good { "✅" } else { "❌" };
    let _ = writeln!(out, "## {sign} {}: {}\n", plain(&suite.name), suite.counts());
    if let State::CutShort(why) = &suite.state {
        let _ = writeln!(out, "**Interrupted:** {}\n", plain(why));
    }
    for test in suite.bad().into_iter().take(MAX_ROWS) {
        let _ = writeln!(out, "### {}: {}\n", test.outcome.word(), plain(&test.name));
        let _ = writeln!(out, "{}\n", plain(&test.reason));
        if let Some(flaky) = test.flakiness() {
            let _ = writeln!(out, "{flaky}, all with seed {}\n", test.seed);
        }
        let _ = writeln!(out, "{}\n", code(&test.reproduce));
    }
    let _ = writeln!(out, "<details><summary>All tests</summary>\n");
    let _ = writeln!(out, "| | test | seconds | |\n| --- | --- | ---: | --- |");
    for test in suite.tests.iter().take(MAX_ROWS) {
        let _ = writeln!(
            out,
            "| {} {} | {} | {:.1} | {} |",
            sign_of(test),
            test.outcome.word(),
            plain(&test.name),
            test.took().as_secs_f64(),
            plain(&inert::clip(&test.reason, 200)),
        );
    }
    let _ = writeln!(out, "\n</details>");
    if suite.tests.len() > MAX_ROWS {
        let _ = writeln!(out, "\n{} more tests are in index.html", suite.tests.len() - MAX_ROWS);
    }
    let _ = writeln!(out, "\nSeed {}. Reproduce the suite: {}", suite.seed, span(&suite.reproduce));
    out
}

fn sign_of(test: &Test) -> &'static str {
    match test.outcome {
        Outcome::Passed => "✅",
        Outcome::Failed => "❌",
        Outcome::Unknown => "❔",
        Outcome::Error => "💥",
        Outcome::Skipped | Outcome::NotRun | Outcome::Running => "➖",
    }
}

/// Text that Markdown shows unchanged: every character with a special meaning is escaped.
fn plain(text: &str) -> String {
    let mut out = String::new();
    for c in inert::clip(text, 1000).chars() {
        match c {
            // A reference would notify a user, or link to an unrelated page.
            '@' | '#' | '<' | '>' | '&' => {
                let _ = write!(out, "&#{};", u32::from(c));
            }
            c if c.is_ascii_punctuation() && !".,:;'-/+=%()?".contains(c) => out.extend(['\\', c]),
            c => out.push(c),
        }
    }
    // Otherwise a word with a scheme becomes a link.
    out.replace("://", ":&#47;/").replace("www.", "www&#46;")
}

/// A code block that its content cannot terminate.
fn code(text: &str) -> String {
    let text = inert::clip(text, 2000);
    let fence = "`".repeat(longest_ticks(&text).max(2) + 1);
    format!("{fence}sh\n{text}\n{fence}")
}

fn span(text: &str) -> String {
    let text = inert::clip(text, 2000);
    let fence = "`".repeat(longest_ticks(&text) + 1);
    format!("{fence} {text} {fence}")
}

fn longest_ticks(text: &str) -> usize {
    text.split(|c| c != '`').map(str::len).max().unwrap_or(0)
}

//! [`Check`]: a command or query that runs after healing, and the meaning of its result.
//!
//! | command | holds | is violated | could not run |
//! | --- | --- | --- | --- |
//! | with `want` | status 0, and this output | status 0, and other output | any other status |
//! | without | status 0 | status 1, as `test`, `grep` and `diff` have it | any other status |
//!
//! With status 75, a command says that work is pending, and prints that work or its amount.
//!
//! The status is not trusted where standard error shows that it hides a failure: see
//! [`hidden_failure`]. A query is like a command with `want`, which is empty by default.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::path::PathBuf;
use std::time::Duration;

use danso_record::notes::inspection::CheckResult;
use danso_vocab::{NodeId, Value};

use super::command::{Finished, INTERRUPTED, SIGNALED, Shell, timed_out};
use super::notes::{MAX_LINE_BYTES, clipped};
use crate::target::parts::TargetParts;
use crate::target::script::CommandTemplate;
use crate::target::{Fut, Member};

/// The maximum number of lines that are recorded of standard error.
const MAX_ERROR_LINES: usize = 15;

/// The exit status for pending work: `EX_TEMPFAIL` of sysexits.h.
const PENDING: i32 = 75;

/// One `[[check]]`.
pub struct Check {
    /// Its name.
    pub name: String,
    /// What it does.
    pub action: CheckAction,
    /// Its expected output.
    pub want: Option<String>,
    /// How long it may take.
    pub timeout: Duration,
    /// Whether it is repeated until it holds.
    pub repeat: bool,
}

/// A command, and the values of its placeholders.
pub type ParsedCommand<'a> = (CommandTemplate, Box<dyn Fn(&str) -> Result<Value, String> + 'a>);

/// A shell command whose placeholders depend on the target.
pub trait CommandText: Send + Sync {
    /// Parses it for this cluster.
    ///
    /// # Errors
    /// If a placeholder is misspelt.
    fn parse<'a>(
        &'a self,
        target: &'a TargetParts,
        nodes: &'a [Member],
    ) -> Result<ParsedCommand<'a>, String>;
}

/// What a check does.
pub enum CheckAction {
    /// It runs a shell command in this folder.
    Command(Box<dyn CommandText>, PathBuf),
    /// It queries a database.
    Query(Box<dyn Query>),
}

/// A query of a database.
pub trait Query: Send + Sync {
    /// The node that answered and its rows, one line each. The error is one line.
    fn rows<'a>(
        &'a self,
        target: &'a TargetParts,
        nodes: &'a [Member],
    ) -> Fut<'a, Result<(NodeId, Vec<String>), String>>;
}

impl Check {
    /// Runs the check at this position of the plan. Returns its result, and the node of a query.
    pub(crate) async fn run(
        &self,
        position: usize,
        shell: &Shell<'_>,
        target: &TargetParts,
        nodes: &[Member],
    ) -> (CheckResult, Option<NodeId>) {
        let want = self.want.as_deref();
        let (result, node) = match &self.action {
            CheckAction::Command(text, dir) => match fill(&**text, target, nodes) {
                Ok((written, command)) => {
                    let finished = shell.run(&command, dir, self.timeout).await;
                    (of_command(&written, want, &finished), None)
                }
                Err(why) => (CheckResult { why, ..CheckResult::default() }, None),
            },
            CheckAction::Query(query) => {
                let answer = tokio::select! {
                    answer = query.rows(target, nodes) => answer,
                    () = tokio::time::sleep(self.timeout) => Err(timed_out(self.timeout)),
                    () = shell.interrupt.wait() => Err(INTERRUPTED.to_owned()),
                };
                match answer {
                    Ok((node, rows)) => (of_query(want, &rows), Some(node)),
                    Err(why) => {
                        (CheckResult { why: clipped(&why), ..CheckResult::default() }, None)
                    }
                }
            }
        };
        (CheckResult { check: position, name: self.name.clone(), ..result }, node)
    }
}

/// A command without and with its values. Only the first may affect how its result is read.
fn fill(
    text: &dyn CommandText,
    target: &TargetParts,
    nodes: &[Member],
) -> Result<(String, String), String> {
    let (command, value) = text.parse(target, nodes)?;
    Ok((command.text(), command.fill_line(&*value)?))
}

fn of_command(command: &str, want: Option<&str>, finished: &Finished) -> CheckResult {
    let Finished { status, stdout, is_cut, stderr } = finished;
    let output = lines(stdout);
    let errors = lines(stderr);
    let last_error =
        || errors.last().map(|line| format!(": {}", clipped(line))).unwrap_or_default();
    // Without output, a backlog that moves would look like one that does not.
    let is_pending = *status == Ok(PENDING) && !output.is_empty() && !is_cut;
    let (holds, why) = match (status, want) {
        _ if is_pending => (None, format!("it reports pending work: {}", quoted(&output, false))),
        (Ok(PENDING), _) => {
            (None, format!("with exit status {PENDING} it must print the amount of pending work"))
        }
        (Err(why), _) => (None, why.clone()),
        (Ok(status @ (0 | 1)), _)
            if (*status == 0 || want.is_none())
                && let Some(why) = hidden_failure(command, *status, &errors) =>
        {
            (None, why)
        }
        (Ok(0), Some(want)) if !is_cut && output == lines(want) => {
            (Some(true), "it printed what was expected".to_owned())
        }
        (Ok(0), Some(want)) => {
            let (got, want) = (quoted(&output, *is_cut), quoted(&lines(want), false));
            (Some(false), format!("it printed {got}, but should print {want}"))
        }
        (Ok(0), None) => (Some(true), "it exited with status 0".to_owned()),
        (Ok(1), None) => {
            let shown = match output[..] {
                [] => last_error(),
                [line] => format!(": {}", clipped(line)),
                [first, ..] if *is_cut => format!(": {} (the first of many lines)", clipped(first)),
                [first, ..] => {
                    format!(": {} (the first of {} lines)", clipped(first), output.len())
                }
            };
            (Some(false), format!("it exited with status 1{shown}"))
        }
        (Ok(status), _) if (SIGNALED + 1..=SIGNALED + 64).contains(status) => {
            (None, format!("it was killed by signal {}{}", status - SIGNALED, last_error()))
        }
        (Ok(status), _) => (None, format!("it failed with exit status {status}{}", last_error())),
    };
    let is_whole =
        !is_cut && fits(&output, CheckResult::MAX_OUTPUT_LINES) && fits(&errors, MAX_ERROR_LINES);
    let errors = &errors[errors.len().saturating_sub(MAX_ERROR_LINES)..];
    let errors = errors.iter().map(|line| clipped(line)).collect();
    let distance = match output[..] {
        [amount] if is_pending => amount.parse().unwrap_or(1),
        _ if is_pending => output.len() as u64,
        _ => distance(&output, &lines(want.unwrap_or_default())),
    };
    let hashes =
        output.iter().map(|line| BuildHasherDefault::<DefaultHasher>::new().hash_one(line));
    CheckResult {
        is_pending,
        digest: hashes.fold(0, u64::wrapping_add),
        holds,
        why,
        distance,
        output: first_lines(&output, *is_cut),
        is_cut: !is_whole,
        errors,
        ..Default::default()
    }
}

fn of_query(want: Option<&str>, rows: &[String]) -> CheckResult {
    let (text, want) = (rows.join("\n"), lines(want.unwrap_or_default()));
    // A row whose only value is NULL or empty is a row.
    let is_equal = || text.split('\n').map(str::trim).eq(want.iter().map(|line| line.trim()));
    let holds = if rows.is_empty() { want.is_empty() } else { is_equal() };
    let rows: Vec<&str> = rows.iter().map(String::as_str).collect();
    let words = |rows: &[&str]| match rows {
        [] => "no rows".to_owned(),
        [row] => format!("the row `{}`", clipped(row)),
        [row, ..] => format!("{} rows, beginning with `{}`", rows.len(), clipped(row)),
    };
    let why = match holds {
        true => format!("it returned {}", words(&rows)),
        false => format!("it returned {}, but should return {}", words(&rows), words(&want)),
    };
    let distance = distance(&rows, &want);
    CheckResult {
        holds: Some(holds),
        why,
        distance,
        output: first_lines(&rows, false),
        is_cut: !fits(&rows, CheckResult::MAX_OUTPUT_LINES),
        ..Default::default()
    }
}

/// The sum of the differences of their integers if nothing else differs, as in `pending: 3` and
/// `pending: 0`. Otherwise the number of lines that only one side has.
fn distance(got: &[&str], want: &[&str]) -> u64 {
    let surplus = |these: &[&str], those: &[&str]| {
        these.iter().filter(|line| !those.contains(line)).count() as u64
    };
    let [(got_text, got_numbers), (want_text, want_numbers)] = [got, want].map(split_integers);
    if got_text != want_text {
        return surplus(got, want) + surplus(want, got);
    }
    let pairs = got_numbers.into_iter().zip(want_numbers);
    pairs.map(|(got, want)| got.abs_diff(want)).fold(0, u64::saturating_add)
}

/// The text around the integers of these lines, without white space, and the integers.
fn split_integers(lines: &[&str]) -> (Vec<u8>, Vec<i64>) {
    let (mut text, mut numbers) = (Vec::new(), Vec::new());
    let continues =
        |one: &u8, next: &u8| (one.is_ascii_digit() || *one == b'-') && next.is_ascii_digit();
    for token in lines.iter().flat_map(|line| line.as_bytes().chunk_by(continues)) {
        let number = str::from_utf8(token).ok().and_then(|token| token.parse::<i64>().ok());
        text.extend(if number.is_some() { b"0" } else { token.trim_ascii() });
        numbers.extend(number);
    }
    (text, numbers)
}

/// Why an exit status of 0 or 1 says nothing about the system, if standard error shows that.
///
/// Interpreters exit with 1 after any uncaught exception, but only a failed assertion is a
/// violation. And a shell reports only the status of the last command of a pipeline, so
/// `psql … | sort` succeeds and prints nothing if the database is down.
fn hidden_failure(command: &str, status: i32, errors: &[&str]) -> Option<String> {
    const UNCAUGHT: [&str; 5] = [
        "Traceback (most recent call last):",
        "Exception in thread \"",
        "Node.js v",
        "SyntaxError: ",
        "IndentationError: ",
    ];
    const FAILURES: [&str; 7] =
        ["error", "fatal", "failed", "refused", "not found", "no such file", "permission denied"];
    let not_found = |line: &&&str| line.starts_with("/bin/sh: ") && line.ends_with("not found");
    if let Some(line) = errors.iter().find(not_found) {
        return Some(clipped(line));
    }
    let is_uncaught = errors.iter().any(|line| UNCAUGHT.iter().any(|mark| line.starts_with(mark)));
    if status == 1 && is_uncaught {
        let is_exception = |line: &&&str| {
            !line.starts_with(char::is_whitespace)
                && ["Error", "Exception"].iter().any(|word| line.contains(word))
        };
        if errors.iter().filter(is_exception).any(|line| line.contains("AssertionError")) {
            return None;
        }
        let line = errors.iter().rfind(is_exception).or(errors.last())?;
        return Some(format!("it ended with an uncaught exception: {}", clipped(line)));
    }
    let loses_status = command.replace("||", "").contains(['|', '`']) || command.contains("$(");
    let is_failure = |line: &&&str| FAILURES.iter().any(|word| line.to_lowercase().contains(word));
    let line = errors.iter().find(is_failure).filter(|_| loses_status)?;
    Some(format!(
        "a part of it printed the error `{}`, and the shell ignores the status of such a part; if \
         the message is harmless, send it to /dev/null",
        clipped(line)
    ))
}

/// The lines of a text, without white space around the text and at the end of each line.
fn lines(text: &str) -> Vec<&str> {
    text.trim().lines().map(str::trim_end).collect()
}

/// An output in a few words.
fn quoted(lines: &[&str], is_cut: bool) -> String {
    match lines {
        [] if is_cut => "a mebibyte of white space".to_owned(),
        [] => "nothing".to_owned(),
        [line] => format!("`{}`", clipped(line)),
        [line, ..] => {
            let more = if is_cut { "more than " } else { "" };
            format!("{more}{} lines, beginning with `{}`", lines.len(), clipped(line))
        }
    }
}

/// Whether these lines are recorded whole, if at most `limit` are.
fn fits(lines: &[&str], limit: usize) -> bool {
    lines.len() <= limit && lines.iter().all(|line| line.len() <= MAX_LINE_BYTES)
}

/// The part of an output that is recorded.
fn first_lines(lines: &[&str], is_cut: bool) -> Vec<String> {
    let mut first: Vec<_> =
        lines.iter().take(CheckResult::MAX_OUTPUT_LINES).map(|line| clipped(line)).collect();
    let least = if is_cut { "at least " } else { "" };
    match lines.len() - first.len() {
        0 => {}
        more => first.push(format!("… and {least}{more} more")),
    }
    first
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ended(command: &str, want: Option<&str>, status: i32, out: &str, err: &str) -> CheckResult {
        let (stdout, stderr) = (out.to_owned(), err.to_owned());
        of_command(command, want, &Finished { status: Ok(status), stdout, is_cut: false, stderr })
    }

    #[test]
    fn output_that_is_not_recorded_whole_is_marked() {
        let is_cut = |out: &str, err: &str| ended("check", None, 1, out, err).is_cut;
        assert!(!is_cut(&"a\n".repeat(40), &"b\n".repeat(15)));
        assert!(is_cut(&"a\n".repeat(41), ""));
        assert!(is_cut("", &"b\n".repeat(16)));
        assert!(is_cut(&"a".repeat(MAX_LINE_BYTES + 1), ""));
        assert_eq!(
            [40, 41].map(|rows| of_query(None, &vec!["a".to_owned(); rows]).is_cut),
            [false, true]
        );
    }

    #[test]
    fn numbers_show_progress_also_beside_text() {
        assert_eq!(distance(&[" -3"], &["4"]), 7);
        assert_eq!(distance(&["pending: 30", "{\"done\":8}"], &["pending: 0", "{\"done\":9}"]), 31);
        assert_eq!(distance(&["job 17", "job 18"], &[]), 2);
    }

    #[test]
    fn the_status_and_the_output_decide() {
        for (want, status, out, holds) in [
            (Some(""), 0, "\n", Some(true)),
            (Some("a\nb"), 0, "  a \r\nb\r\n\r\n", Some(true)),
            (Some(""), 0, "7\n", Some(false)),
            (Some("a\nb"), 0, "b\na\n", Some(false)),
            (Some("0"), 0, "", Some(false)),
            (Some(""), 1, "", None),
            (Some(""), 2, "7", None),
            (None, 0, "anything", Some(true)),
            (None, 1, "", Some(false)),
            (None, 2, "", None),
            (None, 127, "", None),
            (None, 137, "", None),
        ] {
            assert_eq!(ended("x", want, status, out, "").holds, holds, "{want:?} {status} {out}");
        }
    }

    #[test]
    fn only_a_failed_assertion_of_an_interpreter_is_a_violation() {
        let python = |last| format!("Traceback (most recent call last):\n  assert x\n{last}\n");
        let node = |first| format!("{first}\n    at x.js:1\n\nNode.js v20.1.0\n");
        let holds = |err: &str| ended("x | y", None, 1, "", err).holds;
        assert_eq!(holds(&python("AssertionError: 2 bookings")), Some(false));
        assert_eq!(holds(&python("ConnectionRefusedError: [Errno 111]")), None);
        assert_eq!(holds(&node("AssertionError [ERR_ASSERTION]: 2 == 1")), Some(false));
        assert_eq!(holds("  File \"x.py\", line 1\nSyntaxError: invalid syntax"), None);
        assert_eq!(holds(&node("TypeError: fetch failed")), None);
        assert_eq!(holds("Exception in thread \"main\" java.net.ConnectException"), None);
    }

    #[test]
    fn a_failure_within_a_pipeline_is_not_success() {
        let refused = "psql: error: connection refused";
        assert_eq!(ended("psql | sort", Some(""), 0, "", refused).holds, None);
        assert_eq!(ended("test -z \"$(psql)\"", None, 0, "", refused).holds, None);
        assert_eq!(ended("psql | grep -q x", None, 1, "", refused).holds, None);
        assert_eq!(ended("psq; true", None, 0, "", "/bin/sh: 1: psq: not found").holds, None);
        assert_eq!(ended("psql | sort", Some(""), 0, "", "NOTICE: x").holds, Some(true));
        assert_eq!(ended("psql || psql", Some(""), 0, "", refused).holds, Some(true));
    }

    #[test]
    fn a_long_output_is_cut_and_differs_from_its_beginning() {
        let stdout = format!("{}\n", "é".repeat(1_000)).repeat(100);
        let finished = Finished { status: Ok(0), stdout, is_cut: true, stderr: String::new() };
        let result = of_command("x", Some(&finished.stdout), &finished);
        assert_eq!(result.holds, Some(false));
        assert_eq!(result.output.last().unwrap(), "… and at least 60 more");
        assert!(result.output.concat().len() < 20_000);
    }

    #[test]
    fn an_empty_row_is_a_row() {
        assert_eq!(of_query(None, &[]).holds, Some(true));
        assert_eq!(of_query(None, &[String::new()]).holds, Some(false));
        assert_eq!(of_query(Some("1|a"), &["1|a".to_owned()]).holds, Some(true));
        assert_eq!(of_query(Some("a"), &["a".to_owned(), String::new()]).holds, Some(false));
        assert_eq!(of_query(Some("0"), &[]).holds, Some(false));
    }
}

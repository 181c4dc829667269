//! [`SuiteScreen`]: a line for each finished test, a moving one for running tests, and the failures
//! at the end, where users look first.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, Instant};

use danso_reports::explanation::text::{COLUMNS, wrap};
use danso_reports::suite::{Outcome, State, Suite, Test};
use danso_vocab::words::{counted, seconds};

use super::plain_style;
use crate::suite::{SuiteObserver, SuiteOptions};
use crate::terminal::status_line::StatusLine;
use crate::terminal::{escape, say};

/// How often a line is printed if the output is not a terminal.
const LINE_INTERVAL: Duration = Duration::from_secs(30);
/// The maximum number of characters of a reason in a line.
const MAX_REASON_CHARS: usize = 160;

/// The display of a running suite.
pub(crate) struct SuiteScreen {
    status: StatusLine,
    since: Instant,
}

impl SuiteScreen {
    pub(crate) fn new() -> SuiteScreen {
        SuiteScreen { status: StatusLine::new(LINE_INTERVAL), since: Instant::now() }
    }
}

impl SuiteObserver for SuiteScreen {
    fn started(&mut self, suite: &Suite, options: &SuiteOptions) {
        let shard = suite.shard.map(|it| format!(", shard {it}")).unwrap_or_default();
        let budget = options.budget.map_or_else(String::new, |b| format!(", for {b:?}"));
        say!(
            "suite {}: {}, seed {}, {} at once{budget}{shard}",
            shown(&suite.name),
            counted(suite.tests.len(), "test"),
            suite.seed,
            options.jobs
        );
        for test in suite.tests.iter().filter(|test| test.obstacle().is_some()) {
            super::print(&line(test));
        }
    }

    fn begun(&mut self, test: &Test) {
        if let Some(why) = &test.chosen {
            self.status.print(&format!(
                "chosen   {:>7}    {}  {}",
                "",
                shown(&test.name),
                shown(why)
            ));
        }
    }

    fn warned(&mut self, test: &Test, warnings: &str) {
        let warnings = escape::line(danso_reports::inert_line(warnings, 1000));
        self.status.print(&format!("warning  {:>7}    {}  {warnings}", "", shown(&test.name)));
    }

    fn ended(&mut self, test: &Test) {
        self.status.postpone();
        self.status.print(&line(test));
    }

    fn tick(&mut self, suite: &Suite, running: &BTreeMap<usize, Instant>) {
        if !self.status.is_due() {
            return;
        }
        let over = suite.tests.iter().filter(|t| t.outcome.is_over()).count();
        let names = running.iter().map(|(i, since)| {
            format!("{} ({:.0} s)", shown(&suite.tests[*i].name), since.elapsed().as_secs_f64())
        });
        let names = names.collect::<Vec<_>>().join(", ");
        let elapsed = self.since.elapsed().as_secs_f64();
        let words = format!("{elapsed:>5.0} s  {over} of {} done: {names}", suite.tests.len());
        self.status.show(|| words);
    }
}

/// A test as one line.
pub(crate) fn line(test: &Test) -> String {
    let time = match test.tries.as_slice() {
        [] => String::new(),
        _ => seconds(test.took()),
    };
    let flaky = test.flakiness().map_or_else(String::new, |flaky| format!("  {flaky}:"));
    let reason = match test.outcome {
        Outcome::Passed => String::new(),
        // The last lines have the reason.
        Outcome::Failed if let Some(it) = test.explanation() => {
            escape::line(format_args!("{flaky}  {}", shown(&it.name)))
        }
        _ => escape::line(format_args!(
            "{flaky}  {}",
            danso_reports::inert_line(&test.reason, MAX_REASON_CHARS)
        )),
    };
    format!("{} {time:>9}    {}{reason}", word(test.outcome), shown(&test.name))
}

/// An outcome, padded to the width of the longest.
fn word(outcome: Outcome) -> String {
    let word = match outcome {
        Outcome::Passed => "ok",
        Outcome::Failed => "FAIL",
        Outcome::Error => "ERROR",
        Outcome::Skipped => "skip",
        other => other.word(),
    };
    let style = match outcome {
        Outcome::Passed => plain_style().green(),
        Outcome::Failed | Outcome::Error => plain_style().red().bold(),
        Outcome::Unknown => plain_style().yellow(),
        _ => plain_style().dim(),
    };
    style.apply_to(format!("{word:<7}")).to_string()
}

fn shown(text: &str) -> String {
    escape::line(danso_reports::inert_line(text, 200))
}

/// The last lines: failures come last.
pub(crate) fn summary(suite: &Suite, root: &Path) {
    super::print("");
    for test in suite.bad().into_iter().rev() {
        super::print(&format!("{} {}", word(test.outcome), shown(&test.name)));
        test.explanation().iter().for_each(|it| print_indented(&it.headline));
        print_indented(&test.reason);
        if let Some(flaky) = test.flakiness() {
            say!("        {flaky}, all with seed {}", test.seed);
        }
        let folder = || test.decisive().and_then(|tried| tried.folder.clone());
        if let Some(report) = test.report() {
            say!("        report     {}", direct(root.join(report)).display());
        } else if let Some(folder) = folder() {
            say!("        folder     {}", root.join(folder).display());
        }
        if !test.reproduce.is_empty() {
            say!("        reproduce  {}", danso_reports::inert_line(&test.reproduce, 2000));
        }
    }
    say!("index       {}", root.join("index.html").display());
    say!("junit       {}", root.join("junit.xml").display());
    say!("reproduce   {}", danso_reports::inert_line(&suite.reproduce, 2000));
    if let State::CutShort(why) = &suite.state {
        say!("cut short   {}", shown(why));
    }
    say!("{} in {}", suite.counts(), seconds(suite.took));
}

/// On a terminal, lines break between words.
fn print_indented(text: &str) {
    let width = if super::prints_to_terminal() { COLUMNS - 8 } else { usize::MAX };
    wrap(&danso_reports::inert_line(text, 1000), width, usize::MAX)
        .iter()
        .for_each(|row| say!("        {row}"));
}

/// A merged report links to other folders.
fn direct(path: std::path::PathBuf) -> std::path::PathBuf {
    path.canonicalize().unwrap_or(path)
}

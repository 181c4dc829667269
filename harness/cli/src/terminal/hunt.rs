//! [`HuntScreen`]: what a hunt prints: a line for each event, a moving one with its progress, and
//! the result at the end.

use std::path::Path;
use std::time::Duration;

use danso_reports::hunt::{CrashPoints, Found, Hunt};
use danso_reports::inert_line;

use crate::hunt::HuntObserver;
use crate::terminal::status_line::StatusLine;
use crate::terminal::{escape, say};

/// How often a line is printed if the output is not a terminal.
const LINE_INTERVAL: Duration = Duration::from_secs(30);
/// The maximum number of characters of a reason.
const MAX_REASON_CHARS: usize = 400;
/// How many combinations of faults and roles are named.
const MAX_NAMED: usize = 6;
/// How many crash points are listed, and how many characters of each.
const MAX_POINTS: usize = 100;
const MAX_POINT_CHARS: usize = 60;

/// The display of a running hunt.
pub(crate) struct HuntScreen(StatusLine);

impl HuntScreen {
    pub(crate) fn new() -> HuntScreen {
        HuntScreen(StatusLine::new(LINE_INTERVAL))
    }
}

impl HuntObserver for HuntScreen {
    fn message(&self, line: &str) {
        self.0.print(&escape::line(line));
    }

    fn found(&self, found: &Found) {
        let (names, after) = (found.anomalies.join(", "), found.after.as_secs_f64());
        let (names, reason) =
            (inert_line(&names, MAX_REASON_CHARS), inert_line(&found.reason, MAX_REASON_CHARS));
        self.message(&format!("found       {names} after {after:.1} s, run {}", found.lifetime));
        self.message(&format!("            {reason}"));
        circumstances(found).for_each(|line| self.message(&line));
    }

    fn tick(&mut self, hunt: &Hunt, doing: &str) {
        self.0.show(|| progress(hunt, doing));
    }
}

/// The lines about the cause and the settings of an anomaly.
fn circumstances(found: &Found) -> impl Iterator<Item = String> {
    let line = |(name, text): (_, String)| {
        format!("            {name:<10} {}", inert_line(&text, MAX_REASON_CHARS))
    };
    found.circumstances().into_iter().map(line)
}

fn progress(hunt: &Hunt, doing: &str) -> String {
    let (tried, of) = hunt.combinations();
    let points = match hunt.crash_points.points.len() {
        0 => String::new(),
        all => format!("{} of {all} crash points  ", hunt.crash_points.tried()),
    };
    let calls = match hunt.calls.points.len() {
        0 => String::new(),
        all => format!("{} of {all} calls  ", hunt.calls.tried()),
    };
    format!(
        "{:>5.0} s  {} runs, {doing}  {points}{calls}coverage: {}  {tried} of {of} faults × roles  \
         {} found",
        hunt.took.as_secs_f64(),
        hunt.lifetimes.total(),
        coverage(hunt),
        hunt.found.len(),
    )
}

fn coverage(hunt: &Hunt) -> String {
    match hunt.last_new() {
        Some(last) => {
            let since = hunt.took.saturating_sub(last).as_secs();
            format!("{} points, the last new one {since} s ago", hunt.behaviours())
        }
        None => format!("{} points, none of them new", hunt.behaviours()),
    }
}

/// The result.
pub(crate) fn summary(hunt: &Hunt, root: &Path) {
    super::print("");
    point_table(&hunt.crash_points);
    call_table(&hunt.calls);
    for found in &hunt.found {
        let names = inert_line(&found.anomalies.join(", "), MAX_REASON_CHARS);
        say!("anomaly     {names}, in {} of {} runs", found.times, hunt.lifetimes.total());
        say!("            {}", inert_line(&found.reason, MAX_REASON_CHARS));
        if !found.diagram.is_empty() {
            danso_reports::calls::lines(&found.diagram)
                .iter()
                .for_each(|line| say!("              {line}"));
        }
        circumstances(found).for_each(|line| say!("{line}"));
        if let Some(test) = &found.test {
            say!("            test       {test}");
        }
        if !found.recurs.is_empty() {
            say!("            recurs in  {}", inert_line(&found.recurs, MAX_REASON_CHARS));
        }
        if let Some(folder) = &found.folder {
            say!("            report     {}", root.join(folder).join("report.html").display());
        }
        if let Some(history) = &found.history {
            say!("            shrunk     {}", root.join(history).display());
        }
        say!("            reproduce  {}", inert_line(&found.reproduce, 2000));
        for related in &found.related {
            let line = format!("{} ({})", related.anomalies.join(", "), related.reproduce);
            say!("            same cause {}", inert_line(&line, 2000));
        }
    }
    let counts = hunt.lifetimes;
    say!(
        "runs        {} in {:.1} s: {} valid, {} invalid, {} unknown, {} failed",
        counts.total(),
        hunt.took.as_secs_f64(),
        counts.valid,
        counts.invalid,
        counts.unknown,
        counts.failed
    );
    for runs in &hunt.undecided {
        say!("unknown     {} × {}", runs.times, inert_line(&runs.reason, MAX_REASON_CHARS));
        if let Some(folder) = &runs.folder {
            say!("            report     {}", root.join(folder).join("report.html").display());
        }
    }
    say!("points      {}", inert_line(&hunt.crash_points.summary(), MAX_REASON_CHARS));
    for line in hunt.crash_points.service_summaries() {
        say!("            {}", inert_line(&line, MAX_REASON_CHARS));
    }
    for (i, line) in hunt.calls.pair_summaries().iter().enumerate() {
        say!("{:<12}{}", if i == 0 { "calls" } else { "" }, inert_line(line, MAX_REASON_CHARS));
    }
    say!("coverage    {}", coverage(hunt));
    let (tried, of) = hunt.combinations();
    say!(
        "faults      {tried} of {of} combinations of a fault and a role took effect{}",
        missing(hunt)
    );
    for (name, error) in &hunt.failed_actions {
        let line = format!("the action {name} succeeded in no run: {error}");
        say!("warning     {}", inert_line(&line, MAX_REASON_CHARS));
    }
    say!("verdict     {}", hunt.verdict);
    say!("reason      {}", inert_line(&hunt.reason, 2 * MAX_REASON_CHARS));
    say!("reproduce   {}", inert_line(&hunt.reproduce, 2000));
    say!("report      {}", root.join("report.html").display());
}

/// A line for each point: the runs that reached it, the injections of each action, and the result.
fn point_table(table: &CrashPoints) {
    const TITLE: &str = "crash point";
    if table.points.is_empty() {
        return;
    }
    let shown = table.excerpt(MAX_POINTS);
    let names: Vec<_> = shown.iter().map(|p| inert_line(&p.name(), MAX_POINT_CHARS)).collect();
    let width = names.iter().map(|name| name.chars().count()).fold(TITLE.len(), usize::max);
    let titles: String = table.actions.iter().map(|action| format!("  {action}")).collect();
    say!("{TITLE:<width$}  runs{titles}  result");
    for (point, name) in shown.iter().zip(names) {
        let cell = |action: &String| match point.injected(action) {
            0 => format!("  {:>1$}", "-", action.len()),
            count => format!("  {count:>0$}", action.len()),
        };
        let cells: String = table.actions.iter().map(cell).collect();
        let result = inert_line(&point.result(&table.actions), MAX_REASON_CHARS);
        say!("{name:<width$}  {:>4}{cells}  {result}", point.runs);
    }
    if table.points.len() > shown.len() {
        say!("and {} more in the report", table.points.len() - shown.len());
    }
    super::print("");
}

/// A line for each call between services. The report has the injections of each action.
fn call_table(table: &CrashPoints) {
    if table.points.is_empty() {
        return;
    }
    let mut listed = table.clone();
    listed.points.retain(|call| call.during_load || call.is_tried());
    let shown = listed.excerpt(MAX_POINTS);
    say!("actions  faults  call");
    for call in &shown {
        let actions = format!("{} of {}", call.tried_actions(), call.possible.len());
        let name = inert_line(&call.name(), 2 * MAX_POINT_CHARS);
        let result = inert_line(&call.result(&table.actions), MAX_REASON_CHARS);
        say!("{actions:>7}  {:>6}  {name}: {result}", call.faults());
    }
    if table.points.len() > shown.len() {
        say!("and {} more in the report", table.points.len() - shown.len());
    }
    super::print("");
}

/// Some of the combinations that did not take effect.
fn missing(hunt: &Hunt) -> String {
    let missing = hunt.faults.iter().flat_map(|fault| {
        let roles = hunt
            .roles
            .iter()
            .zip(0..)
            .filter(|(_, i)| fault.possible[*i] && fault.lifetimes[*i] == 0);
        roles.map(|(role, _)| format!("{} of {role}", fault.kind))
    });
    let missing: Vec<String> = missing.collect();
    match missing.len() {
        0 => String::new(),
        n if n <= MAX_NAMED => format!("; not yet: {}", missing.join(", ")),
        n => format!("; not yet: {} and {} more", missing[..MAX_NAMED].join(", "), n - MAX_NAMED),
    }
}

//! [`HuntScreen`]: what a hunt prints: a line for each event, a moving one with its progress, and
//! the result at the end.

use std::path::Path;
use std::time::Duration;

use danso_hunt::HuntObserver;
use danso_record::Symptom;
use danso_record::hunt::{CrashPoints, Found, Hunt};
use danso_reports::{Summary, inert_line};
use danso_vocab::words::counted;

use crate::terminal::status_line::{StatusLine, time_left};
use crate::terminal::{escape, is_verbose, say};

/// How often a line is printed if the output is not a terminal.
const LINE_INTERVAL: Duration = Duration::from_secs(30);
/// The maximum number of characters of a reason.
const MAX_REASON_CHARS: usize = 400;
/// The same for the single outages that were tried. The report lists all.
const MAX_OUTAGE_CHARS: usize = 200;
/// How many combinations of faults and roles are named.
const MAX_NAMED: usize = 6;
/// How many crash points are listed, and how many characters of each.
const MAX_POINTS: usize = 100;
const MAX_POINT_CHARS: usize = 60;

/// The display of a running hunt, and its budget.
pub(crate) struct HuntScreen(StatusLine, Duration);

impl HuntScreen {
    pub(crate) fn new(budget: Duration) -> HuntScreen {
        HuntScreen(StatusLine::new(LINE_INTERVAL), budget)
    }
}

impl HuntObserver for HuntScreen {
    fn message(&self, line: &str) {
        self.0.print(&escape::line(line));
    }

    fn found(&self, found: &Found) {
        let (names, after) = (Symptom::join(&found.anomalies), found.after.as_secs_f64());
        let (names, reason) =
            (inert_line(&names, MAX_REASON_CHARS), inert_line(&found.reason, MAX_REASON_CHARS));
        let pair = found
            .pair()
            .map(|it| format!(" ({})", danso_vocab::scenario::pair_name(it)))
            .unwrap_or_default();
        self.message(&format!(
            "found       {names}{pair} after {after:.1} s, run {}",
            found.lifetime
        ));
        if is_verbose() {
            self.message(&format!("            {reason}"));
            circumstances(found).for_each(|line| self.message(&line));
        }
    }

    fn tick(&mut self, hunt: &Hunt, doing: &str) {
        self.0.show(|| progress(hunt, doing, self.1));
    }
}

/// The lines about the cause and the settings of an anomaly.
fn circumstances(found: &Found) -> impl Iterator<Item = String> {
    let line = |(name, text): (_, String)| {
        format!("            {name:<10} {}", inert_line(&text, MAX_REASON_CHARS))
    };
    found.circumstances().into_iter().map(line)
}

fn progress(hunt: &Hunt, doing: &str, budget: Duration) -> String {
    let left = time_left(budget.saturating_sub(hunt.took));
    format!("{left}  {} found  {}  {doing}", hunt.found.len(), tried(hunt))
}

/// `4 runs, 3 of 6 crash points`, without the points that no fault can reach.
fn tried(hunt: &Hunt) -> String {
    let tables = [(&hunt.crash_points, "crash point"), (&hunt.calls, "call")].into_iter();
    let tables = tables.filter(|(table, _)| !table.points.is_empty());
    let mut runs = counted(hunt.lifetimes.total(), "run");
    runs.extend(
        (!hunt.pairs.is_empty()).then(|| {
            format!(", {} of {}", hunt.completed_pairs(), counted(hunt.pairs.len(), "pair"))
        }),
    );
    tables.fold(runs, |all, (table, noun)| {
        let open = table.points.iter().filter(|it| it.is_reachable()).count();
        format!("{all}, {} of {}", table.tried(), counted(open, noun))
    })
}

/// The result.
pub(crate) fn summary(hunt: &Hunt, root: &Path) {
    let first = hunt.found.first();
    let explanation = first.and_then(|found| found.explanation.clone());
    let mut summary = Summary::new(hunt.verdict, explanation, is_verbose());
    summary.warn(hunt.first_remark());
    if is_verbose() {
        details(hunt, root);
    } else {
        add_briefly(hunt, &mut summary);
    }
    for bug in &hunt.known_bugs {
        summary.add(
            "known",
            &inert_line(&format!("{}: {}", bug.test, bug.described()), MAX_REASON_CHARS),
        );
    }
    summary.add("verdict", hunt.verdict.word());
    summary.add("reason", &inert_line(&hunt.reason, 2 * MAX_REASON_CHARS));
    summary.add("reproduce", &hunt.reproduce);
    summary.add("report", &root.join("report.html").to_string_lossy());
    let here = format!(" {}/", std::env::current_dir().unwrap_or_else(|_| ".".into()).display());
    let next = first.map(|found| &found.reproduce).or(hunt.reproduce_doubt.as_ref());
    summary.add("next", &next.map_or("", String::as_str).replacen(&here, " ", 1));
    super::summary::show(&summary);
}

/// A line for each anomaly, what is known about the cause of the first, and what was tested.
fn add_briefly(hunt: &Hunt, summary: &mut Summary) {
    let runs = counted(hunt.lifetimes.total(), "run");
    summary.add_pairs(hunt.found.iter().filter_map(|it| it.explanation.as_ref()));
    for (at, found) in hunt.found.iter().enumerate().filter(|(_, it)| it.pair().is_none()) {
        let names = inert_line(&Symptom::join(&found.anomalies), MAX_REASON_CHARS);
        let new = if hunt.known_bugs.is_empty() { "" } else { "new: " };
        let cause = found
            .cause
            .as_ref()
            .filter(|_| at > 0)
            .map(|it| format!(", at `{}`", inert_line(it, MAX_REASON_CHARS)));
        summary.add(
            "anomaly",
            &format!("{new}{names}{}, in {} of {runs}", cause.unwrap_or_default(), found.times),
        );
        let lines = found.circumstances().into_iter().filter(|_| at == 0);
        // The explanation has the others.
        for (name, text) in
            lines.filter(|(name, _)| ["after", "needs", "seen with", "settings"].contains(name))
        {
            summary.add(name, &inert_line(&text, MAX_REASON_CHARS));
        }
    }
    if hunt.found.is_empty() {
        let faults = match hunt.tried_faults.len() {
            0 => "no faults".to_owned(),
            1..=MAX_NAMED => hunt.fault_counts(),
            kinds => format!("{} faults of {kinds} kinds", hunt.tried_faults.values().sum::<u32>()),
        };
        let mut tested = format!("{}; {faults}", tried(hunt));
        if let Some(why) = &hunt.calls.unavailable {
            tested += &format!("; no faults at calls: {}", inert_line(why, MAX_REASON_CHARS));
        }
        summary.add("tested", &tested);
        summary.add("outages", &inert_line(&hunt.outages.tried(), MAX_OUTAGE_CHARS));
        for runs in hunt.undecided.iter().take(2) {
            summary.add(
                "unknown",
                &format!("{} × {}", runs.times, inert_line(&runs.reason, MAX_REASON_CHARS)),
            );
        }
    }
}

/// The tables, and all that is known about each anomaly.
fn details(hunt: &Hunt, root: &Path) {
    super::print("");
    point_table(&hunt.crash_points);
    call_table(&hunt.calls);
    for found in &hunt.found {
        let names = inert_line(&Symptom::join(&found.anomalies), MAX_REASON_CHARS);
        say!(
            "anomaly     {names}, in {} of {}",
            found.times,
            counted(hunt.lifetimes.total(), "run")
        );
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
            let line = format!("{} ({})", Symptom::join(&related.anomalies), related.reproduce);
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
    let outages = hunt.outages.tried();
    if !outages.is_empty() {
        say!("outages     {}", inert_line(&outages, MAX_REASON_CHARS));
    }
    say!("coverage    {} points", hunt.behaviours());
    let (tried, of) = hunt.combinations();
    say!(
        "faults      {tried} of {of} combinations of a fault and a role took effect{}",
        missing(hunt)
    );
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

//! [`Summary`]: how a command ends on a terminal: one explanation, then named lines for people and scripts.

mod verbose;

use std::collections::{BTreeMap, BTreeSet};

use danso_record::explanation::Explanation;
use danso_record::{AnomalyCount, Record, inert};
use danso_vocab::scenario::{PairReport, pair_name};
use danso_vocab::words::counted;
use danso_vocab::{Verdict, warning};

use crate::checklist::{self, Checklist};
use crate::explanation::text::{self, COLUMNS, Line, Tone, wrap, wrap_clauses};
use crate::section::levels::sentences;
use crate::{fault_count, responses, skipped, tested};

/// The rows of a summary with an explanation, which leave one for the prompt.
const ROWS: usize = 23;
/// An explanation gets at least this many rows, and with `--verbose` at most the second number.
const LEAST_ROWS: usize = 8;
const VERBOSE_ROWS: usize = 200;
/// The rows of the reason, if the explanation says the same.
const REASON_ROWS: usize = 4;
const NAME_WIDTH: usize = 12;
const MAX_WARNINGS: usize = 10;
const MAX_TRACEBACK_LINES: usize = 60;
/// These lines have a command or a path, which must stay whole to be copied.
const UNBROKEN: [&str; 5] = ["reproduce", "report", "next", "shrunk", "check"];

/// What a command prints at its end.
#[derive(Clone, Debug)]
pub struct Summary {
    verdict: Verdict,
    explanation: Option<Explanation>,
    /// What a run without an explanation has shown.
    checklist: Option<Checklist>,
    /// With `--verbose`, what takes its place: the first anomalies with further evidence.
    in_full: Vec<Line>,
    /// The lines before the explanation, and those after it.
    before: Vec<(&'static str, String)>,
    after: Vec<(&'static str, String)>,
    /// The definition that a terminal shows after the text of a line `anomaly`.
    definitions: BTreeMap<String, String>,
    is_verbose: bool,
}

/// The pairs that were not completed, or that have a trial without a verdict.
fn undecided_pairs(record: &Record<'_>) -> Vec<String> {
    // The judge reports damaged notes.
    let reports = PairReport::from_history(record.history).unwrap_or_default();
    let incomplete = reports.iter().filter(|it| it.problem.is_some()).map(|it| pair_name(&it.pair));
    let stats = record.judgement.findings.iter().flat_map(|it| it.stats.keys());
    let open = stats.filter_map(|name| name.strip_prefix("undecided ")).map(str::to_owned);
    Vec::from_iter(incomplete.chain(open).collect::<BTreeSet<_>>())
}

impl Summary {
    /// One without named lines. With `is_verbose`, nothing is left out for lack of room.
    pub fn new(verdict: Verdict, explanation: Option<Explanation>, is_verbose: bool) -> Summary {
        Summary {
            verdict,
            explanation,
            checklist: None,
            in_full: Vec::new(),
            before: Vec::new(),
            after: Vec::new(),
            definitions: BTreeMap::new(),
            is_verbose,
        }
    }

    /// One with only the clearest explanation of a record; with `is_verbose`, with its first anomalies.
    pub fn explaining(record: &Record<'_>, is_verbose: bool) -> Summary {
        let judgement = record.judgement;
        let mut summary =
            Summary::new(judgement.verdict, judgement.explanations.first().cloned(), is_verbose);
        if is_verbose {
            summary.in_full = verbose::lines(judgement);
        }
        summary
    }

    /// That of a run or a check, up to the line `reproduce`. With `is_verbose`, it follows
    /// [`details`](crate::details), and does not repeat them.
    pub fn from_record(record: &Record<'_>, is_verbose: bool) -> Summary {
        let explanations = &record.judgement.explanations;
        let judgement = record.judgement;
        let mut summary = Summary::explaining(record, is_verbose);
        for text in warning::all(record.history).iter().take(MAX_WARNINGS) {
            summary.before.push(("warning", inert::clip(text, 1200)));
        }
        let mut reason = judgement.shown_reason();
        // The reason of a broken model or client continues with its traceback.
        let models = judgement.findings.iter().filter(|it| it.stats.contains_key("model-errors"));
        let interruption = judgement.interrupted.iter().map(|why| ("output", why));
        for (label, text) in models.map(|it| ("model", &it.reason)).chain(interruption) {
            let Some((first, traceback)) = text.split_once('\n') else { continue };
            for (i, line) in traceback.lines().take(MAX_TRACEBACK_LINES).enumerate() {
                summary.before.push((
                    if i == 0 { label } else { "" },
                    inert::clip(line.replace('\t', "    "), 240),
                ));
            }
            reason = reason.replace(text, first);
        }
        if !is_verbose {
            summary.add_briefly(record, explanations);
            if record.plan.is_some() && explanations.is_empty() {
                summary.checklist = Checklist::from_record(record);
            }
        }
        summary.add("skipped", &skipped::with_advice(record).unwrap_or_default());
        summary.add("hint", skipped::recommendation(record).unwrap_or_default());
        summary.add("verdict", judgement.verdict.word());
        if let Some(why) =
            judgement.interrupted.as_ref().filter(|_| is_verbose || explanations.is_empty())
        {
            summary.add(
                "interrupted",
                &inert::clip(why.lines().next().unwrap_or("the run was interrupted"), 600),
            );
        }
        summary.add("reason", &inert::clip(&reason, 1200));
        summary.add("reproduce", &judgement.reproduce);
        summary
    }

    /// Adds the little of the details that a verdict needs.
    fn add_briefly(&mut self, record: &Record<'_>, explanations: &[Explanation]) {
        self.add_pairs(explanations.iter());
        let scope = AnomalyCount::scope(record.judgement);
        for explanation in explanations.iter().filter(|it| !it.name.is_empty() && it.pair.is_none())
        {
            let key =
                explanation.key.as_ref().map(|key| format!(" on key {key}")).unwrap_or_default();
            let count =
                (explanation.count > 1).then(|| format!(" ({} {scope})", explanation.count));
            let text = format!("{}{key}{}", explanation.name, count.unwrap_or_default());
            self.add("anomaly", &text);
            if Some(explanation) != self.explanation.as_ref() && !explanation.definition.is_empty()
            {
                self.definitions.insert(text, explanation.definition.clone());
            }
        }
        if !explanations.is_empty() {
            self.add("undecided", &inert::clip(undecided_pairs(record).join(", "), 240));
            return;
        }
        for (checker, levels) in record.judgement.levels.iter().filter(|_| record.plan.is_none()) {
            let name = if checker == "consistency" { "consistency" } else { "isolation" };
            self.add(name, &sentences(levels).join(" "));
        }
        for response in responses::unexpected(record.history)
            .iter()
            .take(2)
            .filter(|_| self.verdict != Verdict::Valid)
        {
            let body = response.body.split_whitespace().collect::<Vec<_>>().join(" ");
            self.after
                .push(("unexpected", format!("{} {}", response.heading, inert::brief(body, 120))));
        }
        let missed = tested::not_reached(record);
        self.add("not reached", &missed.join(", "));
        if record.plan.is_some() {
            let faults = || record.judgement.faults.iter().filter(|fault| fault.took_effect());
            let kinds = fault_count::kinds(faults());
            let kinds = match kinds.len() {
                0 => String::new(),
                1..=3 => format!(" ({})", kinds.join(", ")),
                count => format!(" of {count} kinds"),
            };
            let (ops, faults) = (
                counted(record.history.len() as u64, "operation"),
                counted(faults().count() as u64, "fault"),
            );
            let seconds = record.history.end().secs();
            let mut tested = format!("{ops} in {seconds:.1} s, with {faults}{kinds}");
            tested.extend(tested::unreached_clients(record).map(|words| format!("; {words}")));
            self.add("tested", &tested);
        }
    }

    /// Adds a line for each name of an anomaly that pairs of operations have.
    pub fn add_pairs<'e>(&mut self, explanations: impl Iterator<Item = &'e Explanation> + Clone) {
        let all = explanations.filter_map(|it| Some((&it.name, it.pair.as_ref()?)));
        let mut seen = BTreeSet::new();
        for (name, _) in all.clone().filter(|(name, _)| seen.insert(*name)) {
            let pairs: Vec<_> =
                all.clone().filter(|it| it.0 == name).map(|it| pair_name(it.1)).collect();
            self.add("anomaly", &format!("{name}: {}", pairs.join(", ")));
        }
    }

    /// Explains each pair with an anomaly, however many rows that takes.
    pub fn explain_all_pairs(&mut self, explanations: &[Explanation]) {
        if self.in_full.is_empty() && explanations.iter().filter(|it| it.pair.is_some()).count() > 1
        {
            self.in_full = explanations.iter().flat_map(|it| text::lines(it, ROWS)).collect();
        }
    }

    /// Adds a warning before the explanation.
    pub fn warn(&mut self, text: Option<String>) {
        self.before.extend(text.map(|text| ("warning", inert::line(&text))));
    }

    /// Adds a line with this name, unless the text is empty.
    pub fn add(&mut self, name: &'static str, text: &str) {
        self.after.extend((!text.is_empty()).then(|| (name, inert::line(text))));
    }

    /// Its lines. Unless they are `wrapped` for a terminal, each named line stays one, for scripts.
    pub fn lines(&self, wrapped: bool) -> Vec<Line> {
        let fields = |all: &[(&str, String)], wrapped| -> Vec<Line> {
            all.iter().flat_map(|(name, text)| self.field(name, text, wrapped)).collect()
        };
        let height = |all: &[(&str, String)]| -> usize {
            fields(all, true).iter().map(|it| it.text.chars().count().div_ceil(COLUMNS)).sum()
        };
        let left = ROWS.saturating_sub(height(&self.before) + height(&self.after));
        let rows = if self.is_verbose { VERBOSE_ROWS } else { left.max(LEAST_ROWS) };
        let explanation = match &self.explanation {
            Some(explanation) if self.in_full.is_empty() => text::lines(explanation, rows),
            _ => self.in_full.clone(),
        };
        let checklist = self.checklist_lines();
        [fields(&self.before, wrapped), explanation, checklist, fields(&self.after, wrapped)]
            .concat()
    }

    fn checklist_lines(&self) -> Vec<Line> {
        let Some(Checklist { sentence, properties }) = &self.checklist else { return Vec::new() };
        let mut lines = Vec::new();
        let mut add = |tone, start: String, text: &str| {
            let indent = start.chars().count();
            let rows = wrap(&inert::line(text), COLUMNS - indent, usize::MAX);
            let starts = std::iter::once(start).chain(std::iter::repeat(" ".repeat(indent)));
            lines.extend(starts.zip(rows).map(|(start, row)| Line { tone, text: start + &row }));
        };
        let tone = if self.verdict == Verdict::Valid { Tone::Good } else { Tone::Warning };
        add(tone, format!("{} ", checklist::sign(self.verdict)), sentence);
        let width = properties.iter().map(|it| it.name.chars().count()).max().unwrap_or(0);
        for property in properties {
            let sign = property.verdict.map_or(" ", checklist::sign);
            let is_open = property.verdict == Some(Verdict::Unknown);
            let tone = if is_open { Tone::Warning } else { Tone::Plain };
            add(tone, format!("  {sign} {:width$}  ", property.name), &property.text());
        }
        lines.push(Line { tone: Tone::Plain, text: String::new() });
        lines
    }

    /// The text of a line `anomaly` with the first clause of its definition, if that fits.
    fn with_definition(&self, text: &str) -> Option<String> {
        let words = self.definitions.get(text)?.split([':', '.']).next()?;
        Some(format!("{text}  # {words}")).filter(|it| it.chars().count() <= COLUMNS - NAME_WIDTH)
    }

    fn field(&self, name: &str, text: &str, wrapped: bool) -> Vec<Line> {
        let tone = match (name, self.verdict) {
            ("verdict", Verdict::Valid) => Tone::Good,
            ("verdict", Verdict::Invalid) => Tone::Wrong,
            ("verdict" | "warning" | "not reached" | "undecided", _) => Tone::Warning,
            _ => Tone::Plain,
        };
        let is_limited = name == "reason" && self.explanation.is_some() && !self.is_verbose;
        let limit = if self.explanation.as_ref().is_some_and(|it| !it.fields.is_empty()) {
            2
        } else {
            REASON_ROWS
        };
        let rows = match wrapped && !UNBROKEN.contains(&name) {
            true if let Some(line) = self.with_definition(text) => vec![line],
            // The checklist has all of it.
            true if name == "reason" && self.checklist.is_some() => {
                wrap_clauses(text, COLUMNS - NAME_WIDTH, 1)
            }
            true if is_limited => wrap_clauses(text, COLUMNS - NAME_WIDTH, limit),
            true => wrap(text, COLUMNS - NAME_WIDTH, usize::MAX),
            false if is_limited => wrap(text, REASON_ROWS * COLUMNS - NAME_WIDTH, 1),
            false => vec![text.to_owned()],
        };
        let names = std::iter::once(name).chain(std::iter::repeat(""));
        names
            .zip(rows)
            .map(|(name, row)| Line { tone, text: format!("{name:<NAME_WIDTH$}{row}") })
            .collect()
    }
}

//! The summary of a run or of a checked history.

use danso_record::Judgement;
use danso_reports::Summary;
use danso_reports::explanation::text::Tone;
use danso_runner::check::load::Loaded;
use danso_runner::check::record;

use crate::terminal::{escape, is_verbose};

/// Prints the explanation and the verdict, followed by these named lines.
pub(crate) fn print(loaded: &Loaded, judgement: &Judgement, more: &[(&'static str, String)]) {
    let mut summary = begin(loaded, judgement);
    more.iter().for_each(|(name, text)| summary.add(name, text));
    show(&summary);
}

/// Prints those of `danso check`, which explains all pairs.
pub(crate) fn print_checked(loaded: &Loaded, judgement: &Judgement) {
    let mut summary = begin(loaded, judgement);
    summary.explain_all_pairs(&judgement.explanations);
    show(&summary);
}

/// Prints the details, if they are asked for, and returns what follows them.
fn begin(loaded: &Loaded, judgement: &Judgement) -> Summary {
    let record = record::record(loaded, judgement);
    if is_verbose() {
        super::print(&escape::lines(&danso_reports::details(&record)));
    }
    let mut summary = Summary::from_record(&record, is_verbose());
    if let Some(words) = loaded
        .plan
        .as_ref()
        .and_then(|plan| danso_judge::expectation::outcome_of_run(plan, judgement))
    {
        summary.add("expected", &words.to_string());
    }
    summary
        .add("note", danso_judge::advice(judgement).filter(|_| is_verbose()).unwrap_or_default());
    summary
}

/// Prints a summary, in colour on a terminal.
pub(crate) fn show(summary: &Summary) {
    for line in summary.lines(super::prints_to_terminal()) {
        let style = super::plain_style();
        let style = match line.tone {
            Tone::Plain => style,
            Tone::Faint => style.dim(),
            Tone::Warning => style.yellow(),
            Tone::Wrong => style.red().bold(),
            Tone::Good => style.green().bold(),
        };
        super::print(&style.apply_to(escape::line(&line.text)).to_string());
    }
}

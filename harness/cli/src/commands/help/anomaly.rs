//! `danso help ANOMALY`: the entries of the catalog of anomalies.

use std::fmt::Write as _;

use danso_checkers::isolation;
use danso_record::catalog::{Entry, entries};
use danso_vocab::suggest;

/// The anomalies that `--anomalies G1` stands for.
const G1: [&str; 4] = ["G0", "G1a", "G1b", "G1c"];

/// The signs of the notation that need an explanation.
const LEGEND: [(&str, &str); 4] = [
    ("&", "marks an operation that is concurrent with the previous one"),
    ("…", "marks an operation that is concurrent with all later ones"),
    ("@", "precedes the node that receives the request"),
    ("→ info", "means that the outcome is unknown"),
];

/// `stale-read` for `Stale read`, `STALE_READ` or Jepsen's `:stale-read`.
fn normalize(name: &str) -> String {
    name.trim_matches([':', ' ']).to_lowercase().replace(['_', ' '], "-")
}

/// Every meaning of the anomaly with this name or alias, in Markdown.
pub(super) fn page(name: &str) -> Option<String> {
    let name = normalize(name);
    let aliased = if name == "g1" { G1.into() } else { Vec::from_iter(isolation::anomaly(&name)) };
    let is_meant = |entry: &Entry| {
        entry.names().any(|known| normalize(known) == name)
            || aliased.contains(&entry.name) && entry.applies_to("closed-predicate")
    };
    let text: String = entries().filter(is_meant).map(|entry| describe(&entry)).collect();
    (!text.is_empty()).then(|| text + "`danso help anomalies` lists all anomalies.\n")
}

fn describe(entry: &Entry) -> String {
    let mut text = format!("# {} ({})\n\n{}\n\n", entry.name, entry.section, entry.definition);
    if !entry.notes.is_empty() {
        let _ = writeln!(text, "{}\n", entry.notes);
    }
    let example = entry.example();
    let lines = example.lines.join("\n");
    let Some(command) = example.command else {
        return format!("{text}Example: {lines}\n\n");
    };
    let _ = writeln!(text, "Example:\n\n```text\n{lines}\n```\n");
    for (sign, meaning) in LEGEND.iter().filter(|(sign, _)| lines.contains(sign)) {
        let _ = write!(text, "`{sign}` {meaning}. ");
    }
    format!("{text}To reproduce it:\n\n```sh\n{command}\n```\n\n")
}

/// The anomaly that `word` probably misspells, unless one of the `topics` is as similar.
pub(super) fn similar(word: &str, topics: &[&str]) -> Option<String> {
    let word = normalize(word);
    let names: Vec<String> = entries().flat_map(Entry::names).map(normalize).collect();
    let name = suggest::similar(&word, &Vec::from_iter(names.iter().map(String::as_str)))?;
    let distance = |other| strsim::damerau_levenshtein(&word, other);
    // A single word of a name, such as `lease`, is better answered by the pages about it.
    if distance(name) > (word.len() / 3).max(1)
        || suggest::similar(&word, topics).is_some_and(|topic| distance(topic) <= distance(name))
    {
        return None;
    }
    let entry = entries().find(|entry| entry.name.eq_ignore_ascii_case(name));
    Some(entry.map_or(name, |entry| entry.name).to_owned())
}

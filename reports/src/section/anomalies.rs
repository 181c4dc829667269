//! The anomalies, each on at most one card. Those with an explanation begin the page.

mod card;

use std::collections::BTreeSet;

use danso_record::explanation::Explanation;
use danso_record::{Anomaly, AnomalyCount, Record, inert};
use danso_vocab::{Name, Verdict};
use maud::{Html, html};

use crate::{explanation, link};

/// The most kinds of anomalies that are explained on the page.
const MAX_EXPLAINED: usize = 8;
/// The maximum number of cards: readers would ignore more.
const MAX_CARDS: usize = 20;

/// The maximum number of lines for anomalies without a card, one line each.
const MAX_LINES: usize = 200;

/// An anomaly with its checker and its number on the page, from 1 in the order of the results.
struct NumberedAnomaly<'r> {
    number: usize,
    checker: &'r Name,
    anomaly: &'r Anomaly,
    explanation: Option<&'r Explanation>,
}

/// All anomalies of one name.
struct AnomalyGroup<'r> {
    name: &'r Name,
    /// Those with an explanation come first.
    found: Vec<NumberedAnomaly<'r>>,
    /// Their number, and the number that the checkers counted.
    count: AnomalyCount,
    /// The number of them that have a card.
    cards: usize,
}

fn numbered<'r>(record: &Record<'r>) -> impl Iterator<Item = NumberedAnomaly<'r>> {
    let judgement = record.judgement;
    let all = judgement
        .findings
        .iter()
        .flat_map(|finding| finding.anomalies.iter().map(|anomaly| (&finding.checker, anomaly)));
    all.enumerate().map(|(position, (checker, anomaly))| {
        let explanation = (judgement.explanations.iter().take(MAX_EXPLAINED))
            .find(|explanation| !explanation.name.is_empty() && explanation.anomaly == position);
        NumberedAnomaly { number: position + 1, checker, anomaly, explanation }
    })
}

/// The cards with an explanation, the clearest first. The banner has the headline of that one.
pub(crate) fn explained(record: &Record<'_>) -> Html {
    html! {
        @for (rank, explanation) in record.judgement.explanations.iter().take(MAX_EXPLAINED).enumerate() {
            @let card = match numbered(record).find(|found| found.explanation == Some(explanation)) {
                Some(found) => card::render(record, &found),
                None => explanation::html::render(Some(record), explanation, "step"),
            };
            @if rank == 0 { (card) }
            @else { details .also { summary { "Also: " (explanation.headline) } (card) } }
        }
    }
}

/// The index of all anomalies, and the cards without an explanation.
pub(crate) fn render(record: &Record<'_>) -> Option<Html> {
    let groups = groups(record);
    if groups.is_empty() {
        return empty_message(record).map(|message| html! { p .none { (message) } });
    }
    let alone = groups.len() == 1 && groups[0].found.len() == 1;
    if alone && groups[0].found[0].explanation.is_some() {
        return None;
    }
    Some(html! {
        @if !alone { (index(record, &groups)) }
        @for group in &groups { (cards(record, group)) }
        (others(record, &groups))
    })
}

/// Why there are no anomalies. An empty section must not look like a success.
fn empty_message(record: &Record<'_>) -> Option<&'static str> {
    match (record.judgement.verdict, &record.judgement.interrupted, record.history.is_empty()) {
        (_, _, true) => Some("No operation was recorded, so nothing was checked."),
        (_, Some(_), _) => Some("No anomaly was found before the run was interrupted."),
        // The banner says so.
        (Verdict::Valid | Verdict::Unknown, None, _) => None,
        (Verdict::Invalid, None, _) => {
            Some("The verdict is invalid, but no anomaly was recorded with it.")
        }
    }
}

/// Anomalies by name, in order of first appearance. Cards are distributed so that a frequent name
/// leaves room for a rare one.
fn groups<'r>(record: &Record<'r>) -> Vec<AnomalyGroup<'r>> {
    let mut groups: Vec<AnomalyGroup<'r>> = Vec::new();
    let counts = AnomalyCount::by_name(record.judgement);
    for found in numbered(record) {
        let anomaly = found.anomaly;
        match groups.iter_mut().find(|group| *group.name == anomaly.name) {
            Some(group) => group.found.push(found),
            None => {
                let count = counts.get(&*anomaly.name).copied().unwrap_or_default();
                groups.push(AnomalyGroup {
                    name: &anomaly.name,
                    found: vec![found],
                    count,
                    cards: 0,
                });
            }
        }
    }
    let mut left = MAX_CARDS;
    for group in &mut groups {
        group.found.sort_by_key(|found| found.explanation.is_none());
        group.cards = group.found.iter().filter(|found| found.explanation.is_some()).count();
        left -= group.cards;
    }
    for _ in 0..left {
        let incomplete = groups.iter_mut().filter(|group| group.cards < group.found.len());
        let Some(group) = incomplete.min_by_key(|group| group.cards) else { break };
        group.cards += 1;
    }
    groups
}

/// The number of anomalies of each name, with links.
fn index(record: &Record<'_>, groups: &[AnomalyGroup<'_>]) -> Html {
    html! {
        ul .index {
            @for group in groups.iter().take(MAX_LINES) {
                li {
                    @match group.found.as_slice() {
                        [first] => {
                            (to_card(record, first, group.cards > 0, &inert::clip(group.name, 60)))
                            (on(first.anomaly))
                            @if group.count.is_partial() { " (" (group.count) ")" }
                        }
                        many => {
                            (to_card(record, &many[0], group.cards > 0, &inert::clip(group.name, 60)))
                            " × " (group.count) ": "
                            @let subjects = subjects(many);
                            @for (i, found) in many.iter().take(8).enumerate() {
                                @if i > 0 { ", " }
                                (to_card(record, found, i < group.cards, &subjects[i]))
                            }
                            @if many.len() > 8 { " …" }
                        }
                    }
                }
            }
        }
    }
}

/// A link to the card; without one, to the anomaly's first operation in the timeline.
fn to_card(record: &Record<'_>, found: &NumberedAnomaly<'_>, has_card: bool, words: &str) -> Html {
    match found.anomaly.ops.first() {
        _ if has_card => html! { a href={ "#anomaly-" (found.number) } { (words) } },
        Some(op) => link::op(record, *op, words),
        None => html! { (words) },
    }
}

/// What distinguishes anomalies: their keys, or else their first operations, or else their numbers.
fn subjects(all: &[NumberedAnomaly<'_>]) -> Vec<String> {
    let distinct = |subject: fn(&Anomaly) -> Option<String>| {
        let subjects: Vec<_> = all.iter().filter_map(|found| subject(found.anomaly)).collect();
        (subjects.iter().collect::<BTreeSet<_>>().len() == all.len()).then_some(subjects)
    };
    distinct(|anomaly| Some(inert::clip(anomaly.key.as_ref()?, 40)))
        .or_else(|| distinct(|anomaly| Some(anomaly.ops.first()?.to_string())))
        .unwrap_or_else(|| all.iter().map(|found| format!("anomaly {}", found.number)).collect())
}

fn on(anomaly: &Anomaly) -> Html {
    html! {
        @if let Some(key) = &anomaly.key { " on key " code { (inert::clip(key, 80)) } }
    }
}

fn cards(record: &Record<'_>, group: &AnomalyGroup<'_>) -> Html {
    let explained = group.found.partition_point(|found| found.explanation.is_some());
    // Without any explanation, the first card of each name is open.
    let expanded =
        usize::from(record.judgement.explanations.is_empty()).clamp(explained, group.cards);
    let open = &group.found[explained..expanded];
    let folded = &group.found[expanded..group.cards];
    html! {
        @for found in open { (card::render(record, found)) }
        @if !folded.is_empty() {
            details .more {
                summary { (folded.len()) " more " (inert::clip(group.name, 60)) }
                @for found in folded { (card::render(record, found)) }
            }
        }
    }
}

/// A line for each anomaly without a card.
fn others(record: &Record<'_>, groups: &[AnomalyGroup<'_>]) -> Html {
    let rest: Vec<&NumberedAnomaly<'_>> = groups.iter().flat_map(|g| &g.found[g.cards..]).collect();
    if rest.is_empty() {
        return html! {};
    }
    html! {
        details .more {
            summary { (rest.len()) " more anomalies, one per line" }
            ol .explain {
                @for found in rest.iter().take(MAX_LINES) {
                    li {
                        b { (inert::clip(&found.anomaly.name, 60)) } (on(found.anomaly)) ": "
                        (link::prose(record, &inert::clip(&found.anomaly.because, 400)))
                    }
                }
            }
            @if rest.len() > MAX_LINES {
                p .warning { (rest.len() - MAX_LINES) " more anomalies are listed only in results.json." }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use danso_record::{Finding, Judgement};
    use danso_vocab::History;

    use super::*;

    fn anomaly(name: &'static str) -> Anomaly {
        Anomaly { name: name.into(), ..Anomaly::default() }
    }

    #[test]
    fn a_rare_anomaly_gets_its_card() {
        let mut anomalies = vec![anomaly("common"); 47];
        anomalies.push(anomaly("rare"));
        let findings = vec![Finding::invalid("saga", anomalies)];
        let (history, judgement) =
            (History::default(), Judgement { findings, ..Judgement::default() });
        let record = Record::new("", None, &history, &judgement);
        let groups = groups(&record);
        assert_eq!(groups.iter().map(|g| g.cards).collect::<Vec<_>>(), [19, 1]);
        assert_eq!(groups[1].found[0].number, 48);
    }
}

//! The order of a saga's events: reports pairs whose proven order contradicts the required one.

use super::super::case::SagaState;
use super::super::evidence::EffectKind;
use super::super::figure::Highlight;
use super::super::precedence::{Edge, Event};
use super::super::tally::AnomalyTally;
use super::Judge;

impl Judge<'_, '_> {
    /// Reports steps, compensations and decisions in the wrong order. Returns whether the order of
    /// some steps is unknown, and that of some compensations.
    pub(super) fn order(&self, case: &SagaState, tally: &mut AnomalyTally) -> [bool; 2] {
        let precedence = self.precedence(case);
        let mut reported = false;
        for (first, second, why) in precedence.contradictions() {
            if let (Event::Apply(i), Event::Compensate(j) | Event::Null(j)) =
                (first.event, second.event)
                && i == j
                && case.late & (1 << i) != 0
            {
                continue; // already reported as a late step
            }
            reported = true;
            let (a, b) = (self.words(first.event), self.words(second.event));
            let by = if second.needs_timestamps(&first) { ", by their timestamps" } else { "" };
            let because = format!("saga {}: {b} came before {a}{by}", self.saga(case));
            let highlight = Highlight::Reversed(first.event, second.event);
            self.report_highlighted(tally, anomaly(why, first.event), case, because, &highlight);
        }
        // Requested after the decision to abort: a message in flight cannot explain that.
        for (i, at) in case.firsts(EffectKind::Apply).filter(|(i, _)| case.late & (1 << i) == 0) {
            let after = self.evidence.effects.after[at];
            if let Some(abort) = case.abort.get().filter(|abort| after > abort.raw()) {
                reported = true;
                let because = format!(
                    "saga {}: {} was asked for after {} had decided to abort (record {})",
                    self.saga(case),
                    self.name(i),
                    self.definition.decider,
                    abort.raw()
                );
                let highlight = Highlight::Forbidden(Event::Abort, Event::Apply(i as u8));
                self.report_highlighted(tally, "orphan-step", case, because, &highlight);
            }
        }
        if !reported && case.late == 0 && precedence.is_cyclic() {
            let picture = self.picture(case, &precedence);
            let cycle = picture.cycle();
            let worst = cycle.iter().filter(|(_, _, why)| !why.is_observed()).min_by_key(|e| e.2);
            let name = worst.map_or("wrong-step-order", |(a, _, why)| anomaly(*why, a.event));
            let words: Vec<String> = cycle
                .iter()
                .map(|(a, b, why)| format!("{} before {} ({why})", a.words, b.words))
                .collect();
            let because = format!(
                "saga {}: its events cannot be put in any legal order: {}",
                self.saga(case),
                words.join(", ")
            );
            self.report_highlighted(tally, name, case, because, &Highlight::Cycle);
        }
        [
            precedence.is_unproven(&[Edge::ProgramOrder]),
            precedence.is_unproven(&[Edge::ReverseOrder, Edge::NoLateStep]),
        ]
    }
}

/// The name of the anomaly if this rule, that `first` comes first, is violated.
fn anomaly(why: Edge, first: Event) -> &'static str {
    match (why, first) {
        (Edge::ProgramOrder, _) => "wrong-step-order",
        (Edge::ReverseOrder, _) => "wrong-compensation-order",
        (Edge::Compensates | Edge::NoLateStep, _) | (Edge::Decision, Event::Begin) => "orphan-step",
        _ => "early-decision",
    }
}

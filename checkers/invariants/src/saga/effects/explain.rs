//! An anomaly of one saga: its rows as lines, and their order as a graph.

use danso_checkers_common::brief::joined;
use danso_vocab::figure::{Edge, Graph, Vertex};
use danso_vocab::{Anomaly, Figure, OpId};

use super::case::{Case, Coverage, Due, Gap};
use super::log::{Claim, Effect};
use super::order::Reversal;
use crate::saga::table::{Action, members};

/// The number of rows of a saga that are listed.
const MAX_ROWS: usize = 80;

/// The violation in the graph of a saga.
pub(super) enum Mark<'a> {
    None,
    Reversed(&'a Reversal<'a>),
    /// An effect, and its repetition.
    Repeated(&'a Effect, &'a Effect),
    /// An effect that the outcome forbids.
    Forbidden(Action),
    Missing(Gap),
}

impl Case<'_> {
    /// `book_flight and book_hotel applied, book_flight compensated`
    pub(super) fn progress(&self) -> String {
        let list = |mask: u32| match mask {
            0 => "nothing".to_owned(),
            _ => joined(members(mask).map(|i| &self.table.steps[i].name), "and"),
        };
        format!("{} applied, {} compensated", list(self.applied), list(self.compensated()))
    }

    /// The anomaly; the tally gives it its name.
    pub(super) fn anomaly(
        &self,
        evidence: &dyn Coverage,
        because: String,
        mark: &Mark<'_>,
    ) -> Anomaly {
        let mut rows: Vec<&Effect> = self.all().collect();
        rows.sort_by_key(|effect| effect.time);
        rows.truncate(MAX_ROWS);
        let saga = self.saga;
        let open = saga.open.as_deref().filter(|_| self.claim().is_none());
        let claims: Vec<&Claim> = [saga.committed.as_deref(), saga.aborted.as_deref(), open]
            .into_iter()
            .flatten()
            .collect();
        let places = rows.iter().map(|it| it.place).chain(claims.iter().map(|it| it.place));
        let mut ops: Vec<OpId> = places.map(|place| place.op()).chain(saga.start).collect();
        ops.sort_unstable();
        ops.dedup();
        let line = |effect: &&Effect| {
            let at = effect.time.map(|time| format!(" at {}", self.log.clock.show(time.start)));
            let (at, place) = (at.unwrap_or_default(), evidence.show(effect.place));
            format!("{}{at} ({place})", self.words(effect))
        };
        let caveat = match mark {
            Mark::Reversed(_) => evidence.caveat(self, None),
            Mark::Missing(gap) => evidence.caveat(self, Some(*gap)),
            _ => None,
        };
        let graph = self.graph(&claims, mark);
        Anomaly {
            name: "".into(),
            key: Some((*saga.id).into()),
            ops,
            because,
            explain: rows.iter().map(line).chain(caveat).collect(),
            figure: (!graph.vertices.is_empty()).then_some(Figure::Graph(graph)),
        }
    }

    fn words(&self, effect: &Effect) -> String {
        let remark = match effect.action {
            _ if !effect.is_proven() => " (failed)",
            action if self.applied & action.mask() == 0 => " (nothing to compensate)",
            _ => "",
        };
        format!("{}{remark}", self.table.name(effect.action))
    }

    fn vertex(&self, action: Action, words: String, op: Option<OpId>) -> Vertex {
        Vertex { words, place: self.table.steps[action.step()].service.clone(), op }
    }

    /// The effects, with the observed order, or else the required one, without transitive edges.
    fn graph(&self, claims: &[&Claim], mark: &Mark<'_>) -> Graph {
        let nodes = &self.firsts;
        let effects =
            nodes.iter().map(|it| self.vertex(it.action, self.words(it), Some(it.place.op())));
        let outcomes = claims.iter().map(|claim| Vertex {
            words: if claim.word.is_empty() {
                "start failed".into()
            } else {
                claim.word.to_string()
            },
            place: Some("outcome".to_owned()),
            op: Some(claim.place.op()),
        });
        let mut vertices: Vec<Vertex> = effects.chain(outcomes).collect();
        let edge = |from: usize, to: usize, kind: &'static str, words: &str, guilty| Edge {
            from: from as u32,
            to: to as u32,
            kind: kind.into(),
            words: words.to_owned(),
            guilty,
        };
        let rule = |a: &Effect, b: &Effect| {
            self.required(a.action, b.action).filter(|_| !self.precedes(b, a))
        };
        let follows = |a: &Effect, b: &Effect| self.precedes(a, b) || rule(a, b).is_some();
        let mut edges = Vec::new();
        for (i, a) in nodes.iter().enumerate() {
            for (j, b) in nodes.iter().enumerate() {
                if nodes.iter().any(|c| follows(a, c) && follows(c, b)) {
                    continue;
                }
                edges.extend(match rule(a, b) {
                    _ if self.precedes(a, b) => Some(edge(i, j, "observed", "timestamps", false)),
                    rule => rule.map(|rule| edge(i, j, "required", rule.words(), false)),
                });
            }
        }
        let node = |action: Action| nodes.iter().position(|effect| effect.action == action);
        let (outcome, new) = ((!claims.is_empty()).then_some(nodes.len()), vertices.len());
        let mut accuse = |from: Option<usize>, to: Option<usize>, kind, words: &str| {
            let Some((from, to)) = from.zip(to) else { return };
            edges.retain(|it| (it.from, it.to) != (from as u32, to as u32));
            edges.push(edge(from, to, kind, words, true));
        };
        match *mark {
            Mark::None => {}
            Mark::Reversed(Reversal { first, second, rule }) => {
                accuse(node(second.action), node(first.action), "observed", "timestamps");
                accuse(node(first.action), node(second.action), "required", rule.words());
            }
            Mark::Repeated(first, again) => {
                let words = format!("{} again", self.table.name(again.action));
                vertices.push(self.vertex(again.action, words, Some(again.place.op())));
                accuse(node(first.action), Some(new), "observed", "repeated");
            }
            Mark::Forbidden(action) => {
                let pivot = members(self.pivots()).next().map(Action::forward);
                let cause = pivot.filter(|it| *it != action).and_then(node).or(outcome);
                accuse(cause, node(action), "required", "forbids");
            }
            Mark::Missing(Gap { action, due, .. }) => {
                let words = format!("{}: never", self.table.name(action));
                vertices.push(self.vertex(action, words, None));
                let (before, why) = match action.is_undo {
                    true => {
                        (node(Action::forward(action.step())), "an aborted saga is compensated")
                    }
                    false => (nodes.len().checked_sub(1), "a saga completes or is compensated"),
                };
                match due {
                    _ if action.is_undo => accuse(before, Some(new), "required", why),
                    Due::Before(next) => accuse(Some(new), node(next), "required", "program order"),
                    Due::AfterRecovery => accuse(before, Some(new), "required", why),
                    Due::BeforeOutcome | Due::WithOutcome => {
                        accuse(
                            Some(new),
                            outcome,
                            "required",
                            "a committed saga has all its steps",
                        );
                    }
                }
            }
        }
        Graph { vertices, edges }
    }
}

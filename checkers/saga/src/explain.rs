//! An anomaly of one saga: its rows, with those of the violation marked, and its graph.

mod diagram;
mod figure;
pub(crate) mod picture;

use danso_checkers_common::brief::brief;
use danso_vocab::evidence::{RowResult, SagaRow};
use danso_vocab::figure::Graph;
use danso_vocab::words::{counted, joined};
use danso_vocab::{Anomaly, Evidence, Figure, OpId};

use self::diagram::OUTCOME;
use self::picture::Picture;
use crate::effects::clock::Interval;
use crate::effects::log::{Attempt, Effect, Movement, Place, Uncertainty};
use crate::judge::case::{Case, Coverage, Due};
use crate::judge::precedence::Event;
use crate::judge::quantities;
use crate::judge::violation::{Mark, Violation};
use crate::table::{Action, SagaTable, members};

/// The number of rows of a saga that are listed, apart from those of the violation.
const MAX_ROWS: usize = 80;
/// The service of requests and responses.
pub(crate) const CLIENT: &str = "client";

/// What a row of this step moves: `stock: 2 of widget-1`.
pub(crate) fn amounts(table: &SagaTable, step: usize, moves: &[Movement]) -> String {
    let moves = table.conserved.iter().zip(moves);
    let known =
        moves.filter(|(quantity, it)| quantity.steps() & 1 << step != 0 && it.amount.is_some());
    let words = known.map(|(quantity, it)| format!("{}: {}", quantity.name, quantities::words(it)));
    words.collect::<Vec<_>>().join(", ")
}

impl Case<'_> {
    /// `book_flight and book_hotel applied, book_flight compensated`
    pub(crate) fn progress(&self) -> String {
        let list = |mask: u32| match mask {
            0 => "nothing".to_owned(),
            _ => joined(members(mask).map(|i| &self.table.steps[i].name), "and"),
        };
        format!("{} applied, {} compensated", list(self.applied), list(self.compensated()))
    }

    pub(crate) fn anomaly(&self, evidence: &dyn Coverage, violation: Violation) -> Anomaly {
        let Violation { name, because, mark } = violation;
        let (picture, graph) = self.diagram(&mark);
        let mut rows = self.journal.map_or_else(|| self.rows(evidence), |journal| journal.rows());
        for (place, problem) in self.problems(&mark, &picture) {
            // A response has the place of its request.
            if let Some((_, row)) = rows.iter_mut().rfind(|(own, _)| *own == place) {
                row.problem = problem;
            }
        }
        let (all, mut position) = (rows.len(), 0);
        rows.retain(|(_, row)| {
            position += 1;
            position <= MAX_ROWS || !row.problem.is_empty() || row.result == RowResult::Reported
        });
        let omitted = (all > rows.len())
            .then(|| format!("{} omitted", counted((all - rows.len()) as u64, "row")));
        let drawn = picture.graph.node_weights().map(|event| event.read);
        let mut ops: Vec<OpId> = rows.iter().map(|(place, _)| place.op()).chain(drawn).collect();
        ops.sort_by_key(|op| (Some(*op) != self.saga.start, *op));
        ops.dedup();
        rows.iter_mut().for_each(|(place, row)| row.place = evidence.show(*place));
        self.insert_missing(&mark, &mut rows);
        let mut facts = Vec::from_iter(omitted);
        if self.all().any(|it| it.attempt == Attempt::Failed && it.uncertainty != Uncertainty::Cut)
        {
            facts.push("the saga is illegal whether or not its failed attempts took effect".into());
        }
        facts.extend(match mark {
            Mark::Reversed(..) | Mark::Cycle => evidence.caveat(self, None),
            Mark::Missing(gap) => evidence.caveat(self, Some(gap)),
            _ => None,
        });
        let mut anomaly = Anomaly::new(name, because)
            .with_all(rows.into_iter().map(|(_, row)| row.into()))
            .with_all(facts.into_iter().map(Evidence::Text));
        let is_overdue = match mark {
            Mark::Missing(gap) => matches!(gap.due, Due::AfterRecovery),
            _ => name == "incomplete-saga",
        };
        anomaly.evidence.extend(evidence.advice(self).filter(|_| is_overdue).map(Evidence::Advice));
        // The rows do not show which order the journals prove.
        if let Some(graph) = self.journal.and(graph.as_ref()) {
            anomaly
                .evidence
                .extend(graph_lines(&picture, graph).into_iter().map(Evidence::Reasoning));
        }
        let (key, figure) = (Some((*self.saga.id).into()), graph.map(Figure::Graph));
        Anomaly { key, ops, figure, ..anomaly }
    }

    /// Its start, its effects and its outcomes, in order of time.
    fn rows(&self, evidence: &dyn Coverage) -> Vec<(Place, SagaRow)> {
        let (saga, is_run) = (self.saga, evidence.has_starts());
        let mut rows: Vec<(Option<Interval>, Place, SagaRow)> =
            self.all().map(|effect| (effect.time, effect.place, self.row(effect))).collect();
        let claims = [&saga.committed, &saga.aborted, &saga.ended].map(Option::as_deref);
        for claim in [self.open()].into_iter().chain(claims).flatten() {
            let word = if claim.word.is_empty() {
                "start failed"
            } else {
                claim.word.trim_end_matches(',')
            };
            let mut row =
                SagaRow::new(if is_run { CLIENT } else { OUTCOME }, word, RowResult::Reported);
            row.op = is_run.then(|| claim.place.op());
            // A span reports its outcome when it ends.
            rows.push((claim.time.map(|it| Interval { start: it.end, ..it }), claim.place, row));
        }
        rows.sort_by_key(|(time, ..)| (time.is_none(), *time));
        let start = saga.start.map(|op| {
            let mut row = SagaRow::new(CLIENT, "start", RowResult::Requested);
            row.op = Some(op);
            (Place { op: op.0, ..Place::default() }, row)
        });
        let rows = rows.into_iter().map(|(time, place, mut row)| {
            row.time = time.map(|time| self.log.clock.show(time.start)).unwrap_or_default();
            (place, row)
        });
        start.into_iter().chain(rows).collect()
    }

    fn row(&self, effect: &Effect) -> SagaRow {
        let (action, step) = (effect.action, effect.action.step());
        let result = match effect.attempt {
            Attempt::Done
                if self.applied & action.mask() == 0
                    && !self.table.has_only_effects()
                    && !self.was_attempted(Action::forward(step)) =>
            {
                RowResult::NoEffect
            }
            Attempt::Done => RowResult::Done,
            Attempt::Failed if effect.uncertainty == Uncertainty::Cut => RowResult::Done,
            Attempt::Failed => RowResult::Failed,
            Attempt::Refused => RowResult::Refused,
        };
        let mut row = SagaRow::new(&self.service(step), self.table.name(action), result);
        let item = effect.item.iter().map(|item| format!("item {}", brief(item)));
        let moved = Some(amounts(self.table, step, &effect.moves)).filter(|it| !it.is_empty());
        row.amounts = item.chain(moved).collect::<Vec<_>>().join(", ");
        row
    }

    /// The rows of a violation, and what is wrong with each.
    fn problems(&self, mark: &Mark, picture: &Picture) -> Vec<(Place, String)> {
        let nodes = self.nodes();
        let at = |event: Event, problem: String| {
            nodes.iter().find(|node| node.event == event).map(|node| (node.place, problem))
        };
        let problems = match *mark {
            Mark::None => Vec::new(),
            Mark::Rows(ref places, problem) => {
                places.iter().map(|it| Some((*it, problem.into()))).collect()
            }
            Mark::Reversed(first, second) => vec![
                at(first, format!("must precede {}", self.words(second))),
                at(second, "too early".into()),
            ],
            Mark::Cycle => {
                picture.cycle().iter().map(|(a, ..)| at(a.event, "in the cycle".into())).collect()
            }
            Mark::Late(first, second) => vec![at(second, format!("follows {}", self.words(first)))],
            Mark::Repeated(_, action, place) => {
                let again = self
                    .all()
                    .filter(|it| it.action == action && it.is_proven())
                    .take(MAX_ROWS / 4);
                let again =
                    again.map(|it| it.place).chain([place]).map(|it| Some((it, "repeated".into())));
                again.chain([at(self.event(action), "first effect".into())]).collect()
            }
            Mark::Forbidden(Event::Commit, event) => vec![at(event, "in a committed saga".into())],
            Mark::Forbidden(Event::Abort, event) => vec![at(event, "in an aborted saga".into())],
            Mark::Forbidden(cause, event) => {
                vec![at(event, format!("ruled out by {}", self.words(cause)))]
            }
            Mark::Missing(gap) if gap.action.is_undo => {
                vec![at(Event::Apply(gap.action.step), "not compensated".into())]
            }
            Mark::Missing(gap) => {
                let undo = gap.compensation().and_then(|undo| self.first(undo));
                let step = self.table.name(gap.action);
                vec![undo.map(|undo| (undo.place, format!("{step} never happened")))]
            }
        };
        problems.into_iter().flatten().collect()
    }

    /// Adds a missing effect where it was due.
    fn insert_missing(&self, mark: &Mark, rows: &mut Vec<(Place, SagaRow)>) {
        let Mark::Missing(gap) = *mark else { return };
        if gap.compensation().is_some() {
            // The saga is wrong from that compensation on, whatever happens later.
            return;
        }
        let step = gap.action.step();
        let needs_it = |it: &&Effect| {
            !gap.action.is_undo && self.table.steps[it.action.step()].needs & 1 << step != 0
        };
        let next = match gap.due {
            Due::Before(next) => self.first(next),
            _ => self.firsts.iter().copied().find(needs_it),
        };
        let before_next =
            next.and_then(|next| rows.iter().position(|(place, _)| *place == next.place));
        let abort =
            self.nodes().into_iter().find(|node| node.event == Event::Abort).map(|node| node.place);
        let last = rows
            .iter()
            .rposition(|(place, row)| row.result != RowResult::Reported || Some(*place) == abort);
        let mut row =
            SagaRow::new(&self.service(step), self.table.name(gap.action), RowResult::Missing);
        row.problem = "never happened".to_owned();
        rows.insert(
            before_next.unwrap_or(last.map_or(0, |last| last + 1)),
            (Place::default(), row),
        );
    }
}

/// The lines of a picture, and those of the edges that its violation adds.
fn graph_lines(picture: &Picture, graph: &Graph) -> Vec<String> {
    let added = graph.edges.iter().skip(picture.graph.edge_count()).map(|edge| {
        let [a, b] = [edge.from, edge.to].map(|at| &graph.vertices[at as usize].words);
        format!("edge {a}({0}) -> {b}({0}): {1} ({2})", picture.saga, edge.words, edge.kind)
    });
    picture.lines().into_iter().chain(added).collect()
}

//! The responses of each watch: their order, and whether they omit a known change.
//!
//! Responses are contiguous unless a poll between them did not succeed, or the `offset` of a poll
//! shows that an earlier one is not in the history. Omissions are looked for only within contiguous
//! responses, so a part of a history has none that the whole lacks. The search visits each
//! delivered change once, and ends at the first missing one.

use std::collections::BTreeMap;

use danso_checkers_common::brief::brief;
use danso_checkers_common::finding::{FindingBuilder, anomaly};
use danso_checkers_common::limits::{CheckError, poll_stop};
use danso_checkers_common::objects::describe;
use danso_vocab::{Anomaly, Evidence, Limits, Op, Process, Status, Value};
use rustc_hash::{FxHashMap, FxHashSet};

use super::changes::{Changes, Known};
use super::parse::{Change, Parsed, Request, Response};
use super::revisions::Passed;
use crate::running_max::RunningMax;

/// Checks all watches, and returns the revisions that they have passed.
///
/// # Errors
/// If time is up.
pub(super) fn judge<'a>(
    ops: &'a [(Op<'a>, Parsed)],
    changes: &Changes<'a>,
    limits: &Limits,
    builder: &mut FindingBuilder,
) -> Result<Passed<'a>, CheckError> {
    let (streams, mut passed) = (streams(ops, builder), Passed::default());
    let compactions = compactions(ops);
    let mut watched = FxHashSet::<(i64, &str)>::default();
    for (i, stream) in streams.iter().enumerate() {
        poll_stop(i, limits)?;
        let delivered = stream.judge_order(builder);
        let is_delivered = |it: &Change| delivered.contains_key(&(it.revision, it.key.as_str()));
        let omission = [false, true]
            .into_iter()
            .find_map(|by_progress| stream.omission(changes, &is_delivered, by_progress));
        if let Some(omission) = omission {
            stream.report_omission(&omission, &compactions, builder);
        }
        if stream.request.from == Some(0) {
            stream.judge_zero(changes, &is_delivered, builder);
        }
        for Advance { range, at, .. } in stream.advances(true) {
            passed.add(stream.request.key.as_deref(), range, stream.received[at].op);
        }
        watched.extend(delivered.into_keys());
    }
    let unwatched = changes
        .all()
        .map(|known| known.change)
        .filter(|it| !watched.contains(&(it.revision, it.key.as_str())));
    builder.count("unwatched", unwatched.count() as u64);
    builder.count("watches", streams.len() as u64);
    awaited(ops, &streams, builder);
    Ok(passed)
}

/// The watches that were opened, with their responses.
fn streams<'a>(ops: &'a [(Op<'a>, Parsed)], builder: &mut FindingBuilder) -> Vec<Stream<'a>> {
    let mut streams = Vec::<Stream<'a>>::new();
    let mut open = FxHashMap::<(Process, &Value), usize>::default();
    // Processes with a watch or a poll of another form: their later polls cannot be assigned.
    let mut unreadable = FxHashSet::<Process>::default();
    let mut shown = BTreeMap::<_, Vec<_>>::new();
    for (op, parsed) in ops {
        shown.entry(op.node()).or_default().extend(parsed.latest().map(|latest| (*op, latest)));
    }
    let mut shown: BTreeMap<_, _> =
        shown.into_iter().map(|(node, all)| (node, RunningMax::new(all))).collect();
    for (op, parsed) in ops {
        match parsed {
            Parsed::Unreadable(_) if op.status() != Status::Fail => {
                unreadable.extend(matches!(op.f(), "watch" | "poll").then(|| op.process()));
            }
            Parsed::Watch { request, opened: None, .. } => {
                open.remove(&(op.process(), &request.id));
            }
            Parsed::Watch { request, opened: Some(current), responses } => {
                open.insert((op.process(), &request.id), streams.len());
                let had = shown.get_mut(&op.node()).and_then(|shown| shown.before(*op));
                let mut stream = Stream::new(*op, request, *current, had);
                stream.add(*op, None, responses);
                streams.push(stream);
            }
            Parsed::Poll { id, offset, responses } if !unreadable.contains(&op.process()) => {
                match open.get(&(op.process(), id)) {
                    Some(stream) => streams[*stream].add(*op, *offset, responses),
                    None if !op.is_ok() => {}
                    None => builder.undecided(|| {
                        let (poll, id) = (describe(*op), brief(id));
                        format!("{poll} names the watch {id}, which this process has not opened")
                    }),
                }
            }
            _ => {}
        }
    }
    streams
}

/// For each revision to which the history was compacted, the first operation that shows it.
fn compactions<'a>(ops: &'a [(Op<'a>, Parsed)]) -> BTreeMap<i64, Op<'a>> {
    let mut compactions = BTreeMap::new();
    for (op, parsed) in ops {
        if let Parsed::Compact(oldest) = parsed
            && op.is_ok()
        {
            compactions.entry(*oldest).or_insert(*op);
        }
        for response in parsed.responses() {
            if let Response::Compacted(oldest) = response {
                compactions.entry(*oldest).or_insert(*op);
            }
        }
    }
    compactions
}

/// A watch that stops delivering looks like a slow one. So the verdict is unknown if no
/// watch reached a revision that its client waited for.
fn awaited(ops: &[(Op<'_>, Parsed)], streams: &[Stream<'_>], builder: &mut FindingBuilder) {
    let mut waiting = BTreeMap::new();
    for (op, parsed) in ops {
        if let Parsed::Watch { request: Request { until: Some(until), .. }, .. } = parsed {
            waiting.insert(*until, *op);
        }
    }
    for stream in streams {
        let reached = stream.received.iter().filter_map(|it| it.response.reached()).max();
        if let Some(until) = stream.request.until.filter(|until| reached >= Some(*until)) {
            waiting.remove(&until);
        }
    }
    for (until, op) in waiting {
        builder.undecided(|| {
            format!("{}{} never reached revision {until}, which exists", describe(op), on_node(op))
        });
    }
}

fn on_node(op: Op<'_>) -> String {
    op.node().map_or_else(String::new, |node| format!(" on {node}"))
}

/// A response, and the operation that received it.
struct Received<'a> {
    op: Op<'a>,
    response: &'a Response,
    /// Whether responses before it may be missing from the history.
    follows_gap: bool,
}

/// One watch.
struct Stream<'a> {
    watch: Op<'a>,
    request: &'a Request,
    /// The first revision that it must deliver.
    first: i64,
    /// The first revision that it may deliver, and for a watch from now the operation that shows that
    /// its node had the one before. etcd reads the revision of its answer after it has begun to
    /// watch, so that revision alone is no bound.
    least: i64,
    had: Option<Op<'a>>,
    received: Vec<Received<'a>>,
    /// The offset of its next response, and whether earlier ones may be missing.
    offset: i64,
    has_gap: bool,
}

/// Revisions of which a watch must have delivered every change.
#[derive(Clone, Copy)]
struct Advance {
    range: (i64, i64),
    /// The positions of the responses between which these belong.
    since: usize,
    at: usize,
}

/// A change that a watch did not deliver.
type Omission<'a> = (Known<'a>, Advance);

impl<'a> Stream<'a> {
    fn new(
        watch: Op<'a>,
        request: &'a Request,
        current: i64,
        had: Option<(Op<'a>, i64)>,
    ) -> Stream<'a> {
        let first = request.from.filter(|from| *from > 0).unwrap_or(current + 1);
        let least = request.from.or(had.map(|(_, had)| had.min(current) + 1)).unwrap_or(0);
        let had = had.filter(|_| request.from.is_none()).map(|(op, _)| op);
        Stream {
            watch,
            request,
            first,
            least,
            had,
            received: Vec::new(),
            offset: 0,
            has_gap: false,
        }
    }

    /// Revision 0 is the beginning in some stores, and means "from now" in etcd.
    fn judge_zero(
        &self,
        changes: &Changes<'a>,
        delivered: &dyn Fn(&Change) -> bool,
        builder: &mut FindingBuilder,
    ) {
        let contiguous = self.received.iter().take_while(|it| !it.follows_gap);
        let Some(reached) = contiguous.filter_map(|it| it.response.reached()).max() else { return };
        if let Some(missing) =
            changes.first_missing(self.request.key.as_deref(), (0, reached), delivered)
        {
            builder.undecided(|| {
                format!(
                    "{} from revision 0 did not deliver {}: if 0 means \"from now\", as in etcd, \
                     record `\"from\": null`; if it means the beginning, record `\"from\": 1`",
                    describe(self.watch),
                    missing.change
                )
            });
        }
    }

    fn add(&mut self, op: Op<'a>, offset: Option<i64>, responses: &'a [Response]) {
        self.has_gap |= !op.is_ok() || offset.is_some_and(|offset| offset != self.offset);
        self.offset = offset.unwrap_or(self.offset).saturating_add(responses.len() as i64);
        for response in responses {
            let follows_gap = std::mem::take(&mut self.has_gap);
            self.received.push(Received { op, response, follows_gap });
        }
    }

    /// An anomaly of these operations and the watch. `what` continues the sentence "The watch".
    fn anomaly(&self, key: Option<&str>, ops: &[Op<'a>], what: &str) -> Anomaly {
        let watch = self.watch;
        let of = self.request.key.as_ref().map_or_else(|| "all keys".to_owned(), brief);
        let (process, id, on) = (watch.process(), watch.id(), on_node(watch));
        let first = self.request.from.unwrap_or(self.first);
        let because = format!("{process}'s watch of {of} from revision {first}{on} ({id}) {what}");
        let mut seen = FxHashSet::default();
        let ops = ops.iter().copied().chain([watch]).filter(|op| seen.insert(op.id()));
        anomaly(key.map(Into::into), ops, because)
    }

    /// Checks the order of the responses. Returns the revisions and keys that they deliver.
    fn judge_order(&self, builder: &mut FindingBuilder) -> FxHashMap<(i64, &'a str), Op<'a>> {
        let mut delivered = FxHashMap::default();
        // The greatest revisions so far, each with the position of its response.
        let (mut last, mut progress) = (None::<(i64, usize)>, None::<(i64, usize)>);
        for (at, &Received { op, response, .. }) in self.received.iter().enumerate() {
            match response {
                Response::Events(events) => builder.count("events", events.len() as u64),
                Response::Compacted(_) => builder.count("compacted", 1),
                Response::Progress(revision) => {
                    self.judge_progress(op, *revision, last.max(progress), builder);
                    progress = progress.max(Some((*revision, at)));
                }
            }
            for change in response.events().iter().map(|event| &event.change) {
                let revision = change.revision;
                let earlier = |(_, at): (i64, usize)| Some(self.received[at].op);
                let twice = delivered.insert((revision, change.key.as_str()), op);
                let is_requested = self.least <= revision
                    && self.request.key.as_ref().is_none_or(|key| *key == change.key);
                let wrong = match (last, progress) {
                    _ if !is_requested => Some(("unrequested-event", self.had, String::new())),
                    _ if twice.is_some() => Some(("duplicate-event", twice, " twice".to_owned())),
                    (Some(last), _) if revision < last.0 => {
                        let how = format!(" after revision {}", last.0);
                        Some(("reordered-event", earlier(last), how))
                    }
                    (Some(last), _) if revision == last.0 && at != last.1 => {
                        let how = " in a later response than other changes of that revision";
                        Some(("split-revision", earlier(last), how.to_owned()))
                    }
                    (_, Some(progress)) if revision <= progress.0 => {
                        let how = format!(" after it had reported progress to {}", progress.0);
                        Some(("early-progress", earlier(progress), how))
                    }
                    _ => None,
                };
                if let Some((name, other, how)) = wrong {
                    builder.anomaly(name, || {
                        let ops = [op, other.unwrap_or(op)];
                        self.anomaly(Some(&change.key), &ops, &format!("delivered {change}{how}"))
                    });
                }
                last = last.filter(|(last, _)| *last >= revision).or(Some((revision, at)));
            }
        }
        delivered
    }

    /// A client resumes after the revision of a notification, so a low one makes it repeat events.
    fn judge_progress(
        &self,
        op: Op<'a>,
        revision: i64,
        reached: Option<(i64, usize)>,
        builder: &mut FindingBuilder,
    ) {
        let (other, why) = match reached.filter(|(reached, _)| revision < *reached) {
            Some((reached, at)) => {
                (self.received[at].op, format!("after it had reached revision {reached}"))
            }
            None if revision + 1 < self.least => {
                (self.had.unwrap_or(op), "so a client that resumes there repeats events".to_owned())
            }
            None => return,
        };
        builder.anomaly("stale-progress", || {
            self.anomaly(None, &[op, other], &format!("reported progress to {revision}, {why}"))
        });
    }

    /// The first change that is not delivered although a later event is, or with `by_progress` a
    /// later progress notification.
    fn omission(
        &self,
        changes: &Changes<'a>,
        delivered: &dyn Fn(&Change) -> bool,
        by_progress: bool,
    ) -> Option<Omission<'a>> {
        let key = self.request.key.as_deref();
        let mut advances = self.advances(by_progress).into_iter();
        advances.find_map(|it| Some((changes.first_missing(key, it.range, delivered)?, it)))
    }

    /// How its events advance the watch, and with `by_progress` its progress notifications.
    fn advances(&self, by_progress: bool) -> Vec<Advance> {
        // The next revision that is due, and the response from which on it is.
        let (mut due, mut advances) = (Some((self.first, 0)), Vec::new());
        // A watch from now may begin earlier than it must.
        let mut has_begun = self.least == self.first;
        for (at, received) in self.received.iter().enumerate() {
            due = due.filter(|_| !received.follows_gap);
            // The first revision of which each tells everything, and the revision that it reaches.
            let events = received.response.events().iter().map(|it| [it.change.revision; 2]);
            let progress = match received.response {
                Response::Progress(revision) if by_progress => Some([revision + 1, *revision]),
                _ => None,
            };
            for [start, reached] in events.chain(progress).filter(|[start, _]| *start >= self.least)
            {
                let (from, since) =
                    due.filter(|(from, _)| has_begun || *from <= start).unwrap_or((start, at));
                has_begun = true;
                advances.extend((from <= reached).then_some(Advance {
                    range: (from, reached),
                    since,
                    at,
                }));
                due = Some(if from <= reached { (reached + 1, at) } else { (from, since) });
            }
        }
        advances
    }

    fn report_omission(
        &self,
        omission: &Omission<'a>,
        compactions: &BTreeMap<i64, Op<'a>>,
        builder: &mut FindingBuilder,
    ) {
        let &(missing, Advance { range: (_, reached), since, at }) = omission;
        let Received { op, response, .. } = self.received[at];
        let (name, verb) = match response {
            Response::Progress(_) => ("early-progress", "reported progress to"),
            _ => ("missing-event", "delivered"),
        };
        builder.anomaly(name, || {
            let (change, source) = (missing.change, missing.source());
            let what = format!("{verb} revision {reached} without {change}, which {source}");
            let between = self.received[since..at].iter().map(|it| it.op);
            let ops: Vec<_> = [op, missing.op].into_iter().chain(between).collect();
            let compacted = compactions.range(change.revision..).next();
            let compacted = compacted.filter(|(_, by)| by.inv_rank() < op.res_rank());
            let reasoning = compacted.map(|(oldest, by)| {
                format!(
                    "{} shows that the history was compacted to revision {oldest}; a watch must \
                     then deliver every change or be refused",
                    describe(*by)
                )
            });
            let evidence = Vec::from_iter(reasoning.map(Evidence::Reasoning));
            Anomaly { evidence, ..self.anomaly(Some(&change.key), &ops, &what) }
        });
    }
}

//! What the monitor concludes: which obligations are open, which have failed, and what to try next.

use std::ops::Bound;
use std::time::Duration;

use danso_vocab::{NodeId, Time, Value};

use super::{Kind, Monitor, failure};
use crate::obligations::{Failure, Shortfall, Subject};
use crate::place::{EXPECTED_CALLS, Lapse, Place};
use crate::refused_keys::RefusedKey;

/// How often a run makes its final reads and checks, at most. After the second time, it does so only if
/// those have met new errors.
pub const MAX_LOOKS: u32 = 5;
/// A kind is awaited for at least this many calls of each worker.
const MIN_CALLS: u64 = 20;
/// A restart waits for a key after this many errors in a row, which show that the load returns to it.
const MIN_KEY_ERRORS: u64 = 2;
/// In a run that cannot be valid, a silence is still awaited if it has lasted this part of the deadline.
const PROMISING_DIVISOR: u32 = 4;
/// Probes can be expensive, and most systems recover at once. So nodes are probed only if operations still
/// fail after this part of the deadline, which therefore begins up to that much too late.
const PROBE_DELAY_DIVISOR: u32 = 10;

/// What a run does after its final reads and checks. A later variant takes precedence.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Next {
    /// It ends: further calls would not change the verdict.
    Finish,
    /// It resumes its load at full speed, since only some answers are missing.
    Confirm,
    /// It resumes its load at the rate of the test, since the system needs time, or its errors may.
    Wait,
}

/// A place, with its kind and its node.
#[derive(Clone, Copy)]
struct Site<'m> {
    kind: &'m Kind,
    node: Option<NodeId>,
    place: &'m Place,
}

impl<'m> Site<'m> {
    /// A key belongs to no node.
    fn refused_keys(self) -> impl Iterator<Item = (&'m Value, RefusedKey)> {
        let keys = self.node.is_none().then_some(&self.kind.refused_keys.current);
        keys.into_iter().flatten().map(|(key, refused)| (key, *refused))
    }

    fn subject(self, key: Option<&Value>) -> Subject {
        Subject { f: self.kind.f.clone(), key: key.cloned(), node: self.node }
    }
}

impl Monitor {
    fn sites(&self) -> impl Iterator<Item = Site<'_>> {
        let kinds = self.kinds.iter();
        kinds.flat_map(|kind| kind.places().map(move |(node, place)| Site { kind, node, place }))
    }

    /// The places with which the load has obligations.
    fn sites_of_load(&self) -> impl Iterator<Item = Site<'_>> {
        self.sites().filter(|Site { kind, node, place }| {
            kind.anywhere.totals.load_successes > 0
                && place.totals.load_calls > 0
                && !self.conditions.is_out(*node)
        })
    }

    /// The number of calls of the load that should contain one of this place.
    fn patience(&self, place: &Place) -> u64 {
        let expected = EXPECTED_CALLS * self.progress.calls / place.totals.load_calls.max(1);
        expected.min(self.planned_calls / 2).max(MIN_CALLS * self.obligations.workers)
    }

    /// The load may never call a kind again, since that needs a state that does not come back.
    fn is_still_called(&self, Site { node, place, .. }: Site<'_>) -> bool {
        let is_failing = place.track.silence.is_some();
        let deserves_resumption =
            node.is_none() && self.conditions.resumptions == 0 && place.has_only_failed();
        !self.conditions.is_exhausted
            && (place.pending > 0
                || deserves_resumption
                || self.progress.still_expects(place.last_call, self.patience(place), is_failing))
    }

    /// Whether a failure at this node is one of the system, and not only a change of its leader.
    pub fn must_serve(&self, f: &str, node: NodeId) -> bool {
        self.kinds.iter().any(|kind| kind.f == f && kind.must_serve(node, &self.obligations))
    }

    fn is_required(&self, site: Site<'_>) -> bool {
        site.node.is_none_or(|node| site.kind.must_serve(node, &self.obligations))
    }

    /// The span of its refusals, if it needs a success instead. A single node needs one only if its kind
    /// had no refusals before the faults, since it may lose every contest.
    fn lacks_success(&self, site: Site<'_>) -> Option<(Time, Time)> {
        let totals = &site.kind.anywhere.totals;
        let needs_one = self.conditions.has_had_fault
            && totals.succeeded_before_faults
            && (site.node.is_none() || !totals.refused_before_faults && self.is_required(site));
        site.place.only_refusals().filter(|_| needs_one)
    }

    /// What the obligations of a place still need.
    fn need(&self, site: Site<'_>) -> Next {
        let place = site.place;
        if !self.is_still_called(site) {
            return Next::Finish;
        }
        if place.track.silence.is_some() || place.may_relapse(self.terms()) {
            return Next::Wait;
        }
        if self.lacks_success(site).is_some() {
            // A lock that a crash has left may expire.
            if !place.has_many_refusals() {
                return Next::Confirm;
            } else if place.refused_for() < Some(self.obligations.deadline) {
                return Next::Wait;
            }
        }
        let of_keys = site.refused_keys().map(|(_, refused)| self.need_of_key(refused)).max();
        let has_keys_to_retry = !place.keys_to_retry.is_empty()
            && (self.conditions.resumptions == 0
                || self.progress.still_expects(place.last_retry, self.patience(place), true));
        let is_mixed = self.obligations.mixed_kind == Some(&site.kind.f);
        let is_untried = place.track.answers == 0 || is_mixed && !place.track.has_answered_load;
        let lacks_answers = is_untried && self.conditions.has_cause() && self.is_required(site)
            || place.track.answers > 0 && !place.works()
            || place.suspicion(self.terms()).is_some();
        let own = if has_keys_to_retry || lacks_answers { Next::Confirm } else { Next::Finish };
        own.max(of_keys.unwrap_or(Next::Finish))
    }

    fn need_of_key(&self, key: RefusedKey) -> Next {
        if key.is_overdue(self.obligations.deadline) || !key.is_still_called(self.progress) {
            Next::Finish
        } else if key.has_many_refusals() {
            Next::Wait
        } else {
            Next::Confirm
        }
    }

    /// The subjects that further calls must decide, and how to make these.
    fn open(&self) -> Vec<(Site<'_>, Next)> {
        let silences = || self.sites().flat_map(|site| site.place.silences());
        if silences().any(|(_, silence, _)| silence.shortfall() == Some(Shortfall::Outage)) {
            return Vec::new();
        }
        let has_failed = silences().any(|(_, silence, _)| silence.is_conclusive())
            || self.sites().any(|site| site.place.keeps_recurring());
        let promising = self.obligations.deadline / PROMISING_DIVISOR;
        let may_be_proven = |site @ Site { place, .. }: Site<'_>| {
            let mut silences = place.silences().filter(|(_, silence, _)| !silence.is_conclusive());
            self.is_still_called(site)
                && silences
                    .any(|(key, _, lasted)| lasted >= promising && self.is_key_called(place, key))
        };
        let need = |site| {
            if !has_failed {
                self.need(site)
            } else if may_be_proven(site) {
                Next::Wait
            } else {
                Next::Finish
            }
        };
        let all = self.sites_of_load().map(|site| (site, need(site)));
        all.filter(|(_, next)| *next != Next::Finish).collect()
    }

    /// Whether the load still returns to a failing key. `None` stands for any.
    fn is_key_called(&self, place: &Place, key: Option<&Value>) -> bool {
        let Some(failing) = key.and_then(|key| place.keys.get(key)) else { return true };
        let errors = failing.silence.map_or(1, |silence| silence.errors);
        let calls = failing.last_call.calls - self.progress_before_period.calls;
        self.progress.still_expects(failing.last_call, EXPECTED_CALLS * calls / errors, false)
    }

    /// What to do after the final reads and the checks, and after each call of the resumed load.
    pub fn next(&self) -> Next {
        self.open().into_iter().map(|(_, next)| next).max().unwrap_or(Next::Finish)
    }

    /// The kinds of operations for which the load must resume.
    pub fn open_kinds(&self) -> Vec<&str> {
        let mut kinds: Vec<_> = self.open().into_iter().map(|(site, _)| &*site.kind.f).collect();
        kinds.dedup();
        kinds
    }

    /// A key on which to try this kind at this node again: the first after `previous`, or else the first of all.
    pub fn key_to_retry(
        &self,
        f: &str,
        node: Option<NodeId>,
        previous: Option<&Value>,
    ) -> Option<&Value> {
        let kind = self.kinds.iter().find(|kind| kind.f == f)?;
        let places = [node, None].into_iter().filter_map(|node| kind.place(node));
        let keys = places.map(|place| &place.keys_to_retry).find(|keys| !keys.is_empty())?;
        let from = previous.map_or(Bound::Unbounded, Bound::Excluded);
        keys.range::<Value, _>((from, Bound::Unbounded)).next().or(keys.first())
    }

    /// Whether it is certain that this kind has missed its deadline at this node, and it still fails there.
    pub fn is_overdue(&self, f: &str, node: Option<NodeId>) -> bool {
        let place = self.kinds.iter().find(|kind| kind.f == f).and_then(|kind| kind.place(node));
        place.and_then(|place| place.track.silence).is_some_and(|silence| silence.is_conclusive())
    }

    /// The time until the first deadline of what fails now.
    pub fn time_left(&self) -> Duration {
        let lasted = self.sites().flat_map(|site @ Site { place, .. }| {
            let of_keys = site.refused_keys().map(|(_, refused)| refused.lasted());
            place.silences().map(|(.., lasted)| lasted).chain(place.refused_for()).chain(of_keys)
        });
        self.obligations.deadline.saturating_sub(lasted.max().unwrap_or_default())
    }

    /// Something that worked before the first fault, but has not been seen to since the last one ended. A
    /// restart waits for it, since that would repair the damage.
    pub fn not_working(&self) -> Option<Subject> {
        let mut sites = self.sites_of_load().filter(|site @ Site { kind, place, .. }| {
            self.conditions.has_cause()
                && kind.anywhere.totals.succeeded_before_faults
                && place.totals.successes > 0
                && self.is_still_called(*site)
        });
        sites.find_map(|site @ Site { place, .. }| {
            if !place.works() {
                return Some(site.subject(None));
            }
            let (key, ..) = place.silences().find(|(key, silence, _)| {
                !self.conditions.is_disturbed()
                    && silence.errors >= MIN_KEY_ERRORS
                    && self.is_key_called(place, *key)
            })?;
            Some(site.subject(key))
        })
    }

    /// The kind and the start of the pending operation that began first, unless a fault is in force.
    pub fn oldest_pending(&self) -> Option<(&str, Time)> {
        let oldest = self.pending.values().min_by_key(|pending| pending.invoked)?;
        (!self.conditions.is_disturbed()).then(|| (&*self.kinds[oldest.kind].f, oldest.invoked))
    }

    /// Whether something has certainly failed in the current period.
    pub fn has_failed(&self) -> bool {
        let mut places = self.sites().map(|site| site.place);
        places.any(|place| {
            let mut lapses = place.lapses.iter().cloned().chain(place.current_lapses());
            lapses.any(|lapse| lapse.shortfall != Shortfall::Late)
        })
    }

    /// When the current period began; `None` before the first fault or restart has ended.
    pub fn last_disturbance(&self) -> Option<Time> {
        self.conditions.has_cause().then_some(self.conditions.period)
    }

    /// The same, but only while its deadline waits for the nodes to be ready.
    pub fn unready_period(&self) -> Option<Time> {
        let conditions = &self.conditions;
        (conditions.ready.is_none() && !conditions.is_disturbed()).then_some(conditions.period)
    }

    /// Whether the nodes should be probed at this time, so that the deadline can begin.
    pub fn needs_probe(&self, now: Time) -> bool {
        let delay = self.obligations.deadline / PROBE_DELAY_DIVISOR;
        let is_troubled = |site @ Site { place, .. }: Site<'_>| {
            place.silences().next().is_some()
                || place.may_relapse(self.terms())
                || self.lacks_success(site).is_some()
        };
        let has_hang = self.oldest_pending().is_some_and(|(_, since)| now - since >= delay);
        self.unready_period().is_some_and(|began| now - began >= delay)
            && (has_hang || self.sites().any(is_troubled))
    }

    /// The nodes at which a kind times out, although it has never succeeded or has missed its deadline.
    pub fn silent_nodes(&self) -> impl Iterator<Item = (NodeId, &str)> {
        let is_late = |place: &Place| place.track.silence.and_then(|it| it.shortfall()).is_some();
        self.sites().filter_map(move |Site { kind, node, place }| {
            let has_failed =
                kind.anywhere.totals.successes == 0 || is_late(&kind.anywhere) || is_late(place);
            Some((node.filter(|_| place.totals.has_timed_out && has_failed)?, &*kind.f))
        })
    }

    /// All obligations that were not met, by their periods.
    pub fn failures(&self) -> Vec<Failure> {
        let (mut all, period) = (self.failures.clone(), self.conditions.period);
        let ended = |site: Site<'_>, lapse| failure(&site.kind.f, site.node, lapse, period);
        let lasting = |site, lapse| Failure { is_final: true, ..ended(site, lapse) };
        for site in self.sites() {
            all.extend(site.place.lapses.iter().map(|lapse| ended(site, lapse.clone())));
            all.extend(site.place.current_lapses().map(|lapse| lasting(site, lapse)));
            for (key, refused) in site.refused_keys() {
                if refused.is_overdue(self.obligations.deadline) {
                    let (key, span) = (Some(key.clone()), refused.span);
                    all.push(lasting(site, Lapse { key, shortfall: Shortfall::Refused, span }));
                }
            }
        }
        let open = self.open();
        for site in self.sites_of_load() {
            let is_open = open.iter().any(|(it, _)| std::ptr::eq(it.place, site.place));
            // A client may have moved on to another node, but nothing takes the place of a whole kind.
            let is_decisive =
                site.node.is_none() && site.place.has_only_failed() || self.is_still_called(site);
            let (shortfall, span) = match (self.lacks_success(site), site.place.track.silence) {
                (Some(span), _) if is_decisive => (Shortfall::Refused, span),
                (_, Some(silence)) if is_decisive => (Shortfall::Unconfirmed, silence.span),
                _ if is_open => (Shortfall::Unconfirmed, (period, self.now)),
                _ => continue,
            };
            all.push(lasting(site, Lapse { key: None, shortfall, span }));
        }
        all
    }

    /// What had no obligation after the last fault, because the load no longer called it.
    pub fn uncalled(&self) -> Vec<Subject> {
        let mut subjects = Vec::new();
        for site @ Site { node, place, .. } in self.sites_of_load() {
            if node.is_none() && place.track.answers == 0 && self.conditions.has_cause() {
                subjects.push(site.subject(None));
            } else if let Some(key) = place.keys_to_retry.first() {
                subjects.push(site.subject(Some(key)));
            }
        }
        subjects
    }
}

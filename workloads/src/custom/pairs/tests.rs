//! Pairs and the model `serial` on simulated services, compared with brute force on their true states.

mod examples;

use std::ops::Range;

use danso_vocab::codec::json;
use danso_vocab::driver::{Overlap, Performed};
use danso_vocab::point::Point;
use danso_vocab::scenario::HeldCall;
use danso_vocab::{
    Call, Event, Finding, History, Limits, Note, Outcome, Params, Process, Time, Timestamp, Value,
    Verdict,
};
use serde_json::json;

use super::*;

const OPS: [&str; 6] = ["add", "bid", "claim", "note", "renew", "tag"];
/// Stands for a reply with status 200 that has only an error.
const REFUSED_IN_BODY: i64 = 0;
const ORIGIN: u64 = 1_800_000_000;

/// The true state of an object, which `look` shows among much else.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct State {
    total: i64,
    owner: Option<i64>,
    notes: Vec<i64>,
    tags: [i64; 2],
    /// `look` shows only a date that is so many days away, or a time of day that is so many minutes later.
    days: i64,
    bids: BTreeSet<i64>,
    /// `look` shows only the id of this bid.
    winner: Option<i64>,
}

impl State {
    /// The state after a call, and its status.
    fn after(&self, call: &Call) -> (State, i64) {
        let (mut next, value) = (self.clone(), call.arg.int().unwrap());
        match &*call.f {
            "add" => next.total += value,
            "claim" if self.owner.is_some() => return (next, 409),
            "claim" => next.owner = Some(value),
            "renew" => next.days += value,
            "bid" => {
                next.bids.insert(value);
                next.winner = next.winner.max(Some(value));
            }
            "note" => next.notes.push(value),
            _ => next.tags[value as usize] += 1,
        }
        next.notes.sort_unstable();
        (next, 200)
    }
}

/// What a service does with an operation whose object has changed since it read it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Conflict {
    #[default]
    Retry,
    Refuse,
    /// It answers with this status, with or without an effect.
    Error(i64),
    /// It has no effect, and says so with status 200.
    RefuseInBody,
    /// It retries, but lets its bid win.
    Win,
    /// It retries, and then `look` fails.
    Damage,
    Overwrite,
    OverwriteOnce,
    RefuseWithEffect,
    /// It refuses, and leaves a note of that.
    RefuseWithNote,
    /// It retries, but gives its note the id of the other one.
    SameId,
}

#[derive(Clone, Debug, Default)]
struct Design {
    conflicts: BTreeMap<&'static str, Conflict>,
    /// A bit for each kind of varying content.
    noise: u64,
    /// How long `look` shows the new object.
    lag: Duration,
    hides_calls: bool,
    hides_total: bool,
    /// Whether a total above zero reverses a list.
    has_ranking: bool,
    /// Whether a claim adds a random amount to the total.
    pays_bonus: bool,
    fails_to_look: bool,
    /// The numbers of the objects whose serial writes are refused, and the status.
    rate_limit: (Range<usize>, i64),
    /// A status, and what it answers in its place.
    replaced: Option<(i64, i64)>,
}

struct Object {
    state: State,
    seed: u64,
    changed: Time,
    has_equal_ids: bool,
    is_damaged: bool,
}

struct Service {
    design: Design,
    rng: Rng,
    now: Time,
    objects: BTreeMap<Value, Object>,
    events: Vec<(Time, Event)>,
    /// The pairs with a trial that brute force cannot explain.
    wrong: BTreeSet<Vec<String>>,
}

fn response(status: i64, body: &serde_json::Value) -> Value {
    json::from_str(&json!({ "status": status, "body": body }).to_string()).unwrap()
}

impl Service {
    fn record(&mut self, event: Event) -> Time {
        self.now = self.now + Duration::from_micros(self.rng.between(100, 9_000));
        self.events.push((self.now, event));
        self.now
    }

    fn begin(&mut self, client: usize, call: &Call) -> Time {
        self.record(Event::Invoke {
            process: Process(client as u32),
            node: None,
            call: call.clone(),
        })
    }

    fn end(&mut self, client: usize, invoked: Time, result: Value) -> Performed {
        let outcome = Outcome::Ok(result);
        self.record(Event::Complete { process: Process(client as u32), outcome: outcome.clone() });
        Performed { invoked, outcome }
    }

    fn object(&mut self, call: &Call) -> &mut Object {
        self.objects.get_mut(call.key.as_ref().unwrap()).unwrap()
    }

    fn commit(&mut self, call: &Call, (state, status): (State, i64)) -> Value {
        let now = self.now;
        let object = self.object(call);
        (object.state, object.changed) = (state, now);
        if status == REFUSED_IN_BODY {
            return response(200, &json!({ "errors": ["conflict"] }));
        }
        response(
            self.design.replaced.filter(|it| it.0 == status).map_or(status, |it| it.1),
            &json!({ "request": self.rng.below(1 << 30), "at": ORIGIN + now.secs() as u64 }),
        )
    }

    fn look(&mut self, key: &Value) -> Value {
        let (object, has) = (&self.objects[key], |bit: u64| self.design.noise >> bit & 1 == 1);
        let state = if self.now < object.changed + self.design.lag {
            &State::default()
        } else {
            &object.state
        };
        let (mut own, second) = (Rng::new(object.seed), object.changed.secs() as u64);
        let mut tags = vec![json!({ "name": "run", "value": has(0).then(|| own.below(1 << 30)) })];
        tags.extend(
            ["a", "b"]
                .iter()
                .zip(state.tags)
                .map(|(name, it)| json!({ "name": name, "value": it })),
        );
        let note = |(at, text): (usize, &i64)| {
            let id = Rng::new(object.seed + if object.has_equal_ids { 0 } else { at as u64 })
                .below(1 << 30);
            json!({ "id": id, "text": format!("note {text}"), "at": has(1).then_some(ORIGIN + second), "cached": has(2) && own.chance(1, 2) })
        };
        let mut notes: Vec<_> = state.notes.iter().enumerate().map(note).collect();
        self.rng.shuffle(&mut notes);
        self.rng.shuffle(&mut tags);
        if object.is_damaged {
            return response(500, &json!("several rows"));
        }
        let id = |amount: &i64| Rng::new(object.seed).split(&amount.to_string()).below(1 << 30);
        let start = if has(9) { ORIGIN + second } else { 2_200_000_000 };
        let expires = start + state.days as u64 * 86_400;
        let date = |seconds| {
            Timestamp::from(std::time::UNIX_EPOCH + Duration::from_secs(seconds)).to_string()
        };
        let bonus = if self.design.pays_bonus && state.owner.is_some() {
            own.below(1_000) as i64
        } else {
            0
        };
        let ranking = if state.total > 0 { ["b", "a"] } else { ["a", "b"] };
        let expires = if has(12) {
            json!(format!("{:02}:{:02}:00", 10 + state.days / 60, state.days % 60))
        } else if has(10) {
            json!(expires)
        } else {
            json!(date(expires))
        };
        let body = json!({
            "expires": expires,
            "bids": Vec::from_iter(state.bids.iter().map(|it| json!({ "id": id(it), "amount": it }))),
            "winner": state.winner.as_ref().map(id),
            "reviewed": has(11) && state.tags[0] > 0 && own.chance(1, 4),
            "url": format!("/objects/{key}"),
            "total": (!self.design.hides_total).then_some(state.total + bonus),
            "ranking": self.design.has_ranking.then_some(ranking),
            "owner": state.owner,
            "tags": tags,
            "notes": notes,
            "updated": has(3).then(|| date(ORIGIN + second)),
            "pages": has(4).then_some(self.objects.len() / 70),
            "request": has(5).then(|| self.rng.below(1 << 30)),
            "variant": has(6) && own.chance(1, 10),
            "sessions": has(7).then(|| json!({ own.bits().to_string(): "open" })),
        });
        response(if self.design.fails_to_look && state.notes.len() == 2 { 503 } else { 200 }, &body)
    }
}

/// Whether some order of the calls that may have taken effect gives these statuses and this state.
fn is_possible(from: &State, calls: &[(&Call, i64)], to: &State) -> bool {
    from == to && calls.iter().all(|(_, status)| ![200, 500].contains(status))
        || (0..calls.len()).any(|at| {
            let (next, status) = from.after(calls[at].0);
            [status, 503].contains(&calls[at].1)
                && is_possible(&next, &[&calls[..at], &calls[at + 1..]].concat(), to)
        })
}

impl Driver for Service {
    fn invoke(&mut self, client: usize, call: &Call) -> (Performed, Vec<TracedCall>) {
        let invoked = self.begin(client, call);
        let result = match &call.key {
            None => {
                let seed = self.rng.below(1 << 60);
                let key = if self.design.noise >> 8 & 1 == 1 {
                    Value::from(format!("o{seed:x}"))
                } else {
                    Value::Int(self.objects.len() as i64)
                };
                self.objects.insert(
                    key.clone(),
                    Object {
                        state: State::default(),
                        seed,
                        changed: self.now,
                        has_equal_ids: false,
                        is_damaged: false,
                    },
                );
                key
            }
            Some(key) if call.f == "look" => self.look(key),
            Some(key) if self.design.rate_limit.0.contains(&self.objects.len()) => {
                self.commit(call, (self.objects[key].state.clone(), self.design.rate_limit.1))
            }
            Some(key) => self.commit(call, self.objects[key].state.after(call)),
        };
        let write =
            TracedCall { has_effect: true, point: Point::request("app", "db", "COMMIT"), nth: 1 };
        (
            self.end(client, invoked, result),
            Vec::from_iter((!self.design.hides_calls).then_some(write)),
        )
    }

    fn overlap(&mut self, first: usize, [a, b]: [&Call; 2], start: &SecondStart) -> Overlap {
        let (invoked, before) = (self.begin(first, a), self.object(a).state.clone());
        let rate_limit = std::mem::take(&mut self.design.rate_limit);
        let other = self.invoke(1 - first, b).0;
        self.design.rate_limit = rate_limit;
        let (current, status) = before.after(b);
        let is_held = matches!(start, SecondStart::AtCall { .. });
        let conflict =
            self.design.conflicts.get(&*a.f).copied().filter(|_| is_held || self.rng.chance(2, 3));
        self.object(a).has_equal_ids = conflict == Some(Conflict::SameId);
        self.object(a).is_damaged = conflict == Some(Conflict::Damage);
        let result = match conflict.unwrap_or_default() {
            Conflict::Overwrite => before.after(a),
            Conflict::OverwriteOnce if self.wrong.is_empty() => before.after(a),
            Conflict::Refuse => (current, 400),
            Conflict::RefuseWithNote => (State { notes: vec![0], ..current }, 400),
            Conflict::RefuseWithEffect => (current.after(a).0, 400),
            Conflict::RefuseInBody => (current, REFUSED_IN_BODY),
            Conflict::Win => (State { winner: a.arg.int(), ..current.after(a).0 }, 200),
            Conflict::Error(status) => {
                (if self.rng.chance(1, 2) { current.after(a).0 } else { current }, status)
            }
            Conflict::Damage | Conflict::Retry | Conflict::OverwriteOnce | Conflict::SameId => {
                current.after(a)
            }
        };
        if !is_possible(&before, &[(a, result.1), (b, status)], &result.0) {
            self.wrong.insert(Vec::from_iter(BTreeSet::from([a, b].map(|it| it.f.to_string()))));
        }
        let result = self.commit(a, result);
        Overlap {
            performed: [self.end(first, invoked, result), other],
            held: is_held.then(HeldCall::default),
            calls: Vec::new(),
        }
    }

    fn note(&mut self, note: Note) {
        self.record(Event::Note(note));
    }

    fn progress(&mut self, _: String) {}

    fn now(&self) -> Time {
        self.now
    }

    fn origin(&self) -> Duration {
        Duration::from_secs(ORIGIN)
    }

    fn wait_until(&mut self, time: Time) {
        self.now = self.now.max(time);
    }

    fn is_stopped(&self) -> bool {
        false
    }
}

/// The finding about a service after `change` to its test, and the number of pairs that are truly wrong.
fn judged(design: &Design, seed: u64, change: impl Fn(&mut serde_json::Value)) -> (Finding, usize) {
    let mut table = json!({ "model": "serial", "ops": {
        "create": { "creates": true },
        "add": { "value": { "int": [1, 9] } },
        "bid": { "value": { "one-of": [1, 2] }, "weight": 0 },
        "renew": { "value": 30, "weight": 0 },
        "claim": { "value": { "unique": true } },
        "note": { "value": { "unique": true } },
        "tag": { "value": { "int": [0, 1] } },
        "look": { "reads": true, "weight": 0 },
    }});
    change(&mut table);
    let table = json::from_str(&table.to_string()).unwrap().map().unwrap().clone();
    let mut service = Service {
        design: design.clone(),
        rng: Rng::new(seed),
        now: Time::ZERO,
        objects: BTreeMap::new(),
        events: Vec::new(),
        wrong: BTreeSet::new(),
    };
    let definition = Definition::parse(&table).unwrap();
    perform_pairs(&Run::new(definition.clone()), &mut service, &Rng::new(seed), 2, seed);
    let history = History::from_events(service.events).unwrap();
    assert_eq!(
        PairReport::from_history(&history).unwrap().len(),
        definition.possible_pairs().len()
    );
    let checkers = crate::custom::model::checkers(&Params::stored(table));
    let mut finding = checkers[0].check(&history, &Limits::default());
    finding.stats.extend(
        warning::all(&history).into_iter().map(|text| (format!("warning {text}").into(), 1)),
    );
    (finding, service.wrong.len())
}

fn with(op: &'static str, conflict: Conflict) -> Design {
    Design { conflicts: [(op, conflict)].into(), ..Design::default() }
}

fn only(op: &str) -> impl Fn(&mut serde_json::Value) {
    move |table| table["pairs"] = json!({ "only": [[op, op]] })
}

#[test]
fn verdicts_are_those_of_brute_force() {
    let (first, cases) =
        (danso_testing::random::seed(1), danso_testing::random::cases(120).clamp(10, 5_000));
    let mut undecided = Vec::new();
    for seed in first..first + cases {
        let mut rng = Rng::new(seed).split("design");
        let atomic = [Conflict::Retry, Conflict::Refuse, Conflict::Error(503)];
        let mut conflicts: BTreeMap<_, _> = OPS.map(|op| (op, *rng.pick(&atomic).unwrap())).into();
        let mut ops = OPS;
        rng.shuffle(&mut ops);
        if seed % 2 == 0 {
            let op = ops[0];
            let stale = if op == "bid" { Conflict::Win } else { Conflict::Overwrite };
            conflicts.insert(
                op,
                *rng.pick(&[stale, stale, stale, Conflict::RefuseWithEffect, Conflict::Error(500)])
                    .unwrap(),
            );
        }
        let lag = Duration::from_millis(rng.below(2) * rng.below(900));
        let design = Design {
            conflicts,
            noise: rng.below(1 << 13),
            lag,
            hides_calls: rng.chance(1, 4),
            ..Design::default()
        };
        let (finding, wrong) = judged(&design, seed, |table| {
            for (at, op) in ops.iter().enumerate() {
                table["ops"][op]["weight"] = json!(u8::from(at < 3));
            }
        });
        let case = format!("seed {seed}, {design:?}: {wrong} pairs are wrong: {}", finding.reason);
        assert_eq!(wrong > 0, seed % 2 == 0, "{case}");
        assert_eq!(finding.anomalies.len(), wrong, "{case}");
        undecided.extend((finding.verdict == Verdict::Unknown).then_some(case));
    }
    assert!(undecided.len() as u64 <= cases / 50, "too many are unknown: {undecided:#?}");
}

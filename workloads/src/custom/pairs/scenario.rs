//! [`Scenarios`]: performs one scenario at a time, each on a new object.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use danso_vocab::driver::{Driver, Overlap, Performed, SecondStart, TracedCall};
use danso_vocab::point::Point;
use danso_vocab::scenario::{Scenario, ScenarioClock, ScenarioStep, Trial};
use danso_vocab::{Call, Outcome, Rng, Time, Value};

use super::cases::{Action, Argument};
use crate::custom::closing::Objects;
use crate::custom::creation::{Creation, short};
use crate::custom::earlier::EarlierCalls;
use crate::custom::keys::Keys;
use crate::custom::run::Run;
use crate::custom::values::{Unique, ValueSpec};

/// How often a creation is attempted, and the pause between the attempts.
const CREATIONS: u32 = 10;
const CREATION_PAUSE: Duration = Duration::from_millis(300);
/// A shorter key or id could occur in a result by chance, so it is not given a name.
const MIN_NAMED: usize = 7;

/// Why a scenario was not performed.
pub(super) enum Problem {
    OfPair(String),
    /// No other one can be performed either.
    OfRun(String),
}

/// A scenario that has been performed and recorded.
pub(super) struct Done {
    pub(super) scenario: Scenario,
    pub(super) steps: Vec<(Call, Outcome)>,
    pub(super) reads: Vec<(Call, Outcome)>,
    /// How often its steps made each writing call.
    pub(super) writes: BTreeMap<Point, u32>,
    /// The calls and the duration of the last operation that ran alone.
    pub(super) calls: Vec<TracedCall>,
    pub(super) took: Duration,
}

/// A key, and [`Scenario::names`].
#[derive(Default)]
struct Object {
    key: Option<Value>,
    names: Vec<(String, String)>,
    created: Time,
}

impl Object {
    fn name(&mut self, value: &Value, name: &str) {
        let text = value.str().map_or_else(|| value.to_string(), str::to_owned);
        if text.len() >= MIN_NAMED && self.names.iter().all(|(known, _)| *known != text) {
            self.names.push((text, format!("<{name}>")));
        }
    }
}

/// See the [module](self).
pub(super) struct Scenarios<'a> {
    pub(super) driver: &'a mut dyn Driver,
    /// Those of each operation. Operations with the same `value` have the same, so that they collide.
    pub(super) choices: Vec<Vec<ValueSpec>>,
    run: &'a Run,
    rng: Rng,
    unique: Unique,
    objects: Objects,
    unused: VecDeque<Object>,
    count: u64,
}

impl<'a> Scenarios<'a> {
    pub(super) fn new(
        run: &'a Run,
        driver: &'a mut dyn Driver,
        rng: Rng,
        unique: Unique,
    ) -> Scenarios<'a> {
        Scenarios {
            driver,
            choices: run.definition.ops.iter().map(|op| op.value.choices(&rng)).collect(),
            run,
            rng,
            unique,
            objects: Objects::new(),
            unused: VecDeque::new(),
            count: 0,
        }
    }

    /// Leaves the objects to the closing operations.
    pub(super) fn finish(self) {
        self.run.continue_after(self.objects, self.unique);
    }

    /// Performs these actions in order, and reads the object. With a `start`, the last two overlap.
    pub(super) fn perform(
        &mut self,
        actions: &[Action],
        start: Option<&SecondStart>,
        is_repetition: bool,
    ) -> Result<Done, Problem> {
        let (definition, mut object) = (&*self.run.definition, self.object()?);
        // A model may expect a closing read only after `settle`, unless the load has that read too.
        let reads =
            definition.ops.iter().enumerate().filter(|(_, op)| {
                op.closing && op.reads && (definition.is_serial() || op.weight > 0)
            });
        let mut reads: Vec<_> =
            reads.map(|(op, _)| (op, self.call(op, Argument::Setup, &mut object).ok())).collect();
        let (mut calls, mut performed) = (BTreeMap::new(), Vec::<(Call, Performed)>::new());
        let (mut trial, mut traced, mut took) = (None, Vec::new(), Duration::ZERO);
        let mut writes = BTreeMap::new();
        while let rest @ [action, ..] = &actions[performed.len()..] {
            // The arguments of a pair do not depend on the order of its operations.
            let mut drawn =
                if action.argument == Argument::Setup { vec![*action] } else { rest.to_vec() };
            drawn.sort();
            for Action { op, argument, .. } in drawn {
                if let std::collections::btree_map::Entry::Vacant(entry) =
                    calls.entry((op, argument))
                {
                    entry.insert(self.call(op, argument, &mut object)?);
                }
            }
            let (call, before) = (|it: &Action| &calls[&(it.op, it.argument)], performed.len());
            if let (Some(start), [first, second]) = (start, rest) {
                let both = [first, second].map(call);
                let Overlap { performed: ended, held, calls } =
                    self.driver.overlap(first.client, both, start);
                traced = calls;
                let mut pair = both.map(|call| call.f.to_string());
                pair.sort();
                trial = Some(Trial { pair, held, is_repetition });
                performed.extend(both.into_iter().cloned().zip(ended));
            } else {
                let ended;
                (ended, traced) = self.driver.invoke(action.client, call(action));
                took = self.driver.now() - ended.invoked;
                performed.push((call(action).clone(), ended));
            }
            for call in traced.iter().filter(|call| call.has_effect) {
                *writes.entry(call.point.clone()).or_default() += 1;
            }
            performed[before..].iter().for_each(|(call, ended)| self.keep(call, &ended.outcome));
            if action.argument == Argument::Setup {
                self.name_results(&mut object);
            }
        }
        for (op, call) in reads.iter_mut().filter(|(_, call)| call.is_none()) {
            *call = match self.call(*op, Argument::Setup, &mut object) {
                Err(problem) if definition.is_serial() => return Err(problem),
                call => call.ok(),
            };
        }
        let reads: Vec<_> = reads
            .into_iter()
            .filter_map(|(_, call)| call)
            .map(|call| (self.driver.invoke(0, &call).0, call))
            .collect();
        let steps = actions.iter().zip(&performed).map(|(action, (call, ended))| ScenarioStep {
            label: format!("{} {} by client {}", call.f, action.argument.number(), action.client),
            invoked: ended.invoked.0,
        });
        object.names.sort_by_key(|(text, _)| std::cmp::Reverse(text.len()));
        let scenario = Scenario {
            steps: steps.collect(),
            read: reads.first().map(|(it, _)| it.invoked.0),
            names: object.names,
            trial,
            clock: Some(ScenarioClock {
                origin_ms: self.driver.origin().as_millis() as u64,
                created: object.created.0,
            }),
        };
        self.driver.note(scenario.to_note());
        let steps = performed.into_iter().map(|(call, it)| (call, it.outcome)).collect();
        Ok(Done {
            scenario,
            steps,
            reads: reads.into_iter().map(|(it, call)| (call, it.outcome)).collect(),
            writes,
            calls: traced,
            took,
        })
    }

    fn keep(&mut self, call: &Call, outcome: &Outcome) {
        self.run.keep(&mut self.objects, call, None);
        if let Outcome::Ok(result) = outcome {
            self.run.keep(&mut self.objects, call, Some(result));
        }
    }

    /// Draws a call on an object, and names its unique values.
    fn call(
        &mut self,
        op: usize,
        argument: Argument,
        object: &mut Object,
    ) -> Result<Call, Problem> {
        let chosen = match argument {
            Argument::Setup => None,
            Argument::Chosen(at) | Argument::Copy(at) => Some(&self.choices[op][at]),
        };
        let (op, mut before, none) =
            (&self.run.definition.ops[op], self.unique, EarlierCalls::default());
        let earlier = self.objects.get(&object.key).unwrap_or(&none);
        // A member of a `one-of` may need a result that never comes.
        let mut values = chosen.into_iter().chain([&op.value]);
        let arg = values.find_map(|value| {
            value.draw(&mut self.rng.split("argument"), &mut self.unique, earlier, None)
        });
        let arg = arg.ok_or_else(|| {
            Problem::OfPair(format!("{} has no argument: {}", op.name, op.precondition()))
        })?;
        let taken =
            std::iter::repeat_with(|| before.take()).take_while(|it| *it < self.unique.peek());
        for (at, number) in taken.enumerate() {
            object.name(&number.into(), &format!("{} {}.{at}", op.name, argument.number()));
        }
        Ok(Call { f: op.name.clone().into(), key: object.key.clone(), arg })
    }

    /// Names the parts of results that `from` takes.
    fn name_results(&self, object: &mut Object) {
        let Some(earlier) = self.objects.get(&object.key) else { return };
        for reference in self
            .run
            .definition
            .ops
            .iter()
            .flat_map(|op| op.value.references())
            .filter(|it| it.is_result)
        {
            if let Some(value) =
                earlier.latest(&reference.source).find_map(|call| reference.value(call))
            {
                object
                    .name(value, &format!("{}.{}", reference.source.op, reference.path.join(".")));
            }
        }
    }

    fn object(&mut self) -> Result<Object, Problem> {
        let definition = &*self.run.definition;
        if self.driver.is_stopped() {
            return Err(Problem::OfRun("the run was stopped".to_owned()));
        }
        // There is always a newer object: a table may use its highest id again after a deletion.
        while let Some(creation) = definition.creation().filter(|_| self.unused.len() < 2) {
            let new = self.create(creation)?;
            self.unused.push_back(new);
        }
        let mut object = self.unused.pop_front().unwrap_or_else(|| {
            let is_named = definition.is_serial()
                && matches!(definition.keys, Keys::Rounds { are_integers: false, .. });
            let number = if is_named { self.unique.take().unsigned_abs() } else { self.count };
            Object {
                key: definition.keys.nth(number),
                names: Vec::new(),
                created: self.driver.now(),
            }
        });
        self.count += 1;
        self.objects.entry(object.key.clone()).or_default();
        object.name(&object.key.clone().unwrap_or_default(), "key");
        self.name_results(&mut object);
        Ok(object)
    }

    fn create(&mut self, creation: &Creation) -> Result<Object, Problem> {
        let op = self
            .run
            .definition
            .ops
            .iter()
            .position(|op| op.creates.is_some())
            .expect("a creation is an operation");
        let mut why = String::new();
        for _ in 0..CREATIONS {
            let mut object = Object { created: self.driver.now(), ..Object::default() };
            let call = self.call(op, Argument::Setup, &mut object)?;
            let outcome = self.driver.invoke(0, &call).0.outcome;
            (object.key, why) = match &outcome {
                Outcome::Ok(result) => (
                    creation.key(result).cloned(),
                    format!("returned no id, but {}", short(result)),
                ),
                Outcome::Fail(error) | Outcome::Info(error) => {
                    (None, format!("failed ({})", short(error)))
                }
            };
            if object.key.is_some() {
                self.objects.entry(object.key.clone()).or_default();
                self.keep(&Call { key: object.key.clone(), ..call }, &outcome);
                return Ok(object);
            }
            self.driver.wait_until(self.driver.now() + CREATION_PAUSE);
            if self.driver.is_stopped() {
                break;
            }
        }
        Err(Problem::OfRun(format!("{} {why}", creation.op)))
    }
}

//! Generators composed of other generators.
//!
//! In every combination a worker has one call open at a time, so an outcome always belongs to the
//! generator that made the last call.

use std::time::Duration;

use danso_vocab::{Call, Generator, Outcome, Rng, Step, Value};

/// An endless sequence of calls, each drawn by a function.
pub struct Draw<F>(F);

/// A generator that draws each call with `f`, without end.
pub fn draw<F: FnMut(&mut Rng) -> Call + Send>(f: F) -> Draw<F> {
    Draw(f)
}

impl<F: FnMut(&mut Rng) -> Call + Send> Generator for Draw<F> {
    fn next(&mut self, rng: &mut Rng) -> Step {
        Step::Invoke((self.0)(rng))
    }
}

/// A function that draws a call.
pub type MakeCall = fn(&mut Rng) -> Call;

/// An endless sequence of calls, each drawn by one of these functions, chosen by weight: a mix
/// without state.
///
/// # Panics
/// At the first call, if all weights are 0.
pub fn calls<const N: usize>(
    parts: [(u64, MakeCall); N],
) -> Draw<impl FnMut(&mut Rng) -> Call + Send> {
    let weights = parts.map(|(weight, _)| weight);
    draw(move |rng| {
        let part = weighted(&weights, rng).expect("some part of a mix has a weight");
        parts[part].1(rng)
    })
}

/// A weighted mix; see [`mix`].
pub struct Mix {
    parts: Vec<(u64, Box<dyn Generator>)>,
    last: usize,
}

/// Takes each step from one of the parts, chosen by weight. A part that is done is not used again;
/// the mix is done when all parts are.
pub fn mix(parts: impl IntoIterator<Item = (u64, Box<dyn Generator>)>) -> Mix {
    Mix { parts: parts.into_iter().collect(), last: 0 }
}

impl Generator for Mix {
    fn next(&mut self, rng: &mut Rng) -> Step {
        loop {
            let weights: Vec<u64> = self.parts.iter().map(|(weight, _)| *weight).collect();
            let Some(part) = weighted(&weights, rng) else { return Step::Done };
            match self.parts[part].1.next(rng) {
                Step::Done => drop(self.parts.remove(part)),
                step => {
                    self.last = part;
                    return step;
                }
            }
        }
    }

    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        if let Some((_, part)) = self.parts.get_mut(self.last) {
            part.observe(call, outcome);
        }
    }
}

/// An index into `weights`, with a probability in proportion to its weight; `None` if all are zero.
pub fn weighted(weights: &[u64], rng: &mut Rng) -> Option<usize> {
    let mut left = rng.below(weights.iter().sum());
    weights.iter().position(|weight| match left.checked_sub(*weight) {
        Some(rest) => {
            left = rest;
            false
        }
        None => true,
    })
}

/// The number of parts of [`skewed`].
const SKEW_BUCKETS: u64 = 12;

/// A number below `count`. Half of them are in the first of twelve parts, a quarter in the second
/// one, and so on. So some are in use all the time and others were not used for a while, however
/// many calls there are per second.
pub(crate) fn skewed(count: u64, rng: &mut Rng) -> u64 {
    let part = u64::from(rng.below(1 << (SKEW_BUCKETS - 1)).trailing_zeros()).min(SKEW_BUCKETS - 1);
    let (from, to) = (count * part / SKEW_BUCKETS, count * (part + 1) / SKEW_BUCKETS);
    if from == to { rng.below(count) } else { rng.between(from, to - 1) }
}

/// One generator for each object; see [`per_key`].
pub struct PerKey {
    objects: Vec<(Value, Box<dyn Generator>)>,
    last: usize,
}

/// Takes each step from the generator of a random key and sets that key on its call.
pub fn per_key(
    keys: impl IntoIterator<Item = Value>,
    mut generator: impl FnMut(&Value) -> Box<dyn Generator>,
) -> PerKey {
    let object = |key: Value| {
        let generator = generator(&key);
        (key, generator)
    };
    PerKey { objects: keys.into_iter().map(object).collect(), last: 0 }
}

impl Generator for PerKey {
    fn next(&mut self, rng: &mut Rng) -> Step {
        while !self.objects.is_empty() {
            let object = rng.shared_in_burst(|rng| rng.below(self.objects.len() as u64)) as usize;
            match self.objects[object].1.next(rng) {
                Step::Done => drop(self.objects.remove(object)),
                Step::Invoke(call) => {
                    self.last = object;
                    return Step::Invoke(call.on(self.objects[object].0.clone()));
                }
                wait @ Step::Wait(_) => return wait,
            }
        }
        Step::Done
    }

    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        if let Some((_, generator)) = self.objects.get_mut(self.last) {
            generator.observe(call, outcome);
        }
    }
}

/// A bounded number of calls; see [`Combine::limit`].
pub struct Limit<G> {
    generator: G,
    left: u64,
}

impl<G: Generator> Generator for Limit<G> {
    fn next(&mut self, rng: &mut Rng) -> Step {
        if self.left == 0 {
            return Step::Done;
        }
        let step = self.generator.next(rng);
        if matches!(step, Step::Invoke(_)) {
            self.left -= 1;
        }
        step
    }

    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        self.generator.observe(call, outcome);
    }
}

/// One generator after another; see [`Combine::then`].
pub struct Then<A, B> {
    first: Option<A>,
    second: B,
}

impl<A: Generator, B: Generator> Generator for Then<A, B> {
    fn next(&mut self, rng: &mut Rng) -> Step {
        if let Some(first) = &mut self.first {
            match first.next(rng) {
                Step::Done => self.first = None,
                step => return step,
            }
        }
        self.second.next(rng)
    }

    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        match &mut self.first {
            Some(first) => first.observe(call, outcome),
            None => self.second.observe(call, outcome),
        }
    }
}

/// A pause before each call; see [`Combine::delay`].
pub struct Delay<G> {
    generator: G,
    pause: Duration,
    paused: bool,
}

impl<G: Generator> Generator for Delay<G> {
    fn next(&mut self, rng: &mut Rng) -> Step {
        self.paused = !self.paused;
        if self.paused { Step::Wait(self.pause) } else { self.generator.next(rng) }
    }

    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        self.generator.observe(call, outcome);
    }
}

/// Combinators for any generator.
pub trait Combine: Generator + Sized {
    /// At most `calls` calls.
    fn limit(self, calls: u64) -> Limit<Self> {
        Limit { generator: self, left: calls }
    }

    /// Continues with `second` when this generator is done.
    fn then<B: Generator>(self, second: B) -> Then<Self, B> {
        Then { first: Some(self), second }
    }

    /// A pause before each call.
    fn delay(self, pause: Duration) -> Delay<Self> {
        Delay { generator: self, pause, paused: false }
    }
}

impl<G: Generator> Combine for G {}

#[cfg(test)]
mod tests {
    use super::*;

    fn say(f: &'static str) -> Box<dyn Generator> {
        Box::new(draw(move |_| Call::new(f, ())))
    }

    fn steps(mut generator: impl Generator, count: usize) -> Vec<String> {
        let mut rng = Rng::new(5);
        let show = |step: Step| match step {
            Step::Invoke(call) => call.to_string(),
            Step::Wait(pause) => format!("{pause:?}"),
            Step::Done => "done".to_owned(),
        };
        (0..count).map(|_| show(generator.next(&mut rng))).collect()
    }

    #[test]
    fn limits_sequences_and_pauses() {
        let a = draw(|_| Call::new("a", ())).limit(2);
        let b = draw(|_| Call::new("b", ())).delay(Duration::from_secs(1)).limit(1);
        assert_eq!(steps(a.then(b), 6), ["a", "a", "1s", "b", "done", "done"]);
    }

    #[test]
    fn a_mix_follows_its_weights() {
        let said = steps(mix([(3, say("a")), (1, say("b")), (0, say("c"))]), 4_000);
        let count = |f: &str| said.iter().filter(|s| *s == f).count();
        assert!((2_800..3_200).contains(&count("a")), "{}", count("a"));
        assert_eq!((count("a") + count("b"), count("c")), (4_000, 0));
        let short =
            mix([(1, Box::new(draw(|_| Call::new("a", ())).limit(3)) as Box<dyn Generator>)]);
        assert_eq!(steps(short, 4), ["a", "a", "a", "done"]);
    }

    #[test]
    fn some_are_hot_and_all_are_used() {
        let mut rng = Rng::new(1);
        for count in [1, 5, 12, 60] {
            let mut times = vec![0; count];
            (0..100_000).for_each(|_| times[skewed(count as u64, &mut rng) as usize] += 1);
            assert!(times.iter().all(|times| *times > 0), "{times:?}");
            assert!(count < 12 || times[0] > 500 * times[count - 1], "{times:?}");
        }
    }

    #[test]
    fn keys_are_put_on_calls() {
        let keys = || ["x", "y"].map(Value::from);
        let said = steps(per_key(keys(), |_| Box::new(draw(|_| Call::new("a", ())).limit(1))), 3);
        assert!(said.contains(&"a x".to_owned()) && said.contains(&"a y".to_owned()));
        assert_eq!(said[2], "done");
    }
}

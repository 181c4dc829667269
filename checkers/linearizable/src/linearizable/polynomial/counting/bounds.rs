//! Counters with steps of several sizes.

use super::super::ranks::events;
use super::super::{DecideOptions, Decision, Subhistory, Unsupported};
use super::{CounterOp, CounterParser, conflict, sums};

/// Refutes such a counter if a read is out of its bounds, before anything is searched.
pub(super) fn decide(initial: i64, part: &Subhistory<'_>, options: &DecideOptions) -> Decision {
    let parser = CounterParser::new(part.history, initial);
    let (mut begun, mut ended) = (Sums::default(), Sums::default());
    let mut since = vec![(0, 0); part.rows.len()];
    for (i, (place, end)) in events(part).enumerate() {
        options.poll(i)?;
        let op = part.op(part.rows[place]);
        match (parser.parse(op), end) {
            (Ok(CounterOp::Add(by)), false) => begun.add(by),
            (Ok(CounterOp::Add(by)), true) => ended.add(by),
            (Ok(CounterOp::Read(_)), false) => since[place] = (ended.up, ended.down),
            (Ok(CounterOp::Read(value)), true) => {
                let distance = i128::from(value) - i128::from(initial);
                let (up, down) = since[place];
                if distance < up + begun.down || distance > begun.up + down {
                    return Err(conflict(part, part.rows[place], &[]));
                }
            }
            _ => {}
        }
    }
    match (begun.up, begun.down) {
        (_, 0) => sums::decide(initial, 1, part, options),
        (0, _) => sums::decide(initial, -1, part, options),
        _ => Err(Unsupported("the steps go both up and down".to_owned())),
    }
}

/// The sums of the steps up and of the steps down.
#[derive(Default)]
struct Sums {
    up: i128,
    down: i128,
}

impl Sums {
    fn add(&mut self, by: i64) {
        *if by > 0 { &mut self.up } else { &mut self.down } += i128::from(by);
    }
}

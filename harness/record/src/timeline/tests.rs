use danso_vocab::{Event, Rng};

use super::*;
use crate::notes::{Exit, Healed, NodeNote, PointMiss};

fn history(notes: Vec<Note>) -> History {
    History::from_events((1..).map(|n| Time(10 * n)).zip(notes.into_iter().map(Event::Note)))
        .unwrap()
}

#[test]
fn a_fault_has_four_moments_and_only_an_injection_begins_one() {
    let took = Duration::from_nanos(4);
    let healed = Healed { took_effect: true, is_checked: true, effect: "", took };
    let miss = PointMiss { point: "fsync log", nth: 1, count: 0 };
    let history = history(vec![
        Note::new("stop", Value::from_entries([("took", 3.into())])).fault(FaultId(2)),
        RunNote::PointMissed(miss).note().fault(FaultId(0)),
        RunNote::FaultFailed("no leader").note().fault(FaultId(1)),
        RunNote::Healed(healed).note().fault(FaultId(2)),
    ]);
    let faults = Timeline::new(&history).faults;
    let [stop] = faults.injected[..] else { panic!("{faults:?}") };
    assert_eq!((stop.began(), stop.time), (Time(7), Time(10)));
    assert_eq!((stop.lifted(), stop.healed()), (Some(Time(36)), Some(Time(40))));
    assert_eq!(faults.missed[&FaultId(0)].what, miss);
    assert_eq!(faults.failed[&FaultId(1)], (Time(30), "no leader"));
}

#[test]
fn nodes_and_leaders_are_those_of_a_simulated_cluster() {
    let exit = Exit::default();
    let ends = [NodeNote::Down(""), NodeNote::Crashed(exit), NodeNote::Exited(exit)];
    for seed in 0..100 {
        let mut rng = Rng::new(seed);
        let mut notes = Vec::new();
        let mut states = Vec::new();
        let mut down_since = [None; 3];
        let mut leaders = Vec::new();
        for time in (1..40).map(|n| Time(10 * n)) {
            let node = NodeId(1 + rng.below(3) as u16);
            let note = match rng.below(4) {
                0 => {
                    down_since[node.index()] = None;
                    NodeNote::Up.note()
                }
                1 => {
                    down_since[node.index()].get_or_insert(time);
                    rng.pick(&ends).unwrap().note()
                }
                2 => {
                    leaders = vec![node];
                    RunNote::Leaders.note()
                }
                _ => NodeNote::Resumed.note(),
            };
            notes.push(note.nodes([node]));
            states.push((time, down_since, leaders.clone()));
        }
        let history = history(notes);
        let timeline = Timeline::new(&history);
        for (time, down_since, leaders) in states {
            let found = [1, 2, 3].map(|n| Some(timeline.nodes.down_since(NodeId(n), time)?.time));
            assert_eq!(found, down_since, "seed {seed}");
            assert_eq!(timeline.leaders_at(time), leaders, "seed {seed}");
        }
    }
}

//! How the actions that a test declares are drawn.

use super::*;
use crate::target::action::Action;

pub(super) fn action(name: &str, nodes: &str) -> Action {
    Action {
        name: name.to_owned(),
        nodes: nodes.into(),
        every: Duration::from_secs(2),
        lasts: Duration::from_secs(1),
        timeout: Duration::from_secs(1),
        needs_other: false,
        needs_leader: false,
        run: Vec::new(),
        undo: Vec::new(),
    }
}

fn drawn(kinds: &[&str], nodes: u16, seed: u64) -> Vec<Injection> {
    let (nodes, mut capabilities) = (NodeId::all(nodes), capabilities());
    capabilities.actions.push(Action { needs_other: true, ..action("move", "primaries") });
    capabilities.actions.push(action("drain", "minority"));
    let context = context(&nodes, &capabilities, 20);
    assert_eq!(check_actions(&context), Ok(()));
    let kinds: Vec<_> = kinds.iter().map(|kind| find(kind).unwrap()).collect();
    let style = Style::parse(&BTreeMap::new(), &[]).unwrap();
    auto(&kinds, &style, &context, &mut Rng::new(seed)).unwrap().injections
}

#[test]
fn actions_displace_no_fault_and_fit_the_cluster() {
    for seed in 0..20 {
        let faults = |all: Vec<Injection>| {
            let faults = all.into_iter().filter(|it| !is_action(&it.fault));
            faults.map(|it| (it.fault, it.start, it.lasts)).collect::<Vec<_>>()
        };
        let with = drawn(&["kill", "action", "pause"], 3, seed);
        for name in ["compact", "move", "drain"] {
            let count =
                with.iter().filter(|it| label(&it.fault) == format!("action {name}")).count();
            assert!((6..=20).contains(&count), "{name}: {count}");
        }
        assert_eq!(faults(with), faults(drawn(&["kill", "pause"], 3, seed)));
        let alone = drawn(&["action"], 1, seed);
        assert!(!alone.is_empty() && alone.iter().all(|it| label(&it.fault) == "action compact"));
    }
}

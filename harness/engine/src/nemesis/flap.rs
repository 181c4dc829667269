//! `flap`: cuts and restores links repeatedly, as a loose plug does.

use std::time::Duration;

use danso_sandbox::network::{Ability, Policy};
use danso_vocab::{NodeId, Value};

use super::active::inject;
use super::lifecycle::working;
use super::links::{DIRECTION, LinkSelector, ShapedLinks, WITH, one_way, pairs_of};
use super::{Arg, ArgKind, Nemesis, packets::NODES};
use crate::target::need::Need;

/// See the [module](self).
pub(super) static FLAP: Nemesis = Nemesis {
    needs: |args| {
        let one_way = one_way(args).then_some(Need::Link(Ability::OneWay));
        [Need::Link(Ability::Cut)].into_iter().chain(one_way).collect()
    },
    ..Nemesis::new(
        "flap",
        "cuts and restores links repeatedly",
        &[
            NODES,
            WITH,
            DIRECTION,
            Arg::new("down", ArgKind::Duration, "how long links stay cut")
                .computed("random, 20ms to 500ms")
                .example(r#""100ms""#),
            Arg::new("up", ArgKind::Duration, "how long they stay up")
                .computed("as long as down")
                .example(r#""1s""#),
        ],
        |args| {
            let drawn = Duration::from_millis(args.rng.between(20, 500));
            let down = args.time("down", |_| drawn)?;
            let up = args.time("up", |_| down)?;
            if down.is_zero() || up.is_zero() {
                return Err("down and up must be longer than 0".to_owned());
            }
            let reach = LinkSelector::parse(args)?;
            reach.keep(args);
            inject(async move |cluster, nodes: Vec<NodeId>| {
                let links = reach.links(&nodes, &cluster.nodes());
                let shaped = ShapedLinks::begin(cluster, links, Policy::CUT)?;
                let detail = Value::from_entries([("links", pairs_of(&shaped.links))]);
                Ok(working(nodes, detail, async move |mut over| {
                    let (mut cut, mut set) = (true, Ok(()));
                    while set.is_ok() && !over.wait(if cut { down } else { up }).await {
                        cut = !cut;
                        set = shaped.set(cut);
                    }
                    let effect = shaped.end()?;
                    set.map(|()| effect).map_err(|e| format!("the links stopped flapping: {e}"))
                }))
            })
        },
    )
};

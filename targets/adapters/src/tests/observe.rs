//! Describes everything that the engine can get from a target.

use std::fmt::Debug;

use danso_engine::target::Member;
use danso_engine::target::parts::TargetParts;
use danso_vocab::{Call, Process};

use super::world::World;
use crate::DeclaredTarget;

/// The results of all parts of a target and of its versions, without its warnings.
pub(super) async fn all(world: &World, kind: &str, declared: &DeclaredTarget) -> String {
    let target = &declared.target;
    target.load_images(&|_| {}).unwrap();
    let members = world.members(declared.nodes, target.hosts().is_some());
    let mut seen = parts(target, &members).await;
    for it in &target.versions {
        seen += &format!("{:?}", (&it.name, &it.nodes, it.reversible));
        seen += &parts(&it.target, &members).await;
    }
    // The clients of the other kinds have their own table.
    if kind == "maelstrom" {
        let mut client = target.clients.connect(&members, members[0].id, Process(0));
        seen += &format!("{:?}", client.invoke(&Call::new("broadcast", 1)).await);
    }
    seen
}

async fn parts(target: &TargetParts, members: &[Member]) -> String {
    // Without `..`, so that a new part has to be observed.
    let TargetParts {
        placement,
        ports,
        roles,
        expects_peer_traffic,
        failure_timeout,
        private_tmp,
        requirements: _,
        program,
        config,
        images,
        jobs,
        nodes,
        ready_probes,
        timeouts,
        leaders,
        commands,
        clients,
        actions,
        versions: _,
        warnings: _,
        // They come from a Compose file, and each has a warning.
        shared_mounts: _,
    } = target;
    let mut seen = String::new();
    let mut add = |value: &dyn Debug| seen += &format!("{value:?}\n");
    add(&(placement, ports, roles, expects_peer_traffic, failure_timeout, private_tmp, actions));
    let (first, stages) = (&members[0], nodes.stages(&members[0].all));
    add(&(target.fits(), &stages, timeouts.ready_timeout()));
    for node @ Member { id, .. } in members {
        add(&(program.command(node), program.container(node), config.files(node)));
        add(&(nodes.restart_delay(*id), nodes.stop_policy(*id), nodes.grace_period(*id)));
        add(&(nodes.host_names(*id), nodes.logs(node), timeouts.node_ready_timeout(*id)));
        add(&(clients.has_clients(*id), ["a", "ip"].map(|name| commands.placeholder(name, node))));
    }
    if let Some(images) = images {
        add(&images.published(first.id));
    }
    if let Some(jobs) = jobs {
        (0..=stages.len()).for_each(|stage| add(&jobs.before(stage, first)));
    }
    for probe in ready_probes {
        add(&probe.ready(first).await);
    }
    if let Some(probe) = leaders.is_primary(first) {
        add(&probe.await);
    }
    add(&(commands.setup(members).await, commands.teardown(members).await));
    for hook in commands.hooks() {
        add(&commands.hook(hook, first, members).await);
    }
    seen
}

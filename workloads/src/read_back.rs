//! [`ReadBack`]: the final reads of given keys, which the workers divide among them.

use std::collections::VecDeque;

use danso_vocab::{Call, Generator, Rng, Step, Value, WorkerInfo};

/// Reads each of its keys once.
pub(crate) struct ReadBack(VecDeque<Value>);

impl ReadBack {
    /// Reads all these keys.
    pub(crate) fn all(keys: &[Value]) -> ReadBack {
        ReadBack(keys.iter().cloned().collect())
    }

    /// The part of one worker. The workers of each node divide all keys among them. They begin with those
    /// that no other node begins with, so that every key is read once before any is read twice.
    pub(crate) fn share(keys: &[Value], info: WorkerInfo) -> ReadBack {
        let (worker, workers) = (info.worker as usize, info.workers.max(1) as usize);
        let nodes = usize::from(info.nodes.max(1)).min(workers);
        let (home, rank) = (worker % nodes, worker / nodes);
        let at_home = (workers - home).div_ceil(nodes);
        let first_at =
            |node: usize| keys.iter().skip(node).step_by(nodes).skip(rank).step_by(at_home);
        let turns = (0..nodes).map(|turn| (home + turn) % nodes);
        ReadBack(turns.flat_map(first_at).cloned().collect())
    }
}

impl Generator for ReadBack {
    fn next(&mut self, _: &mut Rng) -> Step {
        self.0.pop_front().map_or(Step::Done, |key| Step::Invoke(Call::new("read", ()).on(key)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_node_reads_each_key_once_and_no_key_waits_for_the_second_read_of_another() {
        for (workers, nodes, count) in
            [(1, 3, 10), (2, 5, 7), (10, 3, 100), (7, 7, 50), (500, 3, 526)]
        {
            let keys = Vec::from_iter((0..count).map(Value::Int));
            let infos = (0..workers).map(|worker| WorkerInfo { worker, workers, nodes });
            let shares =
                Vec::from_iter(infos.map(|info| (info.home(), ReadBack::share(&keys, info).0)));
            for (home, _) in &shares {
                let at_home = shares.iter().filter(|(other, _)| other == home);
                let mut read = Vec::from_iter(at_home.flat_map(|(_, keys)| keys).cloned());
                read.sort();
                assert_eq!(read, keys, "{workers} workers at {nodes} nodes");
            }
            let homes = workers.min(nodes.into());
            let first_pass =
                (count as usize).div_ceil(homes as usize).div_ceil((workers / homes) as usize);
            for key in &keys {
                assert!(
                    shares.iter().any(|(_, own)| own.iter().take(first_pass).any(|it| it == key))
                );
            }
        }
    }
}

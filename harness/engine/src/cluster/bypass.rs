//! Records the traffic between nodes that bypasses the proxies, in a run whose faults need them.

use danso_record::notes::{BypassedProxies, Recorded};
use danso_sandbox::network::{Backend, Bypass, BypassWatch};
use danso_sandbox::process::can_report_connections;
use danso_sandbox::task::lock;
use danso_vocab::Note;

use super::Cluster;

/// The number of connections and sockets that are named.
const MAX_EXAMPLES: usize = 2;

impl Cluster {
    /// To be called before the nodes start, if the plan has such faults.
    pub(crate) fn watch_proxies(&mut self, watches_udp: bool) {
        self.watches_udp = watches_udp;
        let backend = self.network.backend();
        if backend == Backend::Proxy && self.members.len() > 1 {
            self.reports_connections = self.target.starts() && can_report_connections();
            *lock(&self.bypasses) = Some(BypassWatch::new(self.nodes(), self.reports_connections));
        }
    }

    /// Looks at the sockets of the nodes. It blocks.
    pub(crate) fn sample_bypasses(&self) {
        let mut bypasses = lock(&self.bypasses);
        if let Some(Ok(watch)) = &mut *bypasses
            && let Err(error) = watch.sample(
                &*self.network,
                &self.all_processes(),
                self.processes.take_destinations(),
            )
        {
            *bypasses = Some(Err(error));
        }
    }

    /// The note of what was found, if anything was.
    pub(crate) fn bypass_note(&self) -> Option<Note> {
        let name = |node| self.roles.label(node);
        let words = |bypass| match bypass {
            Bypass::Tcp(from, to, address) => {
                format!("{} connected to {} at {address}", name(from), name(to))
            }
            Bypass::Unattributed(to, address) => {
                format!("a process connected to {} at {address}", name(to))
            }
            Bypass::Udp(node, address) => format!("{} has a UDP socket at {address}", name(node)),
        };
        let counts = |bypass: &Bypass| self.watches_udp || !matches!(bypass, Bypass::Udp(..));
        let mut examples: Vec<_> = match lock(&self.bypasses).as_ref()? {
            Ok(watch) => {
                watch.found(&*self.network).into_iter().filter(counts).map(words).collect()
            }
            Err(error) => vec![format!("the sockets of the nodes cannot be listed ({error})")],
        };
        let count = examples.len();
        examples.truncate(MAX_EXAMPLES);
        (count > 0).then(|| BypassedProxies { examples, count }.note())
    }
}

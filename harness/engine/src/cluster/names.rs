//! How nodes, jobs and clients find the nodes by name.

use std::fs::{self, File};
use std::io;
use std::net::IpAddr;
use std::path::Path;
use std::sync::Arc;

use danso_sandbox::container::dns::{self, Zone};
use danso_sandbox::container::published;
use danso_sandbox::network::Party;
use danso_sandbox::process::LaunchSpec;
use danso_sandbox::task;
use nix::sched::{CloneFlags, setns};

use super::Cluster;

impl Cluster {
    /// The address at which `party` reaches each node, and the names of that node.
    pub(super) fn names(&self, party: Party) -> Vec<(IpAddr, Vec<String>)> {
        let Some(port) = self.target.ports.first() else { return Vec::new() };
        let entry = |to| {
            let names = [self.roles.host_names(to), self.target.nodes.host_names(to)].concat();
            (self.network.address(party, to, *port).ip(), names)
        };
        self.nodes().into_iter().map(entry).collect()
    }

    fn zone(&self) -> Zone {
        let mut zone = Zone::new();
        for (address, names) in self.names(Party::Control) {
            for name in names {
                let addresses = zone.entry(name.to_lowercase()).or_default();
                addresses.extend(Some(address).filter(|it| !addresses.contains(it)));
            }
        }
        zone
    }

    /// The text of `/etc/hosts` for `party`, with the names that `is_listed` accepts for an address.
    fn hosts(&self, party: Party, is_listed: impl Fn(IpAddr, &str) -> bool) -> String {
        let mut text = String::from("127.0.0.1 localhost\n");
        for (address, mut names) in self.names(party) {
            names.retain(|name| is_listed(address, name));
            text += &format!("{address} {}\n", names.join(" "));
        }
        text
    }

    /// Writes the files by which a node without an image resolves the names of all nodes, and lets it
    /// reach them without a proxy.
    pub(super) fn equip_names(
        &self,
        party: Party,
        folder: &Path,
        spec: &mut LaunchSpec,
    ) -> io::Result<()> {
        spec.env.extend(self.proxy_exceptions(&[party], &spec.env));
        // The machine's name servers are unreachable from there. This one refuses at once, and
        // libevent rejects a file without any.
        write_files(&self.hosts(party, |_, _| true), "127.0.0.1", folder, spec)
    }

    /// The same for an image. Names of several nodes are left to the DNS server, because the C
    /// library would use only the first of their lines.
    pub(super) fn equip_container_names(
        &self,
        party: Party,
        folder: &Path,
        spec: &mut LaunchSpec,
    ) -> io::Result<()> {
        let zone = self.zone();
        let own = zone.get(&party.to_string());
        let hosts = self.hosts(party, |address, name| {
            zone[&name.to_lowercase()].len() == 1
                || (name == spec.name && own.is_some_and(|own| own.contains(&address)))
        });
        write_files(&hosts, &dns::ADDRESS.to_string(), folder, spec)
    }

    /// In a cluster with images: starts the DNS servers, gives the clients the names, and forwards
    /// published ports. Must be called on the runtime of [`Party::Control`].
    ///
    /// # Errors
    /// What could not be created.
    pub(crate) async fn serve_names(&self) -> io::Result<()> {
        let Some(images) = &self.target.images else { return Ok(()) };
        fs::write(self.run_dir.hosts(), self.hosts(Party::Clients, |_, _| true))?;
        let zone = Arc::new(self.zone());
        dns::serve(dns::bind()?, zone.clone())?;
        for node in self.nodes() {
            let Some(namespace) = self.network.namespace(node) else { continue };
            let namespace = File::open(format!("/proc/self/fd/{namespace}"))?;
            let binding = task::spawn_thread("danso-namespace", move || {
                setns(namespace, CloneFlags::CLONE_NEWNET)?;
                dns::bind()
            });
            let socket = binding?.join().map_err(|_| io::Error::other("a thread panicked"))?;
            dns::serve(socket?, zone.clone())?;
            for (port, inside) in images.published(node) {
                for party in [Party::Clients, Party::Control] {
                    let forward =
                        published::forward(port, self.network.address(party, node, inside));
                    self.network.runtime(party).spawn(task::boxed(forward)).await??;
                }
            }
        }
        Ok(())
    }
}

fn write_files(hosts: &str, server: &str, folder: &Path, spec: &mut LaunchSpec) -> io::Result<()> {
    fs::write(spec.hosts.insert(folder.join("hosts")), hosts)?;
    if spec.network.is_some() {
        fs::write(
            spec.resolv.insert(folder.join("resolv.conf")),
            format!("nameserver {server}\n"),
        )?;
    }
    Ok(())
}

//! Keeps traffic to the nodes away from an HTTP proxy that danso's environment names.

use std::env;

use danso_sandbox::network::Party;

use super::Cluster;

const PROXIES: [&str; 3] = ["http_proxy", "https_proxy", "all_proxy"];
/// Programs differ in which of the two they prefer.
const EXCEPTIONS: [&str; 2] = ["no_proxy", "NO_PROXY"];

type Variables = Vec<(String, String)>;

fn is_proxy(name: &str) -> bool {
    PROXIES.iter().any(|proxy| name.eq_ignore_ascii_case(proxy))
}

impl Cluster {
    /// The variables to add for the programs of these parties, after their `own`. There are none without
    /// a proxy, or if a program's own variables name one.
    pub(crate) fn proxy_exceptions(&self, parties: &[Party], own: &Variables) -> Variables {
        let is_inherited = env::vars_os().any(|(name, _)| is_proxy(&name.to_string_lossy()));
        let is_local = self.target.starts() && self.network.remote().is_none();
        if !is_inherited || !is_local || own.iter().any(|(name, _)| is_proxy(name)) {
            return Vec::new();
        }
        let mut hosts = Vec::new();
        for name in EXCEPTIONS {
            let given = own.iter().rfind(|(it, _)| it == name).map(|(_, list)| list.clone());
            let list = given.or_else(|| env::var(name).ok()).unwrap_or_default();
            hosts.extend(list.split(',').map(|host| host.trim().to_owned()));
        }
        // Most programs understand this only as the whole list.
        if hosts.iter().any(|host| host == "*") {
            return Vec::new();
        }
        for party in parties {
            for (address, names) in self.names(*party) {
                hosts.push(address.to_string());
                hosts.extend(names);
            }
        }
        hosts.extend(
            self.nodes().into_iter().map(|node| self.network.listen(node, 0).ip().to_string()),
        );
        hosts.retain(|host| !host.is_empty());
        hosts.sort();
        hosts.dedup();
        EXCEPTIONS.map(|name| (name.to_owned(), hosts.join(","))).into()
    }
}

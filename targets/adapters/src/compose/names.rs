//! The host names of services. danso's network has one name space, and Docker one for each network.
//!
//! Docker's name `PROJECT-SERVICE-1` resolves only for a service with a single replica.

use std::collections::BTreeMap;

use super::project::{Project, Service};
use super::table::{Table, in_service};
use crate::ConfigError;

/// The longest host name.
const MAX_NAME: usize = 64;

/// The host names of a service, besides those that every role has.
pub(super) fn aliases(
    name: &str,
    services: &BTreeMap<String, Service>,
    project: &Project,
) -> Vec<String> {
    let service = &services[name];
    let of_networks = service.networks.values().flatten().flat_map(|network| &network.aliases);
    let all = of_networks.map(String::as_str).chain(of_links(name, services));
    let mut all: Vec<_> = all.filter(|alias| *alias != name).map(str::to_owned).collect();
    let is_only = service.replicas() == 1 && !project.name.is_empty();
    let default = is_only.then(|| format!("{}-{name}-1", project.name));
    all.extend(service.container_name.clone().or(default.filter(|it| it.len() <= MAX_NAME)));
    // The name of a role is a host name only if it begins with a letter.
    all.extend(name.starts_with(|c: char| c.is_ascii_digit()).then(|| name.to_owned()));
    all.sort();
    all.dedup();
    all
}

/// The names that other services give this one in their `links`.
fn of_links<'a>(
    name: &'a str,
    services: &'a BTreeMap<String, Service>,
) -> impl Iterator<Item = &'a str> {
    let links = services.values().flat_map(|other| &other.links);
    links.filter_map(move |link| link.strip_prefix(name)?.strip_prefix(':'))
}

/// An error for each name that would lead to other nodes than it does in Docker.
pub(super) fn problems(roles: &[Table], services: &BTreeMap<String, Service>) -> Vec<ConfigError> {
    let mut problems = Vec::new();
    let name = |role: &Table| role["name"].as_str().unwrap_or_default().to_owned();
    let running: Vec<_> = roles.iter().map(name).collect();
    // The names that danso gives nodes, each with its service.
    let (mut of_nodes, mut count) = (BTreeMap::new(), 0);
    for service in &running {
        for replica in 1..=services[service].replicas() {
            count += 1;
            of_nodes.insert(format!("n{count}"), service);
            let numbered = Some(format!("{service}-{replica}")).filter(|it| !running.contains(it));
            of_nodes.extend(numbered.map(|numbered| (numbered, service)));
        }
    }
    for (role, service) in roles.iter().zip(&running) {
        let mut wrong = |why: String| problems.push(in_service(ConfigError::new(why), service));
        let aliases = role.get("aliases").and_then(|all| all.as_array()).into_iter().flatten();
        let given = aliases.chain(role.get("hostname")).filter_map(|alias| alias.as_str());
        for alias in given.chain([service.as_str()]) {
            let is_node = alias.strip_prefix('n').is_some_and(|rest| rest.parse::<u16>().is_ok());
            let owner = of_nodes.get(alias);
            if owner.map_or(is_node && alias == service, |owner| *owner != service) {
                wrong(format!(
                    "the host name `{alias}` is not supported: danso uses it for another node; \
                     rename it"
                ));
            }
            let mut others = roles
                .iter()
                .zip(&running)
                .filter(|(role, other)| *other != service && has_alias(role, alias));
            if let Some((_, other)) =
                others.find(|(_, other)| is_separate(alias, service, other, services))
            {
                wrong(format!(
                    "`networks` or `links` of the Compose file is not supported: `{alias}` also \
                     names `{other}`, and all nodes are in one network; choose other names, or \
                     replace them with `aliases`"
                ));
            }
        }
    }
    problems.dedup();
    problems
}

fn has_alias(role: &Table, alias: &str) -> bool {
    let aliases = role.get("aliases").and_then(|all| all.as_array());
    aliases.is_some_and(|all| all.iter().any(|it| it == alias))
}

/// Whether `service` and `other` have their common name for different clients.
fn is_separate(
    alias: &str,
    service: &str,
    other: &str,
    services: &BTreeMap<String, Service>,
) -> bool {
    let networks = |name: &str| -> Vec<&String> {
        let all = services[name].networks.iter();
        let with_alias = all.filter(|(_, attachment)| {
            name == alias || attachment.iter().flat_map(|it| &it.aliases).any(|it| it == alias)
        });
        with_alias.map(|(network, _)| network).collect()
    };
    let is_link = |name: &str| of_links(name, services).any(|link| link == alias);
    is_link(service) || is_link(other) || networks(service) != networks(other)
}

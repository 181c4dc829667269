//! The test file that `danso new target NAME --from compose.yaml` writes.

use std::path::Path;

use danso_adapters::compose::{self, ServiceOutline};

use crate::common::error::usage;
use crate::common::toml::as_toml;

const TEMPLATE: &str = include_str!("compose.toml.in");

/// Whether `--from` names a Compose file, and not a bundled test.
pub(super) fn is_compose_file(from: &str) -> bool {
    let ending = Path::new(from).extension();
    ending.is_some_and(|ending| ["yaml", "yml", "json"].iter().any(|known| ending == *known))
}

/// The test of the services in `file`.
///
/// # Errors
/// If the file cannot be read, or has no service that keeps running.
pub(super) fn test_file(name: &str, file: &str) -> anyhow::Result<String> {
    let services =
        compose::outline(file).map_err(|error| usage(format!("--from: {}", error.why)))?;
    text(name, file, &services)
        .ok_or_else(|| usage(format!("--from: {file} has no service that keeps running")))
}

fn text(name: &str, file: &str, services: &[ServiceOutline]) -> Option<String> {
    // Clients most likely use a service that has a port, and on which no other one depends.
    let roles = services.iter().filter(|service| service.nodes.is_some());
    let front = roles.min_by_key(|service| (service.ports.is_empty(), service.is_dependency))?;
    let tables: String = services.iter().map(table).collect();
    let (file, role) = (quoted(file), quoted(&front.name));
    let nodes: u32 = services.iter().filter_map(|service| service.nodes).map(u32::from).sum();
    let faults = quoted(if nodes > 1 { "kill,pause,partition" } else { "kill,pause" });
    let values = [
        ("NAME", name),
        ("FILE", &file),
        ("FAULTS", &faults),
        ("SERVICES\n", &tables),
        ("ROLE", &role),
    ];
    Some(super::fill(TEMPLATE, &values))
}

/// The table of a service, with the values of the Compose file as comments.
fn table(service: &ServiceOutline) -> String {
    let ServiceOutline { name, image, ports, .. } = service;
    let key = toml_edit::Key::new(name);
    let mut lines =
        vec![format!("[target.services.{key}]"), format!("# image = {}", quoted(image))];
    match service.nodes {
        None => lines.push("# job   = true".to_owned()),
        Some(nodes) => {
            lines.push(format!("# nodes = {nodes}"));
            let may_exit = nodes == 1 && ports.is_empty() && !service.has_healthcheck;
            lines.extend(may_exit.then(|| "# job   = false   # true if it runs once".to_owned()));
            lines.extend((!ports.is_empty()).then(|| format!("# ports = {ports:?}")));
            lines.extend((!service.has_healthcheck).then(|| "# ready = \"tcp {addr}\"".to_owned()));
        }
    }
    lines.join("\n") + "\n\n"
}

fn quoted(text: &str) -> String {
    as_toml(&text.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_service_has_a_table_and_clients_use_the_outermost() {
        let service = |name: &str, nodes, is_dependency| ServiceOutline {
            name: name.to_owned(),
            image: "image".to_owned(),
            nodes,
            ports: vec![80],
            has_healthcheck: false,
            is_dependency,
        };
        let services = [
            service("db", Some(1), true),
            service("job", None, false),
            service("web.1", Some(2), false),
        ];
        let test: toml::Table = text("shop", "a/NAME.yaml", &services).unwrap().parse().unwrap();
        assert_eq!(test["target"]["file"].as_str(), Some("a/NAME.yaml"));
        assert_eq!(test["target"]["services"].as_table().unwrap().len(), 3);
        assert_eq!(test["client"]["role"].as_str(), Some("web.1"));
        assert_eq!(text("shop", "compose.yaml", &services[1..2]), None);
    }
}

//! The test file that `danso new target NAME --from compose.yaml` writes.

use std::path::Path;

use danso_adapters::compose::{self, ServiceOutline};
use danso_adapters::{Settings, client};
use danso_runner::common::error::usage;
use danso_runner::common::toml::as_toml;
use danso_vocab::Value;

use super::{NewFile, write_all};
use crate::terminal::{say, say_on_stderr};

const TEMPLATE: &str = include_str!("compose.toml.in");
/// The names that Compose finds on its own, without their extensions.
const DEFAULT_STEMS: [&str; 2] = ["compose", "docker-compose"];
/// The usual ports of databases and brokers that do not serve HTTP there.
const NOT_HTTP: [u16; 11] = [1433, 2181, 3306, 4222, 5432, 5672, 6379, 9042, 9092, 11211, 27017];

/// Whether `--from` names a Compose file, and not a bundled test.
pub(super) fn is_compose_file(from: &str) -> bool {
    let ending = Path::new(from).extension();
    ending.is_some_and(|ending| {
        ["yaml", "yml", "json"].iter().any(|known| ending.eq_ignore_ascii_case(known))
    })
}

/// Writes the test of the services in `file`, and prints its guesses and problems.
///
/// # Errors
/// If the file cannot be read, or has no service that keeps running.
pub(super) fn write(name: &str, file: &str) -> anyhow::Result<()> {
    let files: Vec<_> = [file.to_owned()].into_iter().chain(override_file(file)).collect();
    let services =
        compose::outline(&files).map_err(|error| usage(format!("--from: {}", error.why)))?;
    let text = text(name, &files, &services)
        .ok_or_else(|| usage(format!("--from: {file} has no service that keeps running")))?;
    let path = format!("{name}.toml");
    write_all(&[NewFile::new(path.as_str(), text, "a test of the services")])?;
    if let Some(second) = files.get(1) {
        say!("`file` also lists {second}");
    }
    for service in services.iter().filter(|service| service.is_guess) {
        let guess = if service.nodes.is_some() { "keeps running" } else { "runs once" };
        say!("guess: `{}` {guess}", service.name);
    }
    if let Some(front) = front(&services) {
        say!("guess: clients use `{}`", front.name);
    }
    let mut first = "";
    match (compose::KIND.build)(&settings(&files, &services), None) {
        Ok(built) => built.target.warnings.iter().for_each(|it| say_on_stderr!("warning: {it}")),
        Err(error) => {
            error.why.lines().for_each(|line| say_on_stderr!("problem: {}", line.trim()));
            first = "fix each problem; ";
        }
    }
    say!("next: {first}write your requests in [client.ops]; danso plan {path}");
    Ok(())
}

/// The file that `docker compose up` would merge with this one.
fn override_file(file: &str) -> Option<String> {
    let path = Path::new(file);
    let is_yaml = !path.extension()?.eq_ignore_ascii_case("json");
    if !is_yaml || !DEFAULT_STEMS.contains(&path.file_stem()?.to_str()?) {
        return None;
    }
    let names = DEFAULT_STEMS.map(|stem| ["yml", "yaml"].map(|it| format!("{stem}.override.{it}")));
    let mut paths = names.iter().flatten().map(|name| path.with_file_name(name));
    Some(paths.find(|path| path.is_file())?.to_str()?.to_owned())
}

/// The value of the key `file`.
fn file_value(files: &[String]) -> Value {
    match files {
        [only] => only.as_str().into(),
        _ => Value::List(files.iter().map(|file| file.as_str().into()).collect()),
    }
}

/// The target of the new test, without its requests.
fn settings(files: &[String], services: &[ServiceOutline]) -> Settings {
    let guesses = services.iter().filter(|service| service.is_guess).map(|service| {
        (service.name.clone(), Value::from_entries([("job", Value::Bool(service.nodes.is_none()))]))
    });
    Settings::from([
        ("file".to_owned(), file_value(files)),
        ("services".to_owned(), Value::Map(guesses.collect())),
        ("client".to_owned(), Value::from_entries([("kind", client::RUST.into())])),
    ])
}

/// Clients most likely use a service that publishes a port, on which no other one depends, and that is
/// built from the user's source.
fn front(services: &[ServiceOutline]) -> Option<&ServiceOutline> {
    let roles = services.iter().filter(|service| service.nodes.is_some());
    roles.min_by_key(|it| {
        let lacks_http = it.ports.iter().all(|port| NOT_HTTP.contains(port));
        (it.ports.is_empty(), lacks_http, !it.is_published, it.is_dependency, !it.is_built)
    })
}

fn text(name: &str, files: &[String], services: &[ServiceOutline]) -> Option<String> {
    let front = front(services)?;
    let tables: String = services.iter().map(table).collect();
    let (file, role) = (as_toml(&file_value(files)), quoted(&front.name));
    let nodes: u32 = services.iter().filter_map(|service| service.nodes).map(u32::from).sum();
    let faults = quoted(if nodes > 1 { "kill,pause,partition,reset" } else { "kill,pause" });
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
        None if service.is_guess => {
            lines.push("job     = true    # guess: write false if it keeps running".to_owned());
        }
        None => lines.push("# job   = true".to_owned()),
        Some(nodes) => {
            lines.push(format!("# nodes = {nodes}"));
            let guess = "job     = false   # guess: write true if it runs once";
            lines.extend(service.is_guess.then(|| guess.to_owned()));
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
            is_dependency,
            ..ServiceOutline::default()
        };
        let services = [
            service("db", Some(1), true),
            service("job", None, false),
            service("web.1", Some(2), false),
        ];
        let test: toml::Table =
            text("shop", &["a/NAME.yaml".into()], &services).unwrap().parse().unwrap();
        assert_eq!(test["target"]["file"].as_str(), Some("a/NAME.yaml"));
        assert_eq!(test["target"]["services"].as_table().unwrap().len(), 3);
        assert_eq!(test["client"]["role"].as_str(), Some("web.1"));
        assert_eq!(text("shop", &["compose.yaml".into()], &services[1..2]), None);
    }
}

//! The configuration of an image, from its JSON form.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::{Config, Context, Error, Hash, limits};

/// What is known about an image without reading its layers.
#[derive(Clone, Debug)]
pub(crate) struct Description {
    pub(crate) id: String,
    pub(crate) config: Config,
    /// The digests of the uncompressed layers, the lowest first.
    pub(crate) layers: Vec<Hash>,
}

/// An OCI image configuration, or with the aliases an answer of `docker image inspect`.
#[derive(Deserialize)]
pub(crate) struct Document {
    #[serde(default, alias = "Os")]
    os: String,
    #[serde(default, alias = "Architecture")]
    architecture: String,
    #[serde(alias = "Config")]
    config: Option<Settings>,
    #[serde(alias = "RootFS")]
    rootfs: Layers,
    #[serde(rename = "Id")]
    pub(crate) engine_id: Option<String>,
    /// Podman reports it outside of the settings.
    #[serde(rename = "Healthcheck", alias = "HealthCheck")]
    healthcheck: Option<Healthcheck>,
}

#[derive(Deserialize)]
struct Layers {
    #[serde(alias = "Layers")]
    diff_ids: Option<Vec<String>>,
}

/// Docker writes `null` for most of what is not set.
#[derive(Default, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Settings {
    entrypoint: Option<Vec<String>>,
    cmd: Option<Vec<String>>,
    env: Option<Vec<String>>,
    user: Option<String>,
    working_dir: Option<String>,
    volumes: Option<BTreeMap<String, IgnoredAny>>,
    exposed_ports: Option<BTreeMap<String, IgnoredAny>>,
    stop_signal: Option<String>,
    healthcheck: Option<Healthcheck>,
    shell: Option<Vec<String>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Healthcheck {
    test: Option<Vec<String>>,
}

/// This machine's architecture, by the name that images use.
pub(crate) fn architecture() -> &'static str {
    match std::env::consts::ARCH {
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        "x86" => "386",
        "powerpc64" => "ppc64le",
        "loongarch64" => "loong64",
        other => other,
    }
}

/// Whether programs for this platform run here. An image that names none is accepted.
pub(crate) fn runs_here(os: &str, its_architecture: &str) -> bool {
    ["", "linux"].contains(&os) && ["", architecture()].contains(&its_architecture)
}

pub(crate) fn wrong_platform(found: &str) -> Error {
    let ours = format!("linux/{}", architecture());
    let found = found.escape_debug();
    Error(format!("it is for {found}, not {ours}; build or pull it with --platform {ours}"))
}

impl Document {
    pub(crate) fn parse(json: &[u8]) -> Result<Document, Error> {
        serde_json::from_slice(json).context("invalid configuration")
    }

    pub(crate) fn runs_here(&self) -> bool {
        runs_here(&self.os, &self.architecture)
    }

    pub(crate) fn platform(&self) -> String {
        format!("{}/{}", self.os, self.architecture)
    }

    pub(crate) fn describe(self, id: &Hash) -> Result<Description, Error> {
        if !self.runs_here() {
            return Err(wrong_platform(&self.platform()));
        }
        let layers = self.rootfs.diff_ids.unwrap_or_default();
        if !(1..=limits::LAYERS).contains(&layers.len()) {
            let (count, most) = (layers.len(), limits::LAYERS);
            return Err(Error(format!("it has {count} layers; expected 1 to {most}")));
        }
        let layers = layers.iter().map(|id| Hash::parse(id)).collect::<Result<_, _>>()?;
        let mut settings = self.config.unwrap_or_default();
        settings.healthcheck = settings.healthcheck.or(self.healthcheck);
        Ok(Description { id: id.to_string(), config: settings.into_config()?, layers })
    }
}

impl Settings {
    fn into_config(self) -> Result<Config, Error> {
        let if_set = |text: Option<String>| text.filter(|text| !text.is_empty());
        let variable = |text: &String| match text.split_once('=') {
            Some((name, value)) if !name.is_empty() => Ok((name.to_owned(), value.to_owned())),
            _ => Err(Error(format!("invalid ENV {text:?}: expected NAME=VALUE"))),
        };
        let volumes = self.volumes.unwrap_or_default().into_keys().map(|path| volume(&path));
        let mut volumes = volumes.collect::<Result<Vec<_>, _>>()?;
        volumes.sort();
        volumes.dedup();
        let test = self.healthcheck.and_then(|check| check.test).unwrap_or_default();
        Ok(Config {
            entrypoint: self.entrypoint.unwrap_or_default(),
            cmd: self.cmd.unwrap_or_default(),
            env: self.env.iter().flatten().map(variable).collect::<Result<_, _>>()?,
            user: if_set(self.user),
            working_dir: if_set(self.working_dir),
            volumes,
            ports: tcp_ports(self.exposed_ports.unwrap_or_default().into_keys())?,
            stop_signal: if_set(self.stop_signal),
            healthcheck: healthcheck(&test, self.shell)?,
        })
    }
}

/// The absolute form of a volume's path.
fn volume(path: &str) -> Result<String, Error> {
    let parts: Vec<_> = path.split('/').filter(|part| !["", "."].contains(part)).collect();
    if parts.is_empty() || parts.contains(&"..") || path.contains('\0') {
        return Err(Error(format!(
            "invalid VOLUME {path:?}: expected a folder below /, without .."
        )));
    }
    Ok(format!("/{}", parts.join("/")))
}

fn tcp_ports(exposed: impl Iterator<Item = String>) -> Result<Vec<u16>, Error> {
    let mut ranges = Vec::new();
    for text in exposed {
        let (range, protocol) = text.split_once('/').unwrap_or((&text, "tcp"));
        let (first, last) = range.split_once('-').unwrap_or((range, range));
        let port =
            |port: &str| port.parse::<u16>().context(format_args!("invalid EXPOSE {text:?}"));
        if protocol.eq_ignore_ascii_case("tcp") {
            ranges.push((port(first)?, port(last)?));
        }
    }
    ranges.sort_unstable();
    let mut ports: Vec<u16> = Vec::new();
    for (first, last) in ranges {
        match ports.last() {
            Some(&highest) if highest >= first => ports.extend((highest..=last).skip(1)),
            _ => ports.extend(first..=last),
        }
    }
    Ok(ports)
}

fn healthcheck(test: &[String], shell: Option<Vec<String>>) -> Result<Vec<String>, Error> {
    let Some((kind, rest)) = test.split_first() else { return Ok(Vec::new()) };
    match kind.as_str() {
        "NONE" => Ok(Vec::new()),
        "CMD" => Ok(rest.to_vec()),
        "CMD-SHELL" => {
            let shell = shell.filter(|shell| !shell.is_empty());
            let shell = shell.unwrap_or_else(|| vec!["/bin/sh".to_owned(), "-c".to_owned()]);
            Ok([&shell, rest].concat())
        }
        _ => Err(Error(format!("invalid HEALTHCHECK {kind:?}: expected CMD, CMD-SHELL or NONE"))),
    }
}

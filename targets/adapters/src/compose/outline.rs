//! What `danso new` infers from a Compose file.

use std::collections::BTreeMap;
use std::path::Path;

use super::project::{Service, is_awaited};
use super::table::in_service;
use super::{read, translate};
use crate::{ConfigError, Settings};

/// Words in the names and commands of services that run once.
const JOB_WORDS: &str = "bootstrap chmod chown create createbuckets creator init initdb \
    initialize initializer migrate migration migrations migrator provision seed seeder setup upgrade";

/// What a new test file says about a service.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ServiceOutline {
    /// Its name.
    pub name: String,
    /// The name of its image.
    pub image: String,
    /// The number of its replicas; `None` for a job.
    pub nodes: Option<u16>,
    /// Whether it is only a guess that it is a job, or that it is not.
    pub is_guess: bool,
    /// The TCP ports that the file names for its containers.
    pub ports: Vec<u16>,
    /// Whether it publishes one of them.
    pub is_published: bool,
    /// Whether the file says how to build its image.
    pub is_built: bool,
    /// Whether the file has a health check for it.
    pub has_healthcheck: bool,
    /// Whether another service depends on it.
    pub is_dependency: bool,
}

/// The services of these Compose files together. Their images need not exist.
///
/// # Errors
/// If a file cannot be read.
pub fn outline(files: &[String]) -> Result<Vec<ServiceOutline>, ConfigError> {
    let dir = Path::new(".");
    let project = read::project(files, &[], dir)?;
    let services = project.selected(&BTreeMap::new())?;
    // A missing image shows nothing about its service. Building the target reports it.
    let inspect = |image: &str| Ok(read::image(image, dir).unwrap_or_default());
    let undecided =
        translate::attempt(&project, &BTreeMap::new(), &Settings::new(), &inspect)?.undecided;
    let outline = |(name, service): (&String, &Service)| {
        let is_guess = undecided.contains(name);
        let is_job = is_awaited(name, &services) || is_guess && looks_like_job(name, service);
        Ok(ServiceOutline {
            name: name.clone(),
            image: project.image(name, service),
            nodes: (!is_job).then(|| service.replicas()),
            is_guess,
            ports: service.tcp_ports().map_err(|error| in_service(error, name))?,
            is_published: service.is_published(),
            is_built: service.others.contains_key("build"),
            has_healthcheck: service.healthcheck.is_some(),
            is_dependency: services.values().any(|other| other.depends_on.contains_key(name)),
        })
    };
    services.iter().map(outline).collect()
}

/// Only the last command of a script counts, because servers often run a migration first.
pub(super) fn looks_like_job(name: &str, service: &Service) -> bool {
    let words = service.command.as_ref().or(service.entrypoint.as_ref());
    let script = words.map(|words| words.join(" ")).unwrap_or_default();
    let last = script.rsplit([';', '&', '\n']).find(|command| !command.trim().is_empty());
    let programs = last.unwrap_or_default().split_whitespace().filter(|it| !it.contains('='));
    let programs = programs.filter_map(|word| word.rsplit('/').next()?.split(['.', '-']).next());
    let mut all = name.split(|c: char| !c.is_ascii_alphabetic()).chain(programs);
    all.any(|word| JOB_WORDS.split(' ').any(|known| word.eq_ignore_ascii_case(known)))
}

//! Obtains the normalized form of a Compose file from Compose, and the settings of images.
//!
//! A hunt builds its target for every plan, so both are kept for the lifetime of the process.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Mutex, PoisonError};

use super::project::Project;
use crate::ConfigError;

/// The project that these files describe together. They are relative to `dir`.
///
/// # Errors
/// If a file is missing or invalid, or Compose is not installed.
pub(super) fn project(
    files: &[String],
    profiles: &[String],
    dir: &Path,
) -> Result<Project, ConfigError> {
    let read = || {
        let mut contents = Vec::new();
        for file in files {
            let wrong = |error: std::io::Error| format!("{}: {error}", dir.join(file).display());
            let path = std::path::absolute(dir.join(file)).map_err(wrong)?;
            let text = std::fs::read(&path).map_err(wrong)?;
            contents.push((path, text));
        }
        let (first, text) = contents.first().ok_or("the list is empty: name a Compose file")?;
        let folder = first.parent().unwrap_or(dir);
        if files.len() > 1 || first.extension().is_none_or(|ending| ending != "json") {
            let (text, warnings) = normalized(&contents, profiles)?;
            let mut project = Project::parse(&text, folder)?;
            project.warnings = warnings;
            return Ok(project);
        }
        if !profiles.is_empty() {
            return Err("Compose has already applied the profiles to a .json file: remove \
                        `profiles`, or name the YAML file"
                .to_owned());
        }
        let not_text = |error| format!("{}: {error}", first.display());
        Project::parse(&danso_import::text::decode(text).map_err(not_text)?, folder)
    };
    read().map_err(|why: String| ConfigError::new(why).at("file"))
}

/// The output of Compose, and its warnings.
type Output = (String, Vec<String>);

/// The output of `docker compose config` for these files, each with its content.
fn normalized(files: &[(PathBuf, Vec<u8>)], profiles: &[String]) -> Result<Output, String> {
    type Input = (Vec<(PathBuf, Vec<u8>)>, Vec<String>);
    static KNOWN: Mutex<BTreeMap<Input, Output>> = Mutex::new(BTreeMap::new());
    let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    let input = (files.to_vec(), profiles.to_vec());
    if let Some(output) = known.get(&input) {
        return Ok(output.clone());
    }
    let programs: [&[&str]; 2] = [&["docker-compose"], &["docker", "compose"]];
    let words = programs.into_iter().find(|words| is_compose(words)).ok_or(
        "neither `docker-compose` nor `docker compose` in $PATH is Compose 2 or later: install \
         it, or name a .json file with the output of `docker compose config --format json`",
    )?;
    let mut command = Command::new(words[0]);
    command.args(&words[1..]);
    for (path, _) in files {
        command.arg("--file").arg(path);
    }
    command.args(profiles.iter().map(|profile| format!("--profile={profile}")));
    let shown = format!("`{} config --format json`", words.join(" "));
    let output = command.args(["config", "--format", "json"]).stdin(Stdio::null()).output();
    let output = output.map_err(|error| format!("{shown} cannot be started: {error}"))?;
    let errors = String::from_utf8_lossy(&output.stderr);
    if !output.status.success() {
        let errors = errors.split_whitespace().collect::<Vec<_>>().join(" ");
        return Err(format!("{shown} failed: {errors}"));
    }
    let warnings: BTreeSet<_> = errors.lines().filter(|it| !it.is_empty()).map(warning).collect();
    let text = String::from_utf8(output.stdout).map_err(|error| format!("{shown}: {error}"))?;
    Ok(known.entry(input).or_insert((text, Vec::from_iter(warnings))).clone())
}

/// The warning in a line such as `time="…" level=warning msg="…"`.
fn warning(line: &str) -> String {
    let message = line.split_once(" msg=").and_then(|(_, text)| serde_json::from_str(text).ok());
    format!("Compose: {}", message.unwrap_or_else(|| line.to_owned()))
}

/// Whether this command starts a Compose that prints JSON, which version 1 does not.
fn is_compose(words: &[&str]) -> bool {
    let mut command = Command::new(words[0]);
    command.args(&words[1..]).args(["version", "--short"]).stdin(Stdio::null());
    command.output().is_ok_and(|said| said.status.success() && !said.stdout.starts_with(b"1."))
}

/// The settings of an image.
///
/// # Errors
/// If it is not available.
pub(super) fn image(source: &str, dir: &Path) -> Result<danso_images::Config, String> {
    type Source = (PathBuf, String);
    static KNOWN: Mutex<BTreeMap<Source, danso_images::Config>> = Mutex::new(BTreeMap::new());
    let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    let key = (dir.to_owned(), source.to_owned());
    if let Some(config) = known.get(&key) {
        return Ok(config.clone());
    }
    let config = danso_images::inspect(source, dir).map_err(|error| error.to_string())?;
    known.insert(key, config.clone());
    Ok(config)
}

//! What only the image of a service decides: its ports, and whether it keeps running.

use danso_images::Config;
use serde_json::Value as Json;

use super::config::Overrides;
use super::project::Service;
use super::table::{Table, put};
use crate::{ConfigError, Settings};

/// Reads the settings of an image.
pub(super) type Inspect<'a> = &'a dyn Fn(&str) -> Result<danso_images::Config, String>;

/// Completes a role, and returns whether it is certain to keep running. `common` has the keys of
/// `[target]`. The image is read only if it is needed.
///
/// # Errors
/// If it is not available.
pub(super) fn complete(
    role: &mut Table,
    (service, own): (&Service, &Overrides),
    common: &Settings,
    inspect: Inspect<'_>,
) -> Result<bool, ConfigError> {
    let has = |key: &str| role.contains_key(key) || common.contains_key(key);
    let (has_ports, has_probe) = (has("ports"), has("ready") || has("healthcheck"));
    // Workers often run another program from the image of a server.
    let runs_default = !has("command") && !has("args");
    if has_ports && has_probe {
        return Ok(true);
    }
    let image = role["image"].as_str().ok_or_else(|| "expected a string".to_owned());
    let image = image.and_then(inspect).map_err(|why| ConfigError::new(why).at("image"))?;
    let is_checked = role.get("healthcheck").is_some_and(|words| *words != Json::Array(Vec::new()));
    let keeps_running = own.job == Some(false)
        || has_ports
        || is_checked
        || has("ready")
        || service.is_long_running()
        || (!has("command") && runs_server(role.get("args"), &image));
    if !has_ports {
        put(role, "ports", image.ports);
    }
    let ports = role.get("ports").and_then(Json::as_array).map_or(0, Vec::len);
    // A probe is added only if the node is certain to listen on its port.
    if !has_probe && image.healthcheck.is_empty() && ports == 1 && (has_ports || runs_default) {
        put(role, "ready", "tcp {addr}");
    }
    Ok(keeps_running)
}

/// Whether the image is that of a server, and `args` at most add options to its command.
fn runs_server(args: Option<&Json>, image: &Config) -> bool {
    let has_only_options = |args: &Vec<Json>| {
        let args: Vec<_> = args.iter().map(|arg| arg.as_str().unwrap_or_default()).collect();
        let cmd: Vec<_> = image.cmd.iter().map(String::as_str).collect();
        args.strip_prefix(&cmd[..]).unwrap_or(&args).first().is_none_or(|arg| arg.starts_with('-'))
    };
    !(image.ports.is_empty() && image.healthcheck.is_empty())
        && args.and_then(Json::as_array).is_none_or(has_only_options)
}

//! The keys of a service that danso does not translate: those it ignores, and those it rejects.

use serde_json::Value as Json;

use super::project::{Project, Service};
use super::table::{Table, is_set};
use crate::ConfigError;

/// Keys for Compose and the engine themselves, and restrictions that danso does not enforce.
const IGNORED: &str = "annotations attach blkio_config build cap_drop cgroup_parent cpu_count \
    cpu_percent cpu_period cpu_quota cpu_rt_period cpu_rt_runtime cpu_shares cpus cpuset develop \
    init labels logging mem_limit mem_reservation mem_swappiness memswap_limit oom_kill_disable \
    oom_score_adj pids_limit platform profiles pull_policy pull_refresh_after read_only \
    security_opt shm_size stdin_open storage_opt tty ulimits";
const IGNORED_IN_DEPLOY: &str = "endpoint_mode labels mode placement rollback_config update_config";
const IGNORED_IN_NETWORKS: &str = "gw_priority priority";

/// Keys that danso cannot apply, and the reason.
const REJECTED: &[(&str, &str)] = &[
    ("privileged cap_add", "nodes have only Docker's default capabilities"),
    ("devices device_cgroup_rules gpus", "nodes have no devices of the host"),
    ("network_mode", "every node has its own address in danso's network"),
    ("ipv4_address ipv6_address link_local_ips mac_address", "danso assigns the addresses"),
    ("dns dns_opt dns_search domainname", "danso resolves only the names of services"),
    ("extra_hosts external_links", "nodes reach only each other"),
    ("pid ipc uts userns_mode cgroup", "danso chooses the namespaces of a node"),
    ("sysctls", "danso sets no kernel parameters"),
    ("group_add", "danso adds no groups to the user"),
    ("volumes_from", "every node has its own disk"),
    ("post_start pre_stop", "danso runs no lifecycle hooks"),
    ("use_api_socket runtime isolation provider models", "danso runs no container engine"),
    ("env_file label_file extends", "Compose has not resolved it"),
];

/// The error for a key of a service that danso cannot apply. `key` may be a path with dots.
pub(super) fn unsupported(key: &str, reason: &str) -> ConfigError {
    let top = key.split_once('.').map_or(key, |(top, _)| top);
    ConfigError::new(format!(
        "`{key}` of the Compose file is not supported: {reason}; write ignore = [\"{top}\"] to run \
         the service without it, or nodes = 0 to leave the service out"
    ))
}

/// # Errors
/// If the service has a key that is neither translated nor ignored.
pub(super) fn validate(service: &Service, project: &Project) -> Result<(), ConfigError> {
    only_ignored(&service.others, "", IGNORED)?;
    only_ignored(&service.deploy.others, "deploy.", IGNORED_IN_DEPLOY)?;
    if is_set(&service.deploy.resources["reservations"]["devices"]) {
        let key = "deploy.resources.reservations.devices";
        return Err(unsupported(key, "nodes have no devices of the host"));
    }
    for (name, attachment) in &service.networks {
        if project.networks.get(name).is_some_and(|network| is_set(&network["external"])) {
            let reason = "the network is external, and nodes reach only each other";
            return Err(unsupported(&format!("networks.{name}"), reason));
        }
        if let Some(attachment) = attachment {
            only_ignored(&attachment.others, &format!("networks.{name}."), IGNORED_IN_NETWORKS)?;
        }
    }
    Ok(())
}

fn only_ignored(keys: &Table, prefix: &str, ignored: &str) -> Result<(), ConfigError> {
    let has = |list: &str, key: &str| list.split(' ').any(|word| word == key);
    let matters = |(key, value): &(&String, &Json)| {
        is_set(value) && !key.starts_with("x-") && !has(ignored, key)
    };
    let Some((key, _)) = keys.iter().find(matters) else { return Ok(()) };
    let reason = REJECTED.iter().find(|(list, _)| has(list, key));
    let reason = reason.map_or("danso does not know this key", |(_, reason)| reason);
    Err(unsupported(&format!("{prefix}{key}"), reason))
}

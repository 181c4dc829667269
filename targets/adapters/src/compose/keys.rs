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

/// Docker's default capabilities, which every node has.
const CAPABILITIES: &str = "AUDIT_WRITE CHOWN DAC_OVERRIDE FOWNER FSETID KILL MKNOD \
    NET_BIND_SERVICE NET_RAW SETFCAP SETGID SETPCAP SETUID SYS_CHROOT";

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

/// An error for each key of the service that is neither translated nor ignored.
pub(super) fn problems(service: &Service) -> Vec<ConfigError> {
    let mut all = not_ignored(&service.others, "", IGNORED);
    all.extend(not_ignored(&service.deploy.others, "deploy.", IGNORED_IN_DEPLOY));
    if is_set(&service.deploy.resources["reservations"]["devices"]) {
        let key = "deploy.resources.reservations.devices";
        all.push(unsupported(key, "nodes have no devices of the host"));
    }
    for (name, attachment) in &service.networks {
        if let Some(attachment) = attachment {
            let prefix = format!("networks.{name}.");
            all.extend(not_ignored(&attachment.others, &prefix, IGNORED_IN_NETWORKS));
        }
    }
    all
}

/// A warning for each external network of the service.
pub(super) fn warnings(service: &Service, project: &Project) -> Vec<String> {
    let is_external =
        |name: &&String| project.networks.get(*name).is_some_and(|it| is_set(&it["external"]));
    let warning = |name| {
        format!(
            "the network `{name}` is external, but nodes reach only each other: if they need \
             other containers, add their Compose file to `file`"
        )
    };
    service.networks.keys().filter(is_external).map(warning).collect()
}

fn not_ignored(keys: &Table, prefix: &str, ignored: &str) -> Vec<ConfigError> {
    let matters = |(key, value): &(&String, &Json)| {
        is_set(value) && !key.starts_with("x-") && !has(ignored, key) && !is_default(key, value)
    };
    let error = |(key, _): (&String, &Json)| {
        let reason = REJECTED.iter().find(|(list, _)| has(list, key));
        let reason = reason.map_or("danso does not know this key", |(_, reason)| reason);
        unsupported(&format!("{prefix}{key}"), reason)
    };
    keys.iter().filter(matters).map(error).collect()
}

/// Whether the key requests only what every node has.
fn is_default(key: &str, value: &Json) -> bool {
    let is_kept = |name: &Json| {
        let name = name.as_str().unwrap_or_default().to_uppercase();
        has(CAPABILITIES, name.trim_start_matches("CAP_"))
    };
    key == "cap_add" && value.as_array().is_some_and(|names| names.iter().all(is_kept))
}

fn has(list: &str, word: &str) -> bool {
    list.split(' ').any(|known| known == word)
}

//! Finds the keys that have no effect without another key.

use super::config::{ProcessConfig, Restart, RoleConfig, StartOrder};
use crate::ignored::warning;

/// A warning for each such key.
pub(super) fn warnings(table: &ProcessConfig) -> Vec<String> {
    let only = [RoleConfig::default()];
    let roles = if table.role.is_empty() { &only[..] } else { &table.role[..] };
    let has_image = |role: &RoleConfig| {
        role.server.is_none() && (role.image.is_some() || table.image.is_some())
    };
    let restarts = |role: &RoleConfig| {
        role.restart.or(table.restart.filter(|_| role.server.is_none())) == Some(Restart::Always)
    };
    let mut warnings = Vec::new();
    let mut warn = |is_unused: bool, key: &str, why: &str| {
        warnings.extend(is_unused.then(|| warning(key, why)));
    };
    let of_images = [
        ("args", table.args.is_some()),
        ("volumes", !table.volumes.is_empty()),
        ("mounts", !table.mounts.is_empty()),
        ("tmpfs", !table.tmpfs.is_empty()),
        ("unset-env", !table.unset_env.is_empty()),
        ("healthcheck", table.healthcheck.is_some()),
    ];
    for (key, is_set) in of_images {
        warn(is_set && !roles.iter().any(has_image), key, "no role has an `image`");
    }
    let is_replaced = table.image.is_some() && roles.iter().all(|role| role.image.is_some());
    warn(is_replaced, "image", "every role has its own image");
    let is_private = table.private_tmp == Some(false) && roles.iter().all(has_image);
    warn(is_private, "private-tmp", "a node with an image always has its own folders");
    let has_probes = table.ready.is_some() || roles.iter().all(|role| role.ready.is_some());
    warn(table.healthcheck.is_some() && has_probes, "healthcheck", "`ready` takes precedence");
    warn(table.start == StartOrder::ByRole && table.role.is_empty(), "start", "there are no roles");
    let why = "it needs restart = \"always\"";
    warn(table.restart_delay.is_some() && !roles.iter().any(restarts), "restart-delay", why);
    for role in roles {
        let key = format!("role.{}.restart-delay", role.name);
        warn(role.restart_delay.is_some() && !restarts(role), &key, why);
    }
    for (i, upgrade) in table.upgrade.iter().enumerate() {
        let lacks_command = roles.iter().any(|role| {
            upgrade.role.as_ref().is_none_or(|name| *name == role.name)
                && role.server.is_none()
                && role.command.as_ref().or(table.command.as_ref()).is_none_or(Vec::is_empty)
        });
        let why = "it replaces the first word of `command`, which these nodes do not have";
        warn(upgrade.program.is_some() && lacks_command, &format!("upgrade.{i}.program"), why);
    }
    warnings
}

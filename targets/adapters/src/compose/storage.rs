//! Translates the volumes, bind mounts, secrets and configs of services.

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::Value as Json;

use super::config::Overrides;
use super::keys::unsupported;
use super::project::{Mount, Project, Service};
use super::table::{Table, is_set};
use crate::ConfigError;

/// Folders of the host with sockets, devices and the state of the kernel.
const SYSTEM_FOLDERS: [&str; 3] = ["/dev", "/proc", "/sys"];
/// The folders that contain the socket of the engine.
const SOCKET_FOLDERS: [&str; 3] = ["/", "/run", "/var/run"];

/// Who uses what several containers could share.
#[derive(Default)]
pub(super) struct VolumeUsers {
    /// The first service that uses each named volume.
    volumes: BTreeMap<String, String>,
    /// The first service that mounts each folder of the host, and whether it can write there.
    folders: BTreeMap<String, (String, bool)>,
}

/// The keys `volumes`, `mounts` and `tmpfs` for a service. Paths that `own`, its table in the test
/// file, has under one of these keys are left out.
///
/// # Errors
/// If a volume is shared, or a mount is not a file or folder of the host.
pub(super) fn translate(
    (name, service): (&str, &Service),
    own: &Overrides,
    project: &Project,
    users: &mut VolumeUsers,
) -> Result<Table, ConfigError> {
    let is_replaced = |path: &str| own.has_mount(path);
    let (mut volumes, mut mounts) = (Table::new(), Table::new());
    let without_options = service.tmpfs.iter().filter_map(|entry| entry.split(':').next());
    let mut tmpfs: Vec<&str> = without_options.filter(|path| !is_replaced(path)).collect();
    for mount in service.volumes.iter().filter(|mount| !is_replaced(&mount.target)) {
        let target = mount.target.clone();
        let wrong = |why: String| mount_error("volumes", &mount.target, &why);
        match (mount.kind.as_str(), &mount.source) {
            ("tmpfs", _) => tmpfs.push(&mount.target),
            ("bind", Some(source)) => {
                let path = host_path(source, project).map_err(wrong)?;
                not_shared(mount, &path, (name, service), users)?;
                if !mount.read_only {
                    let folder = bind_folder(&target, &volumes, project);
                    volumes.insert(target.clone(), folder.into());
                }
                mounts.insert(target, path.into());
            }
            ("volume", _) => {
                let folder = folder(mount, (name, service), project, users).map_err(wrong)?;
                volumes.insert(target, folder.into());
            }
            (kind, _) => return Err(unsupported("volumes", &format!("it has the type `{kind}`"))),
        }
    }
    for (key, references, declared, folder) in [
        ("secrets", &service.secrets, &project.secrets, "/run/secrets"),
        ("configs", &service.configs, &project.configs, "/"),
    ] {
        for reference in references {
            let target =
                Path::new(folder).join(reference.target.as_ref().unwrap_or(&reference.source));
            let target = target.to_string_lossy().into_owned();
            if is_replaced(&target) {
                continue;
            }
            let file = declared.get(&reference.source).and_then(|entry| entry["file"].as_str());
            let file = file.ok_or_else(|| format!("`{}` has no `file`", reference.source));
            let path = file.and_then(|file| host_path(file, project));
            let path = path.map_err(|why| mount_error(key, &target, &why))?;
            mounts.insert(target, path.into());
        }
    }
    tmpfs.extend(own.tmpfs());
    let keys = [("volumes", volumes.into()), ("mounts", mounts.into()), ("tmpfs", tmpfs.into())];
    let keys = keys.into_iter().filter(|(_, value): &(&str, Json)| is_set(value));
    Ok(keys.map(|(key, value)| (key.to_owned(), value)).collect())
}

/// The error for what the Compose file mounts at `target`.
fn mount_error(key: &str, target: &str, reason: &str) -> ConfigError {
    ConfigError::new(format!(
        "`{key}` of the Compose file is not supported for {target}: {reason}; write volumes = \
         {{ {target:?} = \"data\" }} for a new volume, or mounts = {{ {target:?} = \"PATH\" }} for a \
         copy of your files in each node, or nodes = 0 to leave the service out"
    ))
}

/// Fails if containers could exchange data through the bind mount of `path`. A system that does
/// would lose that data here, because each node changes its own copy.
fn not_shared(
    mount: &Mount,
    path: &str,
    (name, service): (&str, &Service),
    users: &mut VolumeUsers,
) -> Result<(), ConfigError> {
    let writes = mount.writable_folder().is_some();
    let (first, first_writes) =
        users.folders.entry(path.to_owned()).or_insert_with(|| (name.to_owned(), writes));
    let who = if first != name && (writes || *first_writes) {
        format!("`{first}` also mounts")
    } else if writes && service.replicas() > 1 {
        "all replicas mount".to_owned()
    } else {
        return Ok(());
    };
    let why = format!("{who} the writable folder {path}, but nodes share no disk");
    Err(mount_error("volumes", &mount.target, &why))
}

/// An unused name in `{data}` for the copy of a writable bind mount.
fn bind_folder(target: &str, volumes: &Table, project: &Project) -> String {
    let plain = target.chars().map(|c| if c.is_ascii_alphanumeric() || c == '.' { c } else { '-' });
    // A name has at most 64 characters.
    let first: String = "mount".chars().chain(plain).take(56).collect();
    let (mut name, mut number) = (first.clone(), 1);
    while project.volumes.contains_key(&name) || volumes.values().any(|other| *other == *name) {
        number += 1;
        name = format!("{first}-{number}");
    }
    name
}

/// The folder in `{data}` for a volume.
fn folder(
    mount: &Mount,
    (name, service): (&str, &Service),
    project: &Project,
    users: &mut VolumeUsers,
) -> Result<String, String> {
    if let Some((option, _)) =
        mount.volume.iter().find(|(key, value)| is_set(value) && *key != "labels")
    {
        return Err(format!("the volume has the option `{option}`"));
    }
    let Some(volume) = &mount.source else {
        return Ok(format!("volume{}", mount.target.replace('/', "-")));
    };
    let declared = project.volumes.get(volume).unwrap_or(&Json::Null);
    let is_local = declared["driver"].as_str().is_none_or(|driver| driver == "local");
    if is_set(&declared["external"]) || is_set(&declared["driver_opts"]) || !is_local {
        return Err(format!("the volume `{volume}` is external, or has a driver or its options"));
    }
    let first = users.volumes.entry(volume.clone()).or_insert_with(|| name.to_owned());
    if first != name {
        return Err(format!("`{first}` also uses the volume `{volume}`, but nodes share no disk"));
    }
    if service.replicas() > 1 {
        return Err(format!("all replicas use the volume `{volume}`, but nodes share no disk"));
    }
    Ok(volume.clone())
}

/// The absolute path of a file or folder that a node can have a copy of.
fn host_path(source: &str, project: &Project) -> Result<String, String> {
    let path = project.folder.join(source);
    let shown = path.display();
    let is_in_project = project.folder.parent().is_some() && path.starts_with(&project.folder);
    let is_special = path.extension().is_some_and(|ending| ending == "sock")
        || SOCKET_FOLDERS.iter().any(|folder| path == Path::new(folder))
        || !is_in_project && SYSTEM_FOLDERS.iter().any(|folder| path.starts_with(folder));
    let is_plain = !is_special && {
        let data = std::fs::metadata(&path).map_err(|error| format!("{shown}: {error}"))?;
        data.is_file() || data.is_dir()
    };
    if !is_plain {
        return Err(format!("nodes cannot use sockets, devices or system folders such as {shown}"));
    }
    Ok(shown.to_string())
}

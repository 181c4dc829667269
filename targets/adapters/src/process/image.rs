//! [`ImageSpec`]: the image of a role or a job, and the keys that go with it. The image is read only
//! for a run, so that run folders open without it.
//!
//! danso's init process has pid 1, as with `docker run --init`. s6-overlay and systemd need that
//! pid, so an image that starts them is rejected. Only the main process receives the signal of
//! `stop`.

use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};
use std::sync::{Mutex, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use danso_engine::target::script::quote;
use danso_engine::target::{Member, NodeCommand};
use danso_images::{Config, Image};
use danso_sandbox::container::Container;
use danso_sandbox::network::Party;
use danso_sandbox::shell::Command;
use danso_vocab::NodeId;
use nix::sys::signal::Signal;
use tokio::net::TcpStream;

use super::config::RoleConfig;
use super::order::is_name;
use crate::{ConfigError, names};

/// How long Docker lets a container stop, by default.
pub(super) const GRACE: Duration = Duration::from_secs(10);
/// How long a health check may take.
const CHECK_TIMEOUT: Duration = Duration::from_secs(5);
/// The pause after a failed health check, each of which starts a program.
const CHECK_INTERVAL: Duration = Duration::from_millis(150);
/// How long a healthy node may listen on none of its ports before it counts as ready. Docker checks
/// only every few seconds, so many checks do not notice a server that merely prepares its data.
const LISTEN_TIMEOUT: Duration = Duration::from_secs(5);

/// Where images have s6-overlay or systemd.
const INIT_PROGRAMS: [&str; 5] =
    ["/init", "/sbin/init", "/usr/sbin/init", "/lib/systemd/systemd", "/usr/lib/systemd/systemd"];

/// See the [module](self).
pub(super) struct ImageSpec {
    source: String,
    /// The folder of the test file.
    dir: PathBuf,
    /// Whether the test file replaces the arguments.
    has_args: bool,
    healthcheck: Option<Vec<String>>,
    unset_env: Vec<String>,
    /// Whether the test file replaces the entry point.
    has_command: bool,
    /// Whether the test file names the signal that stops a node.
    has_signal: bool,
    /// What the test file adds to the image.
    container: Container,
    image: OnceLock<Image>,
    /// Since when each node has been healthy without listening.
    not_listening: Mutex<BTreeMap<NodeId, Instant>>,
}

impl ImageSpec {
    /// The image of `role`, whose defaults are those of `common`.
    ///
    /// # Errors
    /// If a key is invalid, or needs an image that the role does not have.
    pub(super) fn new(
        role: &RoleConfig,
        common: &RoleConfig,
        dir: &Path,
    ) -> Result<Option<ImageSpec>, ConfigError> {
        let Some(source) = role.image.clone().or_else(|| common.image.clone()) else {
            let used = [
                ("args", role.args.is_some()),
                ("volumes", !role.volumes.is_empty()),
                ("mounts", !role.mounts.is_empty()),
                ("tmpfs", !role.tmpfs.is_empty()),
                ("unset-env", !role.unset_env.is_empty()),
                ("healthcheck", role.healthcheck.is_some()),
            ];
            return match used.iter().find(|(_, is_used)| *is_used) {
                Some(("args", _)) => Err(ConfigError::new(
                    "`args` needs `image` or `use`: add the arguments to `command`",
                )
                .at("args")),
                Some((key, _)) => Err(ConfigError::new(format!("`{key}` needs `image`")).at(key)),
                None => Ok(None),
            };
        };
        let mut container = Container {
            user: role.user.clone().or_else(|| common.user.clone()),
            hostname: role.hostname.clone(),
            ..Container::default()
        };
        let inside = |path: &str, key: &str| {
            let why = format!("invalid path `{path}`: write one of the image, such as /var/lib/db");
            absolute(path).ok_or_else(|| ConfigError::new(why).at(key))
        };
        for (path, name) in common.volumes.iter().chain(&role.volumes).collect::<BTreeMap<_, _>>() {
            if !is_name(name) {
                let why = format!("invalid name `{name}` of a folder of {{data}}: write one word");
                return Err(ConfigError::new(why).at(path).at("volumes"));
            }
            container.volumes.push((inside(path, "volumes")?, name.clone()));
        }
        for (path, ours) in common.mounts.iter().chain(&role.mounts).collect::<BTreeMap<_, _>>() {
            container.mounts.push((inside(path, "mounts")?, dir.join(ours)));
        }
        for path in common.tmpfs.iter().chain(&role.tmpfs) {
            container.tmpfs.push(inside(path, "tmpfs")?);
        }
        Ok(Some(ImageSpec {
            source,
            dir: dir.to_owned(),
            has_args: role.args.is_some() || common.args.is_some(),
            healthcheck: role.healthcheck.clone().or_else(|| common.healthcheck.clone()),
            unset_env: [&common.unset_env[..], &role.unset_env[..]].concat(),
            has_command: role
                .command
                .as_ref()
                .or(common.command.as_ref())
                .is_some_and(|it| !it.is_empty()),
            has_signal: role.stop.signal.is_some() || common.stop.signal.is_some(),
            container,
            image: OnceLock::new(),
            not_listening: Mutex::default(),
        }))
    }

    /// Checks that the image and the files to mount exist, and that the image can run.
    pub(super) fn fits(&self) -> Result<(), String> {
        for (inside, ours) in &self.container.mounts {
            let (inside, shown) = (inside.display(), ours.display());
            ours.metadata().map_err(|error| format!("the mount {inside}: {shown}: {error}"))?;
        }
        let image = danso_images::inspect(&self.source, &self.dir).map_err(|e| e.to_string())?;
        let mut words = image.entrypoint.iter().chain(image.cmd.iter().filter(|_| !self.has_args));
        match words
            .next()
            .filter(|word| !self.has_command && INIT_PROGRAMS.contains(&word.as_str()))
        {
            None => Ok(()),
            Some(init) => Err(format!(
                "the image {} starts {init}, but s6-overlay and systemd need pid 1, which danso's \
                 init process has: name the program to run in `command`",
                self.source
            )),
        }
    }

    /// Unpacks the image, unless that is done.
    pub(super) fn load(&self, progress: &dyn Fn(&str)) -> Result<(), String> {
        if self.image.get().is_none() {
            let image = danso_images::load(&self.source, &self.dir, progress);
            let image = image.map_err(|error| error.to_string())?;
            self.image.get_or_init(|| image);
        }
        Ok(())
    }

    fn image(&self) -> Result<&Image, String> {
        self.image.get().ok_or_else(|| format!("the image {} is not loaded", self.source))
    }

    /// The words of the image that precede `command` and `args` of the test file.
    pub(super) fn first_words(&self) -> Result<Vec<String>, String> {
        let Config { entrypoint, cmd, .. } = &self.image()?.config;
        let words = entrypoint.iter().chain(cmd.iter().filter(|_| !self.has_args));
        Ok(words.filter(|_| !self.has_command).cloned().collect())
    }

    /// The process of the image, with these words, and the `env` and `workdir` of the test file.
    pub(super) fn process(
        &self,
        mut words: Vec<String>,
        env: Vec<(String, String)>,
        dir: Option<String>,
    ) -> Result<NodeCommand, String> {
        let Config { env: own_env, working_dir, .. } = &self.image()?.config;
        if words.is_empty() {
            return Err(format!("the image {} names no program: set `command`", self.source));
        }
        let dir = dir.or_else(|| working_dir.clone()).unwrap_or_default();
        let kept = own_env.iter().filter(|(name, _)| !self.unset_env.contains(name));
        Ok(NodeCommand {
            program: words.remove(0).into(),
            args: words,
            env: kept.cloned().chain(env).collect(),
            dir: Some(Path::new("/").join(dir)),
            user: None,
        })
    }

    /// The files and the user of a node.
    pub(super) fn container(&self) -> Result<Container, String> {
        let Image { layers, config, .. } = self.image()?;
        let mut container = Container { layers: layers.clone(), ..self.container.clone() };
        container.user = container.user.or_else(|| config.user.clone());
        for volume in &config.volumes {
            let invalid = || format!("the image {} has the invalid volume `{volume}`", self.source);
            let path = absolute(volume).ok_or_else(invalid)?;
            let Container { volumes, mounts, tmpfs, .. } = &mut container;
            let used = volumes.iter().map(|it| &it.0).chain(mounts.iter().map(|it| &it.0));
            if used.chain(&*tmpfs).all(|other| *other != path) {
                let mut name = path.to_string_lossy()[1..].replace('/', "-");
                while volumes.iter().any(|(_, other)| *other == name) {
                    name.push('-');
                }
                volumes.push((path, name));
            }
        }
        Ok(container)
    }

    /// The `STOPSIGNAL` of the image, unless the test file names a signal.
    pub(super) fn stop_signal(&self) -> Option<Signal> {
        let name = self.image.get().filter(|_| !self.has_signal)?.config.stop_signal.as_ref()?;
        match name.parse::<i32>() {
            Ok(number) => Signal::try_from(number).ok(),
            Err(_) => format!("SIG{}", name.to_uppercase().trim_start_matches("SIG")).parse().ok(),
        }
    }

    /// Runs the health check once inside `node`, which has these ports, if there is one.
    pub(super) async fn is_healthy(&self, node: &Member, ports: &[u16]) -> Result<(), String> {
        let config = &self.image()?.config;
        let check = self.healthcheck.as_ref().unwrap_or(&config.healthcheck);
        if check.is_empty() {
            return Ok(());
        }
        let words = check.iter().map(|word| quote(word)).collect::<Vec<_>>().join(" ");
        let command = Command::line(&format!("exec {} {words}", names::exec(node)));
        let checked = command.timeout(CHECK_TIMEOUT).output().await.success(&words);
        let mut listens = false;
        for port in ports.iter().chain(&config.ports).filter(|_| checked.is_ok()) {
            let connect = TcpStream::connect(node.reached_from(Party::Control, *port));
            listens =
                listens || matches!(tokio::time::timeout(CHECK_INTERVAL, connect).await, Ok(Ok(_)));
        }
        let result = {
            let mut waiting = self.not_listening.lock().unwrap_or_else(PoisonError::into_inner);
            let since = waiting.remove(&node.id).unwrap_or_else(Instant::now);
            match checked {
                Ok(_) if listens || since.elapsed() >= LISTEN_TIMEOUT => return Ok(()),
                Ok(_) => {
                    waiting.insert(node.id, since);
                    Err("it is healthy, but does not listen yet".to_owned())
                }
                Err(why) => Err(format!("its health check {why}")),
            }
        };
        tokio::time::sleep(CHECK_INTERVAL).await;
        result
    }
}

/// An absolute path other than `/`, without `..`, in its shortest form.
fn absolute(path: &str) -> Option<PathBuf> {
    let path: PathBuf = Path::new(path).components().collect();
    let is_plain = path.components().all(|part| part != Component::ParentDir);
    (path.is_absolute() && is_plain && path.parent().is_some()).then_some(path)
}

//! [`World`]: what targets find in place of a network, hosts, images, Compose and `kubectl`.

use std::fs;
use std::net::SocketAddr;
use std::os::fd::RawFd;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;

use danso_engine::target::{Fut, Member, NodeCommand, Printed};
use danso_sandbox::network::{Backend, Link, LinkStats, Network, NetworkError, Party, Policy};
use danso_sandbox::remote::{Remote, RemoteAction, RemoteHelper};
use danso_vocab::{NodeId, Value};
use nix::unistd::Pid;
use serde_json::json;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Handle;

/// The variable that is set in the process that performs the test.
const INSIDE: &str = "DANSO_TEST_WORLD";

/// Prints two services, one of which has the arguments in its environment.
const COMPOSE: &str = r#"#!/bin/sh
cat <<END
{"name": "p", "services": {
  "a": {"image": "./one", "restart": "no", "working_dir": "/a", "deploy": {"replicas": 2}},
  "b": {"image": "./one", "restart": "always", "environment": {"ARGS": "$*"}}}}
END
"#;

/// A network in which every address leads to one server.
#[derive(Clone, Copy)]
pub(super) struct World {
    server: SocketAddr,
    is_remote: bool,
}

impl World {
    /// Repeats the test of this name in a process with its own folder, `PATH` and cache of images.
    /// Returns `Some` in that process, and `None` here once it has succeeded.
    pub(super) async fn enter(test: &str) -> Option<World> {
        if std::env::var_os(INSIDE).is_none() {
            let folder = tempfile::tempdir().unwrap();
            let dir = folder.path();
            let mut command = Command::new(std::env::current_exe().unwrap());
            command.args(["--exact", test]).current_dir(dir).env(INSIDE, "1");
            command.env("PATH", format!("{}:{}", dir.display(), std::env::var("PATH").unwrap()));
            let output = command.env("XDG_CACHE_HOME", dir.join("cache")).output().unwrap();
            assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
            assert!(dir.join("one").exists(), "there is no test {test}");
            return None;
        }
        let fails = "#!/bin/sh\nexit 1\n";
        let programs = ["danso", "kubectl", "ssh", "docker", "podman"].map(|name| (name, fails));
        for (name, text) in programs.into_iter().chain([("docker-compose", COMPOSE)]) {
            fs::write(name, text).unwrap();
            fs::set_permissions(name, PermissionsExt::from_mode(0o755)).unwrap();
        }
        for name in ["one", "two"] {
            write_image(name);
            fs::write(format!("{name}.yaml"), "").unwrap();
        }
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let server = listener.local_addr().unwrap();
        danso_sandbox::task::spawn(async move {
            loop {
                danso_sandbox::task::spawn(answer(listener.accept().await.unwrap().0));
            }
        });
        Some(World { server, is_remote: false })
    }

    pub(super) fn members(&self, count: u16, is_remote: bool) -> Vec<Member> {
        let dir = std::env::current_dir().unwrap();
        let member = |id: NodeId| Member {
            id,
            all: NodeId::all(count),
            data: dir.join(format!("{id}/data")),
            conf: dir.join(format!("{id}/conf")),
            printed: Printed::default(),
            seed: 1,
            exe: dir.join("danso"),
            options: Arc::default(),
            reports_assertions: false,
            network: Arc::new(World { is_remote, ..*self }),
        };
        NodeId::all(count).into_iter().map(member).collect()
    }
}

/// Writes an image without files, which an ordinary user can unpack.
fn write_image(name: &str) {
    let (folder, layer) = (Path::new(name), [0; 1024]);
    let digest = ring::digest::digest(&ring::digest::SHA256, &layer);
    let digest: String = digest.as_ref().iter().map(|byte| format!("{byte:02x}")).collect();
    let env = [format!("x={name}")];
    let config = json!({
        "config": { "Cmd": [name], "Env": env, "ExposedPorts": { "1/tcp": {} } },
        "rootfs": { "diff_ids": [format!("sha256:{digest}")] },
    });
    let manifest = json!([{ "Config": "config.json", "Layers": ["layer.tar"] }]);
    fs::create_dir(folder).unwrap();
    fs::write(folder.join("layer.tar"), layer).unwrap();
    fs::write(folder.join("config.json"), config.to_string()).unwrap();
    fs::write(folder.join("manifest.json"), manifest.to_string()).unwrap();
}

/// Acts as a Maelstrom node that is ready, and answers a request with the error 1000.
async fn answer(stream: TcpStream) {
    let mut lines = BufReader::new(stream).lines();
    while let Ok(Some(line)) = lines.next_line().await {
        let response = match line.as_str() {
            "ready" => "yes",
            "client" | "services" => continue,
            _ => r#"{"body": {"type": "error", "code": 1000, "in_reply_to": 1}}"#,
        };
        lines.get_mut().write_all(format!("{response}\n").as_bytes()).await.unwrap();
    }
}

impl Network for World {
    fn backend(&self) -> Backend {
        Backend::None
    }

    fn describe(&self) -> String {
        unreachable!()
    }

    fn listen(&self, _: NodeId, _: u16) -> SocketAddr {
        self.server
    }

    fn address(&self, _: Party, _: NodeId, _: u16) -> SocketAddr {
        self.server
    }

    fn namespace(&self, _: NodeId) -> Option<RawFd> {
        None
    }

    fn runtime(&self, _: Party) -> Handle {
        Handle::current()
    }

    fn set(&self, _: &[(Link, Policy)]) -> Result<(), NetworkError> {
        unreachable!()
    }

    fn stats(&self, _: Link) -> LinkStats {
        unreachable!()
    }

    fn remote(&self) -> Option<Arc<dyn Remote>> {
        self.is_remote.then(|| Arc::new(*self) as _)
    }
}

impl Remote for World {
    fn folder(&self, node: NodeId) -> PathBuf {
        format!("/remote/{node}").into()
    }

    fn stand_in(&self, _: NodeId, script: &Path) -> NodeCommand {
        NodeCommand { program: script.to_owned(), ..NodeCommand::default() }
    }

    fn traces(&self) -> Value {
        unreachable!()
    }

    fn settle(&self) -> Fut<'_, Result<(), String>> {
        unreachable!()
    }

    fn equip<'a>(&'a self, _: &'a Path) -> Fut<'a, Result<(), String>> {
        unreachable!()
    }

    fn helper(&self, _: NodeId, _: RemoteHelper) -> Command {
        unreachable!()
    }

    fn act(&self, _: NodeId, _: RemoteAction) -> Fut<'_, Result<Vec<Pid>, String>> {
        unreachable!()
    }

    fn fetch<'a>(
        &'a self,
        _: NodeId,
        _: &'a str,
        _: &'a Path,
        _: u64,
    ) -> Fut<'a, Result<usize, String>> {
        unreachable!()
    }

    fn leave(&self) -> Fut<'_, Result<(), String>> {
        unreachable!()
    }
}

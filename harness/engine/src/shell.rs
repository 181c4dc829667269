//! [`run`]: runs the user's own commands. They run in the network of the caller's runtime: on
//! [`Party::Control`](crate::network::Party) they reach every node. If nodes have private
//! temporary folders, a command sees those of the node that the engine has called the target for.

use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use tokio::io::AsyncReadExt;
use tokio::process::Command;

use crate::mount_namespace::MountNamespace;
use crate::tmp::View;

/// Bytes of a command's output that are kept.
const MAX_OUTPUT_BYTES: u64 = 65_536;
/// Bytes of it that an error shows.
const MAX_ERROR_BYTES: usize = 2_048;

/// Runs a shell command with these variables in its environment and returns its output. The command
/// does not outlive the controller.
///
/// # Errors
/// If it fails, or takes longer than `limit`: then it is killed with everything it started.
pub async fn run(
    command: &str,
    env: &[(String, String)],
    dir: Option<&Path>,
    limit: Duration,
) -> Result<String, String> {
    let view = View::open().await;
    let view = view.map_err(|e| format!("`{command}` cannot see the files of the nodes: {e}"))?;
    let output = run_in(view.namespace.as_ref(), command, env, dir, limit).await;
    let closed = view.close().await;
    closed.map_err(|e| format!("`{command}`: its temporary files cannot be kept: {e}"))?;
    output
}

async fn run_in(
    namespace: Option<&MountNamespace>,
    command: &str,
    env: &[(String, String)],
    dir: Option<&Path>,
    limit: Duration,
) -> Result<String, String> {
    let mut shell = Command::new("/bin/sh");
    shell
        .args(["-c", command])
        .envs(env.iter().map(|(k, v)| (k, v)))
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .process_group(0)
        .kill_on_drop(true);
    if let Some(dir) = dir {
        shell.current_dir(dir);
    }
    if let Some(namespace) = namespace {
        namespace.enter_before(shell.as_std_mut());
    }
    // The thread that forks is a worker of the controller's runtime and runs as long as that
    // runtime.
    ends_with_thread(&mut shell);
    let mut child = shell.spawn().map_err(|e| format!("/bin/sh cannot be started: {e}"))?;
    let mut group = Group(child.id().map(|id| Pid::from_raw(id.cast_signed())));
    let (out, err) = (child.stdout.take(), child.stderr.take());
    let work = async {
        let (status, out, err) = tokio::join!(child.wait(), text(out), text(err));
        (status, out, err)
    };
    let done = tokio::time::timeout(limit, work).await;
    let Ok((status, out, err)) = done else {
        return Err(format!("`{command}` takes longer than {limit:?}"));
    };
    group.0 = None;
    let status = status.map_err(|e| format!("`{command}`: {e}"))?;
    if status.success() {
        Ok(out)
    } else {
        let mut said = err + &out;
        said.truncate(said.floor_char_boundary(MAX_ERROR_BYTES));
        Err(format!("`{command}` failed ({status}): {said}"))
    }
}

/// Has the kernel kill the process that `command` starts when the thread that starts it ends, and
/// therefore also when the controller does.
pub fn ends_with_thread(command: &mut Command) {
    // SAFETY: between fork and exec only prctl is called, which is async-signal-safe.
    unsafe {
        command.pre_exec(|| Ok(nix::sys::prctl::set_pdeathsig(Signal::SIGKILL)?));
    }
}

/// A process group that is killed when this value is dropped.
struct Group(Option<Pid>);

impl Drop for Group {
    fn drop(&mut self) {
        if let Some(group) = self.0 {
            let _gone_already = killpg(group, Signal::SIGKILL);
        }
    }
}

/// The beginning of what a command prints; all of it is read.
async fn text(pipe: Option<impl tokio::io::AsyncRead + Unpin>) -> String {
    let Some(mut pipe) = pipe else { return String::new() };
    let mut kept = Vec::new();
    // A read error counts as the end of the output.
    let _ = (&mut pipe).take(MAX_OUTPUT_BYTES).read_to_end(&mut kept).await;
    let _ = tokio::io::copy(&mut pipe, &mut tokio::io::sink()).await;
    String::from_utf8_lossy(&kept).trim().to_owned()
}

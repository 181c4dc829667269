//! Pauses or kills the processes of a container with signals from inside, as `kubectl exec` can send them.
//!
//! The first process of a PID namespace ignores both signals from inside. So this works only if the
//! node's program is not that process: the pod shares one namespace between its containers, or an init
//! starts the program.

use std::time::Duration;

use danso_sandbox::Unavailable;

use super::access::Kubectl;
use super::pods::{Pod, Selection, container, text};

/// Programs that start others and do nothing else.
const INIT_PROGRAMS: [&str; 10] = [
    "tini",
    "dumb-init",
    "catatonit",
    "docker-init",
    "s6-svscan",
    "runsvdir",
    "sh",
    "bash",
    "dash",
    "ash",
];
/// How much later than planned paused processes continue if danso is gone.
const WATCHDOG_MARGIN: Duration = Duration::from_secs(60);

/// Functions of the shell in the container, which need only `kill` and `sleep`. `of_it` finds the
/// processes of this container, each as `PID:STATE`: in a namespace that containers share they have
/// the same control group as the shell. It leaves out the first process, the shell, its children,
/// and the process `$dog` with its children.
const PROCESSES: &str = r#"
dog=none
group() { g=; while read -r l; do g="$g$l,"; done 2>/dev/null <"/proc/$1/cgroup"; }
group $$; ours=$g
of_it() {
  found=
  for d in /proc/[0-9]*; do
    p=${d#/proc/}
    case $p in 1|$$|"$dog") continue ;; esac
    s=; { read -r s <"$d/stat"; } 2>/dev/null || continue
    set -- ${s##*) }
    case $1 in Z|X) continue ;; esac
    case $2 in $$|"$dog") continue ;; esac
    group "$p"
    [ "$g" != "$ours" ] || found="$found $p:$1"
  done
}
"#;

/// Prints the name of the first process and the others.
const LIST_PROCESSES: &str = r#"read -r first </proc/1/comm; of_it; echo "$first$found""#;

/// Pauses all processes, and prints the watchdog, which continues them if no one else does, and
/// their ids. One that waits for its disk (state D) stops when that call returns, if it was signaled.
const PAUSE: &str = r#"
(trap '' HUP; sleep $lasts; of_it; for x in $found; do kill -CONT ${x%:*}; done) \
  </dev/null >/dev/null 2>&1 &
dog=$! i=0 signaled=
while of_it; r=; for x in $found; do
  case "${x#*:}:$signaled " in [Tt]:*|D:*" ${x%:*} "*) ;; *) r="$r ${x%:*}" ;; esac
done; [ -n "$r" ]; do
  kill -STOP $r 2>/dev/null; signaled=$signaled$r
  i=$((i + 1)); if [ $i -gt 100 ]; then echo "$r do not stop" >&2; exit 1; fi
  sleep 0.05 2>/dev/null || sleep 1
done
echo "$dog$found"
"#;

/// Continues all processes, and prints those that were still paused.
const RESUME: &str = r#"
if [ -n "$watchdog" ]; then
  sleeps=
  for d in /proc/[0-9]*; do
    s=; { read -r s <"$d/stat"; } 2>/dev/null || continue
    set -- ${s##*) }
    [ "$2" != "$watchdog" ] || sleeps="$sleeps ${d#/proc/}"
  done
  kill -9 $watchdog $sleeps 2>/dev/null
fi
of_it
for x in $found; do
  case ${x#*:} in
    T|t) kill -CONT ${x%:*} && echo ${x%:*} ;;
    # Its SIGSTOP may still be pending.
    D) kill -CONT ${x%:*} 2>/dev/null || : ;;
  esac
done
"#;

/// Kills all processes. They are paused first, so that none reacts to the end of another.
const KILL: &str = r#"
of_it; all=; for x in $found; do all="$all ${x%:*}"; done
if [ -z "$all" ]; then echo "error: the container has no process to kill" >&2; exit 1; fi
kill -STOP $all 2>/dev/null
of_it; for x in $found; do all="$all ${x%:*}"; done
kill -9 $all 2>/dev/null
for p in $all; do
  if [ -d /proc/$p ] && ! kill -0 $p 2>/dev/null && [ -d /proc/$p ]; then
    echo "error: process $p belongs to another user" >&2; exit 1
  fi
done
"#;

/// Paused processes of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Paused {
    /// The process that continues them if danso does not.
    watchdog: String,
    /// Their ids, as seen in the container.
    pub(super) pids: Vec<String>,
}

/// Runs a script in a container and returns the words it prints.
async fn run(
    access: &Kubectl,
    pod: &str,
    container: &str,
    script: &str,
) -> Result<Vec<String>, String> {
    let script = format!("{PROCESSES}{script}");
    let text = access.execute(pod, container, &["sh", "-c", &script]).await;
    let text = text.map_err(|refusal| format!("{pod}: {refusal}"))?;
    Ok(text.split_whitespace().map(str::to_owned).collect())
}

/// Whether the processes of a container can be paused and killed.
///
/// # Errors
/// Why not, and the fix.
pub(super) async fn possible(
    access: &Kubectl,
    pod: &str,
    container: &str,
    shared: bool,
) -> Result<(), Unavailable> {
    let fix = "set shareProcessNamespace: true in the pod's spec, or start the program through an \
               init such as tini";
    let found = run(access, pod, container, LIST_PROCESSES).await.map_err(|why| {
        let needs = "`kubectl exec` must be allowed, and the container must have `sh`";
        Unavailable::new(format!("no command can be run in the container: {why}"), needs)
    })?;
    let (first, others) = found.split_first().map_or(("?", &[][..]), |(f, o)| (f.as_str(), o));
    let through_init = shared || INIT_PROGRAMS.contains(&first);
    match through_init && !others.is_empty() {
        true => Ok(()),
        false => Err(Unavailable::new(
            format!(
                "the main process of {pod} (`{first}`) has pid 1, and such a process ignores \
                 SIGSTOP and SIGKILL from inside its container"
            ),
            fix,
        )),
    }
}

/// Pauses all processes of a container for at most a little longer than this.
pub(super) async fn pause(
    access: &Kubectl,
    pod: &Pod,
    container: &str,
    lasts: Duration,
) -> Result<Paused, String> {
    let script = format!("lasts={}\n{PAUSE}", (lasts + WATCHDOG_MARGIN).as_secs());
    let mut words = run(access, &pod.name, container, &script).await?.into_iter();
    let watchdog = words.next().ok_or("it did not report what it paused")?;
    let pids = words.map(|word| word.split(':').next().unwrap_or_default().to_owned());
    Ok(Paused { watchdog, pids: pids.collect() })
}

/// Sends SIGKILL to all processes of a node's container.
pub(super) async fn kill(access: &Kubectl, pod: &Pod) -> Result<(), String> {
    match run(access, &pod.name, &pod.container, KILL).await {
        // The shell is killed when its container ends.
        Err(why) if !why.ends_with("exit code 137") => Err(why),
        _ => Ok(()),
    }
}

/// Continues everything that a run which is gone has paused in these containers. Returns the names
/// of the pods that had paused processes.
pub(super) async fn resume_all(
    access: &Kubectl,
    selection: &Selection,
    name: Option<&str>,
) -> Result<Vec<String>, String> {
    let mut resumed = Vec::new();
    for pod in selection.list(access).await?.0 {
        let container = container(&pod, name).map(|c| text(c, "/name")).unwrap_or_default();
        let pod = text(&pod, "/metadata/name").to_owned();
        // Its watchdog ends on its own.
        if !run(access, &pod, container, &format!("watchdog=\n{RESUME}")).await?.is_empty() {
            resumed.push(pod);
        }
    }
    Ok(resumed)
}

/// Continues them. Returns how many were still paused.
pub(super) async fn resume(
    access: &Kubectl,
    pod: &Pod,
    container: &str,
    paused: &Paused,
) -> Result<usize, String> {
    let script = format!("watchdog={}\n{RESUME}", paused.watchdog);
    Ok(run(access, &pod.name, container, &script).await?.len())
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    /// The signals that a script sends if the only process has the id 7 and waits for its disk.
    fn signals(script: &str) -> String {
        // Without `lasts`, the watchdog calls `sleep` without an argument, which ends it.
        let functions =
            "of_it() { found=' 7:D'; }; kill() { echo $* >&3; }; sleep() { [ $# = 1 ] || exit; }";
        let text = format!("exec 3>&1 >/dev/null; {functions}\n{script}");
        let done = Command::new("sh").args(["-c", &text]).output().unwrap();
        String::from_utf8(done.stdout).unwrap()
    }

    #[test]
    fn a_process_that_waits_for_its_disk_is_signaled() {
        assert_eq!(signals(PAUSE), "-STOP 7\n");
        assert_eq!(signals(RESUME), "-CONT 7\n");
    }

    #[test]
    fn shells_understand_the_scripts() {
        for script in [LIST_PROCESSES, PAUSE, RESUME, KILL] {
            let text = format!("lasts=1 watchdog=1\n{PROCESSES}{script}");
            let checked = Command::new("sh").args(["-n", "-c", &text]).output().unwrap();
            assert!(checked.status.success(), "{checked:?}");
        }
    }
}

//! [`Isolation`]: how danso ensures that all processes of a node end together.

use std::io;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Stdio};

use serde::{Deserialize, Serialize};

use crate::Unavailable;
use crate::caps;
use crate::helper::tools::ERROR_LABEL;

/// The exit status of a trial that found that something is not available.
pub(super) const EXIT_UNAVAILABLE: u8 = 3;

/// How a node's processes are kept together.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Isolation {
    /// In a PID namespace: when its first process ends, the kernel kills all others.
    Namespace,
    /// A PID namespace in the node's own user namespace, as an ordinary user.
    UserNamespace,
    /// Process trees: orphans are reparented to the supervisor, which kills all processes before it
    /// ends. A supervisor that is killed with SIGKILL together with its controller cannot do that.
    #[default]
    Tree,
}

impl Isolation {
    /// The name for reports.
    pub fn word(self) -> &'static str {
        match self {
            Isolation::Namespace => "PID namespaces",
            Isolation::UserNamespace => "PID namespaces in user namespaces",
            Isolation::Tree => "process trees",
        }
    }

    /// The name as an argument of a trial.
    fn trial(self) -> &'static str {
        match self {
            Isolation::Namespace => "namespace",
            Isolation::UserNamespace => "user-namespace",
            Isolation::Tree => "tree",
        }
    }

    /// The isolation that a trial tests.
    pub(super) fn from_trial(word: &str) -> Option<Isolation> {
        let all = [Isolation::Namespace, Isolation::UserNamespace, Isolation::Tree];
        all.into_iter().find(|i| i.trial() == word)
    }
}

/// The best isolation available here, and why no better one: determined by a trial.
///
/// # Errors
/// If the trial itself cannot be run: `exe` is not danso.
pub fn probe(exe: &Path) -> io::Result<(Isolation, Option<Unavailable>)> {
    let mut reason = String::new();
    for isolation in [Isolation::Namespace, Isolation::UserNamespace] {
        let mut trial = Command::new(exe);
        trial.args([crate::helper::tools::WORD, "supervisor", "try", isolation.trial()]);
        trial.stdin(Stdio::null()).stderr(Stdio::piped()).stdout(Stdio::null());
        // SAFETY: makes two system calls and allocates nothing.
        unsafe { trial.pre_exec(caps::keep_across_exec) };
        let event = trial.output()?;
        match event.status.code() {
            Some(0) => return Ok((isolation, None)),
            Some(code) if code == i32::from(EXIT_UNAVAILABLE) => {}
            _ => return Err(io::Error::other(format!("{} is not danso", exe.display()))),
        }
        let words = String::from_utf8_lossy(&event.stderr);
        let words = words.trim().trim_start_matches(ERROR_LABEL).to_owned();
        reason = if reason.is_empty() { words } else { format!("{reason}; {words}") };
    }
    let fix = "run as root, or allow user namespaces (sysctl user.max_user_namespaces; \
                kernel.apparmor_restrict_unprivileged_userns=0 on Ubuntu; in a container \
                --cap-add SYS_ADMIN and an unmasked /proc)";
    Ok((Isolation::Tree, Some(Unavailable::new(reason, fix))))
}

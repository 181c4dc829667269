//! What an error says about a node that did not come up, or has exited.

use std::time::{Duration, Instant};

use danso_vocab::NodeId;

use super::Cluster;
use crate::target::Member;

/// A node may close its connections this long before it exits.
const EXIT_DELAY: Duration = Duration::from_secs(1);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

impl Cluster {
    /// The first node that has exited after it was ready, or does so soon, with its output.
    pub(crate) async fn describe_early_exit(&self) -> Option<String> {
        if !self.target.starts() {
            return None;
        }
        let since = Instant::now();
        let member = loop {
            match self.members.iter().find(|member| self.has_crashed(member.id)) {
                Some(member) => break member,
                None if since.elapsed() > EXIT_DELAY => return None,
                None => tokio::time::sleep(POLL_INTERVAL).await,
            }
        };
        Some(format!(
            "{} passed its `ready` probe, but ended before the load: {}{}",
            self.roles.label(member.id),
            self.last_words(member),
            self.start_details(member.id)
        ))
    }

    /// That a node has exited, with the line that says why, if it printed one.
    pub(crate) fn describe_exit(&self, node: NodeId) -> String {
        let printed = self.member(node).ok().map(|member| &member.printed);
        let line = printed.and_then(|it| it.fatal_line().or_else(|| it.last_exception()));
        let reason = line.map(|line| format!(": {line}")).unwrap_or_default();
        format!("{} has exited{reason}", self.roles.label(node))
    }

    /// The line that best says why a node has ended.
    pub(super) fn last_words(&self, member: &Member) -> String {
        let line = member.printed.fatal_line().or_else(|| member.printed.last_exception());
        line.unwrap_or_else(|| {
            let stderr = self.processes.stderr(member.id);
            stderr.lines().last().unwrap_or("no error message").to_owned()
        })
    }

    /// The last lines of a node and advice, each on a new line.
    pub(super) fn start_details(&self, node: NodeId) -> String {
        let lines = self.member(node).map(|member| member.printed.last_lines()).unwrap_or_default();
        let name = self.roles.label(node);
        let lines = lines.into_iter().chain(self.start_advice(node));
        lines.map(|line| format!("\n  {name} {line}")).collect()
    }

    /// What may be wrong with the command or the probe of a local node that has not become ready.
    fn start_advice(&self, node: NodeId) -> Option<String> {
        if self.network.remote().is_some() || !self.target.starts() {
            return None;
        }
        let Some(pid) = self.processes.pid(node) else {
            let command = self.target.program.command(self.member(node).ok()?).ok()??;
            let is_here =
                |arg: &&String| !arg.starts_with('/') && std::path::Path::new(arg).is_file();
            let file = command.args.iter().find(is_here).filter(|_| command.dir.is_none())?;
            return Some(format!(
                "runs in its data folder: for a file beside the test, write {{dir}}/{file}"
            ));
        };
        let addresses = danso_sandbox::process::listening(pid)?;
        let ports = self.target.nodes.ports(node).unwrap_or_else(|| self.target.ports.clone());
        let wanted = self.network.listen(node, *ports.first()?);
        let fits = addresses
            .iter()
            .any(|it| *it == wanted || it.ip().is_unspecified() && it.port() == wanted.port());
        let all = addresses.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        Some(match fits {
            true => format!("listens on {all}: check its `ready` probe"),
            false if all.is_empty() => "listens on no TCP port".to_owned(),
            false => format!("listens on {all}, but not on {wanted}: pass it {{ip}} and {{port}}"),
        })
    }
}

//! What a run creates and removes on other machines or on a platform.

use std::sync::Arc;

use super::Controller;
use crate::record::undo;
use crate::run::observe;

impl Controller {
    /// Creates what the run needs on other machines.
    pub(super) async fn set_up_remote(&self) -> Result<(), String> {
        let intend = |kind, traces| {
            let intended = self.undo.intend(undo::HOSTS, kind, &traces);
            intended.map_err(|e| format!("{}: {e}", self.setup.run_dir.undo().display()))
        };
        if let Some(platform) = self.setup.target.platform() {
            intend(undo::ON_PLATFORM, platform.traces())?;
            let nodes = self.cluster.nodes().into_iter();
            let folders = nodes.map(|node| self.setup.run_dir.node(node)).collect();
            let observer = Arc::new(observe::PlatformNodes(self.cluster.clone()));
            return platform.open(folders, observer).await;
        }
        let Some(remote) = self.setup.network.remote() else { return Ok(()) };
        self.cluster.check_ports_are_free().await?;
        intend(undo::ON_HOSTS, remote.traces())?;
        remote.settle().await?;
        self.cluster.prepare_remote(&self.plan.schedule, &remote).await
    }

    /// Removes what the run has created on other machines. Returns the error if something is left.
    pub(super) async fn clean_up_remote(&self) -> Option<String> {
        let left = match (self.setup.target.platform(), self.setup.network.remote()) {
            (Some(platform), _) => platform.close().await,
            (None, Some(remote)) => remote.leave().await,
            (None, None) => return None,
        };
        let left = left.and_then(|()| self.undo.undone(undo::HOSTS).map_err(|e| e.to_string()));
        let error = left.err()?;
        tracing::warn!(error, "hosts");
        Some(error)
    }
}

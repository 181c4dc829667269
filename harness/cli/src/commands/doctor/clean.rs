//! `danso doctor --clean`: reverts the changes that killed runs left behind. Only changes that a
//! run's own undo log lists or that carry a run's mark, and only of runs whose controller is gone.

use std::path::{Path, PathBuf};

use danso_engine::record::undo::{HOSTS, Leftover, ON_PLATFORM, leftovers};
use danso_runner::common::error::usage;
use danso_runner::common::files::OUTPUT_FOLDERS;
use serde::Serialize;

use crate::commands::exit::Exit;
use crate::terminal::{json, say};

/// Something that a run left behind, and what was done about it.
#[derive(Serialize)]
struct Action {
    /// The undo log that lists it, if one does.
    log: Option<String>,
    outcome: ActionOutcome,
    message: String,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
enum ActionOutcome {
    Cleaned,
    /// Its run is still in progress.
    Running,
    Failed,
}

/// Cleans up behind every dead run under `out`, or else under the default folders.
pub(super) fn clean(out: Option<&Path>, as_json: bool) -> anyhow::Result<Exit> {
    let folders = out.map_or(OUTPUT_FOLDERS.map(PathBuf::from).into(), |out| vec![out.to_owned()]);
    let mut actions = Vec::new();
    let mut record = |log: Option<&Path>, outcome, message: String| {
        let log = log.map(|log| log.display().to_string());
        match &log {
            Some(log) => say!("{log}: {message}"),
            None => say!("{message}"),
        }
        actions.push(Action { log, outcome, message });
    };
    for log in logs(folders.clone()) {
        revert_all(&log, |outcome, message| record(Some(&log), outcome, message))?;
    }
    // Processes outlive a controller only if its helpers were killed with it.
    for done in danso_sandbox::process::clean() {
        match done {
            Ok(how) => record(None, ActionOutcome::Cleaned, how),
            Err(error) => record(None, ActionOutcome::Failed, format!("not removed: {error}")),
        }
    }
    if actions.iter().all(|action| action.outcome == ActionOutcome::Running) {
        let names: Vec<_> = folders.iter().map(|folder| folder.display().to_string()).collect();
        say!("nothing to clean under {}", names.join(", "));
    }
    if as_json {
        json::print(&serde_json::json!({ "actions": actions }))?;
    }
    let failed = actions.iter().any(|action| action.outcome == ActionOutcome::Failed);
    Ok(if failed { Exit::Internal } else { Exit::Valid })
}

/// Reverts everything that an undo log lists, unless its run is in progress.
fn revert_all(log: &Path, mut record: impl FnMut(ActionOutcome, String)) -> anyhow::Result<()> {
    let remains = match leftovers(log) {
        Ok(Some(remains)) => remains,
        Ok(None) => {
            record(ActionOutcome::Running, "its run goes on, left alone".to_owned());
            return Ok(());
        }
        Err(error) => {
            record(ActionOutcome::Failed, error.to_string());
            return Ok(());
        }
    };
    let is = |kind: &str| remains.open.iter().any(|leftover| leftover.kind == kind);
    let (elsewhere, paused) = (is(ON_PLATFORM), is("pause"));
    for leftover in &remains.open {
        let (fault, kind) = (leftover.fault, &leftover.kind);
        let what = if fault == HOSTS { kind.clone() } else { format!("{fault} {kind}") };
        match undo(leftover, elsewhere, paused) {
            Ok(how) => {
                record(ActionOutcome::Cleaned, format!("{what}: {how}"));
                remains.log.undone(fault).map_err(|e| usage(format!("{}: {e}", log.display())))?;
            }
            Err(error) => {
                record(ActionOutcome::Failed, format!("{what} was not reverted: {error}"))
            }
        }
    }
    Ok(())
}

/// The undo logs of the runs under these folders, at any depth. A run folder is not entered, since the
/// files of its nodes may have any name.
fn logs(mut folders: Vec<PathBuf>) -> Vec<PathBuf> {
    let mut logs = Vec::new();
    while let Some(folder) = folders.pop() {
        let log = folder.join("undo.log");
        if log.exists() {
            logs.push(log);
        } else if !folder.join("plan.json").exists() {
            let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
            folders
                .extend(entries.map(|it| it.path()).filter(|it| it.is_dir() && !it.is_symlink()));
        }
    }
    logs.sort();
    logs
}

/// Reverts one fault of a dead run and returns a description. `elsewhere`: a platform injected the
/// faults of this run; `paused`: one of them paused nodes.
fn undo(leftover: &Leftover, elsewhere: bool, paused: bool) -> Result<String, String> {
    if leftover.kind == ON_PLATFORM {
        return danso_adapters::clean_cluster(&leftover.detail, paused)
            .map_err(|error| error.to_string());
    }
    if leftover.fault == HOSTS {
        return danso_adapters::clean_hosts(&leftover.detail).map_err(|error| error.to_string());
    }
    if leftover.kind != "custom" {
        let how = if elsewhere { "see `platform`" } else { "it died with its controller" };
        return Ok(how.to_owned());
    }
    let mut detail = leftover.detail.clone();
    danso_migrate::names::rename_in_undo_entry(&leftover.kind, &mut detail);
    let (how, output) = danso_engine::nemesis::heal_leftover(&detail)?;
    for line in output.lines() {
        say!("{line}");
    }
    Ok(how)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_are_found_at_any_depth_but_not_inside_each_other() {
        let dir = tempfile::tempdir().unwrap();
        let runs = ["hunts/kv/1/runs/4/kv/1", "runs/kv/1", "suites/1/2/kv/1", "runs/kv/1/nodes/n1"];
        let all = runs.map(|run| dir.path().join(run).join("undo.log"));
        for log in &all {
            std::fs::create_dir_all(log.parent().unwrap()).unwrap();
            std::fs::write(log, "").unwrap();
        }
        std::os::unix::fs::symlink("kv/1", dir.path().join("runs/latest")).unwrap();
        assert_eq!(logs(vec![dir.path().to_owned()]), all[..3]);
    }
}

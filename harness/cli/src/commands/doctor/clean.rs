//! `danso doctor --clean`: reverts the changes that killed runs left behind. Only changes that a
//! run's own undo log lists or that carry a run's mark, and only of runs whose controller is gone.

use std::path::{Path, PathBuf};

use danso_engine::undo::{HOSTS, Leftover, ON_PLATFORM, leftovers};
use danso_vocab::Value;

use crate::commands::exit::Exit;
use crate::common::error::usage;

/// Cleans up behind every dead run under `out`.
pub(super) fn clean(out: &Path) -> anyhow::Result<Exit> {
    let mut failed = 0;
    let mut dead = 0;
    for log in logs(out) {
        let shown = log.display();
        let remains = match leftovers(&log) {
            Ok(Some(remains)) => remains,
            Ok(None) => {
                println!("{shown}: its run goes on, left alone");
                continue;
            }
            Err(error) => {
                println!("{shown}: {error}");
                failed += 1;
                continue;
            }
        };
        dead += usize::from(!remains.open.is_empty());
        let is = |kind: &str| remains.open.iter().any(|leftover| leftover.kind == kind);
        let (elsewhere, paused) = (is(ON_PLATFORM), is("pause"));
        for leftover in &remains.open {
            let (fault, kind) = (leftover.fault, &leftover.kind);
            let what = if fault == HOSTS { kind.clone() } else { format!("{fault} {kind}") };
            match undo(leftover, elsewhere, paused) {
                Ok(how) => {
                    println!("{shown}: {what}: {how}");
                    remains.log.undone(fault).map_err(|e| usage(format!("{shown}: {e}")))?;
                }
                Err(error) => {
                    println!("{shown}: {what} was not reverted: {error}");
                    failed += 1;
                }
            }
        }
    }
    // Processes outlive a controller only if its helpers were killed with it.
    for done in danso_engine::process::clean() {
        dead += 1;
        match done {
            Ok(how) => println!("{how}"),
            Err(error) => {
                println!("not removed: {error}");
                failed += 1;
            }
        }
    }
    if dead == 0 && failed == 0 {
        println!("nothing to clean under {}", out.display());
    }
    Ok(if failed == 0 { Exit::Valid } else { Exit::Internal })
}

/// The undo logs of the run folders under `out`.
fn logs(out: &Path) -> Vec<PathBuf> {
    let folders = |dir: &Path| -> Vec<PathBuf> {
        let entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
        entries.map(|e| e.path()).filter(|p| p.is_dir() && !p.is_symlink()).collect()
    };
    let runs = folders(out).into_iter().flat_map(|name| folders(&name));
    let mut logs: Vec<_> = runs.map(|run| run.join("undo.log")).filter(|l| l.exists()).collect();
    logs.sort();
    logs
}

/// Reverts one fault of a dead run and returns a description. `elsewhere`: a platform injected the
/// faults of this run; `paused`: one of them paused nodes.
fn undo(leftover: &Leftover, elsewhere: bool, paused: bool) -> Result<String, String> {
    if leftover.kind == ON_PLATFORM {
        return danso_adapters::clean_cluster(&leftover.detail, paused);
    }
    if leftover.fault == HOSTS {
        return danso_adapters::clean_hosts(&leftover.detail);
    }
    if leftover.kind != "custom" {
        let how = if elsewhere { "see `platform`" } else { "it died with its controller" };
        return Ok(how.to_owned());
    }
    let detail = &leftover.detail;
    let heal = detail.get("args").and_then(|a| a.get("heal")).and_then(Value::str);
    let heal = heal.ok_or("the log names no command that heals it")?;
    let nodes = detail.get("nodes").and_then(Value::list).unwrap_or_default();
    let nodes: Vec<&str> = nodes.iter().filter_map(Value::str).collect();
    let status = std::process::Command::new("/bin/sh")
        .args(["-c", heal])
        .env("DANSO_NODES", nodes.join(" "))
        .status()
        .map_err(|e| format!("/bin/sh cannot be started: {e}"))?;
    if status.success() {
        Ok(format!("healed by `{heal}`"))
    } else {
        Err(format!("`{heal}` failed ({status})"))
    }
}

//! [`Clocks`]: the clocks of all nodes of a run, if it needs any.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use danso_vocab::NodeId;
use nix::unistd::Pid;

use super::inside::{self, ClockReadings, Reading};
use super::preload::{self, Library};
use super::probe::{ClockMethod, witness};
use super::remote::RemoteClock;
use super::skew::{Clock, Layer, Skew, now};
use super::tracee::proc_dir;
use super::wait_kinds::{Untranslated, Waits};
use crate::owner;

/// The clocks of all nodes. A run whose schedule has no clock faults has none, and traces no
/// processes.
#[derive(Debug, Default)]
pub struct Clocks {
    clocks: BTreeMap<NodeId, Clock>,
    /// The library to preload, where processes may not be patched.
    library: Option<Library>,
    /// The clocks of nodes on other machines, once these are ready.
    remote: OnceLock<BTreeMap<NodeId, RemoteClock>>,
}

impl Clocks {
    /// Creates a clock for each of `nodes`; it shows the true time until a fault changes it. The
    /// pages are in the folders given with the nodes, the library in `shared`.
    ///
    /// # Errors
    /// If a page or the library cannot be created.
    pub fn create(
        shared: &Path,
        nodes: impl IntoIterator<Item = (NodeId, PathBuf)>,
        way: ClockMethod,
    ) -> io::Result<Clocks> {
        let clock = |(node, folder): (NodeId, PathBuf)| {
            let path = folder.join("clock");
            let clock = Clock::create(&path);
            let named = |e| io::Error::other(format!("{}: {e}", path.display()));
            clock.map(|c| (node, c)).map_err(named)
        };
        let clocks = nodes.into_iter().map(clock).collect::<Result<BTreeMap<_, _>, _>>()?;
        let library = matches!(way, ClockMethod::Preloaded).then(|| Library::write(shared));
        Ok(Clocks { clocks, library: library.transpose()?, remote: OnceLock::new() })
    }

    /// Adds the clocks of nodes on other machines, if there are none so far.
    pub fn add(&self, clocks: BTreeMap<NodeId, RemoteClock>) {
        self.remote.get_or_init(|| clocks);
    }

    /// Translates these waits of all nodes, from their next start on.
    ///
    /// # Errors
    /// If a machine does not answer.
    pub fn translate(&self, waits: Waits) -> Result<(), String> {
        self.clocks.values().for_each(|clock| clock.translate(waits));
        self.remote.get().into_iter().flatten().try_for_each(|(_, clock)| clock.translate(waits))
    }

    /// The kinds of waits of `node` that did not follow its clock.
    ///
    /// # Errors
    /// As [`Clocks::lift`].
    pub fn untranslated(&self, node: NodeId) -> Result<Vec<Untranslated>, String> {
        match self.remote(node) {
            Some(clock) => clock.untranslated(),
            None if self.library.is_some() => Ok(vec![Untranslated::Refused]),
            None => self.for_node(node).map(Clock::untranslated),
        }
    }

    /// Whether this run has no clock faults.
    pub fn is_empty(&self) -> bool {
        self.clocks.is_empty() && self.remote.get().is_none()
    }

    /// Prepares a start of `node` so that it uses its clock, if this run has clocks. Returns the
    /// page with which its supervisor must patch it, or adds the preloaded library to `env`.
    ///
    /// # Errors
    /// If the program's clock cannot be changed: the reason, in one line.
    pub fn equip(
        &self,
        node: NodeId,
        program: &Path,
        env: &mut Vec<(String, String)>,
    ) -> Result<Option<PathBuf>, String> {
        let Some(clock) = self.clocks.get(&node) else { return Ok(None) };
        let Some(library) = &self.library else { return Ok(Some(clock.path())) };
        preload::check_compatible(program)?;
        env.extend(library.environment(&clock.path(), env));
        Ok(None)
    }

    /// The clock of `node`.
    ///
    /// # Errors
    /// If this run has none.
    pub fn for_node(&self, node: NodeId) -> Result<&Clock, String> {
        self.clocks.get(&node).ok_or_else(|| format!("{node} has no clock of its own in this run"))
    }

    /// The clock of `node`, if it is on another machine.
    fn remote(&self, node: NodeId) -> Option<&RemoteClock> {
        self.remote.get()?.get(&node)
    }

    /// Applies a fault to the clock of `node`, in addition to others, until [`Clocks::lift`].
    ///
    /// # Errors
    /// As [`Clock::apply`], or if `node` has no clock.
    pub fn apply(&self, node: NodeId, skew: Skew) -> Result<Layer, String> {
        match self.remote(node) {
            Some(clock) => clock.apply(skew),
            None => self.for_node(node)?.apply(skew),
        }
    }

    /// Removes the effect of a fault.
    ///
    /// # Errors
    /// If `node` has no clock, or its machine does not answer.
    pub fn lift(&self, node: NodeId, layer: Layer) -> Result<(), String> {
        match self.remote(node) {
            Some(clock) => clock.lift(layer),
            None => self.for_node(node).map(|clock| clock.lift(layer)),
        }
    }

    /// Removes the effects of all faults.
    ///
    /// # Errors
    /// As [`Clocks::lift`].
    pub fn reset(&self, node: NodeId) -> Result<(), String> {
        match self.remote(node) {
            Some(clock) => clock.reset(),
            None => self.for_node(node).map(Clock::reset),
        }
    }

    /// The current clock readings of these processes of `node`; on another machine, of all its
    /// processes there.
    ///
    /// # Errors
    /// If this run has no clocks.
    pub fn read(&self, node: NodeId, pids: &[Pid]) -> Result<ClockReadings, String> {
        if let Some(clock) = self.remote(node) {
            return clock.read();
        }
        let clock = self.for_node(node)?;
        Ok(ClockReadings::take(pids, |pid| match &self.library {
            None => inside::read(pid, clock.token()),
            Some(library) => preloaded(pid, library, clock),
        }))
    }

    /// The wall clock of a process of `node` started now: how far it is ahead of the machine's, in
    /// nanoseconds. Blocks for some milliseconds.
    ///
    /// # Errors
    /// If no such process can be started.
    pub fn witness(&self, node: NodeId) -> Result<i64, String> {
        if let Some(clock) = self.remote(node) {
            return clock.witness();
        }
        let page = self.for_node(node)?.path();
        match &self.library {
            None => witness(&page, libc::CLOCK_REALTIME).map_err(|e| e.to_string()),
            Some(library) => {
                let before = now(libc::CLOCK_REALTIME);
                let reading = library.witness(&page).map_err(|e| e.to_string())?;
                Ok(reading - before)
            }
        }
    }
}

/// The clock readings of a process that has loaded the library. Its memory may not be readable
/// where the library is needed, so a mapping of this page is the only evidence.
fn preloaded(pid: Pid, library: &Library, clock: &Clock) -> Result<Reading, String> {
    let dir = proc_dir(pid).map_err(|e| e.to_string())?;
    let page = clock.path();
    let inside = owner::inspect(pid, || library.is_in(&dir, &page));
    if !inside.map_err(|e| format!("pid {pid}: its mappings: {e}"))? {
        return Err(format!("pid {pid}: it has the machine's clocks"));
    }
    Ok(Reading::take(pid, &clock.lines()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_that_is_not_preloaded_is_reported() {
        let dir = tempfile::tempdir().unwrap();
        let node = NodeId(1);
        let nodes = [(node, dir.path().to_owned())];
        let clocks = match Clocks::create(dir.path(), nodes, ClockMethod::Preloaded) {
            Ok(clocks) => clocks,
            Err(error) => return danso_testing::skip(&format!("clock faults: {error}")),
        };
        let mut env = Vec::new();
        match clocks.equip(node, Path::new("sleep"), &mut env) {
            Ok(page) => assert_eq!(page, None),
            Err(reason) => return danso_testing::skip(&format!("clock faults: {reason}")),
        }
        clocks.for_node(node).unwrap().apply(super::super::Skew::Bump(7_000_000_000)).unwrap();
        let start = |env: &[(String, String)]| {
            let env = env.iter().map(|(k, v)| (k, v));
            std::process::Command::new("sleep").arg("60").envs(env).spawn().unwrap()
        };
        let (mut with, mut without) = (start(&env), start(&[]));
        let pid = |child: &std::process::Child| Pid::from_raw(child.id().cast_signed());
        let deadline = std::time::Instant::now() + std::time::Duration::from_secs(60);
        let seen = loop {
            let seen = clocks.read(node, &[pid(&with), pid(&without)]).unwrap();
            if !seen.readings.is_empty() || std::time::Instant::now() > deadline {
                break seen;
            }
            std::thread::sleep(std::time::Duration::from_millis(2));
        };
        for child in [&mut with, &mut without] {
            child.kill().unwrap();
            child.wait().unwrap();
        }
        assert!(seen.others.iter().any(|o| o.contains("the machine's clocks")), "{seen:?}");
        assert_eq!(seen.readings.len(), 1, "{seen:?}");
        assert_eq!(seen.readings[0].wall_ns, 7_000_000_000);
        assert!(clocks.witness(node).unwrap() >= 7_000_000_000);
    }
}

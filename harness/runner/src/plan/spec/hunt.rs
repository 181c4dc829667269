//! The table `[hunt]`: the faults of a hunt, and the further tests that it draws from.

use std::path::PathBuf;

use danso_engine::target::capabilities::Capabilities;
use danso_engine::target::parts::TargetParts;
use danso_sandbox::network::Backend;
use danso_vocab::Verdict;

use super::extends::{identity, locate};
use super::tables::Exclusion;
use super::{Spec, setting};
use crate::plan::options::TestOptions;

/// These targets refuse to start from a journal with a gap, since that may be corruption.
const OF_BUNDLED_TARGETS: [Exclusion; 2] = [Exclusion::TornWrites, Exclusion::FailedFsync];

impl Spec {
    /// Replaces the faults by those of `hunt.faults`. Returns whether the test has that key.
    pub fn choose_hunt_faults(&mut self) -> bool {
        let Some(faults) = self.hunt.faults.clone() else { return false };
        self.choose(&faults, Some(setting(&["hunt", "faults"])));
        true
    }

    /// The values of `hunt.exclude`.
    pub fn exclusions(&self) -> &[Exclusion] {
        self.hunt.exclude.as_deref().unwrap_or(if self.declared {
            &[]
        } else {
            &OF_BUNDLED_TARGETS
        })
    }

    /// Whether a hunt leaves this out.
    pub fn excludes(&self, exclusion: Exclusion) -> bool {
        self.exclusions().contains(&exclusion)
    }

    /// What this network and this target allow, without what the test excludes.
    pub fn capabilities(&self, backend: Backend, target: &TargetParts) -> Capabilities {
        let mut capabilities = Capabilities::for_target(backend, target);
        capabilities.aims_at_clients &= !self.excludes(Exclusion::Clients);
        capabilities
    }

    /// The paths of the tests that `hunt.also` lists, here or in one of them, without this one.
    ///
    /// # Errors
    /// If one cannot be read, has a mistake or is not expected to be valid.
    pub fn further_tests(&self) -> anyhow::Result<Vec<String>> {
        let mut seen: Vec<_> = self.origins.file.iter().map(|own| identity(&own.file)).collect();
        let (mut names, mut paths) = (vec![self.name.clone()], Vec::new());
        self.collect_tests(&mut seen, &mut names, &mut paths)?;
        Ok(paths)
    }

    fn collect_tests(
        &self,
        seen: &mut Vec<PathBuf>,
        names: &mut Vec<String>,
        paths: &mut Vec<String>,
    ) -> anyhow::Result<()> {
        let from = self.origins.file.as_ref().map_or("", |places| places.file.as_str());
        for (i, name) in self.hunt.also.iter().flatten().enumerate() {
            let blame = |why: String| {
                self.blame(Some(setting(&["hunt", "also", &i.to_string()])), why.as_str())
            };
            let test = locate(name, from).map_err(blame)?;
            if seen.contains(&identity(&test)) {
                continue;
            }
            seen.push(identity(&test));
            paths.push(test.clone());
            let spec = Spec::from_options(&TestOptions { test, ..TestOptions::default() })?;
            if spec.verdict != Verdict::Valid {
                return Err(blame(format!(
                    "{name} expects the verdict {}, so a hunt would report what is known: remove it",
                    spec.verdict
                )));
            }
            if names.contains(&spec.name) {
                let why = format!("{name} has the name `{}`, as another test has", spec.name);
                return Err(blame(format!("{why}: change its `name`")));
            }
            names.push(spec.name.clone());
            spec.collect_tests(seen, names, paths)?;
        }
        Ok(())
    }
}

//! Modes of bundled targets: settings that belong together.

use danso_targets::Mode;

use super::{Faults, Spec};

impl Spec {
    /// Uses a mode of the target. What the user has given takes precedence.
    pub fn select(&mut self, mode: &Mode) {
        for (name, value) in mode.options {
            self.options.entry((*name).to_owned()).or_insert_with(value);
        }
        // The parameters of another workload have other meanings.
        if self.workload.get_or_insert_with(|| mode.workload.to_owned()) == mode.workload {
            for (name, value) in mode.params {
                self.params.entry((*name).to_owned()).or_insert_with(value);
            }
        }
        if self.faults == Faults::Auto && self.more_faults.is_empty() {
            self.more_faults = mode.faults.iter().map(ToString::to_string).collect();
        }
    }

    /// Uses the mode in which this bug of the target has consequences. Unknown names are reported
    /// when the target is built.
    pub(super) fn select_mode_of(&mut self, bug: &str) {
        let target = danso_targets::find(&self.target);
        let bug = target.ok().and_then(|t| t.bugs.iter().find(|b| b.name == bug));
        if let Some(bug) = bug {
            self.select(&bug.mode);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::path::Path;

    use danso_engine::nemesis;
    use danso_targets::TARGETS;

    use super::*;
    use crate::plan::options::TestOptions;
    use crate::plan::planner;

    /// The test of this bug, or of this target.
    fn spec(test: &str, bug: Option<&str>) -> Spec {
        let (test, bug) = (test.to_owned(), bug.map(str::to_owned));
        Spec::from_options(&TestOptions { test, bug, ..TestOptions::default() }).unwrap()
    }

    #[test]
    fn every_mode_can_be_planned() {
        for target in TARGETS {
            for mode in target.modes {
                let mut spec = spec(target.name, None);
                spec.select(mode);
                // Not every machine can change clocks.
                spec.faults = Faults::Kinds(Vec::new());
                let plan = planner::draw(&spec, 1);
                let plan = plan.unwrap_or_else(|e| panic!("{} {}: {e}", target.name, mode.name));
                assert_eq!(plan.workload.name, mode.workload);
                for (name, value) in mode.options {
                    assert_eq!(plan.target.options[*name], value());
                }
                assert!(mode.faults.iter().all(|kind| nemesis::find(kind).is_some()));
            }
        }
    }

    #[test]
    fn the_mode_of_a_bug_is_that_of_its_canary() {
        let canaries = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../targets/bundled");
        for target in TARGETS {
            for bug in target.bugs {
                let path = canaries.join(target.name).join(format!("{}.toml", bug.name));
                let canary = spec(&path.display().to_string(), None);
                let chosen = spec(target.name, Some(bug.name));
                let name = format!("{}/{}", target.name, bug.name);
                assert_eq!(chosen.options, canary.options, "{name}");
                assert_eq!(chosen.workload, canary.workload, "{name}");
                assert_eq!(chosen.params, canary.params, "{name}");
                let Faults::Requests(requests) = &canary.faults else { panic!("{name}") };
                let kinds = requests.iter().map(|request| request.kind.as_str());
                let more: BTreeSet<_> =
                    kinds.filter(|kind| !nemesis::find(kind).unwrap().chosen_by_auto()).collect();
                let more: Vec<_> = more.into_iter().map(str::to_owned).collect();
                assert_eq!(chosen.more_faults, more, "{name}");
                let named = target.modes.iter().any(|mode| mode.name == bug.mode.name);
                assert!(named, "{name}: {}", bug.mode.name);
            }
        }
    }

    #[test]
    fn what_the_user_gives_takes_precedence() {
        let given = |set: &[&str], workload: Option<&str>, faults: Option<&str>| {
            let args = TestOptions {
                test: "raft-kv".to_owned(),
                bug: Some("lease-no-skew".to_owned()),
                set: set.iter().map(ToString::to_string).collect(),
                workload: workload.map(str::to_owned),
                faults: faults.map(str::to_owned),
                ..TestOptions::default()
            };
            Spec::from_options(&args).unwrap()
        };
        let spec = given(&["options.reads=index", "params.values=5"], None, Some("kill"));
        assert_eq!(spec.options["reads"], "index".into());
        assert_eq!((&spec.params["values"], &spec.params["keys"]), (&5.into(), &6.into()));
        assert_eq!(spec.faults, Faults::Kinds(vec!["kill".to_owned()]));
        let spec = given(&[], Some("long-fork"), Some("auto,delay"));
        assert_eq!(spec.options["reads"], "lease".into());
        assert!(spec.params.is_empty());
        assert_eq!((spec.faults, spec.more_faults), (Faults::Auto, vec!["delay".to_owned()]));
    }
}

//! [`Base`]: the test that a written one extends, so that later corrections of it reach both.

use std::collections::BTreeMap;
use std::path::Path;

use danso_vocab::{Plan, Value};

use super::{RoundTrip, TestFile};
use crate::common::files::relative;
use crate::plan::embedded;
use crate::plan::spec::Spec;

/// The keys that say what a test is, even if they are not needed to draw its plan.
const ALWAYS_WRITTEN: [&str; 5] = ["extends", "name", "seed", "faults", "verdict"];

pub(super) struct Base {
    /// The value of `extends`.
    name: String,
    pub(super) spec: Spec,
}

impl Base {
    /// For the test at `path`: the bundled test of its plan, or else `file`. `None` if that no longer
    /// exists as a test, or is about to be replaced.
    pub(super) fn new(plan: &Plan, file: Option<&Path>, path: &Path) -> Option<Base> {
        let dir = plan.target.options.get("dir").and_then(Value::str);
        if dir.is_some_and(|dir| embedded::is_unpacked_in(&plan.name, dir)) {
            let spec = Spec::from_file(Path::new(&plan.name)).ok()?;
            let is_own =
                |file: &Path| Spec::from_file(file).is_ok_and(|it| it.files() != spec.files());
            if !file.is_some_and(is_own) {
                return Some(Base { name: plan.name.clone(), spec });
            }
        }
        let (file, spec) = (file?, Spec::from_file(file?).ok()?);
        let folder = |file: &Path| std::path::absolute(file).ok()?.parent()?.canonicalize().ok();
        let name =
            relative(&folder(path)?, &folder(file)?).join(file.file_name()?).to_str()?.to_owned();
        let is_replaced = path.canonicalize().is_ok_and(|it| spec.files().contains(&it));
        (!is_replaced).then_some(Base { name, spec })
    }

    /// Makes the file of a plan extend it.
    pub(super) fn extend(&self, file: &mut TestFile, plan: &Plan) {
        file.top.insert(0, ("extends", self.name.as_str().into()));
        let has_no_rate = self.spec.rate.is_some() && plan.load.rate.is_none();
        let without = [("schedule", !self.spec.schedule.is_empty()), ("load.rate", has_no_rate)];
        let without: Vec<Value> =
            without.into_iter().filter(|it| it.1).map(|it| it.0.into()).collect();
        if !without.is_empty() {
            file.top.insert(1, ("without", without.into()));
        }
        if plan.schedule.injections.is_empty() {
            file.top.push(("faults", "none".into()));
        }
        file.target.remove("kind");
    }
}

impl RoundTrip<'_> {
    /// Removes what the file inherits anyway.
    pub(super) fn leave_out_inherited(&self, file: &mut TestFile) {
        let keys: Vec<_> =
            file.top.iter().map(|it| it.0).filter(|it| !ALWAYS_WRITTEN.contains(it)).collect();
        for key in keys {
            self.try_change(file, |file| file.top.retain(|it| it.0 != key));
        }
        self.try_change(file, |file| file.checks.clear());
        self.try_change(file, |file| file.ok_rate = None);
        type Table = fn(&mut TestFile) -> &mut BTreeMap<String, Value>;
        let tables: [Table; 5] = [
            |it| &mut it.target,
            |it| &mut it.client,
            |it| &mut it.actions,
            |it| &mut it.params,
            |it| &mut it.expect,
        ];
        for table in tables {
            for key in
                table(file).clone().into_keys().filter(|it| !ALWAYS_WRITTEN.contains(&it.as_str()))
            {
                self.leave_out_entry(file, &table, &[key], 1);
            }
        }
    }

    fn try_change(&self, file: &mut TestFile, change: impl FnOnce(&mut TestFile)) {
        let mut changed = file.clone();
        change(&mut changed);
        if self.draws(&changed).is_ok() {
            *file = changed;
        }
    }
}

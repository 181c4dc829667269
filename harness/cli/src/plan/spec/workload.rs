//! The key `workload`: the name of a bundled workload, or a table that describes the user's own.
//! The table becomes the parameters of the workload `custom`.

use std::collections::BTreeMap;

use danso_vocab::{Value, Workload};
use danso_workloads::custom::{self, TableError};
use danso_workloads::standard_name;

use super::values::values;
use super::{ErrorSubject, Spec, setting};
use crate::plan::lookup;

impl Spec {
    /// Applies the keys `workload` and `params`.
    pub(super) fn take_workload(
        &mut self,
        workload: Option<toml::Value>,
        params: &toml::Table,
    ) -> anyhow::Result<()> {
        match workload {
            None => {}
            Some(toml::Value::String(name)) => self.name_workload(&name),
            Some(toml::Value::Table(_)) if !params.is_empty() => {
                let why = "with the table [workload], move params into it";
                return Err(self.blame(Some(setting(&["params"])), why));
            }
            Some(toml::Value::Table(table)) => {
                self.params = values(&table).map_err(|m| self.mistaken(m, &["workload"]))?;
                self.workload = Some(custom::NAME.to_owned());
            }
            Some(other) => {
                let kind = other.type_str();
                let why = format!("invalid type: {kind}, expected a string or a table");
                return Err(self.blame(Some(ErrorSubject::Workload), &why));
            }
        }
        let params = values(params).map_err(|m| self.mistaken(m, &["params"]))?;
        self.params.extend(params);
        Ok(())
    }

    /// Selects a workload by name. It replaces one that a table describes, and that table.
    pub(super) fn name_workload(&mut self, name: &str) {
        let before = self.workload.replace(name.to_owned());
        if before.is_some_and(|before| before != name && lookup::table_of(&before).is_some()) {
            let mut params = std::mem::take(&mut self.params);
            params.retain(|name, _| self.is_typed_param(name));
            self.params = params;
        }
    }

    /// The table of the test file that describes the workload, if there is one.
    pub(super) fn workload_table(&self) -> Option<&'static str> {
        lookup::table_of(self.workload.as_deref()?)
    }

    /// Gives the model of `[workload]` those parameters from the command line, such as
    /// `--consistency`, that are not keys of the table.
    pub(super) fn pass_params_to_model(&mut self) {
        if self.workload.as_deref() != Some(custom::NAME) {
            return;
        }
        let is_key = |name: &str| custom::WORKLOAD.params.iter().any(|param| param.name == name);
        let (of_model, own) = std::mem::take(&mut self.params)
            .into_iter()
            .partition(|(name, _)| !is_key(name) && self.is_typed_param(name));
        self.params = own;
        for (name, value) in of_model {
            let params = self.params.entry("params".to_owned());
            if let Value::Map(params) = params.or_insert_with(|| Value::from_entries([])) {
                params.insert(name, value);
            }
        }
    }

    /// Renames parameters of this workload to the names that plans store. The command line overrides
    /// the file, whichever names they use.
    ///
    /// # Errors
    /// If one of them gives a parameter under both of its names.
    pub(crate) fn store_names(
        &self,
        workload: &Workload,
        params: &mut BTreeMap<String, Value>,
    ) -> anyhow::Result<()> {
        for stored in workload.params.iter().map(|param| param.name) {
            let standard = standard_name(workload.name, stored);
            if standard == stored {
                continue;
            }
            let Some(value) = params.remove(standard) else { continue };
            let is_twice = self.params.contains_key(stored);
            if is_twice && self.is_typed_param(stored) == self.is_typed_param(standard) {
                let why = format!("`{stored}` is the former name of `{standard}`: remove it");
                return Err(self.blame_params(&TableError::new(why).at(stored)));
            }
            if self.given_name(workload, stored) == standard {
                params.insert(stored.to_owned(), value);
            }
        }
        Ok(())
    }

    /// The name under which the value of this stored parameter was given.
    pub(crate) fn given_name<'n>(&self, workload: &Workload, stored: &'n str) -> &'n str {
        let standard = standard_name(workload.name, stored);
        let is_standard = self.params.contains_key(standard) && !self.is_typed_param(stored);
        if is_standard { standard } else { stored }
    }

    fn is_typed_param(&self, name: &str) -> bool {
        self.given.iter().any(|given| given.path == ["params", name])
    }

    /// An error about the parameters of the workload, wherever they were given.
    pub(crate) fn blame_params(&self, error: &TableError) -> anyhow::Error {
        let (table, at) = match error.at.as_slice() {
            [table, at @ ..]
                if table == "params" && at.iter().any(|it| self.is_typed_param(it)) =>
            {
                ("params", at)
            }
            at @ [name, ..] if self.is_typed_param(name) => ("params", at),
            at => (self.workload_table().unwrap_or("params"), at),
        };
        let path = std::iter::once(table.to_owned()).chain(at.iter().cloned());
        self.blame(Some(ErrorSubject::Setting(path.collect())), &error.why)
    }
}

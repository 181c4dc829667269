//! The key `workload`: the name of a bundled workload, or a table that describes the user's own.
//! The table becomes the parameters of the workload `custom`, as `[saga]` those of `saga`.

use danso_config::ConfigError;
use danso_judge::plan::table_of;
use danso_vocab::Value;
use danso_workloads::{custom, saga};

use super::tables::{AnyTable, ChosenWorkload};
use super::values::values;
use super::{ErrorSubject, Spec};

impl Spec {
    /// Applies the keys `workload`, `saga` and `params`.
    pub(super) fn take_workload(
        &mut self,
        workload: Option<ChosenWorkload>,
        saga: Option<AnyTable>,
        params: &AnyTable,
    ) -> Result<(), ConfigError> {
        let is_named = matches!(workload, Some(ChosenWorkload::Bundled(_)));
        let (name, table) = match (workload, saga) {
            (None, None) => (None, None),
            (None, table) => (Some(saga::NAME.to_owned()), table),
            (Some(ChosenWorkload::Custom(own)), None) => (Some(custom::NAME.to_owned()), Some(own)),
            (Some(ChosenWorkload::Bundled(name)), table)
                if table.is_none() || name == saga::NAME =>
            {
                (Some(name), table)
            }
            _ => {
                let why = "[saga] is the workload of a test: remove it, or remove `workload`";
                return Err(ConfigError::new(why).at("saga"));
            }
        };
        self.workload = name;
        self.params = values(params).map_err(|error| error.at("params"))?;
        if let Some((table, key)) = table.zip(self.workload_table()) {
            if !is_named && !params.keys().all(|name| self.is_typed_param(name)) {
                let why = format!("with the table [{key}], move params into it");
                return Err(ConfigError::new(why).at("params"));
            }
            let mut table = values(&table).map_err(|error| error.at(key))?;
            table.retain(|name, _| !params.contains_key(name) || !self.is_typed_param(name));
            self.params.extend(table);
        }
        self.pass_params_to_model();
        Ok(())
    }

    /// Its table `[workload]`, if it has a valid one.
    pub fn definition(&self) -> Option<custom::Definition> {
        danso_judge::plan::pairs::definition(self.workload.as_deref()?, &self.params)
    }

    /// Whether it performs pairs of operations in place of a load.
    pub fn has_pairs(&self) -> bool {
        self.definition().is_some_and(|it| it.pairs().is_some())
    }

    /// The table of the test file that describes the workload, if there is one.
    pub(super) fn workload_table(&self) -> Option<&'static str> {
        table_of(self.workload.as_deref()?)
    }

    /// Gives the model of `[workload]` those parameters from the command line, such as
    /// `--consistency`, that are not keys of the table.
    fn pass_params_to_model(&mut self) {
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

    fn is_typed_param(&self, name: &str) -> bool {
        self.origins.is_typed(&["params", name])
    }

    /// An error about the parameters of the workload, wherever they were given.
    pub(crate) fn blame_params(&self, error: impl Into<ConfigError>) -> anyhow::Error {
        let error: ConfigError = error.into();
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

//! The table `[saga]`, which becomes the parameters of the workload `saga`.

use std::collections::BTreeMap;

use danso_vocab::Value;
use danso_workloads::saga;
use serde::Deserialize;

use super::values::values;
use super::{Spec, setting, text};
use crate::common::error::usage;

/// The validated table `[saga]` of a TOML file. Its other tables are ignored.
///
/// # Errors
/// If the file cannot be read, or the table is missing or has a mistake: its position.
pub(crate) fn read(path: &str) -> anyhow::Result<BTreeMap<String, Value>> {
    #[derive(Deserialize)]
    struct File {
        saga: Option<toml::Table>,
    }
    let places = text::read(path)?;
    let Some(table) = text::parse::<File>(&places)?.saga else {
        let at = places.at(0);
        return Err(usage(format!("{at}: missing table [saga]: see `danso help sagas`")));
    };
    let mut spec = Spec::bundled("");
    spec.places = Some(places);
    spec.take_saga(Some(table))?;
    saga::workload(&spec.params).map_err(|error| spec.blame_params(&error))?;
    Ok(spec.params)
}

impl Spec {
    /// Applies `[saga]`, after the keys `workload` and `params`.
    pub(super) fn take_saga(&mut self, table: Option<toml::Table>) -> anyhow::Result<()> {
        let Some(table) = table else { return Ok(()) };
        let about = || Some(setting(&["saga"]));
        match self.workload.as_deref() {
            None if !self.params.is_empty() => {
                let why = "with the table [saga], move params into it";
                return Err(self.blame(Some(setting(&["params"])), why));
            }
            None | Some(saga::NAME) => {}
            Some(_) => {
                let why = "[saga] is the workload of a test: remove it, or remove `workload`";
                return Err(self.blame(about(), why));
            }
        }
        let params = values(&table).map_err(|m| self.mistaken(m, &["saga"]))?;
        self.params.extend(params);
        self.workload = Some(saga::NAME.to_owned());
        Ok(())
    }
}

//! The table `[saga]` alone, as `danso check --saga` reads it.

use std::collections::BTreeMap;

use danso_config::ConfigError;
use danso_vocab::Value;
use danso_workloads::saga;
use serde::Deserialize;

use super::tables::AnyTable;
use super::text;
use super::values::values;
use crate::common::error::usage;

/// The validated table `[saga]` of a TOML file. Its other tables are ignored.
///
/// # Errors
/// If the file cannot be read, or the table is missing or has a mistake: its position.
pub fn read(path: &str) -> anyhow::Result<BTreeMap<String, Value>> {
    #[derive(Deserialize)]
    struct File {
        saga: Option<AnyTable>,
    }
    let places = text::read(path)?;
    let Some(table) = text::parse::<File>(&places)?.saga else {
        let at = places.at(0);
        return Err(usage(format!("{at}: missing table [saga]: see `danso help sagas`")));
    };
    let report = |error: ConfigError| places.report(&error.at("saga"));
    let params = values(&table).map_err(report)?;
    saga::workload(&params).map_err(report)?;
    Ok(params)
}

//! [`IsolationLevels`] within `results.json`.

use danso_vocab::codec::ReadError;
use danso_vocab::{IsolationLevel, IsolationLevels, LevelStatus, Name};
use serde::{Deserialize, Serialize};

#[derive(Serialize, Deserialize)]
pub(super) struct StoredLevels {
    required: Vec<String>,
    levels: Vec<StoredLevel>,
}

#[derive(Serialize, Deserialize)]
struct StoredLevel {
    name: String,
    implies: Vec<String>,
    /// `allowed`, `ruled-out` or `undecided`.
    status: String,
    #[serde(skip_serializing_if = "Option::is_none", default)]
    anomaly: Option<String>,
}

fn strings(names: &[Name]) -> Vec<String> {
    names.iter().map(Name::to_string).collect()
}

pub(super) fn store(levels: &IsolationLevels) -> StoredLevels {
    let store = |level: &IsolationLevel| {
        let (status, anomaly) = match &level.status {
            LevelStatus::Allowed => ("allowed", None),
            LevelStatus::RuledOut { anomaly } => ("ruled-out", Some(anomaly.to_string())),
            LevelStatus::Undecided => ("undecided", None),
        };
        let (name, implies) = (level.name.to_string(), strings(&level.implies));
        StoredLevel { name, implies, status: status.to_owned(), anomaly }
    };
    StoredLevels {
        required: strings(&levels.required),
        levels: levels.levels.iter().map(store).collect(),
    }
}

pub(super) fn load(stored: StoredLevels) -> Result<IsolationLevels, ReadError> {
    let names = |names: Vec<String>| names.into_iter().map(Name::Owned).collect();
    let load = |level: StoredLevel| {
        let status = match (level.status.as_str(), level.anomaly) {
            ("allowed", _) => LevelStatus::Allowed,
            ("ruled-out", Some(anomaly)) => LevelStatus::RuledOut { anomaly: Name::Owned(anomaly) },
            ("undecided", _) => LevelStatus::Undecided,
            (other, _) => {
                let message = format!("status `{other}` of level {} is unknown", level.name);
                return Err(ReadError::whole(message));
            }
        };
        Ok(IsolationLevel { name: Name::Owned(level.name), implies: names(level.implies), status })
    };
    let levels = stored.levels.into_iter().map(load).collect::<Result<_, _>>()?;
    Ok(IsolationLevels { required: names(stored.required), levels })
}

//! TOML as [`Value`]s.

use std::collections::BTreeMap;

use danso_adapters::ConfigError;
use danso_vocab::Value;

/// All entries of a table.
///
/// # Errors
/// If one cannot be converted: its name, and the reason.
pub(super) fn values(table: &toml::Table) -> Result<BTreeMap<String, Value>, ConfigError> {
    let value = |(name, value): (&String, &toml::Value)| {
        let value = match value {
            toml::Value::Table(variables) if name == "env" => environment(variables),
            toml::Value::Float(share) if name == "again" => Ok(share.to_string().into()),
            value => value_of(value),
        };
        Ok((name.clone(), value.map_err(|mistake| mistake.at(name))?))
    };
    table.iter().map(value).collect()
}

/// Environment variables, whose fractions and dates become text.
fn environment(variables: &toml::Table) -> Result<Value, ConfigError> {
    let text = |(name, value): (&String, &toml::Value)| match value {
        toml::Value::Float(number) => (name.clone(), format!("{number:?}").into()),
        toml::Value::Datetime(date) => (name.clone(), date.to_string().into()),
        value => (name.clone(), value.clone()),
    };
    values(&variables.iter().map(text).collect()).map(Value::Map)
}

/// A single one.
///
/// # Errors
/// As [`values`].
pub(super) fn value_of(value: &toml::Value) -> Result<Value, ConfigError> {
    Ok(match value {
        toml::Value::String(s) => Value::Str(s.clone()),
        toml::Value::Integer(i) => Value::Int(*i),
        toml::Value::Boolean(b) => Value::Bool(*b),
        toml::Value::Array(list) => {
            let value = |(i, value): (usize, _)| value_of(value).map_err(|m| m.at(&i.to_string()));
            Value::List(list.iter().enumerate().map(value).collect::<Result<_, _>>()?)
        }
        toml::Value::Table(table) => Value::Map(values(table)?),
        toml::Value::Float(f) => {
            return Err(ConfigError::new(format!(
                "{f} is not an integer; fractions have no place here"
            )));
        }
        toml::Value::Datetime(d) => {
            return Err(ConfigError::new(format!("{d}: write dates as text")));
        }
    })
}

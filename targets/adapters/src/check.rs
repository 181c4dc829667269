//! `[[check]]`: commands and SQL queries that run after healing, for targets of every kind.

mod database;
mod text;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use danso_config::TimeSpan;
use danso_engine::cluster::inspect::{Check, CheckAction};
use danso_record::planned::check_name;
use danso_vocab::Value;
use danso_vocab::time::parse_duration;
use schemars::JsonSchema;
use serde::Deserialize;

use self::database::DatabaseConfig;
use self::text::{CheckCommand, CheckText, Place};
use crate::setting::Text;
use crate::{ConfigError, Settings, config, split_settings};

/// How long a check may take, unless the test file says otherwise.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(60);

/// A command or an SQL query that runs after healing and the closing operations, while the nodes are
/// up. A violated check is an anomaly; one that cannot run makes the verdict `unknown`.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
#[schemars(rename = "Check", title = "`[[check]]`")]
pub struct CheckConfig {
    /// What the check requires, for reports. Default: `check 1`, `check 2` and so on.
    #[schemars(extend("examples" = ["one booking per seat"]))]
    name: Option<String>,
    /// A shell command. It runs in the folder of the test file, and `$DANSO_HISTORY` is the path of
    /// the history. Without `want`, exit status 0 means that the check holds and 1 that it is
    /// violated. Give either this or `sql`.
    #[schemars(extend("examples" = ["curl -sf http://{addr}/duplicates"]))]
    run: Option<String>,
    /// A query. Without `want`, every row that it returns is a violation.
    #[schemars(extend("examples" = ["SELECT seat FROM bookings GROUP BY 1 HAVING count(*) > 1"]))]
    sql: Option<String>,
    /// The expected output; any other is a violation. The command must then exit with status 0. The
    /// rows of a query are lines, with a vertical bar between columns.
    #[schemars(extend("examples" = ["0"]))]
    want: Option<Text>,
    /// The role whose nodes receive the query, or whose first node `{ip}` and `{addr}` refer to.
    /// Default: the `role` of the query's client, or else all nodes.
    #[schemars(extend("examples" = ["db"]))]
    role: Option<String>,
    /// The database of `sql`. If `[client]` is of kind `postgres` or `mysql`, it has the defaults;
    /// so does a role with `use`.
    #[schemars(with = "Option<DatabaseConfig>")]
    #[schemars(extend("examples" = [{ "kind": "postgres", "user": "postgres" }]))]
    client: Option<serde::de::IgnoredAny>,
    /// How long the check may take.
    #[schemars(extend("default" = "60s", "examples" = ["5m"]))]
    timeout: Option<TimeSpan>,
    /// Whether to repeat the check until it holds twice in a row, or until `expect.deadline`. Use it
    /// for background work, and only if the check changes nothing.
    #[serde(default)]
    #[schemars(extend("examples" = [true]))]
    repeat: bool,
}

/// How long a check of a plan may take.
pub fn timeout(table: &Value) -> Duration {
    let given = table.get("timeout").and_then(Value::str).and_then(|t| parse_duration(t).ok());
    given.unwrap_or(DEFAULT_TIMEOUT)
}

/// Builds the checks of a test. `settings` are the options of its target, with `dir`.
///
/// # Errors
/// If a table has a mistake, or names an environment variable that is not set.
pub fn build(tables: &[Value], settings: &Settings, nodes: u16) -> Result<Vec<Check>, ConfigError> {
    let mut settings = settings.clone();
    settings.insert("nodes".to_owned(), Value::Int(nodes.into()));
    let mut names = BTreeSet::new();
    let check = |(position, table): (usize, &Value)| {
        let name = check_name(table, position);
        let check = match names.insert(name.clone()) {
            true => build_one(name, table, &settings),
            false => {
                Err(ConfigError::new(format!("two checks are called `{name}`: rename one"))
                    .at("name"))
            }
        };
        check.map_err(|error| error.at(&position.to_string()).at("check"))
    };
    tables.iter().enumerate().map(check).collect()
}

fn build_one(name: String, table: &Value, settings: &Settings) -> Result<Check, ConfigError> {
    let config: CheckConfig = config::parse(table)?;
    let wrong = |why: &str, at: &str| Err(ConfigError::new(why).at(at));
    if config.name.is_some_and(|name| name.trim().is_empty()) {
        return wrong("the name is empty: say what the check requires, or remove it", "name");
    }
    let timeout = config.timeout.map_or(DEFAULT_TIMEOUT, |timeout| timeout.0);
    if timeout.is_zero() {
        return wrong("no check can end within a timeout of 0: raise it", "timeout");
    }
    let dir: PathBuf = split_settings(settings).0;
    let place = Place::new(config.role, settings).map_err(|error| error.at("role"))?;
    let text = |text: &str, at: &str| CheckText::new(text, &dir, settings).map_err(|e| e.at(at));
    let action = match (&config.run, &config.sql) {
        (Some(_), Some(_)) => {
            return wrong("`run` and `sql` exclude each other: remove one", "sql");
        }
        (None, None) => {
            let why = "a check needs `run`, a shell command, or `sql`, a query: add one";
            return Err(ConfigError::new(why));
        }
        (Some(_), None) if config.client.is_some() => {
            return wrong("`client` is for `sql`, and a command has none: remove it", "client");
        }
        (Some(run), None) => {
            let command = CheckCommand { text: text(run, "run")?, place };
            CheckAction::Command(Box::new(command), dir.clone())
        }
        (None, Some(sql)) => {
            let sql = text(sql, "sql")?;
            CheckAction::Query(database::query(sql, place, table.get("client"), settings)?)
        }
    };
    Ok(Check { name, action, want: config.want.map(|want| want.0), repeat: config.repeat, timeout })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn error(entries: &[(&str, Value)]) -> String {
        let role = Value::from_entries([("name", "db".into()), ("nodes", 1.into())]);
        let settings = Settings::from([("role".to_owned(), vec![role].into())]);
        let table = entries.iter().map(|(name, value)| ((*name).to_owned(), value.clone()));
        let first = Value::from_entries([("name", "a".into()), ("run", "true".into())]);
        let built = build(&[first, Value::Map(table.collect())], &settings, 1);
        built.err().map(|error| error.to_string()).unwrap_or_default()
    }

    #[test]
    fn mistakes_name_their_key() {
        let run = |text: &str| ("run", Value::from(text));
        let sql = ("sql", Value::from("SELECT 1"));
        assert_eq!(error(&[run("psql -h {db:1.ip} | awk '{print}' ${x:1.y}")]), "");
        for (entries, wanted) in [
            (vec![], "check.1: a check needs `run`"),
            (vec![run(" ")], "check.1.run: it is empty"),
            (vec![run("x {bd:1.ip}")], "check.1.run: there is no `{bd:1.ip}`"),
            (vec![run("x {db:2.ip}")], "check.1.run: there is no `{db:2.ip}`"),
            (vec![run("x {env:DANSO_NO_SUCH}")], "DANSO_NO_SUCH is not set"),
            (vec![run("x"), ("name", "a".into())], "check.1.name: two checks"),
            (vec![run("x"), ("wnat", "".into())], "`want`"),
            (vec![run("x"), ("role", "bd".into())], "check.1.role: "),
            (vec![run("x"), ("timeout", "0s".into())], "check.1.timeout: "),
            (vec![run("x"), sql.clone()], "exclude each other"),
            (vec![sql.clone()], "check.1.sql: the query has no database"),
        ] {
            assert!(error(&entries).contains(wanted), "{}", error(&entries));
        }
    }
}

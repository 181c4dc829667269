//! [`SqlOp`]: the SQL of an operation, and the meaning of its responses.

use std::collections::{BTreeMap, BTreeSet};

use danso_protocols::sql::{Writes, keyword};
use danso_vocab::{Call, Process, Value};
use schemars::JsonSchema;
use serde::Deserialize;

use super::session::{Database, SqlResponse};
use crate::ConfigError;
use crate::client::op;
use crate::pipeline::{Pipeline, ReadError, Values};
use crate::template::{Part, Template, plain};

/// The SQL of an operation, and the meaning of its response. Placeholders are bound as parameters.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
#[schemars(rename = "SqlOperation")]
pub(super) struct SqlOpConfig {
    /// One statement, which commits on its own, or a list of statements that run in one
    /// transaction. Give either this or `steps`.
    #[schemars(extend("examples" = ["SELECT v FROM kv WHERE k = {key}"]))]
    send: Option<Statements>,
    /// The statements of a transaction whose later statements use the results of earlier ones.
    #[serde(default)]
    #[schemars(extend(
        "examples" = [[
            { "send": "SELECT v FROM kv WHERE k = {key}", "save": { "v": "int" } },
            { "send": "UPDATE kv SET v = {v} + 1 WHERE k = {key}" }
        ]]
    ))]
    steps: Vec<SqlStepConfig>,
    /// The conversions that read the last response. They may begin with the part to read: `value`
    /// (the default), `records`, `rows`, `map` or `affected`.
    #[schemars(extend("examples" = ["affected | expect 1 | nil"]))]
    ok: String,
    /// The node that receives this operation, if it differs from `to` of `[client]`.
    #[schemars(extend("examples" = ["home"]))]
    to: Option<Routing>,
}

/// The choice of the node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline)]
pub(super) enum Routing {
    /// Only the client's own node.
    #[default]
    Home,
    /// The first node that reports that it accepts writes, queried in turn from the client's own
    /// node on. It is used until the session breaks or it rejects a write. If several nodes report
    /// this, different clients may use different ones: as applications would.
    Primary,
}

/// One statement, or those of a transaction.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(untagged, expecting = "send must be a statement, or a list of them for a transaction")]
#[schemars(inline)]
enum Statements {
    One(String),
    Several(Vec<String>),
}

/// A statement of a transaction.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
#[schemars(rename = "SqlStep")]
struct SqlStepConfig {
    /// The statement.
    #[schemars(extend("examples" = ["SELECT v FROM kv WHERE k = {key}"]))]
    send: String,
    /// The conversions that check the response. If they fail, the transaction is rolled back.
    #[schemars(extend("examples" = ["affected | expect 1"]))]
    ok: Option<String>,
    /// Values to keep from the response: for each name, the conversions that read it. Later
    /// statements use it as `{name}`.
    #[serde(default)]
    #[schemars(extend("examples" = [{ "balance": "int" }]))]
    save: BTreeMap<String, String>,
}

/// The request for an operation.
#[derive(Debug)]
pub(super) struct SqlOp {
    /// Its statements.
    pub(super) steps: Vec<Statement>,
    /// Whether they are a transaction; otherwise there is a single one that commits on its own.
    pub(super) transaction: bool,
    /// Whether a part of it may be committed although the whole fails.
    pub(super) partial: bool,
    /// What its first statement may change.
    pub(super) writes: Writes,
    /// The meaning of the last response.
    pub(super) ok: ResultReader,
    /// Where it goes, if not to the node of most operations.
    pub(super) to: Option<Routing>,
}

/// A statement of an operation.
#[derive(Debug)]
pub(super) struct Statement {
    /// The text, with parameters.
    pub(super) sql: String,
    /// The parameters' values, each a template of one name.
    parameters: Vec<Template>,
    /// The condition for the transaction to continue.
    pub(super) ok: Option<ResultReader>,
    /// The values that later steps can refer to.
    pub(super) save: Vec<(String, ResultReader)>,
}

/// The part of a response to use, and the conversions to apply to it.
#[derive(Clone, Debug)]
pub(super) struct ResultReader(ResultPart, Pipeline);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ResultPart {
    Value,
    Records,
    Rows,
    Map,
    Affected,
}

/// The available parts. The default is `value`.
const RESULT_PARTS: &[(&str, ResultPart)] = &[
    // The first column of the first row; nil if there is no row.
    ("value", ResultPart::Value),
    // A list of all rows, each a map from the names of the columns to their values.
    ("records", ResultPart::Records),
    // A list of all rows: of their values if they have one column, else of lists.
    ("rows", ResultPart::Rows),
    // Of rows of two columns: the second by the first.
    ("map", ResultPart::Map),
    // The number of rows.
    ("affected", ResultPart::Affected),
];

impl ResultReader {
    /// Parses `text`, which may refer to the values that earlier steps have `saved`.
    pub(super) fn new(text: &str, saved: &BTreeSet<String>) -> Result<ResultReader, String> {
        let (first, rest) = text.split_once('|').map_or((text, None), |(f, r)| (f, Some(r)));
        let found = RESULT_PARTS.iter().find(|(word, _)| *word == first.trim());
        let (what, steps) = match found {
            Some((_, what)) => (*what, rest),
            None => (ResultPart::Value, Some(text)),
        };
        let pipeline =
            steps.map(|steps| op::pipeline(steps, &|name| saved.contains(name))).transpose();
        let pipeline = pipeline.map_err(|e| {
            format!(
                "{e}; conversions may begin with value (the default), records, rows, map or affected"
            )
        })?;
        Ok(ResultReader(what, pipeline.unwrap_or_default()))
    }

    /// The result in a response.
    ///
    /// # Errors
    /// If the response is invalid, or an `expect` fails.
    pub(super) fn read(
        &self,
        answer: &SqlResponse,
        values: Values<'_>,
    ) -> Result<Value, ReadError> {
        let rows = &answer.rows;
        let value = match self.0 {
            ResultPart::Value => {
                rows.first().and_then(|row| row.first()).cloned().unwrap_or_default()
            }
            ResultPart::Affected => Value::Int(i64::try_from(answer.affected).unwrap_or(i64::MAX)),
            ResultPart::Records => records(answer)?,
            ResultPart::Rows => Value::List(
                rows.iter()
                    .map(|row| match row.as_slice() {
                        [value] => value.clone(),
                        row => Value::List(row.to_vec()),
                    })
                    .collect(),
            ),
            ResultPart::Map => {
                let mut map = BTreeMap::new();
                for row in rows {
                    let [name, value] = row.as_slice() else {
                        let why = format!("a map needs rows of two columns, not of {}", row.len());
                        return Err(ReadError::BadResponse(why));
                    };
                    map.insert(plain(name), value.clone());
                }
                Value::Map(map)
            }
        };
        self.1.read(value, values)
    }
}

/// The rows of a response, each as a map by the names of the columns.
fn records(answer: &SqlResponse) -> Result<Value, ReadError> {
    let mut seen = BTreeSet::new();
    if let Some(name) = answer.columns.iter().find(|name| !seen.insert(*name)) {
        let why = format!("two columns are called {name}: rename one with AS");
        return Err(ReadError::BadResponse(why));
    }
    let record =
        |row: &Vec<Value>| Value::Map(answer.columns.iter().cloned().zip(row.clone()).collect());
    Ok(Value::List(answer.rows.iter().map(record).collect()))
}

impl SqlOp {
    /// Parses the request for an operation of a database.
    pub(super) fn new<D: Database>(table: &SqlOpConfig) -> Result<SqlOp, ConfigError> {
        let parameter = D::parameter;
        let saved: BTreeSet<_> =
            table.steps.iter().flat_map(|step| step.save.keys().cloned()).collect();
        let ok = ResultReader::new(&table.ok, &saved).map_err(|e| ConfigError::new(e).at("ok"))?;
        let known = BTreeSet::new();
        let plain = |sql: &str| Statement::new(sql, parameter, &known).map_err(|m| m.at("send"));
        let (steps, transaction) = match &table.send {
            Some(_) if !table.steps.is_empty() => {
                return Err(ConfigError::new("`send` and `steps` exclude each other: remove one")
                    .at("send"));
            }
            Some(Statements::One(sql)) => (vec![plain(sql)?], false),
            Some(Statements::Several(list)) => {
                (list.iter().map(|sql| plain(sql)).collect::<Result<Vec<_>, _>>()?, true)
            }
            None => (stepped(&table.steps, parameter)?, true),
        };
        if steps.is_empty() {
            return Err(ConfigError::new("no statement: add `send` or `steps`").at("send"));
        }
        let partial = steps.iter().any(|step| !D::is_atomic(&step.sql, transaction));
        let writes = Writes::from_sql(&steps[0].sql);
        Ok(SqlOp { steps, transaction, partial, writes, ok, to: table.to })
    }
}

/// The steps of a transaction, each of which can refer to values that earlier ones saved.
fn stepped(
    tables: &[SqlStepConfig],
    parameter: fn(usize) -> String,
) -> Result<Vec<Statement>, ConfigError> {
    let (mut saved, mut steps) = (BTreeSet::new(), Vec::new());
    for (i, table) in tables.iter().enumerate() {
        let here = |error: ConfigError| error.at(&i.to_string()).at("steps");
        let mut step =
            Statement::new(&table.send, parameter, &saved).map_err(|m| here(m.at("send")))?;
        let earlier = saved.clone();
        let take = |text: &str, at: &str| {
            ResultReader::new(text, &earlier).map_err(|e| here(ConfigError::new(e).at(at)))
        };
        step.ok = table.ok.as_ref().map(|text| take(text, "ok")).transpose()?;
        for (name, text) in &table.save {
            step.save.push((name.clone(), take(text, "save")?));
            saved.insert(name.clone());
        }
        steps.push(step);
    }
    Ok(steps)
}

/// The values of the names in the statements of `call`, and in the conversions that read their
/// responses.
pub(super) fn values(
    call: &Call,
    process: Process,
    saved: &BTreeMap<String, Value>,
) -> impl Fn(&str) -> Result<Value, String> {
    move |name| match saved.get(name) {
        Some(value) => Ok(value.clone()),
        None => op::value(name, call, process),
    }
}

impl Statement {
    pub(super) fn new(
        text: &str,
        parameter: fn(usize) -> String,
        saved: &BTreeSet<String>,
    ) -> Result<Statement, ConfigError> {
        let ends = ["BEGIN", "START", "COMMIT", "END", "ROLLBACK", "ABORT"];
        if ends.contains(&keyword::first(text).as_str()) {
            let why = "danso begins and ends transactions: write a list of statements for one";
            return Err(ConfigError::new(why));
        }
        let template =
            op::template(text, &|name| saved.contains(name)).map_err(ConfigError::new)?;
        let mut step =
            Statement { sql: String::new(), parameters: Vec::new(), ok: None, save: Vec::new() };
        for part in template.parts {
            if let Part::Text(text) = &part {
                step.sql += text;
                continue;
            }
            // A repeated name is a new parameter each time: `?` has no numbers.
            step.parameters.push(Template { parts: vec![part] });
            step.sql += &parameter(step.parameters.len());
        }
        Ok(step)
    }

    /// The parameters' values.
    ///
    /// # Errors
    /// If the call lacks one.
    pub(super) fn args(
        &self,
        call: &Call,
        process: Process,
        saved: &BTreeMap<String, Value>,
    ) -> Result<Vec<Value>, String> {
        let value = values(call, process, saved);
        self.parameters
            .iter()
            .map(|template| match template.parts.as_slice() {
                // A number remains one, and nil is NULL.
                [Part::Name(name, filters)] if filters.is_empty() => value(name),
                _ => template.fill(None, &value).map(Value::Str),
            })
            .collect()
    }
}

#[cfg(test)]
mod tests;

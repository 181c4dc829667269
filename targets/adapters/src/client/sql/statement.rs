//! [`Op`]: the SQL of an operation, and the meaning of its responses.

use std::collections::{BTreeMap, BTreeSet};

use danso_vocab::{Call, Process, Value};
use serde::Deserialize;

use super::entry::To;
use super::keyword;
use super::session::Database;
use super::writes::Writes;
use crate::Mistake;
use crate::client::op;
use crate::reading::{Reading, Unread, Values};
use crate::template::{Part, Template, plain};

/// One operation, as `[client.ops]` has it.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct OpTable {
    send: Option<Send>,
    #[serde(default)]
    steps: Vec<StepTable>,
    ok: String,
    to: Option<To>,
}

/// One statement, or those of a transaction.
#[derive(Debug, Deserialize)]
#[serde(untagged, expecting = "send must be a statement, or a list of them for a transaction")]
enum Send {
    One(String),
    Several(Vec<String>),
}

/// A step of a transaction.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct StepTable {
    send: String,
    ok: Option<String>,
    #[serde(default)]
    save: BTreeMap<String, String>,
}

/// The request for an operation.
#[derive(Debug)]
pub(super) struct Op {
    /// Its statements.
    pub(super) steps: Vec<Step>,
    /// Whether they are a transaction; otherwise there is a single one that commits on its own.
    pub(super) transaction: bool,
    /// Whether a part of it may be committed although the whole fails.
    pub(super) partial: bool,
    /// What its first statement may change.
    pub(super) writes: Writes,
    /// The meaning of the last response.
    pub(super) ok: Take,
    /// Where it goes, if not to the node of most operations.
    pub(super) to: Option<To>,
}

/// A statement of an operation.
#[derive(Debug)]
pub(super) struct Step {
    /// The text, with parameters.
    pub(super) sql: String,
    /// The parameters' values, each a template of one name.
    parameters: Vec<Template>,
    /// The condition for the transaction to continue.
    pub(super) ok: Option<Take>,
    /// The values that later steps can refer to.
    pub(super) save: Vec<(String, Take)>,
}

/// A server's response to a statement.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(in crate::client) struct Answer {
    /// Its rows.
    pub(in crate::client) rows: Vec<Vec<Value>>,
    /// The number of rows it found, inserted, changed or deleted.
    pub(in crate::client) affected: u64,
}

/// The part of a response to use, and the steps to apply to it.
#[derive(Clone, Debug)]
pub(super) struct Take(What, Reading);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum What {
    Value,
    Rows,
    Map,
    Affected,
}

/// The available parts. The default is `value`.
const WHAT: &[(&str, What)] = &[
    // The first column of the first row; nil if there is no row.
    ("value", What::Value),
    // A list of all rows: of their values if they have one column, else of lists.
    ("rows", What::Rows),
    // Of rows of two columns: the second by the first.
    ("map", What::Map),
    // The number of rows.
    ("affected", What::Affected),
];

impl Take {
    /// Parses `text`, which may refer to the values that earlier steps have `saved`.
    pub(super) fn new(text: &str, saved: &BTreeSet<String>) -> Result<Take, String> {
        let (first, rest) = text.split_once('|').map_or((text, None), |(f, r)| (f, Some(r)));
        let found = WHAT.iter().find(|(word, _)| *word == first.trim());
        let (what, steps) = match found {
            Some((_, what)) => (*what, rest),
            None => (What::Value, Some(text)),
        };
        let reading =
            steps.map(|steps| op::reading(steps, &|name| saved.contains(name))).transpose();
        let reading = reading.map_err(|e| {
            format!("{e}; before them may stand value (the usual one), rows, map or affected")
        })?;
        Ok(Take(what, reading.unwrap_or_default()))
    }

    /// The result in a response.
    ///
    /// # Errors
    /// If the response is invalid, or an `expect` fails.
    pub(super) fn of(&self, answer: &Answer, values: Values<'_>) -> Result<Value, Unread> {
        let rows = &answer.rows;
        let value = match self.0 {
            What::Value => rows.first().and_then(|row| row.first()).cloned().unwrap_or_default(),
            What::Affected => Value::Int(i64::try_from(answer.affected).unwrap_or(i64::MAX)),
            What::Rows => Value::List(
                rows.iter()
                    .map(|row| match row.as_slice() {
                        [value] => value.clone(),
                        row => Value::List(row.to_vec()),
                    })
                    .collect(),
            ),
            What::Map => {
                let mut map = BTreeMap::new();
                for row in rows {
                    let [name, value] = row.as_slice() else {
                        let why = format!("a map needs rows of two columns, not of {}", row.len());
                        return Err(Unread::Nonsense(why));
                    };
                    map.insert(plain(name), value.clone());
                }
                Value::Map(map)
            }
        };
        self.1.read(value, values)
    }
}

impl Op {
    /// Parses the request for an operation of a database.
    pub(super) fn new<D: Database>(table: &OpTable) -> Result<Op, Mistake> {
        let parameter = D::parameter;
        let saved = table.steps.iter().flat_map(|step| step.save.keys().cloned()).collect();
        let ok = Take::new(&table.ok, &saved).map_err(|e| Mistake::new(e).at("ok"))?;
        let known = BTreeSet::new();
        let plain = |sql: &str| Step::new(sql, parameter, &known).map_err(|m| m.at("send"));
        let (steps, transaction) = match &table.send {
            Some(_) if !table.steps.is_empty() => {
                return Err(Mistake::new("send as well as steps: give one of them").at("send"));
            }
            Some(Send::One(sql)) => (vec![plain(sql)?], false),
            Some(Send::Several(list)) => {
                (list.iter().map(|sql| plain(sql)).collect::<Result<Vec<_>, _>>()?, true)
            }
            None => (stepped(&table.steps, parameter)?, true),
        };
        if steps.is_empty() {
            return Err(Mistake::new("no statement: say what to send").at("send"));
        }
        let partial = steps.iter().any(|step| !D::undoes(&step.sql, transaction));
        let writes = Writes::from_sql(&steps[0].sql);
        Ok(Op { steps, transaction, partial, writes, ok, to: table.to })
    }
}

/// The steps of a transaction, each of which can refer to values that earlier ones saved.
fn stepped(tables: &[StepTable], parameter: fn(usize) -> String) -> Result<Vec<Step>, Mistake> {
    let (mut saved, mut steps) = (BTreeSet::new(), Vec::new());
    for (i, table) in tables.iter().enumerate() {
        let here = |mistake: Mistake| mistake.at(&i.to_string()).at("steps");
        let mut step = Step::new(&table.send, parameter, &saved).map_err(|m| here(m.at("send")))?;
        let earlier = saved.clone();
        let take = |text: &str, at: &str| {
            Take::new(text, &earlier).map_err(|e| here(Mistake::new(e).at(at)))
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

/// The values of the names in the statements of `call`, and in the steps that read their responses.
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

impl Step {
    pub(super) fn new(
        text: &str,
        parameter: fn(usize) -> String,
        saved: &BTreeSet<String>,
    ) -> Result<Step, Mistake> {
        let ends = ["BEGIN", "START", "COMMIT", "END", "ROLLBACK", "ABORT"];
        if ends.contains(&keyword::first(text).as_str()) {
            let why = "danso begins and ends transactions: write a list of statements for one";
            return Err(Mistake::new(why));
        }
        let template = op::template(text, &|name| saved.contains(name)).map_err(Mistake::new)?;
        let mut step =
            Step { sql: String::new(), parameters: Vec::new(), ok: None, save: Vec::new() };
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

//! Reads the notation of values.
//!
//! A table with one of the [`WORDS`] draws a value; any other table has fields, each drawn on its
//! own. A word whose value is a table is the name of a field, so that every name is available:
//! `{ from = { int = [0, 4] }, to = { int = [0, 4] } }` is a transfer.

use std::collections::BTreeMap;

use danso_config::ConfigError;
use danso_vocab::Value;
use danso_vocab::codec::json;
use danso_vocab::suggest::{no_such, similar};

use super::{MILLION, Node, ValueSpec};
use crate::custom::earlier::{Reference, Source};

/// The words that draw a value. `again` can also stand beside one of them, or beside fields.
const WORDS: [&str; 5] = ["const", "int", "one-of", "unique", "from"];

type Table<'v> = BTreeMap<&'v str, &'v Value>;

/// The value of the operation `op`, one of `ops`.
pub(super) fn value(given: &Value, op: &str, ops: &[&str]) -> Result<ValueSpec, ConfigError> {
    let mut parser = Parser {
        op,
        ops,
        at: Vec::new(),
        path: Vec::new(),
        references: Vec::new(),
        warnings: Vec::new(),
    };
    let root = parser.node(given, false)?;
    let mut references = parser.references;
    // An argument that is sent together with a result must belong to the same call.
    let results = references.iter().filter(|reference| reference.is_result);
    let with_result: Vec<String> = results.map(|reference| reference.source.op.clone()).collect();
    for Reference { source, .. } in &mut references {
        source.succeeded |= source.op != op && with_result.contains(&source.op);
    }
    Ok(ValueSpec { root, references, warnings: parser.warnings })
}

struct Parser<'a> {
    op: &'a str,
    ops: &'a [&'a str],
    /// The position in the notation.
    at: Vec<String>,
    /// The position in the value that is drawn.
    path: Vec<String>,
    references: Vec<Reference>,
    warnings: Vec<String>,
}

impl Parser<'_> {
    fn node(&mut self, given: &Value, is_choice: bool) -> Result<Node, ConfigError> {
        match given {
            Value::Str(word) if !is_choice && matches!(word.as_str(), "unique" | "again") => {
                Err(self.error(
                    &[],
                    format!(
                        "\"{word}\" would be sent as text: write {{ {word} = true }}, or \
                         {{ const = \"{word}\" }} for the text"
                    ),
                ))
            }
            Value::List(items) => {
                let items = items.iter().enumerate();
                let items = items.map(|(i, item)| self.part(&i.to_string(), item));
                items.collect::<Result<_, _>>().map(Node::List)
            }
            Value::Map(table) => {
                let table = table.iter().map(|(name, value)| (name.as_str(), value));
                self.table(table.collect(), is_choice)
            }
            constant => Ok(Node::Const(constant.clone())),
        }
    }

    /// A field of a table, or an item of a list.
    fn part(&mut self, name: &str, given: &Value) -> Result<Node, ConfigError> {
        self.at.push(name.to_owned());
        self.path.push(name.to_owned());
        let node = self.node(given, false);
        self.at.pop();
        self.path.pop();
        node
    }

    fn table(&mut self, mut table: Table<'_>, is_choice: bool) -> Result<Node, ConfigError> {
        let Some(again) = table.get("again").copied().filter(|it| it.map().is_none()) else {
            return self.fresh(&table);
        };
        table.remove("again");
        if let Some(name) = again.str().filter(|name| name.starts_with(is_name_start)) {
            if let Some(other) = table.keys().next() {
                let why = format!(
                    "again = \"{name}\" cannot be combined with `{other}`: give a probability, as \
                     in again = 0.3, or make both choices of a one-of"
                );
                return Err(self.error(&["again"], why));
            }
            return self.named("again", name, Vec::new()).map(Node::Earlier);
        }
        let millionths = probability(again).ok_or_else(|| {
            let why = format!(
                "again is {again}, but must be a probability from 0 to 1, as in 0.3, or the name \
                 of an operation"
            );
            self.error(&["again"], why)
        })?;
        let earlier = self.reference("again", self.op, self.path.clone(), Vec::new());
        let fresh = match table.is_empty() {
            // The other choices provide the values to repeat.
            true if is_choice && *again == Value::Bool(true) => return Ok(Node::Earlier(earlier)),
            true => Node::Unique(None),
            false => self.fresh(&table)?,
        };
        Ok(Node::Repeat { millionths, earlier, fresh: Box::new(fresh) })
    }

    /// A table without `again`.
    fn fresh(&mut self, table: &Table<'_>) -> Result<Node, ConfigError> {
        let Some(word) = WORDS.into_iter().find(|word| self.is_word(word, table)) else {
            self.reject_misspelling(table)?;
            self.warn_of_constant(table);
            let fields = table
                .iter()
                .map(|(name, value)| self.part(name, value).map(|node| ((*name).to_owned(), node)));
            return fields.collect::<Result<BTreeMap<_, _>, _>>().map(Node::Table);
        };
        let is_extra = |name: &&&str| **name != word && (word, **name) != ("from", "except");
        if let Some(other) = table.keys().find(is_extra) {
            let field = if word == "from" { "; name a field as in \"hold.id\"" } else { "" };
            let why = format!(
                "`{other}` cannot be combined with `{word}`{field}; for a field called `{word}`, \
                 write {word} = {{ const = … }}"
            );
            return Err(self.error(&[other], why));
        }
        match (word, table[word]) {
            ("const", value) => Ok(Node::Const(value.clone())),
            ("int", bounds) => range(bounds).filter(|(low, high)| low <= high).map_or_else(
                || Err(self.invalid(word, bounds, "[least, greatest], as in [0, 9]")),
                |(low, high)| Ok(Node::Int(low, high)),
            ),
            ("one-of", Value::List(choices)) if !choices.is_empty() => self.choices(choices),
            ("one-of", other) => Err(self.invalid(word, other, "a list of at least one value")),
            ("unique", Value::Bool(true)) => Ok(Node::Unique(None)),
            ("unique", Value::Str(prefix)) => Ok(Node::Unique(Some(prefix.clone()))),
            ("unique", other) => {
                Err(self.invalid(word, other, "true for integers, or a prefix for text"))
            }
            (_, name) => {
                let except = match table.get("except") {
                    None => Vec::new(),
                    Some(Value::List(values)) => values.clone(),
                    Some(other) => return Err(self.invalid("except", other, "a list of results")),
                };
                self.named(word, name.str().unwrap_or_default(), except).map(Node::Earlier)
            }
        }
    }

    /// Whether this word draws the value of the table, and is not the name of a field.
    fn is_word(&self, word: &str, table: &Table<'_>) -> bool {
        match (word, table.get(word)) {
            (_, None) => false,
            ("const", _) => true,
            ("from", Some(name)) => {
                let is_alone = table.keys().all(|key| ["from", "except"].contains(key));
                name.str().is_some() && is_alone || self.names_op(name)
            }
            (_, Some(value)) => value.map().is_none(),
        }
    }

    fn names_op(&self, name: &Value) -> bool {
        name.str().and_then(|name| name.split('.').next()).is_some_and(|op| self.ops.contains(&op))
    }

    /// Fails if a field looks like a misspelled word, which would be sent as a constant.
    fn reject_misspelling(&self, table: &Table<'_>) -> Result<(), ConfigError> {
        for (name, value) in table {
            let plain = name.to_lowercase().replace('_', "-");
            let is = |words: &[&str]| table.len() == 1 && similar(&plain, words).is_some();
            let word = if range(value).is_some() && is(&["int", "integer", "range"]) {
                "int"
            } else if value.list().is_some() && is(&["one-of", "choice"]) {
                "one-of"
            } else if **value == Value::Bool(true) && is(&["unique"]) {
                "unique"
            } else if self.names_op(value) && is(&["from"]) {
                "from"
            } else if self.names_op(value) && is(&["again"]) {
                "again"
            } else {
                continue;
            };
            let why = format!(
                "unknown field `{name}`; did you mean `{word}`? For a field called `{name}`, write \
                 {name} = {{ const = … }}"
            );
            return Err(self.error(&[name], why));
        }
        Ok(())
    }

    /// Warns of a table with the form of `{ unique = true }` or `{ int = [0, 9] }`, but another word.
    fn warn_of_constant(&mut self, table: &Table<'_>) {
        if let [(name, value)] = Vec::from_iter(table)[..]
            && (**value == Value::Bool(true) || range(value).is_some())
            && !self.at.iter().any(|it| it == "one-of")
        {
            let (value, words) = (json::to_string(value), WORDS[1..].join(", "));
            self.warnings.push(format!("has {{ {name} = {value} }}, which is sent as it is: only {words} and again draw values; \
                 if it is meant as a field, write {name} = {{ const = {value} }}"));
        }
    }

    fn choices(&mut self, choices: &[Value]) -> Result<Node, ConfigError> {
        let choice = |(i, choice): (usize, &Value)| {
            self.at.extend(["one-of".to_owned(), i.to_string()]);
            let node = self.node(choice, true);
            self.at.truncate(self.at.len() - 2);
            node
        };
        choices.iter().enumerate().map(choice).collect::<Result<_, _>>().map(Node::OneOf)
    }

    /// Adds the reference `word = "OPERATION.FIELD…"`.
    fn named(&mut self, word: &str, name: &str, except: Vec<Value>) -> Result<usize, ConfigError> {
        let mut names = name.split('.');
        let op = names.next().unwrap_or_default();
        if !self.ops.contains(&op) {
            return Err(self.error(&[word], no_such("operation", op, self.ops)));
        }
        let path: Vec<String> = names.map(str::to_owned).collect();
        if path.iter().any(String::is_empty) {
            return Err(self.invalid(word, &name.into(), "an operation or a field, as in hold.id"));
        }
        Ok(self.reference(word, op, path, except))
    }

    fn reference(&mut self, word: &str, op: &str, path: Vec<String>, except: Vec<Value>) -> usize {
        let is_result = word == "from";
        let source = Source { op: op.to_owned(), succeeded: is_result };
        let at = self.position(&[word]);
        self.references.push(Reference { source, is_result, path, except, at });
        self.references.len() - 1
    }

    fn position(&self, within: &[&str]) -> Vec<String> {
        self.at.iter().cloned().chain(within.iter().map(ToString::to_string)).collect()
    }

    fn error(&self, within: &[&str], why: String) -> ConfigError {
        ConfigError::new(why).within(&self.position(within))
    }

    fn invalid(&self, word: &str, got: &Value, want: &str) -> ConfigError {
        self.error(&[word], format!("{word} is {got}, but must be {want}"))
    }
}

fn is_name_start(c: char) -> bool {
    c.is_alphabetic() || c == '_'
}

fn range(bounds: &Value) -> Option<(i64, i64)> {
    let (low, high) = bounds.pair()?;
    low.int().zip(high.int())
}

/// A probability in millionths. Values have no fractions, so a test file passes 0.3 as text.
fn probability(given: &Value) -> Option<u64> {
    let share = match given {
        Value::Bool(true) => 0.5,
        Value::Bool(false) => 0.0,
        Value::Int(number) => *number as f64,
        Value::Str(text) => match text.strip_suffix('%') {
            Some(percent) => percent.trim().parse::<f64>().ok()? / 100.0,
            None => text.parse().ok()?,
        },
        _ => return None,
    };
    (0.0..=1.0).contains(&share).then(|| (share * MILLION as f64).round() as u64)
}

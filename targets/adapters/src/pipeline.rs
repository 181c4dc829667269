//! [`Pipeline`]: the meaning of a response, in conversions:
//! `json | at /kvs/0/value | base64 | int`.
//!
//! No crate parses this, because the conversions are danso's own notation: words and their
//! operands, separated by `|`.

mod expected;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use danso_vocab::codec::json;
use danso_vocab::words::brief;
use danso_vocab::{Name, Outcome, Value};

use self::expected::Expected;
use crate::config::similar;
use crate::template::{self, Template};

/// Conversions from a response to a result, each a `Step`. Each gets the result of the one before;
/// nil stays nil, except for `expect`, `require`, `or` and `header`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Pipeline(Vec<Step>);

#[derive(Clone, Debug, PartialEq, Eq)]
enum Step {
    Nil,
    Text,
    Int,
    Bool,
    Json,
    At(Pointer),
    /// The name that has the value of the header.
    Header(String),
    Base64,
    Split(String),
    Each(Box<Step>),
    Expect(Expected),
    Require(Pointer, Expected),
    AtLeast(Expected),
    Or(Expected),
}

/// The parts of a JSON pointer, which may contain names.
type Pointer = Vec<Template>;

/// The prefix of the names of response headers, as in `header:etag`.
pub(crate) const HEADER: &str = "header:";

/// Parses the operand of a step, which may contain names.
pub(crate) type Parse<'a> = &'a dyn Fn(&str) -> Result<Template, String>;
/// Returns the value of a name in an operand.
pub(crate) type Values<'a> = &'a dyn Fn(&str) -> Result<Value, String>;

/// The maximum number of `each` before a step. Responses are not nested more deeply.
const MAX_DEPTH: usize = 64;

/// The list of steps for error messages.
const STEP_HELP: &str = "nil (no result), text, int, bool, json (parse it), at /POINTER (a part of \
                     it; nil if absent), base64 (decode it), split SEPARATOR (text to a list), \
                     each STEP (of a list), \
                     expect VALUE (else the operation failed), require /POINTER VALUE (the same \
                     of a part, and the whole goes on), at-least NUMBER (else it failed), or VALUE (instead of nil), \
                     header NAME (of an HTTP response, in place of its body)";

const STEP_NAMES: &[&str] = &[
    "nil", "text", "int", "bool", "json", "at", "base64", "split", "each", "expect", "require",
    "at-least", "or", "header",
];

/// Why there is no result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ReadError {
    /// `expect` determines that nothing happened.
    Mismatch(Name),
    /// The response is invalid.
    BadResponse(String),
    /// It has this error in place of the selected part.
    Reported(String),
}

impl ReadError {
    /// The outcome of the operation.
    pub(crate) fn outcome(self) -> Outcome {
        match self {
            ReadError::Mismatch(why) => Outcome::Fail(why),
            ReadError::BadResponse(why) => Outcome::Info(format!("bad-response: {why}").into()),
            ReadError::Reported(error) => Outcome::Info(format!("error-reply: {error}").into()),
        }
    }
}

impl Pipeline {
    /// Parses the steps.
    ///
    /// # Errors
    /// If there is no such step: the known ones.
    pub(crate) fn parse(text: &str, operand: Parse<'_>) -> Result<Pipeline, String> {
        let steps = split_steps(text).into_iter().map(|text| step(text.trim(), operand, 0));
        steps.collect::<Result<_, _>>().map(Pipeline)
    }

    /// The result in a response.
    ///
    /// # Errors
    /// See [`ReadError`].
    pub(crate) fn read(&self, response: Value, values: Values<'_>) -> Result<Value, ReadError> {
        self.0.iter().try_fold(response, |value, step| step.apply(value, values))
    }
}

/// Splits at each `|` that is not part of a name with filters, such as `{old|base64}`.
fn split_steps(text: &str) -> Vec<&str> {
    let (mut steps, mut start, mut name_end) = (Vec::new(), 0, 0);
    for (at, sign) in text.match_indices(['|', '{']) {
        match sign {
            _ if at < name_end => {}
            "{" => name_end = at + 1 + template::name(&text[at..]).map_or(0, str::len),
            _ => {
                steps.push(&text[start..at]);
                start = at + 1;
            }
        }
    }
    steps.push(&text[start..]);
    steps
}

fn step(text: &str, operand: Parse<'_>, depth: usize) -> Result<Step, String> {
    let (word, arg) = text.split_once(char::is_whitespace).unwrap_or((text, ""));
    let arg = arg.trim();
    let plain = |step| {
        if arg.is_empty() { Ok(step) } else { Err(format!("`{word}` takes nothing after it")) }
    };
    match word {
        "nil" => plain(Step::Nil),
        "text" => plain(Step::Text),
        "int" => plain(Step::Int),
        "bool" => plain(Step::Bool),
        "json" => plain(Step::Json),
        "base64" => plain(Step::Base64),
        "at" => pointer(arg, operand).map(Step::At),
        "header" => header(arg, operand),
        "at-least" => match Expected::new(arg, operand)? {
            least if least.may_be_int() => Ok(Step::AtLeast(least)),
            _ => Err("`at-least` needs an integer".to_owned()),
        },
        "require" => {
            let both = arg.split_once(char::is_whitespace);
            let (path, wanted) = both.ok_or("`require` needs a pointer and a value")?;
            Ok(Step::Require(pointer(path, operand)?, Expected::new(wanted.trim(), operand)?))
        }
        "split" if !arg.is_empty() => Ok(Step::Split(arg.to_owned())),
        "split" => Ok(Step::Split(" ".to_owned())),
        "each" if depth == MAX_DEPTH => Err(format!("more than {MAX_DEPTH} `each` in a row")),
        "each" => Ok(Step::Each(Box::new(step(arg, operand, depth + 1)?))),
        "expect" => Expected::new(arg, operand).map(Step::Expect),
        "or" => Expected::new(arg, operand).map(Step::Or),
        _ => Err(match similar(word, STEP_NAMES) {
            Some(near) => format!("there is no conversion `{word}`; did you mean `{near}`?"),
            None => format!("there is no conversion `{word}`; there are: {STEP_HELP}"),
        }),
    }
}

fn header(name: &str, operand: Parse<'_>) -> Result<Step, String> {
    if name.is_empty() || !name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c)) {
        return Err("`header` needs the name of a header, as in header ETag".to_owned());
    }
    let name = format!("{HEADER}{name}");
    operand(&format!("{{{name}}}"))
        .map_err(|_| "`header` exists only in `ok` and `save` of the client http")?;
    Ok(Step::Header(name))
}

/// The names in `/kvs/0/value`.
fn pointer(text: &str, operand: Parse<'_>) -> Result<Pointer, String> {
    let unescape = |s: &str| s.replace("~1", "/").replace("~0", "~");
    match text.strip_prefix('/') {
        Some(path) => path.split('/').map(|part| operand(&unescape(part))).collect(),
        None => Err(format!("`{text}`: a pointer begins with a slash, as in at /kvs/0/value")),
    }
}

/// JSON, or else text. A word such as `3.10` or `12e34` stays as it is written.
fn literal(text: &str) -> Value {
    match json::from_str(text) {
        Ok(Value::Str(_)) if !text.trim_start().starts_with('"') => text.into(),
        Ok(Value::Int(_)) if text.contains(['.', 'e', 'E']) => text.into(),
        Ok(value) => value,
        Err(_) => text.into(),
    }
}

impl Step {
    fn apply(&self, value: Value, values: Values<'_>) -> Result<Value, ReadError> {
        match self {
            Step::Nil => return Ok(Value::Nil),
            Step::Header(name) => return values(name).map_err(ReadError::BadResponse),
            Step::Or(other) if value.is_nil() => return other.value(values),
            Step::Or(_) => return Ok(value),
            Step::Expect(expected) => return expected.check(&value, values).map(|()| value),
            Step::Require(path, expected) => {
                let part = follow(&value, path, values)?.unwrap_or(&Value::Nil);
                return expected.check(part, values).map(|()| value);
            }
            _ if value.is_nil() => return Ok(value),
            _ => {}
        }
        let protocol_error =
            |what: &str| ReadError::BadResponse(format!("{} is not {what}", short(&value)));
        let text = || value.str().ok_or_else(|| protocol_error("text"));
        Ok(match self {
            Step::Text => Value::Str(template::plain(&value)),
            Step::Int => match &value {
                Value::Int(_) => value,
                Value::Str(s) => {
                    Value::Int(s.trim().parse().map_err(|_| protocol_error("an integer"))?)
                }
                _ => return Err(protocol_error("an integer")),
            },
            Step::Bool => match &value {
                Value::Bool(_) => value,
                Value::Str(s) if s.trim() == "true" => Value::Bool(true),
                Value::Str(s) if s.trim() == "false" => Value::Bool(false),
                _ => return Err(protocol_error("a boolean")),
            },
            Step::Json => {
                danso_engine::target::answer::report_json(text()?.as_bytes());
                json::from_str(text()?)
                    .map_err(|error| protocol_error(&format!("JSON: {error}")))?
            }
            Step::At(path) => follow(&value, path, values)?.cloned().unwrap_or_default(),
            Step::Base64 => {
                let bytes =
                    STANDARD.decode(text()?.trim()).map_err(|_| protocol_error("base64"))?;
                Value::Str(String::from_utf8(bytes).map_err(|_| protocol_error("base64 of UTF-8"))?)
            }
            Step::Split(by) => match text()? {
                "" => Value::List(Vec::new()),
                text => Value::List(text.split(by.as_str()).map(literal).collect()),
            },
            Step::Each(step) => {
                let list = value.list().ok_or_else(|| protocol_error("a list"))?;
                let each = list.iter().map(|item| step.apply(item.clone(), values));
                Value::List(each.collect::<Result<_, _>>()?)
            }
            Step::AtLeast(least) => {
                least.check_at_least(
                    value.int().ok_or_else(|| protocol_error("an integer"))?,
                    values,
                )?;
                value
            }
            Step::Nil | Step::Header(_) | Step::Or(_) | Step::Expect(_) | Step::Require(..) => {
                value
            }
        })
    }
}

/// The part of a value that a pointer leads to. A missing part means nothing if the value reports an error.
fn follow<'a>(
    value: &'a Value,
    pointer: &Pointer,
    values: Values<'_>,
) -> Result<Option<&'a Value>, ReadError> {
    let path: Result<Vec<_>, _> = pointer.iter().map(|part| part.fill(None, values)).collect();
    let part = at(value, path.map_err(ReadError::BadResponse)?.iter().map(String::as_str));
    match reported_error(value) {
        Some(error) if part.is_none_or(Value::is_nil) => Err(ReadError::Reported(short(error))),
        _ => Ok(part),
    }
}

/// The error in a reply of GraphQL, JSON-RPC and the like, whose status says nothing.
fn reported_error(reply: &Value) -> Option<&Value> {
    ["error", "errors"].into_iter().filter_map(|name| reply.get(name)).find(|error| match error {
        Value::Nil | Value::Bool(false) | Value::Int(0) => false,
        Value::Str(text) => !text.is_empty(),
        Value::List(list) => !list.is_empty(),
        Value::Map(map) => !map.is_empty(),
        _ => true,
    })
}

/// The part of a value that these keys of maps and indices of lists lead to.
pub(crate) fn at<'a, 'p>(
    value: &'a Value,
    mut path: impl Iterator<Item = &'p str>,
) -> Option<&'a Value> {
    path.try_fold(value, |value, name| match value {
        Value::Map(map) => map.get(name),
        Value::List(list) => list.get(name.parse::<usize>().ok()?),
        _ => None,
    })
}

/// The beginning of a value from an untrusted source.
pub(crate) fn short(value: &Value) -> String {
    format!("`{}`", brief(template::plain(value), 60))
}

#[cfg(test)]
mod tests;

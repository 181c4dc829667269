//! [`Field`]: where a row or a state has a value, and the values that services write there.

use std::borrow::Cow;
use std::fmt;

use danso_vocab::Value;
use danso_vocab::codec::json;

/// A JSON pointer (RFC 6901), or the plain name of a field.
#[derive(Clone, Debug)]
pub(crate) struct Field {
    text: String,
    path: Vec<String>,
    /// Its position in a row that is a list, if it is a name.
    position: Option<usize>,
    /// Whether the user named it.
    is_declared: bool,
}

impl Field {
    pub(crate) fn new(text: &str) -> Field {
        let unescaped = |part: &str| part.replace("~1", "/").replace("~0", "~");
        let path = match text.strip_prefix('/') {
            _ if matches!(text, "" | "/") => Vec::new(),
            Some(pointer) => pointer.split('/').map(unescaped).collect(),
            None => vec![text.to_owned()],
        };
        Field { text: text.to_owned(), path, position: None, is_declared: true }
    }

    /// The field of a key that is not given.
    pub(super) fn default_for(key: &str) -> Field {
        Field { is_declared: false, ..Field::new(&format!("/{key}")) }
    }

    pub(crate) fn is_declared(&self) -> bool {
        self.is_declared
    }

    /// Whether it is a position, such as `/1`.
    pub(crate) fn is_position(&self) -> bool {
        self.path.first().is_some_and(|part| part.parse::<usize>().is_ok())
    }

    /// Whether both are spellings of one field.
    pub(crate) fn is(&self, other: &Field) -> bool {
        self.path.join(".").eq_ignore_ascii_case(&other.path.join("."))
    }

    /// Whether the column with this heading has it.
    pub(crate) fn is_in_column(&self, heading: &str) -> bool {
        !self.is_position() && self.path.first().is_some_and(|it| it.eq_ignore_ascii_case(heading))
    }

    /// This field, which rows without names have at this position.
    pub(super) fn or_at(self, position: usize) -> Field {
        Field { position: Some(position), ..self }
    }

    /// Its value, unless that is missing, nil or empty text.
    pub(crate) fn get<'v>(&self, row: &'v Value) -> Option<&'v Value> {
        let mut value = row;
        for (depth, part) in self.path.iter().enumerate() {
            value = match value {
                Value::List(cells) => {
                    cells.get(part.parse().ok().or(self.position.filter(|_| depth == 0))?)?
                }
                _ => entry(value, part)?,
            };
        }
        Some(value).filter(|value| !value.is_nil() && value.str() != Some(""))
    }

    /// Its value as text.
    pub(crate) fn text<'v>(&self, row: &'v Value) -> Option<Cow<'v, str>> {
        scalar(self.get(row)?)
    }

    /// The attribute of a span that it names: `/attributes/trip.id` and `/trip/id` are `trip.id`.
    pub(crate) fn as_attribute(&self) -> Field {
        let skipped = usize::from(self.path.len() > 1 && self.path[0] == "attributes");
        Field { path: vec![self.path[skipped..].join(".")], ..self.clone() }
    }

    /// Its name, without the notation of pointers.
    pub(crate) fn name(&self) -> String {
        self.path.join("/")
    }
}

/// The entry with this name; or else with it in another letter case, or at a path such as `data.step`.
fn entry<'v>(value: &'v Value, name: &str) -> Option<&'v Value> {
    let map = value.map()?;
    let in_any_case = || Some(map.iter().find(|(key, _)| key.eq_ignore_ascii_case(name))?.1);
    map.get(name).or_else(in_any_case).or_else(|| {
        let (outer, inner) = name.split_once('.')?;
        entry(entry(value, outer)?, inner)
    })
}

impl fmt::Display for Field {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.text)
    }
}

/// Text, a number or a truth value as text: CSV does not distinguish them.
pub(crate) fn scalar(value: &Value) -> Option<Cow<'_, str>> {
    match value {
        Value::Str(text) => Some(text.trim().into()),
        Value::Int(number) => Some(number.to_string().into()),
        Value::Bool(flag) => Some(flag.to_string().into()),
        Value::Nil | Value::List(_) | Value::Map(_) => None,
    }
}

/// A single result without its packaging: the list of a query with one row, or JSON as text.
pub(crate) fn unwrapped(mut result: &Value) -> Cow<'_, Value> {
    while let Some([only]) = result.list() {
        result = only;
    }
    let text = result.str().filter(|text| text.trim_start().starts_with(['{', '"']));
    text.and_then(|text| json::from_str(text).ok()).map_or(Cow::Borrowed(result), Cow::Owned)
}

/// A number in billionths, and the number of its decimals. Its whole part has at most 64 bits.
pub(crate) fn decimal(value: &Value) -> Option<(i128, usize)> {
    const BILLION: i128 = 1_000_000_000;
    let text = match value {
        Value::Int(number) => return Some((i128::from(*number) * BILLION, 0)),
        Value::Str(text) if text.contains(['e', 'E']) => {
            scalar(&json::number(text.trim())?)?.into_owned().into()
        }
        _ => scalar(value)?,
    };
    let (sign, digits) = text.strip_prefix('-').map_or((1, &*text), |digits| (-1, digits));
    let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
    let decimals = fraction.bytes().map(|byte| byte.is_ascii_digit().then(|| byte - b'0'));
    let (mut billionths, mut unit) = (i128::from(whole.parse::<u64>().ok()?) * BILLION, BILLION);
    for digit in decimals {
        unit /= 10;
        billionths += i128::from(digit?) * unit;
    }
    Some((sign * billionths, fraction.len()))
}

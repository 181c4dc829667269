//! Descriptions of operations that read a value no operation had written, on all kinds of objects.

use danso_checkers_common::index::Row;
use danso_vocab::codec::json;
use danso_vocab::{Op, Value};

use super::super::object::{Item, Object};
use super::super::unwritten::{Unwritten, Wording};
use super::RecordedObject;
use super::pattern::Pattern;
use super::words::{answered, before, who, whose};

/// The pattern of an operation that read a value no operation had written.
pub(super) fn unwritten(
    whole: &RecordedObject<'_, '_>,
    object: &Object<'_>,
    found: &Unwritten,
    wording: &Wording,
) -> Pattern {
    let Unwritten { item: x, value: v, later } = found;
    let did = format!("{} {}", who(object, x), answered(object, x));
    let wrote = wording.wrote;
    let (name, because, more) = match (later, whole.aborted(v, object.op(x))) {
        (Some(later), _) => {
            let (whose, before) = (whose(object, later), before(object, x, later));
            let write = wording.write;
            let because = format!(
                "{did}, although it had ended {before} {whose} began, the first to {write} {v}"
            );
            (wording.future, because, Some(later.row))
        }
        (None, Some(failed)) => {
            let (process, f, id) = (failed.process(), failed.f(), failed.id());
            let because = format!(
                "{did}, but no successful operation {wrote} {v}: {process}'s {f} ({id}) failed"
            );
            ("aborted-read", because, Some(Row::from(failed)))
        }
        (None, None) => {
            let alike = object.values.iter().any(|other| alike(other, v));
            let types = if alike { " (text and numbers are different values)" } else { "" };
            (wording.thin_air, format!("{did}, but no operation {wrote} {v}{types}"), None)
        }
    };
    let rows = std::iter::once(x.row).chain(more).collect();
    let hint = initial(object, x, (wording.initial)(v, object.op(x).ret().as_deref()));
    let value =
        if v.list().is_some() || v.map().is_some() { "this".to_owned() } else { v.to_string() };
    let label = Some(match name {
        "aborted-read" => format!("only a failed operation {wrote} {value}"),
        _ => format!("no operation {wrote} {value} before"),
    });
    Pattern { hint, label, ..Pattern::new(name, rows, Some(because)) }
}

/// Suggests a check with this initial value, if the object can have had it: only identical
/// operations had completed before `x` began.
fn initial(object: &Object<'_>, x: &Item, value: Option<&Value>) -> Option<String> {
    let read = object.op(x);
    let same = |op: Op<'_>| {
        let kind = |op: Op<'_>| (op.f_id(), op.arg_id(), op.ret_id());
        kind(op) == kind(read)
    };
    let earlier = |op: &Op<'_>| op.key_id() == read.key_id() && op.res_rank() < read.inv_rank();
    let first = match object.partial {
        true => object.items.iter().all(|item| item.class == x.class || item.res > x.inv),
        false => object.history.ops().filter(earlier).all(|op| !op.is_ok() || same(op)),
    };
    let value = value.filter(|_| first)?;
    let json = json::to_string(value);
    let plain = json.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '-');
    let word = if plain { json } else { format!("'{}'", json.replace('\'', r"'\''")) };
    Some(format!("if {value} was there before the first operation, check with `--initial {word}`"))
}

/// Whether two different values look the same as text: the number 3 and the text "3".
fn alike(a: &Value, b: &Value) -> bool {
    let text = |value: &Value| match value {
        Value::Str(text) => text.clone(),
        other => other.to_string(),
    };
    a != b && text(a) == text(b)
}

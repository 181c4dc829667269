//! Parses the rows and marks among the lines of `explain`. Each has fields of the form `name: value`,
//! separated by ` | `, and a `|` within a value is doubled.

use danso_vocab::evidence::{CallRow, FieldRow, Mark, RowKind, RowResult, SagaRow};
use danso_vocab::{FaultId, OpId, Time};

fn fields(line: &str) -> impl Iterator<Item = String> {
    line.split(" | ").map(|field| field.replace("||", "|"))
}

pub(super) fn mark(line: &str) -> Option<Mark> {
    let mut fields = fields(line.strip_prefix("mark: ")?);
    let kind = fields.next()?;
    let op = OpId(fields.next()?.strip_prefix("op: ")?.parse().ok()?);
    let label = match fields.next() {
        Some(field) => field.strip_prefix("label: ")?.to_owned(),
        None => String::new(),
    };
    match kind.as_str() {
        "right" => Some(Mark::right(op, label)),
        "wrong" => Some(Mark::wrong(op, label)),
        "related" => Some(Mark::related(op, label)),
        _ => None,
    }
}

pub(super) fn saga(line: &str) -> Option<SagaRow> {
    let mut fields = fields(line.strip_prefix("step: ")?);
    let step = fields.next()?;
    let result = match fields.next()?.strip_prefix("result: ")? {
        "done" => RowResult::Done,
        "failed" => RowResult::Failed,
        "refused" => RowResult::Refused,
        "no effect" => RowResult::NoEffect,
        "missing" => RowResult::Missing,
        "requested" => RowResult::Requested,
        "reported" => RowResult::Reported,
        "confirmed" => RowResult::Confirmed,
        _ => return None,
    };
    let mut row = SagaRow::new("", &step, result);
    for field in fields {
        match field.split_once(": ")? {
            ("service", text) => row.service = text.to_owned(),
            ("amounts", text) => row.amounts = text.to_owned(),
            ("time", text) => row.time = text.to_owned(),
            ("place", text) => row.place = text.to_owned(),
            ("problem", text) => row.problem = text.to_owned(),
            ("op", id) => row.op = Some(OpId(id.parse().ok()?)),
            _ => return None,
        }
    }
    Some(row)
}

pub(super) fn call(line: &str) -> Option<CallRow> {
    let mut fields = fields(line.strip_prefix("call: ")?);
    let text = fields.next()?;
    let kind = match fields.next()?.strip_prefix("kind: ")? {
        "request" => RowKind::Request,
        "reply" => RowKind::Reply,
        "event" => RowKind::Event,
        _ => return None,
    };
    let mut row = CallRow::new(kind, Time::ZERO, &text);
    for field in fields {
        match field.split_once(": ")? {
            ("ns", time) => row.time = Time(time.parse().ok()?),
            ("from", text) => row.from = text.to_owned(),
            ("to", text) => row.to = text.to_owned(),
            ("lost", _) => row.is_lost = true,
            ("op", id) => row.op = Some(OpId(id.parse().ok()?)),
            ("guess", _) => row.is_guess = true,
            ("fault", id) => row.fault = Some(FaultId(id.parse().ok()?)),
            ("remark", text) => row.remark = text.to_owned(),
            _ => return None,
        }
    }
    Some(row)
}

pub(super) fn field(line: &str) -> Option<FieldRow> {
    let mut fields = fields(line.strip_prefix("field: ")?);
    let field = fields.next()?;
    let [first, second, observed] = ["A then B: ", "B then A: ", "observed: "]
        .map(|title| Some(fields.next()?.strip_prefix(title)?.to_owned()));
    let alone = fields
        .next()
        .and_then(|it| Some(<[&str; 2]>::from(it.split_once(": ")?).map(str::to_owned)));
    Some(FieldRow { field, values: [first?, second?, observed?], alone })
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXTS: [&str; 8] = ["", "a", " ", "|", "a |", "| a", "x | problem: y", "||\n: "];

    #[test]
    fn any_text_is_read_back() {
        for text in TEXTS {
            let (place, op) = (text.to_owned(), Some(OpId(7)));
            let row = SagaRow { place, op, ..SagaRow::new(text, text, RowResult::NoEffect) };
            assert_eq!(saga(&row.to_string()), Some(row));
            for labelled in [Mark::right, Mark::wrong, Mark::related].map(|new| new(OpId(7), text))
            {
                assert_eq!(mark(&labelled.to_string()), Some(labelled));
            }
        }
        let plain = CallRow::new(RowKind::Reply, Time(7), "SELECT a | b || c");
        let (op, fault, from) = (Some(OpId(3)), Some(FaultId(0)), "app".to_owned());
        let full = CallRow { op, fault, from, is_lost: true, is_guess: true, ..plain.clone() };
        for row in [plain, full] {
            assert_eq!(call(&row.to_string()), Some(row));
        }
        let (values, alone) = (["1", "|", "3"], ["A alone", "4"]);
        let (values, alone) = (values.map(str::to_owned), Some(alone.map(str::to_owned)));
        let row = FieldRow { field: "a | b".to_owned(), values, alone };
        assert_eq!(field(&row.to_string()), Some(row));
    }

    #[test]
    fn other_lines_are_no_rows() {
        for line in ["step: 3", "step: 3 | result: 4", "call: failed", "a line"] {
            assert_eq!((saga(line), call(line)), (None, None));
        }
    }
}

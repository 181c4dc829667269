//! Compensations without their steps.

use danso_vocab::{Finding, Value};

use super::attempts::check_attempts;
use super::{Recorder, check_file, expect, row, table};
use crate::{Attempt, SagaTable};

fn order(keys: &str) -> SagaTable {
    table(&format!(
        r#"{keys}
        shared-clock = true
        steps = [{{ do = "reserve", undo = "release" }}, {{ do = "charge", undo = "refund" }}]
        conserved = [{{ name = "money", take = ["charge"], amount = "amount" }}]"#
    ))
}

fn with(row: Value, field: &str, value: impl Into<Value>) -> Value {
    let mut fields = row.map().unwrap().clone();
    fields.insert(field.to_owned(), value.into());
    Value::Map(fields)
}

fn rows(saga: &str, from: i64, steps: &str, amount: i64) -> Vec<Value> {
    super::rows(saga, from, steps).into_iter().map(|row| with(row, "amount", amount)).collect()
}

fn file(keys: &str, steps: &str, amount: i64) -> Finding {
    let rows = [rows("s", 3, steps, amount), rows("z", 100, "reserve charge committed", 1)];
    check_file(order(keys), &rows.concat(), false)
}

#[test]
fn a_refund_needs_its_charge_if_rows_are_effects() {
    for (keys, amount, result, reason) in [
        (
            "rows = 'effects'",
            0,
            "orphan-compensation",
            "refund took effect, but its charge never did",
        ),
        ("rows = 'requests'", 5, "valid", "1 aborted"),
        (
            "",
            5,
            "unknown",
            r#"rows = "effects" in [saga] if a row records a real effect, or rows = "requests""#,
        ),
        (
            "",
            0,
            "unchecked orphan-compensations",
            r#"1 compensation had no step: set rows = "effects""#,
        ),
    ] {
        let keys = format!("{keys}\nexport = 'complete'");
        expect(&file(&keys, "reserve refund release aborted", amount), result, reason);
        let all =
            [rows("s", 3, "reserve refund release", amount), rows("z", 9, "reserve charge", 1)];
        let mut run = Recorder::new(order(&keys));
        run.start("s", "aborted").start("z", "committed").closing();
        expect(&run.effects(all.concat()).effects(all.concat()).finding(), result, reason);
    }
}

#[test]
fn a_step_that_may_have_happened_is_not_missing() {
    for (keys, after_attempt) in [("rows = 'effects'", "unknown"), ("", "valid")] {
        let window = format!("{keys}\nexport = 'window'");
        expect(&file(&window, "refund release aborted", 5), "valid", "");
        let attempts = [Attempt::Done, Attempt::Failed, Attempt::Done, Attempt::Done];
        let attempts = rows("s", 3, "reserve charge refund release", 5).into_iter().zip(attempts);
        let finding = check_attempts(&order(keys), "aborted", &Vec::from_iter(attempts), None);
        expect(&finding, after_attempt, "");
    }
}

#[test]
fn each_item_needs_its_own_step() {
    let steps = "export = 'complete'\nsteps = [{ do = 'reserve', undo = 'release', item = 'sku' }]";
    let items = [("reserve", "a"), ("release", "a"), ("release", "b"), ("aborted", "")];
    let rows = (3..).zip(items).map(|(at, (step, sku))| with(row("s", step, at), "sku", sku));
    let rows = Vec::from_iter(rows);
    let check = |keys: &str| check_file(table(&format!("{keys}\n{steps}")), &rows, false);
    expect(&check("rows = 'effects'"), "orphan-compensation", "(item b)");
    expect(&check(""), "unchecked orphan-compensations", "1 compensation had no step");
}

//! Mistakes in tables, and the table of the bundled saga.

use std::time::Duration;

use crate::{Definition, SagaTable};

#[test]
fn a_mistake_is_named_with_its_place() {
    let one = r#"steps = [{ do = "a" }]"#;
    let many: String = (0..33).map(|i| format!("[[saga.steps]]\ndo = \"s{i}\"\n")).collect();
    for (keys, message) in [
        ("", "saga.steps: missing"),
        (&many, "there are 33 steps; a saga has at most 32"),
        (r#"steps = [{ undo = "a" }]"#, "saga.steps.0: missing field `do`"),
        (r#"steps = [{ do = "a", servise = "x" }]"#, "did you mean `service`?"),
        (r#"steps = [{ do = "a" }, { do = "b", undo = "a" }]"#, "steps.1.undo: `a` is used twice"),
        (r#"steps = [{ do = "a", after = ["b"] }, { do = "b" }]"#, "no earlier step `b`"),
        (r#"steps = [{ do = "a", undo = "b", kind = "pivot" }]"#, "a pivot is never compensated"),
        (
            r#"steps = [{ do = "a", kind = "pivot" }, { do = "b", kind = "compensatable" }]"#,
            "after `a`",
        ),
        (
            &format!("{one}\noutcomes.ok = \"done\""),
            "saga.outcomes.ok: unknown variant `done`, expected one of `committed`",
        ),
        (
            &format!("{one}\nmax-skew = 5"),
            "saga.max-skew: invalid type: integer `5`, expected a duration",
        ),
        (
            &format!("{one}\nconserved = [{{ name = \"x\", take = [\"b\"] }}]"),
            "take.0: there is no step",
        ),
        (
            &format!("{one}\nconserved = [{{ name = \"x\", take = [\"a\"], free = \"f\" }}]"),
            "needs `initial`",
        ),
    ] {
        let error = SagaTable::from_toml(&format!("[saga]\n{keys}")).unwrap_err().to_string();
        assert!(error.contains(message), "{error}");
    }
}

#[test]
fn the_bundled_saga_comes_from_its_table() {
    let steps = Definition::orders(Duration::ZERO).steps;
    let described = steps.iter().map(|step| {
        let it = step.ledger.as_ref().unwrap();
        let (names, amounts) = ([&step.name, &step.undo, &step.service], (&it.object, &it.measure));
        format!(
            "{names:?} {:?} {:?} {amounts:?} {:?} {:?}",
            step.after, step.kind, it.free, it.held
        )
    });
    assert_eq!(
        described.map(|line| line.replace('"', "")).collect::<Vec<_>>(),
        [
            "[reserve, release, inventory] [] Compensatable (Some(item), Some(quantity)) \
             Some([initial, stock]) [(reserved, false), (sold, false)]",
            "[charge, refund, payment] [0] Compensatable (Some(customer), Some(amount)) \
             Some([initial, accounts]) [(charged, false), (refunded, true)]",
            "[arrange, cancel, shipping] [1] Compensatable (None, None) None [(shipments, false)]",
        ]
    );
}

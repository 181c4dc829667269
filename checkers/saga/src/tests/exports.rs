//! Rows as applications export them: statuses, unreadable cells, and ids in several spellings.

use danso_import::history::Decoded;
use danso_vocab::{Finding, Stop};

use super::{EPOCH, Recorder, expect, finish, table, value};
use crate::{RecordedEffects, SagaTable};

const STEPS: &str = r#"steps = [{ do = "hold", undo = "free" }, { do = "pay", undo = "repay" }]"#;

fn read(table: SagaTable, text: &str) -> Result<Finding, String> {
    let mut recorded = RecordedEffects::new(table);
    recorded.begin_file("f");
    let mut input = Decoded::open(text.as_bytes(), &Stop::new()).unwrap();
    let end = input.read_rows(&mut recorded).map_err(|error| error.to_string())?;
    recorded.end_file(end.is_document, end.torn).map_err(|(_, why)| why)?;
    Ok(finish(recorded))
}

fn with(effect: &str) -> SagaTable {
    table(&format!("export = \"complete\"\neffect = {{ {effect} }}\n{STEPS}"))
}

fn check(effect: &str, text: &str) -> Finding {
    read(with(effect), text).unwrap()
}

/// Rows a second apart, after a saga that commits. A step that ends with `!` has the second value.
fn export(column: &str, values: [&str; 2], steps: &str) -> String {
    let first = ["hold", "pay", "committed"].map(|step| ("a", step));
    let rows = (EPOCH..).zip(first.into_iter().chain(steps.split(' ').map(|step| ("s", step))));
    let header = if column.is_empty() { String::new() } else { format!("saga|step|at|{column}\n") };
    rows.fold(header, |text, (at, (saga, step))| {
        let value = values[usize::from(step.ends_with('!'))];
        format!("{text}{saga}|{}|{at}|{value}\n", step.trim_end_matches('!'))
    })
}

/// The first setting that an `unknown` proposes after these words.
#[track_caller]
fn proposed(finding: &Finding, words: &str) -> String {
    expect(finding, "unknown", &format!("{words} `"));
    finding.reason.split_once(&format!("{words} `")).unwrap().1.split('`').next().unwrap().into()
}

#[test]
fn the_proposed_settings_decide_failed_attempts() {
    for (column, values, is_refusal) in [
        ("status", ["SUCCEEDED", "FAILED"], false),
        ("Step State", ["done", "Declined"], true),
        ("status", ["S", "X"], false),
        ("status", ["OK", ""], false),
        ("outcome", ["success", "timeout"], false),
        ("http_status", ["200.0", "409.0"], true),
        ("code", ["201", "503"], false),
        ("grpc_code", ["0", "9"], true),
        ("exit_code", ["0", "1"], false),
        ("is_ok", ["t", "f"], false),
        ("worked", ["1", "0"], false),
        ("error", ["NULL", "no seats"], false),
        ("completed_at", ["2026-03-02 09:00:00", ""], false),
        ("detail", ["", "connection refused"], false),
        ("data", [r#"{"reply":{"status":200}}"#, r#"{"reply":{"status":500}}"#], false),
        ("data", ["{}", r#"{"error":{"type":7}}"#], false),
        ("", ["ok", "rejected"], true),
    ] {
        let text = export(column, values, "hold free! aborted");
        let mut effect = proposed(&check("", &text), "; set");
        let verdict = if values[1] == "timeout" { "unknown" } else { "valid" };
        expect(&check(&effect, &export(column, values, "hold pay! free aborted")), verdict, "");
        if verdict == "unknown" {
            assert!(!check(&effect, &text).reason.contains("refused"), "must not be a refusal");
            continue;
        }
        if !is_refusal {
            effect = format!("{effect}, {}", proposed(&check(&effect, &text), "take effect, set"));
        }
        expect(&check(&effect, &text), "missing-compensation", "");
        expect(&check(&proposed(&check("", &text), "else set"), &text), "valid", "");
    }
    expect(&check("", &export("status", ["FAILED"; 2], "hold pay")), "unknown", "2 sagas");
}

#[test]
fn harmless_fields_are_only_named() {
    for (column, values) in [
        ("host", ["web-1", "error-2"]),
        ("is_vip", ["true", "true"]),
        ("attempt", ["1", "0"]),
        ("amount", ["200", "500"]),
        ("state", ["OK", "CA"]),
        ("code", ["JFK", "LHR"]),
        ("status", ["200", "204"]),
        ("error", ["", "0"]),
        ("title", ["Socks", "Running shoes"]),
        ("fare", ["basic", "refundable"]),
    ] {
        let finding = check("", &export(column, values, "hold! free aborted"));
        expect(&finding, "valid", &format!("ignored the field `{column}`"));
    }
}

#[test]
fn a_field_may_mark_compensations() {
    for (column, values) in [
        ("action", ["execute", "compensate"]),
        ("is_compensation", ["0", "1"]),
        ("status", ["COMPLETED", "COMPENSATED"]),
    ] {
        let text = |steps| export(column, values, steps);
        let undo = proposed(&check("", &text("hold hold! aborted")), "; set");
        expect(&check(&undo, &text("hold pay pay! hold! aborted")), "valid", "2 compensations");
        expect(&check(&undo, &text("hold pay hold! pay! aborted")), "wrong-compensation-order", "");
        let both = proposed(&check("", &text("hold! pay! aborted")), "; set");
        for steps in ["hold! pay! aborted", "pay! hold! aborted", "hold pay pay! hold! aborted"] {
            expect(&check(&both, &text(steps)), "valid", "2 compensations");
        }
        expect(&check(&both, &text("hold pay! aborted")), "missing-compensation", "");
        let unnamed = format!("export = 'complete'\neffect.{undo}\nsteps = [{{ do = 'hold' }}]");
        let finding = read(table(&unnamed), &text("hold aborted")).unwrap();
        expect(&finding, "missing-compensation", "undo_hold");
    }
}

#[test]
fn the_status_of_a_saga_is_not_that_of_its_steps() {
    let text = |steps| export("saga_status", ["DONE", "FAILED"], steps);
    expect(&check("", &text("hold! free!")), "valid", "ignored the field `saga_status`");
    let finding = check("", &text("hold! pay!"));
    let [effect, outcomes] = ["set", "add"].map(|word| proposed(&finding, word));
    let keys =
        format!("export = 'complete'\neffect.{effect}\noutcomes = {{ {outcomes} }}\n{STEPS}");
    expect(&read(table(&keys), &text("hold! pay!")).unwrap(), "missing-compensation", "");
}

#[test]
fn a_bad_time_affects_only_its_saga() {
    for bad in ["N/A", "0", "-1", "1970-01-01 00:00:00", "0001-01-01T00:00:00Z", "1.7E+09"] {
        let text = |steps| export("x", [""; 2], steps).replace(&(EPOCH + 1).to_string(), bad);
        expect(&check("", &text("hold pay")), "unknown", &format!("`{bad}` (f:3)"));
        expect(&check("", &text("pay hold")), "wrong-step-order", "(in all 1 ");
        expect(&check("ignore = 'at'", &text("hold pay")), "valid", "");
    }
}

#[test]
fn evidence_that_was_not_read_is_never_valid() {
    let text = export("x", [""; 2], "hold pay");
    expect(&check("at = 'time'", &text), "unknown", "set `at = \"at\"`");
    expect(&check("id = 'event'", &text), "unknown", "no row has the field `event`");
    expect(&check("", &format!("{text}s|ABORTED\n")), "unknown", "`ABORTED = \"aborted\"`");
    expect(&check("", &format!("{text}s|Pay\n")), "unknown", "resembles the step");
    let renamed = |steps| export("x", [""; 2], steps).replace("|at|", "|created_at|");
    expect(&check("", &renamed("hold pay")), "valid", "ignored the field `created_at`");
    let at = proposed(&check("", &renamed("pay hold")), "; set");
    expect(&check(&at, &renamed("pay hold")), "wrong-step-order", "");
    expect(&check("", &format!("{text}s|||pay\n")), "unknown", "is not in `/step`");
    expect(&check("", &format!("{text}z|free||{EPOCH}\n")), "unknown", "have a date in `x`");
    let days = |unit: &str| {
        let text = "s,hold,46103.375\nz,hold,46103.5\nz,pay,46103.625\n";
        read(table(&format!("{unit}\nrecovery = '1m'\n{STEPS}")), text).unwrap()
    };
    expect(&days(&format!("effect.{}", proposed(&days(""), "set"))), "incomplete-saga", "");
    let money = "[[saga.conserved]]\nname = 'm'\ntake = 'hold'\ngive = 'pay'\namount = 'sum'";
    for (amount, result) in [
        ("-$1,200.50", "valid"),
        ("1.200,50 €", "valid"),
        ("1,100.50", "conservation-violated"),
        ("1,200", "unknown"),
        ("#VALUE!", "unknown"),
    ] {
        let text = export("Sum", ["1200.5", amount], "hold pay!");
        expect(&read(table(&format!("{STEPS}\n{money}")), &text).unwrap(), result, "");
    }
}

#[test]
fn ids_may_be_spelled_in_several_ways() {
    let uuid = "0b1c9e52-7ad4-4f60-9c1e-5d2a8b7f04aa";
    let two = |a: &str, b: &str| read(with(""), &format!("{a},hold\n{b},pay\n"));
    expect(&two(uuid, &uuid.to_uppercase()).unwrap(), "valid", "1 saga committed");
    expect(&two("7", "7.0").unwrap(), "valid", "1 saga committed");
    expect(&two("12e45", "12e45").unwrap(), "valid", "");
    expect(&two("007", "7").unwrap(), "unknown", "may be one id");
    expect(&check("", "aB,hold\naB,pay\nAb,hold\nAb,pay\n"), "valid", "2 sagas");
    assert!(two("1", "1.5E+18").unwrap_err().starts_with("line 2"));
}

#[test]
fn files_and_runs_read_the_same_documents() {
    let rows = r#"[{"saga": "s", "step": "hold", "ok": 1}, {"saga": "s", "step": "pay", "ok": 0}]"#;
    for text in [
        rows,
        &format!(r#"{{"count": 2, "data": {{"rows": {rows}}}}}"#),
        &format!(r#"[{{"results": {rows}}}]"#),
        r#"{"saga": "s", "steps": [{"step": "hold", "ok": 1}, {"step": "pay", "ok": 0}]}"#,
        r#"{"saga": {"0": "s", "1": "s"}, "step": {"0": "hold", "1": "pay"}, "ok": {"0": 1, "1": 0}}"#,
        r#"{"0": {"saga": "s", "step": "hold", "ok": 1}, "1": {"saga": "s", "step": "pay", "ok": 0}}"#,
        r#"{"columns": ["saga", "step", "ok"], "data": [["s", "hold", 1], ["s", "pay", 0]]}"#,
    ] {
        let run = |effect| {
            Recorder::new(with(effect))
                .start("s", "committed")
                .closing()
                .effects(value(text))
                .finding()
        };
        for finding in [check("", text), run("")] {
            assert_eq!(proposed(&finding, "; set"), "done = { ok = \"1\" }", "{text}");
        }
        expect(&run("refused = { ok = false }"), "lost-step", "");
    }
}

#[test]
fn a_refused_commit_is_not_an_outcome() {
    let effect = r#"done = { status = "OK" }, refused = { status = "NO" }"#;
    for (status, steps, verdict, reason) in [
        ("NO", "hold committed! free aborted", "valid", "ignored 1 refused outcome"),
        ("NO", "hold pay committed aborted!", "valid", "ignored 1 refused outcome"),
        ("NO", "hold aborted!", "missing-compensation", ""),
        ("TIMEOUT", "hold committed! free aborted", "unknown", "both outcomes"),
        ("TIMEOUT", "hold pay committed!", "valid", "2 sagas committed"),
    ] {
        expect(&check(effect, &export("status", ["OK", status], steps)), verdict, reason);
    }
}

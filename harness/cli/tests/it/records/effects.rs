//! `danso check --saga`: files of effects as users save them.

use std::path::Path;

use serde_json::Value;

use crate::harness::{Ran, danso, project, shell};

fn example(name: &str) -> String {
    std::fs::read_to_string(project().join("docs/examples/effects").join(name)).unwrap()
}

/// Checks these files, which are written to `dir`, against the trip.
fn check(dir: &Path, files: &[(&str, &[u8])], options: &[&str]) -> Ran {
    let whole_test =
        format!("faults = \"kill\"\n{}\n[client]\nkind = \"http\"\n", example("trip.toml"));
    std::fs::write(dir.join("trip.toml"), whole_test).unwrap();
    let mut args = vec!["check", "--saga", "trip.toml"];
    for (name, bytes) in files {
        std::fs::write(dir.join(name), bytes).unwrap();
        args.push(name);
    }
    danso(dir, &[&args, options].concat())
}

fn json_rows(csv: &str) -> Vec<String> {
    let row = |line: &str| {
        let cells: Vec<&str> = line.split(',').collect();
        serde_json::json!({ "trip": cells[0], "step": cells[1], "at": cells[2], "note": "}\"" })
    };
    csv.lines().skip(1).map(|line| row(line).to_string()).collect()
}

#[test]
fn every_way_to_save_the_rows_gives_the_same_anomaly() {
    let (dir, csv) = (tempfile::tempdir().unwrap(), example("steps.csv"));
    let excel = csv.replace(',', ";").replace('\n', "\r\n").replace("trip;step", "Trip;\"Step\"");
    let utf16 = format!("\u{feff}{}", csv.replace(',', "\t"));
    let forms: [Vec<u8>; 6] = [
        csv.trim_end().into(),
        format!("\u{feff}Export of trips\r\n\r\n{excel}").into(),
        utf16.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        json_rows(&csv).join("\n").into(),
        format!("[\n  {}\n]\n", json_rows(&csv).join(",\n  ")).into(),
        csv.replace("t2,cancel_hotel", "trip,step,at\nt2,cancel_hotel").into(),
    ];
    let sentence = "saga t2: cancel_flight came 120 ms before cancel_hotel";
    for form in &forms {
        check(dir.path(), &[("steps", form)], &[]).exits(1).says(sentence);
    }
    shell(dir.path(), "gzip steps").exits(0);
    let ran = check(dir.path(), &[], &["steps.gz", "--json", "--report", "report.html"]);
    let results: Value = serde_json::from_str(&ran.exits(1).out).unwrap();
    assert_eq!(results["checkers"][0]["anomalies"][0]["name"], "wrong-compensation-order");
    let report = std::fs::read_to_string(dir.path().join("report.html")).unwrap();
    assert!(report.contains("reverse order of compensations") && report.contains("cancel_hotel"));
}

#[test]
fn options_name_the_fields() {
    let dir = tempfile::tempdir().unwrap();
    let csv = example("steps.csv").replace('\n', ",OK\n").replace("trip,step,at,OK", "a,b,c,d");
    let check = |csv: &str, more: &str| {
        let fields = ["--field=a=saga", "--field=b=step", "--field=c=at", "--field", more];
        check(dir.path(), &[("f", csv.as_bytes())], &fields)
    };
    check(&csv, "d:OK=done").exits(1).says("cancel_flight came 120 ms before");
    let failed = csv.replace("790,OK", "790,FAILED");
    check(&failed, "d=ignore").exits(1);
    check(&failed, "e=ignore").exits(2).says("done = { d = \"OK\" }");
    check(&csv, "d=latency").exits(254).says("with --saga, expected");
    check(&csv, "d=step").exits(254).says("another --field has this role");
}

#[test]
fn the_files_of_several_services_are_merged() {
    let (dir, csv) = (tempfile::tempdir().unwrap(), example("steps.csv"));
    let of = |service: &str| {
        let lines = csv.lines().filter(|line| line.contains(service) || line.starts_with("trip"));
        lines.collect::<Vec<_>>().join("\n")
    };
    let (flight, hotel, car) = (of("flight"), json_rows(&of("hotel")).join("\n"), of("car"));
    let files =
        [("f.csv", flight.as_bytes()), ("h.jsonl", hotel.as_bytes()), ("c.csv", car.as_bytes())];
    check(dir.path(), &files, &["--merge"]).exits(1).says("(h.jsonl:3)");
    check(dir.path(), &files, &[]).exits(2).says("no row of flight at all").says("--merge");
}

#[test]
fn traces_of_the_python_sdk_are_checked() {
    let (dir, traces) = (tempfile::tempdir().unwrap(), example("traces.jsonl"));
    let check = |text: &str| check(dir.path(), &[("traces", text.as_bytes())], &[]);
    check(&traces).exits(0).says("1 saga committed and 1 aborted, with 2 compensations");
    check(&traces.repeat(2)).exits(0).says("duplicate spans");
    check(&traces.replace("\"code\":2", "\"code\":1"))
        .exits(1)
        .says("book_hotel took effect twice");
    check(&traces[..traces.len() - 50]).exits(2).says("ends early, within line 4");
    let resources = traces
        .lines()
        .map(|line| serde_json::from_str::<Value>(line).unwrap()["resourceSpans"][0].take());
    let document =
        format!("{:#}", serde_json::json!({ "resourceSpans": resources.collect::<Vec<_>>() }));
    check(&document).exits(0);
    check(&document.replace("cancel_hotel", "GET"))
        .exits(1)
        .says("never compensated by cancel_hotel");
    check(&document[..500]).exits(254).says("the file ends early");
}

#[test]
fn a_file_that_cannot_be_read_is_named_with_the_fix() {
    let dir = tempfile::tempdir().unwrap();
    let check = |text: &str| check(dir.path(), &[("f", text.as_bytes())], &[]);
    check("trip,name\nt1,book_flight\n")
        .exits(254)
        .says("f:2:1")
        .says("set effect.step to \"/name\"");
    check("id,step\nt1,book_flight\n").exits(254).says("set effect.saga to \"/id\"");
    check("trip,step\nt1,book_flight,7\n").exits(254).says("this row has 3 cells");
    check("{\"trip\": 1, \"step\": \"x\"}\n{\"trip\": 1,\n{\"trip\": 2}\n").exits(254).says("f:3:");
    check("").exits(2).says("no row shows an effect");
    let csv = example("steps.csv").replace("t2,cancel_flight,2026-03-02 09:00:00.790\n", "");
    check(&csv[..csv.len() - 3]).exits(2).says("ends early, within line 7");
    danso(dir.path(), &["check", "f", "--saga", "trip.toml", "--model", "set"]).exits(254);
}

#[test]
fn the_page_shows_the_tables_as_they_are() {
    let read = |path: &str| std::fs::read_to_string(project().join(path)).unwrap();
    let page = read("docs/guides/sagas.md") + &read("docs/reference/saga-table.md");
    let bundled = read("checkers/saga/src/table/orders.toml");
    for table in [example("trip.toml"), example("transfer.toml"), bundled] {
        assert!(page.contains(&table), "the manual does not show\n{table}");
    }
}

#[test]
fn a_shrunk_saga_keeps_what_the_other_rows_prove() {
    let dir = tempfile::tempdir().unwrap();
    let (dir, csv) = (dir.path(), example("steps.csv"));
    let stuck = csv.lines().filter(|line| !line.contains("cancel")).collect::<Vec<_>>().join("\n");
    let shrink =
        |options: &[&str]| danso(dir, &[&["shrink", "f", "--saga", "trip.toml"], options].concat());
    check(dir, &[("f", stuck.as_bytes())], &[]).exits(0);
    shrink(&[]).exits(0).says("nothing to shrink");

    let later = format!("{stuck}\nt3,book_flight,2026-03-02 09:07:00.120\n");
    check(dir, &[("f", later.as_bytes())], &[]).exits(1);
    shrink(&["--report", "small.html"]).exits(1).says("incomplete-saga: one saga with 2 rows");
    assert!(std::fs::read_to_string(dir.join("small.html")).unwrap().contains("book_hotel"));
    let json: Value = serde_json::from_str(&shrink(&["--json"]).exits(1).out).unwrap();
    assert_eq!((&json["operations"], &json["of"]), (&2.into(), &6.into()));
    check(dir, &[], &["shrunk.jsonl"]).exits(1).says("(in all 1 incomplete-saga)").says("f:4");

    let file = std::fs::read_to_string(dir.join("shrunk.jsonl")).unwrap();
    let edited = |text: &str| check(dir, &[("g", text.as_bytes())], &[]);
    edited(&file.replace("book_hotel", "pay")).exits(254).says("g:3:").says("`pay` is not a step");
    edited(&file[..file.len() - 9]).exits(254).says("ends early");
    check(dir, &[], &["shrunk.jsonl", "f", "--merge"]).exits(254).says("check it alone");
}

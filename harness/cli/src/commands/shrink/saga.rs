//! `danso shrink` for a table `[saga]`: the rows of one saga that has an anomaly.

use danso_checkers::saga::TableChecker;
use danso_runner::check::budget::Budget;
use danso_runner::check::checkers::within;
use danso_runner::check::load::Loaded;
use danso_runner::common::shell;
use danso_runner::shrink::saga::small;
use danso_vocab::words::counted;
use danso_vocab::{Checker, Value, Verdict};
use serde_json::json;

use super::{ShrinkArgs, explain, write_history, write_report};
use crate::commands::exit::Exit;
use crate::terminal::say;

pub(super) fn shrink(
    loaded: &Loaded,
    checker: &TableChecker,
    args: &ShrinkArgs,
    budget: &Budget,
) -> anyhow::Result<Exit> {
    let whole = within(budget, |limits| checker.check(&loaded.history, limits));
    let Some(first) = whole.anomalies.first() else {
        match whole.verdict {
            Verdict::Valid => say!("{}: it is valid, so there is nothing to shrink", loaded.name),
            _ => say!("{}: the verdict is unknown: {}", loaded.name, whole.reason),
        }
        return Ok(Exit::from_verdict(whole.verdict));
    };
    let Some(small) = small(&loaded.history, checker, &whole) else {
        say!(
            "{}: it is invalid, but cannot be shrunk: no single saga shows its {}",
            loaded.name,
            first.name
        );
        explain(loaded, first);
        return Ok(Exit::Invalid);
    };
    let out = write_history(args, small.file.as_bytes())?;
    let anomaly = &small.anomaly;
    if args.json {
        let json = json!({
            "format": 1,
            "verdict": "invalid",
            "anomaly": anomaly.name,
            "key": anomaly.key.as_ref().map(Value::to_string),
            "because": anomaly.because,
            "operations": small.history.len(),
            "of": loaded.history.len(),
            "parts-checked": 1,
            "minimal": false,
            "without": {},
            "numbers-shifted-by": 0,
            "file": out,
        });
        println!("{json:#}");
    } else {
        let sagas = whole.stats.get("sagas").copied().unwrap_or_default();
        say!("{}: {}", loaded.name, counted(sagas as usize, "saga"));
        for notice in &loaded.notices {
            say!("note: {notice}");
        }
        say!("{}: one saga with {} shows it", anomaly.name, counted(small.history.len(), "row"));
        let mut same = whole
            .anomalies
            .iter()
            .filter(|it| (&it.name, &it.key) == (&anomaly.name, &anomaly.key));
        explain(loaded, same.next().unwrap_or(first));
        let (file, run) = (out.to_string_lossy(), args.history.to_string_lossy());
        say!("shrunk      {file}");
        let table = args.saga.as_deref().unwrap_or(&run);
        say!("check       {}", shell::quote(["danso", "check", &file, "--saga", table]));
    }
    write_report(args, &out, small.history, small.finding)?;
    Ok(Exit::Invalid)
}

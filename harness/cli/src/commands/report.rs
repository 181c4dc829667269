//! `danso report`: the report of a run folder, written again.

use anyhow::Context;

use crate::args::{LimitArgs, ReportArgs};
use crate::check::Budget;
use crate::exit::Exit;
use crate::launch;
use crate::load;
use crate::record::html;
use crate::terminal::say;

/// Writes `report.html` again; checks first if there are no results yet.
pub(crate) fn report(args: &ReportArgs) -> anyhow::Result<Exit> {
    let loaded = load::load_run(&args.run)?;
    for notice in &loaded.notices {
        say!("note: {notice}");
    }
    let results = match &loaded.results {
        Some(results) => results.clone(),
        None => launch::judged_again(&loaded, &Budget::from_args(&LimitArgs::default())?)?,
    };
    let site = loaded.site.as_ref().context("a run folder has a place")?;
    let html = html(&loaded, &results)?;
    load::write_whole(&site.report(), html.as_bytes())?;
    say!("report: {}", site.report().display());
    Ok(Exit::Valid)
}

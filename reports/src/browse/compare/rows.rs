//! Tables with a column for each of two runs.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_vocab::history::Counts;
use danso_vocab::words::{number, seconds_or_millis};

use super::{Comparison, Measured, QUANTILES, Side};
use crate::availability::{AccessStats, Availability, ClientGroup};
use crate::fault_count::FaultCount;
use crate::label::percent;

/// A value of both runs; `None` if a run has none.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ComparisonRow {
    pub(super) name: String,
    pub(super) cells: [Option<String>; 2],
}

impl ComparisonRow {
    fn new(name: impl Into<String>, cells: [Option<String>; 2]) -> ComparisonRow {
        ComparisonRow { name: name.into(), cells }
    }
}

/// The keys that one of two maps has, in order.
fn both<V>(maps: [&BTreeMap<String, V>; 2]) -> BTreeSet<&String> {
    maps.into_iter().flat_map(BTreeMap::keys).collect()
}

/// The outcomes of operations, by name and together.
pub(super) fn counts(about: &Comparison<'_>) -> Vec<ComparisonRow> {
    let sides = &about.sides;
    let names = both(sides.each_ref().map(|side| &side.run.counts));
    let row = |f: &String| {
        ComparisonRow::new(
            f,
            sides.each_ref().map(|side| side.run.counts.get(f).copied().map(outcomes)),
        )
    };
    let all = sides.each_ref().map(|side| Some(outcomes(side.run.total())));
    names.into_iter().map(row).chain([ComparisonRow::new("all", all)]).collect()
}

fn outcomes(counts: Counts) -> String {
    let total = counts.total();
    match total {
        0 => "0".to_owned(),
        _ => format!(
            "{}, {} ok, {} fail, {} info",
            number(total),
            percent(counts.ok, total),
            number(counts.fail),
            number(counts.info)
        ),
    }
}

/// The latencies of operations that succeeded.
pub(super) fn latencies(about: &Comparison<'_>) -> Vec<ComparisonRow> {
    let latencies = measured(about, |measured| &measured.latencies);
    let names: BTreeSet<&String> =
        latencies.iter().flatten().flat_map(|latencies| latencies.keys()).collect();
    let rows = names.into_iter().flat_map(|f| {
        QUANTILES.iter().enumerate().map(move |(i, (quantile, _))| {
            let of = |latencies: Option<&BTreeMap<String, [Duration; 4]>>| {
                latencies?.get(f).map(|all| format!("{:.1} ms", all[i].as_secs_f64() * 1e3))
            };
            ComparisonRow::new(format!("{f} {quantile}"), latencies.map(of))
        })
    });
    rows.collect()
}

fn measured<'c, T>(
    about: &'c Comparison<'_>,
    get: impl Fn(&'c Measured) -> &'c T,
) -> [Option<&'c T>; 2] {
    about.sides.each_ref().map(|side| side.measured.as_ref().ok().map(&get))
}

/// What clients could do while no fault was active, and during each kind of fault.
/// The first list is about the time without faults.
pub(super) fn availability(about: &Comparison<'_>) -> [Vec<ComparisonRow>; 2] {
    let measured = measured(about, |measured| &measured.availability).map(|found| found?.as_ref());
    let group = |name: &str, of: &dyn Fn(&Availability) -> Option<ClientGroup>| {
        let groups = measured.map(|measured| measured.and_then(of));
        let rows = [
            ("reads", groups.each_ref().map(|group| access(&group.as_ref()?.reads))),
            ("writes", groups.each_ref().map(|group| access(&group.as_ref()?.writes))),
        ];
        let some = rows.into_iter().filter(|(_, cells)| cells.iter().any(Option::is_some));
        some.map(|(what, cells)| ComparisonRow::new(format!("{name}: {what}"), cells))
            .collect::<Vec<_>>()
    };
    let mut rows = Vec::new();
    let kinds = measured.into_iter().flatten().flat_map(|measured| measured.kinds.keys());
    for kind in kinds.collect::<BTreeSet<_>>() {
        let of = |measured: &Availability| measured.kinds.get(kind).map(|k| k.affected.clone());
        rows.extend(group(&format!("{kind}, affected"), &of));
        let of = |measured: &Availability| measured.kinds.get(kind).map(|k| k.others.clone());
        rows.extend(group(&format!("{kind}, others"), &of));
    }
    [group("no fault", &|measured| measured.fault_free.clone()), rows]
}

/// `98.2 % in 3.1 ms, pause 1.2 s, 3.2 s old`.
fn access(access: &AccessStats) -> Option<String> {
    let total = access.total();
    let mut words = (total > 0).then(|| percent(access.answered, total))?;
    if let Some(median) = access.median {
        words += &format!(" in {}", seconds_or_millis(median));
    }
    words += &format!(", pause {}", seconds_or_millis(access.pause));
    if access.stale > 0 {
        words += &format!(", {} old", seconds_or_millis(access.oldest));
    }
    Some(words)
}

/// The number of faults of each kind, and of those that took effect.
pub(super) fn faults(about: &Comparison<'_>) -> Vec<ComparisonRow> {
    let kinds = about.sides.each_ref().map(injected);
    let row = |kind: &String| {
        ComparisonRow::new(
            kind,
            kinds.each_ref().map(|kinds| {
                kinds.get(kind).map(|count| format!("{}{}", count.all, count.suffix()))
            }),
        )
    };
    both(kinds.each_ref()).into_iter().map(row).collect()
}

/// By kind: the number of faults, and of those that took effect.
pub(super) fn injected(side: &Side<'_>) -> BTreeMap<String, FaultCount> {
    FaultCount::by_kind(&side.faults)
}

/// The number of anomalies, by name.
pub(super) fn anomalies(about: &Comparison<'_>) -> Vec<ComparisonRow> {
    let sides = &about.sides;
    let count = |side: &Side<'_>, name: &String| side.run.anomalies.get(name).map(usize::to_string);
    let names = both(sides.each_ref().map(|side| &side.run.anomalies));
    let row =
        |name: &String| ComparisonRow::new(name, sides.each_ref().map(|side| count(side, name)));
    names.into_iter().map(row).collect()
}

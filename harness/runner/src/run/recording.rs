//! [`Recording`]: what is known of a run besides its history.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use danso_engine::RunStats;
use danso_record::Judgement;
use danso_sandbox::network::{Ability, Network, Shortfall};

use crate::check::record;
use crate::common::clock::now;

/// The circumstances in which a history was recorded.
pub(super) struct Recording {
    pub(super) about_network: String,
    /// `None` if the nodes have a network of their own.
    pub(super) network: Option<Arc<dyn Network>>,
    /// `None` if the history could not be written to its end.
    pub(super) stats: Option<RunStats>,
    /// The result of the live check, in words.
    pub(super) live_check: Option<String>,
}

impl Recording {
    /// Adds them to the judgement of the run, and closes the network.
    pub(super) fn describe(self, judgement: &mut Judgement) {
        let mut environment = record::machine();
        environment.insert("network".to_owned(), self.about_network);
        environment.extend(self.live_check.map(|text| ("live check".to_owned(), text)));
        if let Some(network) = &self.network {
            add_links(&mut environment, &**network);
        }
        if let Some(stats) = self.stats {
            judgement.time_zero = Some(format!("{:.6}", now() - stats.base.elapsed()));
            let opened = self.network.and_then(|network| network.opened());
            judgement.traffic_lead =
                opened.map(|opened| stats.base.saturating_duration_since(opened).as_nanos() as u64);
            add_stats(&mut environment, stats);
        }
        judgement.environment = environment;
    }
}

fn add_links(environment: &mut BTreeMap<String, String>, network: &dyn Network) {
    let backend = network.backend();
    for (name, can) in [("links can have", true), ("links cannot have", false)] {
        let abilities = Ability::ALL.into_iter().filter(|a| backend.can(*a) == can);
        let words: Vec<_> = abilities.map(Ability::word).collect();
        environment.insert(name.to_owned(), words.join(", "));
    }
    let shortfall = network.shortfall();
    if shortfall != Shortfall::default() {
        environment.insert("not carried".to_owned(), shortfall.to_string());
    }
}

fn add_stats(environment: &mut BTreeMap<String, String>, stats: RunStats) {
    let seconds = |time: Duration| Some(format!("{:.3} s", time.as_secs_f64()));
    let entries = [
        ("cluster ready after", seconds(stats.ready)),
        ("nodes kept together by", Some(stats.isolation)),
        ("clients", stats.clients),
        ("left on hosts", stats.left),
        ("teardown", seconds(stats.teardown)),
        ("controller CPU during the load", seconds(stats.cpu)),
    ];
    environment.extend(entries.into_iter().filter_map(|(name, it)| Some((name.to_owned(), it?))));
}

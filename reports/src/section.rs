//! The sections of the page, in the order of a reader's questions.

pub(crate) mod anomalies;
pub(crate) mod availability;
pub(crate) mod banner;
mod calls;
pub(crate) mod checkers;
pub(crate) mod counts;
pub(crate) mod environment;
pub(crate) mod events;
pub(crate) mod faults;
pub(crate) mod levels;
mod log;
pub(crate) mod nodes;
mod overview;
pub(crate) mod plots;
pub(crate) mod points;
pub(crate) mod reproduce;
pub(crate) mod system;
mod tested;

use danso_record::Record;
use maud::Html;

use crate::explorer;

/// A section of the page.
pub(crate) struct Section {
    /// Its anchor.
    pub(crate) id: &'static str,
    /// Its heading.
    pub(crate) title: &'static str,
    /// Its content; `None` if this record has none.
    pub(crate) render: fn(&Record<'_>) -> Option<Html>,
}

/// The tabs, each with the anchors of its sections. The last one has all others.
pub(crate) const TABS: [(&str, &[&str]); 4] = [
    ("Result", &["explanation", "overview", "anomalies", "system", "levels"]),
    ("Timeline", &["timeline", "time", "faults", "availability"]),
    ("Logs", &["log"]),
    ("Details", &[]),
];

/// The name of the tab with this section.
pub(crate) fn tab(id: &str) -> &'static str {
    TABS.iter().find(|(_, ids)| ids.contains(&id)).unwrap_or(&TABS[TABS.len() - 1]).0
}

/// All sections except the banner, which starts every page.
pub(crate) const SECTIONS: &[Section] = &[
    Section { id: "overview", title: "The whole run", render: overview::render },
    Section { id: "anomalies", title: "Anomalies", render: anomalies::render },
    Section { id: "system", title: "Checks and logs", render: system::render },
    Section { id: "levels", title: "Consistency levels", render: levels::render },
    Section { id: "tested", title: "What was tested", render: tested::render },
    Section { id: "reproduce", title: "Reproduce", render: reproduce::render },
    Section { id: "timeline", title: "Timeline", render: explorer::render },
    Section { id: "time", title: "Plots", render: plots::render },
    Section { id: "operations", title: "Operations", render: counts::render },
    Section {
        id: "availability",
        title: "Availability during faults",
        render: availability::render,
    },
    Section { id: "faults", title: "Faults", render: faults::render },
    Section { id: "calls", title: "Calls between services", render: calls::render },
    Section { id: "points", title: "Crash points", render: points::render },
    Section { id: "log", title: "Log", render: log::render },
    Section { id: "nodes", title: "Nodes", render: nodes::render },
    Section { id: "checkers", title: "Checkers", render: checkers::render },
    Section { id: "events", title: "Events", render: events::render },
    Section { id: "environment", title: "Environment", render: environment::render },
];

#[cfg(test)]
mod tests {
    use super::SECTIONS;

    #[test]
    fn anchors_are_unique_and_plain() {
        let mut ids: Vec<&str> = SECTIONS.iter().map(|s| s.id).collect();
        assert!(ids.iter().all(|id| id.bytes().all(|b| b.is_ascii_lowercase())));
        ids.sort_unstable();
        ids.dedup();
        assert_eq!(ids.len(), SECTIONS.len());
    }
}

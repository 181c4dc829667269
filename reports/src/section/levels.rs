//! Which isolation or consistency levels allow a history.

use danso_record::{Record, inert};
use danso_vocab::{IsolationLevel, IsolationLevels, LevelStatus};
use maud::{Html, html};

use crate::figure::lattice;

pub(crate) fn render(record: &Record<'_>) -> Option<Html> {
    let all = &record.judgement.levels;
    if all.is_empty() {
        return None;
    }
    Some(html! {
        @for levels in all.values() {
            @for sentence in sentences(levels) { p { (sentence) } }
            @if let Some(lattice) = lattice::render(levels) {
                figure {
                    (lattice)
                    figcaption .legend {
                        span .levelkey.allowed { "✓ allows this history" }
                        span .levelkey.open { "? not ruled out, but not proven" }
                        span .levelkey.out { "✗ ruled out by an anomaly" }
                        span .levelkey.required { "required" }
                    }
                }
            }
        }
    })
}

/// The border between the levels that are ruled out and the others, in at most two sentences.
pub(crate) fn sentences(levels: &IsolationLevels) -> Vec<String> {
    let name = |level: &IsolationLevel| inert::clip(&level.name, 60).to_string();
    let out = |level: &IsolationLevel| match &level.status {
        LevelStatus::RuledOut { anomaly } => {
            format!("{} ({})", name(level), inert::clip(anomaly, 60))
        }
        _ => name(level),
    };
    let possible = |level: &IsolationLevel| match &level.status {
        LevelStatus::Undecided => format!("{} (not proven)", name(level)),
        _ => name(level),
    };
    let out: Vec<_> = levels.weakest_ruled_out().map(out).collect();
    let possible: Vec<_> = levels.strongest().map(possible).collect();
    let mut sentences = Vec::new();
    if !out.is_empty() {
        sentences.push(format!("Ruled out: {}, and every stronger level.", out.join(", ")));
    }
    match possible.is_empty() {
        true if out.is_empty() => {}
        true => sentences.push("None of the checked levels allows this history.".to_owned()),
        false => sentences.push(format!("Strongest possible: {}.", possible.join(", "))),
    }
    sentences
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_border_is_named_with_its_anomalies() {
        let level = |name: &'static str, implies: &[&'static str], status| IsolationLevel {
            name: name.into(),
            implies: implies.iter().map(|name| (*name).into()).collect(),
            status,
        };
        let out = |anomaly: &'static str| LevelStatus::RuledOut { anomaly: anomaly.into() };
        let mut levels = IsolationLevels {
            required: Vec::new(),
            levels: vec![
                level("read-committed", &[], LevelStatus::Allowed),
                level("snapshot-isolation", &["read-committed"], LevelStatus::Undecided),
                level("repeatable-read", &["read-committed"], out("G2-item")),
                level("serializable", &["snapshot-isolation", "repeatable-read"], out("G2-item")),
            ],
        };
        assert_eq!(
            sentences(&levels),
            [
                "Ruled out: repeatable-read (G2-item), and every stronger level.",
                "Strongest possible: snapshot-isolation (not proven).",
            ]
        );
        levels.levels.iter_mut().for_each(|level| level.status = out("G0"));
        assert_eq!(sentences(&levels)[1], "None of the checked levels allows this history.");
        assert!(sentences(&IsolationLevels::default()).is_empty());
    }
}

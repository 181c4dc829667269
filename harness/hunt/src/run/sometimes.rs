//! [`Sometimes`]: the `sometimes` and `reachable` assertions of all runs of a hunt. One that held in
//! no run marks a case that the hunt has not tested.

use std::collections::BTreeMap;

use danso_judge::system::listed;
use danso_record::notes::Recorded;
use danso_record::notes::inspection::AssertionsRead;
use danso_vocab::History;

/// For each message, whether the assertion has held.
#[derive(Debug, Default)]
pub(crate) struct Sometimes(pub(crate) BTreeMap<String, bool>);

impl Sometimes {
    /// The assertions of one run.
    ///
    /// # Errors
    /// If its history is damaged.
    pub(crate) fn from_history(history: &History) -> anyhow::Result<Sometimes> {
        let all = AssertionsRead::all(history)?.into_iter().flat_map(|(.., read)| {
            let never = read.never_held.into_iter().map(|message| (message, false));
            never.chain(read.held.into_iter().map(|message| (message, true)))
        });
        Ok(Sometimes(all.collect()))
    }

    /// Adds those of another run.
    pub(crate) fn add(&mut self, other: &Sometimes) {
        for (message, held) in &other.0 {
            *self.0.entry(message.clone()).or_default() |= held;
        }
    }

    /// Why the hunt is `unknown`, if an assertion never held.
    pub(crate) fn never_held(&self) -> Option<String> {
        let never = self.0.iter().filter(|(_, held)| !**held);
        let never: Vec<_> = never.map(|(message, _)| message.clone()).collect();
        (!never.is_empty()).then(|| {
            format!(
                "no anomaly, but these `sometimes` or `reachable` assertions held in no run: {}; \
                 hunt longer, or add the operations or faults that they need",
                listed(&never)
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_assertion_must_hold_in_one_run() {
        let run = |a, b| Sometimes([("a".to_owned(), a), ("b".to_owned(), b)].into());
        let mut all = Sometimes::default();
        assert_eq!(all.never_held(), None);
        all.add(&run(true, false));
        all.add(&run(false, false));
        assert!(all.never_held().unwrap().contains("no run: `b`;"));
        all.add(&run(false, true));
        assert_eq!(all.never_held(), None);
    }
}

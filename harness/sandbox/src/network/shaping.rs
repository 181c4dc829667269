//! [`Shaper`]: combines the policies that active faults apply to links; [`ShapeGuard`]: those of one
//! fault, which end with the guard.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use crate::network::{Block, Link, NetworkError, Party, Policy};
use crate::task::lock;

/// Sets the policies of links in the network.
type SetPolicies = Box<dyn Fn(&[(Link, Policy)]) -> Result<(), NetworkError> + Send + Sync>;

/// The policies of all active faults. The network has their combination for each link.
pub struct Shaper {
    set: SetPolicies,
    /// Locked while the network is changed, so that it gets the changes in order.
    layers: Mutex<Layers>,
}

/// One layer of policies for each fault.
#[derive(Default)]
struct Layers {
    next_id: u64,
    by_id: BTreeMap<u64, Vec<(Link, Policy)>>,
}

impl Layers {
    /// The combined policy of all layers for these links.
    fn combined(&self, links: impl IntoIterator<Item = Link>) -> Vec<(Link, Policy)> {
        let all = || self.by_id.values().flatten();
        let policy = |link| {
            let policies = all().filter(|(l, _)| *l == link).map(|(_, p)| *p);
            policies.fold(Policy::default(), Policy::and)
        };
        links.into_iter().map(|link| (link, policy(link))).collect()
    }
}

fn links(policies: &[(Link, Policy)]) -> Vec<Link> {
    policies.iter().map(|(link, _)| *link).collect()
}

impl Shaper {
    /// A shaper without policies, which changes the network through `set`.
    pub fn new(set: SetPolicies) -> Arc<Shaper> {
        Arc::new(Shaper { set, layers: Mutex::default() })
    }

    /// Applies policies to links, in addition to those of other faults, while the guard exists.
    ///
    /// # Errors
    /// If the network cannot apply them; then nothing is changed.
    pub fn shape(
        self: &Arc<Self>,
        policies: Vec<(Link, Policy)>,
    ) -> Result<ShapeGuard, NetworkError> {
        let mut layers = lock(&self.layers);
        let (id, links) = (layers.next_id, links(&policies));
        layers.next_id += 1;
        layers.by_id.insert(id, policies);
        if let Err(error) = (self.set)(&layers.combined(links)) {
            layers.by_id.remove(&id);
            return Err(error);
        }
        Ok(ShapeGuard { shaper: self.clone(), id })
    }

    /// Whether a fault lets no traffic pass between two parties, in at least one direction.
    pub fn separates(&self, one: Party, other: Party) -> bool {
        let layers = lock(&self.layers);
        layers.by_id.values().flatten().any(|(link, policy)| {
            policy.block != Block::Open
                && [(one, other), (other, one)].contains(&(link.from, link.to))
        })
    }

    /// Removes a layer, unless it is removed already.
    fn remove(&self, id: u64) -> Result<(), NetworkError> {
        let mut layers = lock(&self.layers);
        let Some(removed) = layers.by_id.remove(&id) else { return Ok(()) };
        (self.set)(&layers.combined(links(&removed)))
    }
}

/// The policies that one fault applies to links. Dropping it removes them, so that a fault that
/// fails or panics halfway leaves no link cut; [`ShapeGuard::remove`] also returns the error.
#[must_use = "the policies are removed when the guard is dropped"]
pub struct ShapeGuard {
    shaper: Arc<Shaper>,
    id: u64,
}

impl ShapeGuard {
    /// Replaces the policies; links that are no longer named lose theirs.
    ///
    /// # Errors
    /// If the network cannot apply them.
    pub fn replace(&self, policies: Vec<(Link, Policy)>) -> Result<(), NetworkError> {
        let mut layers = lock(&self.shaper.layers);
        let mut changed = links(&policies);
        changed.extend(links(&layers.by_id.insert(self.id, policies).unwrap_or_default()));
        (self.shaper.set)(&layers.combined(changed))
    }

    /// Removes the policies from their links.
    ///
    /// # Errors
    /// If the network cannot be changed.
    pub fn remove(self) -> Result<(), NetworkError> {
        self.shaper.remove(self.id)
    }
}

impl Drop for ShapeGuard {
    fn drop(&mut self) {
        if let Err(error) = self.shaper.remove(self.id) {
            tracing::warn!(%error, "the links of a fault cannot be restored");
        }
    }
}

#[cfg(test)]
mod tests {
    use danso_vocab::NodeId;

    use super::*;

    #[test]
    fn policies_last_as_long_as_their_guards() {
        let calls = Arc::new(Mutex::new(Vec::new()));
        let recorded = calls.clone();
        let shaper = Shaper::new(Box::new(move |policies| {
            lock(&recorded).push(policies.to_vec());
            Ok(())
        }));
        let link = Link { from: Party::Node(NodeId(1)), to: Party::Clients };
        let (cut, open) = (vec![(link, Policy::CUT)], vec![(link, Policy::default())]);
        let take = || std::mem::take(&mut *lock(&calls));

        let first = shaper.shape(cut.clone()).unwrap();
        let second = shaper.shape(cut.clone()).unwrap();
        take();
        first.remove().unwrap();
        assert_eq!(
            take(),
            std::slice::from_ref(&cut),
            "set once, and the other fault still cuts it"
        );
        second.replace(Vec::new()).unwrap();
        second.replace(cut.clone()).unwrap();
        drop(second);
        assert_eq!(take(), [open.clone(), cut, open]);
    }
}

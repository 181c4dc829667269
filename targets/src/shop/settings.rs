//! The options of `shop`, the same for the target and on a node's command line, and its bugs.

use danso_vocab::ParamSpec;

use crate::BugSpec;
use crate::kit::options::specs;
use crate::mode::Mode;
use crate::raft::settings;

/// Clients place orders and list them.
const ORDERS: Mode = Mode::new("orders", "shop");
/// The ways to use it.
pub(crate) const MODES: &[Mode] = &[ORDERS];

/// The options, as `danso list targets` shows them.
pub(crate) const OPTIONS: &[ParamSpec] = &settings::options::<{ settings::COUNT }>(&[]);

/// The deliberate bugs it can be configured to contain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Bug {
    RebuildSkips,
    RebuildRepeats,
    IgnoreToken,
}

/// The bugs, as `danso list targets` shows them.
pub(crate) const PLANTED_BUGS: [(BugSpec, Bug); 3] = [
    BugSpec {
        name: "rebuild-skips",
        about: "a rebuilt read model lacks the events that were applied during its rebuild",
        mode: ORDERS,
    }
    .means(Bug::RebuildSkips),
    BugSpec {
        name: "rebuild-repeats",
        about: "a rebuilt read model applies the events of its rebuild again",
        mode: ORDERS,
    }
    .means(Bug::RebuildRepeats),
    BugSpec {
        name: "ignore-token",
        about: "a client gets an answer before the read model includes its last order",
        mode: ORDERS,
    }
    .means(Bug::IgnoreToken),
];

/// For the registry.
pub(crate) const BUGS: &[BugSpec] = &specs(&PLANTED_BUGS);

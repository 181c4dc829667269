//! [`Lease`]: a key lives as long as the lease to which it is attached.
//!
//! **The life of a lease.** A node cannot renew a lease before it is asked to. So a lease lives at
//! least for its TTL from the *invocation* of its last acknowledged grant or renewal, unless a
//! revocation may have happened. A read that does not find the key counts at its *completion*.
//! Delays of any kind therefore only weaken the check, and renewals of unknown outcome promise
//! nothing. Every attach that may be the last one before a read must promise the key.
//!
//! **Clocks.** Only the recorder's timestamps are used. The check assumes that no node measures the
//! TTL faster than the recorder, by more than a thousandth and the parameter `tolerance`. Clock
//! faults that break this assumption make leases expire early, and that is reported.
//!
//! **Expiry** may be delayed for any time, and etcd restarts all TTLs when its leader changes. A
//! key that is still there at its last read, long after its TTL, makes the verdict unknown.
//!
//! **The end** of a lease is one instant: all its keys are deleted, and it accepts nothing afterwards.
//! If the rules of `lives` and `key` find nothing, `order` looks for instants that explain all reads.
//!
//! The rules take O(n log n): the attaches that may be the last one are found by a sweep with a
//! Fenwick tree.

mod key;
mod lives;
mod order;
mod parse;
#[cfg(test)]
mod tests;

use std::time::Duration;

use danso_checkers_common::finding::FindingBuilder;
use danso_checkers_common::known::KnownOps;
use danso_checkers_common::limits::CheckError;
use danso_checkers_common::objects::objects;
use danso_checkers_common::spec::{Spec, whole};
use danso_vocab::words::counted_as;
use danso_vocab::{
    Checker, Finding, History, Limits, Op, ParamSpec, Property, Time, UnknownCause, Verdict,
};

use self::key::Key;
use self::lives::Leases;
use self::parse::fit;
pub use self::parse::is_renewed;
use crate::backtrack::complete;

/// The checker `lease`.
pub const LEASE: Spec<dyn Checker> = Spec {
    name: "lease",
    about: "grant {ttl-ms} -> id; attach {lease, value}; renew, revoke {lease}; read: a key lives \
            as long as its lease",
    params: &[ParamSpec {
        name: "tolerance",
        about: "how much too early a lease may expire, as in 100ms or in ns",
        default: || 0.into(),
    }],
    make: |params| whole(Lease::new(params.duration("tolerance")?)),
};

/// How long after its TTL a key may be read for the last time, before the verdict is unknown.
pub const MAX_EXPIRY_DELAY: Duration = Duration::from_secs(10);

const KNOWN: KnownOps = KnownOps {
    names: &["attach", "read", "grant", "renew", "revoke"],
    certain: &[],
    before: ANOMALIES,
};

const ANOMALIES: &[&str] = &[
    "early-expiry",
    "renewal-refused",
    "key-outlived-lease",
    "stale-read",
    "unexpected-value",
    "ended-lease-accepted",
    "duplicate-id",
    "non-linearizable",
];

/// `grant {ttl-ms} -> id`, `attach {lease, value}`, `renew {lease} -> whether it exists`, `revoke
/// {lease}` and `read -> value`. `attach` and `read` have a key; a lease can have several keys.
#[derive(Clone, Copy, Debug, Default)]
pub struct Lease {
    tolerance: Duration,
}

impl Lease {
    /// A checker that lets leases expire this much too early.
    pub fn new(tolerance: Duration) -> Lease {
        Lease { tolerance }
    }

    fn judge(
        &self,
        history: &History,
        limits: &Limits,
        builder: &mut FindingBuilder,
    ) -> Result<Finding, CheckError> {
        let mut leases = Leases::collect(history, self.tolerance, limits, builder)?;
        let objects = objects(history, &|f| matches!(f, "attach" | "read"))?;
        let keys = objects.iter().map(|object| Key::new(object, &leases, limits));
        let keys = keys.collect::<Result<Vec<_>, _>>()?;
        keys.iter().for_each(|key| key.judge_lifetimes(&mut leases, builder));
        leases.judge_endings(builder);
        keys.iter().try_for_each(|key| key.judge_values(&leases, builder))?;
        leases.judge_uses(builder);
        if builder.stat("promised") == 0 && !builder.is_undecided() {
            builder.undecided(|| "no key was read while its lease had to be alive".to_owned());
        }
        let finding = std::mem::take(builder).finish(self.name(), summary);
        Ok(complete(finding, || order::search(history, &keys, &leases, limits)))
    }
}

impl Checker for Lease {
    fn name(&self) -> &'static str {
        "lease"
    }

    fn decides(&self) -> &'static str {
        "a key exists while its lease is renewed, and not after the lease is revoked"
    }

    fn anomalies(&self) -> &'static [&'static str] {
        ANOMALIES
    }

    fn violations_are_final(&self) -> Result<(), &'static str> {
        Ok(())
    }

    fn rejects(&self, _: &History, op: Op<'_>) -> Option<UnknownCause> {
        fit(op).rejection()
    }

    fn check(&self, history: &History, limits: &Limits) -> Finding {
        if !history.is_empty() && history.end() == Time::ZERO {
            let why = "the history has no times, which are needed to tell when a lease may expire";
            return Finding::unknown(self.name(), why);
        }
        let mut builder = FindingBuilder::default();
        let mut finding = self.judge(history, limits, &mut builder).unwrap_or_else(|error| {
            builder.undecided(|| error.into());
            builder.finish(self.name(), summary)
        });
        if finding.verdict == Verdict::Valid
            && finding.stats.get("expired").is_none_or(|it| *it == 0)
        {
            let why = "no key was seen to expire: lower params.ttl-ms, or raise load.time";
            finding.unchecked.push(Property::LeaseExpiry.unchecked(why));
        }
        KNOWN.check(history, fit, || finding)
    }
}

/// The reason of the verdict `valid`.
fn summary(builder: &FindingBuilder) -> String {
    let [leases, renewals, promised, expired] =
        ["leases", "renewals", "promised", "expired"].map(|name| builder.stat(name));
    let mut reason = format!(
        "{} while {} with {} had to be alive",
        counted_as(promised, "read found its key", "reads found their keys"),
        counted_as(leases, "lease", "leases"),
        counted_as(renewals, "renewal", "renewals")
    );
    reason += &match expired {
        0 => "; no key was seen to expire".to_owned(),
        _ => format!(
            ", and {} TTL",
            counted_as(expired, "key expired after its", "keys expired after their")
        ),
    };
    if let lagging @ 1.. = builder.stat("renewed-after-revoke") {
        let renewals = counted_as(lagging, "renewal", "renewals");
        reason +=
            &format!("; tolerated: {renewals} within one TTL after a revocation on another node");
    }
    if let ambiguous @ 1.. = builder.stat("ambiguous") {
        let ops = counted_as(ambiguous, "operation", "operations");
        reason += &format!("; not checked: {ops} whose id may mean several leases");
    }
    reason
}

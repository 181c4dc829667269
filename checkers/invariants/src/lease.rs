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
//! O(n log n): the attaches that may be the last one are found by a sweep with a Fenwick tree.

mod key;
mod lives;
mod parse;
#[cfg(test)]
mod tests;

use std::time::Duration;

use danso_checkers_common::finding::FindingBuilder;
use danso_checkers_common::known::KnownOps;
use danso_checkers_common::limits::CheckError;
use danso_checkers_common::objects::objects;
use danso_checkers_common::spec::{Spec, whole};
use danso_vocab::{Checker, Finding, History, Limits, ParamSpec, Time};

use self::lives::Leases;
use self::parse::fit;
pub use self::parse::is_renewed;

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

const ANOMALIES: &[&str] =
    &["early-expiry", "renewal-refused", "key-outlived-lease", "stale-read", "unexpected-value"];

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
    ) -> Result<(), CheckError> {
        let leases = Leases::collect(history, self.tolerance, limits, builder)?;
        for object in objects(history, &|f| matches!(f, "attach" | "read"))? {
            key::judge(&object, &leases, limits, builder)?;
        }
        leases.judge_refusals(builder);
        Ok(())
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

    fn check(&self, history: &History, limits: &Limits) -> Finding {
        if !history.is_empty() && history.end() == Time::ZERO {
            let why = "the history has no times, which are needed to tell when a lease may expire";
            return Finding::unknown(self.name(), why);
        }
        let mut builder = FindingBuilder::default();
        if let Err(error) = self.judge(history, limits, &mut builder) {
            builder.undecided(|| error.into());
        }
        if builder.stat("promised") == 0 && !builder.is_undecided() {
            builder.undecided(|| "no key was read while its lease had to be alive".to_owned());
        }
        KNOWN.check(history, fit, || builder.finish(self.name(), summary))
    }
}

/// The reason of the verdict `valid`.
fn summary(builder: &FindingBuilder) -> String {
    let [leases, renewals, promised, expired] =
        ["leases", "renewals", "promised", "expired"].map(|name| builder.stat(name));
    let reason = format!(
        "{promised} reads found their keys while {leases} leases with {renewals} renewals had to \
         be alive"
    );
    match expired {
        0 => reason + "; expiry was not checked, since no key was seen to expire",
        _ => format!("{reason}, and {expired} keys expired after their TTL"),
    }
}

//! [`FaultRequest`]: the request for one injection of a sequence.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_engine::nemesis::Request;
use danso_vocab::Value;

/// See the [module](self).
pub(super) struct FaultRequest(pub(super) Request);

impl FaultRequest {
    pub(super) fn new(kind: &str, label: &str, lasts: Duration) -> FaultRequest {
        let request = FaultRequest(Request { kind: kind.to_owned(), args: BTreeMap::new() });
        request.with("label", label).time("for", lasts).with("at", "0s").with("effect", "optional")
    }

    pub(super) fn with(mut self, name: &str, value: impl Into<Value>) -> FaultRequest {
        self.0.args.insert(name.to_owned(), value.into());
        self
    }

    pub(super) fn time(self, name: &str, time: Duration) -> FaultRequest {
        self.with(name, format!("{}ms", time.as_millis()))
    }

    pub(super) fn after(self, label: &str, when: &str) -> FaultRequest {
        self.with("after", label).with("when", when)
    }

    /// Waits for this many acknowledged operations.
    pub(super) fn after_ops(self, count: i64) -> FaultRequest {
        self.with("after-ops", count)
    }

    pub(super) fn until(self, label: &str, when: &str) -> FaultRequest {
        self.with("until", label).with("until-when", when)
    }
}

//! Client `rust`: written in Rust by users of danso as a library, and passed to
//! `danso::Test::client`. It cannot be created in another way.

use std::sync::Arc;

use danso_engine::target::{Client, Fut};
use danso_vocab::{Call, Outcome};

use super::{ClientKind, ClientProtocol, RUST};
use crate::cluster_view::ClusterView;

/// The registry's row.
pub(super) const KIND: ClientKind = ClientKind {
    name: RUST,
    about: "a client in Rust that a program passes to danso::Test::client",
    build: |_, _| Ok(Arc::new(Unavailable)),
    schema: |_| schemars::json_schema!({ "type": "object" }),
};

/// A protocol that only the test's own program implements.
struct Unavailable;

impl ClientProtocol for Unavailable {
    fn is_program(&self) -> bool {
        true
    }

    fn supported_ops(&self) -> Option<Vec<String>> {
        None
    }

    fn client(&self, _: ClusterView) -> Box<dyn Client> {
        Box::new(Unavailable)
    }
}

impl Client for Unavailable {
    fn invoke<'a>(&'a mut self, _: &'a Call) -> Fut<'a, Outcome> {
        let why = "the client of this test is written in Rust: run the program that has it";
        Box::pin(async move { Outcome::Fail(why.into()) })
    }
}

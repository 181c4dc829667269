//! How reqwest opens connections: to a fixed address, and within the deadline of the operation.

use std::error::Error;
use std::io;
use std::task::{Context, Poll};

use danso_engine::target::Fut;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use tower_service::Service;

use crate::{connect, tls};

type BoxError = Box<dyn Error + Send + Sync>;

/// A reason for a missing connection that a user can act on: a timeout, or a failed TLS handshake.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct ConnectError(String);

/// Runs reqwest's connector within [`connect::limited`]. Its own `connect_timeout` is fixed for a
/// client, but operations have different deadlines.
#[derive(Clone)]
pub(super) struct Limited<S>(pub(super) S);

impl<S, Destination> Service<Destination> for Limited<S>
where
    S: Service<Destination, Error = BoxError>,
    S::Future: Send + 'static,
{
    type Response = S::Response;
    type Error = BoxError;
    type Future = Fut<'static, Result<S::Response, BoxError>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), BoxError>> {
        self.0.poll_ready(context)
    }

    fn call(&mut self, destination: Destination) -> Self::Future {
        let connecting = self.0.call(destination);
        Box::pin(async {
            let connected = connect::limited(connecting).await.map_err(ConnectError)?;
            // Errors of TCP and DNS have another type.
            connected.map_err(|error| match error.downcast_ref::<io::Error>() {
                Some(error) => ConnectError(tls::handshake_error(error)).into(),
                None => error,
            })
        })
    }
}

/// Resolves every name to this `host:port`.
pub(super) struct FixedAddress(pub(super) String);

impl Resolve for FixedAddress {
    fn resolve(&self, _: Name) -> Resolving {
        let address = self.0.clone();
        Box::pin(async { Ok(Box::new(tokio::net::lookup_host(address).await?) as Addrs) })
    }
}

//! The HTTP client with which nodes and clients of the bundled systems reach a node.

/// A builder of clients that use no proxy. Nodes speak plain HTTP, so no certificates are loaded.
#[expect(deprecated, reason = "rustls deprecates ring for want of post-quantum algorithms")]
pub(crate) fn builder() -> reqwest::ClientBuilder {
    // reqwest needs a provider even then. An error means that one is installed already.
    let _ = rustls::crypto::ring::default_provider().install_default();
    reqwest::Client::builder().no_proxy().tls_certs_only([])
}

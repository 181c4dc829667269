//! TLS for clients: the setting `tls` of `[client]`, and a [`Stream`] that may use it.
//!
//! `tls = true` verifies the server with the root certificates of this machine. The table form is
//! `tls = { ca = "ca.pem", verify = false, server-name = "db.example", cert = "me.pem", key = "me.key" }`;
//! each entry is optional, and files are relative to the folder of the test file. `verify-name = false`
//! accepts a certificate that `ca` has signed whatever its name is.

use std::borrow::Cow;
use std::fmt;
use std::io;
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use rustls::client::WebPkiServerVerifier;
use rustls::crypto::{CryptoProvider, ring};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::value::MapAccessDeserializer;
use serde::{Deserialize, Deserializer, de};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use self::verifier::{AnyCertificate, Trusted, is_wrong_name};
use crate::ConfigError;

mod verifier;

/// The setting `tls`: use this type for a field. The default is a plain connection.
#[derive(Clone, Debug, Default)]
pub(crate) struct Tls(Option<TlsConfig>);

/// The details of TLS. Files are in PEM format, and relative to the test file.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
#[schemars(rename = "Tls")]
struct TlsConfig {
    /// A file with the certificates to trust, instead of the root certificates of this machine.
    #[schemars(extend("examples" = ["ca.pem"]))]
    ca: Option<String>,
    /// `false` accepts any certificate.
    #[schemars(extend("default" = true, "examples" = [false]))]
    verify: Option<bool>,
    /// `false` accepts a certificate that `ca` has signed whatever its name is, like
    /// `sslmode=verify-ca`.
    #[schemars(extend("default" = true, "examples" = [false]))]
    verify_name: Option<bool>,
    /// The name in the server's certificate, if it is not the address that clients connect to.
    #[schemars(extend("examples" = ["db.example.org"]))]
    server_name: Option<String>,
    /// A file with the client's certificate. It needs `key`.
    #[schemars(extend("examples" = ["client.pem"]))]
    cert: Option<String>,
    /// A file with the private key of the client's certificate.
    #[schemars(extend("examples" = ["client.key"]))]
    key: Option<String>,
}

impl<'de> Deserialize<'de> for Tls {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Tls, D::Error> {
        struct Visitor;
        impl<'de> de::Visitor<'de> for Visitor {
            type Value = Tls;

            fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
                out.write_str("true, false or a table such as { ca = \"ca.pem\" }")
            }

            fn visit_bool<E: de::Error>(self, on: bool) -> Result<Tls, E> {
                Ok(Tls(on.then(TlsConfig::default)))
            }

            fn visit_map<A: de::MapAccess<'de>>(self, map: A) -> Result<Tls, A::Error> {
                TlsConfig::deserialize(MapAccessDeserializer::new(map))
                    .map(|table| Tls(Some(table)))
            }
        }
        from.deserialize_any(Visitor)
    }
}

impl JsonSchema for Tls {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        "TlsSetting".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        json_schema!({ "anyOf": [{ "type": "boolean" }, generator.subschema_for::<TlsConfig>()] })
    }
}

impl Tls {
    /// `tls = true`.
    pub(crate) fn system() -> Tls {
        Tls(Some(TlsConfig::default()))
    }

    /// The settings for connections, with all files read; `None` for plain connections. `dir` is
    /// the folder of the test file.
    ///
    /// # Errors
    /// If a file cannot be used; the error names the setting.
    pub(crate) fn connector(&self, dir: &Path) -> Result<Option<Connector>, ConfigError> {
        let Some(table) = &self.0 else { return Ok(None) };
        Connector::new(table, dir).map(Some).map_err(|error| error.at("tls"))
    }
}

/// How to secure a connection. Cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct Connector {
    config: Arc<ClientConfig>,
    /// The name the certificate must have, if it is not the host that is connected to.
    pub(crate) server_name: Option<String>,
}

impl Connector {
    fn new(table: &TlsConfig, dir: &Path) -> Result<Connector, ConfigError> {
        let provider = Arc::new(provider());
        let unusable =
            |error: rustls::Error| ConfigError::new(format!("TLS is not usable: {error}"));
        let builder = ClientConfig::builder_with_provider(provider.clone());
        let builder = builder.with_safe_default_protocol_versions().map_err(unusable)?;
        let verify = table.verify.unwrap_or(true);
        let verify_name = table.verify_name.unwrap_or(verify);
        if verify_name && !verify {
            let why = "`verify = false` verifies no name: remove one of the two";
            return Err(ConfigError::new(why).at("verify-name"));
        }
        if verify && !verify_name && table.ca.is_none() {
            let why = "any certificate of a public authority would be accepted: add ca = \"FILE\"";
            return Err(ConfigError::new(why).at("verify-name"));
        }
        let name = table.server_name.as_deref().map(server_name).transpose();
        let name = name.map_err(|error| ConfigError::new(error.to_string()).at("server-name"))?;
        let roots = match &table.ca {
            Some(_) if !verify => {
                let why = "`verify = false` ignores this file: remove one of the two";
                return Err(ConfigError::new(why).at("ca"));
            }
            Some(ca) => certificates(&dir.join(ca)).map_err(|m| m.at("ca"))?,
            None if verify => system_roots()?,
            None => Vec::new(),
        };
        let builder = if verify {
            let mut store = RootCertStore::empty();
            for root in &roots {
                let wrong = |error| ConfigError::new(format!("not usable: {error}")).at("ca");
                store.add(root.clone()).map_err(wrong)?;
            }
            let inner = WebPkiServerVerifier::builder_with_provider(Arc::new(store), provider);
            let inner =
                inner.build().map_err(|error| ConfigError::new(error.to_string()).at("ca"))?;
            let own = if table.ca.is_some() { roots.clone() } else { Vec::new() };
            let trusted = Arc::new(Trusted { inner, own, name, verify_name });
            builder.dangerous().with_custom_certificate_verifier(trusted)
        } else {
            let any = Arc::new(AnyCertificate(provider));
            builder.dangerous().with_custom_certificate_verifier(any)
        };
        let identity = match (&table.cert, &table.key) {
            (None, None) => None,
            (Some(cert), Some(key)) => Some((dir.join(cert), dir.join(key))),
            (Some(_), None) => {
                let why = "the key of this certificate is missing: add key = \"FILE\"";
                return Err(ConfigError::new(why).at("cert"));
            }
            (None, Some(_)) => {
                let why = "the certificate of this key is missing: add cert = \"FILE\"";
                return Err(ConfigError::new(why).at("key"));
            }
        };
        let config = match &identity {
            None => builder.with_no_client_auth(),
            Some((cert, key)) => {
                let chain = certificates(cert).map_err(|m| m.at("cert"))?;
                let read = PrivateKeyDer::from_pem_file(key);
                let private = read.map_err(|error| unreadable(key, &error).at("key"))?;
                let wrong = |error| ConfigError::new(format!("not usable: {error}")).at("cert");
                builder.with_client_auth_cert(chain, private).map_err(wrong)?
            }
        };
        Ok(Connector { config: Arc::new(config), server_name: table.server_name.clone() })
    }

    /// Secures a connection to `host`, a name or an IP address without a port.
    ///
    /// # Errors
    /// If the handshake fails, as with a certificate that is not trusted. Its message says why.
    pub(crate) async fn secure(&self, stream: TcpStream, host: &str) -> io::Result<Stream> {
        let name = server_name(self.server_name.as_deref().unwrap_or(host))?;
        let connector = TlsConnector::from(self.config.clone());
        let secured = connector.connect(name, stream).await;
        let secured = secured.map_err(|error| io::Error::other(handshake_error(&error)))?;
        Ok(Stream::Tls(Box::new(secured)))
    }

    /// The settings of rustls, for a library that connects on its own.
    pub(crate) fn config(&self) -> ClientConfig {
        ClientConfig::clone(&self.config)
    }
}

/// The message for a failed handshake, with the fix if the certificate has another name.
pub(crate) fn handshake_error(error: &io::Error) -> String {
    // Each layer wraps the error of the one below.
    let mut inner = error;
    while let Some(wrapped) = inner.get_ref().and_then(|cause| cause.downcast_ref()) {
        inner = wrapped;
    }
    match inner.get_ref().and_then(|cause| cause.downcast_ref()).is_some_and(is_wrong_name) {
        true => format!("TLS: {error}; set tls.server-name, or tls.verify-name = false"),
        false => format!("TLS: {error}"),
    }
}

/// Settings that trust no server, for a library that needs some even without TLS.
pub(crate) fn unused_config() -> Result<ClientConfig, rustls::Error> {
    let builder = ClientConfig::builder_with_provider(Arc::new(provider()));
    let builder = builder.with_safe_default_protocol_versions()?;
    Ok(builder.with_root_certificates(RootCertStore::empty()).with_no_client_auth())
}

/// ring, which also signs NATS logins. The only advantage of aws-lc here is post-quantum keys.
#[expect(deprecated, reason = "rustls deprecates ring for want of post-quantum algorithms")]
fn provider() -> CryptoProvider {
    ring::default_provider()
}

fn server_name(name: &str) -> io::Result<ServerName<'static>> {
    let bare = name.trim_start_matches('[').trim_end_matches(']');
    let wrong = |_| {
        let why = format!("invalid server name \"{name}\": expected a DNS name or an IP address");
        io::Error::new(io::ErrorKind::InvalidInput, why)
    };
    ServerName::try_from(bare.to_owned()).map_err(wrong)
}

/// The root certificates of this machine.
fn system_roots() -> Result<Vec<CertificateDer<'static>>, ConfigError> {
    let mut roots = rustls_native_certs::load_native_certs().certs;
    // Some machines have root certificates that no library accepts.
    let mut store = RootCertStore::empty();
    roots.retain(|root| store.add(root.clone()).is_ok());
    if roots.is_empty() {
        let why = "this machine has no root certificates: install the package ca-certificates, \
                   or name a file, as in tls = { ca = \"ca.pem\" }";
        return Err(ConfigError::new(why));
    }
    Ok(roots)
}

fn certificates(file: &Path) -> Result<Vec<CertificateDer<'static>>, ConfigError> {
    let read = CertificateDer::pem_file_iter(file).and_then(Iterator::collect);
    let certificates: Vec<_> = read.map_err(|error| unreadable(file, &error))?;
    if certificates.is_empty() {
        return Err(ConfigError::new(format!("{}: no certificate in PEM format", file.display())));
    }
    Ok(certificates)
}

fn unreadable(file: &Path, error: &rustls::pki_types::pem::Error) -> ConfigError {
    ConfigError::new(format!("{}: {error}", file.display()))
}

/// A connection, plain or secured.
#[derive(Debug)]
pub(crate) enum Stream {
    /// TCP.
    Plain(TcpStream),
    /// TLS over TCP.
    Tls(Box<TlsStream<TcpStream>>),
}

impl Stream {
    /// Connects to `address`, `host:port`, and secures the connection if a connector is given.
    ///
    /// # Errors
    /// If no connection is established. Only a handshake was sent.
    pub(crate) async fn connect(address: &str, tls: Option<&Connector>) -> io::Result<Stream> {
        let stream = TcpStream::connect(address).await?;
        stream.set_nodelay(true)?;
        let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
        match tls {
            Some(tls) => tls.secure(stream, host).await,
            None => Ok(Stream::Plain(stream)),
        }
    }

    /// Reads the data that has arrived, without waiting: 0 bytes mean that the other side has
    /// closed the connection.
    ///
    /// # Errors
    /// `WouldBlock` if nothing has arrived; any other error if the connection broke.
    pub(crate) fn try_read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match self {
            Stream::Plain(stream) => stream.try_read(buffer),
            Stream::Tls(stream) => {
                let mut context = Context::from_waker(Waker::noop());
                let mut buffer = ReadBuf::new(buffer);
                match Pin::new(stream).poll_read(&mut context, &mut buffer) {
                    Poll::Ready(done) => done.map(|()| buffer.filled().len()),
                    Poll::Pending => Err(io::ErrorKind::WouldBlock.into()),
                }
            }
        }
    }
}

impl AsyncRead for Stream {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Stream::Plain(stream) => Pin::new(stream).poll_read(context, buffer),
            Stream::Tls(stream) => Pin::new(stream).poll_read(context, buffer),
        }
    }
}

impl AsyncWrite for Stream {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Stream::Plain(stream) => Pin::new(stream).poll_write(context, bytes),
            Stream::Tls(stream) => Pin::new(stream).poll_write(context, bytes),
        }
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Stream::Plain(stream) => Pin::new(stream).poll_flush(context),
            Stream::Tls(stream) => Pin::new(stream).poll_flush(context),
        }
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Stream::Plain(stream) => Pin::new(stream).poll_shutdown(context),
            Stream::Tls(stream) => Pin::new(stream).poll_shutdown(context),
        }
    }
}

/// Certificates and servers for tests.
#[cfg(test)]
pub(crate) mod stand_in {
    use danso_vocab::Value;
    use rcgen::{BasicConstraints, CertificateParams, IsCa, KeyPair};
    use rustls::ServerConfig;
    use rustls::pki_types::PrivateKeyDer;
    use tokio_rustls::TlsAcceptor;

    use super::*;

    /// The server's side of TLS. `ca.pem` in `dir` is its certificate, for 127.0.0.1 and
    /// `db.example`.
    pub(crate) fn acceptor(dir: &Path) -> TlsAcceptor {
        let names = ["127.0.0.1".to_owned(), "db.example".to_owned()];
        let mut params = CertificateParams::new(names).unwrap();
        // With the same extensions as `openssl req -x509` sets.
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let signing_key = KeyPair::generate().unwrap();
        let cert = params.self_signed(&signing_key).unwrap();
        std::fs::write(dir.join("ca.pem"), cert.pem()).unwrap();
        std::fs::write(dir.join("key.pem"), signing_key.serialize_pem()).unwrap();
        let key = PrivateKeyDer::try_from(signing_key.serialize_der()).unwrap();
        let config = ServerConfig::builder_with_provider(Arc::new(provider()));
        let config = config.with_safe_default_protocol_versions().unwrap().with_no_client_auth();
        let config = config.with_single_cert(vec![cert.der().clone()], key).unwrap();
        TlsAcceptor::from(Arc::new(config))
    }

    /// The setting `tls` from its JSON form.
    pub(crate) fn setting(json: &str) -> Result<Tls, ConfigError> {
        let value: Value = danso_vocab::codec::json::from_str(json).unwrap();
        #[derive(Deserialize)]
        struct Client {
            tls: Tls,
        }
        crate::config::parse::<Client>(&Value::from_entries([("tls", value)]))
            .map(|client| client.tls)
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    use super::stand_in::{acceptor, setting};
    use super::*;

    /// The data that a client with these settings reads from a server that sends `hello` over TLS.
    async fn greeted(json: &str, dir: &Path) -> Result<String, String> {
        let acceptor = acceptor(dir);
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        tokio::spawn(async move {
            let (stream, _) = listener.accept().await.unwrap();
            if let Ok(mut stream) = acceptor.accept(stream).await {
                let _ = stream.write_all(b"hello").await;
                let _ = stream.read(&mut [0]).await;
            }
        });
        let tls = setting(json).unwrap().connector(dir).map_err(|error| error.to_string())?;
        let connected = Stream::connect(&address, tls.as_ref()).await;
        let mut stream = connected.map_err(|error| error.to_string())?;
        let mut output = [0; 5];
        stream.read_exact(&mut output).await.map_err(|error| error.to_string())?;
        assert_eq!(stream.try_read(&mut [0]).unwrap_err().kind(), io::ErrorKind::WouldBlock);
        Ok(String::from_utf8_lossy(&output).into_owned())
    }

    #[tokio::test]
    async fn the_server_is_verified_unless_that_is_switched_off() {
        let dir = tempfile::tempdir().unwrap();
        for trusting in [
            r#"{"ca": "ca.pem"}"#,
            r#"{"ca": "ca.pem", "server-name": "db.example"}"#,
            r#"{"ca": "ca.pem", "cert": "ca.pem", "key": "key.pem"}"#,
            r#"{"verify": false}"#,
            r#"{"ca": "ca.pem", "server-name": "other.example", "verify-name": false}"#,
        ] {
            assert_eq!(greeted(trusting, dir.path()).await.as_deref(), Ok("hello"), "{trusting}");
        }
        let other = r#"{"ca": "ca.pem", "server-name": "other.example"}"#;
        let refused = greeted(other, dir.path()).await.unwrap_err();
        assert!(refused.contains("not valid for name"), "{refused}");
        assert!(refused.ends_with("tls.verify-name = false"), "{refused}");
        // Trusts other certificates than that of the server.
        let ours = tempfile::tempdir().unwrap();
        acceptor(ours.path());
        for name in [true, false] {
            let ours = ours.path().display();
            let other = format!(r#"{{"ca": "{ours}/ca.pem", "verify-name": {name}}}"#);
            let refused = greeted(&other, dir.path()).await.unwrap_err();
            assert!(refused.starts_with("TLS: invalid peer certificate"), "{refused}");
        }
    }

    #[test]
    fn settings_are_checked_before_a_run() {
        let dir = tempfile::tempdir().unwrap();
        acceptor(dir.path());
        let connector = |json: &str| setting(json).unwrap().connector(dir.path());
        assert!(connector("false").unwrap().is_none());
        for (json, at) in [
            (r#"{"ca": "none.pem"}"#, "ca"),
            (r#"{"ca": "key.pem"}"#, "ca"),
            (r#"{"ca": "ca.pem", "verify": false}"#, "ca"),
            (r#"{"verify-name": false}"#, "verify-name"),
            (r#"{"verify-name": true, "verify": false}"#, "verify-name"),
            (r#"{"ca": "ca.pem", "cert": "ca.pem"}"#, "cert"),
            (r#"{"ca": "ca.pem", "key": "key.pem"}"#, "key"),
            (r#"{"ca": "ca.pem", "cert": "ca.pem", "key": "ca.pem"}"#, "key"),
            (r#"{"ca": "ca.pem", "server-name": "a b"}"#, "server-name"),
        ] {
            assert_eq!(connector(json).unwrap_err().at, ["tls", at], "{json}");
        }
        let wrong = setting(r#"{"verfy": false}"#).unwrap_err();
        assert!(wrong.why.contains("did you mean `verify`?"), "{wrong}");
        assert!(setting("3").unwrap_err().why.contains("true, false or a table"));
    }
}

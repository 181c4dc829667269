//! Logging in: the handshake, and the ways to prove that one knows the password.
//!
//! `caching_sha2_password`, the default of MySQL, sends the password itself if the server has not
//! seen it since its start: over TLS, or encrypted with the server's key.

use std::io;

use ring::digest::{Algorithm, SHA1_FOR_LEGACY_USE_ONLY as SHA1, SHA256, digest};

use super::packets::{Fields, Packets};
use super::{Error, refused, rsa};
use crate::client::sql::Login;
use crate::client::wire::nonsense;
use crate::tls::Stream;

/// What this client supports: protocol 4.1, transactions, several results, authentication by
/// plugin; and that rows that an `UPDATE` finds count as affected.
const CAPABILITIES: u32 = 0x000f_a207;
/// A database is named.
const DATABASE: u32 = 8;
/// TLS.
const SSL: u32 = 0x800;
/// `utf8mb4`.
const CHARSET: u8 = 45;
/// The maximum number of bytes of a packet during the handshake.
const SHORT: u64 = 1 << 16;

const NATIVE: &[u8] = b"mysql_native_password";
const CACHING: &[u8] = b"caching_sha2_password";

/// What the server sends first.
struct Greeting {
    capabilities: u32,
    challenge: Vec<u8>,
    /// The way to authenticate that it prefers.
    plugin: Vec<u8>,
}

/// Connects to `address`, `host:port`, and logs in.
pub(super) async fn open(address: &str, login: &Login) -> Result<Packets, Error> {
    let mut packets = Packets::new(Stream::connect(address, None).await?);
    let greeting = greeting(&receive(&mut packets).await?)?;
    let mut capabilities = CAPABILITIES;
    if login.database.is_some() {
        capabilities |= DATABASE;
    }
    let head = |capabilities: u32| {
        let head = [&capabilities.to_le_bytes()[..], &[0xff, 0xff, 0xff, 0, CHARSET], &[0; 23]];
        head.concat()
    };
    if let Some(tls) = &login.tls {
        if greeting.capabilities & SSL == 0 {
            return Err(io::Error::other("the server does not offer TLS").into());
        }
        capabilities |= SSL;
        packets.send(&head(capabilities)).await?;
        let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
        packets = packets.secure(tls, host).await?;
    }
    let password = login.password.as_ref().map(|password| password.reveal()).unwrap_or_default();
    let mut proof = Proof { challenge: greeting.challenge, password: password.as_bytes() };
    // A server that wants another way says so.
    let plugin = if greeting.plugin == CACHING { CACHING } else { NATIVE };
    let answer = proof.answer(plugin);
    let mut response = head(capabilities);
    response.extend_from_slice(login.user.reveal().as_bytes());
    response.extend_from_slice(&[0, answer.len() as u8]);
    response.extend_from_slice(&answer);
    if let Some(database) = &login.database {
        response.extend_from_slice(database.reveal().as_bytes());
        response.push(0);
    }
    response.extend_from_slice(plugin);
    response.push(0);
    packets.send(&response).await?;
    loop {
        let packet = receive(&mut packets).await?;
        let answer = match packet.split_first() {
            Some((0, _)) => return Ok(packets),
            Some((0xfe, rest)) => proof.switch(rest)?,
            // The server knows the password already.
            Some((1, [3])) => continue,
            Some((1, [4])) if login.tls.is_some() => [proof.password, &[0]].concat(),
            // It sends its key.
            Some((1, [4])) => vec![2],
            Some((1, key)) => proof.encrypted(key)?,
            _ => return Err(nonsense("no response to the login").into()),
        };
        packets.send(&answer).await?;
    }
}

async fn receive(packets: &mut Packets) -> Result<Vec<u8>, Error> {
    refused(packets.receive(SHORT).await?)
}

fn greeting(packet: &[u8]) -> io::Result<Greeting> {
    let mut fields = Fields(packet);
    if fields.number(1)? != 10 {
        return Err(nonsense("no greeting of MySQL"));
    }
    fields.line();
    fields.number(4)?;
    let mut challenge = fields.bytes(8)?.to_vec();
    fields.number(1)?;
    let low = fields.number(2)?;
    fields.number(3)?;
    let capabilities = (low | fields.number(2)? << 16) as u32;
    let length = fields.number(1)? as usize;
    fields.bytes(10)?;
    let rest = fields.bytes(length.saturating_sub(8).max(13))?;
    challenge.extend_from_slice(rest.strip_suffix(&[0]).unwrap_or(rest));
    Ok(Greeting { capabilities, challenge, plugin: fields.line().to_vec() })
}

/// Proves that the client knows the password.
struct Proof<'p> {
    challenge: Vec<u8>,
    password: &'p [u8],
}

impl Proof<'_> {
    /// The response to the server's challenge.
    fn answer(&self, plugin: &[u8]) -> Vec<u8> {
        if self.password.is_empty() {
            return Vec::new();
        }
        let hash = |of: &'static Algorithm, parts: &[&[u8]]| digest(of, &parts.concat());
        let (once, mask) = if plugin == NATIVE {
            let once = hash(&SHA1, &[self.password]);
            let twice = hash(&SHA1, &[once.as_ref()]);
            (once, hash(&SHA1, &[&self.challenge, twice.as_ref()]))
        } else {
            let once = hash(&SHA256, &[self.password]);
            let twice = hash(&SHA256, &[once.as_ref()]);
            (once, hash(&SHA256, &[twice.as_ref(), &self.challenge]))
        };
        once.as_ref().iter().zip(mask.as_ref()).map(|(a, b)| a ^ b).collect()
    }

    /// The same if the server asks for another way, with a new challenge.
    fn switch(&mut self, request: &[u8]) -> io::Result<Vec<u8>> {
        let mut fields = Fields(request);
        let plugin = fields.line();
        if plugin != NATIVE && plugin != CACHING {
            let name = String::from_utf8_lossy(plugin);
            let why = format!(
                "the user must log in with {name}: use mysql_native_password or caching_sha2_password"
            );
            return Err(io::Error::other(why));
        }
        self.challenge = fields.0.strip_suffix(&[0]).unwrap_or(fields.0).to_vec();
        Ok(self.answer(plugin))
    }

    /// The password, encrypted with the server's key.
    fn encrypted(&self, key: &[u8]) -> io::Result<Vec<u8>> {
        if self.challenge.is_empty() {
            return Err(nonsense("no challenge"));
        }
        let plain = self.password.iter().chain(&[0]);
        let hidden: Vec<u8> =
            plain.zip(self.challenge.iter().cycle()).map(|(byte, mask)| byte ^ mask).collect();
        rsa::encrypt(&hidden, key).ok_or_else(|| nonsense("a key that is not usable"))
    }
}

#[cfg(test)]
mod tests {
    use danso_vocab::Value;
    use tokio::net::TcpListener;

    use super::*;
    use crate::mistake::read;

    const CHALLENGE: &[u8] = b"12345678123456789012";

    fn hex(bytes: &[u8]) -> String {
        bytes.iter().map(|byte| format!("{byte:02x}")).collect()
    }

    #[test]
    fn the_response_proves_the_password() {
        // Computed with Python's hashlib.
        let native = "6999f740106feb3c13d410726db6251ab3047654";
        let caching = "00f63d4246620596e1ebffde717c6b41844e2961839690203cbc3377ed566534";
        let mut proof = Proof { challenge: CHALLENGE.to_vec(), password: b"secret" };
        assert_eq!(hex(&proof.answer(NATIVE)), native);
        assert_eq!(hex(&proof.answer(CACHING)), caching);
        let request = [NATIVE, &[0], CHALLENGE, &[0]].concat();
        assert_eq!(hex(&proof.switch(&request).unwrap()), native);
        let why = proof.switch(b"client_ed25519\0").unwrap_err().to_string();
        assert!(why.contains("client_ed25519: use mysql_native_password"), "{why}");
        proof.password = b"";
        assert!(proof.answer(CACHING).is_empty());
    }

    /// Logs in to a server that sends these packets after its greeting; what the client answered.
    async fn exchange(packets: &[&[u8]]) -> (Result<(), Error>, Vec<Vec<u8>>) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let secret = |text: &str| read(&Value::from(text)).unwrap();
        let (user, password) = (secret("me"), Some(secret("secret")));
        let login = Login { user, password, database: None, tls: None, most: 1 << 20 };
        let serve = async {
            let mut server = Packets::new(Stream::Plain(listener.accept().await.unwrap().0));
            let greeting = [
                &b"\x0a9.0\0\x01\0\0\0"[..],
                &CHALLENGE[..8],
                &[0, 0xff, 0xf7, CHARSET, 2, 0, 0xff, 0xff, 21],
                &[0; 10],
                &CHALLENGE[8..],
                &[0],
                CACHING,
                &[0],
            ];
            server.send(&greeting.concat()).await.unwrap();
            let mut answers = vec![server.receive(SHORT).await.unwrap()];
            for packet in packets {
                server.send(packet).await.unwrap();
                // The client answers a request for its password, a key and another challenge.
                if !matches!(packet, [0 | 0xff, ..] | [1, 3]) {
                    answers.push(server.receive(SHORT).await.unwrap());
                }
            }
            answers
        };
        let (opened, answers) = tokio::join!(open(&address, &login), serve);
        (opened.map(drop), answers)
    }

    #[tokio::test]
    async fn a_server_asks_for_what_it_needs() {
        let (opened, answers) = exchange(&[&[1, 3], &[0, 0]]).await;
        opened.unwrap();
        assert_eq!(answers.len(), 1);
        assert!(answers[0].ends_with(b"caching_sha2_password\0"));
        // It has not seen the password yet, and sends its key.
        let key = [&[1], rsa::tests::PUBLIC.as_bytes()].concat();
        let (opened, answers) = exchange(&[&[1, 4], &key, &[0, 0]]).await;
        opened.unwrap();
        assert_eq!((answers[1].as_slice(), answers[2].len()), (&[2][..], 64));
        let (refused, _) = exchange(&[b"\xff\x15\x04#28000Access denied"]).await;
        assert!(matches!(refused, Err(Error::Refused(1045, why)) if why == "Access denied"));
    }
}

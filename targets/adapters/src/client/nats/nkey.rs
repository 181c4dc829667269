//! [`Nkey`]: NATS' keys, Ed25519 in an alphabet of 32 letters.
//!
//! A key consists of two bytes with its type, 32 bytes, and a checksum (CRC-16/XMODEM, the low byte
//! first), in base32 without padding. Because of its first byte, the public key of a user begins
//! with `U`; a seed begins with `S` and the letter for the type of its key.
//!
//! The `nkeys` crate is not used, because it brings a second implementation of Ed25519 beside ring's.

use std::fmt;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use crc::{CRC_16_XMODEM, Crc};
use data_encoding::BASE32_NOPAD;
use ring::signature::{Ed25519KeyPair, KeyPair};

/// The type byte of a user's public key.
const USER: u8 = 20 << 3;
/// The type of a seed, in the upper five bits.
const SEED: u8 = 18 << 3;

/// A user's key.
pub(super) struct Nkey {
    pair: Ed25519KeyPair,
    public: String,
}

impl fmt::Debug for Nkey {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.public)
    }
}

impl Nkey {
    /// Reads a seed, `SU…`.
    ///
    /// # Errors
    /// If it is invalid. The error does not repeat it.
    pub(super) fn new(seed: &str) -> Result<Nkey, String> {
        let wrong = || "this is not the seed of a user: it begins with SU and has 58 characters";
        let bytes = BASE32_NOPAD.decode(seed.trim().as_bytes()).map_err(|_| wrong())?;
        let (key, sum) = bytes.split_last_chunk::<2>().ok_or_else(wrong)?;
        let kind = key.first().map(|first| first & 0xf8);
        let of = key.first().zip(key.get(1)).map(|(a, b)| (a & 7) << 5 | b >> 3);
        if key.len() != 34 || kind != Some(SEED) || of != Some(USER) || checksum(key) != *sum {
            return Err(wrong().to_owned());
        }
        let pair = Ed25519KeyPair::from_seed_unchecked(&key[2..]).map_err(|_| wrong())?;
        let mut public = vec![USER];
        public.extend_from_slice(pair.public_key().as_ref());
        public.extend_from_slice(&checksum(&public));
        Ok(Nkey { pair, public: BASE32_NOPAD.encode(&public) })
    }

    /// The public key, which the server knows.
    pub(super) fn public(&self) -> &str {
        &self.public
    }

    /// The signature of a server's challenge.
    pub(super) fn sign(&self, nonce: &str) -> String {
        URL_SAFE_NO_PAD.encode(self.pair.sign(nonce.as_bytes()))
    }
}

fn checksum(bytes: &[u8]) -> [u8; 2] {
    Crc::<u16>::new(&CRC_16_XMODEM).checksum(bytes).to_le_bytes()
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// The seed of a user, made from these bytes.
    pub(in super::super) fn seed(bytes: [u8; 32]) -> String {
        let mut key = vec![SEED | USER >> 5, (USER & 31) << 3];
        key.extend_from_slice(&bytes);
        key.extend_from_slice(&checksum(&key));
        BASE32_NOPAD.encode(&key)
    }

    #[test]
    fn a_seed_gives_the_key_that_servers_know() {
        let seed = seed([7; 32]);
        assert!(seed.starts_with("SU") && seed.len() == 58, "{seed}");
        let key = Nkey::new(&seed).unwrap();
        // Computed with RFC 8032's own code.
        assert_eq!(key.public(), "UDVEU3DD4KOFECV66VIHWEZOYX4ZKR3WV27L464SIIPOU2IUI3JCYSJF");
        let bytes = BASE32_NOPAD.decode(key.public().as_bytes()).unwrap();
        assert_eq!(checksum(&bytes[..33]), bytes[33..]);
        let verify =
            ring::signature::UnparsedPublicKey::new(&ring::signature::ED25519, &bytes[1..33]);
        let signature = URL_SAFE_NO_PAD.decode(key.sign("nonce")).unwrap();
        verify.verify(b"nonce", &signature).unwrap();
        for wrong in ["", "SU", "hello", key.public(), &seed.replace('A', "B"), &seed[..57]] {
            let error = Nkey::new(wrong).unwrap_err();
            assert!(error.contains("begins with SU"), "{wrong}");
        }
    }
}

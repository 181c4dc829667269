//! Encrypting a password with a server's RSA key: OAEP with SHA-1, as MySQL wants it.

use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY as SHA1, digest};
use ring::rand::{SecureRandom, SystemRandom};
use rustls::pki_types::SubjectPublicKeyInfoDer;
use rustls::pki_types::pem::PemObject;

/// The length of a hash.
const HASH: usize = 20;
/// The maximum length of a key, in bytes: 8192 bits.
const KEY: usize = 1 << 10;

/// The message, encrypted with a key in PEM format. `None` if that is impossible.
pub(super) fn encrypt(message: &[u8], pem: &[u8]) -> Option<Vec<u8>> {
    let der = SubjectPublicKeyInfoDer::from_pem_slice(pem).ok()?;
    let (modulus, exponent) = key(&der)?;
    let length = modulus.len();
    let space = length.checked_sub(2 * HASH + 2 + message.len()).filter(|_| length <= KEY)?;
    let mut seed = [0; HASH];
    SystemRandom::new().fill(&mut seed).ok()?;
    let mut data = [digest(&SHA1, b"").as_ref(), &vec![0; space], &[1], message].concat();
    mask(&mut data, &seed);
    mask(&mut seed, &data);
    let padded = [&[0], &seed[..], &data].concat();
    Some(power(&padded, exponent, modulus))
}

/// The modulus and the exponent of a key, without leading zeros.
fn key(der: &[u8]) -> Option<(&[u8], &[u8])> {
    let (info, _) = element(der)?;
    let (_, bits) = element(info)?;
    let (numbers, _) = element(element(bits)?.0.get(1..)?)?;
    let (modulus, rest) = element(numbers)?;
    let (exponent, _) = element(rest)?;
    let bare = |number: &'_ [u8]| number.iter().take_while(|byte| **byte == 0).count();
    let (modulus, exponent) = (&modulus[bare(modulus)..], &exponent[bare(exponent)..]);
    (!modulus.is_empty()).then_some((modulus, exponent))
}

/// The content of the first element, and what follows it.
fn element(der: &[u8]) -> Option<(&[u8], &[u8])> {
    let (first, rest) = der.get(1..)?.split_first()?;
    let (length, rest) = match first {
        0x81..=0x84 => {
            let (size, rest) = rest.split_at_checked(usize::from(first & 0x7f))?;
            (size.iter().fold(0, |length, byte| length << 8 | usize::from(*byte)), rest)
        }
        short => (usize::from(*short), rest),
    };
    rest.split_at_checked(length)
}

/// Combines the bytes with a sequence that depends on the seed (MGF1).
fn mask(bytes: &mut [u8], seed: &[u8]) {
    for (count, part) in (0_u32..).zip(bytes.chunks_mut(HASH)) {
        let hash = digest(&SHA1, &[seed, &count.to_be_bytes()].concat());
        part.iter_mut().zip(hash.as_ref()).for_each(|(byte, mask)| *byte ^= mask);
    }
}

/// `base` to the power of `exponent`, modulo `modulus`. Numbers begin with the highest byte.
fn power(base: &[u8], exponent: &[u8], modulus: &[u8]) -> Vec<u8> {
    let words = |bytes: &[u8]| -> Vec<u32> {
        let word = |part: &[u8]| part.iter().fold(0, |word, byte| word << 8 | u32::from(*byte));
        bytes.rchunks(4).map(word).collect()
    };
    let (base, modulus, length) = (words(base), words(modulus), modulus.len());
    let mut result = vec![0; modulus.len()];
    result[0] = 1;
    for byte in exponent {
        for bit in (0..8).rev() {
            result = multiply(&result, &result, &modulus);
            if byte >> bit & 1 == 1 {
                result = multiply(&result, &base, &modulus);
            }
        }
    }
    let bytes: Vec<u8> = result.iter().rev().flat_map(|word| word.to_be_bytes()).collect();
    bytes[bytes.len() - length..].to_vec()
}

/// The product of two numbers, by doubling and adding. Numbers begin with the lowest word.
fn multiply(a: &[u32], b: &[u32], modulus: &[u32]) -> Vec<u32> {
    let mut product = vec![0; modulus.len()];
    for word in b.iter().rev() {
        for bit in (0..32).rev() {
            let same = product.clone();
            add(&mut product, &same, modulus);
            if word >> bit & 1 == 1 {
                add(&mut product, a, modulus);
            }
        }
    }
    product
}

/// Adds a number. Both are less than the modulus, and so is the sum.
fn add(sum: &mut [u32], other: &[u32], modulus: &[u32]) {
    let mut carry = 0;
    for (word, other) in sum.iter_mut().zip(other) {
        carry += u64::from(*word) + u64::from(*other);
        *word = carry as u32;
        carry >>= 32;
    }
    if carry > 0 || sum.iter().rev().ge(modulus.iter().rev()) {
        let mut borrow = false;
        for (word, other) in sum.iter_mut().zip(modulus) {
            let (less, first) = word.overflowing_sub(*other);
            let (less, second) = less.overflowing_sub(u32::from(borrow));
            (*word, borrow) = (less, first || second);
        }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// A key of 512 bits, and the exponent that decrypts.
    pub(in super::super) const PUBLIC: &str = "-----BEGIN PUBLIC KEY-----\n\
        MFwwDQYJKoZIhvcNAQEBBQADSwAwSAJBAM12Q5TMC2i84SouneyWETUwHFfbpsZS\n\
        W0wuTCn5vUW4lPlJ5okKIkXl0bfcUh65pPT5jYx/YEE256Vdk4akwGECAwEAAQ==\n\
        -----END PUBLIC KEY-----\n";
    const PRIVATE: &str = "9aef2f8f293f01404d5b0dc431000901dec1c0cef6385f2a518c280b0f345739\
        bbc25a8b4a12f673119c029b48fbfad86b12e0d408e26fab0ab3abf198ba5241";

    #[test]
    fn the_owner_of_the_key_reads_the_message() {
        let der = SubjectPublicKeyInfoDer::from_pem_slice(PUBLIC.as_bytes()).unwrap();
        let (modulus, exponent) = key(&der).unwrap();
        assert_eq!((modulus.len(), exponent), (64, &[1, 0, 1][..]));
        let private: Vec<u8> =
            (0..64).map(|i| u8::from_str_radix(&PRIVATE[2 * i..2 * i + 2], 16).unwrap()).collect();
        for message in [&b"secret\0"[..], b"", &[7; 22]] {
            let encrypted = encrypt(message, PUBLIC.as_bytes()).unwrap();
            assert_ne!(Some(&encrypted), encrypt(message, PUBLIC.as_bytes()).as_ref());
            let mut plain = power(&encrypted, &private, modulus);
            assert_eq!(plain.remove(0), 0);
            let (seed, data) = plain.split_at_mut(HASH);
            mask(seed, data);
            mask(data, seed);
            assert_eq!(data[..HASH], *digest(&SHA1, b"").as_ref());
            let begin = HASH + data[HASH..].iter().position(|byte| *byte == 1).unwrap();
            assert_eq!(data[begin + 1..], *message);
        }
        assert_eq!(encrypt(&[7; 23], PUBLIC.as_bytes()), None);
        assert_eq!(encrypt(b"", b"no key"), None);
    }

    #[test]
    fn broken_keys_are_refused() {
        let der = SubjectPublicKeyInfoDer::from_pem_slice(PUBLIC.as_bytes()).unwrap();
        assert!((0..der.len()).all(|length| key(&der[..length]).is_none()));
    }
}

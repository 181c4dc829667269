//! The keys with which nodes sign proposals and votes, and the hashes of blocks.
//!
//! All keys are derived from the names of the nodes and a secret that all nodes have, so that a
//! cluster starts without preparation. A real system keeps each private key on its own node.

use std::fmt::Write as _;

use ring::digest::{SHA256, digest};
use ring::signature::{ED25519, Ed25519KeyPair, KeyPair as _, UnparsedPublicKey};
use serde::Serialize;

const SECRET: &str = "the secret of the cluster";

/// The keys of all nodes, in order.
pub(super) struct Keys(Vec<Ed25519KeyPair>);

impl Keys {
    /// The keys of a cluster with this number of nodes.
    pub(super) fn new(nodes: usize) -> Keys {
        let seed = |node: usize| digest(&SHA256, format!("{SECRET}: n{node}").as_bytes());
        // Any 32 bytes are valid.
        let pair = |node| Ed25519KeyPair::from_seed_unchecked(seed(node).as_ref()).ok();
        Keys((1..=nodes).filter_map(pair).collect())
    }

    fn key_pair(&self, node: u16) -> Option<&Ed25519KeyPair> {
        self.0.get(usize::from(node).checked_sub(1)?)
    }

    /// The signature of a node.
    pub(super) fn sign(&self, node: u16, content: &impl Serialize) -> String {
        let signature = self.key_pair(node).map(|pair| pair.sign(&bytes(content)));
        signature.map(|signature| hex(signature.as_ref())).unwrap_or_default()
    }

    /// Whether this is the signature of a node.
    pub(super) fn verify(&self, node: u16, content: &impl Serialize, signature: &str) -> bool {
        let Some((pair, signature)) = self.key_pair(node).zip(unhex(signature)) else {
            return false;
        };
        let public = UnparsedPublicKey::new(&ED25519, pair.public_key().as_ref());
        public.verify(&bytes(content), &signature).is_ok()
    }
}

/// The hash of a block.
pub(super) fn hash(content: &impl Serialize) -> String {
    hex(digest(&SHA256, &bytes(content)).as_ref())
}

fn bytes(content: &impl Serialize) -> Vec<u8> {
    // Numbers, texts and lists always have JSON.
    serde_json::to_vec(content).unwrap_or_default()
}

fn hex(bytes: &[u8]) -> String {
    let mut text = String::with_capacity(2 * bytes.len());
    for byte in bytes {
        let _ = write!(text, "{byte:02x}");
    }
    text
}

fn unhex(text: &str) -> Option<Vec<u8>> {
    let byte = |at: usize| u8::from_str_radix(text.get(at..at + 2)?, 16).ok();
    (0..text.len()).step_by(2).map(byte).collect()
}

//! [`Shard`]: one of the parts into which a suite or a hunt is divided.

use std::fmt;
use std::str::FromStr;

use danso_vocab::Rng;
use serde::{Deserialize, Serialize};

/// The greatest number of shards.
const MAX_COUNT: u16 = 10_000;

/// One of `count` parts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Shard {
    /// Its number, from 1.
    pub index: u16,
    /// The number of all parts.
    pub count: u16,
    /// A hash of what is divided. Only shards that agree in it make a whole.
    pub fingerprint: u32,
}

impl Shard {
    /// This shard of what these texts define.
    #[must_use]
    pub fn of(self, definitions: &[String]) -> Shard {
        let hash = definitions
            .iter()
            .fold(Rng::new(0).split(env!("CARGO_PKG_VERSION")), |hash, it| hash.split(it));
        Shard { fingerprint: (hash.seed() >> 32) as u32, ..self }
    }

    /// Whether the item with this position or hash belongs to it.
    pub fn has(self, item: u64) -> bool {
        item % u64::from(self.count.max(1)) + 1 == u64::from(self.index)
    }
}

impl FromStr for Shard {
    type Err = String;

    fn from_str(text: &str) -> Result<Shard, String> {
        let numbers = text
            .split_once('/')
            .and_then(|(index, count)| index.trim().parse().ok().zip(count.trim().parse().ok()));
        match numbers {
            Some((index @ 1.., count @ ..=MAX_COUNT)) if index <= count => {
                Ok(Shard { index, count, fingerprint: 0 })
            }
            _ => Err(format!("write I/N as in 2/4, with I from 1 to N, and N at most {MAX_COUNT}")),
        }
    }
}

impl fmt::Display for Shard {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}/{}", self.index, self.count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_item_has_one_shard() {
        let shards = ["1/3", "2/3", " 3 / 3"].map(|it| it.parse::<Shard>().unwrap());
        assert!((0..20).all(|item| shards.iter().filter(|it| it.has(item)).count() == 1));
        for bad in ["0/3", "4/3", "1/0", "1", "/", "a/b", "1/2/3", "-1/2", "1/10001"] {
            assert!(bad.parse::<Shard>().is_err(), "{bad}");
        }
    }
}

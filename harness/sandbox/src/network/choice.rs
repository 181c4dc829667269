//! [`Choice`]: the network that the user requests. Only parses the option, does not check the
//! machine.

use std::fmt;
use std::str::FromStr;

use strum::IntoStaticStr;

use super::NetworkError;

/// The values of `--network`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum Choice {
    /// The best that this machine supports: the switch, else nft, else the proxy.
    #[default]
    Auto,
    /// The user-space switch, or an error that names the missing privilege.
    Switch,
    /// Rules of the kernel's packet filter, or an error that names the missing privilege.
    Nft,
    /// TCP relays on loopback.
    Proxy,
    /// Plain loopback; links cannot be cut.
    None,
    /// The packet filters of the machines that the nodes run on. Targets on such machines always
    /// use them.
    Hosts,
}

impl Choice {
    /// All choices, in the order the help lists them. It omits the last one: a target whose nodes
    /// run on other machines selects it, and no other target accepts it.
    pub const ALL: [Choice; 6] =
        [Choice::Auto, Choice::Switch, Choice::Nft, Choice::Proxy, Choice::None, Choice::Hosts];

    /// The name on the command line.
    pub fn word(self) -> &'static str {
        self.into()
    }
}

impl fmt::Display for Choice {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(self.word())
    }
}

impl FromStr for Choice {
    type Err = NetworkError;

    fn from_str(word: &str) -> Result<Self, Self::Err> {
        Choice::ALL.into_iter().find(|choice| choice.word() == word).ok_or_else(|| {
            NetworkError(format!("unknown network `{word}`; use auto, switch, nft, proxy or none"))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_round_trip() {
        for choice in Choice::ALL {
            assert_eq!(choice.word().parse::<Choice>().unwrap(), choice);
        }
    }

    #[test]
    fn wrong_words_are_answered_with_the_right_ones() {
        let error = "tc".parse::<Choice>().unwrap_err().to_string();
        assert!(error.contains("`tc`") && error.contains("switch"), "{error}");
    }
}

//! [`Bursts`]: the calls of an unknown protocol, in which the two sides take turns.

use crate::event::{Event, Reply, Request, Side};
use crate::protocol::{Ids, Progress, Protocol, Stop};
use crate::values::{MAX_VALUES, first};

/// The number of words in a name.
const WORDS: usize = 4;
/// A longer word is taken for a value.
const MAX_WORD: usize = 24;

/// Finds the first data of each turn.
#[derive(Debug, Default)]
pub(crate) struct Turns {
    /// Whether the client has sent the latest data.
    is_asking: bool,
    /// The request of the latest turn of the client, until it has a reply.
    open: Option<u64>,
}

impl Turns {
    /// The event for more data from `side`. `name` returns `None` for data that must not be a call.
    pub(crate) fn event(
        &mut self,
        side: Side,
        values: &[u8],
        ids: &mut Ids,
        name: impl FnOnce() -> Option<String>,
    ) -> Option<Event> {
        let was_asking = std::mem::replace(&mut self.is_asking, side == Side::Client);
        match side {
            Side::Client if was_asking => None,
            Side::Client => {
                let (name, id, values) = (name()?, ids.next(), values.to_vec());
                self.open = Some(id);
                let request = Request { id, name, has_effect: true, transaction: None, values };
                Some(Event::Request(request))
            }
            Side::Server => {
                let (id, status) = (self.open.take()?, "reply".to_owned());
                Some(Event::Reply(Reply { id, status, is_idle: false, values: values.to_vec() }))
            }
        }
    }
}

/// Treats each turn of the client as a request.
#[derive(Debug, Default)]
pub(crate) struct Bursts {
    turns: Turns,
    hides_words: bool,
}

impl Bursts {
    /// For the rest of a connection whose protocol was known. Its first words would include
    /// literals and headers, or be random as in a WebSocket, so names have only sizes.
    pub(crate) fn named_by_size() -> Bursts {
        Bursts { hides_words: true, ..Bursts::default() }
    }
}

impl Protocol for Bursts {
    fn step(&mut self, side: Side, bytes: &[u8], ids: &mut Ids) -> Result<Progress, Stop> {
        let start = first(bytes, MAX_VALUES);
        let name = || {
            if tokens(start).any(is_login) {
                return None;
            }
            let words = if self.hides_words { String::new() } else { words(start) };
            let size = bytes.len().next_power_of_two();
            Some(if words.is_empty() { format!("{size} bytes") } else { words })
        };
        Ok((bytes.len(), self.turns.event(side, start, ids, name)))
    }

    fn is_opaque(&self) -> bool {
        true
    }
}

fn tokens(bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    bytes.split(|byte| !byte.is_ascii_alphanumeric()).filter(|token| token.len() >= 3)
}

fn words(bytes: &[u8]) -> String {
    let is_word = |word: &&[u8]| word.len() <= MAX_WORD && word.iter().all(u8::is_ascii_alphabetic);
    let words = tokens(bytes).filter(is_word).take(WORDS);
    words.map(String::from_utf8_lossy).collect::<Vec<_>>().join(" ")
}

fn is_login(token: &[u8]) -> bool {
    const WHOLE: [&str; 7] = ["auth", "pass", "pwd", "connect", "amqplain", "apikey", "oauth"];
    // These also occur in compounds, such as `saslStart` and `accessToken`.
    const AFFIXES: [&str; 12] = [
        "authent",
        "authoriz",
        "login",
        "password",
        "passwd",
        "passcode",
        "token",
        "secret",
        "sasl",
        "digest",
        "bearer",
        "credential",
    ];
    let has_affix = |affix: &&str| {
        let Some(rest) = token.len().checked_sub(affix.len()) else { return false };
        token[..affix.len()].eq_ignore_ascii_case(affix.as_bytes())
            || token[rest..].eq_ignore_ascii_case(affix.as_bytes())
    };
    WHOLE.iter().any(|word| token.eq_ignore_ascii_case(word.as_bytes()))
        || AFFIXES.iter().any(has_affix)
}

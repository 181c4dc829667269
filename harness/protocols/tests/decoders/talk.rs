//! [`Talk`]: feeds a decoder, and describes its events.

use danso_protocols::{Decoder, Event, Side};

#[derive(Default)]
pub(crate) struct Talk {
    pub(crate) decoder: Decoder,
    /// Those of the latest event.
    pub(crate) values: String,
    /// That of the latest request.
    pub(crate) is_incidental: bool,
    /// The id that is shown as 0.
    pub(crate) first_id: u64,
}

impl Talk {
    /// Checks that the only call was a login, and numbers further calls from 0.
    pub(crate) fn after_login(self) -> Talk {
        assert_eq!((self.is_incidental, &*self.values), (true, ""));
        Talk { first_id: 1, ..self }
    }

    /// Each request as `ID NAME`, with `!` after the id for an effect, and `[TRANSACTION]` at the end.
    pub(crate) fn client(&mut self, bytes: impl AsRef<[u8]>) -> Vec<String> {
        self.send(Side::Client, bytes.as_ref())
    }

    /// Each reply as `ID STATUS`, with `idle` at the end if it is.
    pub(crate) fn server(&mut self, bytes: impl AsRef<[u8]>) -> Vec<String> {
        self.send(Side::Server, bytes.as_ref())
    }

    fn send(&mut self, side: Side, mut bytes: &[u8]) -> Vec<String> {
        let mut lines = Vec::new();
        while !bytes.is_empty() {
            let (used, event) = self.decoder.feed(side, bytes);
            bytes = &bytes[used..];
            let (line, values) = match event {
                None => continue,
                Some(Event::Request(it)) => {
                    self.is_incidental = it.is_incidental;
                    let effect = if it.has_effect { "!" } else { "" };
                    let transaction = it.transaction.map(|n| format!(" [{n}]")).unwrap_or_default();
                    (
                        format!("{}{effect} {}{transaction}", it.id - self.first_id, it.name),
                        it.values,
                    )
                }
                Some(Event::Reply(it)) => {
                    let idle = if it.is_idle { " idle" } else { "" };
                    (format!("{} {}{idle}", it.id - self.first_id, it.status), it.values)
                }
            };
            self.values = String::from_utf8_lossy(&values).into_owned();
            lines.push(line);
        }
        lines
    }
}

pub(crate) const NONE: [&str; 0] = [];

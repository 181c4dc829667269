//! [`Reader`]: finds the operations of NATS in one direction, and keeps the start of their payloads.

use crate::protocol::Stop;
use crate::values::{self, MAX_VALUES, first};

/// The server's default limit for a control line. Only the verb of a longer one is needed.
const MAX_LINE: usize = 4096;
/// The start of the headers if a status code follows.
const VERSION: &[u8] = b"NATS/1.0 ";
const CODE_DIGITS: usize = 3;
const LINE_BREAK: usize = 2;

#[derive(Debug, Default)]
pub(super) struct Operation {
    /// In capitals, and without the `H` that announces headers.
    pub(super) verb: String,
    pub(super) subject: Vec<u8>,
    pub(super) reply_to: Option<Vec<u8>>,
    pub(super) payload: Vec<u8>,
    /// Only up to the status code, since headers may be secret.
    headers: Vec<u8>,
}

impl Operation {
    /// The status of a message that the server has made, such as 503 if there is no subscriber.
    pub(super) fn code(&self) -> Option<usize> {
        number(self.headers.strip_prefix(VERSION)?)
    }
}

#[derive(Debug, Default)]
pub(super) struct Reader {
    line: Vec<u8>,
    operation: Operation,
    /// The missing bytes of the headers, the payload and the line break after it.
    left: [usize; 3],
}

impl Reader {
    /// Consumes a part of an operation, and returns the operation that this completes.
    pub(super) fn next(&mut self, bytes: &[u8]) -> Result<(usize, Option<Operation>), Stop> {
        let used = match self.left.iter().position(|left| *left > 0) {
            Some(part) => self.content(part, first(bytes, self.left[part])),
            None => self.control_line(bytes)?,
        };
        let is_complete = self.line.is_empty() && self.left == [0; 3];
        Ok((used, is_complete.then(|| std::mem::take(&mut self.operation))))
    }

    fn content(&mut self, part: usize, bytes: &[u8]) -> usize {
        match part {
            0 => values::extend(&mut self.operation.headers, bytes, VERSION.len() + CODE_DIGITS),
            1 => values::extend(&mut self.operation.payload, bytes, MAX_VALUES),
            _ => {}
        }
        self.left[part] -= bytes.len();
        bytes.len()
    }

    fn control_line(&mut self, bytes: &[u8]) -> Result<usize, Stop> {
        let end = memchr::memchr(b'\n', bytes);
        let used = end.map_or(bytes.len(), |end| end + 1);
        values::extend(&mut self.line, &bytes[..used], MAX_LINE);
        // A client may start TLS after the greeting, and then no line ends.
        if !self.line[0].is_ascii_graphic() {
            return Err(Stop::Lost);
        }
        if end.is_some() {
            let line = std::mem::take(&mut self.line);
            self.parse(&line).ok_or(Stop::Lost)?;
        }
        Ok(used)
    }

    fn parse(&mut self, line: &[u8]) -> Option<()> {
        let mut fields = line.split(u8::is_ascii_whitespace).filter(|field| !field.is_empty());
        let written = String::from_utf8_lossy(fields.next()?).to_ascii_uppercase();
        let verb = written.strip_prefix('H').unwrap_or(&written);
        if matches!(verb, "PUB" | "MSG" | "SUB") {
            self.operation.subject = fields.next()?.to_vec();
        }
        if matches!(verb, "PUB" | "MSG") {
            // A truncated line has a wrong length, so its payload would be read as operations.
            line.strip_suffix(b"\n")?;
            let total = number(fields.next_back()?)?;
            let headers = if verb == written { 0 } else { number(fields.next_back()?)? };
            self.left = [headers, total.checked_sub(headers)?, LINE_BREAK];
            // In a delivery, the id of the subscription comes first.
            self.operation.reply_to = fields.nth(usize::from(verb == "MSG")).map(<[u8]>::to_vec);
        }
        verb.clone_into(&mut self.operation.verb);
        Some(())
    }
}

fn number(digits: &[u8]) -> Option<usize> {
    std::str::from_utf8(digits).ok()?.parse().ok()
}

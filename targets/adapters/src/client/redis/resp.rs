//! RESP, the protocol of Redis, in versions 2 and 3: how commands are written and replies read.
//!
//! The `redis` crate is not used, because danso manages connections itself to know what was sent,
//! and would need only its parser.

use std::io;

use tokio::io::{AsyncBufRead, AsyncBufReadExt, AsyncReadExt, Take};

use crate::client::socket::protocol_error;

/// How deeply lists may be nested in a reply.
const MAX_DEPTH: usize = 100;

/// A reply.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Reply {
    Nil,
    Bool(bool),
    Int(i64),
    /// A short text from the server itself, such as `OK`.
    Status(String),
    /// Data: any bytes.
    Bytes(Vec<u8>),
    List(Vec<Reply>),
    /// An error. Its first word is the code.
    Error(String),
    /// Of a type that danso does not use.
    Other,
}

impl Reply {
    /// Whether it is this status.
    pub(super) fn is(&self, status: &str) -> bool {
        matches!(self, Reply::Status(text) if text == status)
    }
}

/// The code of an error.
pub(super) fn code(error: &str) -> &str {
    error.split(' ').next().unwrap_or_default()
}

/// A command of these words, ready to be sent.
pub(super) fn encode<S: AsRef<str>>(words: &[S]) -> Vec<u8> {
    let mut command = format!("*{}\r\n", words.len()).into_bytes();
    for word in words.iter().map(AsRef::as_ref) {
        command.extend_from_slice(format!("${}\r\n{word}\r\n", word.len()).as_bytes());
    }
    command
}

/// The start of a reply.
enum Start {
    Whole(Reply),
    /// Its elements follow.
    Elements(Elements),
}

/// A reply whose elements are being read.
struct Elements {
    left: u64,
    read: Vec<Reply>,
    /// Whether danso uses them.
    is_list: bool,
}

impl Elements {
    fn all(self) -> Reply {
        if self.is_list { Reply::List(self.read) } else { Reply::Other }
    }
}

/// Reads a reply, up to the limit of `stream`.
///
/// # Errors
/// If the connection ends, the limit is reached, or the reply is malformed: `InvalidData`.
pub(super) async fn read<S: AsyncBufRead + Unpin>(stream: &mut Take<S>) -> io::Result<Reply> {
    let mut open: Vec<Elements> = Vec::new();
    loop {
        let mut reply = match start(stream).await? {
            Start::Whole(reply) => reply,
            Start::Elements(elements) if elements.left == 0 => elements.all(),
            Start::Elements(_) if open.len() == MAX_DEPTH => {
                return Err(protocol_error("lists nested too deeply"));
            }
            Start::Elements(elements) => {
                open.push(elements);
                continue;
            }
        };
        // It may be the last element of several lists.
        loop {
            let Some(mut elements) = open.pop() else { return Ok(reply) };
            elements.read.push(reply);
            elements.left -= 1;
            if elements.left > 0 {
                open.push(elements);
                break;
            }
            reply = elements.all();
        }
    }
}

async fn start<S: AsyncBufRead + Unpin>(stream: &mut Take<S>) -> io::Result<Start> {
    let line = line(stream).await?;
    let mut characters = line.chars();
    let (kind, rest) = (characters.next(), characters.as_str());
    let number = || rest.trim().parse::<i64>().map_err(|_| protocol_error("not a number"));
    // Null is a list or string of length -1 in version 2.
    let length = || number().map(|length| u64::try_from(length).ok());
    let elements = |left, is_list| Start::Elements(Elements { left, read: Vec::new(), is_list });
    let others = |each: u64, more: u64| {
        let count = length()?.and_then(|count| count.checked_mul(each)?.checked_add(more));
        count.map(|count| elements(count, false)).ok_or_else(|| protocol_error("not a length"))
    };
    Ok(Start::Whole(match kind {
        Some('+') => Reply::Status(rest.to_owned()),
        Some('-') => Reply::Error(rest.to_owned()),
        Some(':') => Reply::Int(number()?),
        Some('_') => Reply::Nil,
        Some('#') if rest == "t" || rest == "f" => Reply::Bool(rest == "t"),
        Some('$') => match length()? {
            Some(length) => Reply::Bytes(bytes(stream, length).await?),
            None => Reply::Nil,
        },
        Some('!') => {
            let error = bytes(stream, length()?.unwrap_or(0)).await?;
            Reply::Error(String::from_utf8_lossy(&error).into_owned())
        }
        Some('=') => {
            bytes(stream, length()?.unwrap_or(0)).await?;
            Reply::Other
        }
        Some(',' | '(') => Reply::Other,
        Some('*' | '~') => match length()? {
            Some(count) => return Ok(elements(count, true)),
            None => Reply::Nil,
        },
        Some('>') => return others(1, 0),
        Some('%') => return others(2, 0),
        // Attributes come before the reply that they describe.
        Some('|') => return others(2, 1),
        _ => return Err(protocol_error("not a reply of Redis")),
    }))
}

async fn line<S: AsyncBufRead + Unpin>(stream: &mut Take<S>) -> io::Result<String> {
    let mut line = Vec::new();
    stream.read_until(b'\n', &mut line).await?;
    if line.last() != Some(&b'\n') {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    let text = String::from_utf8(line).map_err(|_| protocol_error("a line is not UTF-8"))?;
    text.strip_suffix("\r\n")
        .map(str::to_owned)
        .ok_or_else(|| protocol_error("a line ends without CR"))
}

async fn bytes<S: AsyncBufRead + Unpin>(stream: &mut Take<S>, length: u64) -> io::Result<Vec<u8>> {
    if length >= stream.limit() {
        // The rest need not arrive for it to be too long.
        stream.set_limit(0);
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    let mut bytes = Vec::new();
    let arrived = (&mut *stream).take(length).read_to_end(&mut bytes).await?;
    if arrived as u64 != length {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    match line(stream).await?.is_empty() {
        true => Ok(bytes),
        false => Err(protocol_error("a string longer than its length")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn parse(sent: &[u8], max_response: u64) -> (io::Result<Reply>, u64) {
        let mut stream = AsyncReadExt::take(sent, max_response);
        (read(&mut stream).await, stream.limit())
    }

    #[tokio::test]
    async fn replies_of_both_versions_are_read() {
        let (status, bytes) = (|text: &str| Reply::Status(text.into()), Reply::Bytes);
        let cases = [
            ("+OK\r\n", status("OK")),
            ("-ERR wrong type\r\n", Reply::Error("ERR wrong type".into())),
            ("!9\r\nOOM a\r\n b\r\n", Reply::Error("OOM a\r\n b".into())),
            (":-7\r\n", Reply::Int(-7)),
            ("$4\r\na\r\nb\r\n", bytes(b"a\r\nb".to_vec())),
            ("$0\r\n\r\n", bytes(Vec::new())),
            ("$-1\r\n", Reply::Nil),
            ("*-1\r\n", Reply::Nil),
            ("_\r\n", Reply::Nil),
            ("#t\r\n", Reply::Bool(true)),
            ("*0\r\n", Reply::List(vec![])),
            (
                "*3\r\n*1\r\n:1\r\n~1\r\n*0\r\n+x\r\n",
                Reply::List(vec![
                    Reply::List(vec![Reply::Int(1)]),
                    Reply::List(vec![Reply::List(vec![])]),
                    status("x"),
                ]),
            ),
            ("%1\r\n+a\r\n*1\r\n:1\r\n", Reply::Other),
            ("|1\r\n+ttl\r\n:5\r\n+OK\r\n", Reply::Other),
            (">2\r\n+message\r\n:1\r\n", Reply::Other),
            ("*2\r\n,1.5\r\n=5\r\ntxt:a\r\n", Reply::List(vec![Reply::Other, Reply::Other])),
        ];
        for (sent, want) in cases {
            let left = (1 << 20) - sent.len() as u64;
            let (reply, limit) = parse(sent.as_bytes(), 1 << 20).await;
            assert_eq!((reply.unwrap(), limit), (want, left), "{sent:?}: all of it is read");
            // Wherever the connection breaks, that is not a reply.
            for end in 0..sent.len() {
                let (reply, _) = parse(&sent.as_bytes()[..end], 1 << 20).await;
                assert_eq!(reply.unwrap_err().kind(), io::ErrorKind::UnexpectedEof, "{sent:?}");
            }
        }
    }

    #[tokio::test]
    async fn malformed_replies_are_errors() {
        let deep = "*1\r\n".repeat(MAX_DEPTH + 2);
        for sent in
            ["OK\r\n", "\r\n", ":x\r\n", "#no\r\n", "$1\r\nabc\r\n", "+OK\n", "%-1\r\n", &deep]
        {
            let (reply, _) = parse(sent.as_bytes(), 1 << 20).await;
            assert_eq!(reply.unwrap_err().kind(), io::ErrorKind::InvalidData, "{sent:?}");
        }
    }

    #[tokio::test]
    async fn a_reply_beyond_the_limit_is_not_waited_for() {
        for sent in
            ["$1000\r\nab", "+abcdefghijklmnopqrstuvwxyz\r\n", "*9\r\n:1\r\n:1\r\n:1\r\n:1\r\n"]
        {
            let (reply, left) = parse(sent.as_bytes(), 16).await;
            assert!(reply.is_err() && left == 0, "{sent:?}: {left} left");
        }
    }

    #[test]
    fn commands_are_lists_of_strings() {
        assert_eq!(
            encode(&["SET", "ä", ""]),
            "*3\r\n$3\r\nSET\r\n$2\r\nä\r\n$0\r\n\r\n".as_bytes()
        );
    }
}

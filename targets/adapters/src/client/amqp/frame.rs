//! AMQP 0-9-1's encoding: frames, the arguments of methods, tables.

use std::collections::BTreeMap;
use std::io;

use danso_vocab::Value;

use super::super::socket::{Socket, protocol_error};

/// Frame type: a method.
pub(super) const METHOD: u8 = 1;
/// Frame type: a message's length and properties.
pub(super) const HEADER: u8 = 2;
/// Frame type: a part of a message's body.
pub(super) const BODY: u8 = 3;
/// The last byte of every frame.
const END: u8 = 0xce;

/// A class and a method's number in it.
pub(super) type Method = (u16, u16);

/// Frames to be sent at once.
#[derive(Default)]
pub(super) struct Writer {
    bytes: Vec<u8>,
    /// The start of the open frame's payload.
    from: usize,
}

impl Writer {
    /// Begins a frame.
    pub(super) fn frame(self, kind: u8, channel: u16) -> Self {
        let mut handshake = self.byte(kind).short(channel).long(0);
        handshake.from = handshake.bytes.len();
        handshake
    }

    /// Begins the frame of a method.
    pub(super) fn method(self, channel: u16, (class, method): Method) -> Self {
        self.frame(METHOD, channel).short(class).short(method)
    }

    /// Ends a frame.
    pub(super) fn end(mut self) -> Self {
        let length = (self.bytes.len() - self.from) as u32;
        self.bytes[self.from - 4..self.from].copy_from_slice(&length.to_be_bytes());
        self.byte(END)
    }

    /// 8 bits.
    pub(super) fn byte(mut self, byte: u8) -> Self {
        self.bytes.push(byte);
        self
    }

    /// 16 bits.
    pub(super) fn short(mut self, number: u16) -> Self {
        self.bytes.extend_from_slice(&number.to_be_bytes());
        self
    }

    /// 32 bits.
    pub(super) fn long(mut self, number: u32) -> Self {
        self.bytes.extend_from_slice(&number.to_be_bytes());
        self
    }

    /// 64 bits.
    pub(super) fn longlong(mut self, number: u64) -> Self {
        self.bytes.extend_from_slice(&number.to_be_bytes());
        self
    }

    /// Bytes as they are.
    pub(super) fn raw(mut self, bytes: &[u8]) -> Self {
        self.bytes.extend_from_slice(bytes);
        self
    }

    /// A name of up to 255 bytes; a longer one is truncated.
    pub(super) fn name(self, text: &str) -> Self {
        let text = &text.as_bytes()[..text.len().min(255)];
        self.byte(text.len() as u8).raw(text)
    }

    /// Text of any length.
    pub(super) fn text(self, text: &str) -> Self {
        self.long(text.len() as u32).raw(text.as_bytes())
    }

    /// A table of texts, numbers and truth values; others are left out.
    pub(super) fn table(self, table: &BTreeMap<String, Value>) -> Self {
        let mut fields = Writer::default();
        for (name, value) in table {
            fields = match value {
                Value::Str(text) => fields.name(name).byte(b'S').text(text),
                Value::Int(number) => fields.name(name).byte(b'l').longlong(number.cast_unsigned()),
                Value::Bool(truth) => fields.name(name).byte(b't').byte(u8::from(*truth)),
                _ => fields,
            };
        }
        self.long(fields.bytes.len() as u32).raw(&fields.bytes)
    }

    /// Sends all of it.
    pub(super) async fn send(self, socket: &mut Socket) -> io::Result<()> {
        socket.send(&self.bytes).await
    }
}

/// A received frame.
pub(super) struct Frame {
    /// Its type.
    pub(super) kind: u8,
    payload: Vec<u8>,
    at: usize,
}

impl Frame {
    /// The next frame.
    pub(super) async fn receive(socket: &mut Socket) -> io::Result<Frame> {
        let head = Frame { kind: 0, payload: socket.take(7).await?, at: 0 };
        let mut head = head;
        let (kind, _channel, length) = (head.byte()?, head.short()?, head.long()?);
        let mut payload = socket.take(length as usize + 1).await?;
        if payload.pop() != Some(END) {
            return Err(protocol_error("a frame without its end"));
        }
        Ok(Frame { kind, payload, at: 0 })
    }

    fn array<const N: usize>(&mut self) -> io::Result<[u8; N]> {
        let bytes = self.payload.get(self.at..self.at + N).and_then(|b| b.try_into().ok());
        self.at += N;
        bytes.ok_or_else(|| protocol_error("a short frame"))
    }

    /// The class and number of a method.
    pub(super) fn method(&mut self) -> io::Result<Method> {
        Ok((self.short()?, self.short()?))
    }

    /// 8 bits.
    pub(super) fn byte(&mut self) -> io::Result<u8> {
        self.array().map(u8::from_be_bytes)
    }

    /// 16 bits.
    pub(super) fn short(&mut self) -> io::Result<u16> {
        self.array().map(u16::from_be_bytes)
    }

    /// 32 bits.
    pub(super) fn long(&mut self) -> io::Result<u32> {
        self.array().map(u32::from_be_bytes)
    }

    /// 64 bits.
    pub(super) fn longlong(&mut self) -> io::Result<u64> {
        self.array().map(u64::from_be_bytes)
    }

    /// A name.
    pub(super) fn name(&mut self) -> io::Result<String> {
        let (length, from) = (usize::from(self.byte()?), self.at);
        self.at += length;
        let bytes =
            self.payload.get(from..self.at).ok_or_else(|| protocol_error("a short frame"))?;
        Ok(String::from_utf8_lossy(bytes).into_owned())
    }

    /// The remaining bytes.
    pub(super) fn payload(self) -> Vec<u8> {
        self.payload
    }
}

//! [`Packets`]: the connection, as packets; and [`Fields`]: what a packet contains.

use std::io;

use tokio::io::{AsyncReadExt, AsyncWriteExt, BufReader};

use crate::client::wire::nonsense;
use crate::tls::{Connector, Stream};

/// A frame of this length is followed by more of the same packet.
const FULL: usize = 0xff_ffff;

/// A connection, as packets.
pub(super) struct Packets {
    stream: BufReader<Stream>,
    /// The number of the next frame.
    number: u8,
}

impl Packets {
    pub(super) fn new(stream: Stream) -> Packets {
        Packets { stream: BufReader::new(stream), number: 0 }
    }

    /// Secures the connection. `host` is the server's name or IP address.
    pub(super) async fn secure(self, tls: &Connector, host: &str) -> io::Result<Packets> {
        let Packets { stream, number } = self;
        match stream.buffer().is_empty().then(|| stream.into_inner()) {
            Some(Stream::Plain(stream)) => {
                let stream = BufReader::new(tls.secure(stream, host).await?);
                Ok(Packets { stream, number })
            }
            _ => Err(nonsense("plain text where TLS begins")),
        }
    }

    /// Sends the first packet of an exchange.
    pub(super) async fn begin(&mut self, packet: &[u8]) -> io::Result<()> {
        self.number = 0;
        self.send(packet).await
    }

    /// Sends a packet.
    pub(super) async fn send(&mut self, packet: &[u8]) -> io::Result<()> {
        let mut frames = Vec::with_capacity(packet.len() + 8);
        let mut rest = packet;
        loop {
            let (frame, later) = rest.split_at(rest.len().min(FULL));
            frames.extend_from_slice(&(frame.len() as u32).to_le_bytes()[..3]);
            frames.push(self.number);
            frames.extend_from_slice(frame);
            (self.number, rest) = (self.number.wrapping_add(1), later);
            if frame.len() < FULL {
                break;
            }
        }
        self.stream.write_all(&frames).await?;
        // TLS may buffer bytes until then.
        self.stream.flush().await
    }

    /// The next packet, of at most this many bytes.
    ///
    /// # Errors
    /// `FileTooLarge` if it is longer.
    pub(super) async fn receive(&mut self, most: u64) -> io::Result<Vec<u8>> {
        let mut packet = Vec::new();
        loop {
            let mut head = [0; 4];
            self.stream.read_exact(&mut head).await?;
            let [a, b, c, number] = head;
            let (length, from) = (u32::from_le_bytes([a, b, c, 0]) as usize, packet.len());
            if number != self.number {
                return Err(nonsense("a packet that does not belong to this request"));
            }
            if (from + length) as u64 > most {
                return Err(io::ErrorKind::FileTooLarge.into());
            }
            self.number = number.wrapping_add(1);
            packet.resize(from + length, 0);
            self.stream.read_exact(&mut packet[from..]).await?;
            if length < FULL {
                return Ok(packet);
            }
        }
    }
}

/// Writes the number of bytes that follow, as [`Fields::length`] reads it.
pub(super) fn push_length(packet: &mut Vec<u8>, length: usize) {
    let (first, size) = match length {
        0..0xfb => return packet.push(length as u8),
        0xfb..0x1_0000 => (0xfc, 2),
        0x1_0000..0x100_0000 => (0xfd, 3),
        _ => (0xfe, 8),
    };
    packet.push(first);
    packet.extend_from_slice(&(length as u64).to_le_bytes()[..size]);
}

/// The rest of a packet that is being read.
pub(super) struct Fields<'p>(pub(super) &'p [u8]);

impl<'p> Fields<'p> {
    /// The next bytes.
    pub(super) fn bytes(&mut self, count: usize) -> io::Result<&'p [u8]> {
        let split = self.0.split_at_checked(count).ok_or_else(|| nonsense("a packet too short"));
        let (bytes, rest) = split?;
        self.0 = rest;
        Ok(bytes)
    }

    /// The next number, of at most 8 bytes.
    pub(super) fn number(&mut self, size: usize) -> io::Result<u64> {
        let bytes = self.bytes(size)?;
        Ok(bytes.iter().rev().fold(0, |number, byte| number << 8 | u64::from(*byte)))
    }

    /// A number that begins with its size; `None` stands for `NULL`.
    pub(super) fn length(&mut self) -> io::Result<Option<u64>> {
        let size = match self.number(1)? {
            0xfb => return Ok(None),
            0xfc => 2,
            0xfd => 3,
            0xfe => 8,
            small => return Ok(Some(small)),
        };
        self.number(size).map(Some)
    }

    /// Bytes after their number; `None` stands for `NULL`.
    pub(super) fn string(&mut self) -> io::Result<Option<&'p [u8]>> {
        let Some(length) = self.length()? else { return Ok(None) };
        self.bytes(usize::try_from(length).unwrap_or(usize::MAX)).map(Some)
    }

    /// Bytes up to a zero, or all that are left.
    pub(super) fn line(&mut self) -> &'p [u8] {
        let end = self.0.iter().position(|byte| *byte == 0);
        let line = &self.0[..end.unwrap_or(self.0.len())];
        self.0 = &self.0[end.map_or(self.0.len(), |end| end + 1)..];
        line
    }
}

#[cfg(test)]
mod tests {
    use tokio::net::{TcpListener, TcpStream};

    use super::*;

    #[test]
    fn lengths_are_read_as_they_were_written() {
        for length in [0, 1, 0xfa, 0xfb, 0xffff, 0x1_0000, 0xff_ffff, 0x100_0000, 1 << 40] {
            let mut packet = Vec::new();
            push_length(&mut packet, length);
            let mut fields = Fields(&packet);
            assert_eq!(fields.length().unwrap(), Some(length as u64));
            assert!(fields.0.is_empty() && Fields(&packet[..packet.len() - 1]).length().is_err());
        }
        assert_eq!(Fields(&[0xfb]).length().unwrap(), None);
    }

    #[tokio::test]
    async fn long_packets_have_several_frames() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let stream = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let mut client = Packets::new(Stream::Plain(stream));
        let mut server = Packets::new(Stream::Plain(listener.accept().await.unwrap().0));
        for length in [0, 5, FULL - 1, FULL, FULL + 1] {
            let packet: Vec<u8> = (0..length).map(|i| i as u8).collect();
            server.number = 0;
            let (sent, received) =
                tokio::join!(client.begin(&packet), server.receive(length as u64));
            sent.unwrap();
            assert!(received.unwrap() == packet, "{length}");
        }
        let (_, received) = tokio::join!(client.send(&[0; 9]), server.receive(8));
        assert_eq!(received.unwrap_err().kind(), io::ErrorKind::FileTooLarge);
    }
}

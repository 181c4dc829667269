//! Passes any bytes through the HTTP parser of the proxy.

use std::time::Duration;

use super::HttpConnection;
use crate::network::{Http, HttpFault};

/// Treats the bytes before the first zero as requests, and the others as responses. Without a
/// fault, or with a delay, they must pass unchanged, however they are divided.
pub fn fuzz(data: &[u8]) {
    let mut streams = data.splitn(2, |byte| *byte == 0);
    let (requests, responses) =
        (streams.next().unwrap_or_default(), streams.next().unwrap_or_default());
    let forwarded = |fault: Option<HttpFault>, chunk: usize| {
        let mut connection = HttpConnection::new();
        requests.chunks(chunk).for_each(|bytes| connection.requests(bytes));
        let http = fault.map(|fault| Http { share: 1.0, fault });
        let mut forwarded = Vec::new();
        for bytes in responses.chunks(chunk) {
            for piece in connection.responses(bytes, http, |_| true) {
                forwarded.extend(piece.bytes);
                if piece.last {
                    return forwarded;
                }
            }
        }
        [forwarded, connection.rest()].concat()
    };
    for chunk in [1 + data.len() % 7, usize::MAX] {
        assert_eq!(forwarded(None, chunk), responses);
        assert_eq!(forwarded(Some(HttpFault::Delay(Duration::from_secs(1))), chunk), responses);
        assert!(responses.starts_with(&forwarded(Some(HttpFault::Truncate(1)), chunk)));
        forwarded(Some(HttpFault::Status(503)), chunk);
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn mutated_messages_pass_unchanged() {
        let seeds: [&[u8]; 3] = [
            b"GET / HTTP/1.1\r\n\r\n\0HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok",
            b"PUT / HTTP/1.1\r\nContent-Length: 1\r\n\r\nxHEAD / HTTP/1.1\r\n\r\n\0\
              HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n\
              2\r\nok\r\n0\r\nA: b\r\n\r\nHTTP/1.1 204 No Content\r\n\r\n",
            b"GET / HTTP/1.0\r\n\r\n\0HTTP/1.0 200 OK\r\nConnection: close\r\n\r\nuntil the end",
        ];
        danso_vocab::fuzz::mutate(&seeds, 3_000, super::fuzz);
    }
}

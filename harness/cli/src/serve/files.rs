//! Serves files unchanged: as downloads, except for the pages that danso itself wrote.

use std::fmt::Write as _;
use std::fs::File;
use std::io::{Seek, SeekFrom};

use futures_util::stream;
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt, Full, StreamBody};
use hyper::body::{Bytes, Frame};
use hyper::header::{self, HeaderMap, HeaderValue};
use hyper::{Response, StatusCode};

/// The body of any response.
pub(super) type Body = UnsyncBoxBody<Bytes, std::io::Error>;

/// The number of bytes read at a time.
const CHUNK_BYTES: usize = 256 << 10;

/// The policy for a report: its script runs, isolated from this server and everything else. Should
/// a target manage to write a report, it can display anything and read nothing.
const REPORT_POLICY: &str = "sandbox allow-scripts allow-downloads allow-popups \
                      allow-popups-to-escape-sandbox; default-src 'none'; \
                      script-src 'unsafe-inline'; style-src 'unsafe-inline'; \
                      img-src data: blob:; base-uri 'none'; form-action 'none'; \
                      frame-ancestors 'none'";

/// A body that is in memory.
pub(super) fn text(text: impl Into<Bytes>) -> Body {
    Full::new(text.into()).map_err(|never| match never {}).boxed_unsync()
}

/// A page that danso wrote.
pub(super) fn page(html: Body) -> Response<Body> {
    let mut response = Response::new(html);
    let headers = response.headers_mut();
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("text/html; charset=utf-8"));
    headers.insert(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static(REPORT_POLICY));
    response
}

/// A page that danso wrote, from its file.
pub(super) fn stored_page(file: File, len: u64) -> Response<Body> {
    page(body(file, len))
}

/// Any file, as a download that the browser does not display.
pub(super) fn download(name: &str, mut file: File, len: u64, asked: &HeaderMap) -> Response<Body> {
    let range = asked.get(header::RANGE).and_then(|range| range.to_str().ok());
    // Files have no validators here, so no `If-Range` matches (RFC 9110, 13.1.5).
    let range = range.filter(|_| !asked.contains_key(header::IF_RANGE));
    let part = match range.map(|range| part(range, len)) {
        None | Some(Part::All) => None,
        Some(Part::Of(from, to)) => Some((from, to)),
        Some(Part::Beyond) => {
            let mut response = Response::new(Body::default());
            *response.status_mut() = StatusCode::RANGE_NOT_SATISFIABLE;
            set(&mut response, header::CONTENT_RANGE, &format!("bytes */{len}"));
            return response;
        }
    };
    let (from, to) = part.unwrap_or((0, len));
    if from > 0 && file.seek(SeekFrom::Start(from)).is_err() {
        let mut response = Response::new(Body::default());
        *response.status_mut() = StatusCode::INTERNAL_SERVER_ERROR;
        return response;
    }
    let mut response = Response::new(body(file, to - from));
    if part.is_some() {
        *response.status_mut() = StatusCode::PARTIAL_CONTENT;
        let last = to.saturating_sub(1);
        set(&mut response, header::CONTENT_RANGE, &format!("bytes {from}-{last}/{len}"));
    }
    let text = [".json", ".jsonl", ".log", ".txt", ".toml", ".edn"];
    let kind = match text.iter().any(|end| name.ends_with(end)) {
        true => "text/plain; charset=utf-8",
        false => "application/octet-stream",
    };
    set(&mut response, header::CONTENT_TYPE, kind);
    set(&mut response, header::CONTENT_LENGTH, &(to - from).to_string());
    set(&mut response, header::ACCEPT_RANGES, "bytes");
    set(&mut response, header::CONTENT_DISPOSITION, &disposition(name));
    response
}

fn set(response: &mut Response<Body>, name: header::HeaderName, value: &str) {
    // Only digits and fixed ASCII text: always a valid header value.
    if let Ok(value) = HeaderValue::from_str(value) {
        response.headers_mut().insert(name, value);
    }
}

/// A file name that no browser can misinterpret.
fn disposition(name: &str) -> String {
    let plain: String = name
        .chars()
        .map(|c| if c.is_ascii_alphanumeric() || "-_.".contains(c) { c } else { '_' })
        .collect();
    let mut exact = String::new();
    for byte in name.bytes() {
        if byte.is_ascii_alphanumeric() || b"-_.".contains(&byte) {
            exact.push(char::from(byte));
        } else {
            let _ = write!(exact, "%{byte:02X}");
        }
    }
    format!("attachment; filename=\"{plain}\"; filename*=UTF-8''{exact}")
}

/// The part that a range requests.
#[derive(Debug, PartialEq, Eq)]
enum Part {
    All,
    Of(u64, u64),
    Beyond,
}

/// One range; several at once, or an invalid one, get the whole file.
fn part(range: &str, len: u64) -> Part {
    let Some((from, to)) = range.strip_prefix("bytes=").and_then(|r| r.split_once('-')) else {
        return Part::All;
    };
    match (from.parse::<u64>(), to.parse::<u64>()) {
        (Ok(from), _) if from >= len => Part::Beyond,
        (Ok(from), Ok(to)) if to >= from => Part::Of(from, to.saturating_add(1).min(len)),
        (Ok(from), Err(_)) if to.is_empty() => Part::Of(from, len),
        (Err(_), Ok(0)) if from.is_empty() => Part::Beyond,
        (Err(_), Ok(last)) if from.is_empty() && len > 0 => Part::Of(len.saturating_sub(last), len),
        _ => Part::All,
    }
}

/// The next `len` bytes of a file, read while they are sent. The file may be growing.
fn body(file: File, len: u64) -> Body {
    let file = tokio::fs::File::from_std(file);
    Body::new(StreamBody::new(stream::try_unfold((file, len), |(mut file, left)| async move {
        use tokio::io::AsyncReadExt;
        let mut piece = vec![0; CHUNK_BYTES.min(usize::try_from(left).unwrap_or(CHUNK_BYTES))];
        if piece.is_empty() {
            return Ok(None);
        }
        let read = file.read(&mut piece).await?;
        if read == 0 {
            return Err(std::io::Error::from(std::io::ErrorKind::UnexpectedEof));
        }
        piece.truncate(read);
        Ok(Some((Frame::data(piece.into()), (file, left - read as u64))))
    })))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_are_of_the_file() {
        assert_eq!(part("bytes=0-9", 100), Part::Of(0, 10));
        assert_eq!(part("bytes=90-", 100), Part::Of(90, 100));
        assert_eq!(part("bytes=-10", 100), Part::Of(90, 100));
        assert_eq!(part("bytes=90-999", 100), Part::Of(90, 100));
        assert_eq!(part("bytes=100-", 100), Part::Beyond);
        assert_eq!(part("bytes=-0", 100), Part::Beyond);
        for odd in ["bytes=0-1,5-6", "lines=1-2", "bytes=9-1", "bytes=-", "bytes=x-y"] {
            assert_eq!(part(odd, 100), Part::All, "{odd}");
        }
    }

    #[test]
    fn a_name_stays_a_name() {
        let said = disposition("a\"; filename=\"x.html\r\né");
        assert_eq!(said.matches('"').count(), 2, "{said}");
        assert!(said.is_ascii() && !said.contains(['\r', '\n']), "{said}");
    }
}

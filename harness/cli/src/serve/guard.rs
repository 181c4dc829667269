//! Rules for every request and every response.

use std::net::IpAddr;
use std::sync::Arc;

use hyper::header::{self, HeaderName, HeaderValue};
use hyper::http::request::Parts;
use hyper::http::uri::Authority;
use hyper::{Method, Response, StatusCode};

use super::files::Body;
use super::pages::{self, App, refusal};

/// The maximum length of an address.
const MAX_URI_BYTES: usize = 8 << 10;

/// Pages run the server's own script and no other, whatever a target sent.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; \
                      img-src 'self' data:; form-action 'self'; base-uri 'none'; \
                      frame-ancestors 'none'";

const SECURITY_HEADERS: [(HeaderName, &str); 5] = [
    (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    (header::X_FRAME_OPTIONS, "DENY"),
    (header::REFERRER_POLICY, "no-referrer"),
    (header::CACHE_CONTROL, "no-cache"),
    (HeaderName::from_static("cross-origin-resource-policy"), "same-origin"),
];

/// Answers a request to a server that is bound to this address.
pub(super) async fn answer(app: Arc<App>, bound: IpAddr, request: Parts) -> Response<Body> {
    let mut response = match rejection(bound, &request) {
        Some((status, words)) => refusal(status, &words),
        None => pages::answer(app, request).await,
    };
    let is_method_refused = response.status() == StatusCode::METHOD_NOT_ALLOWED;
    let headers = response.headers_mut();
    if is_method_refused {
        headers.insert(header::ALLOW, HeaderValue::from_static("GET, HEAD"));
    }
    for (name, value) in SECURITY_HEADERS {
        headers.insert(name, HeaderValue::from_static(value));
    }
    // A report has a stricter policy of its own.
    let policy = headers.entry(header::CONTENT_SECURITY_POLICY);
    policy.or_insert(HeaderValue::from_static(POLICY));
    response
}

fn rejection(bound: IpAddr, request: &Parts) -> Option<(StatusCode, String)> {
    if !matches!(request.method, Method::GET | Method::HEAD) {
        let words = "There is nothing to change here: ask with GET.".to_owned();
        return Some((StatusCode::METHOD_NOT_ALLOWED, words));
    }
    if request.uri.to_string().len() > MAX_URI_BYTES {
        return Some((StatusCode::URI_TOO_LONG, "The address is too long.".to_owned()));
    }
    let host = request.headers.get(header::HOST).and_then(|host| host.to_str().ok());
    match host.map(|host| (host, is_own_host(host, bound))) {
        Some((_, true)) => None,
        // A foreign host name that resolves to this server (DNS rebinding): its pages must not read
        // ours.
        Some((host, false)) => {
            let words = format!("This server does not go by `{host}`: use its IP address.");
            Some((StatusCode::MISDIRECTED_REQUEST, words))
        }
        None => Some((StatusCode::BAD_REQUEST, "The request names no host.".to_owned())),
    }
}

/// Whether a server bound to this address accepts this host name.
fn is_own_host(host: &str, bound: IpAddr) -> bool {
    let Ok(authority) = host.parse::<Authority>() else { return false };
    let name = authority.host().trim_start_matches('[').trim_end_matches(']');
    if let Ok(ip) = name.parse::<IpAddr>() {
        return !bound.is_loopback() || ip.is_loopback();
    }
    let name = name.to_ascii_lowercase();
    name == "localhost"
        || !bound.is_loopback()
            && nix::unistd::gethostname().is_ok_and(|own| {
                let own = own.to_string_lossy().to_ascii_lowercase();
                name == own || name.strip_prefix(&own).is_some_and(|rest| rest.starts_with('.'))
            })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_foreign_name_is_not_ours() {
        let here: IpAddr = "127.0.0.1".parse().unwrap();
        for host in ["127.0.0.1:8428", "localhost", "LOCALHOST:1", "[::1]:8428", "127.0.0.9"] {
            assert!(is_own_host(host, here), "{host}");
        }
        for host in [
            "evil.example",
            "127.0.0.1.evil.example",
            "192.168.1.7",
            "localhost.evil.example",
            "",
            "a b",
        ] {
            assert!(!is_own_host(host, here), "{host}");
        }
        let wide: IpAddr = "0.0.0.0".parse().unwrap();
        assert!(is_own_host("192.168.1.7:8428", wide) && !is_own_host("evil.example", wide));
    }
}

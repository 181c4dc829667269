//! The first unexpected response of each operation and status, as a note of the history.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use danso_record::notes::{Recorded, UnexpectedResponse};
use danso_vocab::Note;
use danso_vocab::words::brief;
use reqwest::header::{HeaderMap, LOCATION};
use reqwest::{Request, Response};

use super::credentials::Credentials;
use crate::connect;

const MAX_RESPONSES: usize = 40;
/// The characters of a text that are kept.
const MAX_CHARS: usize = 2000;
/// The bytes of a body that are searched for secrets before it is cut.
const MAX_BYTES: usize = 64 << 10;
/// The outcome is already known, so a slow body must not delay it for long.
const BODY_TIMEOUT: Duration = Duration::from_secs(1);

/// The operations and statuses that have a note.
#[derive(Default)]
pub(super) struct Noted(Mutex<BTreeSet<(String, u16)>>);

impl Noted {
    /// Returns whether the caller is the one to record this response.
    pub(super) fn claim(&self, f: &str, status: u16) -> bool {
        let mut noted = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        noted.len() < MAX_RESPONSES && noted.insert((f.to_owned(), status))
    }
}

/// As much of a body as arrives in time.
pub(super) async fn beginning(mut response: Response) -> Vec<u8> {
    let deadline = tokio::time::Instant::now() + BODY_TIMEOUT.min(connect::remaining() / 2);
    let mut body = Vec::new();
    while body.len() < MAX_BYTES
        && let Ok(Ok(Some(chunk))) = tokio::time::timeout_at(deadline, response.chunk()).await
    {
        body.extend_from_slice(&chunk);
    }
    body
}

/// A request, and the head of its response.
pub(super) struct Answered {
    pub(super) request: Request,
    pub(super) status: u16,
    pub(super) headers: HeaderMap,
}

/// The beginning of a body as text. Adds the secrets that it has.
fn text(body: &[u8], secrets: &mut Credentials) -> String {
    let body = &body[..body.len().min(MAX_BYTES)];
    match serde_json::from_slice(body) {
        // Written again, so that a secret is escaped in only one way.
        Ok(json) => {
            secrets.add_json(&json, false);
            json.to_string()
        }
        Err(_) => String::from_utf8_lossy(body).into_owned(),
    }
}

fn clean(text: &str, secrets: &Credentials) -> String {
    brief(secrets.redact(text.trim()), MAX_CHARS)
}

impl Answered {
    /// The request without its query, and the response. The status 0 stands for none.
    pub(super) fn exchange(&self, body: &[u8], mut secrets: Credentials) -> [String; 2] {
        let (method, path) = (self.request.method(), self.request.url().path());
        let sent = match self.request.body().and_then(|body| body.as_bytes()).unwrap_or_default() {
            [] if !method.is_safe() => "(no body)".to_owned(),
            sent => text(sent, &mut secrets),
        };
        let response =
            (self.status != 0).then(|| format!("{} {}", self.status, text(body, &mut secrets)));
        [format!("{method} {path} {sent}"), response.unwrap_or_default()]
            .map(|it| clean(&it, &secrets))
    }

    /// The note for the operation `f`. Queries are left out, since they may hold secrets.
    pub(super) fn note(&self, f: &str, body: &[u8], mut secrets: Credentials) -> Note {
        let body = text(body, &mut secrets);
        let clean = |text: &str| clean(text, &secrets);
        let location = self.headers.get(LOCATION).filter(|_| (300..400).contains(&self.status));
        let location = location.and_then(|it| it.to_str().ok()?.split(['?', '#', ';']).next());
        let request = format!("{} {}", self.request.method(), self.request.url().path());
        let response = UnexpectedResponse {
            operation: f.to_owned(),
            request: clean(&request),
            status: self.status,
            location: location.map(clean),
            body: clean(&body),
        };
        response.note()
    }
}

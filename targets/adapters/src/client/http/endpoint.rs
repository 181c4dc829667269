//! [`Endpoint`]: a node as one worker reaches it. [`Exchange`]: performs steps there, within the
//! worker's session.

use std::sync::Arc;

use danso_engine::target::answer;
use danso_engine::target::refusal;
use danso_engine::target::worker::WorkerHandle;
use danso_vocab::error_code::ErrorCode;
use danso_vocab::{Call, NodeId, Outcome, Process, Value};
use reqwest::Request;
use reqwest::header::{self, HeaderValue};

use super::Shared;
use super::cookies::COOKIE;
use super::credentials::Credentials;
use super::session::Session;
use super::step::{HttpStep, is_refusal};
use super::unexpected::{self, Answered};
use crate::client::op;
use crate::client::steps::Saved;
use crate::template::plain;
use crate::transport::{self, BodyError, Transport};

/// Replaces a body that may have a token which the client has failed to read, and so cannot remove.
const WITHHELD: &str = "(the body is not kept, because it may contain credentials)";

/// Whether servers answer with this status if a session has ended: a redirection to the login page,
/// Unauthorized, Forbidden (Django), or Page Expired (Laravel).
fn ends_session(status: u16) -> bool {
    [302, 303, 307, 401, 403, 419].contains(&status)
}

/// Whether only an operation gives this name a value.
pub(super) fn needs_operation(name: &str) -> bool {
    op::knows(name) && !["process", "f"].contains(&name)
}

/// Whether the body of a request is a JSON object or list.
fn has_json_body(request: &Request) -> bool {
    let body = request.body().and_then(reqwest::Body::as_bytes).unwrap_or_default();
    matches!(body.trim_ascii_start().first(), Some(b'{' | b'['))
        && serde_json::from_slice::<serde::de::IgnoredAny>(body).is_ok()
}

/// See the [module](self).
pub(super) struct Endpoint {
    pub(super) http: Transport,
    pub(super) node: NodeId,
    pub(super) shared: Arc<Shared>,
    pub(super) session: Arc<Session>,
    pub(super) worker: Option<WorkerHandle>,
}

/// An operation or a login in progress.
#[derive(Clone, Copy)]
pub(super) struct Exchange<'a> {
    pub(super) endpoint: &'a Endpoint,
    pub(super) call: &'a Call,
    pub(super) process: Process,
    /// Where its steps save values.
    pub(super) saved: &'a Saved,
    /// The lists of a transaction, by name.
    pub(super) lists: &'a [(&'a str, String)],
    pub(super) is_login: bool,
}

impl Exchange<'_> {
    /// The value of a name in a template.
    pub(super) fn value(&self, name: &str) -> Result<Value, String> {
        if let Some((_, list)) = self.lists.iter().find(|(list, _)| *list == name) {
            return Ok(Value::Str(list.clone()));
        }
        let session = &self.endpoint.session;
        if let Some(cookie) = name.strip_prefix(COOKIE) {
            let value = session.jar().value(cookie).map(Value::Str);
            return value.ok_or_else(|| format!("unsent: the server has set no cookie {cookie}"));
        }
        let own = self.saved.value(name, self.call, self.process);
        own.or_else(|why| session.saved.values().get(name).cloned().ok_or(why))
    }

    /// Whether a header of `[client]` with this name in its value is left out for now.
    pub(super) fn omits(&self, name: &str) -> bool {
        match self.is_login {
            true => needs_operation(name) || self.value(name).is_err(),
            false => name.starts_with(COOKIE) && self.value(name).is_err(),
        }
    }

    /// Sends the request of a step once: returns the result, or the outcome of the step without one.
    pub(super) async fn perform(&self, step: &HttpStep) -> Result<Value, Outcome> {
        let Endpoint { http, shared, session, .. } = self.endpoint;
        let request = self.request(step).map_err(|why| Outcome::Fail(why.into()))?;
        if self.is_login {
            session.sent().add_request(&request, true);
        }
        let sent = http.send(request.try_clone().expect("the body is in memory")).await;
        let response = match sent {
            Ok(response) => response,
            Err(error) => {
                self.report(
                    step,
                    &Answered { request, status: 0, headers: Default::default() },
                    &[],
                );
                return Err(transport::outcome(&error));
            }
        };
        let status = response.status().as_u16();
        let answered = Answered { request, status, headers: response.headers().clone() };
        if shared.cookies {
            session.jar().store(answered.request.url().path(), &answered.headers, self.is_login);
        }
        let Some(pipeline) = step.ok.get(&status) else {
            let failed = step.fail.contains(&status) && !self.is_login;
            if self.has_logged_in() && ends_session(status) {
                session.end();
            } else if failed && is_refusal(status) {
                refusal::declare();
            } else if status >= 500 {
                refusal::rule_out();
            }
            let is_first = !failed && self.claim(status);
            if failed {
                answer::declare_error();
            }
            if is_first || answer::wants_exchanges() {
                let body = unexpected::beginning(response).await;
                self.report(step, &answered, &body);
                if is_first {
                    self.record(step, &answered, &body);
                }
            }
            let word = format!("http-{status}").into();
            return Err(if failed { Outcome::Fail(word) } else { Outcome::Info(word) });
        };
        let body = transport::body(response, shared.max_response).await;
        let body = body.map_err(|error| match error {
            BodyError::TooLong(_) => Outcome::Info("response-too-long".into()),
            BodyError::Incomplete(_) => Outcome::Info("broken-response".into()),
        })?;
        let result =
            step.read(pipeline, &answered.headers, &body, &|name| self.value(name), self.saved);
        if !self.is_login {
            // An operation may renew a token of the login.
            for (name, value) in session.saved.values().iter_mut() {
                if let Some(renewed) = self.saved.values().remove(name) {
                    *value = renewed;
                }
            }
        }
        self.report(step, &answered, &body);
        if matches!(result, Err(Outcome::Info(_))) && self.claim(status) {
            self.record(step, &answered, &body);
        }
        result.map_err(|outcome| self.without_secrets(outcome, &answered))
    }

    fn has_logged_in(&self) -> bool {
        self.endpoint.shared.login.is_some() && !self.is_login
    }

    /// The request of a step, with the cookies of the session after those that the step sets.
    fn request(&self, step: &HttpStep) -> Result<Request, String> {
        let Endpoint { http, shared, session, .. } = self.endpoint;
        // Without the cookie nothing is sent, so no status would show that the session has ended.
        if self.has_logged_in() && step.names().any(|name| self.omits(name)) {
            session.end();
        }
        let mut request = step.request(http, &|name| self.value(name), |name| self.omits(name))?;
        if !request.headers().contains_key(header::CONTENT_TYPE) && has_json_body(&request) {
            let json = HeaderValue::from_static("application/json");
            request.headers_mut().insert(header::CONTENT_TYPE, json);
        }
        let pairs = shared.cookies.then(|| session.jar().pairs(request.url().path()));
        if let Some(pairs) = pairs.filter(|pairs| !pairs.is_empty()) {
            let own = request.headers().get(header::COOKIE).map(HeaderValue::as_bytes);
            let all: Vec<_> = own.into_iter().chain(pairs.iter().map(String::as_bytes)).collect();
            let all = HeaderValue::from_bytes(&all.join(&b"; "[..]));
            let all = all.map_err(|_| "unsent: a cookie is not valid in a header")?;
            request.headers_mut().insert(header::COOKIE, all);
        }
        Ok(request)
    }

    /// The secrets of this worker that a response may repeat.
    fn secrets(&self, answered: &Answered) -> Credentials {
        let mut secrets = self.endpoint.session.sent().clone();
        secrets.extend(self.endpoint.session.secrets());
        secrets.add_request(&answered.request, false);
        secrets.add_headers(&answered.headers);
        secrets
    }

    /// The outcome of a response that could not be read; its details may quote the response.
    fn without_secrets(&self, mut outcome: Outcome, answered: &Answered) -> Outcome {
        let shared = &self.endpoint.shared;
        if let Outcome::Fail(why) | Outcome::Info(why) = &mut outcome
            && (shared.cookies || shared.login.is_some())
        {
            let (code, details) = why.split_at(ErrorCode::word_of(why).len());
            let details = match self.is_login {
                true => ": the response does not fit the conversions of `ok` or `save`".to_owned(),
                false => self.secrets(answered).redact(details),
            };
            *why = format!("{code}{details}").into();
        }
        outcome
    }

    fn claim(&self, status: u16) -> bool {
        self.endpoint.worker.is_some() && self.endpoint.shared.noted.claim(&self.call.f, status)
    }

    fn record(&self, step: &HttpStep, answered: &Answered, body: &[u8]) {
        let Endpoint { worker: Some(worker), node, .. } = self.endpoint else { return };
        let (body, secrets) = self.shown(step, answered, body);
        (worker.record)(answered.note(&self.call.f, body, secrets).nodes([*node]));
    }

    /// Passes the request and the response of an operation on to a rehearsal.
    fn report(&self, step: &HttpStep, answered: &Answered, body: &[u8]) {
        if !self.is_login {
            answer::report_exchange(|| {
                let (body, secrets) = self.shown(step, answered, body);
                answered.exchange(body, secrets)
            });
        }
    }

    /// The body that may be recorded, and the secrets to remove from it.
    fn shown<'b>(
        &self,
        step: &HttpStep,
        answered: &Answered,
        body: &'b [u8],
    ) -> (&'b [u8], Credentials) {
        let shared = &self.endpoint.shared;
        let may_grant = (self.is_login || step.saves()) && answered.status < 400;
        let body = if may_grant && !body.is_empty() { WITHHELD.as_bytes() } else { body };
        let mut secrets = self.secrets(answered);
        secrets.extend(self.saved.values().values().map(plain));
        // A page for debugging may list the sessions of other workers.
        secrets.extend(shared.sessions().values().flat_map(|session| session.secrets()));
        (body, secrets)
    }
}

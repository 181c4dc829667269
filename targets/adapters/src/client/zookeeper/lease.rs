//! Leases: a lease is a session, and its keys are ephemeral znodes.
//!
//! Every operation resumes the session on a new connection, so that any node can perform it. The
//! leader then restarts the session's timeout. A ping would prove nothing, because a follower
//! answers it without the leader. Since a leader that was replaced also resumes sessions, a renewal
//! counts only after a write in that session.

use std::io;

use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use danso_engine::target::refusal;
use danso_vocab::{Call, Outcome, Value};

use super::super::socket;
use super::register::MAX_WRITE_ATTEMPTS;
use super::session::{CLOSE_SESSION, Credentials, NO_NODE, NODE_EXISTS, Session, Update, refused};
use super::{Connection, ReadMode};

/// The operations, besides `read`.
pub(super) const OPS: [&str; 4] = ["grant", "attach", "renew", "revoke"];

impl Connection {
    /// Performs one of [`OPS`]. `own` is the client's session with the same server.
    pub(super) async fn lease(
        &self,
        own: &mut Session,
        call: &Call,
        path: &str,
    ) -> io::Result<Outcome> {
        let wanted = if call.f == "grant" {
            let millis = call.arg.get("ttl-ms").and_then(Value::int);
            millis.and_then(|millis| i32::try_from(millis).ok()).map(Credentials::new)
        } else {
            call.arg.get("lease").and_then(Value::str).and_then(parse_id)
        };
        let Some(wanted) = wanted else {
            return Ok(Outcome::Fail(format!("{} cannot use {}", call.f, call.arg).into()));
        };
        let resume = |socket| Session::resume(socket, &wanted);
        let mut lease = match socket::connect(&self.address, self.tls.as_ref(), resume).await {
            Ok(Some(lease)) => lease,
            // A connection ends with the term of its leader, so the write shows that the leader
            // that refused had not been replaced.
            Ok(None) if call.f == "renew" => {
                return Ok(with_result(own.barrier(path, ReadMode::Write).await?, false));
            }
            Ok(None) => return Ok(refusal::refused("expired")),
            // The leader may have restarted the timeout.
            Err(Outcome::Fail(why)) if call.f == "renew" => return Ok(Outcome::Info(why)),
            Err(outcome) => return Ok(outcome),
        };
        let (granted, asked) = (lease.credentials.timeout_ms, wanted.timeout_ms);
        if granted != asked {
            let why = format!("the server grants sessions of {granted} ms instead of {asked} ms");
            return Ok(Outcome::Fail(why.into()));
        }
        Ok(match &*call.f {
            "grant" => Outcome::Ok(Value::Str(format_id(&lease.credentials))),
            "attach" => lease.attach(path, call.arg.get("value").unwrap_or(&Value::Nil)).await?,
            "renew" => with_result(lease.barrier(path, ReadMode::Write).await?, true),
            _ => match lease.call(CLOSE_SESSION, |request| request).await?.0 {
                0 => Outcome::Ok(Value::Nil),
                error => refused(error),
            },
        })
    }
}

impl Session {
    /// Makes `path` an ephemeral znode of this session, also if another session owns it.
    async fn attach(&mut self, path: &str, value: &Value) -> io::Result<Outcome> {
        let create = Update::CreateEphemeral(path, value);
        for _ in 0..MAX_WRITE_ATTEMPTS {
            let error = match self.update(create).await? {
                NODE_EXISTS => self.multi(&[Update::Delete(path), create]).await?,
                error => error,
            };
            match error {
                0 => return Ok(Outcome::Ok(Value::Nil)),
                NO_NODE => {}
                error => return Ok(refused(error)),
            }
        }
        Ok(refusal::refused("contended"))
    }
}

/// The outcome of a renewal, from that of the write that confirms it.
fn with_result(write: Outcome, renewed: bool) -> Outcome {
    match write {
        Outcome::Ok(_) => Outcome::Ok(Value::Bool(renewed)),
        other => other,
    }
}

/// The id of a lease: the session as in the server's log, its timeout and its password.
fn format_id(session: &Credentials) -> String {
    let password = STANDARD_NO_PAD.encode(&session.password);
    format!("0x{:x}:{}:{password}", session.id, session.timeout_ms)
}

fn parse_id(text: &str) -> Option<Credentials> {
    let (id, rest) = text.strip_prefix("0x")?.split_once(':')?;
    let (timeout_ms, password) = rest.split_once(':')?;
    Some(Credentials {
        id: u64::from_str_radix(id, 16).ok()?.cast_signed(),
        password: STANDARD_NO_PAD.decode(password).ok()?,
        timeout_ms: timeout_ms.parse().ok()?,
    })
}

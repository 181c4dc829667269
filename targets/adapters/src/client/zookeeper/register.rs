//! Registers: the data of a znode.

use std::io;

use danso_engine::target::refusal;
use danso_vocab::{Outcome, Value};

use super::ReadMode;
use super::session::{
    ANY_VERSION, BAD_VERSION, NO_NODE, NODE_EXISTS, SYNC, Session, Update, refused,
};

/// The znode that is written before a read.
const BARRIER: &str = "/danso-barrier";
/// The znode whose version counts deletions. The version of a znode begins at 0 again when it is
/// created again, so that version alone does not show that the znode is the one that was read.
const DELETIONS: &str = "/danso-deletions";
/// How often a write alternates between changing and creating a znode.
pub(super) const MAX_WRITE_ATTEMPTS: u32 = 4;

impl Session {
    /// Sends the request that precedes a read of `path`.
    pub(super) async fn barrier(&mut self, path: &str, reads: ReadMode) -> io::Result<Outcome> {
        Ok(match reads {
            ReadMode::Local => Outcome::Ok(Value::Nil),
            ReadMode::Write => self.write(BARRIER, &Value::Nil).await?,
            ReadMode::Sync => match self.call(SYNC, |request| request.buffer(path)).await?.0 {
                // A `sync` works for a node that does not exist yet, too.
                0 | NO_NODE => Outcome::Ok(Value::Nil),
                error => refused(error),
            },
        })
    }

    pub(super) async fn read(&mut self, path: &str, reads: ReadMode) -> io::Result<Outcome> {
        let barrier = self.barrier(path, reads).await?;
        if !matches!(barrier, Outcome::Ok(_)) {
            return Ok(barrier);
        }
        Ok(match self.get(path).await? {
            Ok(found) => Outcome::Ok(found.map(|(value, _)| value).unwrap_or_default()),
            Err(outcome) => outcome,
        })
    }

    pub(super) async fn write(&mut self, path: &str, value: &Value) -> io::Result<Outcome> {
        for _ in 0..MAX_WRITE_ATTEMPTS {
            match self.update(Update::Set(path, value, ANY_VERSION)).await? {
                0 => return Ok(Outcome::Ok(Value::Nil)),
                NO_NODE => {}
                error => return Ok(refused(error)),
            }
            match self.update(Update::Create(path, value)).await? {
                0 => return Ok(Outcome::Ok(Value::Nil)),
                NODE_EXISTS => {}
                error => return Ok(refused(error)),
            }
        }
        // Every attempt was rejected.
        Ok(refusal::refused("contended"))
    }

    /// `deletes`: whether other clients may delete the znode.
    pub(super) async fn cas(
        &mut self,
        path: &str,
        arg: &Value,
        deletes: bool,
    ) -> io::Result<Outcome> {
        let mismatch = || Ok(Outcome::Fail("mismatch".into()));
        let Some((old, new)) = arg.pair() else {
            return Ok(Outcome::Fail(format!("cas needs [old, new], not {arg}").into()));
        };
        // No request that changes the register is sent before both have been read.
        let deletions = if deletes { self.deletions().await? } else { None };
        let found = match self.get(path).await? {
            Ok(found) if deletions.is_some() == deletes => found,
            _ => return Ok(Outcome::Fail("unread".into())),
        };
        let error = match found {
            None if old.is_nil() => self.update(Update::Create(path, new)).await?,
            Some((value, version)) if value == *old => {
                let set = Update::Set(path, new, version);
                match deletions {
                    Some(count) => self.multi(&[Update::Check(DELETIONS, count), set]).await?,
                    None => self.update(set).await?,
                }
            }
            _ => return mismatch(),
        };
        match error {
            0 => Ok(Outcome::Ok(Value::Nil)),
            BAD_VERSION | NODE_EXISTS | NO_NODE => mismatch(),
            error => Ok(refused(error)),
        }
    }

    pub(super) async fn delete(&mut self, path: &str) -> io::Result<Outcome> {
        if self.deletions().await?.is_none() {
            return Ok(Outcome::Fail("unread".into()));
        }
        let count = Update::Set(DELETIONS, &Value::Nil, ANY_VERSION);
        Ok(match self.multi(&[Update::Delete(path), count]).await? {
            // The leader orders a request that fails like any other.
            0 | NO_NODE => Outcome::Ok(Value::Nil),
            error => refused(error),
        })
    }

    /// The version of [`DELETIONS`], which then exists; `None` after an error response.
    async fn deletions(&mut self) -> io::Result<Option<i32>> {
        let mut found = self.get(DELETIONS).await?;
        if matches!(found, Ok(None)) {
            // The second read shows whether it exists now.
            self.update(Update::Create(DELETIONS, &Value::Nil)).await?;
            found = self.get(DELETIONS).await?;
        }
        Ok(found.ok().flatten().map(|(_, version)| version))
    }
}

//! A database with responses that a test defines.

use std::sync::{Arc, Mutex as Slot};

use danso_vocab::Value;

use super::session::{Database, Login, Session, SqlError, SqlResponse};

/// The behaviour of a server: a response to each statement, by its text.
pub(super) type Server = dyn Fn(&str) -> Result<SqlResponse, SqlError> + Send + Sync;

/// A database with scripted responses. `ATOMIC` as [`Session::ATOMIC`].
pub(super) struct Fake<const ATOMIC: bool> {
    pub(super) server: Box<Server>,
    /// All statements it received, and `open ADDRESS`.
    pub(super) received: Arc<Slot<Vec<String>>>,
}

pub(super) struct Open<const ATOMIC: bool> {
    fake: Arc<Fake<ATOMIC>>,
    address: String,
    uncertainty: bool,
}

pub(super) struct Handle<const ATOMIC: bool>(pub(super) Arc<Fake<ATOMIC>>);

impl<const ATOMIC: bool> Database for Handle<ATOMIC> {
    type Session = Open<ATOMIC>;

    fn new(_: Login) -> Self {
        unreachable!("tests make it themselves")
    }

    fn parameter(number: usize) -> String {
        format!("${number}")
    }

    fn is_atomic(sql: &str, _: bool) -> bool {
        !sql.starts_with("PART")
    }

    async fn open(&self, address: &str) -> Result<Open<ATOMIC>, SqlError> {
        let mut open =
            Open { fake: self.0.clone(), address: address.to_owned(), uncertainty: false };
        open.say(&format!("open {address}")).await?;
        Ok(open)
    }
}

impl<const ATOMIC: bool> Open<ATOMIC> {
    async fn say(&mut self, sql: &str) -> Result<SqlResponse, SqlError> {
        self.fake.received.lock().unwrap().push(sql.to_owned());
        let answer = (self.fake.server)(sql);
        if answer == Err(SqlError::Broken("never".into())) {
            std::future::pending::<()>().await;
        }
        self.uncertainty = answer.as_ref().is_ok_and(|answer| answer.affected == DOUBTED);
        answer
    }
}

/// The number of affected rows in a response that [`Session::uncertainty`] questions.
pub(super) const DOUBTED: u64 = 99;

impl<const ATOMIC: bool> Session for Open<ATOMIC> {
    const ATOMIC: bool = ATOMIC;

    async fn normalize(&mut self, isolate: Option<&str>) -> Result<(), SqlError> {
        self.say(&format!("normalize {}", isolate.unwrap_or_default())).await.map(drop)
    }

    async fn isolate(&mut self, level: &str) -> Result<(), SqlError> {
        self.say(level).await.map(drop)
    }

    async fn settings(&mut self) -> Result<Vec<(String, String)>, SqlError> {
        self.say("settings").await?;
        Ok(vec![("level".to_owned(), "read-committed".to_owned())])
    }

    async fn prepare(&mut self, sql: &str) -> Result<(), SqlError> {
        self.say(&format!("prepare {sql}")).await.map(drop)
    }

    async fn run(&mut self, sql: &str, _: &[Value]) -> Result<SqlResponse, SqlError> {
        self.say(sql).await
    }

    async fn command(&mut self, sql: &str) -> Result<(), SqlError> {
        self.say(sql).await.map(drop)
    }

    async fn rollback(&mut self) -> Result<bool, SqlError> {
        self.say("ROLLBACK").await.map(|answer| answer.affected == 0)
    }

    async fn primary(&mut self) -> Result<bool, SqlError> {
        let question = format!("primary {}", self.address);
        self.say(&question).await.map(|answer| answer.affected == 0)
    }

    async fn position(&mut self) -> Result<Option<String>, SqlError> {
        self.say("position").await.map(|answer| (answer.affected > 0).then(|| "7".to_owned()))
    }

    async fn reached(&mut self, position: &str) -> Result<bool, SqlError> {
        let question = format!("reached {position} {}", self.address);
        self.say(&question).await.map(|answer| answer.affected > 0)
    }

    fn uncertainty(&self) -> Option<String> {
        self.uncertainty.then(|| "doubt".to_owned())
    }
}

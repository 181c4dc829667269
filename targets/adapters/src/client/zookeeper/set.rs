//! Sets of integers: the names of the children of a znode.

use std::io;

use danso_vocab::{Outcome, Value};

use super::ReadMode;
use super::session::{GET_CHILDREN, NO_NODE, NODE_EXISTS, Session, Update, decode, refused};

impl Session {
    pub(super) async fn add(&mut self, path: &str, element: &Value) -> io::Result<Outcome> {
        let Some(number) = element.int() else {
            return Ok(Outcome::Fail(format!("add needs an integer, not {element}").into()));
        };
        let child = format!("{path}/{number}");
        let mut error = self.update(Update::Create(&child, &Value::Nil)).await?;
        if error == NO_NODE {
            error = self.update(Update::Create(path, &Value::Nil)).await?;
            if matches!(error, 0 | NODE_EXISTS) {
                error = self.update(Update::Create(&child, &Value::Nil)).await?;
            }
        }
        Ok(match error {
            0 | NODE_EXISTS => Outcome::Ok(Value::Nil),
            error => refused(error),
        })
    }

    pub(super) async fn elements(&mut self, path: &str, reads: ReadMode) -> io::Result<Outcome> {
        let barrier = self.barrier(path, reads).await?;
        if !matches!(barrier, Outcome::Ok(_)) {
            return Ok(barrier);
        }
        let (error, mut response) =
            self.call(GET_CHILDREN, |request| request.buffer(path).bool(false)).await?;
        let count = match error {
            0 => response.int()?,
            NO_NODE => 0,
            error => return Ok(refused(error)),
        };
        let mut elements = Vec::new();
        for _ in 0..count {
            elements.push(decode(response.buffer()?)?);
        }
        elements.sort_by_key(Value::int);
        Ok(Outcome::Ok(Value::List(elements)))
    }
}

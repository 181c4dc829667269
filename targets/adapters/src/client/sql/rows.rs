//! A database as a [`RowSource`].

use danso_engine::target::Fut;
use danso_vocab::Value;

use super::DEFAULT_MAX_RESPONSE;
use super::session::{Database, Login, Session, SqlError};
use crate::client::query::{Credentials, RowSource, Rows};
use crate::connect;
use crate::template::plain;

/// Stores the credentials for later queries.
pub(in crate::client) fn row_source<D: Database>(credentials: Credentials) -> Box<dyn RowSource> {
    let Credentials { user, password, database, tls } = credentials;
    let login = Login { user, password, database, tls, max_response: DEFAULT_MAX_RESPONSE };
    Box::new(Source(D::new(login)))
}

struct Source<D>(D);

impl<D: Database> RowSource for Source<D> {
    fn rows<'a>(
        &'a self,
        address: &'a str,
        sql: &'a str,
        primary: bool,
    ) -> Fut<'a, Result<Rows, String>> {
        let open = async move {
            let mut session = self.0.open(address).await?;
            if primary && !session.primary().await? {
                return Err(SqlError::Broken("it is a replica".to_owned()));
            }
            session.normalize(None).await?;
            Ok(session)
        };
        Box::pin(async move {
            let mut session = connect::limited(open).await?.map_err(|error| error.reason())?;
            let response = session.run(sql, &[]).await.map_err(|error| error.reason());
            let line = |row: &Vec<Value>| row.iter().map(plain).collect::<Vec<_>>().join("|");
            Ok(response.map(|response| response.rows.iter().map(line).collect()))
        })
    }
}

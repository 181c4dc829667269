//! [`Transactions`]: turns each [`Statement`] of a connection into a request.

use super::general::{DDL, generalize, is_ddl};
use super::mysql;
use super::steps::{Step, steps};
use super::text::text;
use super::tokens::{Dialect, Token, tokens};
use crate::event::Request;
use crate::name::{Members, bounded};

/// The text of a query, which may consist of several statements, without its values.
#[derive(Debug)]
pub(crate) struct Statement {
    name: String,
    steps: Vec<Step>,
}

impl Statement {
    /// `is_complete` is false if `sql` is only the start of the text.
    pub(crate) fn new(sql: &[u8], is_complete: bool, dialect: Dialect) -> Statement {
        let sql = String::from_utf8_lossy(sql);
        let tokens = tokens(&sql, dialect);
        let tokens = if is_complete { &tokens } else { without_incomplete_end(&tokens) };
        let (mut texts, mut all) = (Vec::new(), Vec::new());
        let steps = if dialect.is_mysql { mysql::steps } else { steps };
        let is_compound = dialect.is_mysql && mysql::is_compound(tokens);
        let parts = tokens.split(|token| token.is(";") && !is_compound);
        for part in parts.filter(|part| !part.is_empty()) {
            texts.push(if is_ddl(&text(part)) { DDL.to_owned() } else { text(&generalize(part)) });
            all.extend(steps(part));
        }
        all.dedup();
        if all.is_empty() && !is_complete {
            return Statement::unknown();
        }
        Statement { name: join(texts, is_complete), steps: all }
    }

    /// A statement whose text is unavailable, and which may therefore be a write.
    pub(crate) fn unknown() -> Statement {
        let name = "unknown statement";
        Statement { name: name.to_owned(), steps: vec![Step::Write(name.to_owned())] }
    }

    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    /// Whether it has changed nothing if it has affected no rows.
    pub(crate) fn changes_only_rows(&self) -> bool {
        let changes_rows = |label: &str| {
            matches!(label.split(' ').next(), Some("INSERT" | "UPDATE" | "DELETE" | "REPLACE"))
        };
        self.steps.iter().all(|step| matches!(step, Step::Write(label) if changes_rows(label)))
    }

    /// The approximate number of bytes that it occupies.
    pub(crate) fn size(&self) -> usize {
        let label = |step: &Step| if let Step::Write(label) = step { label.capacity() } else { 0 };
        let labels: usize = self.steps.iter().map(label).sum();
        size_of::<Self>()
            + self.name.capacity()
            + self.steps.capacity() * size_of::<Step>()
            + labels
    }
}

/// The name of a query that consists of these statements.
fn join(mut texts: Vec<String>, is_complete: bool) -> String {
    // A batch repeats one statement for each of its rows.
    texts.dedup();
    bounded(texts.join("; ") + if is_complete || texts == [DDL] { "" } else { " …" })
}

/// Removes what depends on where the text was cut: its last statement, or else its last list.
fn without_incomplete_end<'a, 'b>(tokens: &'a [Token<'b>]) -> &'a [Token<'b>] {
    if let Some(end) = tokens.iter().rposition(|token| token.is(";")) {
        return &tokens[..end];
    }
    let (mut depth, mut end) = (0, 0);
    for (at, token) in tokens.iter().enumerate() {
        depth += token.nesting();
        if depth == 0 && !token.is(",") {
            end = at + 1;
        }
    }
    &tokens[..end]
}

/// The transactions of a connection.
#[derive(Debug, Default)]
pub(crate) struct Transactions {
    count: u64,
    /// The writes of the current transaction, by their labels.
    open: Option<Members>,
    /// Whether autocommit is off, so that any read or write starts a transaction.
    begins_implicitly: bool,
}

impl Transactions {
    /// Starts or ends a transaction, unless the state is already as given.
    pub(crate) fn set_open(&mut self, is_open: bool) {
        if is_open != self.open.is_some() {
            self.count += u64::from(is_open);
            self.open = is_open.then(Default::default);
        }
    }

    pub(crate) fn set_autocommit(&mut self, is_on: bool) {
        self.begins_implicitly = !is_on;
    }

    /// The request that runs `statement`, without its id; `None` if it makes no call.
    pub(crate) fn run(&mut self, statement: &Statement, values: Vec<u8>) -> Option<Request> {
        let mut request = Request { values, ..Request::default() };
        let (mut commit, mut uses_data) = (None, false);
        for step in &statement.steps {
            if self.begins_implicitly && matches!(step, Step::Read | Step::Write(_)) {
                self.set_open(true);
            }
            if let Step::Autocommit(is_on) = *step {
                let commits = is_on && self.begins_implicitly;
                self.set_autocommit(is_on);
                if !commits {
                    continue;
                }
            }
            if self.open.is_some() && !matches!(step, Step::Begin | Step::Rollback) {
                request.transaction = Some(self.count);
            }
            uses_data |= matches!(step, Step::Read | Step::Write(_) | Step::CommittedWrite);
            match (step, &mut self.open) {
                (Step::Begin, _) => self.set_open(true),
                (Step::Rollback, _) => self.set_open(false),
                (Step::Read, _) => {}
                (Step::Write(label), Some(writes)) => {
                    writes.add(if is_ddl(label) { DDL } else { label });
                }
                (Step::Write(_), None) => request.has_effect = true,
                (Step::CommittedWrite, open) => (*open, request.has_effect) = (None, true),
                (Step::Commit | Step::ImplicitCommit | Step::Autocommit(_), open) => {
                    let writes = open.take().unwrap_or_default();
                    request.has_effect |= !writes.is_empty();
                    if *step == Step::Commit || !writes.is_empty() {
                        commit = Some(writes.name("COMMIT"));
                    }
                }
            }
        }
        let name = match commit {
            _ if uses_data => statement.name.clone(),
            Some(name) => name,
            None if self.open.is_some() && statement.steps.contains(&Step::Begin) => {
                let transaction = Some(self.count);
                return Some(Request { transaction, ..Request::handshake("BEGIN".to_owned()) });
            }
            None => return None,
        };
        Some(Request { name, ..request })
    }
}

//! [`Replies`]: matches the packets of the server with the commands that they answer.

use std::collections::VecDeque;

use super::capabilities::Capabilities;
use super::fields::{Fields, ValueType};
use super::packets::{MAX_PART, Packet};
use super::prepared::Prepared;
use crate::event::Reply;
use crate::protocol::{MAX_PENDING, Stop};
use crate::values::MAX_VALUES;

// The first bytes of packets.
const OK: u8 = 0x00;
const LOCAL_INFILE: u8 = 0xfb;
const EOF: u8 = 0xfe;
const ERROR: u8 = 0xff;

// The status flags.
pub(super) const IN_TRANSACTION: u16 = 1;
pub(super) const AUTOCOMMIT: u16 = 1 << 1;
const MORE_RESULTS: u16 = 1 << 3;
const CURSOR_EXISTS: u16 = 1 << 6;
pub(super) const NO_BACKSLASH_ESCAPES: u16 = 1 << 9;
/// Only MariaDB reports it.
pub(super) const ANSI_QUOTES: u16 = 1 << 15;

/// The error after which the server has rolled back the transaction.
const DEADLOCK: u16 = 1213;
/// MariaDB sends reports of progress as errors with this code.
const PROGRESS: u16 = 0xffff;

/// The form of the answer to a command.
#[derive(Clone, Copy, Debug)]
pub(super) enum Awaited {
    /// Any packets, and then OK. It has the id of the request, if that was reported.
    Login(Option<u64>),
    /// A single packet.
    Packet,
    /// Any packets, and then EOF.
    Rows,
    /// The id and the definitions of the statement with this key.
    Prepare(u32),
    Results {
        /// That of the request, if it was reported.
        id: Option<u64>,
        /// The key of the statement, if it was prepared.
        prepared: Option<u32>,
        /// Whether the statement is idle if it affects no rows.
        counts_rows: bool,
    },
}

/// The position within one result.
#[derive(Clone, Copy, Debug, Default)]
enum Position {
    #[default]
    Start,
    /// The numbers of packets that are left, each including its EOF.
    Definitions { parameters: usize, columns: usize },
    /// The number of rows so far.
    Rows(usize),
}

#[derive(Debug, Default)]
pub(super) struct Replies {
    awaited: VecDeque<Awaited>,
    position: Position,
    columns: Vec<ValueType>,
    /// The result of the first awaited command, so far.
    reply: Reply,
    /// Whether any of its results had rows or an error.
    is_active: bool,
    status: u16,
    is_status_new: bool,
    /// Whether the client is sending the file of a `LOAD DATA LOCAL`.
    is_uploading: bool,
}

impl Replies {
    pub(super) fn expect(&mut self, awaited: Awaited) -> Result<(), Stop> {
        if self.awaited.len() >= MAX_PENDING {
            return Err(Stop::Lost);
        }
        self.awaited.push_back(awaited);
        Ok(())
    }

    /// The latest status flags.
    pub(super) fn status(&self) -> u16 {
        self.status
    }

    /// The status flags of the latest packet, unless further statements make them out of date.
    pub(super) fn take_current_status(&mut self) -> Option<u16> {
        let is_statement = |awaited: &Awaited| matches!(awaited, Awaited::Results { .. });
        let is_new = std::mem::take(&mut self.is_status_new);
        (is_new && !self.awaited.iter().any(is_statement)).then_some(self.status)
    }

    /// Whether this packet of the client belongs to a file, which ends with an empty packet.
    pub(super) fn take_upload(&mut self, packet: &Packet) -> bool {
        let was_uploading = self.is_uploading;
        self.is_uploading &= packet.length > 0;
        was_uploading
    }

    /// Handles a packet of the server, and returns the reply that it completes.
    pub(super) fn receive(
        &mut self,
        packet: &Packet,
        capabilities: Capabilities,
        prepared: &mut Prepared,
    ) -> Result<Option<Reply>, Stop> {
        // The server sends an error without a command before it closes an idle connection.
        let Some(&awaited) = self.awaited.front() else { return Ok(None) };
        let has_eof = !capabilities.has(Capabilities::DEPRECATE_EOF);
        let has_ended = match (awaited, packet.body.as_slice()) {
            (_, &[ERROR, low, high, ..]) => self.error(u16::from_le_bytes([low, high])),
            (Awaited::Login(_), [OK, ..]) if !capabilities.is_supported() => {
                return Err(Stop::Lost);
            }
            (Awaited::Login(_), [OK, ..]) => {
                self.read_status(packet, false);
                "OK".clone_into(&mut self.reply.status);
                true
            }
            (Awaited::Login(_), _) => false,
            (Awaited::Packet, _) => true,
            (Awaited::Rows, _) => is_eof(packet),
            (Awaited::Prepare(key), _) => self.prepare(packet, has_eof, key, prepared),
            (Awaited::Results { prepared: key, counts_rows, .. }, _) => {
                self.result(packet, has_eof, counts_rows, key, prepared)?
            }
        };
        if !has_ended {
            return Ok(None);
        }
        self.awaited.pop_front();
        (self.position, self.columns) = (Position::Start, Vec::new());
        let reply = std::mem::take(&mut self.reply);
        let is_active = std::mem::take(&mut self.is_active);
        Ok(match awaited {
            Awaited::Login(Some(id)) => Some(Reply { id, ..reply }),
            Awaited::Results { id: Some(id), counts_rows, .. } => {
                Some(Reply { id, is_idle: counts_rows && !is_active, ..reply })
            }
            _ => None,
        })
    }

    /// Returns whether the answer has ended. The message is not used, because it may quote values.
    fn error(&mut self, code: u16) -> bool {
        if code == PROGRESS {
            return false;
        }
        if code == DEADLOCK {
            (self.status, self.is_status_new) = (self.status & !IN_TRANSACTION, true);
        }
        (self.reply.status, self.is_active) = (format!("error {code}"), true);
        true
    }

    /// Returns whether the answer has ended.
    fn prepare(
        &mut self,
        packet: &Packet,
        has_eof: bool,
        key: u32,
        prepared: &mut Prepared,
    ) -> bool {
        if matches!(self.position, Position::Start) {
            let mut fields = Fields(&packet.body);
            let (_, id) = (fields.byte(), fields.integer(4));
            let (columns, parameters) = (fields.integer(2) as usize, fields.integer(2) as usize);
            if let Some(entry) = prepared.get(key) {
                (entry.id, entry.parameter_count) = (Some(id), parameters);
            }
            // A filler and the number of warnings.
            fields.take(1 + 2);
            self.expect_definitions(parameters, columns, &fields, has_eof);
        } else {
            self.definition(packet, Some(key), prepared);
        }
        matches!(self.position, Position::Rows(_))
    }

    /// Returns whether the last result has ended.
    fn result(
        &mut self,
        packet: &Packet,
        has_eof: bool,
        counts_rows: bool,
        key: Option<u32>,
        prepared: &mut Prepared,
    ) -> Result<bool, Stop> {
        let mut fields = Fields(&packet.body);
        match (self.position, packet.body.first()) {
            (Position::Start, Some(&OK)) => {
                let rows = self.read_status(packet, false);
                let status = if counts_rows { format!("OK {rows}") } else { "OK".to_owned() };
                return Ok(self.end_result(status, rows));
            }
            (Position::Start, Some(&LOCAL_INFILE)) => self.is_uploading = true,
            (Position::Start, _) => {
                let columns = u16::try_from(fields.count()).map_err(|_| Stop::Lost)?;
                self.expect_definitions(0, columns.into(), &fields, has_eof);
            }
            (Position::Definitions { .. }, _) => {
                self.definition(packet, key, prepared);
                if is_eof(packet) {
                    self.read_status(packet, has_eof);
                    if self.status & CURSOR_EXISTS != 0 {
                        return Ok(self.end_result("cursor".to_owned(), 0));
                    }
                }
            }
            (Position::Rows(rows), _) if is_eof(packet) => {
                self.read_status(packet, has_eof);
                let status = match rows {
                    0 if self.status & CURSOR_EXISTS != 0 => "cursor".to_owned(),
                    1 => "1 row".to_owned(),
                    _ => format!("{rows} rows"),
                };
                return Ok(self.end_result(status, rows));
            }
            (Position::Rows(rows), _) => {
                self.position = Position::Rows(rows.saturating_add(1));
                let out = &mut self.reply.values;
                if out.len() < MAX_VALUES {
                    match key.map(|key| prepared.get(key)) {
                        None => fields.push_text_row(out),
                        Some(Some(entry)) => fields.push_binary_row(out, &entry.columns),
                        Some(None) => {}
                    }
                }
            }
        }
        Ok(false)
    }

    /// Returns whether it was the last one.
    fn end_result(&mut self, status: String, rows: usize) -> bool {
        (self.position, self.reply.status) = (Position::Start, status);
        self.is_active |= rows > 0;
        self.status & MORE_RESULTS == 0
    }

    /// A zero in the `rest` of the first packet means that only the EOFs are sent.
    fn expect_definitions(
        &mut self,
        parameters: usize,
        columns: usize,
        rest: &Fields<'_>,
        has_eof: bool,
    ) {
        let packets =
            |count| usize::from(has_eof && count > 0) + if rest.0 == [0] { 0 } else { count };
        self.position = match (packets(parameters), packets(columns)) {
            (0, 0) => Position::Rows(0),
            (parameters, columns) => Position::Definitions { parameters, columns },
        };
        self.columns.clear();
    }

    fn definition(&mut self, packet: &Packet, key: Option<u32>, prepared: &mut Prepared) {
        let Position::Definitions { parameters, columns } = &mut self.position else { return };
        if *parameters > 0 {
            *parameters -= 1;
        } else {
            *columns -= 1;
            if key.is_some() && !is_eof(packet) {
                self.columns.push(ValueType::from_column(&packet.body));
            }
        }
        if *parameters + *columns == 0 {
            self.position = Position::Rows(0);
            if let Some(key) = key.filter(|_| !self.columns.is_empty()) {
                prepared.set_columns(key, std::mem::take(&mut self.columns));
            }
        }
    }

    /// Reads an OK packet, or else an EOF packet. Returns the number of affected rows.
    fn read_status(&mut self, packet: &Packet, is_eof: bool) -> usize {
        let mut fields = Fields(&packet.body);
        fields.byte();
        let rows = if is_eof {
            let _warnings = fields.take(2);
            0
        } else {
            let (rows, _insert_id) = (fields.count(), fields.count());
            rows
        };
        (self.status, self.is_status_new) = (fields.integer(2) as u16, true);
        rows
    }
}

/// A row starts with the same byte if its first value has 16 MiB or more.
fn is_eof(packet: &Packet) -> bool {
    packet.body.first() == Some(&EOF) && packet.length < MAX_PART
}

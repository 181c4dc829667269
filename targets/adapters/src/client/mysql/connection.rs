//! [`Connection`]: statements and their results.

use std::io;

use danso_vocab::Value;

use super::packets::{Fields, Packets, push_length};
use super::{Error, login, refused};
use crate::client::sql::{Answer, Login};
use crate::client::wire::nonsense;
use crate::template::plain;

/// The number of prepared statements that a session keeps.
const PREPARED: usize = 256;

/// Commands.
const QUERY: u8 = 3;
const PREPARE: u8 = 0x16;
const EXECUTE: u8 = 0x17;
const CLOSE: u8 = 0x19;

/// In the server's status: a transaction is open; another result follows.
const IN_TRANSACTION: u64 = 1;
const MORE_RESULTS: u64 = 8;

/// Types of parameters.
const NULL: u8 = 6;
const LONGLONG: u8 = 8;
const VAR_STRING: u8 = 0xfd;

/// The size of a value in addition to that of its text.
const CELL: u64 = 16;

/// An open session.
pub(super) struct Connection {
    packets: Packets,
    /// The maximum number of bytes of a result.
    most: u64,
    prepared: Vec<Prepared>,
    /// The server's status after the last request, and its number of warnings.
    status: u64,
    warnings: u64,
}

/// A statement that the server has prepared.
struct Prepared {
    sql: String,
    number: [u8; 4],
    parameters: usize,
}

/// A column of a result in the binary format.
struct Column {
    kind: u8,
    unsigned: bool,
}

impl Connection {
    /// Connects to `address`, `host:port`, and logs in.
    pub(super) async fn open(address: &str, login: &Login) -> Result<Connection, Error> {
        let packets = login::open(address, login).await?;
        let (most, prepared) = (login.most, Vec::new());
        Ok(Connection { packets, most, prepared, status: 0, warnings: 0 })
    }

    /// Whether the server has left a transaction open.
    pub(super) fn is_in_transaction(&self) -> bool {
        self.status & IN_TRANSACTION != 0
    }

    /// The number of warnings about the last statement.
    pub(super) fn warnings(&self) -> u64 {
        self.warnings
    }

    /// Runs a statement without parameters, which the server does not prepare.
    pub(super) async fn query(&mut self, sql: &str) -> Result<Answer, Error> {
        self.request(QUERY, sql.as_bytes()).await?;
        self.results(false).await
    }

    /// Runs a prepared statement. It is prepared first, unless it is already.
    pub(super) async fn execute(&mut self, sql: &str, args: &[Value]) -> Result<Answer, Error> {
        let at = self.prepare(sql).await?;
        let Prepared { number, parameters, .. } = &self.prepared[at];
        if *parameters != args.len() {
            let why = format!(
                "the statement has {parameters} parameters, but {} values were given",
                args.len()
            );
            return Err(io::Error::other(why).into());
        }
        // One iteration, without a cursor.
        let mut request = [&number[..], &[0, 1, 0, 0, 0]].concat();
        if !args.is_empty() {
            let mut nulls = vec![0; args.len().div_ceil(8)];
            for (at, _) in args.iter().enumerate().filter(|(_, arg)| arg.is_nil()) {
                nulls[at / 8] |= 1 << (at % 8);
            }
            request.append(&mut nulls);
            // The types of the parameters follow.
            request.push(1);
            let mut values = Vec::new();
            for arg in args {
                let kind = match arg {
                    Value::Nil => NULL,
                    Value::Bool(_) | Value::Int(_) => LONGLONG,
                    _ => VAR_STRING,
                };
                request.extend_from_slice(&[kind, 0]);
                match arg {
                    Value::Nil => {}
                    Value::Bool(yes) => values.extend_from_slice(&i64::from(*yes).to_le_bytes()),
                    Value::Int(number) => values.extend_from_slice(&number.to_le_bytes()),
                    text => {
                        let text = plain(text);
                        push_length(&mut values, text.len());
                        values.extend_from_slice(text.as_bytes());
                    }
                }
            }
            request.append(&mut values);
        }
        self.request(EXECUTE, &request).await?;
        self.results(true).await
    }

    /// Makes the server parse a statement, unless it has; its place among the prepared ones.
    pub(super) async fn prepare(&mut self, sql: &str) -> Result<usize, Error> {
        if let Some(known) = self.prepared.iter().position(|known| known.sql == sql) {
            return Ok(known);
        }
        if self.prepared.len() == PREPARED {
            let oldest = self.prepared.remove(0);
            // There is no response.
            self.request(CLOSE, &oldest.number).await?;
        }
        self.request(PREPARE, sql.as_bytes()).await?;
        let packet = self.receive(self.most).await?;
        let mut fields = Fields(&packet[1..]);
        let number = fields.number(4)? as u32;
        let (columns, parameters) = (fields.number(2)?, fields.number(2)?);
        for count in [parameters, columns].into_iter().filter(|count| *count > 0) {
            // Their descriptions, and an end.
            for _ in 0..=count {
                self.receive(self.most).await?;
            }
        }
        let (number, parameters) = (number.to_le_bytes(), parameters as usize);
        self.prepared.push(Prepared { sql: sql.to_owned(), number, parameters });
        Ok(self.prepared.len() - 1)
    }

    async fn request(&mut self, command: u8, content: &[u8]) -> io::Result<()> {
        (self.status, self.warnings) = (0, 0);
        self.packets.begin(&[&[command], content].concat()).await
    }

    /// The next packet, which is not empty.
    async fn receive(&mut self, most: u64) -> Result<Vec<u8>, Error> {
        let packet = refused(self.packets.receive(most).await?)?;
        if packet.is_empty() { Err(nonsense("an empty packet").into()) } else { Ok(packet) }
    }

    /// The first result of a request. A procedure can have more, which are read too.
    async fn results(&mut self, binary: bool) -> Result<Answer, Error> {
        let mut left = self.most;
        let first = self.result(binary, &mut left).await?;
        while self.status & MORE_RESULTS != 0 {
            self.result(binary, &mut left).await?;
        }
        Ok(first)
    }

    async fn result(&mut self, binary: bool, left: &mut u64) -> Result<Answer, Error> {
        let packet = self.receive(self.most).await?;
        let mut fields = Fields(&packet);
        let count = match fields.length()? {
            Some(0) => {
                let affected = fields.length()?.unwrap_or_default();
                fields.length()?;
                (self.status, self.warnings) = (fields.number(2)?, fields.number(2)?);
                return Ok(Answer { rows: Vec::new(), affected });
            }
            Some(count) => count,
            None => return Err(nonsense("a request for a file").into()),
        };
        let mut columns = Vec::new();
        for _ in 0..count {
            columns.push(column(&self.receive(self.most).await?)?);
        }
        self.receive(self.most).await?;
        let mut rows = Vec::new();
        loop {
            let packet = self.receive(self.most).await?;
            // A row that begins with this byte is longer.
            if packet[0] == 0xfe && packet.len() < 9 {
                let mut fields = Fields(&packet[1..]);
                (self.warnings, self.status) = (fields.number(2)?, fields.number(2)?);
                return Ok(Answer { affected: rows.len() as u64, rows });
            }
            let row = if binary { values(&packet, &columns)? } else { texts(&packet, &columns)? };
            let size = CELL * row.len() as u64 + packet.len() as u64;
            *left = left.checked_sub(size).ok_or(io::Error::from(io::ErrorKind::FileTooLarge))?;
            rows.push(row);
        }
    }
}

fn column(packet: &[u8]) -> io::Result<Column> {
    let mut fields = Fields(packet);
    // The names of its table and of itself, the length of the rest, its character set and width.
    for _ in 0..6 {
        fields.string()?;
    }
    fields.bytes(7)?;
    let (kind, flags) = (fields.number(1)? as u8, fields.number(2)?);
    Ok(Column { kind, unsigned: flags & 0x20 != 0 })
}

/// A row of the text format.
fn texts(packet: &[u8], columns: &[Column]) -> io::Result<Vec<Value>> {
    let mut fields = Fields(packet);
    columns.iter().map(|_| text(fields.string()?)).collect()
}

/// A row of the binary format.
fn values(packet: &[u8], columns: &[Column]) -> io::Result<Vec<Value>> {
    let mut fields = Fields(packet);
    fields.number(1)?;
    // Its first two bits are not used.
    let nulls = fields.bytes((columns.len() + 2).div_ceil(8))?;
    let value = |(at, column): (usize, &Column)| {
        if nulls[at / 8] >> (at % 8) & 1 == 1 { Ok(Value::Nil) } else { value(&mut fields, column) }
    };
    (2..).zip(columns).map(value).collect()
}

fn value(fields: &mut Fields<'_>, column: &Column) -> io::Result<Value> {
    let odd = |what: &str| nonsense(&format!("{what}: cast it to a number or text"));
    let size = match column.kind {
        1 => 1,
        // SMALLINT and YEAR.
        2 | 13 => 2,
        3 | 9 => 4,
        LONGLONG => 8,
        4 | 5 => return Err(odd("a fraction")),
        7 | 10..=12 => return Err(odd("a time")),
        NULL => return Ok(Value::Nil),
        _ => return text(fields.string()?),
    };
    let (number, unused) = (fields.number(size)?, 64 - 8 * size as u32);
    if column.unsigned {
        return i64::try_from(number).map(Value::Int).map_err(|_| odd("a number too large"));
    }
    // Its highest bit is the sign.
    Ok(Value::Int((number << unused).cast_signed() >> unused))
}

fn text(bytes: Option<&[u8]>) -> io::Result<Value> {
    let Some(bytes) = bytes else { return Ok(Value::Nil) };
    let text = str::from_utf8(bytes);
    let odd = |_| nonsense("bytes that are no UTF-8: cast it to a number or text");
    text.map(|text| Value::Str(text.to_owned())).map_err(odd)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(kind: u8, unsigned: bool, bytes: &[u8]) -> Result<Value, String> {
        let mut fields = Fields(bytes);
        value(&mut fields, &Column { kind, unsigned }).map_err(|error| error.to_string())
    }

    #[test]
    fn values_are_numbers_or_text() {
        assert_eq!(read(1, false, &[0xfd]), Ok(Value::Int(-3)));
        assert_eq!(read(1, true, &[0xfd]), Ok(Value::Int(253)));
        assert_eq!(read(2, false, &[0xfe, 0xff]), Ok(Value::Int(-2)));
        assert_eq!(read(3, false, &[1, 0, 0, 0x80]), Ok(Value::Int(1 - (1 << 31))));
        assert_eq!(read(8, false, &i64::MIN.to_le_bytes()), Ok(Value::Int(i64::MIN)));
        assert_eq!(read(8, true, &i64::MAX.to_le_bytes()), Ok(Value::Int(i64::MAX)));
        assert_eq!(read(0xfd, false, b"\x04it's"), Ok("it's".into()));
        // A DECIMAL is sent as text.
        assert_eq!(read(246, false, b"\x031.5"), Ok("1.5".into()));
        for (kind, bytes) in [(8, &[0xff; 8][..]), (5, &[0; 8]), (12, &[0]), (0xfd, &[1, 0xff])] {
            let why = read(kind, true, bytes).unwrap_err();
            assert!(why.ends_with(": cast it to a number or text"), "{why}");
        }
        assert_eq!(read(8, false, &[0; 7]), Err("a packet too short".to_owned()));
    }

    #[test]
    fn rows_have_nulls() {
        let columns: Vec<Column> = (0..9).map(|_| Column { kind: 1, unsigned: false }).collect();
        // The seventh and the ninth.
        let row = values(&[0, 0, 0b101, 1, 2, 3, 4, 5, 6, 8], &columns).unwrap();
        let nil = |at: usize| row[at] == Value::Nil;
        assert_eq!((0..9).filter(|at| nil(*at)).collect::<Vec<_>>(), [6, 8]);
        assert_eq!(row[7], Value::Int(8));
        assert_eq!(texts(b"\x011\xfb", &columns[..2]).unwrap(), ["1".into(), Value::Nil]);
    }
}

//! The messages of PostgreSQL that a client needs: no password, simple and extended queries.

use std::collections::BTreeMap;
use std::io;

use danso_protocols::sql::keyword;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::tls::Io;
use super::{Reply, Session, StandIn};

/// The type `text`.
const TEXT: u32 = 25;

fn message(kind: u8, body: &[u8]) -> Vec<u8> {
    let length = u32::try_from(body.len() + 4).unwrap();
    [&[kind][..], &length.to_be_bytes(), body].concat()
}

/// An error or a notice.
fn report(kind: u8, severity: &str, code: &str) -> Vec<u8> {
    message(kind, format!("S{severity}\0V{severity}\0C{code}\0Mno\0\0").as_bytes())
}

fn ready(session: &Session) -> Vec<u8> {
    message(b'Z', if session.open() { b"T" } else { b"I" })
}

/// The text up to the next zero byte; both are removed.
fn text(bytes: &mut &[u8]) -> String {
    let end = bytes.iter().position(|byte| *byte == 0).unwrap();
    let text = String::from_utf8(bytes[..end].to_vec()).unwrap();
    *bytes = &bytes[end + 1..];
    text
}

fn number<const N: usize>(bytes: &mut &[u8]) -> [u8; N] {
    let (number, rest) = bytes.split_first_chunk().unwrap();
    *bytes = rest;
    *number
}

/// The parameters of `Bind`, all of which are text.
fn parameters(mut bytes: &[u8]) -> Vec<String> {
    let formats = u16::from_be_bytes(number(&mut bytes));
    bytes = &bytes[usize::from(formats) * 2..];
    let count = u16::from_be_bytes(number(&mut bytes));
    let mut parameters = Vec::new();
    for _ in 0..count {
        let length = usize::try_from(u32::from_be_bytes(number(&mut bytes))).unwrap();
        parameters.push(String::from_utf8(bytes[..length].to_vec()).unwrap());
        bytes = &bytes[length..];
    }
    parameters
}

/// The description of a statement's response: its parameters, and one column if it reads.
fn described(sql: &str) -> Vec<u8> {
    let count = u16::try_from(sql.matches('$').count()).unwrap();
    let types = TEXT.to_be_bytes().repeat(count.into());
    let parameters = message(b't', &[&count.to_be_bytes()[..], &types].concat());
    if keyword::first(sql) != "SELECT" {
        return [parameters, message(b'n', &[])].concat();
    }
    let column = [&[0, 1][..], b"v\0", &[0; 6], &TEXT.to_be_bytes(), &[0xff; 6], &[0; 2]].concat();
    [parameters, message(b'T', &column)].concat()
}

fn answer(reply: Reply, session: &Session) -> Vec<u8> {
    let done = |count: u64| message(b'C', format!("UPDATE {count}\0").as_bytes());
    match reply {
        Reply::Done(count) => done(count),
        Reply::Warned(count) if session.muted => done(count),
        Reply::Warned(count) => [report(b'N', "WARNING", "01000"), done(count)].concat(),
        Reply::Refused(code) => report(b'E', "ERROR", code),
        Reply::Rows(rows) => {
            let count = rows.len() as u64;
            let row = |row: Vec<String>| {
                let length = u32::try_from(row[0].len()).unwrap();
                message(b'D', &[&[0, 1][..], &length.to_be_bytes(), row[0].as_bytes()].concat())
            };
            [rows.into_iter().flat_map(row).collect(), done(count)].concat()
        }
    }
}

/// Serves one client until it disconnects.
pub(super) async fn serve(server: &StandIn, mut stream: Box<dyn Io>) -> io::Result<()> {
    let mut session = server.session.clone();
    let mut length = stream.read_u32().await?;
    // Only the request for TLS is this short.
    if length == 8 {
        stream.read_u32().await?;
        let Some(identity) = &server.identity else { return stream.write_all(b"N").await };
        stream.write_all(b"S").await?;
        stream = identity.accept(stream).await?;
        length = stream.read_u32().await?;
    }
    stream.read_exact(&mut vec![0; usize::try_from(length).unwrap() - 4]).await?;
    let welcome = [message(b'R', &0u32.to_be_bytes()), ready(&session)].concat();
    stream.write_all(&welcome).await?;
    let mut statements = BTreeMap::new();
    let mut bound = (String::new(), Vec::new());
    loop {
        let kind = stream.read_u8().await?;
        let length = stream.read_u32().await?;
        let mut body = vec![0; usize::try_from(length).unwrap() - 4];
        stream.read_exact(&mut body).await?;
        let mut body = &body[..];
        let output = match kind {
            b'Q' => {
                let all = text(&mut body);
                let mut output = Vec::new();
                for sql in all.split(';').filter(|sql| !sql.trim().is_empty()) {
                    let reply = server.run(&mut session, sql.trim(), &[]);
                    output.extend(answer(reply, &session));
                }
                [output, ready(&session)].concat()
            }
            b'P' => {
                let name = text(&mut body);
                statements.insert(name, text(&mut body));
                message(b'1', &[])
            }
            b'D' => described(&statements[&text(&mut &body[1..])]),
            b'B' => {
                text(&mut body);
                bound = (statements[&text(&mut body)].clone(), parameters(body));
                message(b'2', &[])
            }
            b'E' => {
                let reply = server.run(&mut session, &bound.0, &bound.1);
                answer(reply, &session)
            }
            b'C' => message(b'3', &[]),
            b'S' => ready(&session),
            _ => return Ok(()),
        };
        stream.write_all(&output).await?;
    }
}

//! Sessions whose server violates the protocol or sends too much.

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;

use super::*;
use crate::secret::Secret;

#[test]
fn only_listed_errors_are_definite() {
    let no_effect = |code| match SqlError::from(Error::Refused(code, "no".to_owned())) {
        SqlError::Refused { no_effect, .. } => no_effect,
        SqlError::Broken(_) => panic!("the session continues"),
    };
    assert!(no_effect(1213) && no_effect(1047));
    // A constraint, an error of a commit, a statement that was killed.
    assert!(!no_effect(1062) && !no_effect(1180) && !no_effect(1317));
}

fn packet(number: u8, content: &[u8]) -> Vec<u8> {
    [&content.len().to_le_bytes()[..3], &[number], content].concat()
}

/// Protocol 4.1 with authentication by plugin.
const GREETING: &[u8] = b"\x0a8.0.0\0\x01\0\0\x0012345678\0\x0f\xa2\x2d\x02\0\x0f\0\x15\
    \0\0\0\0\0\0\0\0\0\x00123456789012\0mysql_native_password\0";
const OK: &[u8] = &[0, 0, 0, 2, 0, 0, 0];
/// A column of text.
const COLUMN: &[u8] = b"\x03def\0\0\0\x01v\x01v\x0c\x2d\0\xff\0\0\0\xfd\0\0\0\0\0";

/// Logs in to a server that sends `first`, then each of `responses` after a request, then
/// `endless` repeatedly. The server ends when the connection is closed.
async fn open(
    first: Vec<u8>,
    responses: Vec<Vec<u8>>,
    endless: Vec<u8>,
) -> (Result<MySqlSession, SqlError>, JoinHandle<()>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let server = tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        stream.write_all(&first).await.unwrap();
        for response in responses {
            assert_ne!(stream.read(&mut [0; 1024]).await.unwrap(), 0);
            stream.write_all(&response).await.unwrap();
        }
        while !endless.is_empty() && stream.write_all(&endless).await.is_ok() {}
    });
    let (user, password) = (Secret::new("u").unwrap(), Some(Secret::new("p").unwrap()));
    let login = Login { user, password, database: None, tls: None, max_response: 1 << 16 };
    (MySql(login).open(&address).await, server)
}

/// The error of a statement with this response, after which the connection is closed.
async fn error(response: Vec<u8>, endless: Vec<u8>) -> String {
    let (opened, server) = open(packet(0, GREETING), vec![packet(2, OK), response], endless).await;
    let mut session = opened.unwrap();
    let Err(SqlError::Broken(why)) = session.command("SELECT 1").await else { panic!("it breaks") };
    server.await.unwrap();
    let again = session.command("SELECT 1").await;
    assert_eq!(again, Err(SqlError::Broken("connection-lost".to_owned())));
    why
}

#[tokio::test]
async fn an_invalid_response_closes_the_connection() {
    let columns = [packet(1, &[1]), packet(2, COLUMN), packet(3, &[0xfe, 0, 0, 2, 0])].concat();
    let rows = (4..=255).chain(0..4).flat_map(|number| packet(number, b"\x03row")).collect();
    assert_eq!(error(columns.clone(), rows).await, "response-too-long");
    // A single row without an end.
    let part = |number| packet(number, &vec![0; 0xff_ffff]);
    assert_eq!(error(columns.clone(), (4..10).flat_map(part).collect()).await, "response-too-long");
    let cut_off = [&columns[..], &[9, 0, 0, 4, 1]].concat();
    assert_eq!(error(cut_off, Vec::new()).await, "connection-lost");
    let empty = error([columns, packet(4, &[])].concat(), Vec::new()).await;
    assert!(empty.starts_with("bad-response: "), "{empty}");
    // A request for a file of this machine.
    let file = error(packet(1, b"\xfbnone.txt"), Vec::new()).await;
    assert!(file.contains("andler"), "{file}");
}

#[tokio::test]
async fn a_login_that_fails_says_why() {
    let full = packet(0, b"\xff\x10\x04Too many connections");
    let why = open(full, Vec::new(), Vec::new()).await.0.err().unwrap().reason();
    assert_eq!(why, "1040: Too many connections");
    for plugin in ["client_ed25519", "sha256_password", "mysql_clear_password"] {
        let switch = packet(2, &[b"\xfe", plugin.as_bytes(), b"\0", &[b'x'; 32]].concat());
        let (opened, _) = open(packet(0, GREETING), vec![switch], Vec::new()).await;
        let why = opened.err().unwrap().reason();
        let name = plugin.trim_start_matches("client_");
        assert!(why.contains(&format!("{name}: use mysql_native_password")), "{why}");
    }
}

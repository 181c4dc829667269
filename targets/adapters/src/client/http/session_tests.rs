//! Tests of cookies, logins and unexpected responses, against a server with scripted responses.

use std::time::Duration;

use danso_engine::target::deadline;
use danso_engine::target::worker::WorkerHandle;
use danso_vocab::{NodeId, Note};
use serde_json::{Value as Json, json};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;

use super::*;
use crate::cluster_view::Host;

/// A status, lines of headers, and a body.
type Response = (u16, &'static str, &'static str);

const OK: Response = (200, "", "1");
const GRANT: Response = (
    200,
    "Set-Cookie: sid=0a1b2c3d4e; Secure; Domain=shop.example\r\nSet-Cookie: csrf=zyxw%3D\r\n",
    "9f8e7d6c5b",
);

fn protocol(config: &Json) -> Result<Http, ConfigError> {
    Http::new(&danso_vocab::codec::json::from_str(&config.to_string()).unwrap(), &Settings::new())
}

fn with_login() -> Json {
    json!({
        "cookies": true,
        "headers": { "X-CSRF": "{cookie:csrf}", "Authorization": "Bearer {token}" },
        "login": { "send": "POST /login u=user{process}&p=hun%26ter", "save": { "token": "text" } },
        "ops": {
            "f": { "send": "PUT /f", "ok": { "200": "int" }, "fail": [403, 409] },
            "renew": { "send": "PUT /renew", "save": { "token": "text" } },
        },
    })
}

fn with_cookies_only() -> Json {
    let step = |path: &str| json!({ "send": format!("POST {path}"), "ok": { "200": "text" } });
    json!({ "cookies": true, "login": step("/login"), "ops": { "f": step("/f") } })
}

struct Site {
    http: Http,
    port: u16,
    requests: Arc<Mutex<Vec<String>>>,
    notes: Arc<Mutex<Vec<Note>>>,
    ready_timeout: Duration,
}

impl Site {
    /// After these responses, its server does not answer.
    async fn new(config: &Json, responses: &[Response]) -> Site {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let requests = Arc::<Mutex<Vec<String>>>::default();
        let (received, responses) = (requests.clone(), responses.to_vec());
        tokio::spawn(async move {
            for (status, headers, body) in responses {
                let mut stream = BufReader::new(listener.accept().await.unwrap().0);
                let mut request = String::new();
                while stream.read_line(&mut request).await.unwrap() > 2 {}
                let length = request.lines().find_map(|it| it.strip_prefix("content-length: "));
                let length = length.map_or(0, |it| it.parse().unwrap());
                (&mut stream).take(length).read_to_string(&mut request).await.unwrap();
                received.lock().unwrap().push(request);
                let text =
                    format!("HTTP/1.1 {status} X\r\nConnection: close\r\n{headers}\r\n{body}");
                stream.write_all(text.as_bytes()).await.unwrap();
            }
            std::future::pending::<()>().await;
        });
        let (http, ready_timeout) = (protocol(config).unwrap(), Duration::from_secs(60));
        Site { http, port, requests, notes: Arc::default(), ready_timeout }
    }

    /// A client of a new process of this worker.
    fn client(&self, index: u32) -> Box<dyn Client> {
        let notes = self.notes.clone();
        let record = Arc::new(move |note| notes.lock().unwrap().push(note));
        let hosts = vec![Host::external(NodeId(1), "127.0.0.1", self.port)];
        let cluster = ClusterView { hosts, home: 0, process: Process(index + 10) };
        let worker = WorkerHandle { index, ready_timeout: self.ready_timeout, record };
        worker.scope(|| self.http.client(cluster))
    }

    async fn call(&self, worker: u32, f: &'static str) -> Outcome {
        let mut client = self.client(worker);
        client.startup();
        client.invoke(&Call::new(f, 7)).await
    }

    fn request(&self, index: usize) -> String {
        self.requests.lock().unwrap()[index].clone()
    }

    fn paths(&self) -> String {
        self.requests.lock().unwrap().iter().map(|it| it.split(' ').nth(1).unwrap()).collect()
    }

    fn bodies(&self) -> Vec<String> {
        let body = |note: &Note| note.value.get("body").unwrap().str().unwrap().to_owned();
        self.notes.lock().unwrap().iter().map(body).collect()
    }
}

#[tokio::test]
async fn a_session_belongs_to_one_worker_and_outlasts_its_processes() {
    let responses = [GRANT, (500, "", ""), OK, GRANT, (200, "", "renewed"), OK];
    let site = Site::new(&with_login(), &responses).await;
    assert_eq!(site.call(0, "f").await, Outcome::Info("http-500".into()));
    for (worker, f) in [(0, "f"), (1, "renew"), (1, "f")] {
        assert!(matches!(site.call(worker, f).await, Outcome::Ok(_)));
    }
    assert_eq!(site.paths(), "/login/f/f/login/renew/f");
    for header in ["cookie: csrf=zyxw%3D; sid=0a1b2c3d4e", "x-csrf: zyxw=", "Bearer 9f8e7d6c5b"] {
        assert!(site.request(2).contains(header) && !site.request(3).contains(header), "{header}");
    }
    assert!(site.request(3).contains("u=user1&"));
    assert!(site.request(5).contains("Bearer renewed"));
}

#[tokio::test]
async fn a_lost_session_is_replaced_and_no_operation_is_sent_twice() {
    let responses = [GRANT, (401, "", ""), (503, "", ""), GRANT, (403, "", ""), GRANT, OK];
    let site = Site::new(&with_login(), &responses).await;
    for expected in [
        Outcome::Info("http-401".into()),
        Outcome::Fail("login-failed: POST /login: http-503".into()),
        Outcome::Fail("http-403".into()),
        Outcome::Ok(1.into()),
    ] {
        assert_eq!(site.call(0, "f").await, expected);
    }
    assert_eq!(site.paths(), "/login/f/login/login/f/login/f");
    assert!(!site.request(2).contains("cookie"));
}

#[tokio::test]
async fn the_expiry_of_the_last_cookie_ends_the_session_but_a_deletion_does_not() {
    let deleted = (200, "Set-Cookie: csrf=; Max-Age=0\r\n", "1");
    let expiring = (200, "Set-Cookie: sid=x; Max-Age=2\r\n", "1");
    let site = Site::new(&with_cookies_only(), &[GRANT, deleted, expiring]).await;
    site.call(0, "f").await;
    assert!(site.client(0).startup().is_none());
    site.call(0, "f").await;
    assert!(!site.request(2).contains("csrf"));
    let mut client = site.client(0);
    danso_testing::wait::until("the next login", || client.startup().is_some());
}

#[tokio::test(start_paused = true)]
async fn a_login_without_an_answer_fails_the_operation() {
    let site = Site::new(&with_login(), &[]).await;
    let Outcome::Fail(why) = site.call(0, "f").await else { panic!() };
    assert!(why.starts_with("login-failed") && why.contains("ready-timeout"), "{why}");
    // A login that begins within an operation must give up before the operation's timeout.
    let (mut client, call) = (site.client(0), Call::new("f", ()));
    let outcome = deadline::scope("load.timeout", Duration::from_secs(1), client.invoke(&call));
    assert!(matches!(outcome.await, Outcome::Fail(why) if why.contains("load.timeout")));
}

#[tokio::test]
async fn cookies_are_kept_only_on_request_and_for_their_path() {
    for cookies in [false, true] {
        let f =
            json!({ "send": "GET /f", "headers": { "Cookie": "own=1" }, "ok": { "200": "nil" } });
        let set = (200, "Set-Cookie: a=2\r\nSet-Cookie: b=3; Path=/g\r\nSet-Cookie: ;\r\n", "");
        let site = Site::new(&json!({ "cookies": cookies, "ops": { "f": f } }), &[set, OK]).await;
        site.call(0, "f").await;
        site.call(0, "f").await;
        let expected = if cookies { "cookie: own=1; a=2\r" } else { "cookie: own=1\r" };
        assert!(site.request(1).contains(expected), "{}", site.request(1));
    }
}

#[tokio::test]
async fn a_body_that_is_json_has_its_content_type() {
    for (body, headers, expected) in [
        ("{value|json}", json!({}), &["application/json"][..]),
        ("{value|json}", json!({ "content-TYPE": "text/plain" }), &["text/plain"]),
        ("{value|json|base64}", json!({}), &[]),
        ("v={value|json}", json!({}), &[]),
        (r#" {"amount": {value|json}}"#, json!({}), &["application/json"]),
        ("[{value|json}]", json!({ "content-type": "text/plain" }), &["text/plain"]),
        ("[not json]", json!({}), &[]),
        ("7", json!({}), &[]),
    ] {
        let f = json!({ "send": "PUT /f", "body": body, "ok": { "200": "nil" } });
        let site = Site::new(&json!({ "headers": headers, "ops": { "f": f } }), &[OK]).await;
        site.call(0, "f").await;
        let request = site.request(0);
        let types = request.lines().filter_map(|line| line.strip_prefix("content-type: "));
        assert_eq!(types.collect::<Vec<_>>(), expected, "{body}");
    }
}

#[tokio::test]
async fn the_first_unexpected_response_is_kept_without_secrets() {
    let echo = "hun&ter hun&amp;ter hun%26ter 0a1b2c3d4e zyxw= 9f8e7d6c5b fresh";
    let responses = [
        (201, "", "unread-token"),
        GRANT,
        (500, "Set-Cookie: n=fresh\r\n", echo),
        (500, "", "second"),
        (409, "", "declared"),
        (400, "", r#"{"a": "hun\u0026ter", "access_token": "unknown"}"#),
        (200, "", "no 0a1b2c3d4e"),
        (502, "", "é".repeat(3000).leak()),
    ];
    let site = Site::new(&with_login(), &responses).await;
    for _ in 1..responses.len() {
        assert!(!format!("{:?}", site.call(0, "f").await).contains("0a1b"));
    }
    let expected = [
        "(the body is not kept, because it may contain credentials)",
        &["{secret}"; 7].join(" "),
        r#"{"a":"{secret}","access_token":"{secret}"}"#,
        "no {secret}",
        &("é".repeat(2000) + "…"),
    ];
    assert_eq!(site.bodies(), expected);
}

#[test]
fn mistakes_name_their_key_and_the_fix() {
    let step = |send: &str| json!({ "send": send, "ok": { "200": "nil" } });
    for (login, at, fix) in [
        (step("GET /"), "login", "set cookies = true, or add `save`"),
        (step("GET /{cookie:a}"), "login.send", "set cookies = true"),
        (json!({ "steps": [step("GET /{key}")] }), "login.steps.0", "use {process}"),
        (json!({ "steps": [] }), "login.steps", "add a step"),
    ] {
        let error = protocol(&json!({ "login": login, "ops": {} })).err().unwrap();
        assert!(error.at.join(".") == at && error.why.contains(fix), "{error}");
    }
}

//! HTTP in front of a node: `/health`, `/status`, `/peer/FROM` and the routes of the node itself.

use std::collections::BTreeMap;

use danso_vocab::codec::json;
use danso_vocab::{NodeId, Value};
use hyper::body::Bytes;
use hyper::{Request as HttpRequest, StatusCode, header};
use tokio::sync::{mpsc, oneshot};

use super::http::{self, Method, Request, Response};
use super::inbound::Inbound;
use super::listen::{self, Reply};

type Driver = mpsc::Sender<Inbound>;

/// Answers a request with the help of the node's driver.
pub(super) async fn route(driver: Driver, request: HttpRequest<Bytes>) -> Reply {
    let path = request.uri().path();
    match (request.method().as_str(), path, path.strip_prefix("/peer/")) {
        ("GET" | "HEAD", "/health", _) => health(driver).await,
        ("GET" | "HEAD", "/status", _) => status(driver).await,
        ("POST", _, Some(from)) => deliver(driver, from, request.body().clone()).await,
        _ => serve_request(driver, &request).await,
    }
}

/// Passes a request to the driver and waits for the answer.
async fn serve_request(driver: Driver, request: &HttpRequest<Bytes>) -> Reply {
    let request = match parse_request(request) {
        Ok(request) => request,
        Err(refused) => return respond(&refused),
    };
    let (reply, answer) = oneshot::channel();
    if driver.try_send(Inbound::Request { request, reply }).is_err() {
        return respond(&Response::error(429, "overloaded", true));
    }
    // The driver stops only if the disk failed: the outcome of the request is unknown.
    respond(&answer.await.unwrap_or_else(|_| Response::error(503, "stopping", false)))
}

fn parse_request(request: &HttpRequest<Bytes>) -> Result<Request, Response> {
    let uri = request.uri();
    let method = match request.method().as_str() {
        "GET" => Method::Get,
        "PUT" => Method::Put,
        "POST" => Method::Post,
        "DELETE" => Method::Delete,
        other => return Err(Response::bad(format!("{other} means nothing here"))),
    };
    let path = http::parts(uri.path()).ok_or_else(|| Response::bad("the path is not text"))?;
    let mut query = BTreeMap::new();
    for (name, value) in request.headers() {
        if let (Some(name), Ok(value)) = (name.as_str().strip_prefix("x-"), value.to_str()) {
            query.insert(name.to_owned(), value.to_owned());
        }
    }
    query.extend(http::pairs(uri.query().unwrap_or_default()));
    let body = match &request.body()[..] {
        [] => Value::Nil,
        bytes => {
            let read: Result<json::FromJson, _> = serde_json::from_slice(bytes);
            read.map_err(|e| Response::bad(format!("the body is not JSON: {e}")))?.0
        }
    };
    Ok(Request { method, path, query, body })
}

fn respond(response: &Response) -> Reply {
    let built = hyper::Response::builder()
        .status(response.status)
        .header(header::CONTENT_TYPE, "application/json")
        .body(json::to_string(&response.body).into());
    built.unwrap_or_default()
}

async fn deliver(driver: Driver, from: &str, messages: Bytes) -> Reply {
    let Ok(from) = from.parse() else {
        return respond(&Response::bad("the path ends with the number of the sender"));
    };
    let (reply, answers) = oneshot::channel();
    let inbound = Inbound::Messages { from: NodeId(from), messages, reply: Some(reply) };
    if driver.try_send(inbound).is_err() {
        return respond(&Response::error(429, "overloaded", true));
    }
    match answers.await {
        Ok(Ok(answers)) => listen::reply(StatusCode::OK, answers),
        Ok(Err(unread)) => respond(&Response::bad(unread)),
        // The driver is stopping.
        Err(_) => Reply::default(),
    }
}

async fn health(driver: Driver) -> Reply {
    let (reply, replied) = oneshot::channel();
    let sent = driver.send(Inbound::Health(reply)).await;
    respond(&match (sent, replied.await) {
        (Ok(()), Ok(Ok(()))) => Response::ok(Value::from_entries([("ok", true.into())])),
        (Ok(()), Ok(Err(why))) => {
            Response::error(503, "not-serving", true).with("what", why.as_str())
        }
        _ => Response::error(503, "stopping", true),
    })
}

async fn status(driver: Driver) -> Reply {
    let (reply, replied) = oneshot::channel();
    let sent = driver.send(Inbound::Status(reply)).await;
    respond(&match (sent, replied.await) {
        (Ok(()), Ok(status)) => Response::ok(status),
        _ => Response::error(503, "stopping", true),
    })
}

//! The lines that danso and a client's program exchange.
//!
//! The lines are JSON, and no crate implements the protocol, which is danso's own.

use std::ops::RangeInclusive;

use danso_vocab::codec::json;
use danso_vocab::{Call, Outcome, Value};

use crate::cluster_view::ClusterView;

/// The maximum number of characters of an error that are recorded.
const MAX_ERROR_LENGTH: usize = 200;

/// The line that requests an operation. Only the requests to a shared program have a `client`.
pub(super) fn encode_request(
    number: i64,
    client: Option<i64>,
    call: &Call,
    cluster: &ClusterView,
    port: Option<u16>,
) -> String {
    let addresses = cluster.addresses(port).into_iter().map(|(id, to)| (id.to_string(), to.into()));
    let home = cluster.hosts.get(cluster.home);
    let entries = [
        ("op", number.into()),
        ("process", i64::from(cluster.process.0).into()),
        ("node", home.map_or(Value::Nil, |h| h.id.to_string().into())),
        ("address", home.map_or(Value::Nil, |h| h.address(port).into())),
        ("addresses", Value::Map(addresses.collect())),
        ("f", call.f.to_string().into()),
        ("key", call.key.clone().unwrap_or_default()),
        ("value", call.arg.clone()),
    ];
    let entries = entries.into_iter().chain(client.map(|client| ("client", client.into())));
    json::to_string(&Value::Map(entries.map(|(k, v)| (k.to_owned(), v)).collect())) + "\n"
}

/// The line that tells a shared program that a client has no further operation.
pub(super) fn encode_close(client: i64) -> String {
    format!("{{\"type\":\"close\",\"client\":{client}}}\n")
}

/// The outcome of operation `number` in a response.
pub(crate) fn parse_response(answer: &[u8], number: i64) -> Result<Outcome, String> {
    parse_numbered_response(answer, number..=number).map(|(_, response)| response.report())
}

/// What a program says about one operation.
pub(super) struct Response {
    outcome: Outcome,
    is_outage: bool,
    line: String,
}

impl Response {
    /// That for a program that has given none.
    pub(super) fn missing(why: &str) -> Response {
        Response {
            outcome: Outcome::Info(why.to_owned().into()),
            is_outage: false,
            line: String::new(),
        }
    }

    /// Tells the engine what the outcome lacks, and returns the outcome. The task of the operation must call this.
    pub(super) fn report(self) -> Outcome {
        if self.is_outage {
            danso_engine::target::refusal::rule_out();
        }
        danso_engine::target::answer::report_json(self.line.as_bytes());
        self.outcome
    }
}

/// The number of the operation in a response, which is one of `numbers`, and the response.
pub(super) fn parse_numbered_response(
    answer: &[u8],
    numbers: RangeInclusive<i64>,
) -> Result<(i64, Response), String> {
    let bad = |why: &str| Err(format!("bad-answer: {why}"));
    let Ok(text) = std::str::from_utf8(answer) else { return bad("no UTF-8") };
    let Ok(answer) = json::from_str(text.trim()) else { return bad("not JSON") };
    let Some(number) = answer.get("op").and_then(Value::int).filter(|op| numbers.contains(op))
    else {
        return bad("it does not repeat the number under `op`");
    };
    let words = |usual: &str| {
        let words = answer.get("error").and_then(Value::str).filter(|words| !words.is_empty());
        words.unwrap_or(usual).chars().take(MAX_ERROR_LENGTH).collect::<String>()
    };
    let outcome = match answer.get("type").and_then(Value::str) {
        Some("ok") => Outcome::Ok(answer.get("value").cloned().unwrap_or_default()),
        Some("fail") => Outcome::Fail(words("failed").into()),
        Some("info") => Outcome::Info(words("unknown").into()),
        _ => return bad("its type is none of ok, fail, info"),
    };
    let is_outage = answer.get("outage") == Some(&Value::Bool(true));
    Ok((number, Response { outcome, is_outage, line: text.to_owned() }))
}

/// Whether the first line of a program reports that it is ready: `{"type":"ready"}`,
/// `{"ready":true}` or `ready`.
pub(crate) fn is_ready_line(line: &[u8]) -> bool {
    let Ok(text) = std::str::from_utf8(line).map(str::trim) else { return false };
    let ready = |line: Value| {
        line.get("type").and_then(Value::str) == Some("ready")
            || line.get("op").is_none() && line.get("ready") == Some(&Value::Bool(true))
    };
    text.eq_ignore_ascii_case("ready") || json::from_str(text).is_ok_and(ready)
}

/// Whether a ready line says that the program chooses operations.
pub(super) fn chooses(line: &[u8]) -> bool {
    json::from_str(String::from_utf8_lossy(line).trim())
        .is_ok_and(|line| line.get("chooses") == Some(&true.into()))
}

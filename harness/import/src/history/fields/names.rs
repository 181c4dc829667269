//! What the name of an unused field suggests. A name never makes danso use a field: it only decides
//! between a note and a question where the values could mean either.

/// What a field is probably about.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Topic {
    /// The outcome of the operation.
    Outcome,
    /// The id of a request or trace.
    Id,
    /// A time, a size, a count or a version.
    Measure,
    /// The level or source of a log entry.
    Level,
    /// Text for people.
    Message,
    /// The client.
    Client,
    /// Where the client or the server runs.
    Location,
    /// A collection of objects, such as a table.
    Namespace,
    /// An object.
    Object,
    #[default]
    Unknown,
}

/// The words of each topic. The first topic with a word in a name counts.
const TOPICS: [(Topic, &str); 9] = [
    (Topic::Level, "level loglevel lvl severity logger caller"),
    (
        Topic::Measure,
        "latency duration elapsed took rtt time timestamp ts date at ms us µs ns sec secs seconds \
         millis micros nanos bytes size length len attempt attempts retry retries tries version \
         revision rev term epoch",
    ),
    (
        Topic::Outcome,
        "status state code rc errno outcome verdict disposition result error err errors reason \
         failure exception exit",
    ),
    (
        Topic::Id,
        "trace traceid traceparent span spanid uuid guid correlation seq seqno sequence nonce rid \
         reqid requestid opid idempotency",
    ),
    (Topic::Message, "msg message log comment note notes remark description"),
    (Topic::Client, "client thread worker process session goroutine pid tid"),
    (
        Topic::Location,
        "host hostname region zone az dc datacenter rack pod ip addr port peer node server replica \
         leader coordinator service env agent",
    ),
    (
        Topic::Namespace,
        "bucket table namespace ns tenant db database keyspace collection topic queue partition",
    ),
    (
        Topic::Object,
        "key path file filename name url uri resource item entity account doc document",
    ),
];

/// In the name of a flag: true means that something went wrong.
const FAILURE_WORDS: [&str; 17] = [
    "timeout",
    "timedout",
    "expired",
    "unknown",
    "indeterminate",
    "ambiguous",
    "uncertain",
    "fail",
    "error",
    "refus",
    "reject",
    "abort",
    "conflict",
    "denied",
    "lost",
    "dropped",
    "cancel",
];
/// In the name of a flag: false means that something went wrong.
const SUCCESS_WORDS: [&str; 12] = [
    "applied",
    "swapped",
    "acked",
    "acknowledged",
    "committed",
    "accepted",
    "confirmed",
    "succe",
    "answered",
    "completed",
    "written",
    "stored",
];

/// A name in lower case and without separators: `Client ID` and `client_id` are the same.
pub fn plain(name: &str) -> String {
    name.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// The beginning of a name that may be long.
pub(super) fn brief(name: &str) -> String {
    name.chars().take(200).collect()
}

/// The words of text in lower case: `requestID` and `request_id` have two.
pub fn split(text: &str) -> Vec<String> {
    let mut words: Vec<String> = Vec::new();
    let mut before = ' ';
    for c in text.chars() {
        if c.is_alphanumeric() {
            if !before.is_alphanumeric() || before.is_lowercase() && c.is_uppercase() {
                words.push(String::new());
            }
            words.last_mut().into_iter().for_each(|word| word.extend(c.to_lowercase()));
        }
        before = c;
    }
    words
}

impl Topic {
    /// The topic of the field with this path.
    pub(super) fn new(path: &str) -> Topic {
        let mut parts = path.rsplit('.');
        let words = split(parts.next().unwrap_or_default());
        let has = |list: &str| list.split_whitespace().any(|word| words.iter().any(|w| w == word));
        if words == ["ns"] {
            return Topic::Namespace;
        }
        if has("request req op operation event call run test") && has("id no num number") {
            return Topic::Id;
        }
        if has("key path") && !has("idempotency trace size len length bytes") {
            return Topic::Object;
        }
        match TOPICS.iter().find(|(_, list)| has(list)) {
            // `trace.id` and `host.name` are about their object.
            _ if words == ["id"] || words == ["name"] => match parts.next() {
                Some(outer) => Topic::new(&format!("{outer} {}", words[0])),
                None if words == ["name"] => Topic::Object,
                None => Topic::Unknown,
            },
            Some((topic, _)) => *topic,
            None => Topic::Unknown,
        }
    }

    /// Whether such fields describe a request without being a part of it.
    pub(super) fn is_metadata(self) -> bool {
        use Topic::{Client, Id, Level, Location, Measure, Message};
        matches!(self, Id | Measure | Level | Message | Client | Location)
    }
}

/// The value of a flag that means trouble, if its name shows it.
pub(super) fn failure_value(path: &str) -> Option<bool> {
    let name = plain(path.rsplit('.').next().unwrap_or_default());
    let has = |list: &[&str]| list.iter().any(|word| name.contains(word));
    let negated = name.starts_with("no") || name.starts_with("un") && has(&SUCCESS_WORDS);
    (has(&FAILURE_WORDS) || has(&SUCCESS_WORDS)).then(|| has(&FAILURE_WORDS) != negated)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn topics_follow_from_the_words_of_a_name() {
        for (topic, names) in [
            (Topic::Id, "request_id requestID X-Request-Id trace.id meta.spanId op_no"),
            (Topic::Measure, "latency_ms timeout_ms logged_at Attempt"),
            (Topic::Outcome, "http_status rc Output.ErrCode"),
            (Topic::Location, "host host.name serverAddr"),
            (Topic::Object, "path name Input.Name session_key nodePath"),
            (Topic::Unknown, "id Input.Id colour timed_out"),
        ] {
            for name in names.split(' ') {
                assert_eq!(Topic::new(name), topic, "{name}");
            }
        }
        let flags = ["timed_out", "Applied", "not_applied", "unconfirmed", "no_error", "cached"];
        let want = [Some(true), Some(false), Some(true), Some(true), Some(false), None];
        assert_eq!(flags.map(failure_value), want);
    }
}

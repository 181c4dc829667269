//! [`Command`]: the name and the effect of a Redis command.

use super::resp::Message;
use crate::name::{self, bounded, short_hash};

const MAX_VERB: usize = 32;

#[derive(Debug)]
pub(super) enum Command {
    Call(Call),
    /// It sets up the connection, and has this name.
    Handshake(String),
    /// It concerns the connection or the server, and has one reply.
    Quiet,
    /// It is confirmed once for each channel.
    Subscription,
    Multi,
    Exec,
    Discard,
    /// Afterwards, replies no longer correspond to commands.
    Unsupported,
}

#[derive(Debug)]
pub(super) struct Call {
    pub(super) name: String,
    pub(super) has_effect: bool,
    /// Whether nil or an empty array means that it has changed nothing.
    pub(super) may_be_idle: bool,
    /// The position of its first value.
    pub(super) first_value: usize,
}

pub(super) fn command(message: &Message) -> Command {
    let Some(verb) = word(message.part(0)) else { return Command::Quiet };
    let has = |word: &[u8]| message.parts().skip(3).any(|part| part.eq_ignore_ascii_case(word));
    match verb.as_str() {
        "MULTI" => Command::Multi,
        "EXEC" => Command::Exec,
        "DISCARD" | "RESET" => Command::Discard,
        "SUBSCRIBE" | "PSUBSCRIBE" | "SSUBSCRIBE" | "UNSUBSCRIBE" | "PUNSUBSCRIBE"
        | "SUNSUBSCRIBE" => Command::Subscription,
        "MONITOR" | "SYNC" | "PSYNC" => Command::Unsupported,
        "CLIENT" if message.part(1).eq_ignore_ascii_case(b"REPLY") => Command::Unsupported,
        "HELLO" | "AUTH" | "SELECT" | "READONLY" | "READWRITE" => Command::Handshake(verb),
        "CLIENT" => {
            Command::Handshake(word(message.part(1)).map_or(verb, |it| format!("CLIENT {it}")))
        }
        "PING" | "INFO" | "COMMAND" | "ECHO" | "QUIT" | "CONFIG" | "ACL" | "SCRIPT"
        | "FUNCTION" | "CLUSTER" | "SENTINEL" | "ASKING" | "ROLE" | "TIME" | "UNWATCH"
        | "REPLCONF" | "SLOWLOG" | "LATENCY" | "MODULE" | "PUBSUB" | "DEBUG" => Command::Quiet,
        _ => Command::Call(Call {
            name: bounded(call_name(&verb, message)),
            has_effect: !is_read(&verb),
            may_be_idle: is_pop(&verb) || verb == "SET" && !has(b"GET"),
            // Neither a script nor the password of MIGRATE is a value.
            first_value: match verb.as_str() {
                "EVAL" | "EVAL_RO" | "EVALSHA" | "EVALSHA_RO" => 3,
                "MIGRATE" => usize::MAX,
                _ => 1,
            },
        }),
    }
}

/// A command or a subcommand, in capitals.
fn word(bytes: &[u8]) -> Option<String> {
    let is_plain = bytes.iter().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(byte));
    (is_plain && (1..=MAX_VERB).contains(&bytes.len()))
        .then(|| String::from_utf8_lossy(bytes).to_ascii_uppercase())
}

fn call_name(verb: &str, message: &Message) -> String {
    let first = message.part(1);
    let first_key = (message.part(2) != b"0").then_some(3);
    let (detail, key) = match verb {
        "EVAL" | "EVAL_RO" => {
            // Only the start of a long script is kept, so its length is included.
            let length = message.length_of(1).to_string();
            (Some(short_hash(&[first, length.as_bytes()].concat())), first_key)
        }
        "EVALSHA" | "EVALSHA_RO" => {
            let digits = first.get(..8).filter(|digits| digits.iter().all(u8::is_ascii_hexdigit));
            (digits.map(|digits| String::from_utf8_lossy(digits).to_ascii_lowercase()), first_key)
        }
        "FCALL" | "FCALL_RO" => (Some(name::part(first).to_owned()), first_key),
        "XREAD" | "XREADGROUP" => {
            let streams = message.parts().position(|part| part.eq_ignore_ascii_case(b"STREAMS"));
            (None, streams.map(|at| at + 1))
        }
        "XGROUP" | "XINFO" | "OBJECT" | "MEMORY" | "BITOP" => (word(first), Some(2)),
        "LMPOP" | "ZMPOP" | "ZUNION" | "ZINTER" | "ZDIFF" | "SINTERCARD" | "ZINTERCARD" => {
            (None, Some(2))
        }
        "BLMPOP" | "BZMPOP" => (None, Some(3)),
        "SCAN" | "WAIT" | "WAITAOF" | "MIGRATE" | "REPLICAOF" | "SLAVEOF" => (None, None),
        _ => (None, Some(1)),
    };
    let key = key.map(|at| key_pattern(message.part(at)));
    let mut name = verb.to_owned();
    for part in [detail, key].iter().flatten().filter(|part| !part.is_empty()) {
        name.push(' ');
        name.push_str(part);
    }
    name
}

pub(super) fn key_pattern(key: &[u8]) -> String {
    let mut pattern = String::new();
    for piece in key.split_inclusive(|byte| matches!(byte, b':' | b'/')) {
        match piece {
            [part @ .., separator @ (b':' | b'/')] => {
                pattern.push_str(name::part(part));
                pattern.push(char::from(*separator));
            }
            part => pattern.push_str(name::part(part)),
        }
    }
    pattern
}

fn is_pop(verb: &str) -> bool {
    verb.contains("POP") || matches!(verb, "LMOVE" | "BLMOVE" | "XREADGROUP" | "XCLAIM" | "GETDEL")
}

/// An unknown command counts as a write, so that it gets every fault.
fn is_read(verb: &str) -> bool {
    const READS: &str = "GET MGET HGET HGETALL HMGET EXISTS LRANGE LLEN SISMEMBER SMEMBERS SCARD \
        WATCH TTL PTTL TYPE BITCOUNT BITPOS DBSIZE DUMP EXPIRETIME GEODIST GEOHASH GEOPOS \
        GEOSEARCH GETBIT GETRANGE HEXISTS HKEYS HLEN HRANDFIELD HSCAN HSTRLEN HTTL HVALS JSON.GET \
        JSON.MGET KEYS LCS LINDEX LPOS MEMORY OBJECT PEXPIRETIME PFCOUNT RANDOMKEY SCAN SDIFF \
        SINTER SINTERCARD SMISMEMBER SRANDMEMBER SSCAN STRLEN SUNION WAIT WAITAOF XINFO XLEN \
        XPENDING XRANGE XREAD XREVRANGE ZCARD ZCOUNT ZDIFF ZINTER ZINTERCARD ZLEXCOUNT ZMSCORE \
        ZRANDMEMBER ZRANGE ZRANGEBYLEX ZRANGEBYSCORE ZRANK ZREVRANGE ZREVRANGEBYLEX \
        ZREVRANGEBYSCORE ZREVRANK ZSCAN ZSCORE ZUNION";
    verb.ends_with("_RO") || READS.split(' ').any(|read| read == verb)
}

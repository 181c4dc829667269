//! The format of a history file, by its first bytes.

use memchr::memmem;

use super::format::{FileFormat, Format};
use super::{comment, plume, records};

/// The format of events of a history that begins with these bytes (unpacked; some kilobytes are
/// enough), if they look like any.
pub fn sniff(bytes: &[u8]) -> Option<Format> {
    match detect(bytes)? {
        FileFormat::Events(format) => Some(format),
        _ => None,
    }
}

/// The format of a history that begins with these bytes (unpacked; some kilobytes are enough),
/// if they look like any.
pub(super) fn detect(bytes: &[u8]) -> Option<FileFormat> {
    let bytes = &bytes[..bytes.len().min(64 << 10)];
    let bytes = bytes[comment::leading(bytes).1..].trim_ascii_start();
    let after = |at: usize| bytes.get(at..).unwrap_or_default().trim_ascii_start();
    let line = bytes.split(|b| *b == b'\n').next().unwrap_or_default();
    let events = |format| Some(FileFormat::Events(format));
    match bytes.first()? {
        b'{' if after(1).starts_with(b"\"") || after(1).starts_with(b"}") => {
            let has = |name: &[u8]| memmem::find(line, name).is_some();
            if (has(b"\"logger_name\"") || has(b"\"logger\"")) && !has(b"\"process\"") {
                events(Format::Log)
            } else if records::is_record(bytes) {
                Some(FileFormat::Records)
            } else if line.trim_ascii_end().ends_with(b"}") || line.len() == bytes.len() {
                events(Format::Jsonl)
            } else {
                events(Format::Json)
            }
        }
        b'{' => events(edn(bytes)),
        b'[' => match after(1) {
            [b'{', ..] => {
                let brace = bytes.iter().position(|b| *b == b'{').unwrap_or(0);
                let json =
                    after(brace + 1).starts_with(b"\"") || after(brace + 1).starts_with(b"}");
                match json {
                    true if records::is_record(bytes) => Some(FileFormat::Records),
                    true => events(Format::Json),
                    false => events(edn(bytes)),
                }
            }
            [b';' | b'#', ..] => events(edn(bytes)),
            [b']', ..] => events(Format::Json),
            _ => log(bytes).map(FileFormat::Events),
        },
        b'(' | b';' | b'#' => events(edn(bytes)),
        _ if plume::is_line(line) => Some(FileFormat::Plume),
        _ if is_txt(line) => events(Format::Txt),
        _ => match log(bytes) {
            Some(format) => events(format),
            None => records::is_table(bytes).then_some(FileFormat::Csv),
        },
    }
}

/// Porcupine's histories are the EDN whose operations have a key and are get, put and append.
fn edn(bytes: &[u8]) -> Format {
    let Some(open) = memchr::memchr(b'{', bytes) else { return Format::Edn };
    let map = &bytes[open..];
    let map = &map[..memchr::memchr(b'}', map).unwrap_or(map.len())];
    let has = |what: &[u8]| memmem::find(map, what).is_some();
    if has(b":key ") && (has(b":f :get") || has(b":f :put") || has(b":f :append")) {
        Format::Kv
    } else {
        Format::Edn
    }
}

/// Whether a line begins with a process and a type.
fn is_txt(line: &[u8]) -> bool {
    let mut words = line.split(|b| b.is_ascii_whitespace()).filter(|word| !word.is_empty());
    let (process, kind) = (words.next().unwrap_or_default(), words.next().unwrap_or_default());
    (process == b":nemesis" || process.iter().all(u8::is_ascii_digit))
        && [&b":invoke"[..], b":ok", b":fail", b":info"]
            .iter()
            .any(|known| known.eq_ignore_ascii_case(kind))
}

fn log(bytes: &[u8]) -> Option<Format> {
    let level = |line: &[u8]| {
        [&b"INFO"[..], b"WARN", b"ERROR", b"DEBUG"].iter().any(|l| line.starts_with(l))
    };
    (super::text::LOGGERS.iter().any(|name| memmem::find(bytes, name.as_bytes()).is_some())
        || bytes.split(|b| *b == b'\n').any(level))
    .then_some(Format::Log)
}

#[cfg(test)]
mod tests {
    use super::*;
    use FileFormat::Events;

    #[test]
    fn formats_are_known_by_their_beginning() {
        let cases: [(&str, Option<FileFormat>); 30] = [
            ("{\"index\":0}\n{", Some(Events(Format::Jsonl))),
            (" { \"index\": 0", Some(Events(Format::Jsonl))),
            ("{\n  \"index\": 0,\n", Some(Events(Format::Json))),
            (
                "{\"message\":\"0\\t:invoke\",\"logger_name\":\"jepsen.util\"}\n",
                Some(Events(Format::Log)),
            ),
            ("[{\"index\":0}", Some(Events(Format::Json))),
            ("[\n {\n \"index\":0}", Some(Events(Format::Json))),
            ("[]", Some(Events(Format::Json))),
            ("{:type :ok}", Some(Events(Format::Edn))),
            ("; note\n[{:type :ok", Some(Events(Format::Edn))),
            ("[{:type :ok", Some(Events(Format::Edn))),
            ("({:type :ok", Some(Events(Format::Edn))),
            ("#jepsen.history.Op{:type :ok", Some(Events(Format::Edn))),
            (
                "{:process 0, :type :invoke, :f :get, :key \"7\", :value nil}",
                Some(Events(Format::Kv)),
            ),
            ("0\t:invoke\t:read\tnil", Some(Events(Format::Txt))),
            ("0\t:INVOKE\t:read\tnil", Some(Events(Format::Txt))),
            (":nemesis\t:info\t:start\tnil", Some(Events(Format::Txt))),
            ("INFO  jepsen.util - 4\t:invoke\t:read\tnil", Some(Events(Format::Log))),
            ("2026-01-01\tINFO\t[main] jepsen.core: hi", None),
            (
                "2026-01-01\tINFO\t[w 0] jepsen.util: 0\t:invoke\t:read\tnil",
                Some(Events(Format::Log)),
            ),
            ("{\"process\":0,\"f\":\"read\",\"start\":1,\"end\":2}\n", Some(FileFormat::Records)),
            ("{\"process\":0,\"f\":\"read\",\"start\":1}\n", Some(FileFormat::Records)),
            ("[ {\"f\":\"read\",\"call\":1,\"return\":2}", Some(FileFormat::Records)),
            ("{\n  \"ClientId\": 1,\n  \"Input\": {},\n \"Call\": 5,\n", Some(FileFormat::Records)),
            ("{\"type\":\"ok\",\"f\":\"read\",\"start\":1,\"end\":2}\n", Some(FileFormat::Records)),
            ("{\"type\":\"invoke\",\"f\":\"read\",\"start\":1}\n", Some(Events(Format::Jsonl))),
            ("{\"type\":\"info\",\"f\":\"start\",\"time\":1}\n", Some(Events(Format::Jsonl))),
            ("Client ID;Operation;Value;Start;End\n", Some(FileFormat::Csv)),
            ("sep=,\nprocess,f,value,start,end\n", Some(FileFormat::Csv)),
            ("", None),
            ("hello", None),
        ];
        for (text, format) in cases {
            assert_eq!(detect(text.as_bytes()), format, "{text}");
            let events = format.filter(|format| matches!(format, Events(_)));
            assert_eq!(sniff(text.as_bytes()).map(Events), events, "{text}");
        }
        for (name, format) in Format::ALL {
            assert_eq!(name.parse(), Ok(format));
            assert!(FileFormat::ALL.contains(&(name, Events(format))));
        }
        for &(name, format) in FileFormat::ALL {
            assert_eq!(name.parse(), Ok(format));
            assert_eq!(format.to_string(), name);
        }
        assert!("yaml".parse::<FileFormat>().unwrap_err().contains("jsonl, edn"));
    }
}

//! The same history in the notations of programs, Windows and people.

use std::io::Write;

use super::*;

const JSONL: &str = r#"{"process":0,"type":"invoke","f":"write","value":"é😀","time":0}
{"process":0,"type":"ok","f":"write","value":"é😀","time":1500}
{"process":1,"type":"invoke","f":"read","value":null,"time":2000}
{"process":1,"type":"ok","f":"read","value":"é😀","time":3000}
"#;
const EDN: &str = r#"{:process 0, :type :invoke, :f :write, :value "é😀", :time 0}
{:process 0, :type :ok, :f :write, :value "é😀", :time 1500}
{:process 1, :type :invoke, :f :read, :value nil, :time 2000}
{:process 1, :type :ok, :f :read, :value "é😀", :time 3000}
"#;
const TXT: &str = "0\t:invoke\t:write\t\"é😀\"\n0\t:ok\t:write\t\"é😀\"\n1\t:invoke\t:read\tnil\n1\t:ok\t:read\t\"é😀\"\n";

fn utf16(text: &str, unit: fn(u16) -> [u8; 2]) -> Vec<u8> {
    text.encode_utf16().flat_map(unit).collect()
}

#[test]
fn encodings_and_line_ends_change_nothing() {
    for text in [JSONL, EDN, TXT] {
        let want = seen(&strict(text).unwrap().history);
        let marked = format!("\u{feff}{text}");
        let long = "\n".repeat(9000) + text;
        let mut variants = vec![
            utf16(&marked, u16::to_le_bytes),
            utf16(&marked, u16::to_be_bytes),
            utf16(&format!("\u{feff}{}", long.replace('\n', "\r\n")), u16::to_le_bytes),
            marked.into_bytes(),
            text.replace('\n', "\r\n\r\n \r\n").into_bytes(),
        ];
        for plain in variants.clone() {
            let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
            gzip.write_all(&plain).unwrap();
            variants.push(gzip.finish().unwrap());
            variants.push(zstd::encode_all(plain.as_slice(), 1).unwrap());
        }
        for (i, bytes) in variants.iter().enumerate() {
            let loaded = read(bytes.as_slice(), &Options::default());
            let loaded = loaded.unwrap_or_else(|e| panic!("variant {i} of {text}: {e}"));
            assert_eq!(seen(&loaded.history), want, "variant {i} of {text}");
        }
    }
}

#[test]
fn invalid_utf_16_is_rejected() {
    let whole = utf16(&format!("\u{feff}{JSONL}"), u16::to_le_bytes);
    let low_surrogate = whole.windows(2).position(|unit| unit == [0x00, 0xde]).unwrap();
    let unpaired = [&whole[..low_surrogate], &whole[low_surrogate + 2..]].concat();
    for bytes in [&whole[..whole.len() - 1], &unpaired] {
        for tail in [Tail::Strict, Tail::Torn] {
            let error = read(bytes, &Options { tail, ..Options::default() }).unwrap_err();
            assert!(error.message.contains("not valid UTF-16"), "{error}");
        }
    }
}

#[test]
fn other_ways_to_save_a_history_are_never_misread() {
    let log: String = TXT.lines().map(|line| format!("INFO jepsen.util - {line}\n")).collect();
    let csv = "key,process,f,value,result,start,end\na,0,write,1,,1,2\nb,1,read,,1,3,4\n";
    let named = |name: &str| Some(name.parse().unwrap());
    for (text, name) in [(JSONL, "jsonl"), (EDN, "edn"), (TXT, "txt"), (&log, "log"), (csv, "csv")]
    {
        let numbered = |prefix: fn(usize) -> String| -> Vec<u8> {
            let lines = (1..).zip(text.lines()).map(|(i, line)| format!("{}{line}\n", prefix(i)));
            lines.collect::<String>().into_bytes()
        };
        for (format, lenient) in [(None, false), (named(name), false), (named(name), true)] {
            let options = ReadOptions { format, lenient, ..ReadOptions::default() };
            let read = |bytes: &[u8]| read_with(bytes, &options).map(|it| seen(&it.history));
            for (bytes, why) in [
                (utf16(text, u16::to_le_bytes), "without a byte-order mark"),
                (utf16(text, u16::to_be_bytes), "without a byte-order mark"),
                (text.replace('\n', "\r").into_bytes(), "lone carriage return"),
            ] {
                assert!(read(&bytes).unwrap_err().message.contains(why), "{name}: {why}");
            }
            for bytes in [
                numbered(|i| format!("{i:6}\t")),
                numbered(|i| format!("{i:6}  ")),
                numbered(|i| format!("{}:", 3 * i)),
            ] {
                let shown = String::from_utf8_lossy(&bytes);
                match read(&bytes) {
                    Ok(history) => assert_eq!(history, read(text.as_bytes()).unwrap(), "{shown}"),
                    Err(error) => assert!(
                        format.is_some() || error.message.contains("remove the line numbers"),
                        "{shown}: {error}"
                    ),
                }
            }
        }
    }
}

#[test]
fn words_and_numbers_may_be_spelt_otherwise() {
    let want = seen(&strict(JSONL).unwrap().history);
    let variants = [
        JSONL.replace("invoke", "INVOKE").replace("\"ok\"", "\":Ok\""),
        JSONL
            .replace("\"process\":0", "\"process\":\"0\"")
            .replace("\"process\":1", "\"process\":\" 1\""),
        JSONL
            .replace("\"process\"", "\"Process\"")
            .replace("\"type\"", "\"Type\"")
            .replace("\"f\"", "\"F\""),
        JSONL.replace("1500", "\"1500\"").replace("3000", "\"3us\""),
        JSONL
            .replace("1500", "0.0000015")
            .replace("2000", "0.000002")
            .replace("3000", "\"0.000003\""),
        JSONL.replace("\"f\":\"write\"", "\"f\":\"store\""),
        JSONL.replace("}\n", "},\n"),
        format!("[{}]", JSONL.replace("}\n", "},\n")),
    ];
    let rename = vec![("store".to_owned(), "write".to_owned())];
    for text in variants {
        let options = ReadOptions { rename: rename.clone(), ..ReadOptions::default() };
        let loaded = read_with(text.as_bytes(), &options).unwrap_or_else(|e| panic!("{text}\n{e}"));
        assert_eq!(seen(&loaded.history), want, "{text}");
        let times: Vec<_> = loaded.history.ops().map(|op| op.res_time().unwrap().0).collect();
        assert_eq!(times, [1500, 3000], "{text}");
    }
    let dated = JSONL
        .replace(":0}", ":\"2026-11-21T21:54:11Z\"}")
        .replace("1500", "\"2026-11-21T21:54:11.0000015Z\"")
        .replace("2000", "\"2026-11-21 21:54:11.000002\"")
        .replace("3000", "\"2026-11-21T22:54:11.000003+01:00\"");
    assert_eq!(seen(&strict(&dated).unwrap().history), want);
}

#[test]
fn the_test_at_the_head_of_a_log_is_left_out() {
    let log = "2031-03-04 09:10:11,001{GMT}\tINFO\t[main] jepsen.core: Running test:
{:name \"shop\"
 :os #object[jepsen.util$x 0x5d1a \"x\"]
 :concurrency 2}
2031-03-04 09:10:12,000{GMT}\tINFO\t[worker 0] jepsen.util: 0\t:invoke\t:write\t1
2031-03-04 09:10:12,010{GMT}\tINFO\t[worker 0] jepsen.util: 0\t:ok\t:write\t1\n";
    assert_eq!(shown(&strict(log).unwrap().history), ["#0 p0 write 1 -> 1"]);
}

#[test]
fn events_without_a_process_cannot_overlap() {
    let text = "{:type :invoke, :f :read}\n{:type :invoke, :f :write, :value 1}";
    let error = strict(text).unwrap_err();
    assert_eq!(error.line, 2);
    assert!(error.message.contains("name no process"), "{error}");
    assert!(error.message.contains("number the clients"), "{error}");
}

#[test]
fn long_values_are_cut_in_messages() {
    let long = "x".repeat(10_000);
    let options = Options { independent: Some(true), ..Options::default() };
    for text in [
        format!("{{:process 0 :type :invoke :f :read :value \"{long}\"}}"),
        format!("{{:process \"{long}\" :type :invoke :f :read}}"),
        format!("{{:process 0 :type \"{long}\" :f :read}}"),
        format!("{{:process 0 :type :invoke :f :read :time \"{long}\"}}"),
    ] {
        let error = read(text.as_bytes(), &options).unwrap_err();
        assert!(error.message.len() < 400, "{error}");
    }
}

#[test]
fn comment_lines_are_left_out_with_a_notice() {
    let event = r#"{"process":0,"type":"invoke","f":"read"}"#;
    let edn = "#jepsen.history.Op{:process 0 :type :invoke :f :read}";
    for comment in ["# run 7, {n1, n2}\n", "\n// run 7\r\n\n", "#run\n", "#{\"process\":1}\n"] {
        for events in [event, &format!("[\n{event}]"), edn, "0\t:invoke\t:read\tnil\n"] {
            let loaded = strict(&format!("{comment}{events}")).unwrap();
            assert_eq!(shown(&loaded.history), ["#0 p0 read -> info"], "{comment}{events}");
            assert!(
                loaded.notices[0].ends_with("comment lines were left out"),
                "{comment}{events}"
            );
        }
    }
    let loaded = strict(&format!("{event}\n# restart\n{}\n", event.replace('0', "1"))).unwrap();
    assert_eq!(loaded.notices, ["1×, first in line 2: comment lines were left out"]);
    assert_eq!(strict("# run 7\n\n{\"process\":0}").unwrap_err().line, 3);
}

#[test]
fn an_error_may_continue_on_further_lines() {
    let text = |between: &str| {
        format!(
            "0\t:invoke\t:write\t1\n0\t:info\t:write\t1\tno answer:\n{between}\n1\t:invoke\t:read\tnil\n"
        )
    };
    for more in
        ["\n  bad gateway\n\nclosed", "502 Bad Gateway\n200 OK", "\tat a.b(C.java:1)", "\"[{"]
    {
        let loaded = strict(&text(more)).unwrap();
        assert_eq!(loaded.history.len(), 2, "{more}");
        assert!(loaded.notices[0].contains("further lines of the error"), "{more}");
    }
    // Damaged events are not text, and neither is what follows another event.
    for more in ["2\t:invok\t:read\tnil", "x\t:ok\t:read\t1", "2\t:invoke\t:read\tnil\nclosed"] {
        strict(&text(more)).unwrap_err();
    }
}

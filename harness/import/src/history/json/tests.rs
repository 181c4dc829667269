//! The fast path and the slow path agree.

use danso_vocab::NodeId;
use danso_vocab::reading::ShortWord;
use proptest::prelude::*;

use super::*;

fn fields(row: &Row<'_>) -> Vec<Value> {
    let others = row.others().flat_map(|(name, value)| [name.into(), value.value()]);
    Field::ALL.iter().map(|field| row.value(*field).value()).chain(others).collect()
}

/// The fields of the event that a line begins with, if it is short.
fn short_fields(line: &str) -> Option<Vec<Value>> {
    let (event, len) = short::line(line.as_bytes())?;
    assert_eq!(len, line.find('\n').unwrap() + 1, "{line}");
    let word = |word: ShortWord| word.read(|text| Value::from(text));
    let value = |field| match field {
        Field::Index => i64::from(event.index).into(),
        Field::Time => event.time.into(),
        Field::Process => i64::from(event.process).into(),
        Field::Type => if event.completes { "ok" } else { "invoke" }.into(),
        Field::F => word(event.f),
        Field::Key => event.key.map_or(Value::Nil, word),
        Field::Value => event.value.map_or(Value::Nil, |int| i64::from(int).into()),
        Field::Node if event.node > 0 => NodeId(event.node).to_string().into(),
        _ => Value::Nil,
    };
    Some(Field::ALL.map(value).into())
}

/// If a fast path accepts an object, the slow path reads the same. Returns whether the general fast
/// path accepted it, whatever `row` contained before.
fn agree(object: &[u8]) -> bool {
    let Ok(text) = std::str::from_utf8(object) else { return false };
    if let Some(short) = short_fields(&format!("{text}\n{text}\n")) {
        assert_eq!(short, fields(&slow(object).unwrap()), "{text}");
    }
    let before = [
        "",
        r#"{"index":1,"time":5,"process":0,"type":"ok","f":"r","key":"k","value":3,"node":"n1"}"#,
        r#"{"value":1,"process":2,"value":3}"#,
    ];
    let understood = before.map(|before| {
        let mut row = Row::default();
        scan::object(before, &mut row);
        if !scan::object(text, &mut row) {
            return false;
        }
        let slowly = slow(object)
            .unwrap_or_else(|error| panic!("only the fast way takes {text}: {error:?}"));
        assert_eq!(fields(&row), fields(&slowly), "{text}");
        true
    });
    assert!(understood.iter().all(|one| *one == understood[0]), "{text}");
    understood[0]
}

#[test]
fn what_danso_writes_goes_the_fast_way() {
    for line in [
        r#"{"index":1,"time":5,"process":0,"type":"invoke","f":"write","key":"k1","value":3,"node":"n1"}"#,
        r#"{"index":3,"time":9,"process":0,"type":"ok","f":"cas","key":"k1","value":[1,[2,"é"]]}"#,
        r#" { "process" : 0 , "type" : "ok" , "other" : [ true , -4 , null ] } "#,
    ] {
        assert!(agree(line.as_bytes()), "{line}");
    }
}

#[test]
fn most_lines_of_danso_are_short() {
    let begin = r#"{"index":12,"time":1234567890123,"process":7,"type":"#;
    for rest in [
        r#""invoke","f":"write","key":"k1","value":3,"node":"n1"}"#,
        r#""invoke","f":"transfer","value":2147483646}"#,
        r#""ok","f":"read","key":"register","value":null}"#,
    ] {
        let line = format!("{begin}{rest}");
        assert!(agree(line.as_bytes()));
        assert!(short_fields(&format!("{line}\n        ")).is_some(), "{line}");
    }
    for rest in [
        r#""fail","f":"write","key":"k1","value":null,"error":"no"}"#,
        r#""ok","f":"transfers","value":1}"#,
        r#""ok","f":":read","value":1}"#,
        r#""ok","f":"","value":1}"#,
        r#""ok","f":"read","key":"é","value":1}"#,
        r#""ok","f":"read","key":"a\"b","value":1}"#,
        r#""ok","f":"read","key":3,"value":1}"#,
        r#""ok","f":"read","value":2147483647}"#,
        r#""ok","f":"read","value":01}"#,
        r#""ok","f":"read","value":-1}"#,
        r#""ok","f":"read","value":1.5}"#,
        r#""ok","f":"read","value":[1]}"#,
        r#""invoke","f":"read","value":1,"node":"n0"}"#,
        r#""invoke","f":"read","value":1,"node":"n70000"}"#,
        r#""ok","f":"read","value":1} "#,
    ] {
        let line = format!("{begin}{rest}");
        agree(line.as_bytes());
        assert!(short_fields(&format!("{line}\n        ")).is_none(), "{line}");
    }
    assert!(short_fields(&begin.replace("12", "4294967296")).is_none());
}

#[test]
fn odd_lines_go_the_slow_way() {
    for line in [
        r#"{"value":01}"#,
        r#"{"value":-0}"#,
        r#"{"value":1.0}"#,
        r#"{"value":1e3}"#,
        r#"{"value":9223372036854775807}"#,
        r#"{"value":"a\n"}"#,
        r#"{"value":{}}"#,
        r#"{"value":1,"value":1}"#,
        r#"{"value":1,}"#,
        r#"{}"#,
        r#"{"value":nul}"#,
        "{\"value\":1}\u{c}",
        "{\"value\":\"\t\"}",
        r#"{"value":1}{"#,
        r#"[1]"#,
    ] {
        assert!(!agree(line.as_bytes()), "{line}");
    }
    assert!(!agree(b"{\"value\":\"\xff\"}"));
    assert!(!agree(b"{\"\xff\":1}"));
}

/// JSON and things near it.
fn objects() -> impl Strategy<Value = String> {
    let word = proptest::sample::select(vec![
        "null",
        "true",
        "false",
        "0",
        "-0",
        "-7",
        "12",
        "007",
        "1.0",
        "1e2",
        "999999999999999999",
        "9999999999999999999",
        "\"\"",
        "\"nemesis\"",
        "\"k\\u0041\"",
        "\"é\"",
        "\"a\\\"b\"",
        "[]",
        "[1,[2,\"x\"]]",
        "[1,]",
        "{\"a\":[1]}",
        "\"n3\"",
        "nul",
        "[[[[[[[[[[[[[[[[[[1]]]]]]]]]]]]]]]]]]",
    ]);
    let name = proptest::sample::select(vec![
        "index", "time", "process", "type", "f", "value", "key", "error", "node", "x", "nodes",
        "é", "fault", "format", "\\u0066",
    ]);
    let space = proptest::sample::select(vec!["", "", "", " ", "\t", "\r", "\u{c}"]);
    let entry = (name, word, space.clone(), space.clone())
        .prop_map(|(name, word, a, b)| format!("\"{name}\"{a}:{b}{word}"));
    (proptest::collection::vec(entry, 0..6), space)
        .prop_map(|(entries, space)| format!("{space}{{{}{space}}}{space}", entries.join(",")))
}

/// Lines of danso, and lines near them.
fn own() -> impl Strategy<Value = String> {
    let kind = proptest::sample::select(vec!["invoke", "ok", "fail", "info", "o"]);
    let word = "[a-z:é\\\\\"]{0,9}";
    let int = prop_oneof![(0i64..9), Just(1 << 31), any::<i64>()];
    (int.clone(), int.clone(), int.clone(), kind, word, proptest::option::of(word), int, 0..3usize)
        .prop_map(|(index, time, process, kind, f, key, value, node)| {
            let key = key.map_or_else(String::new, |key| format!(r#""key":"{key}","#));
            let value = if value == 3 { "null".to_owned() } else { value.to_string() };
            let node = ["", r#","node":"n1""#, r#","node":"nx""#][node];
            format!(
                r#"{{"index":{index},"time":{time},"process":{process},"type":"{kind}","f":"{f}",{key}"value":{value}{node}}}"#
            )
        })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(4000))]

    #[test]
    fn the_fast_way_agrees_with_the_slow_one(
        text in prop_oneof![objects(), own()],
        edits in proptest::collection::vec((any::<usize>(), any::<u8>()), 0..3),
    ) {
        agree(text.as_bytes());
        let mut bytes = text.into_bytes();
        for (at, byte) in edits {
            let at = at % bytes.len();
            bytes[at] = if byte < 128 { b"{}[]:,\"\\ 01-en"[usize::from(byte) % 14] } else { byte };
        }
        agree(&bytes);
    }
}

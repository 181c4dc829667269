use danso_vocab::reading::Quota;

use super::*;

#[test]
fn messages_name_line_value_and_fix() {
    let csv = |rows: &str| format!("client,op,key,value,result,status,start,end\n{rows}\n");
    let cases = [
        (csv("0,write,x,1,,,9,5"), "2:1: this operation ends 4 ns before it starts"),
        (csv("0,write,x,1,,,1,2\n0,write,x,1,,,1.76E+18,1.76E+18"), "3:1: start: `1.76E+18` is a rounded time"),
        (csv("0,write,x,1.23457E+17,,,1,2"), "2:1: value: `1.23457E+17` is a rounded number"),
        (csv("0,write,x,1,,,11/12/2026 21:54:11,11/12/2026 21:54:12"), "2:1: start: `11/12/2026 21:54:11` is not a time: expected a number or a date such as"),
        (csv("0,write,x,1,,,\"1,234\",\"1,235\""), "2:1: start: `1,234` may have separators"),
        (csv("0,3,x,1,,,1,2"), "2:1: op: the operation `3` has a number instead of a name: say what it is, as in --as 3=read"),
        (csv("0,read,x,1,2,,1,2"), "2:1: value: `read` has both a value and a result"),
        (csv("0,write,x,1,timeout,,1,2"), "2:1: result: the result `timeout` of `write` looks like an outcome"),
        (csv("0,write,x,1,,meh,1,2"), "2:1: status: unknown outcome `meh`: expected ok, fail (it did not take effect) or info (unknown); say which it is, as in --field status:meh=info"),
        (csv("0,,x,1,,,1,2"), "2:1: op: this operation has no name"),
        (csv("0,write,x,1,,ok,1,0"), "2:1: end: this operation has the outcome ok, but no end"),
        (csv("0,write,x,1,,ok,1,"), "2:1: end: this operation has the outcome ok, but no end"),
        (csv("0,write,x,1,,,,2"), "2:1: start: this operation has no start"),
        (csv("0,write,x,[1,2],,,1,2"), "2:1: value: `[1` is a part of a JSON value"),
        (csv("0,write,x,1,,,1,2,3"), "2:1: this row has 9 cells, but the header has 8"),
        (csv("0,write,x,\"1,,,1,2\n0,write,x,1,,,1,2\n"), "2:1: a quote is opened in this row and never closed"),
        ("client,op,value,timestamp,duration\n0,read,1,1,2\n".to_owned(), "2:1: this operation has no start: add when it was called, as `start`; if an unused field has it, try --field timestamp=start, or the role `end`"),
        (csv("0,acquire,x,,,,1,5\n0,release,x,,,,3,7"), "2:1: a lock belongs to its client"),
        (csv("0,acquire,x,,,,1,5\n0,release,x,,,timeout,6,7\n0,release,x,,,,8,9"), "4:1: a lock belongs to its client"),
        ("{\"f\":\"read\",\"start\":5,\"end\":4}".to_owned(), "1:1: this operation ends 1 ns before"),
        ("[{\"f\":\"read\",\"start\":5,\"end\":6},\n {\"f\":\"read\",\"start\":5,\"end\":\"x\"}]".to_owned(), "2:30: `x` is not a time"),
        ("{\"f\":\"read\",\"start\":5,\"end\":6}\n{\"f\":\"read\",\"start\":5,,\"end\":6}".to_owned(), "2:23: "),
        ("{\"f\":\"read\",\"start\":5,\"start\":5,\"end\":6}".to_owned(), "1:1: `start` is here twice"),
        ("{\"f\":\"read\",\"start\":5,\"end\":6}\n{\"f\":\"read\",\"sta".to_owned(), "2:1: the input ends inside this"),
        ("{\"start\":5,\"end\":6}".to_owned(), "1:1: this operation has no name"),
        ("client,op,value,start\n0,write,1,1\n0,read,1,2\n".to_owned(), "2:1: no operation has an end"),
        (r#"[{"ClientId":0,"Input":{},"Call":1,"Output":{},"Return":2}]"#.to_owned(), "1:2: this operation has no name: add it as `f`, such as read or write; if Go wrote this file, export the fields"),
        ("client,op,value,expected,start,end\n0,put,2,1,1,2\n".to_owned(), "2:1: expected: `put` has an old value"),
        (csv(&format!("0,write,x,1,,,1,2{}", ",".repeat(20_000))), "2:1: this row has more than 16384 cells"),
        (csv(&format!("0,write,x,\"[{}1]\",,,1,2", "{},".repeat(Quota::MAX_VALUES / Quota::MAP_WEIGHT))), "2:1: value: "),
        ("{\"f\":\"w\",\"start\":\"2026-11-21T21:54:11Z\",\"end\":6.5}".to_owned(), "1:1: some times are dates and others are not"),
    ];
    let mut wrong = Vec::new();
    for (text, want) in cases {
        let got = match with(&text, &ReadOptions::default()) {
            Ok(loaded) => format!("read: {:?} {:?}", shown(&loaded), loaded.notices),
            Err(error) => format!("{}:{}: {}", error.line, error.column, error.message),
        };
        if !got.starts_with(want) {
            wrong.push(format!("\n{text}\n  got  {got}\n  want {want}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.concat());
}

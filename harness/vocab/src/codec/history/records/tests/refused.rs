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
        (csv("0,write,x,1,,404,1,2"), "2:1: status: unknown outcome `404`: expected ok, fail"),
        (csv("0,write,x,1,,ok,1,"), "2:1: start: this operation has the outcome ok, but no end"),
        (csv("0,write,x,1,,,,2"), "2:1: start: this operation has no start"),
        (csv("0,write,x,[1,2],,,1,2"), "2:1: value: `[1` is a part of a JSON value"),
        (csv("0,write,x,1,,,1,2,3"), "2:1: this row has 9 cells, but the header has 8"),
        (csv("0,write,x,\"1,,,1,2\n0,write,x,1,,,1,2\n"), "2:1: a quote is opened in this row and never closed"),
        ("client,op,value,timestamp,duration\n0,read,1,1,2\n".to_owned(), "1:1: every operation needs the columns `start` and `end`; `timestamp` does not say"),
        (csv("0,acquire,x,,,,1,5\n0,release,x,,,,3,7"), "2:1: a lock belongs to its client"),
        (csv("0,acquire,x,,,,1,5\n0,release,x,,,timeout,6,7\n0,release,x,,,,8,9"), "4:1: a lock belongs to its client"),
        ("{\"f\":\"read\",\"start\":5,\"end\":4}".to_owned(), "1:1: this operation ends 1 ns before"),
        ("[{\"f\":\"read\",\"start\":5,\"end\":6},\n {\"f\":\"read\",\"start\":5,\"end\":\"x\"}]".to_owned(), "2:30: `x` is not a time"),
        ("{\"f\":\"read\",\"start\":5,\"end\":6}\n{\"f\":\"read\",\"start\":5,,\"end\":6}".to_owned(), "2:23: "),
        ("{\"f\":\"read\",\"start\":5,\"start\":5,\"end\":6}".to_owned(), "1:1: `start` is here twice"),
        ("{\"f\":\"read\",\"start\":5,\"end\":6}\n{\"f\":\"read\",\"sta".to_owned(), "2:1: the input ends inside this"),
        ("{\"start\":5,\"end\":6}".to_owned(), "1:10: this operation has no name"),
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

#[test]
fn fields_that_are_not_used_are_named() {
    let text = "process,thread,f,value,start,end,latency_ms,comment\n0,7,write,1,1,2,5,slow\n";
    let notices = read(text).notices.join("; ");
    assert!(notices.contains("these fields are not used: latency_ms, thread"), "{notices}");
}

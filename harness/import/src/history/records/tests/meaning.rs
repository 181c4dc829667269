use super::*;
use crate::history::{Format, Order, TimeUnit, read_merged};

const PLAIN: [&str; 3] = ["p0 write 1 -> ok 10-20", "p1 read -> 1 15-30", "p0 read -> 1 25-40"];

#[test]
fn every_syntax_gives_the_same_history() {
    let lines = r#"{"process":0,"f":"write","value":1,"start":10,"end":20}
{"process":0,"f":"read","result":1,"start":25,"end":40}
{"process":1,"f":"read","result":1,"start":15,"end":30}"#;
    let array = format!("[{}]", lines.replace('\n', ",\n"));
    let pretty = lines.replace(',', ",\n  ").replace('{', "{\n  ").replace('}', "\n}");
    let porcupine = r#"{"ClientId":0,"Input":{"Op":"write","Value":1},"Call":10,"Output":{},"Return":20}
{"ClientId":0,"Input":{"Op":"read","Value":null},"Call":25,"Output":{"Value":1},"Return":40}
{"ClientId":1,"Input":{"Op":"read"},"Call":15,"Output":1,"Return":30}"#;
    let csv =
        "process,f,value,result,start,end\n0,write,1,,10,20\n0,read,,1,25,40\n1,read,,1,15,30\n";
    let spreadsheet = format!(
        "\u{feff}Load test{}\r\n\r\nClient ID;Operation;Value;Result;Start;End;;\r\n0;Write;1;;10;20;;\r\n;;;;;;;\r\n0;Read;;1;25;40;;\r\n1;Read;;1;15;30;;\r\n",
        ";".repeat(7)
    );
    for text in [
        lines.to_owned(),
        array,
        pretty,
        porcupine.to_owned(),
        csv.to_owned(),
        csv.replace(',', "\t"),
        format!("sep=;\n{}", csv.replace(',', ";")),
        spreadsheet,
        format!("{csv}{csv}").lines().take(5).collect::<Vec<_>>().join("\n"),
    ] {
        let loaded = read(&text);
        assert_eq!(shown(&loaded), PLAIN, "{text}");
        assert!(loaded.notices[0].contains("nanoseconds"), "{:?}", loaded.notices);
    }
}

#[test]
fn times_may_have_any_unit() {
    let text = |start: &str, end: &str| {
        format!("[{{\"process\":0,\"f\":\"write\",\"value\":1,\"start\":{start},\"end\":{end}}}]")
    };
    let time = |start: &str, end: &str, options: &ReadOptions| {
        let loaded = with(&text(start, end), options).unwrap();
        let op = loaded.history.row(0);
        (op.inv_time().0, op.res_time().unwrap().0, loaded.notices.join("; "))
    };
    let auto = ReadOptions::default();
    for (start, end, took, note) in [
        ("0.5", "1.5", 1_000_000_000, ""),
        ("1", "2.5", 1_500_000_000, "seconds"),
        ("1760000000.25", "1760000001.25", 1_000_000_000, ""),
        ("1760000000", "1760000001", 1_000_000_000, "seconds since 1970"),
        ("1760000000000", "1760000000001", 1_000_000, "milliseconds since 1970"),
        ("1760000000000000", "1760000000000001", 1_000, "microseconds since 1970"),
        ("1760000000000000000", "1760000000000000001", 1, "nanoseconds since 1970"),
        ("\"2026-11-21T21:54:11Z\"", "\"2026-11-21T21:54:11.5Z\"", 500_000_000, ""),
        ("7", "9", 2, "nanoseconds"),
    ] {
        let (begun, ended, notes) = time(start, end, &auto);
        assert_eq!(ended - begun, took, "{start}");
        assert!(notes.contains(note), "{start}: {notes}");
        assert!(!note.contains("1970") || begun == 0, "dates count from the first");
    }
    let millis = ReadOptions { time_unit: Some(TimeUnit::Millis), ..ReadOptions::default() };
    assert_eq!(time("7", "9", &millis), (7_000_000, 9_000_000, String::new()));
    let named = read("process,f,value,start_ms,end_ms\n0,write,1,7,9\n");
    assert_eq!(shown(&named), ["p0 write 1 -> ok 7000000-9000000"]);
}

#[test]
fn outcomes_are_what_the_record_says() {
    let text = "process,f,value,result,status,error,start,end
0,write,1,,ok,,1,2
1,write,2,,fail,,1,2
2,write,3,,timeout,,1,2
3,write,4,,,,1,
4,write,5,,,connection reset,1,2
5,read,,,,,3,4
6,cas,\"[1, 2]\",false,,,3,4
";
    assert_eq!(
        shown(&read(text)),
        [
            "p0 write 1 -> ok 1-2",
            "p1 write 2 -> fail (fail) 1-2",
            "p2 write 3 -> info (timeout) 1-2",
            "p3 write 4 -> info 1-…",
            "p4 write 5 -> info (connection reset) 1-2",
            "p5 read -> nil 3-4",
            "p6 cas [1 2] -> false 3-4",
        ]
    );
    let pending = r#"{"ClientId":0,"Input":{"op":"put","key":"x","value":"1"},"Call":5,"Output":{},"Return":9223372036854775807}"#;
    assert_eq!(shown(&read(pending)), ["p0 put x \"1\" -> info 5-…"]);
}

#[test]
fn one_value_is_what_a_read_returned() {
    let text = "process,f,value,start,end\n0,write,1,1,2\n0,read,1,3,4\n0,add,5,5,6\n";
    assert_eq!(
        shown(&read(text)),
        ["p0 write 1 -> ok 1-2", "p0 read -> 1 3-4", "p0 add 5 -> ok 5-6"]
    );
}

#[test]
fn words_for_no_value_are_nil_in_tables() {
    let text =
        "process,f,value,result,start,end\n0,read,,None,1,2\n0,read,,\\N,3,4\n0,write,7,,5,NaT\n";
    let loaded = read(text);
    assert_eq!(
        shown(&loaded),
        ["p0 read -> nil 1-2", "p0 read -> nil 3-4", "p0 write 7 -> info 5-…"]
    );
    assert!(
        loaded.notices.iter().any(|notice| notice.contains("NaT, None, \\N are read as empty"))
    );
    // In JSON these are texts.
    let json = r#"[{"process":0,"f":"read","result":"None","start":1,"end":2}]"#;
    assert_eq!(shown(&read(json)), ["p0 read -> None 1-2"]);
}

#[test]
fn whole_times_of_a_data_frame_have_a_decimal_point() {
    let text =
        "process,f,value,start,end\n0,write,7,1000000.0,2000000.0\n0,read,7,3000000.0,4000000.0\n";
    let times = |loaded: &Loaded| loaded.history.row(0).res_time().unwrap().0;
    assert_eq!(times(&read(text)) - read(text).history.row(0).inv_time().0, 1_000_000);
}

#[test]
fn a_column_may_have_the_expected_value() {
    let text = "client,op,key,expected,new,start,end\n0,cas,x,1,2,1,2\n0,write,x,,3,3,4\n";
    assert_eq!(shown(&read(text)), ["p0 cas x [1 2] -> ok 1-2", "p0 write x 3 -> ok 3-4"]);
    let text = "client,op,key,value,expected,new,start,end\n0,cas,x,,1,2,1,2\n0,write,x,3,,,3,4\n";
    assert_eq!(shown(&read(text)), ["p0 cas x [1 2] -> ok 1-2", "p0 write x 3 -> ok 3-4"]);
}

#[test]
fn records_are_ordered_by_time_only() {
    let mut options = ReadOptions { order: Some(Order::Lines), ..ReadOptions::default() };
    let text = "client,op,value,start,end\n0,write,1,1,2\n";
    assert!(with(text, &options).unwrap_err().message.contains("--order lines"));
    options.order = Some(Order::Time);
    assert_eq!(with(text, &options).unwrap().history.len(), 1);
}

#[test]
fn tables_may_come_in_utf_16() {
    let text = "client;op;value;start;end\r\nß;write;1;0,5;1,5\r\n";
    let units = std::iter::once(0xfeff).chain(text.encode_utf16());
    let bytes: Vec<u8> = units.flat_map(u16::to_le_bytes).collect();
    let loaded = read_with(bytes.as_slice(), &ReadOptions::default()).unwrap();
    assert_eq!(shown(&loaded), ["p0 write 1 -> ok 500000000-1500000000"]);
}

#[test]
fn clients_that_overlap_are_several_processes() {
    let text = "worker,op,value,result,start,end
a,write,1,,0,10
a,write,2,,5,15
b,read,,2,15,20
b,read,,2,20,25
";
    let loaded = read(text);
    let ops: Vec<_> = loaded.history.ops().collect();
    assert_ne!(ops[0].process(), ops[1].process());
    assert_eq!(ops[2].process(), ops[3].process());
    assert!(
        loaded.notices.iter().any(|n| n.contains("operations of a overlap")),
        "{:?}",
        loaded.notices
    );
    assert!(loaded.notices.iter().any(|n| n.contains("p0 is b")), "{:?}", loaded.notices);
    // Equal times are concurrent, also those of one client.
    assert!(ops[2].inv_rank() < ops[1].res_rank());
    assert!(ops[3].inv_rank() < ops[2].res_rank());
}

#[test]
fn a_client_goes_on_after_an_unknown_outcome() {
    let text = "client,op,value,status,start,end\n3,write,1,timeout,1,5\n3,write,2,ok,6,7\n3,write,3,,8,\n3,write,4,ok,9,10\n";
    let loaded = read(text);
    let processes: Vec<u32> = loaded.history.ops().map(|op| op.process().0).collect();
    assert_eq!(processes, [3, 4, 4, 5]);
}

#[test]
fn equal_times_are_concurrent_even_if_all_are() {
    let row = "0,write,1,7,7\n1,read,1,7,7\n0,write,2,7,7\n";
    let loaded = read(&format!("client,op,value,start,end\n{row}"));
    let ops: Vec<_> = loaded.history.ops().collect();
    for a in &ops {
        assert!(ops.iter().all(|b| a.inv_rank() < b.res_rank()), "{ops:?}");
    }
    assert!(loaded.notices.iter().any(|n| n.contains("all times are equal")));
}

#[test]
fn operations_can_be_renamed() {
    let rename = vec![("0".to_owned(), "read".to_owned()), ("set".to_owned(), "write".to_owned())];
    let options = ReadOptions { rename, ..ReadOptions::default() };
    let text = "client,op,value,result,start,end\n0,SET,1,,1,2\n0,0,,1,3,4\n";
    assert_eq!(shown(&with(text, &options).unwrap()), ["p0 write 1 -> ok 1-2", "p0 read -> 1 3-4"]);
}

#[test]
fn files_of_several_clients_are_one_history() {
    let events = r#"{"process":0,"type":"invoke","f":"write","value":1,"time":10}
{"process":0,"type":"ok","f":"write","value":1,"time":20}
"#;
    let csv = "process,f,value,start,end\n0,read,1,12,14\n0,read,1,22,24\n";
    let merge = |files: &[&str]| {
        let inputs = files.iter().map(|text| text.as_bytes());
        read_merged(inputs, &ReadOptions::default())
    };
    let loaded = merge(&[csv, events]).unwrap();
    assert_eq!(
        shown(&loaded),
        ["p1 write 1 -> 1 10-20", "p0 read -> 1 12-14", "p0 read -> 1 22-24"]
    );
    assert_eq!(loaded.format, Format::Json);
    assert!(loaded.notices.iter().any(|n| n.contains("in several files")), "{:?}", loaded.notices);
    let untimed = events.replace(",\"time\":10", "").replace(",\"time\":20", "");
    let error = merge(&[csv, &untimed]).unwrap_err();
    assert!(error.input == 1 && error.error.message.contains("no times"), "{error}");
    let dated = csv
        .replace(",12,14", ",1760000000000,1760000000001")
        .replace(",22,24", ",1760000000002,1760000000003");
    let error = merge(&[csv, &dated]).unwrap_err();
    assert!(error.input == 1 && error.error.message.contains("same clock"), "{error}");
}

//! Wrappers, comments, latencies, HTTP statuses and other forms in which people have records.

use super::*;

const WRITE: &str = r#"{"client":0,"op":"write","value":1,"start":10,"end":20}"#;
const READ: &str = r#"{"client":1,"op":"read","result":1,"start":25,"end":30}"#;
const BOTH: [&str; 2] = ["p0 write 1 -> ok 10-20", "p1 read -> 1 25-30"];

#[test]
fn records_may_be_inside_an_object() {
    for text in [
        format!(r#"{{"operations":[{WRITE},{READ}]}}"#),
        format!(
            "{{\n \"test\": \"a]\\\"\",\n \"start\": 1, \"end\": 99,\n \"log\": [\n{WRITE},\n{READ}\n ],\n \"seed\": 7\n}}\n"
        ),
        format!(
            r#"{{"faults":[{{"kind":"kill","start":1,"end":2}}],"data":{{"n":2,"ops":[{WRITE},{READ}]}}}}"#
        ),
        format!("# two batches\n{{\"batch\":[{WRITE}]}}\n{{\"batch\":[{READ}]}}\n"),
    ] {
        assert_eq!(shown(&read(&text)), BOTH, "{text}");
    }
    let text = format!(r#"{{"initial":5,"history":[{WRITE}],"late":[{READ}]}}"#);
    assert!(rejected(&text, "").contains("--field late=operations to read them too"));
    assert_eq!(operations(&text, "late=ignore"), "write 1 -> ok");
    let loaded = with(&text, &named("late=operations")).unwrap();
    assert_eq!(shown(&loaded), BOTH);
    assert!(loaded.notices.join("; ").contains("not used: initial"));
    assert!(rejected(&format!(r#"{{"operations":[{WRITE},{READ}"#), "").contains("cut off"));
    let wrong = format!("{{\"operations\":[\n{WRITE},\n{}]}}", READ.replace("30", "\"x\""));
    assert_eq!(with(&wrong, &named("")).unwrap_err().line, 3);
}

#[test]
fn comments_are_skipped() {
    let csv = "client,op,value,start,end\n0,write,1,10,20\n# restarted\n1,read,1,25,30";
    for comment in ["# recorded by {tool}, version 2\n", "// a\n\n// b\n"] {
        for body in [
            format!("{WRITE}\n{comment}{READ}\n{}", comment.trim()),
            format!("[{WRITE},{READ}]"),
            csv.to_owned(),
        ] {
            assert_eq!(shown(&read(&format!("{comment}{body}"))), BOTH, "{comment}{body}");
        }
    }
    let levels = "level,client,op,value,start,end\nINFO,0,write,1,10,20\nINFO,1,read,1,25,30\n";
    assert_eq!(shown(&read(levels)), BOTH);
}

#[test]
fn a_latency_replaces_the_end_or_the_start() {
    let span = |header: &str, cells: &str, fields: &str| {
        let loaded =
            with(&format!("op,value,{header}\nwrite,1,{cells}\n"), &named(fields)).unwrap();
        shown(&loaded)[0].rsplit(' ').next().unwrap().to_owned()
    };
    assert_eq!(span("start,latency", "10,5", ""), "10-15");
    assert_eq!(span("start_ms,duration", "10,5", ""), "10000000-15000000");
    assert_eq!(span("start_ms,elapsed_us", "10,5", ""), "10000000-10005000");
    assert_eq!(span("start,took", "0.5,0.25", ""), "500000000-750000000");
    assert_eq!(span("start,latency", "1760000000000,7", ""), "0-7000000");
    assert_eq!(span("start,latency", "2026-11-21T21:54:11Z,1.5ms", ""), "0-1500000");
    assert_eq!(span("end,latency", "15,5", ""), "10-15");
    assert_eq!(span("start,latency", "10,", ""), "10-…");
    assert_eq!(span("at,rtt", "10,5", "at=start_us rtt=latency_ns"), "10000-10005");
    let dated = "op,value,start,latency\nwrite,1,2026-11-21T21:54:11Z,5\n";
    assert!(rejected(dated, "").contains("--field latency=latency_ms"));
    assert!(rejected("op,value,start,latency\nwrite,1,1,slow\n", "").contains("not a latency"));
    // A timeout has a latency, but no end.
    let timeout = r#"{"client":2,"op":"write","value":2,"start":1,"latency":5}"#;
    assert_eq!(operations(&format!("{timeout}\n{WRITE}"), ""), "write 2 -> info; write 1 -> ok");
}

#[test]
fn a_rounded_latency_does_not_order_operations_that_may_overlap() {
    let text =
        "client,op,value,start_us,latency_ms\n0,write,1,1,2\n1,read,,2500,0\n1,read,1,2600,1\n";
    assert_eq!(
        shown(&read(text)),
        [
            "p0 write 1 -> ok 1000-3000000",
            "p1 read -> nil 2500000-2600000",
            "p1 read -> 1 2600000-4599000"
        ]
    );
}

#[test]
fn an_end_of_zero_is_none() {
    let text = "client,op,value,start,end\n0,write,1,0,0\n1,write,2,5,0\n2,read,2,7,8\n";
    assert_eq!(operations(text, ""), "write 1 -> info; write 2 -> info; read -> 2");
    assert_eq!(
        operations("op,value,start,end\nwrite,1,0,0\nread,1,1,2\n", ""),
        "write 1 -> ok; read -> 1"
    );
    let dated = r#"{"op":"write","value":1,"start":"2026-11-21T21:54:11Z","end":0}"#;
    assert_eq!(operations(dated, ""), "write 1 -> info");
}

#[test]
fn only_definite_http_statuses_are_definite() {
    let text = "op,value,result,status,start,end
get,,no such key,404,1,2
put,1,,503,3,4
put,2,,429,5,6
delete,,,404,7,8
get,,,504,9,10
get,,1,200 OK,11,12
";
    assert_eq!(
        operations(text, ""),
        "get -> nil; put 1 -> info (503); put 2 -> fail (429); delete -> info (404); get -> info (504); get -> 1"
    );
    assert!(read(text).notices.join("; ").contains("`404` found nothing"));
}

#[test]
fn commas_between_tabs_are_decimal_if_one_shows_it() {
    let text = |start, end| format!("op\tvalue\tstart_ms\tend_ms\nwrite\t1\t{start}\t{end}\n");
    assert_eq!(shown(&read(&text("1,125", "2,5"))), ["p0 write 1 -> ok 1125000-2500000"]);
    assert_eq!(shown(&read(&text("0,125", "1,250"))), ["p0 write 1 -> ok 125000-1250000"]);
    assert!(rejected(&text("999", "1,250"), "").contains("`1,250` may have separators"));
}

#[test]
fn fractions_are_values_but_not_keys() {
    let csv =
        "op,key,value,start,end\nwrite,1.10,1.50,1,2\nread,1.1,15e-1,3,4\nwrite,a,\"[0.10]\",5,6\n";
    let loaded = read(csv);
    let [write, seen, list] = [0, 1, 2].map(|row| loaded.history.row(row));
    assert_eq!(Some(write.arg_id()), seen.ret_id());
    assert_ne!(write.key_id(), seen.key_id());
    assert_eq!(*list.arg(), ["0.1"].into());
    let json = read(&format!(
        "{}\n{}",
        WRITE.replace(":1,", ":1.50,"),
        READ.replace("t\":1,\"s", "t\":1.5,\"s")
    ));
    assert_eq!(Some(json.history.row(0).arg_id()), json.history.row(1).ret_id());
}

#[test]
fn monotonic_times_count_from_the_first() {
    let text = "op,value,start,end\nwrite,1,1126000000000,1126000000005\nread,1,1140999999999,1141000000000\n";
    assert_eq!(read(text).history.end().0, 15_000_000_000);
}

#[test]
fn records_without_a_clock_are_in_the_order_of_each_client() {
    let options = ReadOptions { process_order: true, ..ReadOptions::default() };
    let json =
        "{\"client\":0,\"op\":\"write\",\"value\":1}\n{\"client\":0,\"op\":\"read\",\"value\":1}";
    for text in ["client,op,value\n0,write,1\n0,read,1\n", json] {
        let history = with(text, &options).unwrap().history;
        assert!(
            !history.has_real_time() && history.ops().all(|op| op.is_ok() && op.process().0 == 0)
        );
    }
    assert!(rejected("client,op,value\n0,write,1\n", "").contains("--order process"));
}

#[test]
fn sorting_ends_when_reading_must_stop() {
    /// Trips the flag at the end of its input.
    struct Last(danso_vocab::Stop);
    impl std::io::Read for Last {
        fn read(&mut self, _: &mut [u8]) -> std::io::Result<usize> {
            self.0.trip();
            Ok(0)
        }
    }
    let options = ReadOptions::default();
    let input = std::io::Read::chain(WRITE.as_bytes(), Last(options.stop.clone()));
    assert!(read_with(input, &options).unwrap_err().message.contains("stopped"));
}

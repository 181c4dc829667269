//! Fields with unknown names: which are harmless, which are questioned, and what `--field` does.

use super::*;
use crate::history::read_merged;

/// A table in all notations. Its first line names the columns, `/` separates rows, and `-` is an
/// empty cell. A client and times are added. In Porcupine's notation, columns that begin with `>`
/// are in the output, and the others in the input.
fn notations(table: &str) -> [String; 5] {
    let mut lines = table.split(" / ").map(|line| line.split(' ').collect::<Vec<_>>());
    let header = lines.next().unwrap();
    let names: Vec<&str> = header.iter().map(|name| name.trim_start_matches('>')).collect();
    let mut csv = format!("client,{},start,end\n", names.join(","));
    let (mut flat, mut nested) = (Vec::new(), Vec::new());
    for (at, row) in lines.enumerate() {
        let (client, start, end) = (at % 2, 10 * at + 10, 10 * at + 15);
        let cells: Vec<&str> =
            row.iter().map(|cell| if *cell == "-" { "" } else { cell }).collect();
        csv += &format!("{client},{},{start},{end}\n", cells.join(","));
        let members = |wanted: &dyn Fn(&str) -> bool| {
            let all =
                header.iter().zip(&cells).filter(|(name, cell)| wanted(name) && !cell.is_empty());
            let member = |(name, cell): (&&str, &&str)| {
                let is_json = serde_json::from_str::<serde_json::Value>(cell).is_ok();
                let value = if is_json { (*cell).to_owned() } else { format!("\"{cell}\"") };
                format!("\"{}\":{value}", name.trim_start_matches('>'))
            };
            all.map(member).collect::<Vec<_>>().join(",")
        };
        flat.push(format!(
            r#"{{"client":{client},{},"start":{start},"end":{end}}}"#,
            members(&|_| true)
        ));
        let (input, output) =
            (members(&|name| !name.starts_with('>')), members(&|name| name.starts_with('>')));
        nested.push(format!(
            r#"{{"ClientId":{client},"Input":{{{input}}},"Call":{start},"Output":{{{output}}},"Return":{end}}}"#
        ));
    }
    let array = format!("[{}]", flat.join(",\n"));
    let wrapped = format!(r#"{{"operations": {array}}}"#);
    [csv, flat.join("\n"), array, wrapped, format!("[{}]", nested.join(","))]
}

#[test]
fn fields_that_carry_meaning_are_questioned_and_can_be_named() {
    // The table, options that must be offered and that make it readable, and its operations.
    let cases = [
        (
            "op key gave >took_back / put x red - / get x - red",
            "gave=value took_back=result",
            "put x red -> ok; get x -> red",
        ),
        ("op value >glimpse / write 7 - / read - 7", "glimpse=result", "write 7 -> ok; read -> 7"),
        ("op value >glimpse / write 7 - / read - 9", "glimpse=result", "write 7 -> ok; read -> 9"),
        (
            "op msg >result / enqueue hello - / dequeue - hello",
            "msg=value",
            "enqueue hello -> ok; dequeue -> hello",
        ),
        ("op stride >result / inc 5 - / read - 5", "stride=value", "inc 5 -> ok; read -> 5"),
        ("op >id / generate 4 / generate 5", "id=result", "generate -> 4; generate -> 5"),
        ("op value guard / write 1 - / cas 2 1", "guard=old", "write 1 -> ok; cas [1 2] -> ok"),
        ("op was becomes / cas 1 2", "was=old becomes=new", "cas [1 2] -> ok"),
        (
            "op drawer value >result / write a 1 - / write b 2 - / read a - 2",
            "drawer=key",
            "write a 1 -> ok; write b 2 -> ok; read a -> 2",
        ),
        (
            "op drawer value >result / write 7 1 - / write 8 2 - / read 7 - 1",
            "drawer=key",
            "write 7 1 -> ok; write 8 2 -> ok; read 7 -> 1",
        ),
        (
            "op path value >result / write a 1 - / read b - null",
            "path=key",
            "write a 1 -> ok; read b -> nil",
        ),
        (
            "op value >gave_up / write 1 false / write 2 true / write 3 false",
            "gave_up:true=info",
            "write 1 -> ok; write 2 -> info (gave_up: true); write 3 -> ok",
        ),
        (
            "op value >gave_up / write 1 - / write 2 true",
            "gave_up:true=info",
            "write 1 -> ok; write 2 -> info (gave_up: true)",
        ),
        (
            "op value >bounced / write 1 0 / write 2 1 / write 3 0",
            "bounced:true=fail",
            "write 1 -> ok; write 2 -> fail (bounced: 1); write 3 -> ok",
        ),
        (
            "op value >landed / write 1 Y / write 2 N / write 3 Y",
            "landed:false=fail",
            "write 1 -> ok; write 2 -> fail (landed: false); write 3 -> ok",
        ),
        (
            "op value >landed / write 1 true / write 2 false / write 3 true",
            "landed:false=info",
            "write 1 -> ok; write 2 -> info (landed: false); write 3 -> ok",
        ),
        (
            "op old value >won / write - 1 - / cas 5 6 false",
            "won:false=fail",
            "write 1 -> ok; cas [5 6] -> fail (mismatch)",
        ),
        (
            "op value >fate / write 1 ok / write 2 timeout",
            "fate=status",
            "write 1 -> ok; write 2 -> info (timeout)",
        ),
        (
            "op value >fate / write 1 acked / write 2 vanished",
            "fate:vanished=fail",
            "write 1 -> ok; write 2 -> fail (fate: vanished)",
        ),
        (
            "op value >http / write 1 200 / write 2 503",
            "http=status",
            "write 1 -> ok; write 2 -> info (503)",
        ),
        (
            "op value >rc / write 1 0 / write 2 14",
            "rc:14=info",
            "write 1 -> ok; write 2 -> info (rc: 14)",
        ),
        (
            "op value >oops / write 1 - / write 2 ECONNRESET",
            "oops=error",
            "write 1 -> ok; write 2 -> info (ECONNRESET)",
        ),
        (
            "op key value >why / write x 1 - / write x 2 elections",
            "why=error",
            "write x 1 -> ok; write x 2 -> info (elections)",
        ),
        ("op value >state / write 1 - / read - 9", "state=result", "write 1 -> ok; read -> 9"),
        (
            "op value >result >hit / read - 0 false / write 0 - - / read - 0 true",
            "hit=found",
            "read -> nil; write 0 -> ok; read -> 0",
        ),
        ("deed value / write 1 / write 2", "deed=f", "write 1 -> ok; write 2 -> ok"),
    ];
    for (table, fields, wanted) in cases {
        for text in notations(table) {
            let bare = |text: String| text.replace("Input.", "").replace("Output.", "");
            let message = bare(rejected(&text, ""));
            for field in fields.split(' ') {
                assert!(
                    message.contains(&format!("--field {field}")),
                    "{field}: {message}\n{text}"
                );
            }
            assert_eq!(bare(operations(&text, fields)), wanted, "{text}");
            let notices = with(&text, &named(fields)).unwrap().notices.join("; ");
            assert!(!notices.contains("not used"), "{notices}\n{text}");
        }
    }
}

#[test]
fn harmless_fields_are_only_named() {
    let extras = [
        ("request_id", "r1 r2 r3 r4"),
        ("ticket", "9f1 77c a03 b5e"),
        ("ticket", "1 2 3 4"),
        ("trace", "t1 t1 t2 t2"),
        ("seq", "1 1 2 2"),
        ("box", "db7 db7 db7 db7"),
        ("host", "a b a b"),
        ("latency_ms", "5 5 5 6"),
        ("jitter", "0.25 0.5 0.25 0.75"),
        ("retries", "0 1 0 0"),
        ("level", "INFO ERROR INFO WARN"),
        ("grade", "info debug info warn"),
        ("message", "wrote - finished finished"),
        ("tls", "true true true true"),
        ("timed_out", "false false false false"),
        ("verb", "PUT GET PUT GET"),
        ("http", "201 200 201 200"),
        ("spare", "- - - -"),
    ];
    for (name, cells) in extras {
        let cells: Vec<&str> = cells.split(' ').collect();
        // With and without keys, and with reads that found nothing.
        for (key, [first, second]) in [
            ("", [1, 2].map(|n| n.to_string())),
            (" x", ["1", "null"].map(String::from)),
            (" x", ["null"; 2].map(String::from)),
        ] {
            let rows = [
                "write 1 -".to_owned(),
                format!("read - {first}"),
                "write 2 -".to_owned(),
                format!("read - {second}"),
            ];
            let rows: Vec<String> =
                rows.iter().zip(&cells).map(|(row, cell)| format!("{row}{key} {cell}")).collect();
            let header = if key.is_empty() { "op value >result" } else { "op value >result key" };
            let texts = notations(&format!("{header} {name} / {}", rows.join(" / ")));
            for text in &texts[..if name == "spare" { 1 } else { 5 }] {
                if name == "ticket" && key.is_empty() {
                    // If it is the key, each read returns the value of another object.
                    assert!(rejected(text, "").contains("ticket=key"), "{text}");
                } else {
                    let notices = read(text).notices.join("; ").replace("Input.", "");
                    assert!(
                        notices.contains(&format!("are not used: {name};")),
                        "{notices}\n{text}"
                    );
                }
                let ignored = with(text, &named(&format!("{name}=ignore"))).unwrap();
                assert!(!ignored.notices.join("; ").contains("not used"), "{text}");
            }
        }
    }
}

#[test]
fn some_reads_may_have_their_result_in_another_field() {
    for text in notations("op value >result >other / write 7 - - / read - 7 - / read - - 7") {
        assert!(rejected(&text, "").contains("other=result"));
        let wanted = "write 7 -> ok; read -> 7; read -> 7";
        assert_eq!(operations(&text, "other=result result=result"), wanted);
    }
}

#[test]
fn a_field_that_reads_cross_freely_is_not_a_key() {
    let row = |n: usize| format!("write {n} - s{} / read - {n} s{}", n % 3, (n + 1 + n / 7) % 3);
    let rows: Vec<String> = (0..40).map(row).collect();
    for text in notations(&format!("op value >result via / {}", rows.join(" / "))) {
        assert_eq!(read(&text).history.len(), 80);
    }
}

#[test]
fn several_fields_make_one_key() {
    let table =
        "op shelf key value >result / write a x 1 - / write b x 2 - / read b x - 2 / read a x - 1";
    for text in notations(table) {
        assert!(rejected(&text, "").contains("shelf=key"));
        assert!(
            operations(&text, "shelf=key key=key")
                .starts_with("write [a x] 1 -> ok; write [b x] 2")
        );
        assert!(operations(&text, "shelf=ignore").starts_with("write x 1 -> ok; write x 2"));
    }
}

#[test]
fn clients_times_and_nodes_can_be_named() {
    let csv = "actor,deed,via,value,sent_ms,back_ms\nann,write,db-b,1,1,2\nbo,write,db-a,2,1,3\nann,read,db-a,2,4,5\n";
    let json = r#"{"actor":"ann","deed":"write","via":"db-b","value":1,"when":{"sent_ms":1,"back_ms":2}}
{"actor":"bo","deed":"write","via":"db-a","value":2,"when":{"sent_ms":1,"back_ms":3}}
{"actor":"ann","deed":"read","via":"db-a","value":2,"when":{"sent_ms":4,"back_ms":5}}"#;
    for text in [csv, json] {
        let mut fields = String::new();
        for field in ["sent_ms=start", "deed=f", "back_ms=end", "actor=process"] {
            let message = rejected(text, &fields);
            assert!(message.contains(field), "{field}: {message}");
            fields += &format!(" {field}");
        }
        let loaded = with(text, &named(&format!("{fields} via=node"))).unwrap();
        assert_eq!(shown(&loaded)[2], "p0 read -> 2 4000000-5000000");
        let nodes: Vec<u16> = loaded.history.ops().map(|op| op.node().unwrap().0).collect();
        assert_eq!(nodes, [2, 1, 1]);
        assert!(loaded.notices.contains(&"nodes are numbered: n1 is db-a, n2 is db-b".to_owned()));
    }
}

#[test]
fn nested_fields_are_named_by_their_path() {
    let text = r#"{"ClientId":0,"Input":{"Op":"put","Data":{"Text":"a"},"Tag":{"Span":1}},"Call":1,"Output":{},"Return":2}
{"ClientId":0,"Input":{"Op":"get"},"Call":3,"Output":{"Data":{"Text":"a"}},"Return":4}"#;
    let message = rejected(text, "");
    assert!(
        message.contains("--field Input.Data.Text=value or --field Input.Data=value"),
        "{message}"
    );
    for fields in [
        "Input.Data.Text=value Output.Data.Text=result",
        "text=value",
        "data.text=value Output.Data.Text=result",
    ] {
        assert_eq!(operations(text, fields), "put a -> ok; get -> a");
    }
    assert_eq!(operations(text, "Data=value"), "put {Text: a} -> ok; get -> {Text: a}");
    assert!(
        with(text, &named("text=value")).unwrap().notices[1].contains("not used: Input.Tag.Span;")
    );
    let own = r#"{"req":{"op":"write","value":1},"resp":{},"start":1,"end":2}
{"req":{"op":"read"},"resp":{"value":1},"start":3,"end":4}"#;
    assert_eq!(operations(own, "req=input resp=output"), "write 1 -> ok; read -> 1");
    let beside = r#"{"op":"write","request":{"key":"x","value":1},"response":{"status":200},"start":1,"end":2}
{"op":"read","request":{"key":"x"},"response":{"status":200,"value":1},"start":3,"end":4}"#;
    assert_eq!(operations(beside, ""), "write x 1 -> ok; read x -> 1");
    let bank = r#"{"Input":{"Op":"read"},"Output":{"a":5,"b":6},"Call":1,"Return":2}"#;
    assert!(rejected(bank, "").contains("--field Output=result"));
    assert_eq!(operations(bank, "Output=result"), "read -> {a: 5, b: 6}");
}

#[test]
fn objects_without_a_common_field_are_not_values() {
    let text = r#"{"op":"write","input":{"sent":1},"start":1,"end":2}
{"op":"read","input":{},"output":{"got":1},"start":3,"end":4}"#;
    assert!(rejected(text, "").contains("--field input.sent=value, and --field output.got=result"));
    assert!(rejected(text, "got=result").contains("--field input.sent=value"));
    assert_eq!(operations(text, "sent=value got=result"), "write 1 -> ok; read -> 1");
    assert!(operations(text, "input=value output=result").starts_with("write {sent: 1} -> ok"));
    assert!(operations(&text.replace("got", "sent"), "").ends_with("-> {sent: 1}"));
    let versioned =
        text.replace(r#"{"sent":1}"#, "1").replace(r#""got":1"#, r#""value":1,"version":2"#);
    assert!(operations(&versioned, "").ends_with("-> {value: 1, version: 2}"));
    let confirmed = "op,value,result,got,start,end\nwrite,1,OK,,1,2\nread,,OK,1,3,4\n";
    assert!(rejected(confirmed, "").contains("--field got=result"));
    assert_eq!(operations(confirmed, "got=result"), "write 1 -> ok; read -> 1");
}

#[test]
fn the_user_overrides_known_names() {
    let text = "client,op,value,result,seen,start,end\n0,write,1,ok,,1,2\n0,write,2,timeout,,3,4\n1,read,,ok,1,5,6\n";
    assert!(rejected(text, "").contains("--field result=status"));
    let wanted = "write 1 -> ok; write 2 -> info (timeout); read -> 1";
    assert_eq!(operations(text, "result=status seen=result"), wanted);
    let text = "op,old,value,swapped,start,end\ncas,5,6,false,1,2\nread,,1,,3,4\n";
    assert_eq!(operations(text, "swapped=result"), "cas [5 6] -> false; read -> 1");
    let text = "op,value,status,start,end\nwrite,1,409,1,2\nwrite,2,ACK,3,4\nwrite,3,400,5,6\n";
    let wanted = "write 1 -> info (status: 409); write 2 -> ok; write 3 -> fail (400)";
    assert_eq!(operations(text, "status:409=info status:ack=ok"), wanted);
}

#[test]
fn an_unknown_outcome_outweighs_a_refusal() {
    let text = "op,value,applied,error,late,start,end
write,1,false,,false,1,2
write,2,false,no answer,false,3,4
write,3,false,,true,5,6
write,4,false,,false,7,
write,5,true,,false,8,9
read,5,false,,false,10,11
";
    assert_eq!(
        operations(text, "applied:false=fail late=info"),
        "write 1 -> fail (applied: false); write 2 -> info (no answer); write 3 -> info (late: true); \
         write 4 -> info; write 5 -> ok; read -> 5"
    );
    let failed =
        "op,value,status,timed_out,start,end\nwrite,1,ok,false,1,2\nwrite,2,fail,true,3,4\n";
    assert!(rejected(failed, "").contains("--field timed_out:true=info"));
    assert!(operations(&failed.replace("fail", "timeout"), "").ends_with("info (timeout)"));
}

#[test]
fn mistakes_in_options_are_reported() {
    let [csv, .., nested] = notations("op value >received / write 1 - / read - 1");
    assert!(rejected(&csv, "recieved=result").contains("did you mean `received`?"));
    assert!(rejected(&nested, "recieved=result").contains("did you mean `Output.received`?"));
    assert!(rejected(&csv, "zzzzzzzzzzzz=key").contains("there are: client, op, value, received"));
    assert!(rejected(&csv, "received=result Received=key").contains("contradicts"));
    assert!(rejected(&csv, "received=index").contains("a role in events"));
    assert!(rejected(&csv, "value=result start=result").contains("the same role"));
}

#[test]
fn merged_files_are_surveyed_together() {
    let merge = |files: [&str; 2], fields| read_merged(files.map(str::as_bytes), &named(fields));
    let writer = "op,value,start,end\nwrite,1,1,2\n";
    let reader = "op,glimpse,start,end\nread,1,3,4\n";
    let error = merge([writer, reader], "").unwrap_err();
    assert_eq!((error.input, error.error.line), (1, 2));
    assert_eq!(shown(&merge([writer, reader], "glimpse=result").unwrap())[1], "p1 read -> 1 3-4");
    let flagged =
        |flag| format!("op,value,stuck,start,end\nwrite,1,{flag},1,2\nread,1,{flag},3,4\n");
    let error = merge([&flagged(false), &flagged(true)], "").unwrap_err();
    assert!(error.error.message.contains("stuck:true=info"), "{error}");
}

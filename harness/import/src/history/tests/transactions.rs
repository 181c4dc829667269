//! Transactions take little memory, whatever format they come from.

use danso_vocab::history::{MicroOpKind, ReadList};

use super::*;

#[test]
fn every_format_stores_transactions_in_columns() {
    let asked = r#"[["append",1,5],["r",1,null]]"#;
    let answered = r#"[["append",1,5],["r",1,[4,5],17]]"#;
    let event = |kind, value| {
        format!("{{\"process\":0,\"type\":\"{kind}\",\"f\":\"txn\",\"value\":{value}}}")
    };
    let (invoke, ok) = (event("invoke", asked), event("ok", answered));
    let escaped = ok.replace("append", "app\\u0065nd");
    let edn = |text: &str| {
        let text = text.replace("[\"", "[:").replace('"', "");
        text.replace("null", "nil").replace(',', " ")
    };
    let map =
        |kind, value: &str| format!("{{:process 0 :type :{kind} :f :txn :value {}}}", edn(value));
    let cell = |value: &str| value.replace('"', "\"\"");
    let texts = [
        format!("{invoke}\n{ok}\n"),
        format!("{invoke}\n{escaped}\n"),
        format!("[{invoke},\n{ok}]"),
        map("invoke", asked) + &map("ok", answered),
        format!("0\t:invoke\t:txn\t{}\n0\t:ok\t:txn\t{}\n", edn(asked), edn(answered)),
        format!(
            "{{\"process\":0,\"f\":\"txn\",\"value\":{asked},\"result\":{answered},\"start\":1,\"end\":2}}"
        ),
        format!(
            "process,f,value,result,start,end\n0,txn,\"{}\",\"{}\",1,2\n",
            cell(asked),
            cell(answered)
        ),
    ];
    for text in texts {
        let history = strict(&text).unwrap_or_else(|error| panic!("{text}\n{error}")).history;
        let want = "#0 p0 txn [[append 1 5] [r 1 nil]] -> [[append 1 5] [r 1 [4 5] 17]]";
        assert_eq!(shown(&history), [want], "{text}");
        assert_eq!(history.row(0).arg_micro_ops().unwrap().len(), 2, "{text}");
        let read = history.row(0).ret_micro_ops().unwrap().last().unwrap();
        assert_eq!(read.kind, MicroOpKind::ReadList(ReadList::Prefix(2)), "{text}");
        assert_eq!(read.version, Some(17), "{text}");
        assert_eq!(history.value(history.txn_key(read.key)).int(), Some(1));
        let elements = history.txn_list(read.key, ReadList::Prefix(2)).iter();
        let elements: Vec<_> = elements.map(|id| history.value(*id).int()).collect();
        assert_eq!(elements, [Some(4), Some(5)]);
    }
}

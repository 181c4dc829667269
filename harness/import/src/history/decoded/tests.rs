//! The same rows in every notation.

use danso_vocab::reading::Quota;

use super::*;

#[derive(Default)]
struct Sink(Vec<String>);

impl RowSink for Sink {
    fn uses_names(&self) -> bool {
        true
    }

    fn is_heading(&self, cell: &str) -> bool {
        cell == "step"
    }

    fn is_known_value(&self, cell: &str) -> bool {
        cell == "pay"
    }

    fn is_row(&self, object: &Value) -> bool {
        object.get("step").is_some()
    }

    fn add_row(&mut self, row: &Value, _: usize) -> Result<(), String> {
        let named = row.get("id").zip(row.get("step")).map(|(id, step)| format!("[{id} {step}]"));
        self.0.push(named.unwrap_or_else(|| row.to_string()).replace('"', ""));
        Ok(())
    }
}

fn read(text: &str) -> Result<(String, RowsEnd), ReadError> {
    let mut sink = Sink::default();
    let end = Decoded::open(text.as_bytes(), &Stop::new())?.read_rows(&mut sink)?;
    Ok((sink.0.concat(), end))
}

#[test]
fn rows_are_found_in_tables_and_json() {
    let (a, b) = (r#"{"id":1,"step":"ask"}"#, r#"{"id":2,"step":"pay"}"#);
    for text in [
        "Each step of today\n\nid;step\n1;ask\nID;Step\n2;pay",
        "1\task\n2\tpay\n",
        "1 ask\n2 pay\n",
        " 1 | ask\n 2 | pay\n",
        " id | step \n----+-----\n  1 | ask\n  2 | pay\n(2 rows)\n\n",
        "+---+\n| id | step |\n|:--|--|\n| 1 | ask |\n| 2 | pay |\n+---+\n2 rows in set (0.1 sec)\n",
        "+---+\n| 1 | ask |\n| 2 | pay |\n+---+\n",
        "┌─┬─┐\n│ id │ step │\n├─┼─┤\n│ 1 │ ask │\n│ 2 │ pay │\n└─┴─┘\n",
        "id  step\n--  ----\n1   ask\n2   pay\n",
        "[1,\"ask\"]\n[2,\"pay\"]",
        "[ [1,\"ask\"], [2,\"pay\"] ]",
        &format!("# today\n{a}\n// more\n{b}"),
        &format!(r#"{{"count":2,"data":{{"rows":[{a},{b}]}},"next":null}}"#),
        &format!(r#"{{"rows":[{a}]}} {{"rows":[{b}]}}"#),
    ] {
        let (rows, end) = read(text).unwrap();
        assert_eq!((rows.as_str(), end.torn), ("[1 ask][2 pay]", None), "{text}");
    }
    assert_eq!(read("who,what\n2,pay\n").unwrap().0, "{what: pay, who: 2}");
    assert_eq!(read("s,ask\ns,pay\n").unwrap().0, "[s ask][s pay]");
    for (text, is_document) in [(format!("[{a}]"), true), (a.to_owned(), false)] {
        assert_eq!(read(&text).unwrap().1.is_document, is_document);
    }
    for cut in [format!("{{\"rows\":[{a},\n{{\"i"), format!("{a}\n{{\"i"), format!("[{a},\n")] {
        assert_eq!(read(&cut).unwrap().1.torn, Some(2), "{cut}");
    }
    assert_eq!(read(&format!("{a}\n{{\"id\":1,\n{b}")).unwrap_err().line, 3);
    let large = format!("{{\"step\":[{}1]}}", "{},".repeat(Quota::MAX_VALUES / Quota::MAP_WEIGHT));
    assert!(read(&large).unwrap_err().message.contains("more than"));
}

#[test]
fn line_numbers_do_not_become_part_of_a_cell() {
    for text in [
        "   1\tid,step\n   2\t1,ask\n   3\t2,pay\n",
        "   1\tToday\n   2\t\n   3\t id | step\n   4\t  1 | ask\n",
        "1  a,ask\n2  b,pay\n",
        "3:id\tstep\n7:1\task\n",
        "1\t{\"id\":1,\"step\":\"ask\"}\n2\t{\"id\":2,\"step\":\"pay\"}\n",
    ] {
        assert!(read(text).unwrap_err().message.contains("remove the line numbers"), "{text}");
    }
    read("09:00:01,ask\n09:00:02,pay\n").unwrap();
}

#[test]
fn single_lines_are_split() {
    for (line, cells) in [
        ("\"s\",\"a, b\",c", ["s", "a, b", "c"]),
        ("s 2026-03-02 09:00:01 -1200", ["s", "2026-03-02 09:00:01", "-1200"]),
        ("s 2026-03-02 09:00:01 +0100 CET", ["s", "2026-03-02 09:00:01 +0100", "CET"]),
    ] {
        assert_eq!(split_row(line), cells.map(Value::from));
    }
}

//! Long histories, whose lines are parsed on a second thread.

use super::*;

/// The lines of 300 operations, one after the other. `change` may replace a line, counted from 1.
fn long(change: impl Fn(usize, String) -> String) -> String {
    let line = |number: usize| {
        let (op, process) = ((number - 1) / 2, (number - 1) / 2 % 3);
        let (f, value) = if op % 2 == 0 { ("write", op) } else { ("read", op - 1) };
        let invoked = number % 2 == 1;
        let kind = if invoked { "invoke" } else { "ok" };
        let value = if invoked == (f == "write") { value.to_string() } else { "null".to_owned() };
        let line = format!(
            r#"{{"index":{number},"time":{},"process":{process},"type":"{kind}","f":"{f}","key":"k{}","value":{value}}}"#,
            number * 1_000,
            op / 2 % 5
        );
        change(number, line) + "\n"
    };
    (1..=600).map(line).collect()
}

#[test]
fn lines_in_any_notation_are_read_in_order() {
    let odd = |number, line: String| match number % 50 {
        7 => line.replace("\"f\":\"", "\"f\":\"\\u003a"),
        12 => format!("\n  {line}\r"),
        23 => line.replace("\"value\":", "\"more\":{\"a\":[1.5]},\"value\":"),
        31 => line.replace("\"time\"", "\"Time\""),
        _ => line,
    };
    let (plain, odd) = (strict(&long(|_, line| line)).unwrap(), strict(&long(odd)).unwrap());
    assert_eq!(plain.history.len(), 300);
    assert_eq!(plain.history.row(299).to_string(), "#599 p2 read k4 -> 298");
    assert_eq!(seen(&odd.history), seen(&plain.history));
}

#[test]
fn the_first_error_is_reported_with_its_line() {
    let wrong = |number, line: String| match number {
        401 => line.replace("invoke", "begin"),
        402.. => line.replace("index", "in\"dex"),
        _ => line,
    };
    let error = strict(&long(wrong)).unwrap_err();
    assert_eq!((error.line, error.message.contains("unknown type `begin`")), (401, true));
    let cut = long(|_, line| line);
    let error = strict(&cut[..cut.len() - 20]).unwrap_err();
    assert_eq!(error.line, 600);
    let options = Options { tail: Tail::Torn, ..Options::default() };
    let torn = read(&cut.as_bytes()[..cut.len() - 20], &options).unwrap();
    assert_eq!((torn.history.len(), torn.history.row(299).res_index()), (300, None));
}

#[test]
fn text_that_is_not_utf8_is_an_error_in_its_line() {
    let text = long(|_, line| line);
    let mut bytes = text.into_bytes();
    let at = bytes.iter().enumerate().filter(|(_, b)| **b == b'\n').nth(449).unwrap().0;
    bytes[at + 3] = 0xff;
    let error = read(bytes.as_slice(), &Options::default()).unwrap_err();
    assert_eq!(error.line, 451);
}

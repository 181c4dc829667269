use super::*;

fn read(steps: &str, response: &str) -> Result<Value, ReadError> {
    let values = |name: &str| match name {
        "old" => Ok(3.into()),
        "absent" => Ok(Value::Nil),
        "addr:8300" => Ok("10.0.0.1:8300".into()),
        "id" => Ok("17".into()),
        _ => Err(format!("no {name}")),
    };
    parse(steps).unwrap().read(response.into(), &values)
}

fn parse(steps: &str) -> Result<Pipeline, String> {
    let known = |name: &str| if name == "kye" { Err("no kye".to_owned()) } else { Ok(()) };
    Pipeline::parse(steps, &|text| Template::new(text, &known))
}

fn mismatch(values: &str) -> Result<Value, ReadError> {
    Err(ReadError::Mismatch(format!("mismatch: {values}").into()))
}

fn bad_response(steps: &str, response: &str) -> String {
    match read(steps, response) {
        Err(ReadError::BadResponse(why)) => why,
        other => panic!("{steps} on {response}: {other:?}"),
    }
}

#[test]
fn a_pointer_may_contain_names() {
    assert_eq!(read("json | at /{id}/v{old}", r#"{"17": {"v3": 5}}"#), Ok(5.into()));
    assert_eq!(read("json | require /{id} 5 | at /18", r#"{"17": 5}"#), Ok(Value::Nil));
    assert_eq!(parse("at /{kye}").unwrap_err(), "no kye");
}

#[test]
fn steps_lead_to_a_result() {
    assert_eq!(read("int", " 3\n"), Ok(3.into()));
    assert_eq!(read("nil", "whatever"), Ok(Value::Nil));
    let etcd = "json | at /kvs/0/value | base64 | int";
    assert_eq!(read(etcd, r#"{"kvs":[{"value":"NDI="}]}"#), Ok(42.into()));
    assert_eq!(read(etcd, r#"{"header":{}}"#), Ok(Value::Nil));
    let cas = "json | at /succeeded | expect true | nil";
    assert_eq!(read(cas, r#"{"succeeded":true}"#), Ok(Value::Nil));
    assert_eq!(read(cas, "{}"), mismatch("expected true, got nil"));
    let got = "json | require /succeeded true | at /header/revision | int";
    let response = r#"{"header":{"revision":"7"},"succeeded":true}"#;
    assert_eq!(read(got, response), Ok(7.into()));
    let response = r#"{"header":{"revision":"7"}}"#;
    assert_eq!(read(got, response), mismatch("expected true, got nil"));
    assert_eq!(read("split ,", "1,2,x"), Ok(vec![1.into(), 2.into(), Value::from("x")].into()));
    assert_eq!(read("split , | each int", "1,2"), Ok(vec![1, 2].into()));
    assert!(matches!(read("split , | each int", "1,x"), Err(ReadError::BadResponse(_))));
    assert_eq!(read("int | at-least 2", "2"), Ok(2.into()));
    assert_eq!(read("int | at-least 2", "1"), mismatch("expected at least 2, got 1"));
    assert!(matches!(read("at-least 2", "2"), Err(ReadError::BadResponse(_))));
    assert!(matches!(read("each int", "1"), Err(ReadError::BadResponse(_))));
    assert_eq!(read("json | at /n | or 0", "{}"), Ok(0.into()));
    assert!(matches!(read("int", "NaN"), Err(ReadError::BadResponse(_))));
    assert!(matches!(read("json", "{"), Err(ReadError::BadResponse(_))));
}

#[test]
fn unknown_steps_are_answered_with_known_ones() {
    assert!(parse("jsn").unwrap_err().contains("did you mean `json`?"));
    assert!(parse("reverse").unwrap_err().contains("json (parse it)"));
    assert!(parse("at kvs").unwrap_err().contains("slash"));
    assert!(parse("int 3").is_err());
}

#[test]
fn names_in_operands_are_filled_in() {
    assert_eq!(read("int | expect {old}", "3"), Ok(3.into()));
    assert_eq!(read("int | expect {old} | nil", "4"), mismatch("expected 3, got 4"));
    assert_eq!(read("json | expect {absent}", "4"), mismatch("expected nil, got 4"));
    assert_eq!(read("expect {old|base64} | nil", "Mw=="), Ok(Value::Nil));
    assert_eq!(read("expect v{old}", "v3"), Ok("v3".into()));
    assert_eq!(read("expect {id}", "17"), Ok("17".into()));
    assert_eq!(read("json | expect [{old},4] | nil", "[3, 4]"), Ok(Value::Nil));
    assert_eq!(read(r#"json | expect {"a":1} | nil"#, r#"{"a": 1}"#), Ok(Value::Nil));
    assert_eq!(read("json | expect {addr:8300} | nil", "\"10.0.0.1:8300\""), Ok(Value::Nil));
    assert_eq!(read("json | require /v {old} | at /w", r#"{"v":3,"w":5}"#), Ok(5.into()));
    assert_eq!(read("int | at-least {old}", "2"), mismatch("expected at least 3, got 2"));
    assert_eq!(read("json | or {old}", "null"), Ok(3.into()));
    assert_eq!(parse("expect {kye}").unwrap_err(), "no kye");
    // The request was sent, so it is not known that nothing happened.
    assert_eq!(bad_response("expect {unsaved}", "1"), "no unsaved");
}

#[test]
fn a_value_of_another_type_is_a_bad_response() {
    let why = bad_response("expect true | nil", "true");
    assert!(why.contains("true, a boolean") && why.contains("\"true\", a text"), "{why}");
    assert!(why.contains("put `bool` before"), "{why}");
    assert!(bad_response("expect {old}", "3").contains("put `int` before"));
    assert!(bad_response("json | expect OK", "1").contains("put `text` before"));
    bad_response("json | require /done true", r#"{"done":"true"}"#);
    bad_response("json | expect [1,2]", r#"["1","2"]"#);
    bad_response("json | each expect 1", r#"["1"]"#);
    assert_eq!(read("json | expect [1,2]", "[1,null]"), mismatch("expected [1,2], got [1,null]"));
}

#[test]
fn text_that_differs_only_in_white_space_at_its_ends_is_a_bad_response() {
    assert!(bad_response("expect OK", "OK\n").contains("white space"));
    assert_eq!(read(r#"expect "OK\n" | nil"#, "OK\n"), Ok(Value::Nil));
    assert_eq!(read("expect OK", "NO\n"), mismatch(r#"expected "OK", got "NO\n""#));
}

#[test]
fn fractions_are_read() {
    assert_eq!(read("json | at /id", r#"{"id": 7, "price": 9.99, "big": 1e400}"#), Ok(7.into()));
    assert_eq!(read("json | at /p", r#"{"p": 1.50}"#), read("json | at /p", r#"{"p": 1.5}"#));
    assert_eq!(read("json | at /p | expect 1.50 | nil", r#"{"p": 1.5}"#), Ok(Value::Nil));
    assert_eq!(read("expect 3.10 | nil", "3.10"), Ok(Value::Nil));
    assert_eq!(read("split ,", "3.10,12e3"), Ok(["3.10", "12e3"].into()));
    bad_response("json | at /p | int", r#"{"p": 1.5}"#);
}

#[test]
fn the_depth_of_steps_is_limited() {
    assert!(parse(&("each ".repeat(MAX_DEPTH) + "int")).is_ok());
    assert!(parse(&("each ".repeat(200_000) + "int")).unwrap_err().contains("in a row"));
}

#[test]
fn a_reply_with_an_error_in_place_of_the_selected_part_is_no_result() {
    for steps in ["json | at /data/x", "json | at /data/x | expect 1", "json | require /data/x 1"] {
        for reply in
            [r#"{"error": "timeout"}"#, r#"{"data": {"x": null}, "errors": [{"code": 7}]}"#]
        {
            let outcome = read(steps, reply).unwrap_err().outcome();
            assert!(
                matches!(&outcome, Outcome::Info(why) if why.starts_with("error-reply: ")),
                "{outcome:?}"
            );
        }
    }
    for reply in ["{}", r#"{"error": null}"#, r#"{"error": "", "errors": []}"#] {
        assert_eq!(read("json | at /data", reply), Ok(Value::Nil));
    }
    assert_eq!(read("json | at /data", r#"{"data": 1, "errors": ["slow"]}"#), Ok(1.into()));
    assert_eq!(read("nil", r#"{"error": "not found"}"#), Ok(Value::Nil));
}

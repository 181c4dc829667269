use super::super::fake::Handle;
use super::*;

fn op(text: &str) -> Result<SqlOp, ConfigError> {
    let table: SqlOpConfig = serde_json::from_str(text).unwrap();
    SqlOp::new::<Handle<true>>(&table)
}

#[test]
fn names_become_parameters() {
    let op = op(r#"{"send":"UPDATE t SET v={new|json} WHERE k={key} AND v={old}","ok":"nil"}"#);
    let op = op.unwrap();
    assert!(!op.transaction);
    assert_eq!(op.steps[0].sql, "UPDATE t SET v=$1 WHERE k=$2 AND v=$3");
    let call = Call::new("cas", Value::from([Value::Int(1), "x".into()])).on("'; DROP");
    let args = op.steps[0].args(&call, Process(1), &BTreeMap::new()).unwrap();
    assert_eq!(args, ["\"x\"".into(), "'; DROP".into(), Value::Int(1)]);
    let write = Call::new("write", 3).on("k");
    assert!(op.steps[0].args(&write, Process(1), &BTreeMap::new()).is_err());
}

#[test]
fn steps_name_what_was_saved_before() {
    let two = |second: &str| {
        op(&format!(
            r#"{{"steps":[{{"send":"SELECT 1","save":{{"a":"int"}}}},{{"send":"{second}"}}],"ok":"nil"}}"#
        ))
    };
    let saved = BTreeMap::from([("a".to_owned(), Value::Int(7))]);
    let good = two("UPDATE t SET v={a}+{value}").unwrap();
    assert!(good.transaction);
    let args = good.steps[1].args(&Call::new("f", 2), Process(1), &saved).unwrap();
    assert_eq!(args, [7.into(), 2.into()]);
    let wrong = two("UPDATE t SET v={b}").unwrap_err();
    assert_eq!(wrong.at, ["steps", "1", "send"]);
}

#[test]
fn mistakes_are_refused() {
    for (text, why) in [
        (r#"{"send":"COMMIT","ok":"nil"}"#, "danso begins"),
        (r#"{"send":["begin;","SELECT 1"],"ok":"nil"}"#, "danso begins"),
        (r#"{"send":[],"ok":"nil"}"#, "no statement"),
        (r#"{"ok":"nil"}"#, "no statement"),
        (r#"{"send":"SELECT 1","ok":"affcted"}"#, "rows, map or affected"),
        (r#"{"send":"SELECT 1","steps":[{"send":"SELECT 1"}],"ok":"nil"}"#, "remove one"),
    ] {
        let wrong = op(text).unwrap_err();
        assert!(wrong.why.contains(why), "{text}: {wrong}");
    }
}

#[test]
fn answers_are_taken_apart() {
    let answer = SqlResponse {
        columns: vec!["k".into(), "v".into()],
        rows: vec![vec![0.into(), "7".into()], vec![1.into(), Value::Nil]],
        affected: 2,
    };
    let (call, saved) = (Call::new("cas", [2, 3]), BTreeMap::from([("a".to_owned(), 0.into())]));
    let from = |answer: &SqlResponse, text: &str| {
        let take = ResultReader::new(text, &saved.keys().cloned().collect()).unwrap();
        take.read(answer, &values(&call, Process(1), &saved))
    };
    let taken = |text: &str| from(&answer, text);
    assert_eq!(taken("affected | expect {old} | nil"), Ok(Value::Nil));
    assert_eq!(taken("expect {a} | nil"), Ok(Value::Nil));
    assert_eq!(taken("int"), Ok(0.into()));
    assert_eq!(taken("value"), Ok(0.into()));
    assert_eq!(taken("affected | expect 2 | nil"), Ok(Value::Nil));
    assert_eq!(
        taken("affected | expect 1"),
        Err(ReadError::Mismatch("mismatch: expected 1, got 2".into()))
    );
    assert_eq!(taken("map"), Ok(Value::from_entries([("0", "7".into()), ("1", Value::Nil)])));
    let rows: Value = vec![vec![0.into(), Value::from("7")], vec![1.into(), Value::Nil]].into();
    assert_eq!(taken("rows"), Ok(rows));
    let record = |k: i64, v: Value| Value::from_entries([("k", k.into()), ("v", v)]);
    assert_eq!(taken("records"), Ok(vec![record(0, "7".into()), record(1, Value::Nil)].into()));
    assert_eq!(from(&SqlResponse::default(), "records"), Ok(Value::List(Vec::new())));
    let twice = SqlResponse { columns: vec!["k".into(); 2], ..answer.clone() };
    assert!(matches!(from(&twice, "records"), Err(ReadError::BadResponse(_))));
    let one = SqlResponse { rows: vec![vec![3.into()], vec![4.into()]], ..SqlResponse::default() };
    assert_eq!(from(&one, "rows"), Ok(vec![3, 4].into()));
    assert!(matches!(from(&one, "map"), Err(ReadError::BadResponse(_))));
    assert_eq!(from(&SqlResponse::default(), "or 5"), Ok(5.into()));
}

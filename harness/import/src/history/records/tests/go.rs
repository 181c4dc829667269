//! Porcupine's operations as `json.Marshal` writes them: with every field of their structs.

use super::*;
use crate::history::Format;

/// Operations, one after the other. Each is the fields of its input, `|`, and those of its output.
fn marshal(operations: &[&str]) -> String {
    let each = operations.iter().enumerate().map(|(at, operation)| {
        let (input, output) = operation.split_once('|').unwrap();
        let object = |fields: &str| {
            let members = fields.split_whitespace().map(|field| {
                let (name, value) = field.split_once('=').unwrap();
                let is_json = serde_json::from_str::<serde_json::Value>(value).is_ok();
                if is_json {
                    format!("\"{name}\":{value}")
                } else {
                    format!("\"{name}\":\"{value}\"")
                }
            });
            members.collect::<Vec<_>>().join(",")
        };
        let (input, output, call) = (object(input), object(output), 10 * at + 1);
        let times = format!(r#""Call":{call},"Return":{}"#, call + 5);
        format!(
            r#"{{"ClientId":0,"Input":{{{input}}},"Output":{{{output}}},{times},"Metadata":null}}"#
        )
    });
    format!("[{}]", each.collect::<Vec<_>>().join(","))
}

#[test]
fn zero_values_are_not_arguments() {
    let cases: [(&[&str], &str); 9] = [
        (&["Op=put Value=a|", "Op=get Value=|Value=a"], "put a -> ok; get -> a"),
        (&["Op=put Value=7|", "Op=get Value=0|Value=7"], "put 7 -> ok; get -> 7"),
        (&["Op=put Value=true|", "Op=get Value=false|Value=true"], "put true -> ok; get -> true"),
        (
            &["Op=put Value=0|", "Op=get Value=null|Value=0 Err=null Status="],
            "put 0 -> ok; get -> 0",
        ),
        (
            &["Op=put Value=a Old= New=|", "Op=cas Value= Old=a New=b|"],
            "put a -> ok; cas [a b] -> ok",
        ),
        (
            &["Op=put Value=1 Old=0 New=0|", "Op=cas Value=0 Old=1 New=0|"],
            "put 1 -> ok; cas [1 0] -> ok",
        ),
        (
            &["Op=enqueue Value=4|", "Op=dequeue Value=0|Value=4", "Op=dequeue Value=0|Value=0"],
            "enqueue 4 -> ok; dequeue -> 4; dequeue -> nil",
        ),
        (&["Op=enqueue Value=0|", "Op=dequeue Value=0|Value=0"], "enqueue 0 -> ok; dequeue -> 0"),
        (
            &["Op=get Value=|Value=a Result=false", "Op=cas Old=b New=c|Value= Result=false"],
            "get -> a; cas [b c] -> false",
        ),
    ];
    for (ops, wanted) in cases {
        assert_eq!(operations(&marshal(ops), ""), wanted);
    }
    assert!(
        rejected(&marshal(&["Op=get Value=b|Value=a"]), "").contains("both a value and a result")
    );
    let flat = r#"{"Client":0,"Op":"get","Value":"","Result":"a","Error":"","Start":1,"End":2}"#;
    assert_eq!(operations(flat, ""), "get -> a");
}

#[test]
fn a_missing_key_reads_as_zero_unless_something_else_marks_it() {
    let begins_with_zero = |ops: &[&str]| read(&marshal(ops)).format == Format::Kv;
    for zero in ["", "0", "false"] {
        assert!(begins_with_zero(&[&format!("Op=get|Value={zero}")]));
        assert!(begins_with_zero(&[&format!("Op=cas Old={zero} New=1|")]));
        assert!(!begins_with_zero(&[&format!("Op=get|Value={zero} Found=true")]));
        assert!(!begins_with_zero(&["Op=get|Value=null", &format!("Op=get|Value={zero}")]));
    }
    assert_ne!(read(r#"{"op":"read","result":0,"start":1,"end":2}"#).format, Format::Kv);
    let flagged =
        ["Op=get|Value= Found=false", "Op=cas Old= New=a|Found=false", "Op=get|Value=a Found=true"];
    assert_eq!(operations(&marshal(&flagged), ""), "get -> nil; cas [nil a] -> ok; get -> a");
    assert_eq!(operations(&marshal(&["Op=get|Value= Err=ErrNoKey"]), ""), "get -> nil");
    assert!(
        rejected(&marshal(&["Op=get|Value=a Exists=false"]), "")
            .contains("found nothing, but returned `a`")
    );
}

#[test]
fn ok_means_what_the_whole_file_shows() {
    let cases: [(&[&str], &str); 6] = [
        // Whether there was a response.
        (
            &["Op=put Value=a|Ok=true", "Op=put Value=b|Ok=false", "Op=get|Value= Ok=false"],
            "put a -> ok; put b -> info (false); get -> info (false)",
        ),
        // Whether the key was found.
        (
            &[
                "Op=put Value=a|Ok=false Err=",
                "Op=get|Value=a Ok=true Err=",
                "Op=get|Value= Ok=false Err=",
            ],
            "put a -> ok; get -> a; get -> nil",
        ),
        // Whether the value was swapped.
        (
            &["Op=put Value=a|Ok=false", "Op=cas Old=b New=c|Ok=false", "Op=get|Value=a Ok=false"],
            "put a -> ok; cas [b c] -> fail (mismatch); get -> a",
        ),
        // The same with `omitempty`.
        (
            &["Op=put Value=a|", "Op=cas Old=b New=c|", "Op=cas Old=a New=c|Ok=true"],
            "put a -> ok; cas [b c] -> info (false); cas [a c] -> ok",
        ),
        (
            &["Op=put Value=a|Ok=false Err={}", "Op=put Value=b|Ok=true Err=null"],
            "put a -> info ({}); put b -> ok",
        ),
        (&["Op=get|Value= Ok=false", "Op=put Value=a|Ok=true"], "get -> info (false); put a -> ok"),
    ];
    for (ops, wanted) in cases {
        assert_eq!(operations(&marshal(ops), ""), wanted);
    }
    let lost = marshal(&["Op=put Value=a|Ok=true", "Op=get|Value= Ok=false"]);
    assert!(rejected(&lost, "").contains("--field Output.Ok=found"));
    assert_eq!(operations(&lost, "Ok=found"), "put a -> ok; get -> nil");
    assert_eq!(operations(&lost, "Ok=ok"), "put a -> ok; get -> info (Output.Ok: false)");
    let swapped = marshal(&[
        "Op=put Value=a|Swapped=false",
        "Op=cas Old=b New=c|Swapped=false",
        "Op=get|Value=a Swapped=false",
    ]);
    assert!(rejected(&swapped, "").contains("--field Output.Swapped:false=fail"));
    assert_eq!(
        operations(&swapped, "Swapped:false=fail"),
        "put a -> ok; cas [b c] -> fail (mismatch); get -> a"
    );
}

//! Random values for property tests. The tests of `danso-import` include this file too.

use proptest::prelude::*;

use super::Value;

/// Any value, not very deep, or a transaction.
pub(crate) fn values() -> impl Strategy<Value = Value> {
    prop_oneof![4 => others(), 1 => transactions()]
}

fn others() -> impl Strategy<Value = Value> {
    let leaf = prop_oneof![
        Just(Value::Nil),
        any::<bool>().prop_map(Value::Bool),
        (-3i64..9).prop_map(Value::Int),
        any::<i64>().prop_map(Value::Int),
        "\\PC{0,4}".prop_map(Value::Str),
        "[a-z\"\\\\\n\t ]{0,4}".prop_map(Value::Str),
    ];
    leaf.prop_recursive(3, 12, 4, |inner| {
        prop_oneof![
            proptest::collection::vec(inner.clone(), 0..4).prop_map(Value::List),
            proptest::collection::btree_map("[a-z]{1,2}", inner, 0..3).prop_map(Value::Map),
        ]
    })
}

/// Lists of which many begin with each other, and some contradict each other.
fn lists() -> impl Strategy<Value = Value> {
    let element = prop_oneof![
        8 => (0i64..2).prop_map(Value::Int),
        1 => "[a-b]".prop_map(Value::Str),
        1 => Just(Value::Nil),
        1 => Just(Value::Int(-1)),
        1 => Just(Value::from([1, 2])),
    ];
    prop_oneof![
        4 => (0i64..9).prop_map(|length| Value::from((0..length).collect::<Vec<_>>())),
        2 => proptest::collection::vec(element, 0..5).prop_map(Value::List),
    ]
}

/// Transactions, and values that differ from one in some part.
pub(crate) fn transactions() -> impl Strategy<Value = Value> {
    let word = prop_oneof![
        12 => proptest::sample::select(vec!["append", "w", "write", "r", "r", "r", "read"]),
        1 => proptest::sample::select(vec!["", "a\"ppend", "poll"]),
    ];
    let key = prop_oneof![
        6 => (0i64..3).prop_map(Value::Int),
        1 => Just(Value::from("x")),
        1 => Just(Value::Nil),
        1 => lists(),
    ];
    let value = prop_oneof![
        3 => lists(),
        2 => (-1i64..3).prop_map(Value::Int),
        1 => Just(Value::Nil),
        1 => Just(Value::from_entries([("a", 1.into())])),
        1 => Just(Value::from("1")),
    ];
    let version = prop_oneof![
        6 => Just(Vec::new()),
        2 => (0i64..3).prop_map(|version| vec![Value::Int(version)]),
        1 => Just(vec![Value::Int(i64::MIN)]),
        1 => Just(vec![Value::Nil]),
        1 => Just(vec![Value::Int(1), Value::Int(2)]),
    ];
    let part = (word, key, value, version).prop_map(|(word, key, value, version)| {
        Value::List([word.into(), key, value].into_iter().chain(version).collect())
    });
    let part = prop_oneof![
        20 => part,
        1 => Just(Value::from(["r", "x"])),
        1 => Just(Value::from(["read", "x"])),
        1 => Just(Value::from(["w", "x"])),
        1 => Just(Value::List(Vec::new())),
        1 => Just(Value::Int(1)),
    ];
    proptest::collection::vec(part, 0..4).prop_map(Value::List)
}

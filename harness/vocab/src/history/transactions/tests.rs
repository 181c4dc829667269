use proptest::prelude::*;
use rustc_hash::FxHashSet;

use super::*;
use crate::history::token::Datum;
use crate::history::values::Values;
use crate::strategies::transactions;

/// The definition: whether a value is stored as a transaction.
fn is_transaction(value: &Value) -> bool {
    let part = |part: &Value| {
        if let Some([Value::Str(word), _]) = part.list() {
            return word == "r" || word == "read";
        }
        let Some([Value::Str(word), _, _, version @ ..]) = part.list() else { return false };
        let known = ["append", "w", "write", "r", "read"].contains(&word.as_str());
        let numbered = matches!(version, [Value::Int(version)] if *version != i64::MIN);
        known && (version.is_empty() || numbered)
    };
    value.list().is_some_and(|parts| parts.iter().all(part))
}

/// A value from its micro-operations.
fn rebuilt(values: &Values, mops: MicroOps<'_>) -> Vec<(Value, Value, Option<i64>)> {
    let value = |id| values.get(id).into_owned();
    let each = |mop: MicroOp| {
        let read = match mop.kind {
            MicroOpKind::Append(id) | MicroOpKind::Write(id) | MicroOpKind::Read(id) => value(id),
            MicroOpKind::ReadNil => Value::Nil,
            MicroOpKind::ReadList(list) => {
                let ids = values.transactions().list(mop.key, list);
                Value::List(ids.iter().map(|id| value(*id)).collect())
            }
        };
        (value(values.transactions().key(mop.key)), read, mop.version)
    };
    mops.map(each).collect()
}

/// The tokens of a value whose lists of integers are text.
fn as_text(value: &Value, out: &mut Vec<Token<'static>>) {
    let list = value.list().unwrap_or_default();
    let plain = |value: &Value| value.int().is_some_and(|int| int >= 0);
    if list.len() > 2 && list.iter().all(plain) {
        let text = value.to_string().replace(['[', ']'], "").leak();
        out.push(Token::Ints { text, len: list.len() as u32 });
    } else if value.list().is_some() {
        let at = out.len();
        out.push(Token::Nil);
        list.iter().for_each(|value| as_text(value, out));
        let span = (out.len() - at - 1) as u32;
        out[at] = Token::List { len: list.len() as u32, span };
    } else {
        out.push(match value {
            Value::Str(text) => Token::Str(text.clone().leak()),
            other => Token::Owned(other.clone()),
        });
    }
}

/// The tokens of a value with its parts as they are after reading a set or text with escapes.
fn owned(value: &Value) -> Vec<Token<'_>> {
    let Value::List(list) = value else { return vec![Token::Owned(value.clone())] };
    let parts = list.iter().map(|part| Token::Owned(part.clone()));
    let head = Token::List { len: list.len() as u32, span: list.len() as u32 };
    [head].into_iter().chain(parts).collect()
}

proptest! {
    #[test]
    fn transactions_are_the_values_they_were(
        things in proptest::collection::vec((transactions(), 0u8..6), 0..30),
    ) {
        let mut values = Values::default();
        let mut ids = Vec::new();
        for (thing, how) in &things {
            let mut tokens = Vec::new();
            crate::history::token::flatten(thing, &mut tokens);
            ids.push(match how {
                0 => values.intern(Datum::Given(thing.clone())),
                1 => values.intern(Datum::Lent(Tokens(&[Token::Owned(thing.clone())]))),
                2 => values.intern(Datum::Lent(Tokens(&owned(thing)))),
                3 => values.intern(Datum::Lent(Tokens(&tokens))),
                _ => {
                    let mut tokens = Vec::new();
                    as_text(thing, &mut tokens);
                    values.intern(Datum::Lent(Tokens(&tokens)))
                }
            }.unwrap());
        }
        values.shrink();
        for (i, (thing, _)) in things.iter().enumerate() {
            prop_assert!(*values.get(ids[i]) == *thing, "{}", thing);
            prop_assert!(values.is(ids[i], &Datum::Given(thing.clone())));
            prop_assert_eq!(values.find(thing), Some(values.unique(ids[i])));
            let mops = values.micro_ops(ids[i]);
            prop_assert_eq!(mops.is_some(), is_transaction(thing), "{}", thing);
            if let Some(mops) = mops {
                let want = thing.list().unwrap().iter().map(|part| {
                    let part = part.list().unwrap();
                    (part[1].clone(), part.get(2).cloned().unwrap_or_default(), part.get(3).and_then(Value::int))
                });
                prop_assert_eq!(rebuilt(&values, mops), want.collect::<Vec<_>>());
            }
            for (j, (other, _)) in things.iter().enumerate() {
                prop_assert_eq!(values.unique(ids[i]) == values.unique(ids[j]), thing == other);
            }
        }
        let known: FxHashSet<&Value> = things.iter().map(|(thing, _)| thing).collect();
        for (thing, _) in &things {
            // One more micro-operation makes another value.
            let more = [Value::List(vec!["w".into(), "other".into(), 1.into()])];
            let longer = Value::List(thing.list().unwrap().iter().cloned().chain(more).collect());
            prop_assert_eq!(values.find(&longer).is_some(), known.contains(&longer));
        }
    }
}

#[test]
fn lists_take_the_memory_of_the_longest() {
    let read =
        |list: Vec<i64>| Value::List(vec![Value::List(vec!["r".into(), 1.into(), list.into()])]);
    let bytes = |lists: &dyn Fn(i64) -> Vec<i64>| {
        let mut values = Values::default();
        for nth in 0..1000 {
            values.intern(Datum::Given(read(lists(nth)))).unwrap();
        }
        values.shrink();
        values.bytes()
    };
    let growing = bytes(&|nth| (0..nth).collect());
    assert!(growing < 30_000, "{growing}");
    // One list that contradicts all others does not change that.
    let contradicted = bytes(&|nth| if nth == 1 { vec![7] } else { (0..nth).collect() });
    assert!(contradicted < 100_000, "{contradicted}");
}

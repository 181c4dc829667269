use danso_import::history::{Options, read};

use super::*;

fn history(edn: &str) -> History {
    read(edn.as_bytes(), &Options::default()).unwrap().history
}

#[test]
fn lists_share_the_longest_one_of_their_key() {
    let history = history(
        "{:type :invoke, :process 0, :f :txn, :value [[:append :x 1] [:append :y 1] [:r :x nil]]}
         {:type :invoke, :process 1, :f :txn, :value [[:append :x 7]]}
         {:type :ok, :process 0, :f :txn, :value [[:append :x 1] [:append :y 1] [:r :x [1]]]}
         {:type :fail, :process 1, :f :txn, :value [[:append :x 7]]}
         {:type :invoke, :process 0, :f :other, :value [[:r :x nil] [:r :x nil] [:r :x nil]]}
         {:type :ok, :process 0, :f :other, :value [[:r :x [1 2]] [:r :x [2]] [:r :x nil]]}
         {:type :invoke, :process 0, :f :read, :value nil}
         {:type :ok, :process 0, :f :read, :value [1]}",
    );
    let txns = Txns::new(&history, ObjectType::Lists).unwrap();
    assert_eq!((txns.len(), txns.key_count(), txns.value_count()), (3, 2, 4));
    let [Mop::Append { key: x, value: one }, Mop::Append { value: other, .. }, read] =
        txns.mops(TxnId::new(0))
    else {
        panic!("{:?}", txns.mops(TxnId::new(0)))
    };
    assert_ne!(one, other, "values of different keys");
    assert_eq!(*read, Mop::ReadList { key: *x, list: ListRef(1) });
    assert_eq!(txns.status(TxnId::new(1)), Status::Fail);
    let lists: Vec<(Vec<i64>, Option<usize>)> = txns
        .mops(TxnId::new(2))
        .iter()
        .map(|mop| {
            let Mop::ReadList { key, list } = *mop else { panic!("{mop:?}") };
            let elements = txns.elements(key, list).iter();
            (elements.map(|e| txns.value(*e).int().unwrap()).collect(), list.prefix())
        })
        .collect();
    assert_eq!(lists, [(vec![1, 2], Some(2)), (vec![2], None), (vec![], Some(0))]);
    assert_eq!((txns.key(*x).to_string(), txns.longest(*x).len()), ("x".to_owned(), 2));
}

#[test]
fn registers_start_with_nil() {
    let history = history(
        "{:type :invoke, :process 0, :f :txn, :value [[:w :x \"a\"] [:r :y nil]]}
         {:type :ok, :process 0, :f :txn, :value [[:w :x \"a\" 7] [:r :y nil 0]]}
         {:type :invoke, :process 1, :f :txn, :value [[:r :x nil]]}
         {:type :info, :process 1, :f :txn, :value [[:r :x nil]]}",
    );
    let txns = Txns::new(&history, ObjectType::Registers).unwrap();
    let [Mop::Write { key: x, value }, Mop::Read { value: ValueId::INITIAL, .. }] =
        *txns.mops(TxnId::new(0))
    else {
        panic!("{:?}", txns.mops(TxnId::new(0)))
    };
    assert_eq!(txns.value(value).to_string(), "a");
    assert_eq!(txns.mops(TxnId::new(1)), [Mop::Unread { key: x }]);
    assert_eq!((txns.inv(TxnId::new(0)), txns.res(TxnId::new(1))), (Rank::FIRST, Rank::NEVER));
    let lists = Txns::new(&history, ObjectType::Lists).err().unwrap().to_string();
    assert!(lists.ends_with("use --model rw-register"), "{lists}");
}

#[test]
fn transactions_of_another_form_are_refused() {
    for (asked, answered) in [
        ("[[:append :x 1]]", "[[:append :x 2]]"),
        ("[[:append :x 1]]", "7"),
        ("[[:r :x nil]]", "[[:r :x 5]]"),
        ("[[:r :x nil]]", "[[:r :x [5]] [:r :x [5]]]"),
        ("[[:add :x 1]]", "[[:add :x 1]]"),
    ] {
        let history = history(&format!(
            "{{:type :invoke, :process 0, :f :txn, :value {asked}}}
             {{:type :ok, :process 0, :f :txn, :value {answered}}}",
        ));
        assert!(Txns::new(&history, ObjectType::Lists).is_err(), "{answered}");
    }
}

//! Compares verdicts with those of Jepsen's own checkers, where histories with these are available.

use danso_import::history::{Options, read};
use danso_testing::histories;
use danso_vocab::{History, Limits, Value, Verdict};

use danso_checkers::find;

/// Why a history has another verdict than Jepsen's.
type Proof = fn(&History) -> bool;

/// Nothing could have changed the total.
fn has_no_transfer(history: &History) -> bool {
    history.ops().all(|op| op.f() != "transfer")
}

/// Pairs were added, and reads show numbers. Jepsen takes all elements for lost.
fn shows_others_than_were_added(history: &History) -> bool {
    let has = |read: &Value, element: &Value| read.list().is_some_and(|l| l.contains(element));
    let mut adds = history.ops().filter(|op| op.f() == "add");
    let reads = || history.ops().filter(|op| op.f() == "read");
    adds.all(|add| reads().all(|read| !has(&read.ret().unwrap_or_default(), &add.arg())))
}

/// Files that are undecided here, with the options, and why.
const EXCEPTIONS: &[(&str, &str, Proof)] = &[
    ("elle-cli/jepsen/bank-neg.edn", "{}", has_no_transfer),
    ("elle-cli/jepsen/bank-negative-balances.json", "{:negative-balances? true}", has_no_transfer),
    ("elle-cli/jepsen/set_full.edn", "{}", shows_others_than_were_added),
    ("elle-cli/jepsen/set_full.json", "{}", shows_others_than_were_added),
];

#[test]
fn verdicts_are_those_of_jepsen() {
    let Some(folder) = histories::external("elle/own-tests") else { return };
    let table = std::fs::read_to_string(folder.join("EXPECTED.tsv")).unwrap();
    let (mut equal, mut excepted) = (0, 0);
    for row in table.lines() {
        let columns: Vec<&str> = row.split('\t').collect();
        let [file, model, options, expected @ ("true" | "false"), ..] = columns[..] else {
            continue;
        };
        if !["bank", "counter", "set", "set-full", "long-fork"].contains(&model) {
            continue;
        }
        let input = std::fs::File::open(folder.join(file)).unwrap();
        let loaded = read(input, &Options { lenient: true, ..Options::default() }).unwrap();
        let overdrawn = options.contains(":negative-balances? true");
        let params = overdrawn.then(|| ("negative-balances".to_owned(), true.into()));
        let checker = find(model).unwrap().checker(&params.into_iter().collect()).unwrap();
        let finding = checker.check(&loaded.history, &Limits::default());
        let exception = EXCEPTIONS.iter().find(|(f, o, _)| (*f, *o) == (file, options));
        let verdict = match (exception, expected) {
            (Some((.., proof)), _) => {
                assert!(proof(&loaded.history), "{file} is not an exception");
                excepted += 1;
                Verdict::Unknown
            }
            (None, "true") => Verdict::Valid,
            (None, _) => Verdict::Invalid,
        };
        assert_eq!(finding.verdict, verdict, "{file} {options}: {}", finding.reason);
        equal += 1;
    }
    assert_eq!((equal, excepted), (12, EXCEPTIONS.len()));
}

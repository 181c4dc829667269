//! Compares verdicts with those of Elle on the histories of its own tests, where they are available.

use danso_import::history::{Options, read};
use danso_testing::histories;
use danso_vocab::{Checker, History, Limits, Verdict};

use crate::ListAppend;

/// Files with other answers than Elle's, and why.
const EXCEPTIONS: &[(&str, &str)] = &[
    ("la-006.edn", "the indices contradict the lines: danso follows the indices, Elle the lines"),
    ("la-013.edn", "as la-006.edn"),
    ("la-014.edn", "as la-006.edn"),
    ("la-036.edn", "completions without invocations lose the value of a failed transaction"),
    ("la-037.edn", "the same, of transactions that failed or whose outcome is unknown"),
    ("la-040.edn", "one process has five transactions open, so their completions are ambiguous"),
];

/// The words of an option: `{:anomalies [:G0 :G1]}`.
fn words(options: &str, name: &str) -> Vec<String> {
    let Some((_, rest)) = options.split_once(name) else { return Vec::new() };
    let list = rest.trim_start().strip_prefix('[').and_then(|rest| rest.split_once(']'));
    list.map_or(Vec::new(), |(list, _)| list.split_whitespace().map(str::to_owned).collect())
}

#[test]
fn verdicts_are_those_of_elle() {
    let Some(folder) = histories::external("elle/own-tests") else { return };
    let table = std::fs::read_to_string(folder.join("EXPECTED.tsv")).unwrap();
    let mut last: Option<(String, History)> = None;
    let (mut equal, mut different) = (0, Vec::new());
    for row in table.lines().skip(1) {
        let columns: Vec<&str> = row.split('\t').collect();
        let [file, "list-append", options, expected, names, ..] = columns[..] else { continue };
        if last.as_ref().is_none_or(|(name, _)| name != file) {
            let input = std::fs::File::open(folder.join(file)).unwrap();
            let loaded = read(input, &Options { lenient: true, ..Options::default() });
            last = Some((file.to_owned(), loaded.unwrap().history));
        }
        let history = &last.as_ref().unwrap().1;
        let levels = words(options, ":consistency-models");
        let checker = ListAppend::requiring(&levels, &words(options, ":anomalies")).unwrap();
        let finding = checker.check(history, &Limits::default());
        let same = match expected {
            "true" => finding.verdict == Verdict::Valid,
            "false" => finding.verdict == Verdict::Invalid,
            // Where Elle gives up, any answer is proved by the finding.
            _ => true,
        };
        let is_excepted = EXCEPTIONS.iter().any(|(excepted, _)| file == *excepted);
        equal += u32::from(same);
        if !same && !is_excepted {
            let reason: String = finding.reason.chars().take(300).collect();
            different.push(format!("{file} {options} {expected} {names}: {reason}"));
        }
    }
    assert!(different.is_empty(), "{equal} equal, but not\n{}", different.join("\n"));
    assert!(equal > 300, "{equal}");
}

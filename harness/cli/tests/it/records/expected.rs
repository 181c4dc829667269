//! Small files that are easy to misjudge. Each row of an `EXPECTED.tsv` has a file, the arguments of
//! `danso check`, the result, the setting that it must print, and the reason (model-labelled).

use crate::harness::{danso, project};

fn check_rows(folder: &str) {
    let dir = project().join("harness/cli/tests/it/records/expected").join(folder);
    let table = std::fs::read_to_string(dir.join("EXPECTED.tsv")).unwrap();
    assert!(table.lines().count() > 30);
    for row in table.lines().skip(1) {
        let [file, arguments, result, setting, _] = row.split('\t').collect::<Vec<_>>()[..] else {
            panic!("{row}");
        };
        let code = match result {
            "valid" => 0,
            "invalid" => 1,
            "unknown" => 2,
            code => code.parse().unwrap(),
        };
        assert!(code < 2 || !setting.is_empty(), "{row}");
        println!("{row}");
        let args: Vec<&str> = ["check", file].into_iter().chain(arguments.split(' ')).collect();
        danso(&dir, &args).exits(code).says(setting);
    }
}

#[test]
fn exports_of_sagas_get_a_verdict_or_the_setting_for_one() {
    check_rows("exports");
}

#[test]
fn models_watches_leases_logs_and_sets_get_their_verdicts() {
    check_rows("checkers");
}

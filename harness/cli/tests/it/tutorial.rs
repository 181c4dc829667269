//! `docs/start/tutorial.md`: its commands work in an empty folder, and print what it quotes.

use danso_testing::skip;

use crate::calls::has_switch;
use crate::docs::{expected, run};
use crate::harness::{Ran, project, turn};

/// The heading of the last chapter, which needs the network `switch`.
pub(crate) const CALLS: &str = "\n## 9. ";

/// The language and the text of each code block of a page.
pub(crate) fn blocks(page: &str) -> Vec<(&str, &str)> {
    page.split("\n```").skip(1).step_by(2).filter_map(|block| block.split_once('\n')).collect()
}

#[test]
fn the_bug_of_the_tutorial_is_found_shrunk_and_fixed() {
    follow(true);
}

#[test]
#[ignore = "nightly"]
fn the_whole_tutorial_works_as_it_is_written() {
    follow(false);
}

/// Runs the commands. `short` leaves out the commands that repeat a run many times.
fn follow(short: bool) {
    let page = std::fs::read_to_string(project().join("docs/start/tutorial.md")).unwrap();
    let mut end = page.len();
    if !has_switch() {
        skip("the network switch, for the last chapter of the tutorial");
        end = page.find(CALLS).unwrap();
    }
    let dir = tempfile::tempdir().unwrap();
    let _turn = turn();
    let (mut last, mut quotes): (Option<Ran>, _) = (None, 0);
    for (language, text) in blocks(&page[..end]) {
        if language == "text" {
            if let Some(ran) = last.take() {
                assert_quoted(text, &ran);
                quotes += 1;
            }
            continue;
        }
        if language == "toml" {
            let files = glob::glob(dir.path().join("*/*.toml").to_str().unwrap()).unwrap();
            let mut texts = files.map(|file| std::fs::read_to_string(file.unwrap()).unwrap());
            assert!(texts.any(|it| it.trim_end() == text), "no example has this text:\n{text}");
            continue;
        }
        assert_eq!(language, "sh");
        last = None;
        let is_long = ["--schedule", "repeated-deposit.toml", "danso hunt"]
            .iter()
            .any(|word| text.contains(word));
        if short && is_long {
            continue;
        }
        let ran = run(dir.path(), text);
        ran.exits(expected(text));
        last = Some(ran);
    }
    assert!(quotes >= 3, "only {quotes} outputs were compared");
}

/// Operations, numbers and paths differ between runs, so this compares the labels at the beginning
/// of lines, and the verdict and the name of the anomaly.
fn assert_quoted(quote: &str, ran: &Ran) {
    for line in quote.lines().filter(|line| line.starts_with(char::is_alphabetic)) {
        let words: Vec<&str> = line.split_whitespace().collect();
        let stable = &words[..if ["verdict", "anomaly"].contains(&words[0]) { 2 } else { 1 }];
        let mut printed = ran.out.lines().chain(ran.err.lines());
        let is_printed =
            printed.any(|line| line.split_whitespace().collect::<Vec<_>>().starts_with(stable));
        assert!(is_printed, "`{line}` is not in\n{}\n{}", ran.out, ran.err);
    }
}

//! The documentation: its commands work, its links resolve, and its examples match the repository.

mod commands;
mod pages;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use serde_json::Value;

pub(crate) use self::commands::{commands, expected, run};
use crate::harness::project;

#[test]
fn the_first_test_file_is_shown_as_it_is() {
    let example = std::fs::read_to_string(project().join("docs/examples/kv.toml")).unwrap();
    assert!(example.lines().count() <= 30, "a newcomer's file is short");
    let readme = std::fs::read_to_string(project().join("README.md")).unwrap();
    assert!(readme.contains(&example), "the README does not show docs/examples/kv.toml");
}

/// The number of words in a file of the repository, as `wc -w` counts them.
fn word_count(path: &str) -> usize {
    std::fs::read_to_string(project().join(path)).unwrap().split_whitespace().count()
}

#[test]
fn the_readme_has_fewer_than_1000_words() {
    let words = word_count("README.md");
    assert!(words < 1000, "the README has {words} words: move details into the manual");
}

#[test]
fn the_architecture_has_at_most_2500_words() {
    let words = word_count("ARCHITECTURE.md");
    assert!(words <= 2500, "ARCHITECTURE.md has {words} words: move details into their modules");
}

/// Fails unless the blocks of a guide with these beginnings have only lines of a file, without their comments.
fn assert_excerpts(guide: &str, beginnings: &[&str], file: &str) {
    let read = |path: &str| std::fs::read_to_string(project().join(path)).unwrap();
    let (page, example) = (read(&format!("docs/guides/{guide}.md")), read(file));
    let words =
        |line: &str| Vec::from_iter(line.split(" # ").next().unwrap().split_whitespace()).join(" ");
    let lines = Vec::from_iter(example.lines().map(words));
    for beginning in beginnings {
        let blocks = crate::tutorial::blocks(&page);
        let (_, block) = blocks.iter().find(|(_, it)| it.starts_with(beginning)).expect(beginning);
        for line in block.lines().map(|line| words(&line.replace("seats_", "STEM_"))) {
            assert!(lines.contains(&line), "{guide}: {file} lacks `{line}`");
        }
    }
}

#[test]
fn the_guides_show_parts_of_their_examples() {
    let (target, app) = ("target.toml", "app/test.toml");
    let template = |name| format!("harness/cli/src/commands/new/{name}");
    assert_excerpts(
        "testing-your-system",
        &["[target]", "workload", "[client]"],
        &template(target),
    );
    assert_excerpts("writing-workloads", &["[workload]", "[client]"], &template(app));
    assert_excerpts(
        "services",
        &["[target]", "[client]", "[[fault]]"],
        "docs/examples/services/services.toml",
    );
    assert_excerpts("containers", &["workload"], "docs/examples/compose/shop.toml");
    assert_excerpts("sagas", &["[target]", "[client]"], "docs/examples/saga/trip.toml");
    assert_excerpts("checks", &["[[check]]"], "docs/examples/checks/shop.toml");
}

#[test]
fn every_planted_bug_is_listed_with_the_anomalies_of_its_canary() {
    let manual = std::fs::read_to_string(project().join("docs/systems/targets.md")).unwrap();
    for canary in crate::canaries::files() {
        let (target, bug) = canary.name.split_once('/').unwrap();
        if target == "modes" {
            continue;
        }
        let readme = format!("targets/bundled/{target}/README.md");
        assert!(manual.contains(&readme), "docs/systems/targets.md does not link to {readme}");
        let page = std::fs::read_to_string(project().join(&readme)).unwrap();
        let row = page.lines().find(|line| line.starts_with(&format!("| `{bug}` |")));
        let row = row.unwrap_or_else(|| panic!("{readme} does not list {bug}"));
        let listed: Vec<_> =
            row.split(" | ").nth(2).unwrap().split('`').skip(1).step_by(2).collect();

        let test: Value = toml::from_str(&std::fs::read_to_string(&canary.path).unwrap()).unwrap();
        let anomaly = &test["expect"]["anomaly"];
        let expected = anomaly.as_array().cloned().unwrap_or_else(|| vec![anomaly.clone()]);
        assert_eq!(expected, listed, "{bug} in {readme}");
    }
}

#[test]
fn every_link_leads_to_a_file_and_a_heading() {
    let mut broken = Vec::new();
    let mut checked = 0;
    let tools = ["*.md", "ci/*.md", "ci/*/*.md", "ci/*/*/*.md"];
    let crates =
        ["checkers/*.md", "harness/*/*.md", "targets/*.md", "targets/*/*.md", "workloads/*.md"];
    let others = tools.into_iter().chain(crates).flat_map(matching);
    let all: BTreeSet<PathBuf> = documents().chain(others).collect();
    for page in all {
        let text = std::fs::read_to_string(&page).unwrap();
        for link in relative_links(&text) {
            checked += 1;
            if !resolves(&page, link) {
                broken.push(format!("{}: {link}", page.display()));
            }
        }
    }
    assert!(broken.is_empty(), "broken links:\n{}", broken.join("\n"));
    assert!(checked > 100, "only {checked} links were found");
}

/// The manual with its examples, and the pages beside the tests of bundled targets and real systems.
fn documents() -> impl Iterator<Item = PathBuf> {
    let patterns = [
        "docs/**/*.md",
        "targets/bundled/*.md",
        "targets/bundled/*/README.md",
        "targets/external/README.md",
        "targets/external/*/README.md",
    ];
    patterns.into_iter().flat_map(matching)
}

/// The files of the repository that match a pattern.
fn matching(pattern: &str) -> Vec<PathBuf> {
    glob::glob(project().join(pattern).to_str().unwrap()).unwrap().map(Result::unwrap).collect()
}

/// The lines of a page outside of code blocks.
fn prose(text: &str) -> impl Iterator<Item = &str> {
    text.split("\n```").step_by(2).flat_map(str::lines)
}

/// The destinations of a page's links and images, except URLs.
fn relative_links(text: &str) -> impl Iterator<Item = &str> {
    let starts = prose(text).flat_map(|line| line.split("](").skip(1));
    starts.filter_map(|rest| rest.split(')').next()).filter(|link| !link.contains("://"))
}

/// Whether the file that a link on `page` names exists, and has the heading that it names.
fn resolves(page: &Path, link: &str) -> bool {
    let (file, fragment) = link.split_once('#').unwrap_or((link, ""));
    let file = if file.is_empty() { page.to_owned() } else { page.with_file_name(file) };
    if fragment.is_empty() {
        return file.exists();
    }
    let text = std::fs::read_to_string(file).unwrap_or_default();
    prose(&text).any(|line| line.starts_with('#') && anchor(line) == fragment)
}

/// The anchor that GitHub gives a heading.
fn anchor(heading: &str) -> String {
    let title = heading.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
    title.chars().filter(|c| c.is_alphanumeric() || matches!(c, '-' | '_')).collect()
}

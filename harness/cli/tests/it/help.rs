//! `danso help`: commands and pages of the manual, without a checkout.

use crate::harness::{danso, project};

#[test]
fn pages_of_the_manual_are_in_the_binary() {
    let dir = tempfile::tempdir().unwrap();
    let page = std::fs::read_to_string(project().join("docs/faults.md")).unwrap();
    let said = danso(dir.path(), &["help", "faults"]);
    said.exits(0);
    assert_eq!(said.out, page, "output that is not shown on a terminal is the page itself");
    danso(dir.path(), &["help"]).exits(0).says("Topics").says("testing-your-system").says("Usage");
    danso(dir.path(), &["help", "fautls"]).exits(254).says("fautls").says("faults");
    // A subject that has no page of its own.
    for subject in ["certificates", "counterexamples"] {
        danso(dir.path(), &["help", subject]).exits(254).says("see `danso help checking`");
    }
}

#[test]
fn the_help_of_a_command_comes_before_its_page() {
    let dir = tempfile::tempdir().unwrap();
    let said = danso(dir.path(), &["help", "maelstrom"]);
    said.exits(0);
    let usage = said.out.find("Usage: danso maelstrom").unwrap();
    let page = said.out.find("\n# ").unwrap();
    assert!(usage < page);
    danso(dir.path(), &["help", "maelstrom", "test"]).exits(0).says("--time-limit");
}

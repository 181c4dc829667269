//! Test files with each former name of a key, an argument or a selector, which 006362dd accepted.

use std::path::Path;

use super::pins::{assert_draws_pin, pins_in};
use super::{BASELINE, copy, folder};
use crate::harness::{danso, shell};

pub(super) const FOLDER: &str = "former-names";

fn comments(file: &Path) -> Vec<String> {
    let text = std::fs::read_to_string(file).unwrap();
    text.lines().filter_map(|line| Some(line.split_once('#')?.1.to_owned())).collect()
}

#[test]
fn a_former_name_is_rejected_until_the_file_is_migrated() {
    let dir = copy(BASELINE);
    let (dir, stored) = (dir.path(), folder().join(BASELINE));
    let mut pins = pins_in(&stored);
    pins.retain(|(test, _)| test.starts_with(FOLDER));
    assert_eq!(pins.len(), shell(&dir.join(FOLDER), "ls *.toml").out.lines().count());
    for (test, _) in &pins {
        danso(dir, &["plan", test]).exits(254).says("danso migrate");
    }

    danso(dir, &["migrate", FOLDER]).exits(0);
    for (test, pin) in &pins {
        assert_eq!(comments(&dir.join(test)), comments(&stored.join(test)));
        let Some([plan, migrated]) = assert_draws_pin(dir, test, pin) else { continue };
        for field in ["target", "workload", "load"] {
            assert_eq!(plan[field], migrated[field], "{field} of {test}");
        }
    }
}

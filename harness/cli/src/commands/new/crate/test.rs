//! Runs the workload against the system that the test file describes.

use danso::prelude::*;

#[test]
fn no_addition_is_lost() -> Result<(), danso::Error> {
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/STEM.toml");
    Test::new(file, &workload::SUMS).run()?.assert_valid();
    Ok(())
}

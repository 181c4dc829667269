//! `danso schema`: the JSON Schema of test files.

use danso_runner::plan::schema::test_file;

use crate::commands::exit::Exit;

pub(crate) const EXAMPLES: &str = "\
Example:
  danso schema > danso.schema.json    then begin a test file with  #:schema ./danso.schema.json

`danso help test-file` shows the same keys as a reference.";

pub(crate) fn schema() -> anyhow::Result<Exit> {
    println!("{}", serde_json::to_string_pretty(&test_file())?);
    Ok(Exit::Valid)
}

//! Output for programs: one JSON document on stdout. `docs/reference/json.md` describes the documents.

use std::path::Path;

use anyhow::Context;
use danso_vocab::codec;
use serde::Serialize;

/// The fields of a document, after its version.
#[derive(Serialize)]
struct Versioned<T> {
    format: u32,
    #[serde(flatten)]
    fields: T,
}

/// Prints a document with these fields.
pub(crate) fn print(fields: &impl Serialize) -> anyhow::Result<()> {
    println!("{}", serde_json::to_string_pretty(&Versioned { format: codec::FORMAT, fields })?);
    Ok(())
}

/// Prints the document that is stored in `folder` as these bytes, and adds the field `folder`.
pub(crate) fn print_stored(bytes: &[u8], folder: &Path) -> anyhow::Result<()> {
    let mut document: serde_json::Map<_, _> = serde_json::from_slice(bytes)?;
    let folder = std::path::absolute(folder).context("the current directory is not accessible")?;
    document.insert("folder".to_owned(), folder.to_string_lossy().into());
    println!("{:#}", serde_json::Value::Object(document));
    Ok(())
}

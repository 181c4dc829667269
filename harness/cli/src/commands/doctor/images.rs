//! The cache of unpacked images: its size, and `danso doctor --empty-images`.

use danso_images::{CacheUsage, cache_folder, cache_usage, empty_cache};
use danso_runner::common::error::usage;
use danso_vocab::words::counted;
use serde::Serialize;

use crate::commands::exit::Exit;
use crate::terminal::{json, say};

/// What the cache contains.
#[derive(Serialize)]
pub(super) struct ImageCache {
    folder: Option<String>,
    layers: u64,
    bytes: u64,
    /// Why it cannot be read. This does not end the diagnosis, since most tests need no images.
    error: Option<String>,
}

impl ImageCache {
    pub(super) fn read() -> ImageCache {
        let (folder, found) = match cache_folder() {
            Ok(folder) => (Some(folder.display().to_string()), cache_usage(&folder)),
            Err(error) => (None, Err(error)),
        };
        let error = found.as_ref().err().map(ToString::to_string);
        let CacheUsage { layers, bytes } = found.unwrap_or_default();
        ImageCache { folder, layers, bytes, error }
    }

    pub(super) fn section(&self) -> String {
        let folder = self.folder.as_deref().unwrap_or_default();
        let line = match &self.error {
            Some(error) => error.clone(),
            None => format!("{} in {folder}", amount(self.layers, self.bytes)),
        };
        format!("\nunpacked images, which --empty-images removes\n{line}\n")
    }
}

/// Removes all unpacked layers, unless a run uses the cache.
pub(super) fn empty(as_json: bool) -> anyhow::Result<Exit> {
    let folder = cache_folder().map_err(usage)?;
    // The files of an ordinary user's layers belong to that user's subordinate IDs.
    if folder.exists() {
        danso_sandbox::container::ids::enter().map_err(usage)?;
    }
    let CacheUsage { layers, bytes } = empty_cache(&folder).map_err(usage)?;
    let folder = folder.display().to_string();
    say!("removed {} from {folder}", amount(layers, bytes));
    if as_json {
        json::print(&serde_json::json!({ "folder": folder, "layers": layers, "bytes": bytes }))?;
    }
    Ok(Exit::Valid)
}

fn amount(layers: u64, bytes: u64) -> String {
    format!("{} ({} MiB)", counted(layers as usize, "layer"), bytes.div_ceil(1 << 20))
}

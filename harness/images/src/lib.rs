//! Container images: their settings, and their unpacked layers.
//!
//! An image is not trusted: unpacking writes only inside the layer's folder, and has limits.

mod archive;
mod cache;
mod compression;
mod config;
mod engine;
mod layer;
mod limits;
mod manifest;
mod pax;
mod source;
mod sys;
mod temporary;
#[cfg(test)]
mod tests;
mod tree;

use std::fmt::Display;
use std::fs::File;
use std::path::{Path, PathBuf};

use sha2::{Digest, Sha256};

use crate::cache::Cache;
pub use crate::cache::{CacheUsage, cache_folder, cache_usage, empty_cache};
use crate::limits::Amount;
use crate::source::Source;

/// Why an image cannot be used: one line, with the fix.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct Error(String);

/// How an image wants its program to be run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Config {
    /// `ENTRYPOINT`.
    pub entrypoint: Vec<String>,
    /// `CMD`.
    pub cmd: Vec<String>,
    /// `ENV`.
    pub env: Vec<(String, String)>,
    /// `USER`: a name or a number, optionally with `:GROUP`.
    pub user: Option<String>,
    /// `WORKDIR`.
    pub working_dir: Option<String>,
    /// `VOLUME`: absolute paths.
    pub volumes: Vec<String>,
    /// The TCP ports of `EXPOSE`.
    pub ports: Vec<u16>,
    /// `STOPSIGNAL`: a name or a number.
    pub stop_signal: Option<String>,
    /// The program and arguments of `HEALTHCHECK`; empty if it has none.
    pub healthcheck: Vec<String>,
}

/// An unpacked image. Its layers stay in the cache while it exists.
#[derive(Debug)]
pub struct Image {
    /// The digest of its configuration.
    pub id: String,
    /// Its configuration.
    pub config: Config,
    /// Its layers as lower directories of an overlay file system with `userxattr`, the top one first.
    pub layers: Vec<PathBuf>,
    /// The shared lock that prevents emptying the cache.
    _lock: File,
}

/// Reads the configuration of the image `source`, without unpacking it.
///
/// `source` is an archive of `docker save` or an OCI layout, relative to `dir`, or the name of an
/// image that `docker` or `podman` has.
pub fn inspect(source: &str, dir: &Path) -> Result<Config, Error> {
    let opened = Source::open(source, dir, &cache_folder, &engine::PROGRAMS);
    Ok(opened.context(format_args!("image {source:?}"))?.description.config)
}

/// Unpacks the layers of the image `source` that the cache does not have. `progress` receives a
/// line for each of them. The caller is root, of the machine or of a user namespace.
pub fn load(source: &str, dir: &Path, progress: &dyn Fn(&str)) -> Result<Image, Error> {
    let progress = |line: &str| progress(&format!("image {source}: {line}"));
    Source::open(source, dir, &cache_folder, &engine::PROGRAMS)
        .and_then(|opened| unpack(opened, &cache_folder()?, limits::IMAGE, &progress))
        .context(format_args!("image {source:?}"))
}

fn unpack(
    mut source: Source,
    folder: &Path,
    mut allowed: Amount,
    progress: &dyn Fn(&str),
) -> Result<Image, Error> {
    let cache = Cache::open(folder)?;
    let description = source.description.clone();
    let count = description.layers.len();
    let mut writer = None;
    let mut layers = Vec::new();
    for (index, id) in description.layers.iter().enumerate().rev() {
        let path = cache.files(id);
        // Overlayfs rejects a folder that is listed twice, and the upper one hides the lower.
        if layers.contains(&path) {
            continue;
        }
        let name = format!("layer {} of {count} ({})", index + 1, id.short());
        if writer.is_none() && cache.layer(id)?.is_none() {
            writer = Some(cache.writer()?);
        }
        // Another process may have unpacked it while this one waited for the lock.
        let layer = match (cache.layer(id)?, &writer) {
            (Some(layer), _) => layer,
            (None, Some(writer)) => {
                progress(&format!("unpacking {name}"));
                let blob = source.layer(id, folder).context(&name)?;
                writer.add(id, |files| layer::unpack(blob, id, files, allowed)).context(&name)?
            }
            (None, None) => return Err(Error(format!("{name} was removed from the cache"))),
        };
        allowed.subtract(layer.amount).context(&name)?;
        layers.push(path);
        // Overlayfs ignores the attribute on the root of a layer.
        if layer.is_opaque {
            break;
        }
    }
    drop(writer);
    Ok(Image { id: description.id, config: description.config, layers, _lock: cache.into_lock() })
}

/// Puts the subject of an error before it.
trait Context<T> {
    fn context(self, subject: impl Display) -> Result<T, Error>;
}

impl<T, E: Display> Context<T> for Result<T, E> {
    fn context(self, subject: impl Display) -> Result<T, Error> {
        self.map_err(|error| Error(format!("{subject}: {error}")))
    }
}

/// A SHA-256 digest as 64 hexadecimal digits, which are safe in a path.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Hash(String);

impl Hash {
    fn parse(text: &str) -> Result<Hash, Error> {
        let is_digit = |byte: u8| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
        match text.strip_prefix("sha256:") {
            Some(hex) if hex.len() == 64 && hex.bytes().all(is_digit) => Ok(Hash(hex.to_owned())),
            _ => Err(Error(format!("invalid digest {text:?}: expected sha256: and 64 digits"))),
        }
    }

    fn from_hasher(hasher: Sha256) -> Hash {
        Hash(hasher.finalize().iter().map(|byte| format!("{byte:02x}")).collect())
    }

    fn from_content(bytes: &[u8]) -> Hash {
        Hash::from_hasher(Sha256::new_with_prefix(bytes))
    }

    fn short(&self) -> &str {
        &self.0[..12]
    }
}

impl Display for Hash {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "sha256:{}", self.0)
    }
}

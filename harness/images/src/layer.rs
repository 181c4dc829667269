//! Reads the tar archive of a layer, and verifies its digest.

use std::cell::{Cell, RefCell};
use std::ffi::{CString, OsStr};
use std::io::{self, BufReader, Read};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use nix::sys::time::TimeSpec;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use tar::{Entry, EntryType};

use crate::limits::{self, Amount, Limited};
use crate::pax::{self, Recorder};
use crate::tree::{Attributes, Kind, Tree};
use crate::{Context, Error, Hash, compression};

/// What the cache records about an unpacked layer.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Layer {
    pub(crate) amount: Amount,
    /// Whether it hides all lower layers.
    pub(crate) is_opaque: bool,
}

struct Hashing<'a, R>(R, &'a mut Sha256);

impl<R: Read> Read for Hashing<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.0.read(buffer)?;
        self.1.update(&buffer[..count]);
        Ok(count)
    }
}

/// Unpacks `blob` into the empty `folder`.
pub(crate) fn unpack(
    blob: impl Read,
    id: &Hash,
    folder: &Path,
    allowed: Amount,
) -> Result<Layer, Error> {
    let invalid = |error: io::Error| {
        let reason: String = error.to_string().escape_debug().take(200).collect();
        Error(format!("cannot read it: {reason}"))
    };
    let mut tree = Tree::new(folder, allowed).context(folder.display())?;
    let mut hasher = Sha256::new();
    // Headers and padding count too, with a margin so that an image at the limit is accepted.
    let total = Cell::new(allowed.bytes + allowed.files * 2048 + limits::HEADER);
    let headers = RefCell::new(Some(Vec::new()));
    let inner = Hashing(compression::decompress(blob).map_err(invalid)?, &mut hasher);
    let inner = Limited { inner, remaining: &total, error: limits::too_large };
    let inner = BufReader::with_capacity(compression::BUFFER, inner);
    let inner = Recorder { inner, headers: &headers };
    let mut archive = tar::Archive::new(inner);
    for entry in archive.entries().map_err(invalid)? {
        let mut entry = entry.map_err(invalid)?;
        let path = entry.path_bytes().into_owned();
        let shown = OsStr::from_bytes(&path[..path.len().min(200)]);
        add(&mut tree, &path, &mut entry, &headers.take().unwrap_or_default())
            .context(format_args!("cannot unpack {shown:?}"))?;
        // Unread content would be recorded as headers. The holes of a sparse file have no limit.
        if !entry.header().entry_type().is_gnu_sparse() {
            io::copy(&mut entry, &mut io::sink()).map_err(invalid)?;
        }
        headers.replace(Some(Vec::new()));
    }
    // The digest includes what follows the last entry.
    io::copy(&mut archive.into_inner().inner, &mut io::sink()).map_err(invalid)?;
    let found = Hash::from_hasher(hasher);
    if found != *id {
        return Err(Error(format!("its content has the digest {found}; save the image again")));
    }
    Ok(Layer { amount: tree.used, is_opaque: tree.is_opaque })
}

fn add(
    tree: &mut Tree,
    path: &[u8],
    entry: &mut Entry<impl Read>,
    headers: &[u8],
) -> io::Result<()> {
    let entry_type = entry.header().entry_type();
    if entry_type.is_pax_global_extensions() {
        return Ok(());
    }
    let attributes = attributes(entry.header(), headers)?;
    let target = entry.link_name_bytes().unwrap_or_default().into_owned();
    let kind = match entry_type {
        EntryType::Directory => Kind::Folder,
        // The oldest tar format has no type for folders.
        EntryType::Regular if path.ends_with(b"/") => Kind::Folder,
        EntryType::Regular | EntryType::Continuous | EntryType::GNUSparse => {
            Kind::File { size: entry.size(), content: entry }
        }
        EntryType::Symlink => Kind::Symlink(&target),
        EntryType::Link => Kind::HardLink(&target),
        EntryType::Fifo => Kind::Fifo,
        EntryType::Char | EntryType::Block => Kind::Device,
        other => return Err(io::Error::other(format!("unsupported type of file {other:?}"))),
    };
    tree.add(path, kind, &attributes)
}

fn attributes(header: &tar::Header, headers: &[u8]) -> io::Result<Attributes> {
    let fields = header.as_old();
    // Some programs leave fields empty instead of writing a zero.
    let number = |field: &[u8], value: io::Result<u64>| {
        if field.iter().all(|byte| b"\0 ".contains(byte)) {
            return Ok(0);
        }
        value.map_err(|error| io::Error::other(error.to_string().escape_debug().to_string()))
    };
    // `chown` takes the largest number to mean "unchanged".
    let id = |id: u64| match u32::try_from(id) {
        Ok(id) if id != u32::MAX => Ok(id),
        _ => Err(io::Error::other(format!("invalid owner {id}"))),
    };
    let mut attributes = Attributes {
        uid: id(number(&fields.uid, header.uid())?)?,
        gid: id(number(&fields.gid, header.gid())?)?,
        mode: (number(&fields.mode, header.mode().map(u64::from))? & 0o7777) as u32,
        modified: TimeSpec::new(number(&fields.mtime, header.mtime())?.cast_signed(), 0),
        extended: Vec::new(),
    };
    for (key, value) in pax::records(headers)? {
        if key == b"mtime" {
            attributes.modified = time(&value).ok_or_else(|| io::Error::other("invalid mtime"))?;
        } else if key.starts_with(b"GNU.sparse.") {
            return Err(io::Error::other("sparse files in the PAX format are not supported"));
        } else if let Some(name) = key.strip_prefix(b"SCHILY.xattr.").filter(|name| is_kept(name)) {
            attributes.extended.push((CString::new(name)?, value));
        }
    }
    Ok(attributes)
}

/// Whether an extended attribute is unpacked. Those of overlayfs would redirect its lookups.
fn is_kept(name: &[u8]) -> bool {
    name == b"security.capability"
        || (name.starts_with(b"user.") && !name.starts_with(b"user.overlay."))
}

/// Parses seconds with an optional fraction.
fn time(text: &[u8]) -> Option<TimeSpec> {
    let text = str::from_utf8(text).ok()?;
    let (seconds, fraction) = text.split_once('.').unwrap_or((text, ""));
    let nanoseconds: u32 = format!("{fraction:0<9.9}").parse().ok()?;
    Some(TimeSpec::new(seconds.parse().ok()?, nanoseconds.into()))
}

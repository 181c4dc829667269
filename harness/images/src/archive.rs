//! The files of a saved image, in a folder or an uncompressed tar archive.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom, Take};

use nix::errno::Errno;
use nix::fcntl::{OFlag, OpenHow, ResolveFlag, openat2};

use crate::limits::{self, Limited};
use crate::{Context, Error};

pub(crate) enum Archive {
    Folder(File),
    Tar(File, BTreeMap<String, Member>),
}

pub(crate) enum Member {
    File {
        offset: u64,
        size: u64,
    },
    /// `docker save` stores a layer that occurs twice as a link.
    Link(String),
}

impl Archive {
    /// Reads only the headers of the archive.
    pub(crate) fn from_tar(file: File) -> Result<Archive, Error> {
        // The errors of the tar crate quote the header, which is binary in any other file.
        let members = members(&file).map_err(|error| {
            let reason: String = error.to_string().escape_debug().take(60).collect();
            Error(format!("not a valid tar archive ({reason}); create it with `docker save`"))
        })?;
        Ok(Archive::Tar(file, members))
    }

    /// The content of a file, if it exists. It is valid until the next call.
    pub(crate) fn find(&self, name: &str) -> Result<Option<Take<File>>, Error> {
        let found = match self {
            Archive::Folder(folder) => in_folder(folder, name),
            Archive::Tar(file, members) => in_tar(file, members, name),
        };
        found.context(format_args!("cannot read {name:?}"))
    }

    pub(crate) fn open(&self, name: &str) -> Result<Take<File>, Error> {
        self.find(name)?.ok_or_else(|| Error(format!("{name:?} is missing; save the image again")))
    }

    pub(crate) fn read_json(&self, name: &str) -> Result<Vec<u8>, Error> {
        let (mut file, mut json) = (self.open(name)?, Vec::new());
        if file.limit() > limits::JSON {
            return Err(Error(format!("{name:?} is larger than {} MiB", limits::JSON >> 20)));
        }
        file.read_to_end(&mut json).context(format_args!("cannot read {name:?}"))?;
        Ok(json)
    }
}

fn members(mut file: &File) -> io::Result<BTreeMap<String, Member>> {
    file.rewind()?;
    let remaining = &Cell::new(limits::ARCHIVE_HEADERS);
    let limited = Limited { inner: file, remaining, error: limits::headers_too_large };
    let mut members = BTreeMap::new();
    for entry in tar::Archive::new(limited).entries_with_seek()? {
        let entry = entry?;
        let name = normalize(&String::from_utf8_lossy(&entry.path_bytes()));
        let target = entry.link_name_bytes().unwrap_or_default();
        let target = String::from_utf8_lossy(&target);
        let member = match entry.header().entry_type() {
            tar::EntryType::Regular => {
                Member::File { offset: entry.raw_file_position(), size: entry.size() }
            }
            tar::EntryType::Symlink => Member::Link(normalize(&format!("{name}/../{target}"))),
            tar::EntryType::Link => Member::Link(normalize(&target)),
            _ => continue,
        };
        members.insert(name, member);
    }
    Ok(members)
}

/// The key of a member. It is never used as a path.
fn normalize(name: &str) -> String {
    let mut parts = Vec::new();
    for part in name.split('/') {
        match part {
            "" | "." => {}
            ".." => drop(parts.pop()),
            _ => parts.push(part),
        }
    }
    parts.join("/")
}

fn in_tar(
    file: &File,
    members: &BTreeMap<String, Member>,
    name: &str,
) -> io::Result<Option<Take<File>>> {
    let mut name = &normalize(name);
    for _ in 0..8 {
        match members.get(name) {
            None => return Ok(None),
            Some(Member::Link(target)) => name = target,
            Some(&Member::File { offset, size }) => {
                let mut file = file.try_clone()?;
                file.seek(SeekFrom::Start(offset))?;
                return Ok(Some(file.take(size)));
            }
        }
    }
    Err(Errno::ELOOP.into())
}

fn in_folder(folder: &File, name: &str) -> io::Result<Option<Take<File>>> {
    // Without O_NONBLOCK, opening a FIFO would block.
    let flags = OFlag::O_RDONLY | OFlag::O_CLOEXEC | OFlag::O_NONBLOCK | OFlag::O_NOCTTY;
    let how = OpenHow::new().flags(flags).resolve(ResolveFlag::RESOLVE_BENEATH);
    let file = match openat2(folder, name, how) {
        Err(Errno::ENOENT) => return Ok(None),
        Err(Errno::EXDEV) => return Err(io::Error::other("it is outside the image's folder")),
        other => File::from(other?),
    };
    let metadata = file.metadata()?;
    if !metadata.is_file() {
        return Err(io::Error::other("it is not a regular file"));
    }
    Ok(Some(file.take(metadata.len())))
}

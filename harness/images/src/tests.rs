//! Builds images for the tests of unpacking, sources and the cache.

mod caching;
mod sources;
mod unpacking;

use std::cell::RefCell;
use std::io::Write;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use tar::EntryType;
use tempfile::TempDir;

use crate::limits::{self, Amount};
use crate::source::Source;
use crate::{Error, Hash, Image, config};

const TIME: u64 = 1_000_000_000;

fn is_root() -> bool {
    nix::unistd::geteuid().is_root()
}

/// A tar archive whose paths are not checked.
struct Tar(tar::Builder<Vec<u8>>);

impl Tar {
    fn new() -> Tar {
        Tar(tar::Builder::new(Vec::new()))
    }

    fn entry(mut self, kind: EntryType, path: &str, mode: u32, link: &str, data: &[u8]) -> Tar {
        if path.len() > 100 {
            self = self.pax("path", path.as_bytes());
        }
        let mut header = tar::Header::new_ustar();
        let name = &path.as_bytes()[..path.len().min(100)];
        header.as_old_mut().name[..name.len()].copy_from_slice(name);
        header.set_link_name_literal(link).unwrap();
        header.set_entry_type(kind);
        header.set_mode(mode);
        header.set_mtime(TIME);
        header.set_size(data.len() as u64);
        header.set_cksum();
        self.0.append(&header, data).unwrap();
        self
    }

    /// Sets a field of the next entry.
    fn pax(mut self, key: &str, value: &[u8]) -> Tar {
        self.0.append_pax_extensions([(key, value)]).unwrap();
        self
    }

    fn file(self, path: &str, data: impl AsRef<[u8]>) -> Tar {
        self.entry(EntryType::Regular, path, 0o644, "", data.as_ref())
    }

    fn folder(self, path: &str) -> Tar {
        self.entry(EntryType::Directory, path, 0o750, "", b"")
    }

    fn symlink(self, path: &str, target: &str) -> Tar {
        self.entry(EntryType::Symlink, path, 0o777, target, b"")
    }

    fn link(self, path: &str, target: &str) -> Tar {
        self.entry(EntryType::Link, path, 0o777, target, b"")
    }

    fn finish(self) -> Vec<u8> {
        self.0.into_inner().unwrap()
    }
}

fn gzip(data: &[u8]) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    encoder.write_all(data).unwrap();
    encoder.finish().unwrap()
}

fn digest(data: &[u8]) -> String {
    Hash::from_content(data).to_string()
}

fn configuration(layers: &[Vec<u8>], settings: &Value) -> String {
    let ids: Vec<_> = layers.iter().map(|layer| digest(layer)).collect();
    let (architecture, rootfs) = (config::architecture(), json!({ "diff_ids": ids }));
    json!({ "os": "linux", "architecture": architecture, "config": settings, "rootfs": rootfs })
        .to_string()
}

/// The older form of `docker save`.
fn saved(configuration: &str, blobs: &[Vec<u8>]) -> Vec<u8> {
    let names: Vec<_> = (0..blobs.len()).map(|i| format!("{i}/layer.tar")).collect();
    let mut tar = Tar::new().file("c.json", configuration);
    for (i, blob) in blobs.iter().enumerate() {
        tar = match blobs[..i].iter().position(|earlier| earlier == blob) {
            Some(earlier) => tar.symlink(&names[i], &format!("../{}", names[earlier])),
            None => tar.file(&names[i], blob),
        };
    }
    tar.file("manifest.json", json!([{ "Config": "c.json", "Layers": names }]).to_string()).finish()
}

fn image(layers: &[Vec<u8>]) -> Vec<u8> {
    saved(&configuration(layers, &Value::Null), layers)
}

/// A folder with images and a cache. No test uses the machine's engines.
struct Fixture {
    dir: TempDir,
    engines: Vec<String>,
    allowed: Amount,
    progress: RefCell<Vec<String>>,
}

impl Fixture {
    fn new() -> Fixture {
        let dir = tempfile::tempdir().unwrap();
        Fixture { dir, engines: Vec::new(), allowed: limits::IMAGE, progress: RefCell::default() }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn write(&self, name: &str, data: impl AsRef<[u8]>) {
        std::fs::create_dir_all(self.path(name).parent().unwrap()).unwrap();
        std::fs::write(self.path(name), data).unwrap();
    }

    fn open(&self, source: &str) -> Result<Source, Error> {
        let engines: Vec<_> = self.engines.iter().map(String::as_str).collect();
        Source::open(source, self.dir.path(), &|| Ok(self.path("cache")), &engines)
    }

    fn load(&self, source: &str) -> Result<Image, Error> {
        let progress = |line: &str| self.progress.borrow_mut().push(line.to_owned());
        crate::unpack(self.open(source)?, &self.path("cache"), self.allowed, &progress)
    }

    fn load_layers(&self, layers: &[Vec<u8>]) -> Result<Image, Error> {
        self.write("image.tar", image(layers));
        self.load("image.tar")
    }

    /// The folders of complete and incomplete layers.
    fn cached(&self) -> Vec<PathBuf> {
        children(&self.path("cache")).iter().flat_map(|ids| children(ids)).collect()
    }
}

fn children(folder: &Path) -> Vec<PathBuf> {
    std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).collect()
}

fn read(path: PathBuf) -> String {
    std::fs::read_to_string(path).unwrap()
}

#[track_caller]
fn assert_fails<T>(result: Result<T, Error>, expected: &str) {
    let Err(Error(message)) = result else { panic!("no error; expected {expected:?}") };
    assert!(message.contains(expected) && !message.contains('\n'), "{message}");
}

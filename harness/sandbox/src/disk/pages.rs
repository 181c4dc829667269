//! [`Unsynced`]: the last durable state of a file, as far as it has changed since. Writes go
//! straight to the file; a power failure restores the old pages.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;

use danso_vocab::Rng;
use serde::{Deserialize, Serialize};

/// Bytes in a page: the unit in which the kernel writes back.
pub(super) const PAGE: u64 = 4096;
/// Bytes in a sector: the unit that a disk writes atomically.
const SECTOR: usize = 512;
/// Probabilities are in millionths.
pub(super) const MILLION: u64 = 1_000_000;

/// The last durable state of a file that has changed since.
#[derive(Debug)]
pub(super) struct Unsynced {
    /// The durable size.
    size: u64,
    /// Durable contents of changed pages; the page at the durable end may be shorter.
    base: BTreeMap<u64, Box<[u8]>>,
    /// All changed pages, including those beyond the durable end.
    touched: BTreeSet<u64>,
}

/// How much unsynced data survives a power failure.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Keep {
    /// The probability that a page (or sector) reached the disk, in millionths.
    pub chance: u64,
    /// Whether pages can tear: each sector then survives or is lost independently.
    pub torn: bool,
}

/// The effects of a power failure on one file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct FileLoss {
    pub(super) lost: u64,
    pub(super) kept: u64,
    pub(super) torn: u64,
    pub(super) bytes: u64,
}

impl Unsynced {
    /// Starts tracking a file that is fully durable now.
    pub(super) fn read(file: &File) -> io::Result<Unsynced> {
        Ok(Unsynced {
            size: file.metadata()?.len(),
            base: BTreeMap::new(),
            touched: BTreeSet::new(),
        })
    }

    /// Saves the contents that are about to be overwritten. Returns the number of additional bytes
    /// held.
    pub(super) fn keep(&mut self, file: &File, offset: u64, len: u64) -> io::Result<u64> {
        let mut more = 0;
        if len == 0 {
            return Ok(more);
        }
        let last = offset.saturating_add(len - 1) / PAGE;
        for page in offset / PAGE..=last {
            if self.touched.contains(&page) {
                continue;
            }
            let at = page * PAGE;
            if at < self.size {
                let mut bytes = vec![0; (self.size - at).min(PAGE) as usize];
                file.read_exact_at(&mut bytes, at)?;
                more += bytes.len() as u64;
                self.base.insert(page, bytes.into());
            }
            self.touched.insert(page);
        }
        Ok(more)
    }

    /// Bytes of old contents held.
    pub(super) fn held(&self) -> u64 {
        self.base.values().map(|b| b.len() as u64).sum()
    }

    /// Restores the last durable state, except for the part that `keep` lets survive.
    pub(super) fn restore(self, file: &File, keep: Keep, rng: &mut Rng) -> io::Result<FileLoss> {
        let now = file.metadata()?.len();
        let mut file_loss = FileLoss::default();
        // A truncation is a single change to the file's inode: it either reached the disk or did
        // not.
        let mut size = self.size;
        if now < self.size && rng.chance(keep.chance, MILLION) {
            size = now;
        }
        for page in self.touched {
            let at = page * PAGE;
            let mut old = self.base.get(&page).map(|b| b.to_vec()).unwrap_or_default();
            old.resize(PAGE as usize, 0);
            let mut new = vec![0; PAGE as usize];
            let there = read_some(file, &mut new, at)?;
            let unit = if keep.torn { SECTOR } else { PAGE as usize };
            let (mut survived, units) = (0, PAGE as usize / unit);
            for start in (0..PAGE as usize).step_by(unit) {
                let sector = start..start + unit;
                if rng.chance(keep.chance, MILLION) {
                    survived += 1;
                    old[sector.clone()].copy_from_slice(&new[sector]);
                    if there > start {
                        size = size.max(at + there.min(start + unit) as u64);
                    }
                } else {
                    let differs = old[sector.clone()].iter().zip(&new[sector]);
                    file_loss.bytes += differs.filter(|(a, b)| a != b).count() as u64;
                }
            }
            match survived {
                0 => file_loss.lost += 1,
                n if n == units => file_loss.kept += 1,
                _ => file_loss.torn += 1,
            }
            file.write_all_at(&old, at)?;
        }
        file_loss.bytes = file_loss.bytes.max(now.saturating_sub(size));
        file.set_len(size)?;
        Ok(file_loss)
    }
}

/// Reads a page, or the part of it before the end of the file.
fn read_some(file: &File, buffer: &mut [u8], at: u64) -> io::Result<usize> {
    let mut done = 0;
    while done < buffer.len() {
        match file.read_at(&mut buffer[done..], at + done as u64)? {
            0 => break,
            n => done += n,
        }
    }
    Ok(done)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(contents: &[u8]) -> File {
        let file = tempfile::tempfile().unwrap();
        file.write_all_at(contents, 0).unwrap();
        file
    }

    fn contents(file: &File) -> Vec<u8> {
        let mut bytes = vec![0; file.metadata().unwrap().len() as usize];
        file.read_exact_at(&mut bytes, 0).unwrap();
        bytes
    }

    #[test]
    fn everything_unsynced_goes() {
        let old: Vec<u8> = (0..10_000u32).map(|i| i as u8).collect();
        let file = file(&old);
        let mut unsynced = Unsynced::read(&file).unwrap();
        unsynced.keep(&file, 3_000, 2_000).unwrap();
        file.write_all_at(&[7; 2_000], 3_000).unwrap();
        unsynced.keep(&file, 9_990, 9_000).unwrap();
        file.write_all_at(&[8; 9_000], 9_990).unwrap();
        assert_eq!(unsynced.held(), 10_000);
        let file_loss = unsynced.restore(&file, Keep::default(), &mut Rng::new(1)).unwrap();
        assert_eq!(contents(&file), old);
        assert_eq!((file_loss.lost, file_loss.kept, file_loss.torn), (5, 0, 0));
        assert!(file_loss.bytes >= 8_990, "{file_loss:?}");
    }

    #[test]
    fn a_cut_file_is_whole_again() {
        let file = file(&[1; 9_000]);
        let mut unsynced = Unsynced::read(&file).unwrap();
        unsynced.keep(&file, 100, 8_900).unwrap();
        file.set_len(100).unwrap();
        unsynced.restore(&file, Keep::default(), &mut Rng::new(1)).unwrap();
        assert_eq!(contents(&file), vec![1; 9_000]);
    }

    #[test]
    fn every_page_is_the_old_one_or_the_new_one() {
        for (seed, torn) in (0..40).zip([false, true].into_iter().cycle()) {
            let file = file(&[1; 5 * 4096 + 100]);
            let mut unsynced = Unsynced::read(&file).unwrap();
            unsynced.keep(&file, 0, 9 * PAGE).unwrap();
            file.write_all_at(&[2; 9 * 4096], 0).unwrap();
            let keep = Keep { chance: MILLION / 2, torn };
            let file_loss = unsynced.restore(&file, keep, &mut Rng::new(seed)).unwrap();
            let bytes = contents(&file);
            assert!(bytes.len() >= 5 * 4096 + 100 && bytes.len() <= 9 * 4096);
            assert_eq!(file_loss.lost + file_loss.kept + file_loss.torn, 9);
            assert_eq!(file_loss.torn > 0, torn);
            let unit = if torn { SECTOR } else { PAGE as usize };
            for (i, unit) in bytes.chunks(unit).enumerate() {
                let old = if i * unit.len() < 5 * 4096 + 100 { 1 } else { 0 };
                let whole = |byte| unit.iter().all(|b| *b == byte);
                let end = unit.contains(&1) && unit.contains(&0) && !unit.contains(&2);
                assert!(whole(2) || whole(old) || end, "{i}: {unit:?}");
            }
        }
    }
}

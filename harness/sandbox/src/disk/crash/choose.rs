//! Marks the changes that survive a power failure.
//!
//! The choice depends on the seed and on the order of the changes, but not on offsets or file
//! names, so the same fault at the same point repeats its state. If the model forbids a choice,
//! `one-lost` and `data` lose more, and the other subsets keep more. The cut of `prefix` is often
//! inside the last write, which leaves a partial record. That of `suffix` is mostly between two
//! writes, as when an index overtakes its log.

use std::ops::Range;

use danso_vocab::Rng;

use super::{Crash, CrashModel, Keep, MILLION, Subset};
use crate::disk::names::NameLog;
use crate::disk::ranges::{PAGE, Ranges, SECTOR, align, overlap, split};
use crate::disk::unsynced::{Edit, EditKind, Unsynced};

/// Half of all choices are among this many of the latest changes. Older ones often belong to files
/// that are never synced, such as logs for people.
const RECENT: usize = 4;

/// An unsynced change. It consists of parts that survive separately: the sectors of a write.
enum Change<'a> {
    Name(&'a mut bool),
    Truncation(&'a mut bool),
    /// With the durable size of its file.
    Write(&'a mut Edit, u64),
}

impl Change<'_> {
    fn parts(&self) -> u64 {
        let Change::Write(edit, _) = self else { return 1 };
        let sectors = align(&edit.span, SECTOR);
        (sectors.end - sectors.start) / SECTOR
    }

    fn keep(&mut self, parts: Range<u64>) {
        match self {
            Change::Name(kept) | Change::Truncation(kept) => **kept |= !parts.is_empty(),
            Change::Write(edit, _) => {
                let [start, end] =
                    [parts.start, parts.end].map(|part| (edit.span.start / SECTOR + part) * SECTOR);
                edit.kept.insert(overlap(&(start..end), &edit.span));
            }
        }
    }

    fn keep_all(&mut self) {
        self.keep(0..self.parts());
    }

    /// Keeps its name or size, but no data.
    fn keep_metadata(&mut self, model: CrashModel) {
        match self {
            Change::Write(edit, _) => {
                edit.keeps_size = model == CrashModel::Posix && edit.after > edit.before;
            }
            _ => self.keep_all(),
        }
    }

    fn is_mapped(&self) -> bool {
        matches!(self, Change::Write(edit, _) if edit.kind == EditKind::Write { is_mapped: true })
    }
}

/// Chooses among all changes in their order. No draw depends on an offset or a name.
pub(in crate::disk) fn choose(
    crash: Crash,
    files: &mut [Unsynced],
    names: &mut NameLog,
    rng: &mut Rng,
) {
    let Crash { model, subset, keep } = crash;
    let subset = subset.unwrap_or(if keep.chance > 0 { Subset::Random } else { Subset::None });
    if model == CrashModel::Journal {
        keep_in_order(files, names);
    }
    let mut changes = in_order(files, names);
    match subset {
        _ if changes.is_empty() => return,
        Subset::None => return,
        Subset::Random => random(&mut changes, model, keep, rng),
        Subset::Prefix => prefix(&mut changes, model, rng),
        Subset::Suffix => suffix(&mut changes, rng),
        Subset::OneLost => one_lost(&mut changes, rng),
        Subset::Metadata => changes.iter_mut().for_each(|change| change.keep_metadata(model)),
        Subset::Data => data(&mut changes, model),
    }
    match subset {
        Subset::OneLost | Subset::Data => lose_dependents(model, files, names),
        Subset::Random => {
            if model == CrashModel::Journal {
                keep_first(names, names.those(true).len());
            }
            keep_dependencies(model, unit(keep), files, names);
        }
        _ => keep_dependencies(model, SECTOR, files, names),
    }
}

/// Chooses page by page, with the draws that plans without a subset rely on. The files are merged,
/// and each has its own stream, so that the contents of one do not shift the draws of another.
pub(in crate::disk) fn choose_pages(
    keep: Keep,
    files: &mut [Unsynced],
    streams: Vec<Rng>,
    names: &mut NameLog,
    rng: &mut Rng,
) {
    for (file, mut stream) in files.iter_mut().zip(streams) {
        let keeps_size = match file.current_size() < file.size {
            true => stream.chance(keep.chance, MILLION),
            false => keep.chance == MILLION,
        };
        let pages: Ranges = file.edits.iter().map(|edit| align(&edit.span, PAGE)).collect();
        let units = pages.iter().flat_map(|range| split(range, unit(keep)));
        let kept: Ranges = units.filter(|_| stream.chance(keep.chance, MILLION)).collect();
        for edit in &mut file.edits {
            match edit.is_write() {
                true => edit.kept = kept.within(&edit.span),
                false => edit.keeps_size = keeps_size,
            }
        }
    }
    if rng.chance(keep.chance, MILLION) {
        keep_first(names, rng.between(0, names.changes.len() as u64) as usize);
    }
    keep_dependencies(CrashModel::Journal, unit(keep), files, names);
}

fn unit(keep: Keep) -> u64 {
    if keep.torn { SECTOR } else { PAGE }
}

fn keep_first(names: &mut NameLog, count: usize) {
    names.changes.values_mut().enumerate().for_each(|(i, change)| change.is_kept = i < count);
}

fn in_order<'a>(files: &'a mut [Unsynced], names: &'a mut NameLog) -> Vec<Change<'a>> {
    let names = names.changes.iter_mut();
    let mut all: Vec<_> =
        names.map(|(order, it)| (*order, Change::Name(&mut it.is_kept))).collect();
    for Unsynced { edits, size, .. } in files {
        all.extend(edits.iter_mut().map(|edit| match edit.is_write() {
            true => (edit.order, Change::Write(edit, *size)),
            false => (edit.order, Change::Truncation(&mut edit.keeps_size)),
        }));
    }
    // What the journal has committed is not a choice.
    all.retain(|(_, change)| !matches!(change, Change::Name(true) | Change::Truncation(true)));
    all.sort_by_key(|(order, _)| *order);
    all.into_iter().map(|(_, change)| change).collect()
}

fn random(changes: &mut [Change<'_>], model: CrashModel, keep: Keep, rng: &mut Rng) {
    // From the latest on: the number of older changes differs more between runs.
    for change in changes.iter_mut().rev() {
        let mut stream = rng.fork();
        if stream.chance(keep.chance, MILLION) {
            change.keep_metadata(model);
        }
        if let Change::Write(edit, _) = change {
            let units = split(edit.span.clone(), unit(keep));
            edit.kept = units.filter(|_| stream.chance(keep.chance, MILLION)).collect();
        }
    }
}

fn prefix(changes: &mut [Change<'_>], model: CrashModel, rng: &mut Rng) {
    let (index, part) = cut(changes, 5, rng);
    changes[..index].iter_mut().for_each(Change::keep_all);
    if part > 0 {
        changes[index].keep(0..part);
        changes[index].keep_metadata(model);
    }
}

fn suffix(changes: &mut [Change<'_>], rng: &mut Rng) {
    let (index, part) = cut(changes, 1, rng);
    let parts = changes[index].parts();
    changes[index].keep(part..parts);
    changes[index + 1..].iter_mut().for_each(Change::keep_all);
}

/// The first change after a random cut, and its first such part. In `eighths` of eight cases the cut
/// is inside a write, mostly the last one. It is at the beginning only if there is no other place.
fn cut(changes: &[Change<'_>], eighths: u64, rng: &mut Rng) -> (usize, u64) {
    let (is_inside, is_last) = (rng.chance(eighths, 8) || changes.len() == 1, rng.chance(3, 4));
    let divisible: Vec<_> = (0..changes.len()).filter(|i| changes[*i].parts() > 1).collect();
    let last = divisible.iter().copied().rfind(|i| is_last && !changes[*i].is_mapped());
    match last.or(pick(changes, &divisible, rng)).filter(|_| is_inside) {
        Some(index) => (index, rng.between(1, changes[index].parts() - 1)),
        None => (pick(changes, &Vec::from_iter(1..changes.len()), rng).unwrap_or(0), 0),
    }
}

/// One of the changes with these indices.
fn pick(changes: &[Change<'_>], among: &[usize], rng: &mut Rng) -> Option<usize> {
    let mut rng = rng.fork();
    // Memory maps are written back when their process is killed, so they only seem recent.
    let recent = among.iter().rev().filter(|index| !changes[**index].is_mapped());
    let recent: Vec<_> = recent.copied().take(RECENT).collect();
    let among = if rng.chance(1, 2) && !recent.is_empty() { &recent } else { among };
    rng.pick(among).copied()
}

fn one_lost(changes: &mut [Change<'_>], rng: &mut Rng) {
    // Losing only the very last part would leave a prefix.
    let parts = |index: usize| changes[index].parts() - u64::from(index + 1 == changes.len());
    let among: Vec<_> = (0..changes.len()).filter(|index| parts(*index) > 0).collect();
    let Some(lost) = pick(changes, &among, rng) else { return };
    let part = rng.below(parts(lost));
    for (index, change) in changes.iter_mut().enumerate() {
        if index == lost {
            change.keep(0..part);
            change.keep(part + 1..change.parts());
        } else {
            change.keep_all();
        }
    }
}

fn data(changes: &mut [Change<'_>], model: CrashModel) {
    for change in changes {
        let Change::Write(edit, size) = change else { continue };
        edit.kept.insert(edit.span.clone());
        if model == CrashModel::Posix && edit.after > *size {
            edit.kept.truncate(*size / SECTOR * SECTOR);
        }
    }
}

/// Completes a choice to a state of the model by keeping more.
fn keep_dependencies(model: CrashModel, unit: u64, files: &mut [Unsynced], names: &mut NameLog) {
    files.iter_mut().for_each(|file| file.keep_dependencies(unit));
    match model {
        CrashModel::Posix => names.propagate(true),
        CrashModel::Journal => {
            let kept = files.iter().map(Unsynced::last_kept_truncation).chain(names.those(true));
            names.keep_until(kept.max().unwrap_or_default());
        }
    }
}

/// Also keeps the names and truncations that precede the last commit of the journal, or one that is kept.
pub(in crate::disk) fn keep_in_order(files: &mut [Unsynced], names: &mut NameLog) {
    let kept = files.iter().map(Unsynced::last_kept_truncation).chain(names.those(true));
    let mut until = kept.fold(names.committed, u64::max);
    let edits = files.iter_mut().flat_map(|file| &mut file.edits);
    let mut truncations: Vec<_> = edits.filter(|edit| !edit.is_write()).collect();
    truncations.sort_by_key(|edit| edit.first_order());
    for edit in truncations {
        if edit.first_order() <= until {
            edit.keeps_size = true;
            until = until.max(edit.order);
        }
    }
    names.keep_until(until);
}

/// Completes a choice to a state of the model by losing more.
fn lose_dependents(model: CrashModel, files: &mut [Unsynced], names: &mut NameLog) {
    let mut until = u64::MAX;
    match model {
        CrashModel::Posix => names.propagate(false),
        CrashModel::Journal => {
            let truncations = files.iter().filter_map(Unsynced::first_lost_truncation);
            let lost = truncations.chain(names.those(false));
            until = lost.min().map_or(until, |lost| lost - 1);
            names.keep_until(until);
        }
    }
    files.iter_mut().for_each(|file| file.lose_dependents(until));
}

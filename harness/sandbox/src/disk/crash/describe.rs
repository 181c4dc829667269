//! Counts and lists the changes that survived a power failure, and those that did not.

use std::collections::BTreeMap;
use std::ops::Range;

use super::{Aftermath, ChangeList, Loss};
use crate::disk::names::NameLog;
use crate::disk::ranges::{PAGE, Ranges};
use crate::disk::unsynced::{Edit, Unsynced};

/// The number of lines of each list.
const MAX_LINES: usize = 16;
/// The number of ranges in one line.
const MAX_RANGES: usize = 3;

/// A line that may never be needed.
enum Line<'a> {
    Name(&'a str),
    Size(&'a str, &'a Edit),
    Write(&'a str, &'a Edit, Ranges),
    Dropped(&'a str, Ranges),
}

pub(in crate::disk) fn describe(files: &[Unsynced], names: &NameLog) -> Aftermath {
    let (mut survived, mut lost) = (Vec::new(), Vec::new());
    for (order, change) in &names.changes {
        let list = if change.is_kept { &mut survived } else { &mut lost };
        list.push((*order, Line::Name(&change.text)));
    }
    let mut loss =
        Loss { names: lost.len() as u64, changes: names.changes.len() as u64, ..Loss::default() };
    for file in files {
        count(file, &mut loss);
        for edit in &file.edits {
            let size = (edit.order, Line::Size(&file.name, edit));
            if !edit.is_write() {
                let list = if edit.keeps_size { &mut survived } else { &mut lost };
                list.push(size);
                continue;
            }
            survived.extend((edit.keeps_size && edit.size_of_data() < edit.after).then_some(size));
            for (list, part) in [(&mut survived, edit.kept.clone()), (&mut lost, edit.lost())] {
                if !part.is_empty() {
                    list.push((edit.order, Line::Write(&file.name, edit, part)));
                }
            }
        }
        // At the end, where they are not left out.
        let dropped = Some(file.dropped()).filter(|pages| !pages.is_empty());
        lost.extend(dropped.map(|pages| (u64::MAX, Line::Dropped(&file.name, pages))));
    }
    let renames = files.iter().filter_map(Unsynced::rename_without_data);
    let renames = renames.filter(|(order, _)| names.changes.get(order).is_none_or(|it| it.is_kept));
    let unsynced_rename = renames.max().map(|(_, name)| name.clone());
    Aftermath {
        loss,
        survived: latest(survived),
        lost: latest(lost),
        needs_posix: false,
        unsynced_rename,
    }
}

fn count(file: &Unsynced, loss: &mut Loss) {
    let (mut kept, mut bytes) = (Ranges::default(), file.dropped());
    for edit in &file.edits {
        kept.extend(edit.kept.aligned(PAGE));
        bytes.extend(edit.lost().iter());
    }
    let lost: Ranges = bytes.aligned(PAGE).collect();
    let torn: u64 = lost.iter().map(|pages| kept.within(&pages).bytes()).sum();
    loss.files += 1;
    loss.lost += (lost.bytes() - torn) / PAGE;
    loss.kept += (kept.bytes() - torn) / PAGE;
    loss.torn += torn / PAGE;
    loss.bytes += bytes.bytes();
}

/// The latest lines of each file and the latest names, so that a busy file hides no other change.
fn latest(mut lines: Vec<(u64, Line<'_>)>) -> ChangeList {
    lines.sort_by_key(|(order, _)| *order);
    let omitted = lines.len().saturating_sub(MAX_LINES);
    let mut counts = BTreeMap::<&str, usize>::new();
    let mut ranked = Vec::new();
    for (position, (_, line)) in lines.iter().enumerate().rev() {
        let count = counts.entry(match line {
            Line::Name(_) => "",
            Line::Size(file, _) | Line::Write(file, ..) | Line::Dropped(file, _) => file,
        });
        ranked.push((*count.and_modify(|count| *count += 1).or_default(), position));
    }
    ranked.sort_by_key(|(rank, _)| *rank);
    ranked.truncate(MAX_LINES);
    ranked.sort_by_key(|(_, position)| *position);
    let lines = ranked.into_iter().map(|(_, position)| text(&lines[position].1)).collect();
    ChangeList { lines, omitted: omitted as u64 }
}

fn text(line: &Line<'_>) -> String {
    match line {
        Line::Name(text) => (*text).to_owned(),
        Line::Size(name, Edit { before, after, .. }) => {
            let verb = if after > before { "extend" } else { "truncate" };
            format!("{verb} {name}, size {before} to {after}")
        }
        Line::Write(name, edit, part) if part.gaps(&edit.span).is_empty() => {
            format!("write {name}, {}", bytes(part))
        }
        Line::Write(name, edit, part) => {
            format!("write {name}, {} (of {})", bytes(part), range(edit.span.clone()))
        }
        Line::Dropped(name, pages) => {
            format!("writes to {name} within {}, dropped by a failed fsync", bytes(pages))
        }
    }
}

fn bytes(ranges: &Ranges) -> String {
    let first = ranges.iter().take(MAX_RANGES).map(range).collect::<Vec<_>>().join(", ");
    match ranges.iter().skip(MAX_RANGES).count() {
        0 if ranges.bytes() == 1 => format!("byte {first}"),
        0 => format!("bytes {first}"),
        1 => format!("bytes {first} and 1 more range"),
        more => format!("bytes {first} and {more} more ranges"),
    }
}

fn range(Range { start, end }: Range<u64>) -> String {
    if end == start + 1 { start.to_string() } else { format!("{start} to {}", end - 1) }
}

//! Properties that hold for any bytes that are read as a history.

use danso_vocab::History;
use danso_import::history::{FileFormat, ReadOptions, Tail, read_with};

/// Reads bytes in a format, or in the detected one, and checks the result.
///
/// # Panics
/// If the history is not well formed, or if another way of reading gives another history.
pub fn read(format: Option<FileFormat>, bytes: &[u8]) {
    // The expected keys are not part of the bytes, but must vary.
    let independent = [None, Some(true), Some(false)][bytes.len() % 3];
    let read = |lenient, tail| {
        let mut options = ReadOptions::default();
        (options.format, options.lenient) = (format, lenient);
        (options.tail, options.independent) = (tail, independent);
        read_with(bytes, &options)
    };
    let lenient = read(true, Tail::Strict);
    if let Ok(loaded) = &lenient {
        well_formed(&loaded.history);
    }
    if let Ok(loaded) = read(true, Tail::Torn) {
        well_formed(&loaded.history);
    }
    let Ok(strict) = read(false, Tail::Strict) else { return };
    // A well-formed history needs no repair.
    let lenient = lenient.expect("leniency refuses what is well formed");
    assert_eq!(words(&strict.history), words(&lenient.history));
}

fn words(history: &History) -> Vec<String> {
    let ranks = |op: danso_vocab::Op<'_>| format!("{op} {} {}", op.inv_rank(), op.res_rank());
    history.ops().map(ranks).chain(history.notes().map(|note| format!("{note:?}"))).collect()
}

/// Ranks are dense, rows are in order of invocation, and ids can be found.
fn well_formed(history: &History) {
    let mut ranks: Vec<u32> = history
        .ops()
        .flat_map(|op| [op.inv_rank(), op.res_rank()])
        .filter(|rank| *rank != History::NEVER)
        .collect();
    ranks.sort_unstable();
    assert!(ranks.iter().copied().eq(0..ranks.len() as u32));
    let mut last = None;
    for op in history.ops() {
        assert!(op.inv_rank() < op.res_rank());
        assert!(last < Some(op.inv_rank()));
        last = Some(op.inv_rank());
        assert_eq!(history.op(op.id()).map(|found| found.row()), Some(op.row()));
    }
    assert!(history.bytes() >= history.len() * History::ROW_BYTES);
}

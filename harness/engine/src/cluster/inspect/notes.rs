//! Prepares lines for the notes of an inspection.

/// The maximum number of bytes of a recorded line.
pub(super) const MAX_LINE_BYTES: usize = 400;

/// The beginning of a line, for a note.
pub(super) fn clipped(line: &str) -> String {
    match line.floor_char_boundary(MAX_LINE_BYTES) {
        end if end == line.len() => line.to_owned(),
        end => format!("{}…", &line[..end]),
    }
}

/// The notes that `work` records, for tests.
#[cfg(test)]
pub(super) fn recorded(
    work: impl FnOnce(std::sync::Arc<crate::record::recorder::Recorder>),
) -> danso_vocab::History {
    use danso_import::jsonl::{Tail, read};
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("history.jsonl");
    let recorder = crate::record::recorder::Recorder::create(
        &path,
        danso_liveness::Monitor::new(Default::default()),
        Default::default(),
    )
    .unwrap();
    work(recorder.clone());
    recorder.finish().unwrap();
    read(&std::fs::read(&path).unwrap(), Tail::Strict).unwrap().history
}

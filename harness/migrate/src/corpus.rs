//! Corpora whose index has no hashes: their schedules are named by the number of their run.

/// The name of the file with the schedule of this run.
pub fn numbered_schedule(run: u32) -> String {
    format!("{run:06}.json")
}

/// Whether a file has such a name.
pub fn is_numbered_schedule(name: &str) -> bool {
    let number = name.strip_suffix(".json");
    number.is_some_and(|it| it.len() == 6 && it.bytes().all(|digit| digit.is_ascii_digit()))
}

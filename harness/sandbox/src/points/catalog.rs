//! [`Catalog`]: counts the points of a node in its supervisor, and chooses the occurrences whose
//! times are recorded.

use std::collections::BTreeMap;
use std::io;
use std::time::{Duration, Instant};

use danso_vocab::point::{CallKind, Point};

use super::message::{Count, Counters, Report};

/// The number of points of one kind in one directory. Further files there are counted as `*`.
const MAX_IN_DIRECTORY: usize = 64;
/// The number of occurrences after each start that are samples.
const FIRST_SAMPLES: u8 = 4;
/// Later, an occurrence is a sample if the previous sample is this old.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(200);
/// After a pause of this length, so many occurrences are samples.
const PAUSE: Duration = Duration::from_secs(1);
const SAMPLES_AFTER_PAUSE: u8 = 3;

#[derive(Debug)]
struct Entry {
    counter: usize,
    count: Count,
    /// The number of the next occurrences that are samples in any case.
    due: u8,
    /// The times of the last occurrence and the last sample.
    last: Instant,
    sampled: Instant,
}

/// See the [module](self).
#[derive(Debug)]
pub(super) struct Catalog {
    counters: Counters,
    entries: BTreeMap<Point, Entry>,
    /// The number of points that each point `CALL DIRECTORY/*` stands for.
    directories: BTreeMap<Point, usize>,
    omitted: Count,
}

impl Catalog {
    /// Continues the counts of the `known` points of earlier starts.
    pub(super) fn new(counters: Counters, known: Vec<Point>) -> io::Result<Catalog> {
        let omitted = counters.read(Counters::MAX)?;
        let (entries, directories) = (BTreeMap::new(), BTreeMap::new());
        let mut catalog = Catalog { counters, entries, directories, omitted };
        for point in known {
            catalog.add(point, catalog.counters.read(catalog.entries.len())?);
        }
        Ok(catalog)
    }

    fn add(&mut self, point: Point, count: Count) {
        *self.directories.entry(any_beside(&point)).or_default() += 1;
        let (counter, now) = (self.entries.len(), Instant::now());
        let entry = Entry { counter, count, due: FIRST_SAMPLES, last: now, sampled: now };
        self.entries.insert(point, entry);
    }

    /// Counts an occurrence. Returns what the controller must learn of it.
    pub(super) fn count(
        &mut self,
        point: &Point,
        during_start: bool,
        now: Instant,
    ) -> io::Result<Vec<Report>> {
        let mut reports = Vec::new();
        let (any, mut point) = (self.any_if_crowded(point), point);
        if let Some(any) = &any {
            point = any;
        }
        if !self.entries.contains_key(point) && self.entries.len() < Counters::MAX {
            self.add(point.clone(), Count::default());
            reports.push(Report::New { point: point.to_string() });
        }
        let Some(entry) = self.entries.get_mut(point) else {
            self.omitted.total += 1;
            return self.counters.write(Counters::MAX, self.omitted).map(|()| reports);
        };
        entry.count.total += 1;
        entry.count.during_start += u64::from(during_start);
        self.counters.write(entry.counter, entry.count)?;
        if now - std::mem::replace(&mut entry.last, now) >= PAUSE {
            entry.due = entry.due.max(SAMPLES_AFTER_PAUSE);
        }
        if entry.due > 0 || now - entry.sampled >= SAMPLE_INTERVAL {
            (entry.due, entry.sampled) = (entry.due.saturating_sub(1), now);
            let (counter, nth) = (entry.counter, entry.count.total);
            reports.push(Report::Sample { counter, nth, during_start });
        }
        Ok(reports)
    }

    /// The point under which a new one is counted if its directory has too many.
    fn any_if_crowded(&self, point: &Point) -> Option<Point> {
        if self.entries.contains_key(point) || point.call() == CallKind::Send {
            return None;
        }
        let any = any_beside(point);
        self.directories.get(&any).is_some_and(|points| *points >= MAX_IN_DIRECTORY).then_some(any)
    }
}

/// The point of the same call on any file in the same directory.
fn any_beside(point: &Point) -> Point {
    let directory = point.name().rsplit_once('/').map_or("", |(directory, _)| directory);
    Point::file(point.call(), &format!("{directory}/*"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn catalog() -> Catalog {
        Catalog::new(Counters::new().unwrap(), Vec::new()).unwrap()
    }

    #[test]
    fn the_number_of_points_is_limited() {
        let (mut catalog, now) = (catalog(), Instant::now());
        let word = |n: usize| format!("x{}y{}", "z".repeat(n % 10), "z".repeat(n / 10));
        let mut write = |directory, file| {
            let point =
                Point::file(CallKind::Write, &format!("{}/{}", word(directory), word(file)));
            catalog.count(&point, false, now).unwrap()
        };
        (0..100).for_each(|file| drop(write(0, file)));
        assert!(matches!(write(1, 0)[0], Report::New { .. }), "other directories are recorded");
        (0..1000).for_each(|n| drop(write(2 + n / 50, n % 50)));
        assert_eq!(catalog.entries[&"write xy/*".parse().unwrap()].count.total, 36);
        assert_eq!(catalog.entries.len(), Counters::MAX);
        let counts = (0..=Counters::MAX).map(|n| catalog.counters.read(n).unwrap().total);
        assert_eq!(counts.sum::<u64>(), 1101);
    }

    #[test]
    fn samples_follow_starts_and_pauses() {
        let (mut catalog, start) = (catalog(), Instant::now());
        let point = Point::file(CallKind::Fsync, "log");
        let mut is_sample = |ms: &u64| {
            let now = start + Duration::from_millis(*ms);
            !catalog.count(&point, false, now).unwrap().is_empty()
        };
        let times = [0, 1, 2, 3, 4, 100, 203, 204, 1300, 1301, 1302, 1303];
        let samples: Vec<_> = times.into_iter().filter(|ms| is_sample(ms)).collect();
        assert_eq!(samples, [0, 1, 2, 3, 203, 1300, 1301, 1302]);
    }
}

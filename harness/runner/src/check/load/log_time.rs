//! Parses the time of a log line, in the notations that programs commonly use.

use danso_vocab::Timestamp;

/// The number of bytes at the start of a line that are searched for a time.
const MAX_OFFSET: usize = 160;

/// The first date with a time of day in a line.
pub(super) fn parse(line: &str) -> Option<Timestamp> {
    let bytes = line.as_bytes();
    let starts = (0..bytes.len().min(MAX_OFFSET))
        .filter(|i| bytes[*i].is_ascii_digit() && (*i == 0 || !bytes[*i - 1].is_ascii_digit()));
    starts.filter_map(|i| line.get(i..)).find_map(|rest| Some(Timestamp::read(rest)?.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_read_as_programs_write_them() {
        let wanted: Timestamp = "2026-11-21T21:54:11.123Z".parse().unwrap();
        for line in [
            "2026-11-21T21:54:11.123Z INFO up",
            r#"{"level":"info","ts":"2026-11-21T21:54:11.123000Z","msg":"up"}"#,
            "2026-11-21 21:54:11,123 [myid:1] - INFO",
            "2026-11-21 21:54:11.123 UTC [812] LOG:  up",
            "2026-11-21 22:54:11.123000+01:00 [info] <0.9.0> up",
            "2026-11-21T16:54:11.123-0500 I up",
            "[812] 2026/11/21 21:54:11.123000 [INF] up",
            "12101:M 21 Nov 2026 21:54:11.123 * Ready",
        ] {
            assert_eq!(parse(line), Some(wanted), "{line}");
        }
    }

    #[test]
    fn what_is_not_a_time_is_none() {
        for line in [
            "",
            "became leader term=2026-11",
            "2026-13-41T21:54:11Z",
            "2026-11/21 21:54:11",
            "10.77.0.1:7400",
            "21 Nov",
            "é2026-11-21",
            "99999999999999999999",
        ] {
            assert_eq!(parse(line), None, "{line}");
        }
    }
}

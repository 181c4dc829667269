//! Dates of cookies (RFC 6265, section 5.1.1). The crate `cookie` reads only four fixed formats, so
//! each date is rewritten in the first of them.

use std::ops::RangeInclusive;

use jiff::civil::DateTime;

const MONTHS: [&str; 12] =
    ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"];

/// A `Set-Cookie` line with its valid dates in that format, and without the others.
pub(super) fn normalize(line: &str) -> String {
    let attribute = |(position, text): (usize, &str)| match text.split_once('=') {
        Some((name, date)) if position > 0 && name.trim().eq_ignore_ascii_case("expires") => {
            Some(parse(date)?.strftime("Expires=%a, %d %b %Y %T GMT").to_string())
        }
        _ => Some(text.to_owned()),
    };
    line.split(';').enumerate().filter_map(attribute).collect::<Vec<_>>().join(";")
}

/// The number with so many digits at the beginning of a token, and the rest.
fn number(token: &str, digits: RangeInclusive<usize>) -> Option<(i16, &str)> {
    let (number, rest) = token.split_at(token.bytes().take_while(u8::is_ascii_digit).count());
    Some((number.parse().ok().filter(|_| digits.contains(&number.len()))?, rest))
}

fn time_of_day(token: &str) -> Option<[i8; 3]> {
    let (hour, rest) = number(token, 1..=2)?;
    let (minute, rest) = number(rest.strip_prefix(':')?, 1..=2)?;
    let (second, _) = number(rest.strip_prefix(':')?, 1..=2)?;
    Some([hour, minute, second].map(|it| it as i8))
}

fn parse(text: &str) -> Option<DateTime> {
    let (mut time, mut day, mut month, mut year) = (None, None, None, None);
    let is_delimiter = |c: char| matches!(c, '\t' | ' ') || c.is_ascii_punctuation() && c != ':';
    for token in text.to_ascii_lowercase().split(is_delimiter) {
        if let (None, Some(found)) = (time, time_of_day(token)) {
            time = Some(found);
        } else if let (None, Some((found, _))) = (day, number(token, 1..=2)) {
            day = Some(found as i8);
        } else if let (None, Some(found)) =
            (month, MONTHS.iter().position(|it| token.starts_with(it)))
        {
            month = Some(found as i8 + 1);
        } else if let (None, Some((found, _))) = (year, number(token, 2..=4)) {
            year = Some(found);
        }
    }
    let year = match year? {
        short @ 0..70 => 2000 + short,
        short @ 70..100 => 1900 + short,
        ..1601 => return None,
        year => year,
    };
    let [hour, minute, second] = time?;
    DateTime::new(year, month?, day?, hour, minute, second, 0).ok()
}

#[cfg(test)]
mod tests {
    use cookie_store::RawCookie;

    use super::*;

    fn expiry(date: &str) -> Option<i64> {
        let cookie = RawCookie::parse(normalize(&format!("expires=x; EXPIRES = {date}; Path=/")));
        let cookie = cookie.unwrap();
        assert_eq!((cookie.value(), cookie.path()), ("x", Some("/")));
        cookie.expires_datetime().map(|it| it.unix_timestamp())
    }

    #[test]
    fn every_spelling_of_a_date_is_read() {
        for date in [
            "Thu, 01 Jan 1970 00:00:07 GMT",
            "Thu, 01 Jan 1970 00:00:07 -0000",
            "Thu, 01-Jan-1970 00:00:07 UTC",
            "Mon, 1 Jan 1970 0:0:7 GMT",
            "Thursday, 01-JAN-70 00:00:07 GMT",
            "Thu Jan  1 00:00:07 1970",
            "\"1st January 1970, 00:00:07.5\"",
        ] {
            assert_eq!(expiry(date), Some(7), "{date}");
        }
        for date in
            ["", "0", "é", "1 Jan 1970", "31 Feb 1970 0:0:0", "1 Jan 1600 0:0:0", "1 Jan 70 24:0:0"]
        {
            assert_eq!(expiry(date), None, "{date}");
        }
    }
}

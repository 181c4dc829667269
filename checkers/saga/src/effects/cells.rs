//! Ids and amounts, as databases and spreadsheets write them.

use std::borrow::Cow;

use danso_checkers_common::brief::brief;
use danso_import::history::words;
use danso_vocab::Value;

use crate::table::decimal;

/// The significant digits that a spreadsheet keeps.
const SPREADSHEET_DIGITS: usize = 15;

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// One spelling of a UUID, whose letter case means nothing (RFC 9562), and of `7` and `7.0`.
pub(crate) fn canonical_id(id: &str) -> Cow<'_, str> {
    let bare = id.trim_start_matches("urn:uuid:").trim_matches(['{', '}']);
    let is_uuid = bare.len() == 32 || bare.split('-').map(str::len).eq([8, 4, 4, 4, 12]);
    if is_uuid && bare.bytes().filter(u8::is_ascii_hexdigit).count() == 32 {
        return bare.replace('-', "").to_ascii_lowercase().into();
    }
    id.strip_suffix(".0").filter(|whole| is_digits(whole)).unwrap_or(id).into()
}

/// What ids have in common that may be spellings of one.
pub(crate) fn loose_id(id: &str) -> String {
    id.trim_matches(['"', '\'']).trim_start_matches('0').replace(',', "").to_lowercase()
}

/// Rejects an id such as `1.76123E+18`. `12e45` is more likely hexadecimal.
pub(crate) fn check_id(id: &str) -> Result<(), String> {
    let is_number = || id.replace(',', ".").parse::<f64>().is_ok();
    if id.contains(['.', ',', '+']) && is_number() && words::lacks_digits(id) {
        return Err(format!(
            "the id `{}` is a rounded number, so different ids may look the same: export the column as text",
            brief(id)
        ));
    }
    Ok(())
}

/// Whether a long number ends with zeros where a spreadsheet would have put them.
pub(crate) fn may_be_rounded(id: &str) -> bool {
    id.len() > SPREADSHEET_DIGITS + 1
        && is_digits(id)
        && id.trim_end_matches('0').len() <= SPREADSHEET_DIGITS
}

/// The size of an amount in billionths, also of `-$1,200.50` and `1.200,50 €`. `1,200` is ambiguous.
pub(crate) fn amount(value: &Value) -> Option<i128> {
    if let Some((amount, _)) = decimal(value) {
        return Some(amount.abs());
    }
    let text = value.str()?.trim_matches(|c: char| c.is_whitespace() || "+-()$€£¥".contains(c));
    let (whole, fraction) = match text.rfind(['.', ',']).map(|at| text.split_at(at)) {
        Some((whole, rest)) if whole.contains(&rest[..1]) => (text, ""),
        Some((whole, rest)) if rest.len() == 4 && whole.len() <= 3 => return None,
        Some((whole, rest)) => (whole, &rest[1..]),
        None => (text, ""),
    };
    let groups: Vec<&str> = whole.split([',', '.', '\'', ' ', '\u{a0}', '\u{202f}']).collect();
    let is_grouped = groups[1..].iter().all(|group| group.len() == 3);
    let (amount, _) = decimal(&format!("0{}.{fraction}", groups.concat()).into())?;
    (is_grouped && text.contains(|c: char| c.is_ascii_digit())).then_some(amount)
}

//! Numbers of any size and precision as [`Value`]s, without rounding.
//!
//! A number that equals a 64-bit integer is that integer, however it is written: `2.0`, `2e0`, `4/2`.
//! Any other is its *canonical text*, which is the same for equal numbers: `1.50`, `15e-1` and `3/2`
//! are all `1.5`.
//!
//! No crate for big numbers is used, because numbers are only normalized, never computed with.

use crate::Value;

/// A number whose plain notation needs more zeros than these gets an exponent.
const MAX_ZEROS: i128 = 32;

/// The value of a decimal number with optional sign, fraction and exponent. `None` for other text.
#[doc(hidden)]
pub fn decimal(text: &str) -> Option<Value> {
    let (sign, unsigned) = signed(text);
    let (mantissa, exponent) = unsigned.split_once(['e', 'E']).unwrap_or((unsigned, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let digits = [whole, fraction].concat();
    if !is_digits(&digits) || !is_digits(signed(exponent).1) {
        return None;
    }
    Some(match exponent.parse::<i64>() {
        Ok(exponent) => scaled(sign, &digits, i128::from(exponent) - fraction.len() as i128),
        // No program computes with such exponents.
        Err(_) => Value::Str(text.to_owned()),
    })
}

/// The value of a ratio of integers. One without a finite decimal notation is reduced: `1/3`. `None`
/// for other text.
#[doc(hidden)]
pub fn ratio(text: &str) -> Option<Value> {
    let (sign, unsigned) = signed(text);
    let (over, under) = unsigned.split_once('/')?;
    if !is_digits(over) || !is_digits(under) {
        return None;
    }
    let (Ok(over), Ok(under @ 1..)) = (over.parse::<u128>(), under.parse::<u64>()) else {
        // Clojure prints ratios reduced, so equal ones have the same text.
        return Some(Value::Str(format!("{sign}{unsigned}")));
    };
    let divisor = gcd(over, u128::from(under));
    let (over, under) = (over / divisor, u128::from(under) / divisor);
    // Long division. A denominator of 64 bits gives at most 63 decimals, if they end at all.
    let (mut digits, mut rest, mut decimals) = ((over / under).to_string(), over % under, 0);
    while rest != 0 && decimals < 64 {
        digits.push(char::from(b'0' + (rest * 10 / under) as u8));
        (rest, decimals) = (rest * 10 % under, decimals + 1);
    }
    Some(match rest {
        0 => scaled(sign, &digits, -decimals),
        _ => Value::Str(format!("{sign}{over}/{under}")),
    })
}

/// The value of `digits` × 10^`exponent`.
fn scaled(sign: &str, digits: &str, exponent: i128) -> Value {
    let padded = digits.trim_start_matches('0');
    let digits = padded.trim_end_matches('0');
    if digits.is_empty() {
        return Value::Int(0);
    }
    let exponent = exponent + (padded.len() - digits.len()) as i128;
    // The number of digits before the decimal point.
    let point = digits.len() as i128 + exponent;
    let zeros = |count: i128| "0".repeat(count as usize);
    if exponent > MAX_ZEROS || -point > MAX_ZEROS {
        let (first, rest) = digits.split_at(1);
        let dot = if rest.is_empty() { "" } else { "." };
        Value::Str(format!("{sign}{first}{dot}{rest}e{}", point - 1))
    } else if exponent >= 0 {
        let text = format!("{sign}{digits}{}", zeros(exponent));
        text.parse().map_or(Value::Str(text), Value::Int)
    } else if point > 0 {
        let (whole, fraction) = digits.split_at(point as usize);
        Value::Str(format!("{sign}{whole}.{fraction}"))
    } else {
        Value::Str(format!("{sign}0.{}{digits}", zeros(-point)))
    }
}

/// The sign, `-` or nothing, and the rest.
fn signed(text: &str) -> (&str, &str) {
    match text.strip_prefix('-') {
        Some(rest) => ("-", rest),
        None => ("", text.strip_prefix('+').unwrap_or(text)),
    }
}

#[doc(hidden)]
#[inline]
pub fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|b| b.is_ascii_digit())
}

fn gcd(a: u128, b: u128) -> u128 {
    if b == 0 { a } else { gcd(b, a % b) }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn equal_numbers_have_one_value() {
        let cases: [(&[&str], Value); 12] = [
            (&["1.5", "1.50", "15e-1", "+0.15E+1", "3/2", "6/4"], "1.5".into()),
            (&["2", "2.0", "2.", "0.2e1", "200e-2", "4/2"], 2.into()),
            (&["0", "-0", "-0.0", "0e99", "0/7"], 0.into()),
            (&["-0.001", "-1.0E-3", "-1/1000"], "-0.001".into()),
            (&["-2/6", "-1/3"], "-1/3".into()),
            (&["9007199254740993.0"], 9_007_199_254_740_993.into()),
            (&["-9223372036854775808", "-9.223372036854775808e18"], i64::MIN.into()),
            (&["9223372036854775808", "9223372036854775808.0"], "9223372036854775808".into()),
            (&["0.10000000000000000000001"], "0.10000000000000000000001".into()),
            (&["1e400", "10E+399"], "1e400".into()),
            (&["1.25e-400", "125e-402"], "1.25e-400".into()),
            (&["1/1024", "9.765625e-4"], "0.0009765625".into()),
        ];
        for (texts, wanted) in cases {
            for text in texts {
                assert_eq!(decimal(text).or_else(|| ratio(text)), Some(wanted.clone()), "{text}");
            }
        }
        for text in ["", ".", "-", "e5", "1e", "1.2.3", "1e1.5", "--1", "0x1", "1/", "1/-2", "inf"]
        {
            assert_eq!(decimal(text).or_else(|| ratio(text)), None, "{text}");
        }
    }

    proptest! {
        #[test]
        fn the_text_is_the_same_number(digits in any::<i64>(), exponent in -60..60, pad in 0..4) {
            let text = format!("{digits}e{exponent}");
            let value = decimal(&text).unwrap();
            let canonical = value.str().map_or_else(|| value.to_string(), str::to_owned);
            prop_assert_eq!(canonical.parse::<f64>(), text.parse::<f64>());
            prop_assert_eq!(decimal(&canonical), Some(value.clone()));
            let padded = format!("{digits}{}.0e{}", "0".repeat(pad as usize), exponent - pad);
            prop_assert_eq!(decimal(&padded), Some(value));
        }
    }
}

//! Conversion of PostgreSQL's values: [`Parameter`] for sending, [`Cell`] for receiving.

use std::error::Error;
use std::time::{Duration, UNIX_EPOCH};

use danso_vocab::{Timestamp, Value};
use tokio_postgres::types::private::BytesMut;
use tokio_postgres::types::{Format, FromSql, IsNull, Kind, ToSql, Type, to_sql_checked};

use crate::template::plain;

/// A parameter to be bound. It is sent as text, which the server converts to the type it needs.
#[derive(Debug)]
pub(super) struct Parameter<'a>(pub(super) &'a Value);

impl ToSql for Parameter<'_> {
    fn to_sql(&self, _: &Type, out: &mut BytesMut) -> Result<IsNull, Box<dyn Error + Sync + Send>> {
        if self.0.is_nil() {
            return Ok(IsNull::Yes);
        }
        out.extend_from_slice(plain(self.0).as_bytes());
        Ok(IsNull::No)
    }

    fn accepts(_: &Type) -> bool {
        true
    }

    fn encode_format(&self, _: &Type) -> Format {
        Format::Text
    }

    to_sql_checked!();
}

/// Whether columns of this type can be converted.
pub(super) fn read(kind: &Type) -> bool {
    match kind.kind() {
        Kind::Array(of) => read(of),
        Kind::Enum(_) => true,
        _ => {
            let known = [
                Type::BOOL,
                Type::INT2,
                Type::INT4,
                Type::INT8,
                Type::FLOAT4,
                Type::FLOAT8,
                Type::NUMERIC,
                Type::TIMESTAMP,
                Type::TIMESTAMPTZ,
                Type::UUID,
                Type::TEXT,
                Type::VARCHAR,
                Type::BPCHAR,
                Type::NAME,
                Type::JSON,
                Type::JSONB,
                Type::UNKNOWN,
                Type::VOID,
            ];
            known.contains(kind)
        }
    }
}

/// A received value.
pub(super) struct Cell(pub(super) Value);

impl<'a> FromSql<'a> for Cell {
    fn from_sql(kind: &Type, raw: &'a [u8]) -> Result<Cell, Box<dyn Error + Sync + Send>> {
        if matches!(kind.kind(), Kind::Array(_)) {
            let cells = Vec::<Cell>::from_sql(kind, raw)?;
            return Ok(Cell(Value::List(cells.into_iter().map(|cell| cell.0).collect())));
        }
        Ok(Cell(match *kind {
            Type::BOOL => Value::Bool(bool::from_sql(kind, raw)?),
            Type::INT2 => Value::Int(i16::from_sql(kind, raw)?.into()),
            Type::INT4 => Value::Int(i32::from_sql(kind, raw)?.into()),
            Type::INT8 => Value::Int(i64::from_sql(kind, raw)?),
            Type::FLOAT4 => f32::from_sql(kind, raw)?.to_string().into(),
            Type::FLOAT8 => f64::from_sql(kind, raw)?.to_string().into(),
            Type::NUMERIC => numeric(raw).ok_or("invalid numeric")?,
            Type::TIMESTAMP | Type::TIMESTAMPTZ => timestamp(i64::from_be_bytes(raw.try_into()?)),
            Type::UUID => uuid(u128::from_be_bytes(raw.try_into()?)),
            // The text follows the version of the format.
            Type::JSONB => str::from_utf8(raw.get(1..).unwrap_or_default())?.into(),
            Type::VOID => Value::Nil,
            _ => Value::Str(String::from_utf8(raw.to_vec())?),
        }))
    }

    fn from_sql_null(_: &Type) -> Result<Cell, Box<dyn Error + Sync + Send>> {
        Ok(Cell(Value::Nil))
    }

    fn accepts(kind: &Type) -> bool {
        read(kind)
    }
}

/// The microseconds from 1970 to 2000, from which PostgreSQL counts.
const EPOCH_MICROS: i64 = 946_684_800_000_000;

/// A timestamp as in RFC 3339. One before 1970, or an infinite one, is nil.
fn timestamp(micros: i64) -> Value {
    let since_1970 = micros.checked_add(EPOCH_MICROS).and_then(|all| u64::try_from(all).ok());
    let time = since_1970.map(|all| Timestamp::from(UNIX_EPOCH + Duration::from_micros(all)));
    time.map_or(Value::Nil, |time| format!("{time:.6}").into())
}

fn uuid(number: u128) -> Value {
    let hex = format!("{number:032x}");
    [&hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..]].join("-").into()
}

/// A `numeric`: an integer if it has no decimals and fits, otherwise text. It consists of 16-bit
/// words: the number of digits, the exponent of the first one, the sign, the number of decimals,
/// and the digits in base 10,000.
fn numeric(raw: &[u8]) -> Option<Value> {
    let words: Vec<u16> = raw.as_chunks().0.iter().copied().map(u16::from_be_bytes).collect();
    let [_, exponent, sign, decimals, digits @ ..] = words.as_slice() else { return None };
    let sign = match sign {
        0 => "",
        0x4000 => "-",
        0xC000 => return Some("NaN".into()),
        0xD000 => return Some("Infinity".into()),
        0xF000 => return Some("-Infinity".into()),
        _ => return None,
    };
    let first = i32::from(exponent.cast_signed());
    let digit = |exponent: i32| {
        let digit = usize::try_from(first - exponent).ok().and_then(|i| digits.get(i));
        format!("{:04}", digit.unwrap_or(&0))
    };
    let whole: String = (0..=first).rev().map(digit).collect();
    let whole = format!("{sign}{:0>1}", whole.trim_start_matches('0'));
    if *decimals == 0 {
        return Some(whole.parse().map_or_else(|_| whole.as_str().into(), Value::Int));
    }
    let fraction: String = (1..=decimals.div_ceil(4)).map(|i| digit(-i32::from(i))).collect();
    Some(format!("{whole}.{}", &fraction[..usize::from(*decimals)]).into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_without_a_counterpart_are_text() {
        let cell = |kind: Type, raw: &[u8]| Cell::from_sql(&kind, raw).ok().map(|cell| cell.0);
        let numeric = |words: &[u16]| {
            cell(Type::NUMERIC, &words.iter().flat_map(|w| w.to_be_bytes()).collect::<Vec<_>>())
        };
        assert_eq!(numeric(&[0, 0, 0, 0]), Some(0.into()));
        assert_eq!(numeric(&[1, 1, 0x4000, 0, 12]), Some((-120_000).into()));
        assert_eq!(numeric(&[2, 0, 0, 2, 9, 9900]), Some("9.99".into()));
        assert_eq!(numeric(&[1, 0xFFFE, 0x4000, 6, 1200]), Some("-0.000012".into()));
        assert_eq!(numeric(&[1, 5, 0, 0, 1]), Some("100000000000000000000".into()));
        assert_eq!(numeric(&[1, 0]), None);
        let time = cell(Type::TIMESTAMPTZ, &1_000_020_i64.to_be_bytes());
        assert_eq!(time, Some("2000-01-01T00:00:01.000020Z".into()));
        assert_eq!(cell(Type::TIMESTAMP, &i64::MAX.to_be_bytes()), Some(Value::Nil));
        let uuid = cell(Type::UUID, &0xab_u128.to_be_bytes());
        assert_eq!(uuid, Some("00000000-0000-0000-0000-0000000000ab".into()));
        assert_eq!(cell(Type::FLOAT8, &0.5_f64.to_be_bytes()), Some("0.5".into()));
        assert_eq!(cell(Type::JSONB, b"\x01[1]"), Some("[1]".into()));
    }
}

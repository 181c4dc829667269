//! The responses of programs, as [`Value`]s. JSON has numbers that a [`Value`] cannot represent:
//! fractions, and integers of more than 64 bits. These become text with a marker, `0.5 (number)`,
//! and stay different from every other value.

use danso_vocab::Value;
use danso_vocab::codec::json;

/// The value of a JSON text.
///
/// # Errors
/// If it is not JSON: the reason.
pub(super) fn read(text: &str) -> Result<Value, String> {
    let marked = |number| format!("{number} (number)").into();
    json::from_slice_with(text.as_bytes(), marked).map_err(|e| e.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_number_has_a_value_of_its_own() {
        let id = |id: &str| {
            let body =
                read(&format!(r#"{{"x":"say \"1.5\" \\","id":{id},"more":[1,-2.5e3,3.0]}}"#));
            let body = body.unwrap_or_else(|e| panic!("{id}: {e}"));
            assert_eq!(body.get("x"), Some(&r#"say "1.5" \"#.into()));
            assert_eq!(body.get("more"), Some(&[1, -2500, 3].into()));
            body.get("id").cloned().unwrap()
        };
        assert_eq!(id("0.25"), "0.25 (number)".into());
        assert_eq!(id("\"0.25\""), "0.25".into());
        assert_eq!(id("-7"), Value::Int(-7));
        let large = "340282366920938463463374607431768211455";
        assert_eq!(id(large), format!("{large} (number)").into());
        assert_ne!(id(large), id("340282366920938463463374607431768211454"));
        assert_eq!(id("18446744073709551615"), "18446744073709551615 (number)".into());
        assert_eq!(id(r#"[{"a":0.5},true]"#).list().unwrap().len(), 2);
        assert!(id(&"9".repeat(400)).str().is_some());
    }

    #[test]
    fn what_is_not_json_is_refused() {
        for text in ["", "{", "-", "1.", "01", r#"{"a":1.5.5}"#, r#"{"a":--1}"#, r#"{"a":"1.5"#] {
            assert!(read(text).is_err(), "{text}");
        }
    }
}

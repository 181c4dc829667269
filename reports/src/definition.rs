//! The definition of an anomaly on a page.

use danso_record::catalog::meanings;
use maud::{Html, html};

/// The paragraph of a card that defines its anomaly.
pub(crate) fn definition(name: &str, checker: Option<&str>) -> Html {
    let meanings = meanings(name, checker);
    html! {
        @if !meanings.is_empty() {
            p .definition {
                @for entry in &meanings {
                    b { @if meanings.len() > 1 { (entry.section) } @else { "Definition" } ": " }
                    @for (i, text) in entry.definition.split('`').enumerate() {
                        @if i % 2 == 1 { code { (text) } } @else { (text) }
                    }
                    " "
                }
                "Example: " code { "danso help " (name) }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_card_has_the_meaning_of_its_checker() {
        let card = |checker| definition("G1c", checker).into_string();
        let has = |checker| ["write-read", "poll"].map(|word| card(checker).contains(word));
        assert_eq!(has(Some("list-append")), [true, false]);
        assert_eq!(has(Some("kafka")), [false, true]);
        assert_eq!(has(None), [true, true]);
        assert_eq!(card(Some("custom")), "");
        assert_eq!(definition("<custom>", None).into_string(), "");
    }
}

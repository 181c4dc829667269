//! Words that the project does not use: readers cannot look them up, or they are idioms.

/// The banned words, and their replacements.
pub const BANNED: &[(&str, &str)] = &[
    ("told", "reported, notified, distinguished"),
    ("nobody", "no client, no process"),
    ("somebody", "a client, a process"),
    ("whoever", "the caller, the process that"),
    ("mend", "fix"),
    ("mended", "fixed"),
    ("mends", "fixes"),
    ("bite", "take effect"),
    ("bites", "takes effect"),
    ("bit", "took effect"),
    ("is no", "is not a"),
    ("can be had", "is available"),
    ("makes no sense", "is invalid"),
    ("by itself", "automatically, on its own"),
    ("undoing", "compensation, revert"),
    ("hurts", "injects faults into"),
];

/// More words that texts for users do not contain.
pub const BANNED_IN_TEXTS: &[(&str, &str)] = &[
    ("anybody", "any client, any node"),
    ("everybody", "all clients, anyone"),
    ("heard", "received"),
    ("hears", "receives"),
    ("hurt", "inject faults into"),
    ("undone", "compensated, reverted"),
    ("wants", "needs, must be"),
    ("under way", "running, in progress"),
    ("for ever", "permanently"),
];

/// The words of this list in a text, each once per occurrence. Identifiers count word by word.
pub fn banned(list: &[(&'static str, &str)], text: &str) -> Vec<&'static str> {
    // The name of the unit, in its stored form.
    if text == "bit" {
        return Vec::new();
    }
    let mut words = Vec::new();
    for word in text.split(|c: char| !c.is_alphanumeric() && c != '-') {
        // `toldBy` and `ToldBy` are two words, too.
        let mut start = 0;
        for (at, c) in word.char_indices().skip(1) {
            if c.is_uppercase() && !word[..at].ends_with(char::is_uppercase) {
                words.push(word[start..at].to_lowercase());
                start = at;
            }
        }
        words.push(word[start..].to_lowercase());
    }
    let line = format!(" {} ", words.join(" "));
    let mut found = Vec::new();
    for (banned, _) in list {
        let allowed = |at: usize| {
            let before = line[..at].trim_end();
            match *banned {
                "is no" => before.ends_with("there") || line[at..].starts_with(" is no longer "),
                // The unit, except after a subject of the verb.
                "bit" => {
                    let subject = before.rsplit(' ').next().unwrap_or_default();
                    !["fault", "faults", "it", "that", "which", "they"].contains(&subject)
                }
                _ => false,
            }
        };
        let phrase = format!(" {banned} ");
        let hits = line.match_indices(&phrase).filter(|(at, _)| !allowed(*at));
        found.extend(hits.map(|_| *banned));
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn banned_words_are_found_in_text_and_names() {
        let banned = |text| banned(BANNED, text);
        assert_eq!(banned("4 of 4 faults bit; nobody was told."), ["told", "nobody", "bit"]);
        assert_eq!(banned("fn told_by(x: ToldBy)"), ["told", "told"]);
        assert_eq!(banned("`x` is no node; there is no node; it is no longer one"), ["is no"]);
        assert!(banned("a 64 bit number, bit-flip, 8-bit, amends, a bit").is_empty());
    }
}

//! Error messages for unknown names: the most similar known name, and all known ones.

/// The number of known names up to which a message lists them even though it suggests one.
const MAX_LISTED: usize = 12;
/// Words that the manual uses in its prose, and the names that they stand for.
const SYNONYMS: [(&str, &str); 2] = [("clients", "processes"), ("crash", "kill")];

/// The most similar known name, if `name` may be a misspelling of it or one of its words.
pub fn similar<'a>(name: &str, known: &[&'a str]) -> Option<&'a str> {
    let synonym = SYNONYMS.iter().find(|(other, _)| *other == name);
    if let Some(own) = synonym.and_then(|(_, own)| known.iter().find(|known| *known == own)) {
        return Some(own);
    }
    let ranked = known.iter().map(|k| (strsim::damerau_levenshtein(name, k), *k));
    let is_near = |(distance, k): &(usize, &str)| *distance <= 1 + name.len().max(k.len()) / 3;
    let nearest = ranked.clone().min().filter(is_near);
    let word = format!("-{name}-");
    let containing: Vec<_> = ranked.filter(|(_, k)| format!("-{k}-").contains(&word)).collect();
    let found = match nearest {
        // A single wrong letter is more likely than a missing word.
        Some((0 | 1, _)) => nearest,
        Some(_) => containing.into_iter().min().or(nearest),
        None => containing.first().copied().filter(|_| containing.len() == 1),
    };
    found.map(|(_, known)| known)
}

/// The message for an unknown name, in one line.
pub fn no_such(what: &str, name: &str, known: &[&str]) -> String {
    let all = known.join(", ");
    match similar(name, known) {
        Some(similar) if (2..=MAX_LISTED).contains(&known.len()) => {
            format!("there is no {what} `{name}`; did you mean `{similar}`? There are: {all}")
        }
        Some(similar) => format!("there is no {what} `{name}`; did you mean `{similar}`?"),
        None if known.is_empty() => format!("there is no {what} `{name}`; there are none"),
        None => format!("there is no {what} `{name}`; there are: {all}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_similar_names_are_suggested() {
        let known = ["stale-read", "dup-apply"];
        assert_eq!(similar("dup_apply", &known), Some("dup-apply"));
        assert_eq!(similar("xyz", &known), None);
        assert_eq!(similar("xyz", &[]), None);
    }

    #[test]
    fn a_name_that_contains_the_word_is_preferred() {
        let known = ["bag", "saga-orders", "fifo-queue", "total-queue", "long-fork", "work"];
        assert_eq!(similar("saga", &known), Some("saga-orders"));
        assert_eq!(similar("orders", &known), Some("saga-orders"));
        assert_eq!(similar("fork", &known), Some("work"), "one letter differs");
        assert_eq!(similar("queue", &known), None, "several are equally likely");
        assert_eq!(similar("rders", &known), None, "only whole words count");
    }

    #[test]
    fn short_lists_are_shown_and_long_ones_only_without_a_suggestion() {
        let few = ["keys", "values"];
        let want = "there is no key `kyes`; did you mean `keys`? There are: keys, values";
        assert_eq!(no_such("key", "kyes", &few), want);
        assert_eq!(no_such("key", "x", &[]), "there is no key `x`; there are none");
        let many = ["keys"; 13];
        assert_eq!(no_such("key", "kyes", &many), "there is no key `kyes`; did you mean `keys`?");
        assert!(no_such("key", "partition", &many).ends_with("keys, keys"));
    }
}

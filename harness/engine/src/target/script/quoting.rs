//! [`Context`]: where a value is in a command, and how it is escaped there (POSIX, "Quoting").

/// What one shell does with a part of its script.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Quoting {
    Unquoted,
    Single,
    Double,
    /// The text between backquotes, before it is parsed as a script.
    Backquotes,
    /// Any line of a here-document.
    HereDocument,
    /// The text of one whose delimiter has no quotes.
    Expanded,
    Comment,
    /// In `${…}` and in quotes. Shells differ there in all but spaces.
    Parameter,
    /// The result of an expansion without quotes, which is split and matched against files.
    Split,
    /// Between these quotes in the argument of a program, such as a string of SQL or Python.
    Foreign(char),
    /// No escaping is known to be right.
    Unknown,
}

/// All that reads a value on its way to a program.
#[derive(Clone, Debug, Default)]
pub(super) struct Context {
    /// What the value is escaped for, from the outermost shell inwards.
    pub(super) layers: Vec<Quoting>,
    /// Where it arrives unescaped, for example through a variable.
    pub(super) limits: Vec<Quoting>,
    /// Whether it is an argument of a program whose language has braces.
    pub(super) has_own_braces: bool,
}

/// Whether a text means nothing to a shell, in or outside of quotes.
pub fn is_inert(text: &str) -> bool {
    text.chars().all(|c| c.is_alphanumeric() || "_-.,:/@%+=".contains(c))
}

/// A word in single quotes.
pub fn quote(word: &str) -> String {
    format!("'{}'", word.replace('\'', r"'\''"))
}

/// Quotes arguments so that a shell reads them back the same.
pub fn quote_words<'a>(words: impl IntoIterator<Item = &'a str>) -> String {
    let quoted = |word: &str| {
        let plain = |c: char| c.is_ascii_alphanumeric() || "-_./=,:@%+".contains(c);
        if !word.is_empty() && word.chars().all(plain) { word.to_owned() } else { quote(word) }
    };
    words.into_iter().map(quoted).collect::<Vec<_>>().join(" ")
}

impl Quoting {
    /// The text that is read as `value` here, if there is one.
    fn escape(self, value: &str) -> Option<String> {
        let with_backslashes = |special: &str| {
            let escape = |c| special.contains(c).then_some('\\').into_iter().chain([c]);
            Some(value.chars().flat_map(escape).collect())
        };
        let without = |special: &[char]| (!value.contains(special)).then(|| value.to_owned());
        match self {
            Quoting::Unquoted => Some(quote(value)),
            Quoting::Single => Some(value.replace('\'', r"'\''")),
            Quoting::Double => with_backslashes("\\$`\""),
            Quoting::Backquotes => with_backslashes("\\`"),
            Quoting::Expanded => with_backslashes("\\$`"),
            // A line may equal the delimiter, and `<<-` removes tabs.
            Quoting::HereDocument => without(&['\n', '\t']),
            Quoting::Comment => Some(value.replace('\n', " ")),
            Quoting::Parameter => value.split(' ').all(is_inert).then(|| value.to_owned()),
            Quoting::Split => without(&[' ', '\t', '\n', '*', '?', '[']),
            Quoting::Foreign('"') => without(&['"', '\\']),
            Quoting::Foreign(quote) => without(&[quote]),
            Quoting::Unknown => None,
        }
    }

    /// The place, for a message that says why a value cannot be there.
    pub(super) fn place(self) -> &'static str {
        match self {
            Quoting::HereDocument => "in a here-document",
            Quoting::Parameter => "inside `${…}`",
            Quoting::Split => "in a variable or `$(…)` that is used without double quotes",
            Quoting::Foreign(_) => "between quotes that another program reads",
            Quoting::Unknown => "at this place",
            _ => "in text that is parsed a second time",
        }
    }
}

impl Context {
    /// The text that a program receives as `value`, or what makes that impossible.
    pub(super) fn escape(&self, value: &str) -> Result<String, Quoting> {
        if is_inert(value) {
            return Ok(value.to_owned());
        }
        if let Some(limit) =
            self.limits.iter().find(|it| it.escape(value).as_deref() != Some(value))
        {
            return Err(*limit);
        }
        self.layers.iter().try_rfold(value.to_owned(), |text, it| it.escape(&text).ok_or(*it))
    }

    /// Whether braces here are likely to be meant for a program.
    pub(super) fn is_quoted(&self) -> bool {
        let is_bare = |it: &Quoting| matches!(it, Quoting::Unquoted | Quoting::Backquotes);
        !self.layers.iter().all(is_bare)
    }
}

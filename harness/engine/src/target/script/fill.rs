//! [`Draft`]: a command whose values are known, but not escaped yet.

use danso_sandbox::redact;
use danso_vocab::Value;

use super::lexer::{self, Token, Word};
use super::quoting::{Context, Quoting, is_inert};
use crate::target::secret;
use crate::target::template::{Filter, apply};

/// The words of a command.
#[derive(Default)]
pub(super) struct Draft {
    words: Vec<Word>,
    values: Vec<Literal>,
}

/// A value that must reach a program unchanged.
struct Literal {
    /// The name of its placeholder.
    name: String,
    text: String,
    /// If `text` is the inside of a JSON string: what that encodes.
    decoded: Option<String>,
}

impl Draft {
    pub(super) fn begin_word(&mut self) {
        self.words.push(Word::new());
    }

    fn extend(&mut self, tokens: impl IntoIterator<Item = Token>) {
        if let Some(word) = self.words.last_mut() {
            word.extend(tokens);
        }
    }

    /// Adds text that a shell may interpret.
    pub(super) fn code(&mut self, text: &str) {
        self.extend(text.chars().map(Token::Char));
    }

    /// Adds text that no shell may interpret.
    pub(super) fn literal(&mut self, name: &str, text: String, decoded: Option<String>) {
        if is_inert(&text) {
            return self.code(&text);
        }
        self.extend([Token::Value(self.values.len())]);
        self.values.push(Literal { name: name.to_owned(), text, decoded });
    }

    /// The same for a value with filters. The quotes that `json` adds are code, because test files
    /// use them as the shell's.
    pub(super) fn filtered(&mut self, name: &str, value: Value, filters: &[Filter]) {
        let text = apply(value.clone(), filters);
        match (filters, inside_quotes(&text)) {
            ([.., Filter::Raw], _) => self.code(&text),
            ([earlier @ .., Filter::Json], Some(inside)) => {
                self.code("\"");
                self.literal(name, inside.to_owned(), Some(apply(value, earlier)));
                self.code("\"");
            }
            _ => self.literal(name, text, None),
        }
    }

    /// Adds code whose paths are in single quotes, as that of `{exec}`.
    pub(super) fn quoted_words(&mut self, name: &str, code: &str) {
        for (at, part) in code.replace(r"'\''", "\0").split('\'').enumerate() {
            if at % 2 == 0 {
                self.code(part);
            } else {
                self.code("'");
                self.literal(name, part.replace('\0', "'"), None);
                self.code("'");
            }
        }
    }

    /// Adds code that may contain these folders, as a list does.
    pub(super) fn with_folders(&mut self, name: &str, mut code: &str, folders: &[String]) {
        let mut forms = Vec::new();
        for folder in folders.iter().filter(|folder| !is_inert(folder)) {
            let json = apply(folder.as_str().into(), &[Filter::Json]);
            forms.push((folder.clone(), None));
            forms.extend(inside_quotes(&json).map(|it| (it.to_owned(), Some(folder.clone()))));
        }
        // The run folder is often below the folder of the test.
        forms.sort_by_key(|(text, _)| std::cmp::Reverse(text.len()));
        while let Some((at, (text, decoded))) =
            forms.iter().filter_map(|it| Some((code.find(&it.0)?, it))).min_by_key(|it| it.0)
        {
            self.code(&code[..at]);
            self.literal(name, text.clone(), decoded.clone());
            code = &code[at + text.len()..];
        }
        self.code(code);
    }

    /// The context of each literal that is not inert.
    pub(super) fn contexts(&self) -> Vec<Context> {
        match self.values.len() {
            0 => Vec::new(),
            count => lexer::contexts(&self.words, count),
        }
    }

    /// The words, with each literal escaped and then passed through `encode`.
    pub(super) fn finish(self, encode: fn(&str) -> String) -> Result<Vec<String>, String> {
        let escaped = self.values.iter().zip(self.contexts()).map(|(it, at)| it.escape(at));
        let escaped = escaped.collect::<Result<Vec<_>, _>>()?;
        let join = |word: &Word| {
            let mut text = String::new();
            for token in word {
                match token {
                    Token::Char(c) => text.push(*c),
                    Token::Value(at) => text += &encode(&escaped[*at]),
                    Token::Copy(_) | Token::Opaque => {}
                }
            }
            text
        };
        Ok(self.words.iter().map(join).collect())
    }
}

fn inside_quotes(text: &str) -> Option<&str> {
    text.strip_prefix('"')?.strip_suffix('"')
}

impl Literal {
    fn escape(&self, mut context: Context) -> Result<String, String> {
        let Literal { name, text, decoded } = self;
        let text = match (decoded, context.layers.last()) {
            // A shell removes the quotes, so the program does not receive JSON.
            (Some(decoded), Some(Quoting::Double | Quoting::Unquoted)) => decoded,
            (Some(_), _) => {
                context.limits.retain(|limit| *limit != Quoting::Foreign('"'));
                text
            }
            (None, _) => text,
        };
        let escaped = context.escape(text).map_err(Quoting::place);
        match (escaped, secret::variable_name(name)) {
            (Ok(escaped), Some(variable)) => {
                redact::register(variable, &escaped);
                Ok(escaped)
            }
            (Ok(escaped), None) => Ok(escaped),
            (Err(place), Some(variable)) => Err(format!(
                "`{{{name}}}` has special characters that cannot be escaped {place}: pass it as an \
                 argument of its own, or let the program read ${variable}"
            )),
            (Err(place), None) => Err(format!(
                "`{{{name}}}` contains {text:?}, which cannot be escaped {place}: pass it as an \
                 argument of its own, or keep spaces and special characters out of --out and the \
                 folder of the test"
            )),
        }
    }
}

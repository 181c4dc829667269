//! [`CommandTemplate`]: a command with placeholders. All commands of a test follow its rules:
//!
//! - Paths and secrets are escaped for the shells that read them, or else rejected. Other values,
//!   such as lists, are code.
//! - Braces around an unknown name remain. They are a [`Problem`] if they look like a placeholder.
//!
//! | module | content |
//! | --- | --- |
//! | `lexer`, `programs` | which quotes and shells surround a placeholder |
//! | `quoting`, `fill` | how a value is escaped there |
//! | `spelling` | whether an unknown name is a mistake |

mod fill;
mod lexer;
mod programs;
mod quoting;
mod spelling;
#[cfg(test)]
mod tests;

use std::ops::Range;
use std::path::Path;

use danso_vocab::Value;

use self::fill::Draft;
pub use self::programs::is_shell;
use self::quoting::{Context, Quoting};
pub use self::quoting::{is_inert, quote, quote_words};
pub use self::spelling::is_of_node;
use crate::target::secret;
use crate::target::template::{self, Known, OPEN_BRACE, Part, Template, Values};

/// The words before a line for the shell.
const SHELL: [&str; 2] = ["/bin/sh", "-c"];

/// A program and its arguments, with placeholders.
#[derive(Clone, Debug, Default)]
pub struct CommandTemplate {
    words: Vec<Template>,
    problems: Vec<Problem>,
}

/// Braces that look like a placeholder, but have no value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// The position of their word.
    pub word: usize,
    /// Whether they are a mistake. Otherwise a program may expect them, and they are a warning.
    pub is_error: bool,
    /// Whether they resemble a placeholder that exists.
    pub is_near_miss: bool,
    /// What is wrong, and what to do.
    pub why: String,
}

/// The differences between the places of commands.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Place {
    /// Any place but the following.
    Usual,
    /// One that may be printed or written to a file, such as that of a node. It has no `{env:NAME}`.
    Stored,
    /// A check or a custom fault. Targets written in Rust choose the form of their names, and
    /// `%{name}` is never a placeholder.
    AnyTarget,
}

impl CommandTemplate {
    /// Parses a line for `/bin/sh`.
    ///
    /// # Errors
    /// If a placeholder is misspelt.
    pub fn line(line: &str, known: Known<'_>) -> Result<CommandTemplate, String> {
        CommandTemplate::parse_line(line, Place::Usual, known).checked().map_err(|it| it.why)
    }

    /// Parses a line for `/bin/sh`, and keeps its problems.
    pub fn parse_line(line: &str, place: Place, known: Known<'_>) -> CommandTemplate {
        CommandTemplate::parse(&[SHELL[0], SHELL[1], line].map(str::to_owned), place, known)
    }

    /// Parses a program and its arguments, and keeps its problems.
    pub fn parse(words: &[String], place: Place, known: Known<'_>) -> CommandTemplate {
        let known = |name: &str| match secret::variable(name) {
            Some(value) if place != Place::Stored => value.map(drop),
            _ => known(name),
        };
        let (mut command, mut draft) = (CommandTemplate::default(), Draft::default());
        // For each placeholder: its word, its text and its error, if it has one.
        let mut errors = Vec::new();
        for (at, word) in words.iter().enumerate() {
            let (mut template, mut end) = (Template::default(), 0);
            draft.begin_word();
            for (range, inner) in candidates(word, place, &known) {
                let (before, written) = (&word[end..range.start], &word[range.clone()]);
                end = range.end;
                draft.code(before);
                draft.literal(inner, written.to_owned(), None);
                let part =
                    Part::new(inner, &known).and_then(|it| secret::register(&it).map(|()| it));
                let error = part.as_ref().err().filter(|_| !before.ends_with('%'));
                errors.push(error.map(|why| (at, inner, why.clone())));
                template.push(Part::Text(before.to_owned()));
                template.push(part.unwrap_or_else(|_| Part::Text(written.to_owned())));
            }
            draft.code(&word[end..]);
            template.push(Part::Text(word[end..].to_owned()));
            command.words.push(template);
        }
        for (error, context) in errors.into_iter().zip(draft.contexts()) {
            let Some((word, inner, why)) = error else { continue };
            command.problems.extend(Problem::new(word, inner, why, &context, &known));
        }
        command
    }

    /// Returns it unless it has an error.
    ///
    /// # Errors
    /// The first one.
    pub fn checked(self) -> Result<CommandTemplate, Problem> {
        self.problems.iter().find(|it| it.is_error).cloned().map_or(Ok(self), Err)
    }

    /// Its errors and warnings.
    pub fn problems(&self) -> &[Problem] {
        &self.problems
    }

    /// The program and its arguments.
    pub fn words(&self) -> &[Template] {
        &self.words
    }

    /// Its words as the arguments of another command, which has no placeholders.
    pub fn after(&self, words: &[String]) -> CommandTemplate {
        let words = words.iter().map(|word| Template { parts: vec![Part::Text(word.clone())] });
        let words = words.chain(self.words.iter().cloned()).collect();
        CommandTemplate { words, problems: self.problems.clone() }
    }

    /// Its text without values.
    pub fn text(&self) -> String {
        let written = |part: &Part| match part {
            Part::Text(text) => text.clone(),
            Part::Name(name, _) => format!("{{{name}}}"),
        };
        let words: Vec<String> =
            self.words.iter().map(|word| word.parts.iter().map(written).collect()).collect();
        words.strip_prefix(&SHELL.map(str::to_owned)).unwrap_or(&words).join(" ")
    }

    /// The beginning of that in one line, for messages.
    pub fn label(&self) -> String {
        let line = self.text().split_whitespace().collect::<Vec<_>>().join(" ");
        if line.chars().count() > 80 { format!("{line:.79}…") } else { line }
    }

    /// The program and its arguments. They may contain secrets.
    ///
    /// # Errors
    /// Those of `value`, or if a path or secret cannot be escaped.
    pub fn fill(&self, value: Values<'_>) -> Result<Vec<String>, String> {
        self.fill_escaping(|_| false, value)
    }

    /// The same for a line for the shell.
    ///
    /// # Errors
    /// As [`CommandTemplate::fill`].
    pub fn fill_line(&self, value: Values<'_>) -> Result<String, String> {
        Ok(self.fill(value)?.pop().unwrap_or_default())
    }

    /// As [`CommandTemplate::fill`], but also escapes the names that `is_data` accepts.
    ///
    /// # Errors
    /// As there.
    pub fn fill_escaping(
        &self,
        is_data: fn(&str) -> bool,
        value: Values<'_>,
    ) -> Result<Vec<String>, String> {
        let mut draft = Draft::default();
        for word in &self.words {
            draft.begin_word();
            word.parts.iter().try_for_each(|part| add(&mut draft, part, is_data, value))?;
        }
        draft.finish(str::to_owned)
    }
}

/// The value of a placeholder that a target may not have.
///
/// # Errors
/// If it has none.
pub fn found(name: &str, value: Option<String>) -> Result<Value, String> {
    value.map(Value::Str).ok_or_else(|| format!("there is no `{{{name}}}`"))
}

/// Fills in only those names of a line of [`Place::AnyTarget`] that have a `value`. The result has
/// no secrets, so it can be stored, and is parsed again before it runs.
///
/// # Errors
/// If a path cannot be escaped.
pub fn fill_partly(line: &str, value: Values<'_>) -> Result<String, String> {
    let known = |name: &str| value(name).map(drop);
    let (mut draft, mut end) = (Draft::default(), 0);
    for word in SHELL.into_iter().chain([""]) {
        draft.begin_word();
        draft.code(word);
    }
    for (range, inner) in candidates(line, Place::AnyTarget, &known) {
        if let Ok(part @ Part::Name(..)) = Part::new(inner, &known) {
            draft.code(&line[end..range.start]);
            add(&mut draft, &part, |_| false, value)?;
            end = range.end;
        }
    }
    draft.code(&line[end..]);
    let encode = |text: &str| text.split("%{").map(template::escape).collect::<Vec<_>>().join("%{");
    Ok(draft.finish(encode)?.pop().unwrap_or_default())
}

/// The braces of a word that have the form of a placeholder.
fn candidates<'a>(word: &'a str, place: Place, known: Known<'_>) -> Vec<(Range<usize>, &'a str)> {
    let fits = |(range, inner): &(Range<usize>, &str)| match place {
        Place::AnyTarget if word[..range.start].ends_with('%') => false,
        Place::AnyTarget => template::is_name(inner) || known(inner).is_ok(),
        Place::Usual | Place::Stored => template::is_name(inner),
    };
    template::braces(word).filter(fits).collect()
}

fn add(
    draft: &mut Draft,
    part: &Part,
    is_data: fn(&str) -> bool,
    values: Values<'_>,
) -> Result<(), String> {
    let (name, filters) = match part {
        Part::Name(name, filters) => (name, filters),
        Part::Text(text) => {
            draft.code(text);
            return Ok(());
        }
    };
    let value = secret::variable(name).unwrap_or_else(|| values(name))?;
    let is_data = is_data(name) || secret::variable_name(name).is_some();
    let last = name.rsplit('.').next().unwrap_or(name);
    if is_data || matches!(last, "data" | "conf" | "dir") {
        draft.filtered(name, value, filters);
        return Ok(());
    }
    match template::apply(value, filters) {
        text if is_inert(&text) => draft.code(&text),
        text if last == "exec" => draft.quoted_words(name, &text),
        text => draft.with_folders(name, &text, &folders(values)),
    }
    Ok(())
}

/// The folders whose names the user has chosen: that of the test, and that of all nodes.
fn folders(values: Values<'_>) -> Vec<String> {
    let above = |(name, levels)| {
        let Ok(Value::Str(path)) = values(name) else { return None };
        Some(Path::new(&path).ancestors().nth(levels)?.to_string_lossy().into_owned())
    };
    [("dir", 0), ("data", 2)].into_iter().filter_map(above).collect()
}

impl Problem {
    /// The problem of `{inner}`, which has no value for the reason `why`.
    fn new(word: usize, inner: &str, why: String, at: &Context, known: Known<'_>) -> Option<Self> {
        let name = inner.split('|').next().unwrap_or(inner);
        if at.layers.contains(&Quoting::Comment) || name.contains("..") {
            return None;
        }
        let is_argument = at.layers.is_empty() && !at.has_own_braces;
        if is_argument || is_of_node(name) || secret::variable_name(name).is_some() {
            return Some(Problem { word, is_error: true, is_near_miss: false, why });
        }
        let is_quoted = at.is_quoted() || at.has_own_braces;
        let intended = match known(name) {
            // A filter is wrong.
            Ok(()) => Some(name.to_owned()),
            Err(_) => spelling::intended(name, known),
        };
        let why = match &intended {
            None if is_quoted => return None,
            None => format!("there is no `{{{name}}}`."),
            Some(near) if near == name || known(near).is_err() => format!("{why}."),
            Some(near) => format!("there is no `{{{name}}}`; did you mean `{{{near}}}`?"),
        };
        let why =
            format!("{why} If the braces are for a program, write `{{{OPEN_BRACE}}}{inner}}}`");
        let is_near_miss = intended.is_some();
        Some(Problem { word, is_error: is_near_miss && !is_quoted, is_near_miss, why })
    }
}

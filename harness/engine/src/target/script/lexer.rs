//! Finds the [`Context`] of each placeholder in a command, by the rules of POSIX, "Token
//! Recognition". Words that another shell parses, as after `sh -c` or `ssh HOST`, are read again
//! without their quotes. The time is linear in the length for each level of nesting.
//!
//! No crate is used, because the text has gaps for values, and need not be valid in any one shell.

use std::collections::BTreeMap;
use std::mem::take;

use super::programs::{self, Script};
use super::quoting::{Context, Quoting};

/// The maximum nesting of substitutions and scripts.
const MAX_DEPTH: usize = 32;
/// The reserved words that a command can follow.
const RESERVED: &[&str] = &["!", "{", "do", "elif", "else", "if", "then", "until", "while"];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Token {
    Char(char),
    /// The placeholder with this number.
    Value(usize),
    /// Its value as the result of an expansion, where it cannot be escaped.
    Copy(usize),
    /// Any other result of an expansion.
    Opaque,
}

use Token::Char;

pub(super) type Word = Vec<Token>;

/// The contexts of the `count` placeholders in a program and its arguments.
pub(super) fn contexts(words: &[Word], count: usize) -> Vec<Context> {
    let mut lexer = Lexer { contexts: vec![Context::default(); count], ..Lexer::default() };
    lexer.arguments(words);
    if lexer.is_lost {
        lexer.contexts.iter_mut().for_each(|context| context.limits.push(Quoting::Unknown));
    }
    lexer.contexts
}

#[derive(Default)]
struct Lexer {
    contexts: Vec<Context>,
    /// The copies that each variable may contain.
    variables: BTreeMap<String, Word>,
    depth: usize,
    /// Whether a shell may read the text differently, for example because a quote is not closed.
    is_lost: bool,
}

/// The state within a list of commands.
#[derive(Default)]
struct List {
    /// The current simple command, without assignments and redirections.
    words: Vec<Word>,
    /// What it reads from a pipe or a here-string, as far as that is known.
    input: Word,
    /// What the finished commands print, likewise.
    output: Word,
    /// Those that begin on the next line.
    documents: Vec<HereDocument>,
    /// How many of them belong to earlier pipelines.
    earlier_documents: usize,
    open_parentheses: usize,
    open_cases: usize,
    /// Whether a command runs its input as a script.
    runs_input: bool,
}

struct HereDocument {
    delimiter: Word,
    is_expanded: bool,
    strips_tabs: bool,
    is_script: bool,
}

fn next(rest: &mut &[Token]) -> Option<Token> {
    rest.split_off_first().copied()
}

/// Removes the next token if it is one of these characters.
fn next_of(rest: &mut &[Token], any: &str) -> Option<Token> {
    matches!(rest.first(), Some(Char(c)) if any.contains(*c)).then(|| next(rest))?
}

/// Removes the tokens before the first one that `ends` accepts.
fn until<'a>(rest: &mut &'a [Token], ends: impl Fn(&Token) -> bool) -> &'a [Token] {
    let (before, after) = rest.split_at(rest.iter().position(ends).unwrap_or(rest.len()));
    *rest = after;
    before
}

fn variable_name(rest: &mut &[Token]) -> String {
    text(until(rest, |it| !matches!(it, Char(c) if c.is_ascii_alphanumeric() || *c == '_')))
}

fn text(word: &[Token]) -> String {
    word.iter().map(|token| if let Char(c) = token { *c } else { '?' }).collect()
}

fn copied(word: &[Token]) -> Word {
    word.iter().map(|it| if let Token::Value(at) = it { Token::Copy(*at) } else { *it }).collect()
}

/// One copy of each value in a word.
fn copies(word: &[Token]) -> Word {
    let mut copies = copied(word);
    copies.retain(|token| matches!(token, Token::Copy(_)));
    copies.sort();
    copies.dedup();
    copies
}

impl Lexer {
    fn mark(&mut self, tokens: &[Token], quoting: Quoting) {
        for token in tokens {
            match token {
                Token::Value(at) => self.contexts[*at].layers.push(quoting),
                Token::Copy(at) => self.contexts[*at].limits.push(quoting),
                Char(_) | Token::Opaque => {}
            }
        }
    }

    fn push(&mut self, word: &mut Word, tokens: &[Token], quoting: Quoting) {
        self.mark(tokens, quoting);
        word.extend(tokens);
    }

    fn nested<T: Default>(&mut self, read: impl FnOnce(&mut Lexer) -> T) -> T {
        if self.depth == MAX_DEPTH {
            self.is_lost = true;
            return T::default();
        }
        self.depth += 1;
        let result = read(self);
        self.depth -= 1;
        result
    }

    fn script(&mut self, mut tokens: &[Token]) -> List {
        self.nested(|lexer| lexer.list(&mut tokens, false))
    }

    /// Reads commands to the end of the text, or of the current `$(…)`.
    fn list(&mut self, rest: &mut &[Token], is_substitution: bool) -> List {
        let mut list = List::default();
        loop {
            match *rest {
                [] => {
                    self.is_lost |= is_substitution;
                    self.command(&mut list, false);
                    return list;
                }
                [Char(' ' | '\t'), after @ ..] | [Char('\\'), Char('\n'), after @ ..] => {
                    *rest = after
                }
                [Char('#'), ..] => self.mark(until(rest, |it| *it == Char('\n')), Quoting::Comment),
                [Char('0'..='9'), Char('<' | '>'), ..] => *rest = &rest[1..],
                [Char('<' | '>'), ..] => self.redirection(rest, &mut list),
                [Char(c @ (';' | '&' | '|' | '(' | ')' | '\n')), after @ ..] => {
                    *rest = after;
                    self.command(&mut list, *c == '|' && next_of(rest, "|").is_none());
                    match c {
                        '\n' => {
                            list.earlier_documents = 0;
                            take(&mut list.documents).iter().for_each(|it| self.document(rest, it));
                        }
                        '(' => list.open_parentheses += 1,
                        ')' if list.open_parentheses > 0 => list.open_parentheses -= 1,
                        ')' if is_substitution && list.open_cases == 0 => {
                            self.is_lost |= !list.documents.is_empty();
                            return list;
                        }
                        _ => {}
                    }
                }
                _ => self.command_word(rest, &mut list),
            }
        }
    }

    fn command_word(&mut self, rest: &mut &[Token], list: &mut List) {
        let program = list.words.first().map(|word| text(word));
        let mut after = *rest;
        let name = variable_name(&mut after);
        if matches!(program.as_deref(), None | Some("export" | "local" | "readonly"))
            && !name.is_empty()
            && after.first() == Some(&Char('='))
        {
            let value = self.word(rest, false);
            return self.assign(name, &value);
        }
        let word = self.word(rest, !matches!(program.as_deref(), Some("case" | "[[")));
        match text(&word).as_str() {
            _ if program.is_some() => {}
            "case" => list.open_cases += 1,
            "esac" => list.open_cases = list.open_cases.saturating_sub(1),
            word if RESERVED.contains(&word) => return,
            _ => {}
        }
        list.words.push(word);
    }

    fn assign(&mut self, name: String, value: &[Token]) {
        let known = self.variables.entry(name).or_default();
        *known = copies(&[known.as_slice(), value].concat());
    }

    fn redirection(&mut self, rest: &mut &[Token], list: &mut List) {
        let operator = text(until(rest, |it| !matches!(it, Char('<' | '>'))));
        let has_suffix = next_of(rest, if operator == "<<" { "-" } else { "&|" }).is_some();
        until(rest, |it| !matches!(it, Char(' ' | '\t')));
        let before = *rest;
        let word = self.word(rest, false);
        if operator == "<<" {
            self.is_lost |= word.iter().any(|token| !matches!(token, Char(_)));
            list.documents.push(HereDocument {
                is_expanded: word.len() == before.len() - rest.len(),
                delimiter: word,
                strips_tabs: has_suffix,
                is_script: false,
            });
        } else if operator == "<<<" {
            list.input = copied(&word);
        }
    }

    fn document(&mut self, rest: &mut &[Token], document: &HereDocument) {
        let mut body = Word::new();
        while !rest.is_empty() {
            until(rest, |it| !document.strips_tabs || *it != Char('\t'));
            let line = until(rest, |it| *it == Char('\n'));
            next(rest);
            if line == document.delimiter {
                self.is_lost |= document.is_expanded && body.ends_with(&[Char('\\'), Char('\n')]);
                break;
            }
            self.push(&mut body, line, Quoting::HereDocument);
            body.push(Char('\n'));
        }
        if document.is_expanded {
            body = self.expanded(&mut body.as_slice(), Quoting::Expanded);
        }
        if document.is_script {
            self.script(&body);
        } else {
            self.foreign(&body);
        }
    }

    /// Ends the current simple command.
    fn command(&mut self, list: &mut List, is_piped: bool) {
        if list.words.is_empty() {
            return;
        }
        let (words, input) = (take(&mut list.words), take(&mut list.input));
        let texts: Vec<_> = words.iter().map(|word| text(word)).collect();
        match texts.as_slice() {
            [word, name, ..] if word == "for" => self.assign(name.clone(), &words.concat()),
            [word, ..] if word == "set" => self.assign("@".to_owned(), &words.concat()),
            _ => {}
        }
        if self.arguments(&words) {
            list.runs_input = true;
            list.documents[list.earlier_documents..].iter_mut().for_each(|it| it.is_script = true);
            self.script(&input);
        } else if programs::splits_input(&texts) {
            self.mark(&input, Quoting::Unquoted);
        }
        let output = if programs::prints_arguments(&texts) {
            copied(&words[1..].join(&Char(' ')))
        } else if programs::selects_lines(&texts) {
            input
        } else {
            Word::new()
        };
        if is_piped {
            list.input = output;
        } else {
            list.output.extend(output);
            list.earlier_documents = list.documents.len();
        }
    }

    /// Follows the words of a command into its program. Returns whether that runs its input.
    fn arguments(&mut self, words: &[Word]) -> bool {
        let texts: Vec<_> = words.iter().map(|word| text(word)).collect();
        let (script, runs_input) = match programs::script(&texts) {
            Some(Script::Words(range)) => {
                let outer = self.variables.clone();
                for (number, word) in words[range.end..].iter().enumerate() {
                    self.assign(number.to_string(), word);
                }
                let list = self.script(&words[range.clone()].join(&Char(' ')));
                self.variables = outer;
                (range, list.runs_input)
            }
            Some(Script::Possibly(range)) => {
                self.script(&copied(&words[range].join(&Char(' '))));
                (0..0, false)
            }
            Some(Script::Input) => (0..0, true),
            None => (0..0, false),
        };
        let mut has_own_braces = false;
        for (at, word) in words.iter().enumerate().filter(|(at, _)| !script.contains(at)) {
            self.foreign(word);
            // A word such as `{dat}/log` is a file of that program, not its text.
            for (index, token) in word.iter().enumerate() {
                if let Token::Value(number) = token {
                    self.contexts[*number].has_own_braces =
                        has_own_braces && word.get(index + 1) != Some(&Char('/'));
                }
            }
            has_own_braces |= programs::has_own_braces(&texts[at]);
        }
        runs_input
    }

    /// Finds the values between quotes in a text that a program receives.
    fn foreign(&mut self, text: &[Token]) {
        for mut rest in text.split(|token| *token == Char('\n')) {
            while let Some(token) = next(&mut rest) {
                let Char(quote @ ('\'' | '"')) = token else { continue };
                let inside = until(&mut rest, |it| *it == token);
                if next(&mut rest).is_some() {
                    self.mark(&copies(inside), Quoting::Foreign(quote));
                }
            }
        }
    }

    /// Reads a word, and removes its quotes. `is_split` is whether field splitting applies.
    fn word(&mut self, rest: &mut &[Token], is_split: bool) -> Word {
        let mut word = Word::new();
        while !matches!(rest.first(), Some(Char(c)) if " \t\n;&|()<>".contains(*c))
            && let Some(token) = next(rest)
        {
            match token {
                Char('\\') => {
                    let escaped = next(rest).filter(|it| *it != Char('\n'));
                    self.push(&mut word, escaped.as_slice(), Quoting::Unknown);
                }
                Char('\'') => {
                    self.push(&mut word, until(rest, |it| *it == token), Quoting::Single);
                    self.is_lost |= next(rest).is_none();
                }
                Char('"') => word.extend(self.expanded(rest, Quoting::Double)),
                // Only some shells know `$'…'`.
                Char('$') if next_of(rest, "'").is_some() => {
                    self.push(&mut word, until(rest, |it| *it == Char('\'')), Quoting::Parameter);
                    self.is_lost |= next(rest).is_none() || word.last() == Some(&Char('\\'));
                }
                Char(c @ ('$' | '`')) => {
                    let result = self.expansion(c, rest, false);
                    if is_split {
                        self.mark(&result, Quoting::Split);
                    }
                    word.extend(result);
                }
                _ => self.push(&mut word, &[token], Quoting::Unquoted),
            }
        }
        word
    }

    /// Reads the rest of a text in double quotes, or the body of a here-document.
    fn expanded(&mut self, rest: &mut &[Token], quoting: Quoting) -> Word {
        let (mut word, is_double) = (Word::new(), quoting == Quoting::Double);
        while let Some(token) = next(rest) {
            match token {
                Char('"') if is_double => return word,
                Char('\\') => word.extend(self.backslash(rest, is_double)),
                Char(c @ ('$' | '`')) => word.extend(self.expansion(c, rest, true)),
                _ => self.push(&mut word, &[token], quoting),
            }
        }
        self.is_lost |= is_double;
        word
    }

    /// What a backslash leaves where it escapes only some characters.
    fn backslash(&mut self, rest: &mut &[Token], is_double: bool) -> Option<Token> {
        self.reject_next(rest);
        let escaped = next_of(rest, if is_double { "$`\\\n\"" } else { "$`\\\n" });
        Some(escaped.unwrap_or(Char('\\'))).filter(|token| *token != Char('\n'))
    }

    /// The character before these tokens would combine with the beginning of a value.
    fn reject_next(&mut self, rest: &[Token]) {
        self.mark(&copies(rest.first().copied().as_slice()), Quoting::Unknown);
    }

    /// Reads what follows `$` or a backquote, and returns what is known of its result.
    fn expansion(&mut self, first: char, rest: &mut &[Token], is_quoted: bool) -> Word {
        let result = if first == '`' {
            self.backquotes(rest, is_quoted)
        } else if next_of(rest, "(").is_some() {
            self.nested(|lexer| match rest.first() {
                Some(Char('(')) => lexer.enclosed(rest, ')', false),
                _ => lexer.list(rest, true).output,
            })
        } else if next_of(rest, "{").is_some() {
            let mut value = self.variable(&variable_name(rest));
            // `${path##*/}` and `${#path}` do not contain the folders.
            if rest.first() == Some(&Char('#')) {
                value.clear();
            }
            [value, self.nested(|lexer| lexer.enclosed(rest, '}', is_quoted))].concat()
        } else if next_of(rest, "@*").is_some() {
            self.variable("@")
        } else if next_of(rest, "$#?!-").is_some() {
            Word::new()
        } else {
            self.reject_next(rest);
            match variable_name(rest).as_str() {
                "" => return vec![Char('$')],
                "SHELL" => return "sh".chars().map(Char).collect(),
                "SSH" => return "ssh".chars().map(Char).collect(),
                name => self.variable(name),
            }
        };
        [vec![Token::Opaque], copies(&result)].concat()
    }

    fn variable(&self, name: &str) -> Word {
        self.variables.get(name).cloned().unwrap_or_default()
    }

    fn backquotes(&mut self, rest: &mut &[Token], is_quoted: bool) -> Word {
        let mut script = Word::new();
        while let Some(token) = next(rest) {
            match token {
                Char('`') => return self.script(&script).output,
                Char('\\') => script.extend(self.backslash(rest, is_quoted)),
                _ => self.push(&mut script, &[token], Quoting::Backquotes),
            }
        }
        self.is_lost = true;
        Word::new()
    }

    /// Reads the rest of `${…}` or `$((…))`, and returns the values in it.
    fn enclosed(&mut self, rest: &mut &[Token], close: char, is_quoted: bool) -> Word {
        let (mut values, mut open) = (Word::new(), 0);
        while let Some(token) = next(rest) {
            match token {
                Char(c) if c == close && open == 0 => {
                    let quoting = if close == '}' { Quoting::Parameter } else { Quoting::Unknown };
                    self.mark(&copies(&values), quoting);
                    return values;
                }
                Char(c) if c == close => open -= 1,
                Char('(') if close == ')' => open += 1,
                Char('\\') => self.mark(next(rest).as_slice(), Quoting::Unknown),
                Char('"') => values.extend(self.expanded(rest, Quoting::Double)),
                Char('\'') => {
                    let inside = until(rest, |it| *it == token);
                    self.push(&mut values, inside, Quoting::Parameter);
                    // Within double quotes, shells differ in whether these are quotes.
                    self.is_lost |= is_quoted && text(inside).contains(['}', '"', '$', '`']);
                    next(rest);
                }
                Char(c @ ('$' | '`')) => values.extend(self.expansion(c, rest, is_quoted)),
                _ => self.push(&mut values, &[token], Quoting::Parameter),
            }
        }
        self.is_lost = true;
        values
    }
}

//! Splits Rust source into string literals, comments and code, line by line.

/// The kind of a piece of source text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// The content of a string literal.
    Text,
    /// A `//`, `///` or `//!` comment.
    Comment,
    /// Everything else.
    Code,
}

/// A piece of one line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Piece {
    /// Its line, from 1.
    pub line: usize,
    /// Its kind.
    pub kind: Kind,
    /// Its text, without quotes or slashes.
    pub text: String,
}

/// A source file without the module of tests at its end. A module of tests in another file is
/// usually declared at the beginning, and ends nothing.
pub fn product(source: &str) -> &str {
    let mut marks = source.match_indices("#[cfg(test)]\n");
    let end = marks.find(|(at, mark)| {
        let line = source[at + mark.len()..].lines().next().unwrap_or_default();
        line.contains("mod ") && line.ends_with('{')
    });
    end.map_or(source, |(at, _)| &source[..at])
}

/// Splits a source file. Block comments count as code: the project has none.
pub fn pieces(source: &str) -> Vec<Piece> {
    let mut pieces = Vec::new();
    let (mut line, mut kind, mut text) = (1, Kind::Code, String::new());
    let mut flush = |line: usize, kind: Kind, text: &mut String| {
        let text = std::mem::take(text);
        if !text.trim().is_empty() {
            pieces.push(Piece { line, kind, text });
        }
    };
    // The number of `#` that end the current raw string.
    let mut raw = None;
    let mut rest = source;
    while let Some(c) = rest.chars().next() {
        let mut taken = c.len_utf8();
        match kind {
            _ if c == '\n' => {
                flush(line, kind, &mut text);
                line += 1;
                if kind == Kind::Comment {
                    kind = Kind::Code;
                }
            }
            Kind::Comment => text.push(c),
            Kind::Text => {
                let end = format!("\"{}", "#".repeat(raw.unwrap_or(0)));
                if rest.starts_with(&end) {
                    flush(line, kind, &mut text);
                    (kind, taken) = (Kind::Code, end.len());
                } else if c == '\\' && raw.is_none() {
                    let escaped = rest[1..].chars().next().unwrap_or(' ');
                    text.push(' ');
                    // The newline of a continued line is not skipped here, so that it is counted
                    // above.
                    taken += if escaped == '\n' { 0 } else { escaped.len_utf8() };
                } else {
                    text.push(c);
                }
            }
            Kind::Code => {
                let hashes = rest[1..].bytes().take_while(|b| *b == b'#').count();
                let starts_word = !text.ends_with(|c: char| c.is_alphanumeric() || c == '_');
                if rest.starts_with("//") {
                    flush(line, kind, &mut text);
                    let slashes = rest.bytes().take_while(|b| *b == b'/' || *b == b'!').count();
                    (kind, taken) = (Kind::Comment, slashes);
                } else if c == '"' {
                    flush(line, kind, &mut text);
                    (kind, raw) = (Kind::Text, None);
                } else if c == 'r' && starts_word && rest[1 + hashes..].starts_with('"') {
                    flush(line, kind, &mut text);
                    (kind, raw, taken) = (Kind::Text, Some(hashes), hashes + 2);
                } else if c == '\'' {
                    // A character literal, or the quote of a lifetime.
                    let inner = rest[1..].strip_prefix('\\').unwrap_or(&rest[1..]);
                    let length = rest.len() - inner.len();
                    let closing = inner.char_indices().nth(1).filter(|(_, c)| *c == '\'');
                    taken = closing.map_or(1, |(at, _)| length + at + 1);
                } else {
                    text.push(c);
                }
            }
        }
        rest = &rest[taken..];
    }
    flush(line, kind, &mut text);
    pieces
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_module_of_tests_ends_the_product() {
        let before = "#[cfg(test)]\nmod tests;\n#[cfg(test)]\nfn a() {\n}\nfn b() {}\n";
        assert_eq!(product(before), before);
        assert_eq!(product(&format!("{before}#[cfg(test)]\nmod more {{\n}}\n")), before);
    }

    #[test]
    fn strings_comments_and_code_are_separated() {
        let source = "let a = \"x \\\" y\"; // why\nlet b = r#\"raw \"quoted\" \"#;\nlet c: &'a str = '\"';\n/// doc\nfn br() {}\n\"two\nlines\"";
        let got: Vec<_> = pieces(source)
            .into_iter()
            .map(|p| (p.line, p.kind, p.text.trim().to_owned()))
            .collect();
        let want = [
            (1, Kind::Code, "let a ="),
            (1, Kind::Text, "x   y"),
            (1, Kind::Code, ";"),
            (1, Kind::Comment, "why"),
            (2, Kind::Code, "let b ="),
            (2, Kind::Text, "raw \"quoted\""),
            (2, Kind::Code, ";"),
            (3, Kind::Code, "let c: &a str = ;"),
            (4, Kind::Comment, "doc"),
            (5, Kind::Code, "fn br() {}"),
            (6, Kind::Text, "two"),
            (7, Kind::Text, "lines"),
        ];
        assert_eq!(got, want.map(|(line, kind, text)| (line, kind, text.to_owned())));
    }
}

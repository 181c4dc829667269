//! [`RemarkKind`]: what the sentences in [`Anomaly::explain`](crate::Anomaly::explain) are.
//!
//! Those lines are released, so a checker states their kind in a further line, after them. Like a
//! [mark](super::mark), that line is for danso; `results.json` stores the kinds in another field.

use strum::IntoStaticStr;

const PREFIX: &str = "the lines above are: ";

/// The kind of a sentence.
#[derive(Clone, Copy, Debug, PartialEq, Eq, IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
#[non_exhaustive]
pub enum RemarkKind {
    /// It is about single operations or the figure, and is shown on request.
    Reasoning,
    /// It limits the verdict, or is needed to read the proof.
    Fact,
    /// It says what to try if the test, and not the system, may be wrong.
    Advice,
}

impl RemarkKind {
    const ALL: [RemarkKind; 3] = [RemarkKind::Reasoning, RemarkKind::Fact, RemarkKind::Advice];

    fn word(self) -> &'static str {
        self.into()
    }

    /// These lines, followed by the one that states their kind. Rows and marks among them keep theirs.
    pub fn lines(self, lines: impl IntoIterator<Item = String>) -> Vec<String> {
        let mut lines = Vec::from_iter(lines);
        if !lines.is_empty() {
            lines.push(format!("{PREFIX}{}", self.word()));
        }
        lines
    }

    /// The kind that this line states, if it does.
    pub fn from_line(line: &str) -> Option<RemarkKind> {
        let word = line.strip_prefix(PREFIX)?;
        RemarkKind::ALL.into_iter().find(|kind| kind.word() == word)
    }

    /// The lines that do not state a kind, each with the next kind that is stated.
    pub fn read(lines: &[String]) -> Vec<(&str, Option<RemarkKind>)> {
        let mut kind = None;
        let mut read = Vec::new();
        for line in lines.iter().rev() {
            match RemarkKind::from_line(line) {
                Some(stated) => kind = Some(stated),
                None => read.push((line.as_str(), kind)),
            }
        }
        read.reverse();
        read
    }
}

#[cfg(test)]
mod tests {
    use super::RemarkKind::{Advice, Fact, Reasoning};
    use super::*;

    #[test]
    fn a_kind_holds_for_the_lines_since_the_last_one() {
        let lines = [
            Reasoning.lines(["a".to_owned(), "b".to_owned()]),
            Fact.lines(None),
            Advice.lines(Some("c".to_owned())),
            vec!["d".to_owned()],
        ];
        assert_eq!(
            RemarkKind::read(&lines.concat()),
            [("a", Some(Reasoning)), ("b", Some(Reasoning)), ("c", Some(Advice)), ("d", None)]
        );
    }
}

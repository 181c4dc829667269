//! What well-known programs do with their arguments: which of them a shell parses again, and which
//! they print.

use std::ops::Range;

const SHELLS: &[&str] = &["sh", "ash", "bash", "dash", "ksh", "mksh", "zsh"];
/// Programs that pass the value of `-c` to a shell.
const WITH_COMMAND: &[&str] = &["su", "runuser", "flock", "script", "sg"];
/// Programs whose arguments end with another program and its arguments.
const WRAPPERS: &[&str] = &[
    "builtin", "command", "doas", "env", "exec", "ip", "nice", "nohup", "setsid", "sshpass",
    "stdbuf", "sudo", "time", "timeout",
];
/// Programs that run none of their arguments.
const PLAIN: &[&str] = &["[", "echo", "grep", "pgrep", "printf", "test"];
/// The options of ssh(1) that have a value.
const SSH_OPTIONS: &str = "BDEFIJLOPQRSWbceilmopw";

/// The script that a command gives to a shell.
pub(super) enum Script {
    /// These words, joined by spaces.
    Words(Range<usize>),
    /// The same, but they may also be used as they are.
    Possibly(Range<usize>),
    /// Its standard input.
    Input,
}

fn basename(word: &str) -> &str {
    word.rsplit('/').next().unwrap_or(word)
}

/// Whether this is the name or path of a POSIX shell.
pub fn is_shell(word: &str) -> bool {
    SHELLS.contains(&basename(word))
}

/// The script of a simple command, if it has one.
pub(super) fn script(words: &[String]) -> Option<Script> {
    let first = Some(basename(words.first()?)).filter(|first| !PLAIN.contains(first))?;
    let end = words.len();
    words.iter().enumerate().find_map(|(at, word)| {
        let is_program = at == 0 || WRAPPERS.contains(&first);
        let (next, rest) = (at + 1, &words[at + 1..]);
        let one = |at: usize| (at < end).then_some(Script::Words(at..at + 1));
        match basename(word) {
            name if SHELLS.contains(&name) => match options(rest, "oO") {
                (flags, count) if flags.contains('c') => one(next + count),
                (flags, count) => {
                    (flags.contains('s') || count == rest.len()).then_some(Script::Input)
                }
            },
            name if WITH_COMMAND.contains(&name) => {
                let is_flag = |word: &String| ["-c", "-lc", "-qc", "--command"].contains(&&**word);
                let flag = rest.iter().position(is_flag)?;
                // In `flock FILE grep -c` and `runuser -u NAME psql -c`, it is another program's.
                let is_own = match name {
                    "flock" => options(rest, "wE").1 + 1 == flag,
                    _ => !rest[..flag].iter().any(|word| word == "-u" || word == "--"),
                };
                one(next + flag + 1).filter(|_| is_own)
            }
            "ssh" => {
                let after_host = (next + options(rest, SSH_OPTIONS).1 + 1).min(end);
                Some(match after_host + options(&words[after_host..], SSH_OPTIONS).1 {
                    _ if !is_program => Script::Possibly(after_host..end),
                    start if start == end => Script::Input,
                    start => Script::Words(start..end),
                })
            }
            "eval" if at == 0 || (at == 1 && is_program) => Some(Script::Words(next..end)),
            "trap" if at == 0 => one(next + options(rest, "").1),
            "alias" | "watch" | "parallel" | "pdsh" | "pssh" | "tmux" if is_program => {
                Some(Script::Possibly(next..end))
            }
            _ => None,
        }
    })
}

/// The letters of the options at the beginning of `words`, and the number of words that they take.
fn options(words: &[String], with_value: &str) -> (String, usize) {
    let (mut flags, mut count) = (String::new(), 0);
    while let Some(letters) = words.get(count).and_then(|word| word.strip_prefix(['-', '+'])) {
        count += 1;
        if letters == "-" {
            break;
        }
        if !letters.starts_with('-') {
            flags += letters;
            let valued = letters.find(|c| with_value.contains(c));
            count += usize::from(valued.is_some_and(|at| at + 1 == letters.len()));
        }
    }
    (flags, count.min(words.len()))
}

/// Whether the output of a command contains its arguments.
pub(super) fn prints_arguments(words: &[String]) -> bool {
    match words.first().map(|word| basename(word)) {
        Some("dirname" | "echo" | "find" | "mktemp" | "printf" | "readlink" | "realpath") => true,
        Some("ls") => words.iter().any(|word| word.contains('*') || word == "-d"),
        _ => false,
    }
}

/// Whether a command prints some lines of its input.
pub(super) fn selects_lines(words: &[String]) -> bool {
    words.first().is_some_and(|word| ["cat", "head", "sort", "tail"].contains(&basename(word)))
}

/// Whether a command splits its input at spaces and quotes.
pub(super) fn splits_input(words: &[String]) -> bool {
    words.first().is_some_and(|word| basename(word) == "xargs")
        && !options(&words[1..], "nPL").0.contains(['0', 'd', 'I'])
        && !words.iter().any(|word| word == "--null")
}

/// Whether the language of this program has words in braces.
pub(super) fn has_own_braces(word: &str) -> bool {
    ["awk", "gawk", "mawk", "jq", "yq"].contains(&basename(word))
}

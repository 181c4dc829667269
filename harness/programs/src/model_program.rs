//! [`ModelProgram`]: a model that is a program, as users name it and as plans store it.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use danso_adapters::python::split_class;
use danso_engine::target::script::{self, CommandTemplate, Place, quote_words};
use danso_vocab::suggest::no_such;
use danso_vocab::time::parse_duration;
use danso_vocab::{Value, codec};
use nix::unistd::{AccessFlags, access};

/// The time that a model has for one step, unless the user sets another.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(10);

/// A model in another process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ModelProgram {
    pub(crate) kind: ProgramKind,
    /// The time for one step.
    pub(crate) timeout: Duration,
}

/// How danso reaches a model.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ProgramKind {
    /// A class in a Python file; the name is empty if the file has only one.
    Class { file: PathBuf, name: String },
    /// A program with its arguments, and its working directory.
    Command { words: Vec<String>, dir: PathBuf },
    /// A Unix socket on which a program listens.
    Socket(PathBuf),
}

impl ModelProgram {
    /// The program that a user names, with paths relative to `dir`; `None` for the name of a
    /// built-in model.
    ///
    /// # Errors
    /// If it is neither, or its file does not exist.
    pub fn new(given: &Value, dir: &Path) -> Result<Option<ModelProgram>, String> {
        let program = ModelProgram::parse(given, dir)?;
        if let Some(ModelProgram { kind: ProgramKind::Class { file, .. }, .. }) = &program
            && !file.is_file()
        {
            return Err(format!("the model {} is not a file; correct the path", file.display()));
        }
        Ok(program)
    }

    /// The program that `--model` names: as in a test file, and a list is written as JSON.
    ///
    /// # Errors
    /// As [`ModelProgram::new`].
    pub fn from_option(text: &str) -> Result<Option<ModelProgram>, String> {
        let given = match text.starts_with('[') {
            true => {
                codec::json::from_str(text).map_err(|e| format!("{e}; write a list as JSON"))?
            }
            false => Value::from(text),
        };
        ModelProgram::new(&given, Path::new("."))
    }

    /// The program in a plan's `params.model`, if that is one. Its files need not exist.
    ///
    /// # Errors
    /// If the plan is damaged.
    pub fn from_stored(stored: &Value) -> Result<Option<ModelProgram>, String> {
        stored.map().map_or(Ok(None), |_| ModelProgram::parse(stored, Path::new("/")))
    }

    fn parse(given: &Value, dir: &Path) -> Result<Option<ModelProgram>, String> {
        let dir = std::path::absolute(dir.join(".")).map_err(|e| e.to_string())?;
        let dir: PathBuf = dir.components().collect();
        let kind = match given {
            Value::Map(table) => return ModelProgram::from_table(table, &dir).map(Some),
            Value::Str(text) if !text.contains([' ', '/', '.', ':']) => return Ok(None),
            Value::Str(text) => match (text.strip_prefix("socket:"), class(text, &dir)) {
                (Some(path), _) => ProgramKind::Socket(dir.join(path)),
                (_, Some(class)) => class,
                _ => command(given, dir)?,
            },
            _ => command(given, dir)?,
        };
        Ok(Some(ModelProgram { kind, timeout: DEFAULT_TIMEOUT }))
    }

    fn from_table(table: &BTreeMap<String, Value>, dir: &Path) -> Result<ModelProgram, String> {
        const KEYS: [&str; 5] = ["file", "command", "socket", "dir", "timeout"];
        if let Some(key) = table.keys().find(|key| !KEYS.contains(&key.as_str())) {
            return Err(no_such("key", key, &KEYS));
        }
        let text = |key: &str| match table.get(key) {
            Some(Value::Str(text)) => Ok(Some(text.as_str())),
            Some(other) => Err(format!("`{key}` is {other}, but must be text")),
            None => Ok(None),
        };
        let dir = text("dir")?.map_or_else(|| dir.to_owned(), |own| dir.join(own));
        let kind = match (text("file")?, table.get("command"), text("socket")?) {
            (Some(file), None, None) => split_class(file)
                .map(|(file, name)| ProgramKind::Class { file: path(file, &dir), name })
                .ok_or("`file` must be a Python file; other programs need `command`")?,
            (None, Some(given), None) => command(given, dir)?,
            (None, None, Some(socket)) => ProgramKind::Socket(dir.join(socket)),
            _ => return Err("a model needs either `file` or `command`".to_owned()),
        };
        let mut program = ModelProgram { kind, timeout: DEFAULT_TIMEOUT };
        if let Some(timeout) = text("timeout")? {
            program.set_timeout(timeout)?;
        }
        Ok(program)
    }

    /// Sets the time for one step.
    ///
    /// # Errors
    /// If it is not a positive duration.
    pub fn set_timeout(&mut self, text: &str) -> Result<(), String> {
        self.timeout = parse_duration(text).map_err(|why| format!("timeout: {why}"))?;
        match self.timeout.is_zero() {
            true => Err("timeout: it must be more than 0, as in 30s".to_owned()),
            false => Ok(()),
        }
    }

    /// The program as a table, with paths relative to `base` where they begin there.
    fn table(&self, base: Option<&Path>) -> BTreeMap<String, Value> {
        let shown = |path: &Path| {
            let relative = base.and_then(|base| path.strip_prefix(base).ok());
            relative.unwrap_or(path).display().to_string()
        };
        let mut entries: Vec<(&str, Value)> = match &self.kind {
            ProgramKind::Class { file, name } if name.is_empty() => {
                vec![("file", shown(file).into())]
            }
            ProgramKind::Class { file, name } => {
                vec![("file", format!("{}:{name}", shown(file)).into())]
            }
            ProgramKind::Command { words, dir } => {
                vec![("command", words.clone().into()), ("dir", shown(dir).into())]
            }
            ProgramKind::Socket(path) => vec![("socket", shown(path).into())],
        };
        if self.timeout != DEFAULT_TIMEOUT {
            entries.push(("timeout", format!("{}us", self.timeout.as_micros()).into()));
        }
        let entries = entries.into_iter().filter(|(_, value)| value.str() != Some(""));
        entries.map(|(key, value)| (key.to_owned(), value)).collect()
    }

    /// The value of `--model` that selects this program in any folder.
    pub fn option(&self) -> String {
        match &self.kind {
            ProgramKind::Class { file, name } if name.is_empty() => file.display().to_string(),
            ProgramKind::Class { file, name } => format!("{}:{name}", file.display()),
            ProgramKind::Command { dir, .. } => {
                format!("cd {} && {}", quote_words([&*dir.to_string_lossy()]), self.label())
            }
            ProgramKind::Socket(path) => format!("socket:{}", path.display()),
        }
    }

    /// A short name for messages.
    pub fn label(&self) -> String {
        match &self.kind {
            ProgramKind::Class { file, .. } | ProgramKind::Socket(file) => {
                file.file_name().unwrap_or_default().display().to_string()
            }
            ProgramKind::Command { words, .. } => match words.as_slice() {
                [sh, c, script] if sh == "sh" && c == "-c" => script.clone(),
                _ => quote_words(words.iter().map(String::as_str)),
            },
        }
    }
}

/// The class that a text names, unless it is a command such as `python3 model.py`.
fn class(text: &str, dir: &Path) -> Option<ProgramKind> {
    let (given, name) = split_class(text)?;
    let file = path(given, dir);
    (!given.contains(' ') || file.is_file()).then_some(ProgramKind::Class { file, name })
}

fn path(given: &str, dir: &Path) -> PathBuf {
    dir.join(given.strip_prefix("{dir}/").unwrap_or(given)).components().collect()
}

/// A command from a list of words, or from a line for the shell.
fn command(given: &Value, dir: PathBuf) -> Result<ProgramKind, String> {
    const FORMS: &str = "write a built-in model (danso list models), a Python file as in \"seat.py\", \
                         or a command as in [\"node\", \"seat.js\"]";
    let value =
        |name: &str| script::found(name, (name == "dir").then(|| dir.display().to_string()));
    // Other braces belong to the program. The plan stores the result, so it has no secrets.
    let fill = |words: &[String]| {
        CommandTemplate::parse(words, Place::Stored, &|name| value(name).map(drop)).fill(&value)
    };
    let words = match given {
        Value::Str(text) if !text.contains([' ', '/']) || path(text, &dir).is_file() => {
            let file = path(text, &dir);
            let file = file.to_str().filter(|_| file.is_file());
            let file = file.ok_or_else(|| format!("the model {text} is not a file; {FORMS}"))?;
            let runner: &[&str] = match file.rsplit('.').next() {
                Some("js" | "mjs" | "cjs") => &["node"],
                Some("go") => &["go", "run"],
                Some("ts" | "mts") if access(file, AccessFlags::X_OK).is_err() => {
                    return Err(format!(
                        "the model {text} is TypeScript: compile it with tsc, and name the .js file"
                    ));
                }
                _ => &[],
            };
            runner.iter().copied().chain([file]).map(str::to_owned).collect()
        }
        Value::Str(text) => fill(&["sh", "-c", text].map(str::to_owned))?,
        _ => {
            let words = given.list().filter(|words| !words.is_empty()).and_then(|words| {
                words.iter().map(|word| word.str().map(str::to_owned)).collect::<Option<Vec<_>>>()
            });
            fill(&words.ok_or_else(|| format!("{given} is not a model; {FORMS}"))?)?
        }
    };
    Ok(ProgramKind::Command { words, dir })
}

/// What a plan stores for the `model` of a test file in `dir`; `None` for a built-in model.
///
/// # Errors
/// As [`ModelProgram::new`].
pub fn resolve(given: &Value, dir: &str) -> Result<Option<Value>, String> {
    Ok(ModelProgram::new(given, Path::new(dir))?.map(|program| Value::Map(program.table(None))))
}

/// The `model` of a test file in `dir` for what a plan stores. Paths stay absolute if `dir` is empty.
pub fn as_written(stored: &Value, dir: &str) -> Value {
    let Ok(Some(program)) = ModelProgram::from_stored(stored) else { return stored.clone() };
    let table = program.table((!dir.is_empty()).then(|| Path::new(dir)));
    // A name with spaces could be a command.
    let file = table.get("file").filter(|file| file.str().is_some_and(|file| !file.contains(' ')));
    match file.or(table.get("command")) {
        Some(only) if table.len() == 1 => only.clone(),
        _ => Value::Map(table),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn json(text: &str) -> Value {
        codec::json::from_str(text).unwrap()
    }

    #[test]
    fn every_form_survives_the_plan_and_a_new_test_file() {
        let dir = tempfile::tempdir().unwrap();
        for file in ["seat.py", "my seat.py", "seat.js"] {
            std::fs::write(dir.path().join(file), "").unwrap();
        }
        let dir = dir.path().to_str().unwrap();
        assert_eq!(resolve(&"register".into(), dir), Ok(None));
        for (given, label) in [
            (r#""seat.py""#, "seat.py"),
            (r#""my seat.py:Seat""#, "my seat.py"),
            (r#""python3 seat.py""#, "python3 seat.py"),
            (r#""seat.js""#, &format!("node {dir}/seat.js")),
            (r#"["go", "run", "."]"#, "go run ."),
            (r#"{"file": "seat.py", "timeout": "1500ms"}"#, "seat.py"),
        ] {
            let stored = resolve(&json(given), dir).unwrap().unwrap();
            assert_eq!(ModelProgram::from_stored(&stored).unwrap().unwrap().label(), label);
            assert_eq!(resolve(&as_written(&stored, dir), dir), Ok(Some(stored.clone())));
            assert_eq!(resolve(&as_written(&stored, ""), "/else"), Ok(Some(stored)));
        }
    }

    #[test]
    fn mistakes_are_named() {
        for (given, want) in [
            (r#""nothing.py""#, "/nothing.py is not a file"),
            (r#""nothing.js""#, "nothing.js is not a file; write a built-in model"),
            ("[]", "[] is not a model"),
            ("3", "3 is not a model"),
            (r#"{"comand": "x"}"#, "did you mean `command`?"),
            (r#"{"timeout": "1s"}"#, "either `file` or `command`"),
            (r#"{"command": ["x"], "timeout": "0s"}"#, "more than 0"),
        ] {
            let error = resolve(&json(given), "/").unwrap_err();
            assert!(error.contains(want), "{given}: {error}");
        }
    }
}

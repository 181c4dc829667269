//! `--set PATH=VALUE`: any setting of a test, from the command line. Its path is that of the
//! setting in a test file; entries of a list are numbered from 0, as in `fault.0.args.for=5s`.

use danso_engine::nemesis::{self, Request};
use danso_vocab::codec::json;
use danso_vocab::{ParamSpec, Value};
use danso_workloads::{WORKLOADS, custom};

use super::places::Places;
use super::values::value_of;
use super::{Faults, Spec};
use crate::common::error::usage;

impl Spec {
    /// Applies the setting of `--set PATH=VALUE`.
    ///
    /// # Errors
    /// If there is no such setting, or its value is invalid.
    pub(super) fn set(&mut self, set: &str) -> anyhow::Result<()> {
        let wrong = |why: String| usage(format!("--set {set}: {why}"));
        let Some((path, text)) = set.split_once('=') else {
            return Err(wrong("write path=value, as in params.keys=4".to_owned()));
        };
        self.assign(path.trim(), text, &format!("--set {}", path.trim()), wrong)
    }

    /// Applies the setting of `--param NAME=VALUE`.
    ///
    /// # Errors
    /// If its value is invalid.
    pub(super) fn set_param(&mut self, param: &str) -> anyhow::Result<()> {
        let wrong = |why: String| usage(format!("--param {param}: {why}"));
        let Some((name, text)) = param.split_once('=') else {
            return Err(wrong("write name=value, as in keys=4".to_owned()));
        };
        let name = name.trim();
        self.assign(&format!("params.{name}"), text, &format!("--param {name}"), wrong)
    }

    /// Applies one setting. `option` is how the user named it.
    fn assign(
        &mut self,
        path: &str,
        text: &str,
        option: &str,
        wrong: impl Fn(String) -> anyhow::Error,
    ) -> anyhow::Result<()> {
        let words: Vec<&str> = path.split('.').collect();
        // A bare word is text; everything else is read as TOML.
        let parsed = toml::from_str::<toml::Table>(&format!("v = {text}"));
        let value = || match parsed.as_ref().ok().and_then(|table| table.get("v")) {
            // A variable gets the text as it was typed: 1.10 is not 1.1 there.
            Some(value) if matches!(words[..], [.., "env", _]) && !value.is_str() => {
                Ok(Value::Str(text.to_owned()))
            }
            Some(toml::Value::Float(share)) if words.last() == Some(&"again") => {
                Ok(share.to_string().into())
            }
            Some(value) => value_of(value).map_err(|m| wrong(m.to_string())),
            None => Ok(Value::Str(text.to_owned())),
        };
        let typed = typed(option, path, text, parsed.is_ok());
        match words.as_slice() {
            ["params", name @ ..] if !name.is_empty() => {
                self.params.insert(name.join("."), value()?);
                self.given(&["params", &name.join(".")], typed);
            }
            [table, within @ ..] if !within.is_empty() && self.workload_table() == Some(table) => {
                let value = value()?;
                let mut params = Value::Map(std::mem::take(&mut self.params));
                let put = put(&mut params, within, value);
                if let Value::Map(params) = params {
                    self.params = params;
                }
                put.map_err(wrong)?;
                self.given(&words, typed);
            }
            ["saga", _, ..] => return Err(wrong("the test has no table [saga]".to_owned())),
            ["workload", _, ..] => {
                let why = "the test has no table [workload]; a bundled workload has params.NAME";
                return Err(wrong(why.to_owned()));
            }
            ["settings", name] => {
                let values = parsed.as_ref().ok().and_then(|table| table.get("v"));
                let values = values.filter(|value| !value.is_float()).cloned();
                self.set_setting(name, &values.unwrap_or_else(|| text.into())).map_err(wrong)?;
            }
            ["schedule", name @ ..] if !name.is_empty() => {
                self.schedule.insert(name.join("."), value()?);
            }
            ["options", ..] if self.declared => {
                return Err(wrong(
                    "a target described in a file has no options; write target.NAME or \
                     client.NAME, as in target.env.MODE=fast"
                        .to_owned(),
                ));
            }
            ["options", name @ ..] | ["target", "options", name @ ..] if !name.is_empty() => {
                self.options.insert(name.join("."), value()?);
            }
            ["target", "kind"] => {
                return Err(wrong("another kind of target needs another test file".to_owned()));
            }
            ["target", "nodes"] => {
                let nodes = value()?.int().and_then(|i| u16::try_from(i).ok());
                self.nodes = Some(nodes.ok_or_else(|| wrong("expected a number".to_owned()))?);
            }
            ["target", "bug"] if !self.declared => {
                self.options.insert("bug".to_owned(), value()?);
            }
            ["actions", _, ..] if !self.options.contains_key(danso_adapters::ACTIONS) => {
                return Err(wrong("the test has no [actions] to change".to_owned()));
            }
            ["target" | "client" | "actions", _, ..] if self.declared => {
                let within = if words[0] == "target" { &words[1..] } else { &words };
                danso_adapters::remove_other_spelling(&mut self.options, within);
                let mut options = Value::Map(std::mem::take(&mut self.options));
                let put = put(&mut options, within, value()?);
                if let Value::Map(options) = options {
                    self.options = options;
                }
                put.map_err(wrong)?;
                self.given(&words, typed);
            }
            ["target" | "client", _, ..] => {
                return Err(wrong(
                    "a bundled target has no such setting; write target.nodes, target.bug or \
                     options.NAME"
                        .to_owned(),
                ));
            }
            ["fault", _, _, ..] | ["faults", _, _, ..] if self.request(&words).is_some() => {
                let value = value()?;
                let Some(request) = self.request(&words) else { return Ok(()) };
                change(request, &words, value).map_err(wrong)?;
                self.given(&words, typed);
            }
            ["fault", _, ..] => {
                let count = self.requested.iter().filter(|path| path[0] == "fault").count();
                return Err(wrong(match count {
                    0 => {
                        "the test has no [[fault]] to change; write fault=[{kind=\"kill\"}]".into()
                    }
                    _ => format!("write fault.N.args.NAME, where N is from 0 to {}", count - 1),
                }));
            }
            ["check", within @ ..] if !within.is_empty() => {
                let mut checks = Value::List(std::mem::take(&mut self.inspection.checks));
                let put = value().and_then(|value| put(&mut checks, within, value).map_err(&wrong));
                self.inspection.checks = checks.list().unwrap_or_default().to_vec();
                put?;
                self.given(&words, typed);
            }
            // Names of anomalies can be given in the same notation as those of faults.
            ["expect", "anomaly"] if parsed.is_err() => {
                self.anomalies = text.split(',').map(|name| name.trim().to_owned()).collect();
                self.given(&words, typed);
            }
            _ => match self.complete(path) {
                Some(path) => return Err(wrong(format!("write {path}={text}"))),
                None => self.take_typed(typed, &words)?,
            },
        }
        Ok(())
    }

    /// The complete path of a setting, option or parameter that is given without its table.
    fn complete(&self, name: &str) -> Option<String> {
        if self.settings.contains_key(name) {
            return Some(format!("settings.{name}"));
        }
        let is = |specs: &[ParamSpec]| specs.iter().any(|spec| spec.name == name);
        if danso_targets::find(&self.target).is_ok_and(|target| is(target.options)) {
            return Some(format!("options.{name}"));
        }
        if self.workload.as_deref() == Some(custom::NAME) && is(custom::WORKLOAD.params) {
            return (name != "params").then(|| format!("workload.{name}"));
        }
        if self.workload_table() == Some("saga") && is(danso_workloads::saga::PARAMS) {
            return Some(format!("saga.{name}"));
        }
        let is_param = WORKLOADS.iter().any(|workload| is(workload.params));
        is_param.then(|| format!("params.{name}"))
    }

    /// The fault of the test file that a path like `fault.0.args.for` or `faults.NAME.for` refers
    /// to.
    fn request(&mut self, path: &[&str]) -> Option<&mut Request> {
        let index = self.requested.iter().position(|place| place[..] == path[..2])?;
        match &mut self.faults {
            Faults::Requests(requests) => requests.get_mut(index),
            Faults::Auto | Faults::Kinds(_) => None,
        }
    }
}

/// The typed text as TOML: a bare word is quoted, but not text that begins like a list, a table or
/// a string, whose errors must be reported.
fn typed(option: &str, path: &str, text: &str, is_toml: bool) -> Places {
    let bare = !is_toml && !text.trim_start().starts_with(['[', '{', '"', '\'']);
    let value = if bare { json::to_string(&text.into()) } else { text.to_owned() };
    Places::typed(option, &format!("{path}={value}"))
}

/// Changes one setting of a fault.
///
/// # Errors
/// If it has no such setting: one line.
fn change(request: &mut Request, path: &[&str], value: Value) -> Result<(), String> {
    match (path, value) {
        (["fault", _, "kind"], Value::Str(kind)) => request.kind = kind,
        (["fault", _, "args", within @ ..] | ["faults", _, within @ ..], value)
            if !within.is_empty() =>
        {
            // The file may have the argument under another of its names.
            let arg = nemesis::find(&request.kind).and_then(|nemesis| nemesis.arg(within[0]));
            for name in arg.iter().flat_map(|arg| arg.names()).filter(|name| *name != within[0]) {
                request.args.remove(name);
            }
            let mut args = Value::Map(std::mem::take(&mut request.args));
            let put = put(&mut args, within, value);
            if let Value::Map(args) = args {
                request.args = args;
            }
            put?;
        }
        _ => return Err("a fault has kind=\"…\" and args.NAME".to_owned()),
    }
    Ok(())
}

/// Puts a value at its path in tables and lists; missing tables are created.
///
/// # Errors
/// If the path leads through another type, or a list has no such entry: one line.
fn put(place: &mut Value, path: &[&str], value: Value) -> Result<(), String> {
    let Some((name, rest)) = path.split_first() else {
        *place = value;
        return Ok(());
    };
    match place {
        Value::Map(table) => {
            let inner = table.entry((*name).to_owned()).or_insert_with(|| Value::from_entries([]));
            put(inner, rest, value)
        }
        Value::List(list) => {
            let count = list.len();
            let inner = name.parse().ok().and_then(|i: usize| list.get_mut(i));
            let inner = inner.ok_or_else(|| {
                format!("`{name}` is not an entry of the list: they are numbered from 0, and it has {count}")
            })?;
            put(inner, rest, value)
        }
        _ => Err(format!("`{name}` cannot be set: it is not within a table or list of the file")),
    }
}

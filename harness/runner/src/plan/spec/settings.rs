//! The table `[settings]`: the values that a hunt draws from, and the choice of one run.
//!
//! A value that is listed twice is drawn twice as often. A value may contain placeholders such as
//! `{data}`, but no other setting.

use std::collections::BTreeMap;
use std::path::Path;

use danso_adapters::placeholder;
use danso_config::ConfigError;
use danso_vocab::Value;
use danso_vocab::plan::ChosenSettings;
use danso_vocab::suggest::similar;
use serde_json::Value as Json;

use super::tables::AnyTable;
use super::values::with_fractions;
use super::{ErrorSubject, Faults, Spec, setting};
use crate::plan::settings::fill::{self, Choice, NODES, placeholders, setting_of};
use crate::plan::settings::{self, CHECKS, OPTIONS, PARAMS};

/// The tables whose keys are placeholders: lists of nodes, and the values that steps save.
const DEFINING_TABLES: [&str; 2] = ["lists", "save"];

/// One entry of `[settings]`.
#[derive(Clone, Debug)]
pub struct Setting {
    /// The first value in the file.
    default: Value,
    /// What a hunt draws from; never empty. A single run uses the first.
    pub values: Vec<Value>,
    /// The values of `hunt.settings`, unless the command line gives others.
    of_hunts: Option<Vec<Value>>,
}

impl Setting {
    fn new(values: Vec<Value>) -> Setting {
        Setting { default: values[0].clone(), values, of_hunts: None }
    }
}

impl Spec {
    /// Applies `[settings]`. The `replaced` values of the file still give the defaults.
    pub(super) fn take_settings(
        &mut self,
        table: &AnyTable,
        replaced: &BTreeMap<String, Json>,
    ) -> Result<(), ConfigError> {
        for (name, values) in table {
            let parse = |values| parse(name, values).map_err(|m| m.within(&["settings", name]));
            let written = Setting::new(parse(replaced.get(name).unwrap_or(values))?);
            self.settings.insert(name.clone(), Setting { values: parse(values)?, ..written });
        }
        if let Some(first) = self.settings.get(NODES).map(|nodes| nodes.default.clone())
            && !self.origins.is_typed(&["target", NODES])
            && self.nodes.take().is_some_and(|nodes| first.int() != Some(nodes.into()))
        {
            let why = format!("settings.nodes begins with {first}: remove `nodes` from [target]");
            return Err(ConfigError::new(why).within(&["target", NODES]));
        }
        Ok(())
    }

    /// Fails if a setting has the name of another placeholder, or is not used. `own` are the names
    /// that the file itself lists: the others are inherited, and it need not use them.
    pub(super) fn validate_setting_names(mut self, own: &[String]) -> anyhow::Result<()> {
        self.inline_files();
        let (root, used) = (self.root(), self.used());
        for name in self.settings.keys().filter(|name| *name != NODES) {
            let why = if placeholder::is_reserved(name) || defines(&root, name) {
                format!("`{{{name}}}` is a placeholder already: give the setting another name")
            } else if own.contains(name) && !used.contains(name) {
                unused(name, &root)
            } else {
                continue;
            };
            return Err(self.blame(Some(setting(&["settings", name])), &why));
        }
        Ok(())
    }

    /// Applies `hunt.settings`, after `[settings]`.
    pub(super) fn take_hunt_settings(&mut self, table: &AnyTable) -> Result<(), ConfigError> {
        for (name, values) in table {
            let path = ["hunt", "settings", name];
            let values = parse(name, values).map_err(|m| m.within(&path))?;
            let Some(known) = self.settings.get_mut(name) else {
                let why = format!("[settings] has no `{name}`: list its default there");
                return Err(ConfigError::new(why).within(&path));
            };
            known.of_hunts = Some(values);
        }
        Ok(())
    }

    /// Replaces the values of settings, and their defaults, by those of `hunt.settings`.
    pub fn choose_hunt_settings(&mut self) {
        for (name, setting) in &mut self.settings {
            let Some(values) = setting.of_hunts.take() else { continue };
            *setting = Setting::new(values);
            if name == NODES {
                self.nodes = node_count(&setting.default);
            }
        }
    }

    /// Completes the settings after the command line was applied, and validates their placeholders.
    pub(super) fn finish_settings(&mut self) -> anyhow::Result<()> {
        self.inline_files();
        let used = self.used();
        self.settings.retain(|name, _| name == NODES || used.contains(name));
        let mut choice = self.choice();
        if let Some(nodes) = self.nodes {
            choice.insert(NODES.to_owned(), Value::Int(nodes.into()));
        }
        match (self.nodes, choice.remove_entry(NODES)) {
            (Some(_), Some(nodes)) => self.pin(&BTreeMap::from([nodes])),
            (None, Some((_, nodes))) => self.nodes = node_count(&nodes),
            (_, None) => {}
        }
        for template in fill::templates(&self.root(), &choice) {
            let blame = |why: &str| self.blame(Some(self.place_of(&template.path)), why);
            if matches!(&template.path[..], [_, role, _, key] if role == "role" && key == NODES) {
                return Err(blame("the number of nodes of a role cannot vary: write a number"));
            }
            for placeholder in placeholders(&template.text, &choice) {
                let name = setting_of(&placeholder);
                let Setting { values, of_hunts, .. } = &self.settings[name];
                for value in values.iter().chain(of_hunts.iter().flatten()) {
                    let one = BTreeMap::from([(name.to_owned(), value.clone())]);
                    fill::text_of(&placeholder, &one).map_err(|why| blame(&why))?;
                }
            }
        }
        Ok(())
    }

    /// The value of each setting in a single run.
    fn choice(&self) -> Choice {
        self.settings.iter().map(|(name, it)| (name.clone(), it.values[0].clone())).collect()
    }

    /// Makes these the only values of their settings.
    pub fn pin(&mut self, values: &Choice) {
        for (name, value) in values {
            let Some(setting) = self.settings.get_mut(name) else { continue };
            (setting.values, setting.of_hunts) = (vec![value.clone()], None);
            if name == NODES {
                self.nodes = node_count(value);
            }
        }
    }

    /// The request with the first value of each setting filled in, and what its plan stores of that.
    pub fn filled(&self) -> (Spec, ChosenSettings) {
        let mut spec = self.clone();
        if self.settings.is_empty() {
            return (spec, ChosenSettings::default());
        }
        let choice = self.choice();
        let chosen = ChosenSettings {
            defaults: self.settings.iter().map(|(n, it)| (n.clone(), it.default.clone())).collect(),
            templates: fill::templates(&self.root(), &choice),
            fixed: self.used_in(&self.fault_args()),
            choice,
        };
        let checks = &mut spec.inspection.checks;
        settings::apply(&chosen, &chosen.choice, &mut spec.options, &mut spec.params, checks);
        if let Faults::Requests(requests) = &mut spec.faults {
            for arg in requests.iter_mut().flat_map(|request| request.args.values_mut()) {
                *arg = fill::fill(arg, &chosen.choice, false);
            }
        }
        (spec, chosen)
    }

    /// The tables in which settings are filled in, as a plan has them.
    fn root(&self) -> Value {
        let mut options = self.options.clone();
        options.remove("dir");
        let none = BTreeMap::new();
        let params = if self.workload_table().is_some() { &none } else { &self.params };
        settings::root(&options, params, &self.inspection.checks)
    }

    fn fault_args(&self) -> Value {
        let Faults::Requests(requests) = &self.faults else { return Value::Nil };
        Value::List(requests.iter().map(|request| Value::Map(request.args.clone())).collect())
    }

    /// The settings that have a placeholder in the test.
    fn used(&self) -> Vec<String> {
        self.used_in(&Value::List(vec![self.root(), self.fault_args()]))
    }

    fn used_in(&self, value: &Value) -> Vec<String> {
        let all = placeholders(value, &self.choice());
        let is_used = |name: &&String| all.iter().any(|it| setting_of(it) == *name);
        self.settings.keys().filter(is_used).cloned().collect()
    }

    /// Where the file has the template with this path.
    fn place_of(&self, path: &[String]) -> ErrorSubject {
        let path: Vec<&str> = path.iter().map(String::as_str).collect();
        setting(&match path[..] {
            [PARAMS | CHECKS, ..] => path,
            [OPTIONS, "client" | "actions", ..] => path[1..].to_vec(),
            _ if self.declared => [&["target"][..], &path[1..]].concat(),
            _ => [&["target"][..], &path[..]].concat(),
        })
    }

    /// Replaces each `@path` in `files` by the text of that file, if it has a placeholder of a
    /// setting. A file that cannot be read is reported when the target is built.
    fn inline_files(&mut self) {
        if self.declared && !self.settings.is_empty() {
            let (dir, choice) = (self.dir().unwrap_or_default(), self.choice());
            inline_files(&mut self.options, Path::new(&dir), &choice);
        }
    }
}

fn inline_files(table: &mut BTreeMap<String, Value>, dir: &Path, choice: &Choice) {
    for (key, value) in table {
        match value {
            Value::Map(files) if key == "files" => {
                for file in files.values_mut() {
                    let path = file.str().and_then(|text| text.strip_prefix('@'));
                    let text =
                        path.and_then(|it| std::fs::read_to_string(dir.join(it.trim())).ok());
                    let text = text.map(Value::Str);
                    if let Some(text) = text.filter(|text| !placeholders(text, choice).is_empty()) {
                        *file = text;
                    }
                }
            }
            Value::List(tables) => {
                for table in tables {
                    if let Value::Map(table) = table {
                        inline_files(table, dir, choice);
                    }
                }
            }
            _ => {}
        }
    }
}

/// Whether the test itself defines a placeholder of this name.
fn defines(value: &Value, name: &str) -> bool {
    match value {
        Value::List(list) => list.iter().any(|entry| defines(entry, name)),
        Value::Map(map) => map.iter().any(|(key, value)| {
            DEFINING_TABLES.contains(&key.as_str()) && value.get(name).is_some()
                || defines(value, name)
        }),
        _ => false,
    }
}

/// The error for a setting without a placeholder.
fn unused(name: &str, root: &Value) -> String {
    let text = danso_vocab::codec::json::to_string(root);
    let words = text.split('{').filter_map(|part| Some(setting_of(part.split_once('}')?.0)));
    let words: Vec<&str> = words.filter(|word| !placeholder::is_reserved(word)).collect();
    match similar(name, &words) {
        Some(near) => format!("the setting `{name}` is not used; is `{{{near}}}` misspelled?"),
        None => format!(
            "the setting `{name}` is not used: write `{{{name}}}` in [target], [client], [params], \
             [actions] or a [[check]], or remove it"
        ),
    }
}

fn node_count(value: &Value) -> Option<u16> {
    u16::try_from(value.int()?).ok().filter(|count| *count > 0)
}

/// The values of a setting: those of a list, or a single one.
fn parse(name: &str, values: &Json) -> Result<Vec<Value>, ConfigError> {
    let fits = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || "-_".contains(c);
    if !name.starts_with(|c: char| c.is_ascii_lowercase()) || !name.chars().all(fits) {
        return Err(ConfigError::new(format!(
            "invalid setting name `{name}`: write small letters, digits and dashes, as in \
             snapshot-count"
        )));
    }
    let values = values.as_array().map_or(std::slice::from_ref(values), Vec::as_slice);
    let values: Vec<Value> = values.iter().map(with_fractions).collect();
    let Some(default) = values.first() else {
        let why = format!("the setting `{name}` has no values: list at least its default");
        return Err(ConfigError::new(why));
    };
    let keys = |value: &Value| value.map().map(|table| table.keys().cloned().collect::<Vec<_>>());
    for (i, value) in values.iter().enumerate() {
        let why = if name == NODES && node_count(value).is_none() {
            format!("{value} is not a number of nodes: write, for example, nodes = [3, 1, 5]")
        } else if keys(value) != keys(default) {
            format!("the values of `{name}` must all be tables with the same keys, or none of them")
        } else {
            continue;
        };
        return Err(ConfigError::new(why).at(&i.to_string()));
    }
    Ok(values)
}

//! Finds the placeholders of settings in the tables of a test, and fills in their values.

use std::cell::RefCell;
use std::collections::BTreeMap;

use danso_adapters::placeholder;
use danso_engine::target::template;
use danso_vocab::Value;
use danso_vocab::plan::SettingTemplate;
use danso_vocab::suggest::no_such;

/// A value for each setting.
pub type Choice = BTreeMap<String, Value>;

/// The setting that is the number of nodes. `{nodes}` is a placeholder of every target.
pub const NODES: &str = "nodes";

/// The tables whose entries are always text.
const TEXT_TABLES: [&str; 2] = ["env", "files"];

/// The smallest parts of `root` that contain placeholders of these settings.
pub(crate) fn templates(root: &Value, choice: &Choice) -> Vec<SettingTemplate> {
    let inner: Vec<(String, &Value)> = match root {
        _ if placeholders(root, choice).is_empty() => return Vec::new(),
        Value::Map(map) if map.keys().all(|key| in_text(key, choice).is_empty()) => {
            map.iter().map(|(key, value)| (key.clone(), value)).collect()
        }
        Value::List(list) if list.iter().all(|entry| entry.map().is_some()) => {
            list.iter().enumerate().map(|(i, entry)| (i.to_string(), entry)).collect()
        }
        _ => return vec![SettingTemplate { path: Vec::new(), text: root.clone() }],
    };
    let mut all = Vec::new();
    for (key, value) in inner {
        for mut template in templates(value, choice) {
            template.path.insert(0, key.clone());
            all.push(template);
        }
    }
    all
}

/// Puts a template into `root`, with the values of these settings. Other placeholders remain.
pub(crate) fn apply(template: &SettingTemplate, root: &mut Value, choice: &Choice) {
    let place = template.path.iter().try_fold(root, |place, key| match place {
        Value::Map(map) => map.get_mut(key),
        Value::List(list) => list.get_mut(key.parse::<usize>().ok()?),
        _ => None,
    });
    if let Some(place) = place {
        let is_text = template.path.iter().any(|key| TEXT_TABLES.contains(&key.as_str()));
        *place = fill(&template.text, choice, is_text);
    }
}

/// The setting that a placeholder refers to: `timing` for `timing.election|json`.
pub(crate) fn setting_of(placeholder: &str) -> &str {
    placeholder.split(['.', '|']).next().unwrap_or_default()
}

/// The placeholders of these settings in all texts and keys of a value, without their braces.
pub(crate) fn placeholders(value: &Value, choice: &Choice) -> Vec<String> {
    match value {
        Value::Str(text) => in_text(text, choice),
        Value::List(list) => list.iter().flat_map(|entry| placeholders(entry, choice)).collect(),
        Value::Map(map) => map
            .iter()
            .flat_map(|(key, value)| [in_text(key, choice), placeholders(value, choice)].concat())
            .collect(),
        _ => Vec::new(),
    }
}

fn in_text(text: &str, choice: &Choice) -> Vec<String> {
    let found = RefCell::new(Vec::new());
    template::replace(text, |placeholder| {
        let name = setting_of(placeholder);
        if name != NODES && choice.contains_key(name) {
            found.borrow_mut().push(placeholder.to_owned());
        }
        None
    });
    found.into_inner()
}

/// The value of a placeholder without filters: a setting, or an entry of one that is a table.
fn value_of<'c>(name: &str, choice: &'c Choice) -> Result<&'c Value, String> {
    let (setting, key) = name.split_once('.').map_or((name, None), |(s, key)| (s, Some(key)));
    let value = choice.get(setting).filter(|_| setting != NODES);
    match (value.ok_or_else(|| format!("there is no setting `{setting}`"))?, key) {
        (Value::Map(table), key) => {
            let known: Vec<&str> = table.keys().map(String::as_str).collect();
            let first = known.first().copied().unwrap_or("KEY");
            let key = key.ok_or_else(|| {
                format!("the setting `{setting}` is a table: write `{{{setting}.{first}}}`")
            })?;
            table.get(key).ok_or_else(|| format!("`{{{name}}}`: {}", no_such("key", key, &known)))
        }
        (value, None) => Ok(value),
        (_, Some(_)) => {
            Err(format!("the setting `{setting}` is not a table: write `{{{setting}}}`"))
        }
    }
}

/// The text of a placeholder. The entries of a list are separated by spaces, unless a filter applies.
///
/// # Errors
/// If it names a key or a filter that does not exist.
pub(crate) fn text_of(placeholder: &str, choice: &Choice) -> Result<String, String> {
    let name = placeholder.split('|').next().unwrap_or_default();
    match value_of(name, choice)? {
        Value::List(words) if name == placeholder => {
            let words = words.iter().map(|word| placeholder::filled(name, word));
            Ok(words.collect::<Result<Vec<_>, _>>()?.join(" "))
        }
        value => placeholder::filled(placeholder, value),
    }
}

/// The value of the setting if this is its placeholder and nothing else.
fn whole<'c>(value: &Value, choice: &'c Choice) -> Option<&'c Value> {
    let name = value.str()?.strip_prefix('{')?.strip_suffix('}')?;
    value_of(name, choice).ok()
}

/// A value with these settings filled in. A placeholder that is a whole value keeps the type of the
/// setting, unless `is_text`. One that is a whole entry of a list becomes an entry for each word of
/// the setting, and none if that is empty.
pub fn fill(value: &Value, choice: &Choice, is_text: bool) -> Value {
    let text =
        |text: &str| template::replace(text, |placeholder| text_of(placeholder, choice).ok());
    match (value, whole(value, choice)) {
        (_, Some(setting)) if !is_text => setting.clone(),
        (Value::Str(template), _) => Value::Str(text(template)),
        (Value::List(list), _) => {
            let entries = |entry: &Value| match whole(entry, choice) {
                Some(Value::Str(word)) if word.is_empty() => Vec::new(),
                Some(Value::List(words)) => words.iter().map(as_word).collect(),
                Some(word) => vec![as_word(word)],
                None => vec![fill(entry, choice, is_text)],
            };
            Value::List(list.iter().flat_map(entries).collect())
        }
        (Value::Map(map), _) => {
            let entry = |(key, value): (&String, &Value)| {
                (text(key), fill(value, choice, is_text || TEXT_TABLES.contains(&key.as_str())))
            };
            Value::Map(map.iter().map(entry).collect())
        }
        (other, _) => other.clone(),
    }
}

fn as_word(value: &Value) -> Value {
    Value::Str(value.str().map_or_else(|| value.to_string(), str::to_owned))
}

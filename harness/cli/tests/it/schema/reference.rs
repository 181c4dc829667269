//! Writes `docs/reference/test-file.md` from the schema: a section for each table, an item for
//! each key. A key that several tables share is described in the first of them.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

use serde_json::Value as Json;

use super::own_keys;

/// The chapters, each with the JSON pointers of the parts of the schema whose tables it describes.
const CHAPTERS: &[(&str, &[&str])] = &[
    ("Load and expectations", &["/properties/load", "/properties/expect"]),
    ("Targets", &["/properties/target"]),
    ("Clients", &["/properties/client"]),
    ("Hunts", &["/properties/hunt"]),
    ("Administrative actions", &["/properties/actions"]),
    ("Your own workload", &["/properties/workload"]),
    ("Checks", &["/properties/check"]),
    ("Your own saga", &["/properties/saga"]),
    ("Faults", &["/properties/schedule", "/definitions/CommonArgs", "/properties/fault"]),
    ("Parameters of workloads", &["/allOf"]),
    ("Bundled targets", &["/properties/target"]),
];

/// What the reference has described so far.
#[derive(Default)]
struct Written<'s> {
    tables: BTreeSet<&'s str>,
    /// The item of each key, with the title of its section.
    items: BTreeMap<String, String>,
}

pub(super) fn markdown(schema: &Json) -> String {
    let mut out = include_str!("introduction.md").to_owned() + "\n";
    for (title, _) in CHAPTERS {
        writeln!(out, "- [{title}](#{})", anchor(title)).unwrap();
    }
    out += "\n## Top level\n";
    let mut written = Written::default();
    out += &items(schema, schema, "Top level", &mut written);
    for (title, pointers) in CHAPTERS {
        write!(out, "\n## {title}\n").unwrap();
        let mut names = Vec::new();
        for pointer in *pointers {
            names.extend(pointer.strip_prefix("/definitions/"));
            references(schema.pointer(pointer).unwrap(), &mut names);
        }
        names.retain(|name| name.ends_with("Bundled") == title.starts_with("Bundled"));
        for name in names {
            sections(schema, name, &mut written, &mut out);
        }
    }
    out
}

/// Writes the section of a definition unless it is written, and then those that it refers to.
fn sections<'s>(schema: &'s Json, name: &'s str, written: &mut Written<'s>, out: &mut String) {
    if !written.tables.insert(name) {
        return;
    }
    let table = &schema["definitions"][name];
    let description = table["description"].as_str().unwrap();
    write!(out, "\n### {}\n\n{}\n", title(schema, name), escaped(description)).unwrap();
    *out += &items(schema, table, &title(schema, name), written);
    let mut names = Vec::new();
    references(table, &mut names);
    for name in names {
        sections(schema, name, written, out);
    }
}

/// Collects the names of the definitions to which this part of the schema refers.
fn references<'s>(part: &'s Json, names: &mut Vec<&'s str>) {
    names.extend(referred(part));
    match part {
        Json::Array(parts) => parts.iter().for_each(|part| references(part, names)),
        Json::Object(parts) => parts.values().for_each(|part| references(part, names)),
        _ => {}
    }
}

fn referred(part: &Json) -> Option<&str> {
    part["$ref"].as_str()?.strip_prefix("#/definitions/").filter(|name| !name.contains('/'))
}

pub(super) fn title(schema: &Json, name: &str) -> String {
    let table = &schema["definitions"][name];
    match (table["title"].as_str(), table["properties"]["kind"]["const"].as_str()) {
        (Some(title), _) => title.to_owned(),
        (None, Some(kind)) if name.ends_with("Client") => format!("Client `{kind}`"),
        (None, Some(kind)) => format!("Target `{kind}`"),
        (None, None) => words(name),
    }
}

/// `HttpStepList` as "HTTP step list".
fn words(name: &str) -> String {
    let mut text = name[..1].to_owned();
    for c in name[1..].chars() {
        text.extend(c.is_uppercase().then_some(' '));
        text.push(c.to_ascii_lowercase());
    }
    let acronyms = ["Http", "Sql", "Tcp", "Tls"];
    acronyms.iter().fold(text, |text, word| text.replace(word, &word.to_uppercase()))
}

/// The anchor of a heading, as GitHub makes it.
fn anchor(title: &str) -> String {
    let kept = title.chars().filter(|c| c.is_alphanumeric() || matches!(c, ' ' | '-'));
    kept.collect::<String>().replace(' ', "-").to_lowercase()
}

/// The keys of a table: the required ones first, then the others and shared keys.
fn items(schema: &Json, table: &Json, title: &str, written: &mut Written<'_>) -> String {
    let required = table["required"].as_array().cloned().unwrap_or_default();
    let is_required = |name: &str| required.iter().any(|key| key == name);
    let mut keys: Vec<_> = own_keys(table).collect();
    keys.sort_by_key(|(name, _)| (*name != "kind", !is_required(name)));
    let mut out = String::new();
    let mut shared: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (name, key) in keys {
        let item = item(schema, name, key, is_required(name));
        let first = written.items.entry(item.clone()).or_insert_with(|| title.to_owned());
        if first == title {
            writeln!(out, "- {}", escaped(&item)).unwrap();
        } else {
            let note = if is_required(name) { " (required)" } else { "" };
            shared.entry(first.clone()).or_default().push(format!("**`{name}`**{note}"));
        }
    }
    for (first, names) in shared {
        writeln!(out, "- {}: as in [{first}](#{}).", names.join(", "), anchor(&first)).unwrap();
    }
    if out.is_empty() { out } else { format!("\n{out}") }
}

/// A key with its type, meaning and default, and an example unless these show it already.
fn item(schema: &Json, name: &str, key: &Json, is_required: bool) -> String {
    let description = key["description"].as_str().unwrap();
    let note = if is_required { "; required" } else { "" };
    let mut item = format!("**`{name}`** ({}{note}): {description}", type_name(schema, key));
    if let Some(default) = key.get("default").filter(|_| !is_required) {
        write!(item, " Default: `{}`.", toml(default)).unwrap();
    }
    let example = format!("`{}`", toml(&key["examples"][0]));
    if key["type"] != "boolean" && example != "`{}`" && !item.contains(&example) {
        write!(item, " Example: {example}.").unwrap();
    }
    item
}

/// Text in which Markdown finds no HTML tag.
fn escaped(text: &str) -> String {
    let escape = |(at, part): (usize, &str)| match at % 2 {
        0 => part.replace('<', "&lt;"),
        _ => part.to_owned(),
    };
    text.split('`').enumerate().map(escape).collect::<Vec<_>>().join("`")
}

/// The type of a key in words; empty if the schema allows any value.
pub(super) fn type_name(schema: &Json, key: &Json) -> String {
    let name = |part: &Json| type_name(schema, part);
    let literals = |values: &[Json]| {
        let values = values.iter().map(|value| format!("`{}`", toml(value)));
        values.collect::<Vec<_>>().join(", ")
    };
    let choices = key["anyOf"].as_array().or(key["oneOf"].as_array());
    if let Some(title) = key["title"].as_str() {
        title.to_owned()
    } else if let Some(definition) = referred(key).or(referred(&key["allOf"][0])) {
        format!("[table](#{})", anchor(&title(schema, definition)))
    } else if let Some(value) = key.get("const") {
        literals(std::slice::from_ref(value))
    } else if let Some(values) = key["enum"].as_array() {
        format!("one of {}", literals(values))
    } else if key["type"] == "object" {
        container("table", &name(&key["additionalProperties"]))
    } else if key["type"] == "array" {
        container("list", &name(&key["items"]))
    } else if let Some(choices) = choices {
        // A choice with `not` is a part of another one, which a file with `extends` may have.
        let whole = choices.iter().filter(|choice| choice.get("not").is_none());
        let mut names: Vec<_> = whole.map(name).collect();
        names.dedup();
        names.join(" or ")
    } else if key["pattern"] == r"^\{.+\}$" {
        // The other type is the placeholder of a setting.
        key["type"][0].as_str().unwrap().to_owned()
    } else if let Some(types) = key["type"].as_array() {
        types.iter().filter_map(Json::as_str).collect::<Vec<_>>().join(" or ")
    } else {
        key["type"].as_str().unwrap_or_default().to_owned()
    }
}

/// The name of a list or table with items of this type.
fn container(name: &str, items: &str) -> String {
    match items {
        "" => name.to_owned(),
        "string" | "integer" | "boolean" | "table" => format!("{name} of {items}s"),
        _ if items.starts_with("[table]") && !items.contains(" or ") => {
            format!("{name} of {}", items.replacen("table", "tables", 1))
        }
        _ => format!("{name}, each item: {items}"),
    }
}

/// A value in TOML's notation, in one line.
pub(super) fn toml(value: &Json) -> String {
    let entry = |(key, value): (&String, &Json)| {
        let is_bare = key.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '_'));
        let key = if is_bare && !key.is_empty() { key.clone() } else { format!("{key:?}") };
        format!("{key} = {}", toml(value))
    };
    match value {
        Json::Array(items) => {
            format!("[{}]", items.iter().map(toml).collect::<Vec<_>>().join(", "))
        }
        Json::Object(table) if !table.is_empty() => {
            format!("{{ {} }}", table.iter().map(entry).collect::<Vec<_>>().join(", "))
        }
        other => other.to_string(),
    }
}

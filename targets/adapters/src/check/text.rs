//! The names in the command or query of a check, and the nodes that they refer to.

use std::cell::RefCell;
use std::path::{Path, PathBuf};

use danso_engine::cluster::inspect::{CommandText, ParsedCommand};
use danso_engine::target::Member;
use danso_engine::target::parts::TargetParts;
use danso_engine::target::script::{self, CommandTemplate, is_of_node};
use danso_engine::target::secret;
use danso_vocab::Value;

use crate::config::no_such;
use crate::template::{self, Template};
use crate::{ConfigError, Settings, names};

/// A command or query. Braces that are not around a name of the target belong to it, as those of
/// `awk '{print}'` do.
pub(super) struct CheckText {
    text: String,
    dir: PathBuf,
}

impl CheckText {
    /// # Errors
    /// If it is empty, or refers to a node or an environment variable that does not exist.
    pub(super) fn new(text: &str, dir: &Path, settings: &Settings) -> Result<Self, ConfigError> {
        if text.trim().is_empty() {
            return Err(ConfigError::new("it is empty, so it would check nothing"));
        }
        fill_or_fail(text, |name| match name.split('|').next()? {
            node if is_of_node(node) => names::known_to_client(settings, node).err().map(Err),
            _ => variable(name),
        })?;
        Ok(CheckText { text: text.to_owned(), dir: dir.to_owned() })
    }

    /// A query with its names filled in for `node`. It may contain secrets.
    ///
    /// # Errors
    /// If a name of a node has no value.
    pub(super) fn fill(&self, target: &TargetParts, node: &Member) -> Result<String, String> {
        fill_or_fail(&self.text, |name| {
            let missing = || is_of_node(name).then(|| Err(format!("there is no `{{{name}}}`")));
            variable(name).or_else(|| self.value(name, target, node).map(Ok)).or_else(missing)
        })
    }

    fn value(&self, name: &str, target: &TargetParts, node: &Member) -> Option<String> {
        let dir = || (name == "dir").then(|| self.dir.to_string_lossy().into_owned());
        target.commands.placeholder(name, node).or_else(dir)
    }
}

/// The `run` of a check.
pub(super) struct CheckCommand {
    pub(super) text: CheckText,
    pub(super) place: Place,
}

impl CommandText for CheckCommand {
    fn parse<'a>(
        &'a self,
        target: &'a TargetParts,
        nodes: &'a [Member],
    ) -> Result<ParsedCommand<'a>, String> {
        let node = self.place.nodes(target, nodes)?[0];
        let value = move |name: &str| script::found(name, self.text.value(name, target, node));
        let known = |name: &str| value(name).map(drop);
        let command =
            CommandTemplate::parse_line(&self.text.text, script::Place::AnyTarget, &known);
        Ok((command.checked().map_err(|problem| problem.why)?, Box::new(value)))
    }
}

/// Fills in the names that have a value; fails at the first whose value is an error.
fn fill_or_fail(
    text: &str,
    value: impl Fn(&str) -> Option<Result<String, String>>,
) -> Result<String, String> {
    let failed = RefCell::new(None);
    let keep = |error| {
        failed.borrow_mut().get_or_insert(error);
    };
    let filled = template::replace(text, |name| value(name)?.map_err(keep).ok());
    failed.into_inner().map_or(Ok(filled), Err)
}

/// The value of `env:NAME`, with or without filters, which is a secret from now on.
fn variable(name: &str) -> Option<Result<String, String>> {
    name.starts_with("env:").then(|| {
        let template = Template::new(&format!("{{{name}}}"), &|_| Ok(()))?;
        secret::register_all(&template)?;
        template.fill(None, &|name| secret::variable(name).unwrap_or(Ok(Value::Nil)))
    })
}

/// The nodes that a check is about: those of a role, or all.
pub(super) struct Place(Option<String>);

impl Place {
    /// # Errors
    /// If the target has no such role.
    pub(super) fn new(role: Option<String>, settings: &Settings) -> Result<Place, ConfigError> {
        let roles = settings.get("role").and_then(Value::list).unwrap_or_default();
        let roles: Vec<_> = roles.iter().filter_map(|role| role.get("name")?.str()).collect();
        match role.as_deref() {
            Some(_) if roles.is_empty() => {
                Err(ConfigError::new("the target has no roles: remove `role`"))
            }
            Some(role) if !roles.contains(&role) => Err(no_such("role", role, &roles).into()),
            _ => Ok(Place(role)),
        }
    }

    pub(super) fn role(&self) -> Option<&str> {
        self.0.as_deref()
    }

    /// This place if it is a role, and otherwise the other one.
    pub(super) fn or(self, other: Place) -> Place {
        Place(self.0.or(other.0))
    }

    /// Its nodes; at least one.
    ///
    /// # Errors
    /// If it has none.
    pub(super) fn nodes<'a>(
        &self,
        target: &TargetParts,
        all: &'a [Member],
    ) -> Result<Vec<&'a Member>, String> {
        let is_here = |node: &&Member| {
            self.0.is_none() || target.commands.placeholder("role", node) == self.0
        };
        let nodes: Vec<_> = all.iter().filter(is_here).collect();
        if nodes.is_empty() { Err("its role has no node".to_owned()) } else { Ok(nodes) }
    }
}

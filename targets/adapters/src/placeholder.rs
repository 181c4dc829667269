//! What the reader of test files must know of placeholders to fill in the values of `[settings]`.

use danso_vocab::Value;

use crate::client::op;
use crate::names::NODE_NAMES;
use crate::template::Template;

/// Names that only some kinds of targets, clients and actions have.
const OTHER_NAMES: &[&str] = &["env", "leader", "node", "other", "random", "result", op::SERVICE];

/// Whether danso gives `{name}` a value of its own.
pub fn is_reserved(name: &str) -> bool {
    NODE_NAMES.contains(&name) || OTHER_NAMES.contains(&name) || op::knows(name)
}

/// The text of a placeholder such as `name|json`, without its braces, that has this value.
///
/// # Errors
/// If a filter is unknown.
pub fn filled(placeholder: &str, value: &Value) -> Result<String, String> {
    Template::new(&format!("{{{placeholder}}}"), &|_| Ok(()))?.fill(None, &|_| Ok(value.clone()))
}

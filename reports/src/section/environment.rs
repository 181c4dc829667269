//! The environment of the run.

use danso_record::{Record, inert};
use maud::{Html, html};

use crate::layout::pairs;

pub(crate) fn render(record: &Record<'_>) -> Option<Html> {
    let environment = record.judgement.environment_with_facts();
    if environment.is_empty() {
        record.plan?;
        return Some(html! { p .none { "The environment was not recorded." } });
    }
    let rows: Vec<_> = environment
        .iter()
        .map(|(name, value)| (inert::clip(name, 60), inert::clip(value, 400)))
        .collect();
    Some(pairs(&rows))
}

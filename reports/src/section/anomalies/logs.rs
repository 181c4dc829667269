//! What the nodes printed around the operations of one anomaly.

use danso_record::{Anomaly, Record, Stamped};
use danso_vocab::compact::CompactSort;
use maud::{Markup, html};

use crate::log_lines::{Times, periods};
use crate::section::nodes::logs::stamped;

/// The maximum number of lines of all nodes together.
const MAX_LINES: usize = 60;

pub(super) fn render(record: &Record<'_>, anomaly: &Anomaly) -> Option<Markup> {
    let logs = record.logs.iter();
    let lines = logs.flat_map(|log| log.around.iter().flatten().map(|line| (log.node, line)));
    let mut lines: Vec<(_, &Stamped)> = lines.collect();
    lines.compact_sort_by_key(|(_, line)| line.time);
    let times = Times::new(lines.iter().map(|(_, line)| line.time));
    let near = times.nearest(&periods(record, anomaly), MAX_LINES);
    let names = record.names();
    (!near.is_empty()).then(|| {
        html! {
            details {
                summary { "What the nodes printed around these operations" }
                ol .stamped {
                    @for (node, line) in near.iter().map(|position| lines[*position]) {
                        (stamped(record, Some(&names.name(node)), line))
                    }
                }
            }
        }
    })
}

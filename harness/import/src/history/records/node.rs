//! [`Nodes`]: the nodes that records name.

use danso_vocab::NodeId;
use danso_vocab::history::Interner;

use super::cell::brief;
use super::row::Row;

/// The node with a name such as `n2` or `2`.
pub(super) fn parse(name: &str) -> Option<NodeId> {
    format!("n{}", name.strip_prefix('n').unwrap_or(name)).parse().ok()
}

/// The names in a field that the user gave the role `node`. They may be any text.
#[derive(Default)]
pub(super) struct Nodes {
    names: Interner<String>,
    /// Rows with the id of their name.
    rows: Vec<(usize, u32)>,
}

impl Nodes {
    pub(super) fn add(&mut self, row: usize, name: &str) {
        self.rows.extend(self.names.intern_ref(name).map(|id| (row, id)));
    }

    /// Gives the rows their nodes: by their numbers if all have one, else in order of their names.
    /// Returns a notice for the user.
    ///
    /// # Errors
    /// If there are too many.
    pub(super) fn settle(&self, rows: &mut [Row]) -> Result<Option<String>, String> {
        const MAX_SHOWN: usize = 9;
        let numbers: Option<Vec<NodeId>> = self.names.iter().map(|name| parse(name)).collect();
        if let Some(numbers) = numbers {
            self.rows.iter().for_each(|(row, id)| rows[*row].node = numbers[*id as usize].0);
            return Ok(None);
        }
        let mut sorted: Vec<&String> = self.names.iter().collect();
        sorted.sort();
        if parse(&sorted.len().to_string()).is_none() {
            return Err(format!("{} different nodes are too many: check --field", sorted.len()));
        }
        for (row, id) in &self.rows {
            let name = self.names.get(*id);
            rows[*row].node = sorted.partition_point(|other| *other <= name) as u16;
        }
        let shown = (1..).zip(sorted.iter().take(MAX_SHOWN));
        let shown: Vec<String> =
            shown.map(|(n, name)| format!("n{n} is {}", brief(name))).collect();
        let more = if sorted.len() > MAX_SHOWN { ", …" } else { "" };
        Ok(Some(format!("nodes are numbered: {}{more}", shown.join(", "))))
    }
}

//! [`PatternCase`]: the operations in which a pattern is looked for, for objects other than registers.

use danso_vocab::Value;

use super::super::object::{Item, Object, OpClass};
use super::RecordedObject;
use super::pattern::Pattern;
use super::words::{answered, before, who, whose};

/// The operations to explain.
pub(super) struct PatternCase<'c, 'h> {
    pub(super) whole: &'c RecordedObject<'c, 'h>,
    pub(super) object: &'c Object<'h>,
    pub(super) items: &'c [Item],
    /// *x*, the operation that completes the pattern.
    pub(super) x: &'c Item,
    /// Whether the items are refuted, and none of them can be removed.
    pub(super) minimal: bool,
}

impl<'c, 'h> PatternCase<'c, 'h> {
    /// All operations but *x*.
    pub(super) fn others(&self) -> impl Iterator<Item = &'c Item> {
        let x = self.x.row;
        self.items.iter().filter(move |item| item.row != x)
    }

    pub(super) fn class(&self, item: &Item) -> &'c OpClass<'h> {
        self.object.class(item)
    }

    pub(super) fn ret(&self, item: &Item) -> Option<&'c Value> {
        self.class(item).ret.as_ref()
    }

    pub(super) fn who(&self, item: &Item) -> String {
        who(self.object, item)
    }

    pub(super) fn whose(&self, item: &Item) -> String {
        whose(self.object, item)
    }

    /// *x* and its result.
    pub(super) fn did(&self) -> String {
        format!("{} {}", self.who(self.x), answered(self.object, self.x))
    }

    /// That `earlier` had ended before *x* began.
    pub(super) fn although(&self, earlier: &Item) -> String {
        let before = before(self.object, earlier, self.x);
        format!("{} although {} had finished {before} it began", self.did(), self.whose(earlier))
    }

    /// The anomaly that *x* and these operations show.
    pub(super) fn pattern<'i>(
        &self,
        name: &'static str,
        others: impl IntoIterator<Item = &'i Item>,
        because: String,
    ) -> Option<Pattern> {
        let others = others.into_iter().map(|item| item.row);
        let rows = std::iter::once(self.x.row).chain(others).collect();
        Some(Pattern::new(name, rows, Some(because)))
    }

    /// The anomaly that all operations show, with the general sentence.
    pub(super) fn named(&self, name: &'static str) -> Option<Pattern> {
        Some(Pattern::new(name, vec![self.x.row], None))
    }

    /// The object before the first operation, as text.
    pub(super) fn initial(&self) -> String {
        self.whole.model.describe(&self.whole.model.init())
    }
}

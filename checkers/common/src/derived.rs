//! A history made from the operations of another one, for a checker of another model.

use std::collections::BTreeMap;

use danso_vocab::{History, HistoryBuilder, IllFormed, Outcome, Process, Time, Value};

/// An operation whose events are at instants of type `T`.
#[derive(Clone)]
pub struct DerivedOp<'f, T> {
    /// Its name.
    pub f: &'f str,
    /// Its argument.
    pub arg: Value,
    /// Its invocation.
    pub inv: T,
    /// Its completion and its result; none if the outcome is unknown.
    pub end: Option<(T, Value)>,
}

/// The history whose rows are these operations, which are in order of invocation. Each has a process of
/// its own.
///
/// # Errors
/// If there are too many.
pub fn history<'f, T: Ord>(
    ops: impl Iterator<Item = DerivedOp<'f, T>>,
) -> Result<History, IllFormed> {
    let (mut builder, mut open) = (HistoryBuilder::new(), BTreeMap::<(T, u32), Value>::new());
    builder.untimed();
    let complete = |builder: &mut HistoryBuilder, ((_, process), ret)| {
        builder.complete(Time::ZERO, Process(process), None, Outcome::Ok(ret))
    };
    for (process, DerivedOp { f, arg, inv, end }) in (0..).zip(ops) {
        while let Some(ended) = open.first_entry().filter(|it| it.key().0 < inv) {
            complete(&mut builder, ended.remove_entry())?;
        }
        builder.invoke(Time::ZERO, Process(process), None, f, None, arg)?;
        open.extend(end.map(|(at, ret)| ((at, process), ret)));
    }
    open.into_iter().try_for_each(|ended| complete(&mut builder, ended))?;
    Ok(builder.finish())
}

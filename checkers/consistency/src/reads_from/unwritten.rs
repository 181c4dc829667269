//! Reads of values that no write can have left.

use danso_checkers_common::limits::CheckError;
use danso_checkers_common::objects::{retyped, type_mismatch};
use danso_linearizable::models::register::swap;
use danso_vocab::{Anomaly, Op, Value};

use super::ReadsFrom;
use crate::execution::AccessKind;
use crate::explain;

impl ReadsFrom<'_> {
    /// The anomaly of a read of a value that no write can have left, if there is such a read. No
    /// level allows it.
    ///
    /// # Errors
    /// If the value was recorded in another form than it was written.
    pub(crate) fn unwritten_read(&self) -> Result<Option<Anomaly>, CheckError> {
        let Some(read) = self.unwritten else { return Ok(None) };
        let read = self.op(read);
        let value = explain::value_read_by(read);
        let writes = |op: &Op<'_>, value: &Value| match AccessKind::from_name(op.f()) {
            AccessKind::Write => *op.arg() == *value,
            AccessKind::Cas => swap(&op.arg()).is_some_and(|(_, new)| new == value),
            _ => false,
        };
        let of_key = || self.history.ops().filter(|op| op.key_id() == read.key_id());
        let retyped = retyped(&value).filter(|retyped| of_key().any(|op| writes(&op, retyped)));
        if let Some(retyped) = retyped {
            return Err(CheckError::Input(type_mismatch(read, &value, &retyped)));
        }
        let write = of_key().find(|op| writes(op, &value));
        Ok(Some(explain::unwritten_value(read, &value, write, ["wrote", "write of it"])))
    }
}

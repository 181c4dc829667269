//! What judge and reports agree on about the evidence of anomalies.

/// The party of a `CallRow` that invokes the operations.
pub const CLIENTS: &str = danso_vocab::point::CLIENTS;
/// In the text of a `CallRow`, between the name of a call and the status of its reply.
pub const STATUS: &str = " → ";

/// More lines than these beside the rows of a saga describe its graph, and are not shown at first.
pub const MAX_SAGA_REMARKS: usize = 3;

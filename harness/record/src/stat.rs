//! The names of the statistics of the finding `coverage`, which say what a run has tested.

/// In the finding `serial`: what precedes the path of each ignored field.
pub const IGNORED: &str = "ignored ";
/// The operations that succeeded.
pub const SUCCEEDED: &str = "succeeded";
/// Those that overlapped a successful write of their key.
pub const OVERLAPPED_WRITE: &str = "overlapped-a-write";
/// In its place if no workload declares the reads: those that overlapped any other of their key.
pub const OVERLAPPED: &str = "overlapped";
/// The duration of the load.
pub const LOAD_MS: &str = "load-ms";
/// The mean part of it in which a node served.
pub const SERVED_MS: &str = "served-ms";
/// How often another node became a leader.
pub const LEADER_CHANGES: &str = "leader-changes";
/// The operations that succeeded after the last fault.
pub const AFTER_HEALING: &str = "succeeded-after-healing";
/// The time from the end of the last fault until each kind of operation had succeeded again.
pub const RECOVERY_MS: &str = "recovery-ms";
/// The faults that began when the clients had stopped.
pub const AFTER_LOAD: &str = "faults-after-the-load";

/// Of a checker of eventual consistency: 1 if the initial state of its model explains every read.
pub const ONLY_INITIAL_STATE: &str = "only-initial-state";
/// The statistic of a checker that has compared no result. Its value is 0.
pub const COMPARED: &str = "results-compared";

//! Tests of the workload `watch`.

//! Tests of the workload `lease`.

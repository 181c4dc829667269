//! Tests of the checker `watch`.

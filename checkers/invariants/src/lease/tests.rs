//! Tests of the checker `lease`.

//! Tests of all checkers together.

mod finals;
mod known;
mod live;

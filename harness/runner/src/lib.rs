//! One test, from its file to its run folder: planning, running, checking and shrinking. Each module
//! imports only those before it in this order: [`common`], [`plan`], [`check`], [`run`], [`shrink`].
//! Nothing here prints; progress goes to an [`Observer`](common::observer::Observer).

pub mod check;
pub mod common;
pub mod plan;
pub mod run;
pub mod shrink;

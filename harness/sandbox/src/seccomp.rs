//! Seccomp notifications (`seccomp_unotify(2)`): a filter stops selected system calls of a process
//! and all its descendants until another process answers.
//!
//! A process can have only one listener, so clocks and points share one [`Filter`].

mod filter;
pub(crate) mod handover;
mod listener;
pub(crate) mod ring;
pub(crate) mod thread;
pub(crate) mod unfiltered;

pub(crate) use self::filter::{Condition, Filter, Rule, UNREPORTED, can_resume_calls, probe};
pub(crate) use self::listener::{Listener, Notification};

//! Generates reports for people: one self-contained page and a few lines of text.
//!
//! A [`Record`](danso_record::Record) is the data of a run or a check. This crate only draws: the verdict,
//! the anomalies and their explanations come unchanged from its judgement. A page
//! answers, in this order: is it correct, what exactly happened, how can it be reproduced, and what
//! else happened at that time.
//!
//! ```
//! use danso_record::{Judgement, Record};
//! use danso_reports::{html, text};
//! use danso_vocab::History;
//!
//! let history = History::default();
//! let judgement = Judgement::default();
//! let record = Record::new("nothing", None, &history, &judgement);
//! assert!(html(&record).starts_with("<!DOCTYPE html>"));
//! assert!(text(&record).contains("verdict     valid"));
//! ```
//!
//! All data from a target (values, keys, reasons, log lines) is treated as hostile. The page's
//! template language escapes it, and characters that could affect a terminal or change the text
//! direction are made visible ([`danso_record::inert`]). The page contains one script, allowed by its hash, and
//! forbids any other.

mod availability;
pub mod browse;
pub mod calls;
mod checklist;
mod counts;
mod definition;
pub mod explanation;
mod explorer;
mod fault_count;
mod figure;
pub mod github;
pub mod hunt;
mod index;
mod junit;
mod label;
mod layout;
mod link;
pub mod log_lines;
mod long_wait;
mod page;
mod plot;
mod responses;
mod saga;
mod section;
mod skipped;
mod staleness;
pub mod suite;
mod summary;
mod tested;
mod text;
mod timeline;
mod windows;

use danso_record::inert;

pub use index::index;
pub use junit::junit;
pub use page::html;
pub use summary::Summary;
pub use text::{details, text};

/// Text from an untrusted source in one line of at most `max` characters, without anything that
/// affects a terminal.
pub fn inert_line(text: &str, max: usize) -> String {
    inert::clip(text, max)
}

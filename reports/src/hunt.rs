//! The files of a [`Hunt`](danso_record::hunt::Hunt): report.html and hunt.json.

mod calls;
mod page;
mod points;
mod stored;

pub use page::html;
pub use stored::{FoundResult, HuntResult, read, write};

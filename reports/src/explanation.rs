//! Draws an [`Explanation`](danso_record::explanation::Explanation), which the terminal, JUnit, pytest
//! and the pages all show.

pub(crate) mod fields;
pub(crate) mod html;
mod lanes;
mod links;
mod nodes;
pub mod text;

//! Draws the calls between services behind an anomaly as a sequence diagram.

mod sheet;
mod svg;
mod terminal;
#[cfg(test)]
mod tests;

pub(crate) use svg::figure;
pub use terminal::lines;

//! Tests of the reports as users see them: the failing run first.

#![expect(clippy::unwrap_used, reason = "the samples are tests as well")]

mod anomaly_count;
mod big;
mod browser;
mod explanation;
mod explorer;
mod figures;
mod hostile;
mod junit;
mod layout;
mod markup;
mod page;
mod palette;
mod saga;
mod sample;
mod sections;
mod text;

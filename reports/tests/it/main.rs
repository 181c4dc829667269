//! Tests of the reports as users see them: the failing run first.

#![expect(clippy::unwrap_used, reason = "the samples are tests as well")]

mod big;
mod browser;
mod explorer;
mod figures;
mod hostile;
mod junit;
mod layout;
mod markup;
mod page;
mod palette;
mod sample;
mod sections;
mod text;

/// Whether to include what is slow: most tests in a browser, where each page takes seconds.
fn nightly() -> bool {
    let nightly = std::env::var_os("DANSO_NIGHTLY").is_some();
    if !nightly {
        println!("skipped or shortened: DANSO_NIGHTLY=1 runs all of it");
    }
    nightly
}

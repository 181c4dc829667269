//! The page of a long run is small enough to send.

use crate::{markup, sample};

#[test]
#[ignore = "nightly"]
fn two_hundred_thousand_operations() {
    let sample = sample::big(200_000);
    let html = sample.html();
    println!("{} ops: {} bytes", sample.history.len(), html.len());
    assert!(html.len() < 15_000_000, "{} bytes", html.len());
    let page = markup::read(&html);
    assert!(page.text.contains("an even sample of the rest"));
    assert!(page.text.contains("operations omitted here"), "the timeline says what it skips");
}

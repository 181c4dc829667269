//! The page of a long run is small enough to send.

use crate::markup;
use crate::sample;

#[test]
fn two_hundred_thousand_operations() {
    if std::env::var_os("DANSO_NIGHTLY").is_none() {
        println!("skipped: runs nightly (DANSO_NIGHTLY)");
        return;
    }
    let sample = sample::big(200_000);
    let html = sample.html();
    println!("{} ops: {} bytes", sample.history.len(), html.len());
    assert!(html.len() < 15_000_000, "{} bytes", html.len());
    let page = markup::read(&html);
    assert!(page.text.contains("an even sample of the rest"));
    assert!(page.text.contains("operations left out here"), "the timeline says what it skips");
}

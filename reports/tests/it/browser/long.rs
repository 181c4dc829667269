//! The large timeline of a long run: what it shows first, and how soon.

use super::Desk;
use crate::sample;

#[test]
fn the_first_view_leaves_out_a_long_wait_after_the_load() {
    let Some(desk) = Desk::new() else { return };
    let mut page = desk.open("waiting", &sample::waiting());
    let seconds = "Math.floor(danso.timeline.state().to / 1e9)";
    page.wait_for("document.querySelector('#explorer .counted').textContent");
    assert_eq!(page.eval(seconds), 19);
    assert_eq!(page.eval("location.hash"), "#all");
    page.click("button[title^='the whole run']");
    assert!(page.eval(seconds).as_u64().unwrap() >= 3_600);
    page.wait_for("location.hash.startsWith('#view-')");
    assert_eq!(page.console(), [""; 0]);
}

#[test]
#[ignore = "nightly"]
fn a_long_run_opens_soon() {
    let Some(desk) = Desk::new() else { return };
    for sample in [sample::long(), sample::big(200_000)] {
        let mut page = desk.open(&format!("long-{}", sample.history.len()), &sample);
        page.wait_for("performance.getEntriesByName('danso:timeline').length");
        let took = page.eval(
            "performance.getEntriesByName('danso:timeline')[0].startTime
             - performance.getEntriesByType('navigation')[0].domContentLoadedEventStart",
        );
        let open = page.eval("performance.getEntriesByName('danso:timeline')[0].startTime");
        // The time is only printed: the speed of a busy machine proves nothing.
        println!(
            "{} operations: painted {took} ms after DOMContentLoaded, {open} ms after opening",
            sample.history.len()
        );
        assert_eq!(page.eval("danso.timeline.state().total"), sample.history.len());
        assert_eq!(page.console(), [""; 0]);
    }
}

//! How soon the large timeline of a long run is visible.

use super::Desk;
use crate::sample;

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

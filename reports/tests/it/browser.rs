//! A real browser opens the pages from disk, clicks in them, and must not report errors. Skipped if
//! no browser is installed.
//!
//! `DANSO_KEEP_REPORTS=<folder>` keeps pages and screenshots for inspection.

mod hostile;
mod kinds;
mod long;

use std::path::PathBuf;

use danso_browser::{Browser, Page};
use danso_record::Stamped;
use danso_vocab::Time;
use tempfile::TempDir;

use crate::sample::Sample;

/// A browser, and the folder with its pages.
struct Desk {
    browser: Browser,
    folder: PathBuf,
    _made: TempDir,
}

impl Desk {
    /// `None` if no browser is installed.
    fn new() -> Option<Desk> {
        let browser = Browser::start()?;
        let made = tempfile::tempdir().unwrap();
        let folder = kept().unwrap_or_else(|| made.path().to_owned());
        Some(Desk { browser, folder, _made: made })
    }

    fn open(&self, name: &str, sample: &Sample) -> Page {
        let path = self.folder.join(format!("{name}.html"));
        std::fs::write(&path, sample.html()).unwrap();
        self.browser.open(&format!("file://{}#all", path.display()))
    }
}

fn kept() -> Option<PathBuf> {
    std::env::var_os("DANSO_KEEP_REPORTS").map(PathBuf::from)
}

/// Fails if an error was logged, a request was sent, or an element extends beyond the page, on a
/// screen or on a phone.
#[track_caller]
fn fits_and_is_quiet(page: &mut Page, what: &str) {
    let sticks_out = "[...document.querySelectorAll('body *')]
        .filter(e => e.getBoundingClientRect().right > innerWidth + 1 && !e.closest('.scroller, nav, svg, pre'))
        .slice(0, 3).map(e => e.outerHTML.slice(0, 200))";
    for width in [1280, 390] {
        page.size(width, 844);
        let wide = page.eval("document.documentElement.scrollWidth").as_u64().unwrap();
        assert!(wide <= u64::from(width), "{what} at {width}: {wide}: {}", page.eval(sticks_out));
        let hidden = "[document.querySelector('.banner'), ...document.querySelectorAll('main > section')]
            .filter(e => e.getBoundingClientRect().height < 20).map(e => e.outerHTML.slice(0, 200))";
        assert_eq!(page.eval(hidden), serde_json::json!([]), "{what} at {width}: not to be seen");
    }
    page.size(1280, 800);
    assert_eq!(page.console(), [""; 0], "{what}");
    assert_eq!(page.network(), [""; 0], "{what}");
}

/// Keeps a screenshot, if requested.
fn picture(page: &mut Page, name: &str) {
    let Some(folder) = kept() else { return };
    let file = |kind: &str| folder.join(format!("{name}-{kind}.png"));
    page.screenshot_whole(&file("light"));
    page.dark(true);
    page.screenshot_whole(&file("dark"));
    page.size(390, 844);
    page.screenshot_whole(&file("phone"));
    page.dark(false);
    page.size(1280, 800);
    page.pdf(&folder.join(format!("{name}.pdf")));
}

#[test]
fn tabs_and_steps_can_be_selected() {
    let Some(desk) = Desk::new() else { return };
    let mut page = desk.open("tabs", &crate::sample::invalid());
    let shown = |selector| format!("document.querySelector('{selector}').offsetHeight > 0");
    page.click("nav [data-tab=Result]");
    assert_eq!(page.eval(&shown("#timeline")), false);
    assert_eq!(page.eval(&shown(".wrong .moment")), true);
    page.click(".proof .at-fault label");
    assert_eq!(page.eval(&shown(".at-fault .moment")), true);
    assert_eq!(page.eval(&shown(".wrong .moment")), false);
    page.click(".proof .wrong label");
    page.click(".wrong .moment a[data-op]");
    page.wait_for(&shown("#timeline"));
    assert_eq!(page.eval(&shown("#explanation")), false);
    assert_eq!(page.eval("document.querySelector('.filter [name=key]').value"), "k3");
    assert_eq!(page.console(), [""; 0]);
}

#[test]
fn bars_select_steps_and_the_log_follows_them() {
    let Some(desk) = Desk::new() else { return };
    let mut sample = crate::sample::invalid();
    for log in &mut sample.logs[..2] {
        let line =
            |tick: u64| Stamped { time: Time(tick * 20_000_000), line: format!("tick {tick};") };
        log.around = Some((0..900).map(line).collect());
    }
    let read = sample.history.op(sample.results.findings[0].anomalies[0].ops[0]).unwrap();
    for width in [1366, 390] {
        let mut page = desk.open("log", &sample);
        page.size(width, 768);
        page.click("nav [data-tab=Result]");
        page.eval(
            "window.box = selector => document.querySelector(selector).getBoundingClientRect(); 0",
        );
        let is_during = "box('.is-fault').left < box('.is-wrong').left && box('.is-wrong').right < box('.is-fault').right";
        assert_eq!(page.eval(is_during), true);
        assert_eq!(
            page.eval("document.querySelector('.is-wrong').parentNode.previousSibling.textContent"),
            read.node().unwrap().to_string()
        );
        assert_eq!(page.eval("document.documentElement.scrollWidth <= innerWidth"), true);
        let is_whole = "[...document.querySelectorAll('.node-lanes span')].every(part => {
            const [own, bar] = [part, part.parentNode].map(it => it.getBoundingClientRect());
            return own.right <= bar.right + 1 || own.top >= bar.bottom - 2;
        })";
        assert_eq!(page.eval(is_whole), true);
        let reason = "document.querySelector('.reason')";
        assert_eq!(page.eval(&format!("{reason}.scrollHeight <= {reason}.clientHeight")), true);

        let in_view = "box('#merged-log ol').top < box('#merged-log .selected').top
            && box('#merged-log .selected').bottom < box('#merged-log ol').bottom
            && document.querySelector('#merged-log .selected').textContent";
        assert!(page.wait_for(in_view).as_str().unwrap().contains("read k3"));
        page.click(".node-lanes .is-fault");
        assert!(page.wait_for(in_view).as_str().unwrap().contains("partition of n1"));
        page.click("nav [data-tab=Logs]");
        assert!(page.wait_for(in_view).as_str().unwrap().contains("partition of n1"));

        page.click("#log input");
        page.type_text("TICK 777; -n1");
        let shown = "[...document.querySelectorAll('#log [data-time]:not([hidden])')].map(it => it.textContent)";
        assert_eq!(page.eval(shown), serde_json::json!(["15.540 s n2 tick 777;"]));
        assert_eq!(page.console(), [""; 0]);
    }
}

#[test]
fn a_valid_run_shows_its_properties_and_its_picture_on_the_first_screen() {
    let Some(desk) = Desk::new() else { return };
    let mut page = desk.open("first-screen", &crate::sample::valid());
    page.click("nav [data-tab=Result]");
    for (width, height) in [(1440, 900), (390, 844)] {
        page.size(width, height);
        let fits = "scrollTo(0, 0), ['.properties', '.whole-run'].every(selector => {
            const element = document.querySelector(selector), box = element.getBoundingClientRect();
            return box.height > 0 && box.bottom <= innerHeight && box.right <= innerWidth
                && element.scrollHeight <= element.clientHeight + 2;
        })";
        assert_eq!(page.eval(fits), true, "{width}");
    }
    let lanes =
        "[...document.querySelectorAll('.whole-run > b')].slice(1).map(it => it.textContent)";
    assert_eq!(page.eval(lanes), serde_json::json!(["faults", "n1", "n2", "n3"]));
    assert_eq!(page.eval("document.querySelectorAll('.whole-run .is-fault').length"), 2);
    assert_eq!(page.console(), [""; 0]);
}

#[test]
fn each_node_has_a_lane_with_the_values_that_it_returned() {
    let Some(desk) = Desk::new() else { return };
    let mut page = desk.open("lanes", &crate::sample::invalid());
    let lanes = "[...document.querySelectorAll('.node-lanes > b')].map(it => it.textContent)";
    assert_eq!(page.eval(lanes), serde_json::json!(["n1", "n2", "n3"]));
    let values =
        "[...document.querySelector('.is-wrong').parentNode.querySelectorAll('.returned')]";
    let has_stale_value = format!("{values}.some(it => it.title === 'returned 853 at 8.283 s')");
    assert_eq!(page.eval(&has_stale_value), true);
}

#[test]
fn the_address_keeps_the_zoom() {
    let Some(desk) = Desk::new() else { return };
    let mut page = desk.open("zoom", &crate::sample::invalid());
    page.eval("danso.timeline.show(2e9, 3e9)");
    let address = page.wait_for("location.hash.startsWith('#view-') && location.href");
    let view = "[danso.timeline.state().from, danso.timeline.state().to].map(Math.round)";
    let mut shared = desk.browser.open(address.as_str().unwrap());
    assert_eq!(shared.eval(view), page.eval(view));
    assert_eq!(shared.eval("document.querySelector('#timeline').offsetHeight > 0"), true);
}

//! The layout of the page in a real browser: narrow, dark, in print, with the keyboard.

use std::path::PathBuf;

use danso_browser::{Browser, Page};

use crate::figures;
use crate::hostile::poisoned;
use crate::sample::{self, Sample};

fn pages() -> [(&'static str, Sample); 6] {
    [
        ("figures", figures::drawn()),
        ("valid", sample::valid()),
        ("unknown", sample::unknown()),
        ("interrupted", sample::interrupted()),
        ("empty", sample::empty()),
        ("hostile", poisoned(&"<b>\"wide".repeat(400))),
    ]
}

/// One test for all properties: opening a page takes longer than inspecting it.
#[test]
#[ignore = "nightly"]
fn every_page_fits_the_window_and_is_accessible() {
    let folder = tempfile::tempdir().unwrap();
    let Some(browser) = Browser::start() else { return };
    for (name, sample) in pages() {
        let file: PathBuf = folder.path().join(format!("{name}.html"));
        std::fs::write(&file, sample.html()).unwrap();
        let mut page = browser.open(&format!("file://{}", file.display()));
        the_keyboard_can_be_followed(name, &mut page);
        headings_go_down_one_by_one(name, &mut page);
        what_can_be_reached_has_a_name(name, &mut page);
        nothing_but_scrollers_is_wider_than_the_window(name, &mut page);
        assert_eq!(page.console(), [""; 0], "{name}");
    }
}

fn nothing_but_scrollers_is_wider_than_the_window(name: &str, page: &mut Page) {
    // Everything is unfolded, so that all elements are visible.
    page.eval("document.querySelectorAll('details').forEach((d) => { d.open = true; })");
    for (width, dark) in [(390, false), (768, true), (1240, false)] {
        page.size(width, 844);
        page.dark(dark);
        let wide = page.eval(
            "[...document.querySelectorAll('body *')].filter((e) => \
               e.getBoundingClientRect().right > innerWidth + 1 && \
               !e.closest('.scroller, nav, .skip, #explorer')) \
             .slice(0, 3).map((e) => e.outerHTML.slice(0, 120))",
        );
        assert_eq!(wide, serde_json::json!([]), "{name} at {width}");
        let whole = page.eval("document.documentElement.scrollWidth");
        assert!(whole.as_u64().unwrap() <= u64::from(width), "{name}: {whole} at {width}");
    }
}

fn headings_go_down_one_by_one(name: &str, page: &mut Page) {
    let levels = page.eval(
        "[...document.querySelectorAll('h1,h2,h3,h4,h5,h6')].map((h) => Number(h.tagName[1]))",
    );
    let levels: Vec<u64> = levels.as_array().unwrap().iter().map(|l| l.as_u64().unwrap()).collect();
    assert_eq!(levels[0], 1, "{name}");
    assert!(levels.windows(2).all(|w| w[1] <= w[0] + 1), "{name}: {levels:?}");
    assert_eq!(levels.iter().filter(|l| **l == 1).count(), 1, "{name}");
}

fn what_can_be_reached_has_a_name(name: &str, page: &mut Page) {
    let nameless = page.eval(
        "[...document.querySelectorAll('main, nav, section, article, [role], [tabindex=\"0\"], button, summary, a')] \
         .filter((e) => !e.matches('main, pre, [aria-hidden], [role=status]')) \
         .filter((e) => !(e.getAttribute('aria-label') || e.getAttribute('aria-labelledby') || e.textContent.trim())) \
         .slice(0, 3).map((e) => e.outerHTML.slice(0, 120))",
    );
    assert_eq!(nameless, serde_json::json!([]), "{name}");
    let dangling = page.eval(
        "[...document.querySelectorAll('[aria-labelledby]')] \
         .filter((e) => !document.getElementById(e.getAttribute('aria-labelledby'))).length",
    );
    assert_eq!(dangling, 0, "{name}");
}

fn the_keyboard_can_be_followed(name: &str, page: &mut Page) {
    page.press("Tab");
    let skip = page.eval("document.activeElement.className");
    assert_eq!(skip, "skip", "{name}: the way past the banner comes first");
    page.press("Tab");
    let outline = page.eval("getComputedStyle(document.activeElement).outlineStyle");
    assert_eq!(outline, "solid", "{name}: the focus is visible");
}

#[test]
#[ignore = "nightly"]
fn the_reproducing_command_can_be_copied() {
    let folder = tempfile::tempdir().unwrap();
    let Some(browser) = Browser::start() else { return };
    let (file, sample) = (folder.path().join("report.html"), sample::invalid());
    std::fs::write(&file, sample.html()).unwrap();
    let mut page = browser.open(&format!("file://{}", file.display()));
    let button = "button[data-copy='#again-command']";
    page.wait_for(&format!("!document.querySelector(\"{button}\").hidden"));
    page.click(button);
    page.wait_for(&format!("document.querySelector(\"{button}\").textContent !== 'Copy'"));
    // If the clipboard is unavailable, the command is selected instead.
    let said = page.eval(&format!("document.querySelector(\"{button}\").textContent"));
    if said != "copied" {
        assert_eq!(page.eval("getSelection().toString()"), sample.results.reproduce);
    }
}

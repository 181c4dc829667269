//! A run in progress, and one that was killed.

use danso_browser::Browser;
use danso_testing::wait::until;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::Server;
use crate::harness::{start, turn};

/// Both runs are ended once they have been seen.
const ARGS: [&str; 11] = [
    "run",
    "raft-kv",
    "--time",
    "300s",
    "--seed",
    "5",
    "--faults",
    "pause",
    "--rate",
    "300",
    "--network=proxy",
];

#[test]
fn a_run_is_seen_while_it_goes_on_and_turns_into_its_report() {
    let Some(browser) = Browser::start() else { return };
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    let server = Server::start(dir.path());
    let mut page = browser.open(&server.url("/"));
    let mut run = start(dir.path(), &ARGS);
    until("there is a run folder", || server.get("/latest").status != 404);
    let found = "fetch('/latest').then(r => r.ok && r.url)";
    let address = page.wait_for(found).as_str().unwrap().to_owned();
    page.go(&address);
    // Loaded once: from here on the page keeps itself up to date.
    let heading = "document.querySelector('h1').textContent";
    page.wait_for(&format!("{heading} === 'running' && document.body.innerText.includes('ok')"));
    page.wait_for("document.querySelectorAll('svg rect').length > 2");
    if let Some(kept) = std::env::var_os("DANSO_KEEP_REPORTS") {
        page.screenshot_whole(&std::path::Path::new(&kept).join("serve-live.png"));
    }
    assert!(page.eval("document.title").as_str().unwrap().starts_with("running"));
    kill(Pid::from_raw(run.id().cast_signed()), Signal::SIGINT).unwrap();
    let ended = page.wait_for(&format!("{heading} !== 'running' && {heading}"));
    assert_eq!(run.wait().unwrap().code(), Some(2));
    assert_eq!(ended, "interrupted");
    page.click("a.button");
    page.wait_for("document.querySelector('h1')?.textContent.startsWith('interrupted') && location.href.endsWith('report.html')");
    assert_eq!(page.console(), [""; 0]);
}

#[test]
fn a_killed_run_is_not_taken_for_one_under_way() {
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    let mut run = start(dir.path(), &ARGS);
    let server = Server::start(dir.path());
    let shows = |text: &str| until(text, || server.get("/").body.contains(text));
    shows("badge running");
    run.kill().unwrap();
    run.wait().unwrap();
    shows("badge killed");
    let folder = std::fs::read_link(dir.path().join("danso-runs/latest")).unwrap();
    let page = server.get(&format!("/run/danso-runs/{}", folder.display())).body;
    assert!(page.contains("danso report"), "the page does not say what to do: {page}");
}

//! Timed waits under changed clocks. One that is not translated ends too early on its own clock, or
//! about an hour too late, so no test depends on the speed of the machine.

use std::io::{BufRead, BufReader};
use std::process::Stdio;
use std::time::Duration;

use danso_sandbox::clock::{Clock, Skew, Untranslated, Waits};
use tempfile::TempDir;

use super::kinds::{built, built_go};
use super::node::{SECOND, StartMode, build, can, command, folder, has, page, words};

const HOUR: i64 = 3_600 * SECOND;
const HALF_SPEED: Skew = Skew::Drift { ppm: -500_000, monotonic: true };

fn translating(waits: Waits) -> (TempDir, Clock) {
    let (dir, clock) = page();
    clock.translate(waits);
    (dir, clock)
}

fn output(clock: &Clock, program: &[String]) -> String {
    let output = command(clock, program, StartMode::default()).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// The waits of a program that took less than their 200 ms.
fn too_short(clock: &Clock, program: &[String]) -> Vec<String> {
    let text = output(clock, program);
    assert!(text.lines().count() >= 2, "{text}");
    let waits = text.lines().map(|line| line.split(' ').collect::<Vec<_>>());
    // Some runtimes count whole milliseconds.
    waits.filter(|it| it[2].parse::<f64>().unwrap() < 198.0).map(|it| it[1].to_owned()).collect()
}

fn waits_follow_the_clock(program: &[String]) {
    for by in [-HOUR, HOUR] {
        let (_dir, clock) = translating(Waits::Wall);
        clock.apply(Skew::Bump(by)).unwrap();
        assert_eq!(too_short(&clock, program), [""; 0], "{by}");
    }
    let (_dir, clock) = translating(Waits::All);
    clock.apply(HALF_SPEED).unwrap();
    for wait in too_short(&clock, program) {
        assert_eq!((&*wait, clock.untranslated()), ("posix-timer", vec![Untranslated::Timer]));
    }
    clock.reset();
    assert_eq!(too_short(&clock, program), [""; 0], "after healing");
}

fn probe(compiler: &str, name: &str, milliseconds: &str) -> Option<Vec<String>> {
    let source = danso_testing::root().join("ci/machines/guest/probe.c").display().to_string();
    let program = built(compiler, name, &source, &["-pthread"], &[]).filter(|_| can())?;
    Some([program, words(&["once", milliseconds])].concat())
}

fn script(interpreter: &str, name: &str) -> Option<Vec<String>> {
    let source = folder().1.join(name).display().to_string();
    (can() && has(interpreter)).then(|| words(&[interpreter, &source]))
}

#[test]
fn in_c() {
    probe("cc", "probe", "200").inspect(|program| waits_follow_the_clock(program));
}

#[test]
fn in_c_on_musl() {
    probe("musl-gcc", "probe-musl", "200").inspect(|program| waits_follow_the_clock(program));
}

#[test]
fn in_python() {
    script("python3", "waits.py").inspect(|program| waits_follow_the_clock(program));
}

#[test]
fn in_node() {
    script("node", "waits.js").inspect(|program| waits_follow_the_clock(program));
}

#[test]
fn in_go() {
    built_go("waits-go", "waits.go").inspect(|program| waits_follow_the_clock(program));
}

#[test]
fn in_java() {
    let (built, sources) = folder();
    let [classes, source] = [built, sources.join("Waits.java")].map(|it| it.display().to_string());
    if can() && has("java") && build("javac", &["-d", &classes, &source], &[]).is_some() {
        waits_follow_the_clock(&words(&["java", "-cp", &classes, "Waits"]));
    }
}

#[test]
fn a_wait_keeps_its_deadline_registers_and_signals() {
    let Some(program) =
        built("cc", "waits", "waits.c", &["-O2", "-pthread"], &[]).filter(|_| can())
    else {
        return;
    };
    let (_dir, clock) = translating(Waits::All);
    clock.apply(Skew::Bump(-HOUR)).unwrap();
    clock.apply(Skew::Drift { ppm: -100_000, monotonic: true }).unwrap();
    assert_eq!((&*output(&clock, &program), clock.untranslated()), ("ok\n", Vec::new()));
}

#[test]
fn waits_notice_a_later_change_of_their_clock() {
    let Some(program) = probe("cc", "probe-long", "1800000") else { return };
    let (_dir, clock) = translating(Waits::Wall);
    let mut child =
        command(&clock, &program, StartMode::default()).stdout(Stdio::piped()).spawn().unwrap();
    let lines = BufReader::new(child.stdout.take().unwrap()).lines().take(7);
    let reader = std::thread::spawn(|| {
        Vec::from_iter(lines.map(|line| line.unwrap().split(' ').nth(1).unwrap().to_owned()))
    });
    while !reader.is_finished() {
        std::thread::sleep(Duration::from_millis(300));
        clock.apply(Skew::Bump(HOUR)).unwrap();
    }
    child.kill().unwrap();
    child.wait().unwrap();
    let mut ended = reader.join().unwrap();
    ended.sort();
    assert_eq!(
        ended.join(" "),
        "condition message-queue mutex priority-mutex semaphore sleep-until timerfd"
    );
}

#[test]
fn untranslated_waits_stay_on_the_true_clock() {
    let Some(program) = probe("cc", "probe-untranslated", "2000") else { return };
    let (_dir, clock) = translating(Waits::None);
    clock.apply(Skew::Bump(-HOUR)).unwrap();
    assert!(!too_short(&clock, &program).is_empty());
}

#[test]
fn signals_have_the_effects_that_they_have_with_the_true_clock() {
    let Some(mut program) = probe("cc", "probe-signals", "0") else { return };
    program[1] = "signals".to_owned();
    let (_dir, clock) = translating(Waits::None);
    let expected = output(&clock, &program);
    assert!(expected.contains("signal futex/restarting-handler EINTR,after-call"), "{expected}");
    assert!(expected.contains("signal message-queue/restarting-handler continues,at-call"));
    let expected = expected.replace("cancelled 0", "cancelled 1100");
    program[2] = "1100".to_owned();
    let twice = Skew::Drift { ppm: 1_000_000, monotonic: true };
    for skews in [[Skew::Bump(-HOUR), HALF_SPEED], [Skew::Bump(HOUR), twice]] {
        let (_dir, clock) = translating(Waits::All);
        for skew in skews {
            clock.apply(skew).unwrap();
        }
        assert_eq!(
            (output(&clock, &program), clock.untranslated()),
            (expected.clone(), Vec::new())
        );
    }
}

#[test]
fn io_uring_is_reported_if_it_carries_a_timeout() {
    let Some(program) = built("cc", "ring", "ring.c", &[], &[]) else { return };
    let has_ring = std::process::Command::new(&program[0]).arg("epoll").status().unwrap().success();
    danso_testing::require!(can() && has_ring, "io_uring");
    for (operation, expected) in
        [("epoll", &[][..]), ("write", &[]), ("timeout", &[Untranslated::Ring])]
    {
        let (_dir, clock) = translating(Waits::Wall);
        clock.apply(Skew::Bump(HOUR)).unwrap();
        output(&clock, &words(&[&program[0], operation]));
        assert_eq!(clock.untranslated(), expected, "{operation}");
    }
}

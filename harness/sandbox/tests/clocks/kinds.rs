//! One test for each kind of program. Each is started by a shell, so that it gets its clock at a
//! later `execve`, and queried before and after changes.

use std::time::Duration;

use danso_sandbox::clock::Skew;
use danso_testing::require;

use super::node::{Node, SECOND, StartMode, build, can, folder, has, page, words};

/// Starts the program in a shell, changes its clock while it runs, and compares.
fn follows(program: &[String], start_mode: StartMode) {
    let (_dir, clock) = page();
    let wrapped = [words(&["/bin/sh", "-c", "\"$0\" \"$@\"; exit $?"]), program.to_vec()].concat();
    let mut node = Node::start(&clock, &wrapped, start_mode);
    node.ask().check(&clock);
    clock.apply(Skew::Bump(86_400 * SECOND + 250_000_123)).unwrap();
    node.ask().check(&clock);
    clock.apply(Skew::Bump(-30 * 86_400 * SECOND)).unwrap();
    node.ask().check(&clock);
    clock.apply(Skew::Drift { ppm: 500_000, monotonic: false }).unwrap();
    std::thread::sleep(Duration::from_millis(20));
    node.ask().check(&clock);
    clock.reset();
    node.ask().check(&clock);
}

fn follows_both_ways(program: &[String]) {
    follows(program, StartMode::default());
    follows(program, StartMode { in_place: true, ..StartMode::default() });
}

pub(super) fn built(
    compiler: &str,
    name: &str,
    source: &str,
    args: &[&str],
    env: &[(&str, &str)],
) -> Option<Vec<String>> {
    let (built, sources) = folder();
    let program = built.join(name).display().to_string();
    let source = sources.join(source).display().to_string();
    let args = [args, &["-o", &program, &source]].concat();
    build(compiler, &args, env).map(|()| vec![program])
}

#[test]
fn c() {
    if can()
        && let Some(program) = built("cc", "dynamic", "clocks.c", &["-pthread"], &[])
    {
        follows_both_ways(&program);
    }
}

#[test]
fn c_linked_statically() {
    let args = ["-pthread", "-static"];
    if can()
        && let Some(program) = built("cc", "static", "clocks.c", &args, &[])
    {
        follows_both_ways(&program);
    }
}

#[test]
fn c_on_musl() {
    let args = ["-pthread", "-static"];
    if can()
        && has("musl-gcc")
        && let Some(program) = built("musl-gcc", "musl", "clocks.c", &args, &[])
    {
        follows_both_ways(&program);
    }
}

pub(super) fn built_go(name: &str, source: &str) -> Option<Vec<String>> {
    let (built_in, _) = folder();
    let cache = built_in.join("go-cache").display().to_string();
    let env = [("CGO_ENABLED", "0"), ("GOCACHE", cache.as_str()), ("GO111MODULE", "off")];
    built("go", name, source, &["build"], &env).filter(|_| can())
}

#[test]
fn go() {
    if let Some(program) = built_go("go", "clocks.go") {
        follows_both_ways(&program);
    }
}

#[test]
fn rust() {
    let rustc = option_env!("RUSTC").unwrap_or("rustc");
    if can()
        && let Some(program) = built(rustc, "rust", "clocks.rs", &["--edition=2024"], &[])
    {
        follows_both_ways(&program);
    }
}

#[test]
fn rust_linked_statically() {
    let rustc = option_env!("RUSTC").unwrap_or("rustc");
    let args = ["--edition=2024", "-Ctarget-feature=+crt-static"];
    if can()
        && let Some(program) = built(rustc, "rust-static", "clocks.rs", &args, &[])
    {
        follows_both_ways(&program);
    }
}

#[test]
fn java() {
    let (built, sources) = folder();
    let (classes, source) = (built.display().to_string(), sources.join("Clocks.java"));
    let args = ["-d", &classes, &source.display().to_string()];
    if can() && has("java") && build("javac", &args, &[]).is_some() {
        follows(&words(&["java", "-Xshare:auto", "-cp", &classes, "Clocks"]), StartMode::default());
    }
}

#[test]
fn python() {
    let (_, sources) = folder();
    if can() && has("python3") {
        let source = sources.join("clocks.py").display().to_string();
        follows_both_ways(&words(&["python3", &source]));
    }
}

#[test]
fn erlang() {
    let (built, sources) = folder();
    let (beams, source) = (built.display().to_string(), sources.join("clocks.erl"));
    let args = ["-o", &beams, &source.display().to_string()];
    if can() && has("erl") && build("erlc", &args, &[]).is_some() {
        follows(
            &words(&["erl", "-noshell", "-pa", &beams, "-s", "clocks", "main"]),
            StartMode::default(),
        );
    }
}

#[test]
fn bash() {
    let (_, sources) = folder();
    if can() && has("bash") {
        let source = sources.join("clocks.sh").display().to_string();
        follows_both_ways(&words(&["bash", &source]));
    }
}

#[test]
fn as_a_user_without_any_privilege() {
    require!(nix::unistd::geteuid().is_root(), "root: run the tests with sudo");
    let start_mode = StartMode { user: Some(65_534), ..StartMode::default() };
    if can()
        && let Some(program) = built("cc", "dynamic-nobody", "clocks.c", &["-pthread"], &[])
    {
        follows(&program, start_mode);
        follows(&program, StartMode { in_place: true, ..start_mode });
    }
}

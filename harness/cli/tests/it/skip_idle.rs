//! `skip-idle`: long timers expire, and nothing times out that would not in true time.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::SystemTime;

use danso_testing::require;
use danso_testing::wait::until;
use tempfile::TempDir;

use crate::harness::{Ran, danso, latest, project, recorded, shell, start, turn};
use crate::privileges::unprivileged;

/// A folder with the example `timers`, and with the files of `skip_idle`.
fn example() -> Option<TempDir> {
    let dir = tempfile::Builder::new().prefix("danso-timers").tempdir_in("/tmp").unwrap();
    let can_skip = danso(dir.path(), &["doctor"]).out.contains("\nyes  skip-idle");
    require!(can_skip, "skip-idle: `danso doctor` says how to enable it");
    let files = "docs/examples/timers/* harness/cli/tests/it/skip_idle/*";
    shell(&project(), &format!("cp {files} '{}'", dir.path().display())).exits(0);
    Some(dir)
}

fn run(dir: &Path, args: &str) -> Ran {
    shell(dir, &format!("$DANSO run {args}"))
}

#[test]
fn a_duplicate_after_an_hour_is_found_only_with_the_key() {
    let _turn = turn();
    let Some(dir) = example() else { return };
    let before = SystemTime::UNIX_EPOCH.elapsed().unwrap();
    run(dir.path(), "mailer.toml").exits(0).says("skipped     70 min passed in ");
    let bug = "mailer.toml --set target.env.BUG=unconfirmed";
    run(dir.path(), bug).exits(1).says("to repeat it in true time, add --skip-idle=wait");
    let report = std::fs::read_to_string(latest(dir.path()).join("report.html")).unwrap();
    assert!(report.contains("70 min passed in") && report.contains("The plots show the first"));
    run(dir.path(), &format!("{bug} --skip-idle=false")).exits(0);
    let passed = SystemTime::UNIX_EPOCH.elapsed().unwrap() - before;
    assert!(passed.as_secs() < 3_600, "the machine's clock has changed");
}

#[test]
fn a_late_violation_has_the_time_of_its_first_round() {
    let _turn = turn();
    let Some(dir) = example() else { return };
    // The check reports pending work until the first duplicate, after an hour.
    let check = "curl -sSf http://{node:1.addr}/ | sort | uniq -d | grep . || (echo 1; exit 75)";
    let options = "--set target.env.BUG=unconfirmed --set expect.deadline=3h --json";
    let ran = run(
        dir.path(),
        &format!("mailer.toml {options} --set check.0.repeat=true --set 'check.0.run={check}'"),
    );
    let results: serde_json::Value = serde_json::from_str(&ran.exits(1).out).unwrap();
    let last = results["explanations"][0]["steps"].as_array().unwrap().last().unwrap();
    assert!(last["text"].as_str().unwrap().contains("it still reported only pending work at"));
    let minutes = last["time_ns"].as_u64().unwrap() / 60_000_000_000;
    assert!((60..80).contains(&minutes), "{last}");
}

#[test]
fn the_last_job_has_the_whole_deadline_too() {
    let _turn = turn();
    let Some(dir) = example() else { return };
    // Each mail is sent after 50 minutes, even that of the closing operation.
    let delay = r#"s/send(\(self.path.*\))$/threading.Timer(3000, send, [\1]).start()/"#;
    shell(dir.path(), &format!("sed -i '{delay}' mailer.py; grep -q 3000 mailer.py")).exits(0);
    for test in ["delayed.toml", "delayed.toml --set check.0.repeat=true"] {
        run(dir.path(), test).exits(0).says("70 min passed in");
    }
    let with_read = "--set workload.ops.list.reads=true \
                     --set 'client.ops.list={send=\"GET /\", ok={200=\"nil\"}}' \
                     --set workload.ops.order.closing=true";
    run(dir.path(), &format!("delayed.toml {with_read}")).exits(0);
    run(dir.path(), "delayed.toml --set expect.deadline=40m").exits(1);
}

#[test]
fn the_deadline_does_not_extend_the_bound_of_a_saga() {
    let _turn = turn();
    let Some(dir) = example() else { return };
    shell(dir.path(), "$DANSO new example saga").exits(0);
    run(dir.path(), "saga/long-retry.toml").exits(0).says("15 min passed in");
    let bounded = "saga/long-retry.toml --set saga.recovery=5m";
    run(dir.path(), bounded).exits(1).says("incomplete-saga");
    run(dir.path(), "saga/long-retry.toml --set expect.deadline=8m").exits(1);
}

#[test]
fn the_same_run_can_wait_in_true_time() {
    let _turn = turn();
    let Some(dir) = example() else { return };
    shell(dir.path(), "sed -i 's/= 3600/= 3/' mailer.py").exits(0);
    let test = "mailer.toml --set target.env.BUG=unconfirmed --set expect.deadline=4s";
    let ran = run(dir.path(), &format!("{test} --skip-idle --skip-idle=wait"));
    assert!(!ran.exits(1).out.contains("skipped"), "{}", ran.out);
}

#[test]
fn each_wait_lasts_its_time() {
    let _turn = turn();
    let Some(dir) = example() else { return };
    let guest = project().join("ci/machines/guest");
    let script = format!(
        "cc -O2 -pthread -o probe '{0}/probe.c'; PROBE=$PWD/probe $DANSO run '{0}/skipped.toml'",
        guest.display()
    );
    shell(dir.path(), &script).exits(0);
}

#[test]
fn the_timers_of_tcp_cause_no_timeout() {
    let _turn = turn();
    let Some(dir) = example() else { return };
    run(dir.path(), "nagle.toml").exits(0);
}

#[test]
fn long_faults_of_each_kind_pass_with_a_thin_load() {
    let _turn = turn();
    let Some(dir) = example() else { return };
    let ran = run(dir.path(), "outages.toml");
    if !ran.lacks_fault() {
        ran.exits(0).says("6 of 6 faults took effect");
        let history = std::fs::read_to_string(latest(dir.path()).join("history.jsonl")).unwrap();
        assert!(history.lines().count() < 20_000, "the load kept its rate");
    }
}

#[test]
fn all_nodes_get_few_calls_while_one_never_recovers() {
    let _turn = turn();
    let Some(dir) = example() else { return };
    // After its first restart, a node fails every order.
    let script = r#"sed -i -e 's/^server = /BROKEN = os.path.exists("started")\nopen("started", "w").close()\n&/' \
        -e 's/send_response(202)/send_response(503 if BROKEN else 202)/' -e '/Timer/d' mailer.py"#;
    shell(dir.path(), script).exits(0);
    let options = r#"--set target.nodes=2 --set 'schedule.nodes=["n2"]' --faults kill --time 10s"#;
    run(dir.path(), &format!("mailer.toml {options} --seed 1")).exits(1).says("no-recovery");
    // The number of calls at the full rate depends on the speed of the machine, but their times do not.
    for node in ["n1", "n2"] {
        let log = latest(dir.path()).join(format!("nodes/{node}/stderr.log"));
        let orders = orders_per_minute(&std::fs::read_to_string(log).unwrap());
        let busy_minutes = orders.values().filter(|count| **count > 60).count();
        assert!((1..=10).contains(&busy_minutes), "orders at {node}: {orders:?}");
    }
}

/// Counts the lines of a log that are like `… [06/Jan/2027 08:06:52] "POST /orders/…`.
fn orders_per_minute(log: &str) -> BTreeMap<String, usize> {
    let mut orders = BTreeMap::new();
    for (time, _) in log.lines().filter_map(|line| line.split_once("] \"POST")) {
        let (minute, _) = time.rsplit_once(':').unwrap();
        *orders.entry(minute.to_owned()).or_default() += 1;
    }
    orders
}

#[test]
fn the_first_calls_after_the_deadline_may_find_broken_connections() {
    let _turn = turn();
    let Some(dir) = example() else { return };
    let ran = run(dir.path(), "pool.toml");
    ran.exits(0).says("10 min passed in").says("recovery took at most");
}

/// The steps of the clocks in the latest run. A busy machine makes fewer, since more true time passes.
fn steps(dir: &Path) -> u64 {
    let log = std::fs::read_to_string(latest(dir).join("danso.log")).unwrap();
    let (_, rest) = log.split_once(" steps=").unwrap();
    rest.lines().next().unwrap().parse().unwrap()
}

#[test]
fn danso_seldom_wakes_up_while_a_service_waits_for_its_dependency() {
    let _turn = turn();
    let Some(dir) = example() else { return };
    run(dir.path(), "dependency.toml").exits(0).says("its start was repeated");
    assert!(steps(dir.path()) < 10_000, "{} steps", steps(dir.path()));
    run(dir.path(), "dependency.toml --set target.env.BUG=stuck").exits(1).says("not-recovered");
    assert!(steps(dir.path()) < 10_000, "{} steps", steps(dir.path()));
}

#[test]
fn idle_workers_seldom_wake_up_while_the_effects_of_sagas_cannot_be_read() {
    let _turn = turn();
    let Some(dir) = example() else { return };
    run(dir.path(), "unreadable.toml").exits(2).says("effects");
    assert!(steps(dir.path()) < 10_000, "{} steps", steps(dir.path()));
}

#[test]
fn an_ordinary_user_can_skip_time() {
    let _turn = turn();
    require!(nix::unistd::geteuid().is_root(), "root: run the tests with sudo");
    let Some(dir) = example() else { return };
    if let Some(ran) = unprivileged(dir.path(), "run mailer.toml --set target.env.BUG=unconfirmed")
    {
        ran.exits(1).says("rootless").says("70 min passed in");
    }
}

#[test]
fn nothing_outlives_a_controller_that_is_killed_while_it_skips() {
    let _turn = turn();
    let Some(dir) = example() else { return };
    let out = dir.path().join("danso-runs").display().to_string();
    let mut run =
        start(dir.path(), &["run", "mailer.toml", "--set", "expect.deadline=168h", "--out", &out]);
    recorded(dir.path(), |history| history.contains("closing"));
    let pattern = format!("[{}]{}", &out[..1], &dir.path().display().to_string()[1..]);
    let count = || {
        shell(
            dir.path(),
            &format!("cat /proc/[0-9]*/cmdline 2>/dev/null | grep -azc '{pattern}' || true"),
        )
        .out
    };
    assert_ne!(count().trim(), "0");
    run.kill().unwrap();
    run.wait().unwrap();
    until("all its processes have ended", || count().trim() == "0");
}

#[test]
fn it_is_refused_where_waiting_would_look_idle_or_cannot_be_seen() {
    let Some(dir) = example() else { return };
    run(dir.path(), "mailer.toml --network proxy")
        .exits(254)
        .says("mailer.toml:2")
        .says("network switch");
    run(dir.path(), "mailer.toml --set skip-idle=1").exits(254).says("true, false or \"wait\"");
    let external = "skip-idle = true\nworkload.ops.get = {}\n\
        target = { kind = 'external', addresses = ['127.0.0.1:1'] }\n\
        client = { kind = 'http', ops.get = { send = 'GET /', ok = { 200 = 'nil' } } }";
    std::fs::write(dir.path().join("external.toml"), external).unwrap();
    shell(dir.path(), "$DANSO plan external.toml").exits(254).says("would look idle");
}

#[test]
fn a_hunt_doubles_outages_up_to_a_third_of_the_deadline() {
    let _turn = turn();
    let Some(dir) = example() else { return };
    let hunt =
        "$DANSO hunt mailer.toml --faults pause --set expect.deadline=15m --budget 12s --json";
    let ran = shell(dir.path(), hunt);
    let hunt: serde_json::Value = serde_json::from_str(&ran.out).unwrap();
    assert!(hunt["outages"].to_string().contains("300000"), "{}", hunt["outages"]);
}

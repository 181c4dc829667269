//! Small services whose bugs a feature of danso could hide, and correct ones that it could accuse.

use tempfile::TempDir;

use crate::harness::{Ran, project, shell, turn};

const HUNT: &str = "hunt pay.toml --jobs 1 --shrink 0s --until-found --seed 1 --budget 25s";

struct Services(TempDir);

impl Services {
    fn new() -> Services {
        let services = Services(tempfile::tempdir().unwrap());
        let files = project().join("harness/cli/tests/it/hidden_bugs");
        services.shell(&format!("cp -r '{}'/* .", files.display())).exits(0);
        services
    }

    fn shell(&self, script: &str) -> Ran {
        shell(self.0.path(), script)
    }

    /// Runs danso while the source code has these bugs.
    fn with(&self, bugs: &str, command: &str) -> Ran {
        self.shell(&format!("echo {bugs} > bugs.txt; $DANSO {command}"))
    }

    fn lacks_fault_of(&self, test: &str) -> bool {
        self.with("", &format!("plan {test}")).lacks_fault()
    }
}

#[test]
fn clients_race_for_the_first_use() {
    let (_turn, services) = (turn(), Services::new());
    services
        .with("race", "run coupon.toml --seed 1")
        .exits(1)
        .says("Unless these first operations show a race");
    services.with("", "run coupon.toml --seed 1 --set target.env.LAG='\"3\"'").exits(0);
}

#[test]
#[ignore = "nightly"]
fn a_service_may_warm_up_for_as_long_as_its_load() {
    let (_turn, services) = (turn(), Services::new());
    services
        .with("", "run coupon.toml --time 20s --rate 20 --set target.env.LAG='\"12\"'")
        .exits(0);
}

#[test]
#[ignore = "nightly"]
fn a_known_bug_hides_no_other() {
    let (_turn, services) = (turn(), Services::new());
    if services.lacks_fault_of("known.toml") {
        return;
    }
    let hunt = |bugs, options: &str| services.with(bugs, &format!("{HUNT} {options}"));
    hunt("new-token-payouts", "--known legacy").exits(1).says("another configuration");
    let pauses = "--known known.toml --faults pause --set schedule.lasts=1s --time 3s";
    hunt("resends", pauses).exits(1).says("does not reproduce it");
    hunt("resends new-token-payouts", pauses).exits(1).says("does not have the cause");
    hunt("rounding garbles", "--known rounding.toml --faults kill,pause --guide random")
        .exits(2)
        .says("could not be recorded");
}

#[test]
fn a_known_bug_is_tolerated_only_with_the_settings_that_it_lists() {
    let (_turn, services) = (turn(), Services::new());
    let list = "1i settings.size = [1, 2]";
    services
        .shell(&format!(r#"sed -i -e 's/ROUTES =/SIZE = "{{size}}", &/' -e '{list}' pay.toml"#))
        .exits(0);
    let hunt = "hunt pay.toml --known rounding.toml --faults pause --guide random --jobs 1 --shrink 0s \
                --budget 1s --set 'settings.size=[2]'";
    services.with("rounding", hunt).exits(1).says("has another `settings.size`");
    services.shell(&format!("sed -i '{list}' rounding.toml")).exits(0);
    services.with("rounding", hunt).exits(0).says("no new anomaly");
}

#[test]
fn a_suite_hunts_each_service_and_names_what_it_leaves_out() {
    let services = Services::new();
    if services.lacks_fault_of("pay.toml") {
        return;
    }
    let copy = "for to in s/orders s/refunds; do mkdir -p $to; cp app.py pay.toml $to; done
        cp rounding.toml s/orders; $DANSO plan pay.toml --json > s/found.json";
    services.shell(copy).exits(0);
    let listed = services.with("", "suite s --hunt 20s --list");
    listed.exits(0).says("hunt s/orders/pay.toml").says("hunt s/refunds/pay.toml");
    listed.says("a regression test is not hunted").says("found.json: a plan is not hunted");
}

#[test]
fn each_key_must_recover() {
    let (_turn, services) = (turn(), Services::new());
    if services.lacks_fault_of("accounts.toml") {
        return;
    }
    for keys in ["", "--set workload.ops-per-key=10"] {
        let run = format!("run accounts.toml --seed 1 {keys}");
        services.with("stale-lock", &run).exits(1).says("no put on key k");
    }
    services.with("", "run accounts.toml --seed 1").exits(0);
}

#[test]
fn timeouts_show_that_a_service_has_not_recovered() {
    let (_turn, services) = (turn(), Services::new());
    if !services.lacks_fault_of("accounts.toml") {
        let run = "run accounts.toml --seed 1 --processes 1 --set load.timeout=2s --set expect.deadline=1s";
        services.with("hangs", run).exits(1).says("no-recovery");
    }
}

#[test]
fn errors_that_keep_recurring_are_unknown_even_if_they_preceded_the_fault() {
    let (_turn, services) = (turn(), Services::new());
    let run = "run outage.toml --set expect.deadline=3s --seed 1";
    services.with("pool", run).exits(2).says("pay has recovered only in part");
    services.with("pool mostly-works", run).exits(2).says("pay has recovered only in part");
    services.with("flaky", &format!("{run} --processes 1")).exits(2).says("http-500");
}

#[test]
fn a_start_is_repeated_only_if_its_dependency_was_down() {
    let (_turn, services) = (turn(), Services::new());
    let run = |bug: &str| {
        services.with(
            "",
            &format!("run order.toml --set target.env.BUGS={bug} --set expect.deadline=5s"),
        )
    };
    run("none").exits(0).says("so its start was repeated");
    run("exits").exits(1).says("node-crashed");
    run("starts-once").exits(1).says("did not start again");
}

#[test]
fn a_refused_write_need_not_have_an_effect() {
    let (_turn, services) = (turn(), Services::new());
    let run = "run tags.toml --consistency last-write --seed 1";
    services.with("asks-view", run).exits(0);
    services.with("ignores-untag", run).exits(1).says("wrong-final-state");
}

#[test]
fn eventual_consistency_needs_a_change_and_replicas_that_agree() {
    let (_turn, services) = (turn(), Services::new());
    let run = |bug, options| services.with(bug, &format!("run --consistency eventual {options}"));
    run(
        "dead",
        "docs.toml --seed 1 --time 500ms --set workload.ops.delete.weight=6 --set workload.keys=1",
    )
    .exits(2)
    .says("show the initial state");
    run("diverges", "tags.toml --seed 2877566557").exits(1).says(" differ: ");
}

#[test]
#[ignore = "nightly"]
fn checking_does_not_count_against_the_deadline() {
    let (_turn, services) = (turn(), Services::new());
    let run = "run tags.toml --consistency eventual --seed 3472151721 --set expect.deadline=10s";
    services.with("loses", run).exits(1).says("wrong-final-state");
}

#[test]
fn a_queue_needs_neither_acknowledgements_nor_dead_letters() {
    let (_turn, services) = (turn(), Services::new());
    let run = "run plain.toml --seed 1 --faults none";
    services.with("", run).exits(0);
    services.shell("sed -i '/^dead-letters/d; /^params/d' plain.toml").exits(0);
    services.with("", run).exits(0);
    let class = "extends = 'plain.toml'\nclient = { kind = 'python', file = 'plain_client.py' }";
    std::fs::write(services.0.path().join("class.toml"), class).unwrap();
    services.with("", "run class.toml --faults none").exits(0);
    services.shell("sed -i 's/queue.append(/int(value[0]) % 5 and &/' plain.py").exits(0);
    services.with("", run).exits(1).says("lost-message");
}

#[test]
#[ignore = "nightly"]
fn the_finding_of_an_unknown_hunt_is_published_as_a_test() {
    let (_turn, services) = (turn(), Services::new());
    if services.lacks_fault_of("pay.toml") {
        return;
    }
    let hunt = "hunt pay.toml --faults reset --guide random --budget 20s --jobs 1 --seed 1";
    services.with("gives-up", hunt).exits(2).says("pay-no-recovery.toml");
    services.with("", "report danso-hunts").exits(2).says("new: no-recovery");
    services.shell("cmp pay-no-recovery.toml danso-report/tests/pay-no-recovery.toml").exits(0);
    services.with("", "plan pay-no-recovery.toml").exits(0);
}

#[test]
fn the_finding_of_a_killed_suite_is_reported() {
    let (_turn, services) = (turn(), Services::new());
    services.shell("mkdir s; cp app.py s; echo rounding > s/bugs.txt; sed 's/kill,reset/pause/' pay.toml > s/pay.toml").exits(0);
    services.with("", "suite s --hunt 1s").exits(1);
    let file = services.0.path().join("danso-suites/latest/suite.json");
    let mut suite: serde_json::Value =
        serde_json::from_slice(&std::fs::read(&file).unwrap()).unwrap();
    suite["state"] = "running".into();
    suite["tests"][0]["outcome"] = "running".into();
    suite["tests"][0]["tries"] = serde_json::json!([]);
    std::fs::write(file, suite.to_string()).unwrap();
    services.with("", "report danso-suites").exits(1).says("no empty entry").says("did not finish");
}

#[test]
fn a_corpus_and_a_regression_test_outlive_changes() {
    let (_turn, services) = (turn(), Services::new());
    let hunt = "hunt pay.toml --faults pause --guide random --budget 1s --corpus corpus";
    services.with("", hunt).exits(0);
    services.shell("rm corpus/*/plan-*.json").exits(0);
    services.with("", hunt).exits(0).says("missing or damaged");
    if !services.lacks_fault_of("found.toml") {
        services.shell("sed -i /^schedule/d pay.toml; $DANSO plan found.toml").exits(0);
    }
}

#[test]
fn sagas_whose_steps_never_share_an_item_are_unknown() {
    Services::new()
        .with("", "check wrong-items.csv --saga items.toml")
        .exits(2)
        .says("no item in common");
}

#[test]
fn a_saga_can_be_extended() {
    let services = Services::new();
    let base = project().join("docs/examples/saga/trip.toml");
    let test = format!("extends = '{}'\nsaga = {{ recovery = '15s' }}", base.display());
    std::fs::write(services.0.path().join("longer.toml"), test).unwrap();
    services.with("", "plan longer.toml --faults none --json").exits(0).says("\"15s\"");
}

#[test]
fn a_base_may_have_a_client_without_a_workload() {
    let services = Services::new();
    let split =
        "(echo 'extends = \"plain.toml\"'; head -1 plain.toml) > t.toml; sed -i 1,2d plain.toml";
    services.shell(&format!("{split}; $DANSO plan t.toml")).exits(0);
}

#[test]
fn a_divergence_is_shown_at_the_replica_that_differs() {
    let services = Services::new();
    let ops = [(1, "write", 1), (1, "write", 2), (1, "read", 1), (2, "read", 2), (3, "read", 2)];
    let lines = ops.into_iter().flat_map(|(node, f, value)| {
        ["invoke", "ok"].map(|kind| {
            let event = serde_json::json!({ "process": node, "node": format!("n{node}"), "type": kind, "f": f, "value": value, "final": f == "read" });
            format!("{event}\n")
        })
    });
    std::fs::write(services.0.path().join("h.jsonl"), lines.collect::<String>()).unwrap();
    services
        .with("", "check h.jsonl --model register --consistency eventual")
        .exits(1)
        .says("Divergence at n1");
}

#[test]
fn a_tcp_action_has_no_line_break_and_does_not_succeed_by_a_kill() {
    let (_turn, services) = (turn(), Services::new());
    let test = r#"
        extends = "plain.toml"
        params.guarantee = "at-most-once"
        actions.ask.run = "tcp {addr} ASK x => expect yes"
        actions.wait.run = "tcp {addr} WAIT x"
        fault = [
          { kind = "action", args = { name = "ask", at = "100ms", for = "100ms" } },
          { kind = "action", args = { name = "wait", at = "300ms", for = "100ms" } },
          { kind = "kill", args = { at = "1500ms", for = "10ms" } },
        ]"#;
    std::fs::write(services.0.path().join("t.toml"), test).unwrap();
    services
        .with("", "run t.toml")
        .exits(2)
        .says("succeeded on n1")
        .says("ended before any answer");
}

#[test]
#[ignore = "nightly"]
fn a_hunt_narrows_a_doubt_to_its_fault() {
    let (_turn, services) = (turn(), Services::new());
    if services.lacks_fault_of("pay.toml") {
        return;
    }
    let hunt = "hunt pay.toml --faults kill,pause --budget 70s --jobs 2 --seed 1 --set 'hunt.exclude=[\"calls\"]'";
    let ran = services.with("garbles", hunt);
    ran.exits(2).says("it recurs with kill").says("and not without faults").says("danso replay");
}

#[test]
#[ignore = "nightly"]
fn a_hunt_says_that_only_more_clients_prevent_the_recovery() {
    let (_turn, services) = (turn(), Services::new());
    if services.lacks_fault_of("pay.toml") {
        return;
    }
    let hunt = "hunt pay.toml --faults reset --budget 90s --jobs 2 --seed 1 --until-found --shrink 0s --set expect.deadline=3s";
    let ran = services.with("gives-up-in-a-crowd", hunt);
    ran.exits(1).says("clients, not only the 3 of the test").says("add --processes 3");
}

#[test]
fn a_failure_to_recover_that_does_not_recur_remains_a_doubt() {
    let (_turn, services) = (turn(), Services::new());
    let hunt = "hunt accounts.toml --faults kill --guide random --budget 1s --jobs 1 --seed 1 --set expect.deadline=2s";
    services.with("fails-in-one-run", hunt).exits(2).says("a run alone has not confirmed that");
}

use super::*;
use crate::plan::options::TestOptions;

/// The plan of a test file.
fn plan(dir: &Path, test: &str) -> Plan {
    let file = dir.join("original.toml");
    std::fs::write(&file, test).unwrap();
    let test = file.to_string_lossy().into_owned();
    let spec = Spec::from_options(&TestOptions { test, ..TestOptions::default() }).unwrap();
    crate::shrink::schedule::in_milliseconds(&planner::draw(&spec, 7).unwrap())
}

#[test]
fn what_is_written_draws_to_the_same_plan() {
    let dir = tempfile::tempdir().unwrap();
    for (test, says, leaves_out) in [
        (
            "seed = 7\nworkload = \"register\"\nparams = { keys = 6 }\n\
             load = { processes = 4, time = \"20s\", rate = 100 }\n\
             [target]\nkind = \"raft-kv\"\nbug = \"stale-read\"\n\
             [[fault]]\nkind = \"kill\"\nargs = { at = [\"3s\", \"7s\"], for = \"1500ms\" }\n\
             [[fault]]\nkind = \"pause\"\n\
             args = { nodes = \"primaries\", without-leader = \"n2\", at = [\"11s\"] }\n\
             [expect]\nverdict = \"invalid\"\nanomaly = \"stale-read\"\n",
            ["params = { keys = 6 }", "nodes = \"primaries\"", "for = \"1500ms\""],
            "heartbeat",
        ),
        (
            "seed = 7\nworkload = \"queue\"\nload = { time = \"30s\" }\n\
             [target]\nkind = \"queue\"\noptions = { sync-every = 7 }\n",
            ["[target]", "verdict = \"valid\"", "seed = 7"],
            "timeout",
        ),
        (
            "seed = 7\n[target]\nkind = \"raft-kv\"\n[workload]\nmodel = \"register\"\nkeys = 3\n\
             [workload.ops]\nread = { reads = true }\n\
             write = { value = { unique = true, again = 0.25 } }\n",
            [
                "\n[workload]\nkeys = 3\nmodel = \"register\"\n",
                "\n[workload.ops]\nread = { reads = true }\n",
                "again = \"0.25\"",
            ],
            "custom",
        ),
        (
            "seed = 7\nfaults = \"kill\"\nhunt.exclude = [\"half-open\"]\ntarget.kind = \"raft-kv\"\n",
            ["[target]", "exclude = [\"half-open\"]", "seed = 7"],
            "timeout",
        ),
    ] {
        let test = match test.contains("sync-every") {
            true => test.replace("\noptions = { sync-every = 7 }", ""),
            false => test.to_owned(),
        };
        let plan = plan(dir.path(), &test);
        let file = dir.path().join("small.toml");
        let heading = ["two\nlines".to_owned()];
        let text = write(&plan, None, &file, &heading).unwrap();
        assert!(text.starts_with("# two lines\nname = "), "{text}");
        for says in says {
            assert!(text.contains(says), "{says} is not in\n{text}");
        }
        assert!(!text.contains(leaves_out), "{text}");
        std::fs::write(&file, &text).unwrap();
        let test = file.to_string_lossy().into_owned();
        let spec = Spec::from_options(&TestOptions { test, ..TestOptions::default() }).unwrap();
        let again = planner::draw(&spec, spec.seed.unwrap()).unwrap();
        assert_eq!((&again.target, &again.load), (&plan.target, &plan.load), "{text}");
        assert!(same_schedule(&again, &plan), "{text}");
    }
}

#[test]
fn a_fault_keeps_its_node_even_if_the_seed_would_draw_it() {
    let dir = tempfile::tempdir().unwrap();
    for node in ["n1", "n2", "n3"] {
        let test = format!(
            "[target]\nkind = 'raft-kv'\nnodes = 3\n\
             [[fault]]\nkind = 'kill'\nargs = {{ at = '1s', nodes = '{node}' }}\n"
        );
        let text =
            write(&plan(dir.path(), &test), None, &dir.path().join("small.toml"), &[]).unwrap();
        assert!(text.contains(&format!("nodes = [\"{node}\"]")), "{text}");
    }
}

#[test]
fn every_seed_draws_the_faults_that_were_written() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("small.toml");
    let kinds = "kill,pause,crash-loop,kill-on-start,slow-start,restart-rolling,membership";
    let mut tests = vec![format!("faults = '{kinds}'")];
    // A process with threads cannot enter a user namespace, and proxies cannot cut single links.
    if nix::unistd::geteuid().is_root() {
        tests.push("faults = 'partition,flap,delay,loss'".to_owned());
        for shape in ["one", "one-way", "random-halves", "majority", "majorities-ring", "bridge"] {
            let args = format!("{{ shape = '{shape}', at = ['1s', '4s'] }}");
            tests.push(format!("fault = [{{ kind = 'partition', args = {args} }}]"));
        }
    }
    for faults in tests {
        let plan = plan(dir.path(), &format!("{faults}\n[target]\nkind = 'raft-kv'\nnodes = 5"));
        assert!(!plan.schedule.injections.is_empty(), "{faults}");
        let text = write(&plan, None, &file, &[]).unwrap();
        std::fs::write(&file, &text).unwrap();
        let spec = Spec::from_file(&file).unwrap();
        for seed in 100..116 {
            assert!(same_schedule(&planner::draw(&spec, seed).unwrap(), &plan), "{seed}: {text}");
        }
    }
}

#[test]
fn an_argument_is_written_even_if_it_has_its_default() {
    let dir = tempfile::tempdir().unwrap();
    let test = "target.kind = 'raft-kv'\nfault = [{ kind = 'restart-rolling', args.at = '1s' }]";
    let text = write(&plan(dir.path(), test), None, &dir.path().join("small.toml"), &[]).unwrap();
    assert!(text.contains("interval = \"100ms\", mode = \"stop\""), "{text}");
}

#[test]
fn faults_of_disks_keep_their_seeds() {
    if let Err(unavailable) = danso_sandbox::disk::probe() {
        return danso_testing::skip(&format!("disk faults: {unavailable}"));
    }
    let dir = tempfile::tempdir().unwrap();
    for (kind, args) in [
        ("power-failure", "model = \"posix\", subset = \"prefix\""),
        ("disk-error", "drop-pages = true"),
    ] {
        let test = format!(
            "workload = \"register\"\n[target]\nkind = \"raft-kv\"\n[[fault]]\nkind = \"{kind}\"\n\
             args = {{ at = [\"1s\"], seed = -5, {args} }}\n"
        );
        let text =
            write(&plan(dir.path(), &test), None, &dir.path().join("small.toml"), &[]).unwrap();
        assert!(args.split(", ").chain(["seed = -5"]).all(|arg| text.contains(arg)), "{text}");
    }
}

#[test]
fn partitions_are_identified_by_their_links() {
    // A process with threads cannot enter a user namespace, and proxies cannot cut single links.
    danso_testing::require!(nix::unistd::geteuid().is_root(), "root: run the tests with sudo");
    let dir = tempfile::tempdir().unwrap();
    let test = "workload = \"register\"\nload = { time = \"40s\" }\n\
         [target]\nkind = \"raft-kv\"\nnodes = 5\n\
         [[fault]]\nkind = \"kill\"\nargs = { at = [\"1s\"] }\n\
         [[fault]]\nkind = \"partition\"\nargs = { shape = \"majorities-ring\", at = [\"3s\"] }\n\
         [[fault]]\nkind = \"partition\"\nargs = { shape = \"primaries\", at = [\"9s\"] }\n";
    let mut plan = plan(dir.path(), test);
    // The random choice would be another ring now.
    plan.schedule.injections.remove(0);
    plan.schedule = danso_vocab::Schedule::new(plan.schedule.injections);
    let text = write(&plan, None, &dir.path().join("small.toml"), &[]).unwrap();
    assert!(text.contains(", links = [[") && text.contains("shape = \"primaries\""), "{text}");
    assert!(std::fs::read_dir(dir.path()).unwrap().count() == 1, "nothing is left behind");
}

#[test]
fn canaries_can_be_written_down_and_what_cannot_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    let canaries = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../targets/bundled");
    let written = |canary: &str| {
        let file = canaries.join(canary).with_extension("toml");
        let plan = plan(dir.path(), &std::fs::read_to_string(file).unwrap());
        write(&plan, None, &dir.path().join("small.toml"), &[])
    };
    for canary in ["raft-kv/stale-read", "saga/compensate-twice", "primary-kv/split-brain"] {
        let text = written(canary).unwrap();
        assert!(text.contains("[[fault]]"), "{text}");
    }
    let text = written("quorum-kv/no-read-repair").unwrap();
    assert!(text.contains("jitter = \"20ms\""), "{text}");
    // A plan from another program may omit settings that a test file always draws.
    let test = "workload = \"register\"\n[target]\nkind = \"raft-kv\"\n\
         [[fault]]\nkind = \"delay\"\nargs = { at = [\"1s\"], by = \"20ms\" }\n";
    let mut plan = plan(dir.path(), test);
    plan.schedule.injections[0].fault.args = Value::from_entries([("by", "20ms".into())]);
    let refused = write(&plan, None, &dir.path().join("small.toml"), &[]).unwrap_err().to_string();
    assert!(refused.contains("the schedule"), "{refused}");
}

#[test]
fn points_and_sequences_are_written_as_users_write_them() {
    let dir = tempfile::tempdir().unwrap();
    let fault = |kind, args| format!("[[fault]]\nkind = '{kind}'\nargs = {{ {args} }}\n");
    let test = [
        "[target]\nkind = 'raft-kv'\n".to_owned(),
        fault("partition", "at = '2s', nodes = 'n2', point = 'write journal', label = 'a'"),
        fault("kill", "after = 'a', when = 'injected', nodes = 'quorum-peers', until = 'b'"),
        fault("stall", "after = 'a', point = 'fsync *', nth = 2, hold = '3s', label = 'b'"),
    ];
    let plan = plan(dir.path(), &test.concat());
    let text = write(&plan, None, &dir.path().join("small.toml"), &[]).unwrap();
    for part in [
        "point = \"write journal\"",
        "nodes = \"quorum-peers\"",
        "until = \"b\", when = \"injected\"",
        "{ after = \"a\", at = [\"2s\"], for = \"3s\", label = \"b\", ",
        "nth = 2, point = \"fsync *\"",
    ] {
        assert!(text.contains(part), "{part} is not in\n{text}");
    }
}

#[test]
fn a_test_in_another_folder_has_only_what_differs_from_its_base() {
    let dir = tempfile::tempdir().unwrap();
    let original =
        include_str!("../../../../../docs/examples/nights/shop.toml").replace("kill,reset", "kill");
    let plan = plan(dir.path(), &original.replace("AMOUNT = \"1\"", "AMOUNT = \"2\""));
    let base = dir.path().join("original.toml");
    std::fs::write(&base, original).unwrap();
    std::fs::create_dir(dir.path().join("old")).unwrap();
    let text = write(&plan, Some(&base), &dir.path().join("old/small.toml"), &[]).unwrap();
    assert!(
        text.starts_with("extends = \"../original.toml\"\n")
            && text.contains("[target]\nenv = { AMOUNT = \"2\" }\n\n"),
        "{text}"
    );
    assert!(["load", "client", "check"].iter().all(|it| !text.contains(it)), "{text}");
    assert!(!write(&plan, Some(&base), &base, &[]).unwrap().contains("extends"));
}

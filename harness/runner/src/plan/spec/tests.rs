use super::*;

fn of_text(text: &str) -> anyhow::Result<Spec> {
    let dir = tempfile::tempdir()?;
    let path = dir.path().join("t.toml");
    std::fs::write(&path, text)?;
    let test = path.display().to_string();
    Spec::from_options(&TestOptions { test, ..TestOptions::default() })
}

#[test]
fn a_test_file_says_everything() {
    let spec = of_text(
        r#"
        workload = "register"
        params = { keys = 2, mix = { read = 1 } }
        load = { processes = 4, rate = 50, time = "3s", timeout = "300ms" }
        [target]
        kind = "raft-kv"
        nodes = 5
        bug = "stale-read"
        options = { heartbeat-ms = 20 }
        [[fault]]
        kind = "kill"
        args = { at = ["1s"], for = "500ms" }
        [expect]
        verdict = "invalid"
        anomaly = "stale-read"
        ok-rate = 0.5
        "#,
    )
    .unwrap();
    assert_eq!((spec.name.as_str(), spec.target.as_str()), ("t", "raft-kv"));
    assert_eq!((spec.nodes, spec.processes, spec.rate), (Some(5), 4, Some(50)));
    assert_eq!(spec.timeout, Duration::from_millis(300));
    assert_eq!(spec.options["bug"], "stale-read".into());
    assert_eq!(spec.options["heartbeat-ms"], 20.into());
    assert_eq!(spec.verdict, Verdict::Invalid);
    let Faults::Requests(requests) = &spec.faults else { panic!() };
    assert_eq!(requests[0].kind, "kill");
    let blamed = spec.blame(Some(ErrorSubject::Fault(0)), "no").to_string();
    assert!(blamed.ends_with("t.toml:10:9: no"), "{blamed}");
}

#[test]
fn mistakes_name_file_line_and_column() {
    let refused = |text: &str, say: &[&str]| {
        let error = of_text(text).unwrap_err().to_string();
        for part in say {
            assert!(error.contains(part), "{error}");
        }
    };
    refused("[target]\nkind = \"noop\"\nnods = 3\n", &["t.toml:3:1", "nods", "nodes"]);
    refused("[target]\nkind = 3\n", &["t.toml:2:8", "string"]);
    refused("workload = \"register\"\n", &["target"]);
    refused("[target\n", &["t.toml:1:"]);
    refused(
        "load = { time = \"3\" }\n[target]\nkind = \"noop\"",
        &["t.toml:1:17: `3` is not a time", "30s"],
    );
    refused(
        "params = { p = 0.5 }\n[target]\nkind = \"noop\"",
        &["t.toml:1:16: 0.5 is not an integer"],
    );
    refused("load = { processes = 0 }\n[target]\nkind = \"noop\"", &["0 processes"]);
}

#[test]
fn settings_override() {
    let args = |set: &[&str]| TestOptions {
        test: "raft-kv".to_owned(),
        set: set.iter().map(ToString::to_string).collect(),
        ..TestOptions::default()
    };
    let spec =
        Spec::from_options(&args(&["params.keys=4", "load.timeout=200ms", "options.bug=x-y"]))
            .unwrap();
    assert_eq!(spec.params["keys"], 4.into());
    assert_eq!(spec.timeout, Duration::from_millis(200));
    assert_eq!(spec.options["bug"], "x-y".into());
    let expect =
        ["expect.ok-rate=0.5", "expect.verdict=invalid", "expect.anomaly=stale-read,lost-write"];
    let spec = Spec::from_options(&args(&expect)).unwrap();
    assert_eq!((spec.ok_rate, spec.verdict), (0.5, Verdict::Invalid));
    assert_eq!(spec.anomalies, ["stale-read", "lost-write"]);
    for bad in [
        "params.keys",
        "colour=red",
        "load.rate=fast",
        "params.p=0.5",
        "expect.verdict=bad",
        "expect.ok-rate=x",
    ] {
        assert!(Spec::from_options(&args(&[bad])).is_err(), "{bad}");
    }
}

#[test]
fn the_nearest_name_is_offered() {
    let known = ["raft-kv", "noop"];
    assert!(
        no_such("target", "raft-vk", &known)
            .ends_with("did you mean `raft-kv`? There are: raft-kv, noop")
    );
    assert!(no_such("target", "mysql", &known).ends_with("there are: raft-kv, noop"));
}

fn typed(set: &[&str]) -> anyhow::Result<Spec> {
    let set = set.iter().map(ToString::to_string).collect();
    Spec::from_options(&TestOptions { test: "raft-kv".to_owned(), set, ..TestOptions::default() })
}

#[test]
fn every_setting_of_a_file_can_be_typed() {
    let spec = typed(&[
        "name=mine",
        "seed=7",
        "network=proxy",
        "ip=v6",
        "workload=register",
        "params.keys=2",
        "params={ mix = { read = 1 } }",
        "load.processes=4",
        "load.time=3s",
        "load.client.retries=2",
        "load.client.backoff=10ms",
        "load.client={ open = \"2s\" }",
        "target.nodes=5",
        "target.bug=stale-read",
        "target.options.heartbeat-ms=20",
        "expect.min-ops=9",
        "expect.ok-rate-during-faults=0.25",
        "expect.anomaly=[\"a\", \"b\"]",
        r#"fault=[{kind="kill", args={nodes="all", at=["8s"], for="2s"}}]"#,
        "fault.0.args.for=5s",
        "schedule.keep-quorum=true",
    ])
    .unwrap();
    assert_eq!((spec.name.as_str(), spec.seed, spec.network.as_str()), ("mine", Some(7), "proxy"));
    assert!(spec.ipv6);
    assert_eq!((spec.workload.as_deref(), spec.params.len()), (Some("register"), 2));
    assert_eq!((spec.processes, spec.time), (4, Duration::from_secs(3)));
    let client = &spec.resilience;
    assert_eq!((client.retries, client.backoff.as_millis(), client.open.as_secs()), (2, 10, 2));
    assert_eq!((spec.nodes, spec.min_ops, spec.fault_ok_rate), (Some(5), 9, Some(0.25)));
    assert_eq!(spec.options["bug"], "stale-read".into());
    assert_eq!(spec.options["heartbeat-ms"], 20.into());
    assert_eq!(spec.anomalies, ["a", "b"]);
    let Faults::Requests(requests) = &spec.faults else { panic!() };
    assert_eq!((requests.len(), requests[0].kind.as_str()), (1, "kill"));
    assert_eq!(requests[0].args["nodes"], "all".into());
    assert_eq!(requests[0].args["for"], "5s".into());
    assert_eq!(spec.schedule["keep-quorum"], true.into());
}

#[test]
fn mistakes_in_what_was_typed_are_found_in_it() {
    for (set, say) in [
        (r#"fault=[{kind="kill", agrs={}}]"#, "--set fault, column 22: unknown field `agrs`"),
        (r#"fault=[{kind=kill}]"#, "--set fault, column 14: "),
        (r#"fault=[{kind="kill", args={p=0.5}}]"#, "--set fault, column 30: 0.5 is not an integer"),
        ("fault=kill", "--set fault: "),
        ("fault.0.args.for=5s", "the test has no [[fault]]"),
        ("load.rate=fast", "--set load.rate: "),
        ("load.time=3", "write 30s"),
        ("load.tme=3s", "did you mean `time`?"),
        ("sed=3", "did you mean `seed`?"),
        ("expect.ok-rate-during-faults=7", "must be from 0 to 1"),
        ("target.env.X=1", "options.NAME"),
        ("target={}", "one field at a time"),
    ] {
        let error = typed(&[set]).unwrap_err().to_string();
        assert!(error.contains(say), "{set}: {error}");
    }
    let spec = typed(&[r#"fault=[{kind="kill"}, {kind="kil"}]"#]).unwrap();
    let blamed = spec.blame(Some(ErrorSubject::Fault(1)), "no").to_string();
    assert_eq!(blamed, "--set fault, column 23: no");
}

#[test]
fn the_faults_of_a_file_can_be_changed_one_by_one() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("T.TOML");
    let text = "[target]\nkind = \"noop\"\n[[fault]]\nkind = \"kill\"\nargs = { for = \"1s\" }\n\
                [faults.mine]\ninject = \"a\"\nheal = \"b\"\n";
    std::fs::write(&path, text).unwrap();
    let set = ["fault.0.args.nodes=all", "faults.mine.every=9s"].map(str::to_owned).to_vec();
    let test = path.display().to_string();
    let spec = Spec::from_options(&TestOptions { test, set, ..TestOptions::default() }).unwrap();
    let Faults::Requests(requests) = &spec.faults else { panic!() };
    assert_eq!(requests[0].args["nodes"], "all".into());
    assert_eq!(requests[0].args["for"], "1s".into());
    assert_eq!(
        (&requests[1].args["inject"], &requests[1].args["every"]),
        (&"a".into(), &"9s".into())
    );
}

/// A test of a process with these further lines before and after `[target]`, and `--set`.
fn changed(before: &str, after: &str, set: &[&str]) -> anyhow::Result<Spec> {
    let file = tempfile::NamedTempFile::with_suffix(".toml")?;
    std::fs::write(&file, format!("name = 't'\n{before}\n[target]\nkind = 'process'\n{after}"))?;
    let set = set.iter().map(ToString::to_string).collect();
    let test = file.path().display().to_string();
    Spec::from_options(&TestOptions { test, set, ..TestOptions::default() })
}

#[test]
fn a_typed_setting_has_the_effect_of_editing_the_file() {
    for (old, set, new) in [
        (["", ""], r#"target.files."a.conf"={dir}/x"#, ["", "files.'a.conf' = '{dir}/x'"]),
        (["", ""], "target.env.V=1.10", ["", "env.V = '1.10'"]),
        (["", "env.A = 'a'"], "target.env={ B = 'b' }", ["", "env.B = 'b'"]),
        (["", "ready-timeout = '1s'"], "target.ready-timeout=2s", ["", "ready-timeout = '2s'"]),
        (["expect.assertions = true", ""], "target.assertions=false", ["", ""]),
        (["load.rate = 5", ""], "load={ time = '1s' }", ["load = { rate = 5, time = '1s' }", ""]),
        (["load.client.max = '3s'", ""], "load.client.max=2s", ["load.client.max = '2s'", ""]),
        (["params.mix.a = 1", ""], "params.mix.b=2", ["params.mix = { a = 1, b = 2 }", ""]),
        (["", ""], "params.my.size=2", ["params.'my.size' = 2", ""]),
        (["workload.keys = 1", ""], "params.keys=2", ["workload.keys = 2", ""]),
        (
            ["workload.keys = 1", ""],
            "params.initial=2",
            ["workload = { keys = 1, params.initial = 2 }", ""],
        ),
        (["saga.recovery = '1s'", ""], "workload=set", ["workload = 'set'", ""]),
        (["saga = {}", ""], "saga.effect.done./a=ok", ["saga.effect.done.'/a' = 'ok'", ""]),
        (["fault = [{ kind = 'kill' }]", ""], "faults=pause", ["faults = 'pause'", ""]),
        (["fault = [{ kind = 'a' }]", ""], "fault.0={kind='b'}", ["fault = [{ kind = 'b' }]", ""]),
        (["settings.a = 1", "setup = '{a}'"], "target.setup=b", ["", "setup = 'b'"]),
    ] {
        let [typed, edited] =
            [changed(old[0], old[1], &[set]), changed(new[0], new[1], &[])].map(|spec| Spec {
                origins: Origins::default(),
                target_file: None,
                own_settings: Vec::new(),
                ..spec.unwrap()
            });
        assert_eq!(format!("{typed:?}"), format!("{edited:?}"), "{set}");
    }
}

#[test]
fn an_unknown_table_is_reported_where_it_was_typed() {
    let error = changed("", "", &["laod.time=1s", "seed=1"]).unwrap_err().to_string();
    assert!(error.starts_with("--set laod.time: unknown field `laod`"), "{error}");
    assert!(error.ends_with("did you mean `load`?"), "{error}");
}

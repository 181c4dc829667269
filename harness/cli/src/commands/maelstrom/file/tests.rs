use clap::Parser;

use super::*;

#[derive(Parser)]
struct Line {
    #[command(flatten)]
    args: MaelstromArgs,
}

fn written(more: &[&str]) -> Result<(toml::Table, Vec<String>), String> {
    let words = ["danso", "-w", "broadcast", "--bin", "/bin/sh"];
    let line = Line::try_parse_from(words.iter().chain(more)).map_err(|e| e.to_string())?;
    let file = write(&line.args)?;
    Ok((toml::from_str(&file.text).map_err(|e| e.to_string())?, file.notes))
}

fn of(more: &[&str]) -> Result<toml::Table, String> {
    written(more).map(|(file, _)| file)
}

#[test]
fn flags_become_a_test_file() {
    let usual = ["--node-count", "5", "--concurrency", "2n", "--rate", "100"];
    let file = of(&[&usual[..], &["--", "-c", "say \"a\\b\""]].concat()).unwrap();
    assert_eq!(file["load"]["processes"].as_integer(), Some(10));
    assert_eq!(file["load"]["rate"].as_integer(), Some(100));
    let command = file["target"]["command"].as_array().unwrap();
    assert_eq!(command[2].as_str(), Some("say \"a\\b\""));
    assert_eq!(file["target"]["topology"].as_str(), Some("grid"));
    assert!(file.get("fault").is_none());
    let file = of(&["--latency", "10", "--nemesis", "partition, kill"]).unwrap();
    let faults = file["fault"].as_array().unwrap();
    let kinds: Vec<_> = faults.iter().filter_map(|f| f["kind"].as_str()).collect();
    assert_eq!(kinds, ["delay", "partition", "kill"]);
}

#[test]
fn faults_fit_into_the_time_limit() {
    let every = |more: &[&str]| {
        let (file, notes) = written(&[&["--nemesis", "kill"], more].concat()).unwrap();
        let args = &file["fault"][0]["args"];
        let time = |name: &str| args[name].as_str().unwrap().to_owned();
        (time("every"), time("for"), notes.len())
    };
    let wanted = |every: &str, lasts: &str, notes| (every.to_owned(), lasts.to_owned(), notes);
    assert_eq!(every(&["--time-limit", "60"]), wanted("20s", "10s", 0));
    assert_eq!(every(&["--time-limit", "12"]), wanted("6s", "3s", 0));
    assert_eq!(every(&["--time-limit", "1"]), wanted("1s", "500ms", 0));
    assert_eq!(every(&["--nemesis-interval=2.5"]), wanted("5s", "2500ms", 0));
    let long = ["--time-limit", "15", "--nemesis-interval", "10"];
    assert_eq!(every(&long), wanted("15s", "7500ms", 1));
}

#[test]
fn durations_may_have_units() {
    let file = |flags: &str| of(&flags.split(' ').collect::<Vec<_>>());
    let bare = file("--nemesis kill --time-limit 120 --latency 100 --nemesis-interval 2.5");
    let units = file("--nemesis kill --time-limit 2m --latency 0.1s --nemesis-interval 2500ms");
    assert_eq!(bare.unwrap(), units.unwrap());
    for wrong in ["--time-limit 0", "--time-limit 0s", "--time-limit 1.5s", "--latency 1us"] {
        assert!(file(wrong).unwrap_err().contains("in steps of"), "{wrong}");
    }
}

#[test]
fn nodes_are_called_as_there() {
    let dir = tempfile::tempdir().unwrap();
    let hosts = dir.path().join("hosts");
    std::fs::write(&hosts, "\u{feff}a\r\n\r\n b \r\n").unwrap();
    let hosts = hosts.to_string_lossy().into_owned();
    for (flags, nodes, naming) in [
        (&[][..], 5, ""),
        (&["--node-count", "3"], 3, "first-id = 0"),
        (&["--nodes", "n1,n2"], 2, ""),
        (&["--nodes=n0, n1"], 2, "first-id = 0"),
        (&["-n", "x", "--node", "y"], 2, "names = [\"x\", \"y\"]"),
        (&["--nodes-file", &hosts, "-n", "n1"], 3, "names = [\"a\", \"b\", \"n1\"]"),
        (&["--nodes", "n1,n2", "--node-count", "4"], 4, "first-id = 0"),
    ] {
        let file = of(flags).unwrap();
        let target = file["target"].as_table().unwrap();
        assert_eq!(target["nodes"].as_integer(), Some(nodes), "{flags:?}");
        let naming: toml::Table = toml::from_str(naming).unwrap();
        for name in ["first-id", "names"] {
            assert_eq!(target.get(name), naming.get(name), "{flags:?}");
        }
    }
    assert!(of(&["--nodes", ","]).is_err());
}

#[test]
fn every_flag_is_taken_and_those_without_effect_are_named() {
    let idle = "--consistency-models serializable --log-stderr --username root --password x \
                --strict-host-key-checking --no-ssh --ssh-private-key /id --leave-db-running \
                --logging-json --key-count 3 --max-txn-length 2 --max-writes-per-key 9";
    let idle: Vec<_> = idle.split_whitespace().collect();
    let (file, notes) = written(&idle).unwrap();
    assert!(file.get("params").is_none());
    for flag in idle.iter().filter(|word| word.starts_with("--")) {
        assert!(notes.iter().any(|note| note.starts_with(flag)), "{flag}: {notes:?}");
    }
    let more = "--log-net-send --log-net-recv --test-count 3 --availability 0.95 --rate 0.5 \
                --latency-dist exponential --topology tree2 --rate 7 a b";
    let (file, notes) = written(&more.split_whitespace().collect::<Vec<_>>()).unwrap();
    assert_eq!(notes, Vec::<String>::new());
    assert_eq!(file["target"]["availability"].as_str(), Some("0.95"));
    assert_eq!(file["load"]["rate"].as_integer(), Some(7));
    assert_eq!(file["target"]["command"].as_array().unwrap().len(), 3);
    let keys = ["-w", "txn-list-append", "--key-count=3", "--consistency-models=serializable"];
    let params = of(&keys).unwrap()["params"].as_table().unwrap().clone();
    assert_eq!((params.len(), params["consistency"].as_str()), (2, Some("serializable")));
    let registers = of(&["-w", "txn-rw-register", "--max-txn-length=2"]).unwrap();
    assert_eq!(registers["params"]["length"].as_integer(), Some(2));
    for (rate, whole) in [("0.5", 1), ("0", 1), ("2.6", 3)] {
        let (file, notes) = written(&["--rate", rate]).unwrap();
        assert_eq!((file["load"]["rate"].as_integer(), notes.len()), (Some(whole), 1));
    }
    let alone = written(&["--node-count", "1", "--nemesis", "partition"]).unwrap();
    assert!(alone.0.get("fault").is_none() && alone.1.len() == 1);
}

#[test]
fn what_is_invalid_is_refused() {
    let refused = |more: &[&str], why: &str| {
        let error = of(more).unwrap_err();
        assert!(error.contains(why), "{more:?}: {error}");
    };
    refused(&["--concurrency", "n"], "--concurrency");
    refused(&["--concurrency", "0"], "--concurrency");
    refused(&["--latency-dist", "odd"], "odd");
    refused(&["--bin", "/nosuch"], "no such file");
    refused(&["--rate", "-1"], "-1");
    refused(&["--availability", "2"], "invalid availability");
    refused(&["-w", "lin-vk"], "expected one of");
}

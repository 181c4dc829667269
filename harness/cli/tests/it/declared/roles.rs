//! Roles, leaders, and the names of nodes in lists and in commands.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::{Value, json};

use super::{notes, read, scripted};
use crate::harness::{counted, danso, latest, project, recorded, start, turn};

/// One node without clients and two with clients, which record their arguments and signals.
const ROLES: &str = r#"
    [target]
    kind = "process"
    ports = [7100]
    command = ["sh", "-c", """
        echo "{addr} {peers} {seed} $W $B $F $V" > args; echo {places} > places; cat /etc/resolv.conf > resolv
        for signal in TERM INT; do trap "echo $signal > signal; exit" $signal; done
        echo started; sleep 600 & wait"""]
    env = { B = true, F = 0.5 }
    ready = "log started"
    stop = { grace = "20s" }
    lists.places = { each = "{data},{conf},{seed}", join = " " }
    lists.webs = { each = "{name}", role = "web" }
    role = [
        { name = "db", nodes = 1, ports = [5432], primary = "log started", stop = { signal = "INT" } },
        { name = "web", nodes = 2 },
    ]
"#;

fn lines(path: impl AsRef<Path>) -> Vec<Value> {
    read(path).lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

#[test]
fn the_history_names_the_node_that_got_the_request() {
    let _turn = turn();
    let dir = scripted(ROLES);
    let at = dir.path();
    let sets =
        ["client.role=web", "client.env.REQUESTS=requests", "client.env.PREFIX={name} {db:1.addr}"];
    let args: Vec<_> = sets.iter().flat_map(|set| ["--set", set]).collect();
    danso(at, &[&["run", "t.toml"][..], &args].concat()).exits(0);
    let (history, requests) = (lines(latest(at).join("history.jsonl")), lines(at.join("requests")));
    let homes = |events: &mut dyn Iterator<Item = &Value>| -> BTreeSet<String> {
        events
            .map(|event| format!("{} {}", event["process"], event["node"].as_str().unwrap()))
            .collect()
    };
    let invoked = homes(&mut history.iter().filter(|event| event["type"] == "invoke"));
    assert_eq!(invoked, homes(&mut requests.iter()));
    assert_eq!(invoked, ["0 n2", "1 n3", "2 n2", "3 n3"].map(str::to_owned).into());
    let addresses = requests[0]["addresses"].as_object().unwrap();
    assert_eq!(addresses.keys().collect::<Vec<_>>(), ["n1", "n2", "n3"]);
    let db = addresses["n1"].as_str().unwrap();
    assert!(db.ends_with(":5432"), "{db}");
    let answer = history.iter().find(|e| e["type"] == "ok" && e["process"] == 1).unwrap();
    assert!(answer["value"].as_str().unwrap().starts_with(&format!("n3 {db} ")), "{answer}");
    let said = danso(at, &["plan", "t.toml", "--set", "client.env.DB={db:2.addr}"]);
    said.exits(254).says("there is no `{db:2.addr}`");
}

#[test]
fn final_reads_go_once_to_each_node_of_the_role() {
    let _turn = turn();
    let dir = scripted(ROLES);
    let client = r#"while read -r l; do o=${l#*\"op\":}; printf '{"op":%s,"type":"ok","value":[]}\n' ${o%%[!0-9]*}; done"#;
    std::fs::write(dir.path().join("ids.sh"), client).unwrap();
    let set = ["--set", "client.role=web", "--set", "workload=set", "--set", "params.settle=1"];
    danso(dir.path(), &[&["run", "t.toml"][..], &set].concat()).exits(1);
    let history = lines(latest(dir.path()).join("history.jsonl"));
    let closing = history.iter().skip_while(|event| event["value"] != "closing");
    let reads = closing.filter(|event| event["type"] == "invoke");
    let mut nodes: Vec<_> = reads.map(|event| event["node"].as_str().unwrap()).collect();
    nodes.sort_unstable();
    assert_eq!(nodes, ["n2", "n2", "n3", "n3"]);
}

#[test]
fn roles_have_their_own_settings_and_lists_the_folders_of_their_nodes() {
    let _turn = turn();
    let dir = scripted(ROLES);
    let sets = ["--set", "target.env.W=0", "--set", "target.env.V=1.10"];
    danso(dir.path(), &[&["run", "t.toml"][..], &sets].concat()).exits(0);
    let run = latest(dir.path());
    let of = |node: u16, name: &str| read(run.join(format!("nodes/n{node}/data/{name}")));
    let args = |node| of(node, "args").split_whitespace().map(str::to_owned).collect::<Vec<_>>();
    let (db, web) = (args(1), args(2));
    assert!(db[0].ends_with(":5432") && web[0].ends_with(":7100"), "{db:?} {web:?}");
    assert_eq!(web[1], format!("{},{}", db[0], args(3)[0]));
    assert_eq!(web[3..], ["0", "true", "0.5", "1.10"]);
    let place = |node| {
        let folder = run.join(format!("nodes/n{node}"));
        format!("{0}/data,{0}/conf,{1}", folder.display(), args(node)[2])
    };
    assert_eq!(of(2, "places").trim(), [1, 2, 3].map(place).join(" "));
    assert_eq!((of(1, "signal"), of(2, "signal")), ("INT\n".into(), "TERM\n".into()));
    assert_eq!(notes(&run, "leader")[0]["nodes"], json!(["n1"]));
    assert_eq!(of(1, "resolv"), "nameserver 127.0.0.1\n", "libevent rejects an empty file");
    let slow =
        ["--set", "target.role.1.ready-timeout=1ms", "--set", "target.role.1.ready=log never"];
    let said = danso(dir.path(), &[&["run", "t.toml"][..], &slow].concat());
    said.exits(255).says("web/n2 does not serve after 1ms");
}

#[test]
fn a_paused_leader_does_not_hide_its_successor() {
    let _turn = turn();
    // n1 leads until it is paused, and its probe hangs from then on. So does that of n3, always.
    let dir = scripted(
        r#"
        [target]
        kind = "process"
        command = ["sleep", "600"]
        primary = """run paused() { grep -q node-paused danso-runs/latest/history.jsonl; }
            case {name} in n1) ! paused || sleep 60;; n2) paused;; n3) sleep 60;; esac"""
        [[fault]]
        kind = "pause"
        args = { nodes = "primaries", at = ["100ms"], for = "50s" }
        [[fault]]
        kind = "kill"
        args = { nodes = "primaries", at = ["4s"], for = "20s" }
        "#,
    );
    let mut child = start(dir.path(), &["run", "t.toml", "--time", "60s"]);
    recorded(dir.path(), |h| h.contains("\"kill\"") || h.contains("fault-failed"));
    child.kill().unwrap();
    child.wait().unwrap();
    let nodes = |f| notes(&latest(dir.path()), f).first().map(|note| note["nodes"].clone());
    assert_eq!((nodes("pause"), nodes("kill")), (Some(json!(["n1"])), Some(json!(["n2"]))));
}

#[test]
fn commands_of_faults_have_names_and_keep_their_braces_and_folder() {
    let _turn = turn();
    let dir = scripted(&format!(
        "{ROLES}{}",
        r#"
        [faults.migrate]
        nodes = ["n3"]
        inject = """echo {dir} {name} {addr} {db:1.addr} {node:2.port} {webs} {role|json} > filled
            name=x; echo ${name} '{"a":{id}}' {a,b} {other} | awk '{print}' >> filled"""
        heal = "echo {ip} > healed"
        at = ["0ms"]
        for = "100ms"
        "#
    ));
    let elsewhere = tempfile::tempdir().unwrap();
    let (at, file) = (elsewhere.path(), dir.path().join("t.toml"));
    let file = file.to_str().unwrap();
    danso(at, &["plan", file]).exits(0).says("F0 migrate web/n3");
    let said = danso(at, &["run", file]);
    said.exits(0).says("F0 migrate web/n3");
    assert!(!said.out.contains("1 of 1 faults took effect"), "{}", said.out);
    let run = latest(at);
    let address = |node| {
        let args = read(run.join(format!("nodes/n{node}/data/args")));
        args.split(' ').next().unwrap().to_owned()
    };
    let names = format!("{} n3 {} {} 7100 n2,n3 web", dir.path().display(), address(3), address(1));
    assert_eq!(read(at.join("filled")), names + "\nx {\"a\":3} {a,b} {other}\n");
    assert_eq!(format!("{}:7100", read(at.join("healed")).trim()), address(3));
    assert!(!read(run.join("undo.log")).contains("{ip}"), "it can be healed without the run");
    assert_eq!(notes(&run, "heal")[0]["value"]["checked"], false);
}

#[test]
fn so_do_those_of_other_kinds_of_targets() {
    let _turn = turn();
    let fault = r#"
        [faults.look]
        nodes = ["n2"]
        inject = "echo {name} {node:1.addr} {all} > {dir}/filled"
        heal = "true"
        at = ["0ms"]
        for = "100ms"
    "#;
    let external = r#"target = { kind = "external", addresses = ["127.0.0.1:1", "127.0.0.1:2"] }"#;
    let dir = scripted(&format!("{external}{fault}"));
    danso(dir.path(), &["run", "t.toml"]).exits(0);
    assert_eq!(read(dir.path().join("filled")), "n2 127.0.0.1:1 127.0.0.1:1,127.0.0.1:2\n");
    std::fs::write(dir.path().join("t.toml"), format!("target.kind = 'raft-kv'{fault}")).unwrap();
    counted(dir.path(), 100, &["run", "t.toml", "--time", "500ms", "--rate", "300"]).exits(0);
    let filled = read(dir.path().join("filled"));
    let words: Vec<_> = filled.split([' ', ',']).collect();
    assert_eq!((words.len(), words[0], words[1]), (5, "n2", words[2]), "{filled}");
    assert!(words[1].parse::<std::net::SocketAddr>().is_ok_and(|a| a.port() > 2), "{filled}");
}

#[test]
fn tests_with_the_same_file_name_have_their_own_folders() {
    let _turn = turn();
    let dir = scripted("target = { kind = 'process', nodes = 1, command = ['sleep', '600'] }");
    let at = dir.path();
    for system in ["mongodb", "consul"] {
        std::fs::create_dir(at.join(system)).unwrap();
        std::fs::copy(at.join("ids.sh"), at.join(system).join("ids.sh")).unwrap();
        std::fs::copy(at.join("t.toml"), at.join(system).join("register.toml")).unwrap();
    }
    for (system, folder) in
        [("mongodb", "register"), ("consul", "consul-register"), ("mongodb", "register")]
    {
        let said = danso(at, &["run", &format!("{system}/register.toml")]);
        said.exits(0).says("1 node of sleep");
        assert_eq!(latest(at).parent().unwrap().file_name().unwrap(), folder);
    }
    danso(&project(), &["plan", "docs/examples/kv.toml"]).exits(0).says("3 nodes of kv.py");
    danso(at, &["plan", "t.toml", "--set", "target.command=['sh', '-c', 'a']"])
        .says("1 node of t,");
}

//! Nodes on other machines: see [`lab`](crate::lab). Needs root; skipped with a notice otherwise.

mod daemons;

use std::fs::write;
use std::path::Path;

use danso_testing::skip;
use danso_testing::wait::until;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::docs::{commands, expected};
use crate::faults;
use crate::harness::{DANSO, alone, latest, project, results};
use crate::lab::{Lab, hosts_turn, run, wait_for_fault};

const CUT: &str = "[[fault]]
kind = \"partition\"
args = { nodes = [\"n1\"], at = [\"200ms\"], for = \"35s\" }
";

#[test]
#[ignore = "nightly"]
fn every_command_shown_works_on_hosts() {
    let _turn = hosts_turn();
    let Some(lab) = Lab::new(3) else { return };
    let text = std::fs::read_to_string(project().join("docs/reference/ssh.md")).unwrap();
    let shown = commands(&text);
    assert!(shown.len() > 3);
    for command in shown {
        let said = lab.here(&command);
        println!("{command}: {:?}\n{}", said.code, said.out);
        said.exits(expected(&command));
    }
    let run = latest(lab.path());
    let faults = results(&run)["faults"].as_array().unwrap().clone();
    assert_eq!(faults.len(), 3);
    assert!(faults.iter().all(|fault| fault["bit"] == true), "{faults:?}");
    let kept = std::fs::read_to_string(run.join("nodes/n1/kv.log")).unwrap();
    assert!(kept.contains("GET /health"), "{kept}");
    lab.is_clean();
}

#[test]
#[ignore = "nightly"]
fn faults_show_inside_hosts_and_end_with_the_controller() {
    let _turn = hosts_turn();
    let Some(lab) = Lab::new(3) else { return };
    let pause = CUT.replace("partition", "pause").replace("n1", "n3");
    lab.test("t.toml", &format!("{CUT}{pause}"));
    for signal in [Signal::SIGINT, Signal::SIGKILL] {
        let mut danso = lab.start("t.toml");
        for kind in ["partition", "pause"] {
            wait_for_fault(&lab, &mut danso, kind);
        }
        let reaches = |from, to| {
            let connect = format!(
                "python3 -c 'import socket; socket.create_connection((\"10.0.0.{to}\", 7000), 2)'"
            );
            lab.on(from, &connect).code == Some(0)
        };
        assert!(!reaches(2, 1) && !reaches(1, 3), "{signal}: the links of n1 are cut");
        assert!(reaches(3, 2), "{signal}: the others are not");
        let counters = lab.on(1, "nft list counters").out;
        let counts = counters.split("packets ").skip(1);
        let counts = counts.filter_map(|c| c.split(' ').next()?.parse::<u64>().ok());
        let stopped: u64 = counts.sum();
        assert!(counters.contains("n2_n1_stopped") && stopped > 0, "{counters}");
        let still = |number| {
            let nodes = lab.nodes(number);
            nodes.contains("kv.py") && nodes.lines().all(|node| node.contains(" T "))
        };
        assert!(still(3) && !still(2), "{signal}: {}{}", lab.nodes(3), lab.nodes(2));
        kill(Pid::from_raw(danso.id().cast_signed()), signal).unwrap();
        danso.wait().unwrap();
        lab.is_clean();
        std::fs::remove_dir_all(lab.file("danso-runs")).unwrap();
    }
}

/// Nodes that print readings, each with its own registers; all clients use the first node.
const PROBE: &str = r#"
name = "matrix"
workload = "register"
actions.health.run = "GET http://{addr}/health"
[target]
kind = "ssh"
hosts = ["root@10.0.0.1", "root@10.0.0.2", "root@10.0.0.3"]
ssh = ["-F", "ssh_config"]
ports = [7500, 7501]
upgrade = [{ version = "second", program = "DANSO" }]
command = ["DANSO", "node", "probe", "--id", "{name}", "--listen", "{addr}", "--echo", "{addr:7501}",
           "--peers", "{echoes}", "--data", "{data}", "--fsync", "true", "--tick-ms", "50"]
ready = "GET http://{addr}/health"
[target.hooks]
leave = "true"
join = "true"
equivocate = "true"
behave = """echo '{"equivocated": 1}'"""
[target.lists]
echoes = { each = "{name}={addr:7501}", nodes = "others", join = "," }
[[target.role]]
name = "first"
nodes = 1
[[target.role]]
name = "others"
nodes = 2
[client]
kind = "http"
role = "first"
[client.ops]
read = { send = "GET /kv/{key}", ok = { 200 = "json | at /value" } }
write = { send = "PUT /kv/{key}", body = '{"value": {value|json}}', ok = { 200 = "nil" } }
cas = { send = "POST /kv/{key}/cas", body = '{"old": {old|json}, "new": {new|json}}', ok = { 200 = "nil" }, fail = [409] }
"#;

#[test]
#[ignore = "nightly"]
fn every_fault_of_hosts_shows_inside_a_node() {
    let _turn = hosts_turn();
    let Some(lab) = Lab::new(3) else { return };
    let page = std::fs::read_to_string(project().join("docs/reference/ssh.md")).unwrap();
    let head = PROBE.replace("DANSO", DANSO);
    let tested = faults::on_hosts(lab.path(), &head, |test, seed| {
        lab.here(&format!("danso run {test} --seed {seed}"))
    });
    for kind in tested {
        assert!(
            page.contains(&format!("`{kind}`")),
            "docs/reference/ssh.md does not mention {kind}"
        );
    }
    lab.is_clean();
}

const DEEP: &str = r#"
[[fault]]
kind = "delay"
args = { nodes = ["n1"], by = "50ms", with = "all", at = ["200ms"], for = "35s" }
[[fault]]
kind = "disk-slow"
args = { nodes = ["n1"], by = "5ms", at = ["200ms"], for = "35s" }
[[fault]]
kind = "clock"
args = { nodes = ["n1"], mode = "bump", by = "1h", at = ["200ms"], for = "35s" }
"#;

#[test]
#[ignore = "nightly"]
fn queues_mounts_and_helpers_end_with_the_controller() {
    let _turn = hosts_turn();
    let Some(lab) = Lab::new(3) else { return };
    lab.test("t.toml", DEEP);
    for signal in [Signal::SIGINT, Signal::SIGKILL] {
        let mut danso = lab.start("t.toml");
        for kind in ["delay", "disk-slow", "clock"] {
            wait_for_fault(&lab, &mut danso, kind);
        }
        let traces = lab.traces();
        for trace in ["qdisc htb da50: dev eth0", "danso-", "table netdev", "fuse.danso", "clocks"]
        {
            assert!(traces.contains(trace), "{trace}: {traces}");
        }
        kill(Pid::from_raw(danso.id().cast_signed()), signal).unwrap();
        danso.wait().unwrap();
        lab.is_clean();
        std::fs::remove_dir_all(lab.file("danso-runs")).unwrap();
    }
}

#[test]
#[ignore = "nightly"]
fn queues_have_exactly_the_requested_faults() {
    let _turn = hosts_turn();
    let Some(lab) = Lab::new(3) else { return };
    if lab.netem {
        return skip("a kernel without netem");
    }
    let faults = r#"
        [[fault]]
        kind = "delay"
        args = { nodes = ["n1"], by = "40ms", jitter = "8ms", direction = "out", at = ["500ms"], for = "1s" }
        [[fault]]
        kind = "loss"
        args = { nodes = ["n1"], share = "30%", correlation = "25%", direction = "out", at = ["3500ms"], for = "1s" }
        [expect]
        ok-rate = 0.3
    "#;
    lab.test("t.toml", faults);
    lab.here("danso run t.toml --time 6s").exits(0);
    let log = |number| {
        let name = lab.on(number, "readlink /proc/self/ns/net | tr -dc 0-9").out;
        std::fs::read_to_string(lab.file("bin").join(name)).unwrap_or_default()
    };
    let class =
        |number| format!("parent da50: classid da50:{number} htb rate 32gbit quantum 60000");
    let expected = [
        "qdisc add dev eth0 root handle da50: htb".to_owned(),
        format!("class replace dev eth0 {}", class(1)),
        "qdisc replace dev eth0 parent da50:1 netem limit 20000 delay 40000us 8000us distribution normal rate 32gbit".to_owned(),
        "class del dev eth0 classid da50:1".to_owned(),
        format!("class replace dev eth0 {}", class(2)),
        "qdisc replace dev eth0 parent da50:2 netem limit 20000 loss gemodel 22.5000000% 52.5000000%".to_owned(),
        "qdisc del dev eth0 root".to_owned(),
    ];
    assert_eq!(log(1).lines().collect::<Vec<_>>(), expected);
    assert_eq!(log(2), "", "only the packets of n1 are changed");
    lab.is_clean();
}

/// Registers over lines of text: the first node keeps them, the others forward each line to it.
const LINES: &str = r#"
import asyncio, collections, sys

me, first = sys.argv[1:3]
store, waiting, upstream = {}, collections.deque(), None


class First(asyncio.Protocol):
    def connection_made(self, transport):
        self.transport, self.rest = transport, b""

    def data_received(self, data):
        *lines, self.rest = (self.rest + data).split(b"\n")
        self.transport.write(b"".join(map(self.answer, lines)))

    def answer(self, line):
        op, key, *value = line.split(b" ")
        if op == b"SET":
            store[key] = value[0]
            return b"OK\n"
        return b"VALUE " + store[key] + b"\n" if key in store else b"NONE\n"


class Forward(First):
    def data_received(self, data):
        waiting.append(self.transport)
        upstream.write(data)


class Upstream(First):
    def data_received(self, data):
        *lines, self.rest = (self.rest + data).split(b"\n")
        for line in lines:
            waiting.popleft().write(line + b"\n")

    def connection_lost(self, error):
        sys.exit("the first node is gone")


async def main():
    global upstream
    loop, (host, port) = asyncio.get_running_loop(), me.split(":")
    while me != first and not upstream:
        try:
            upstream, _ = await loop.create_connection(Upstream, *first.split(":"))
        except OSError:
            await asyncio.sleep(0.1)
    server = await loop.create_server(First if me == first else Forward, host, int(port))
    await server.serve_forever()

asyncio.run(main())
"#;

/// The operations that ended during the load, and the controller's processor time for them.
fn cost(run: &Path) -> (u64, f64) {
    let history = std::fs::read_to_string(run.join("history.jsonl")).unwrap();
    let phase = |name| format!("\"f\":\"phase\",\"value\":\"{name}\"");
    let load = history.split(&phase("load")).nth(1).unwrap();
    let load = load.split(&phase("heal")).next().unwrap();
    let ended = load.lines().filter(|line| {
        !line.contains("\"type\":\"invoke\"") && !line.contains("\"process\":\"nemesis\"")
    });
    let results = results(run);
    let spent = results["environment"]["controller CPU during the load"].as_str().unwrap();
    (ended.count() as u64, spent.trim_end_matches(" s").parse().unwrap())
}

#[test]
#[ignore = "nightly"]
fn fifty_hosts_take_little_of_the_controller() {
    let _turn = alone();
    let Some(lab) = Lab::new(50) else { return };
    write(lab.file("lines.py"), LINES).unwrap();
    let hosts: Vec<_> = (1..=50).map(|number| format!("'root@10.0.0.{number}'")).collect();
    let test = |load: &str, client: &str, faults: &str| {
        let text = format!(
            r#"
            workload = "register"
            params = {{ keys = 100, mix = {{ read = 2, write = 1 }} }}
            load = {{ processes = 50, {load} }}
            [target]
            kind = "ssh"
            hosts = [{}]
            ssh = ["-F", "ssh_config"]
            files = {{ "lines.py" = "@lines.py" }}
            command = ["python3", "{{conf}}/lines.py", "{{addr}}", "{{node:1.addr}}"]
            ready = "tcp {{addr}}"
            ready-timeout = "60s"
            [[target.role]]
            name = "first"
            nodes = 1
            [[target.role]]
            name = "others"
            nodes = 49
            [client]
            kind = "tcp-line"
            {client}
            [client.ops]
            read = {{ send = "GET {{key}}", ok = {{ "VALUE " = "int", "NONE" = "nil" }} }}
            write = {{ send = "SET {{key}} {{value}}", ok = {{ "OK" = "nil" }} }}
            [expect]
            ok-rate = 0.2
            {faults}
            "#,
            hosts.join(", ")
        );
        write(lab.file("t.toml"), text).unwrap();
        lab.here("danso run t.toml --seed 1").exits(0);
        latest(lab.path())
    };
    // Nodes that forward requests would take the processors from the controller here.
    let (ended, spent) = cost(&test("time = '10s'", "role = 'first'", ""));
    let each = spent * 1e6 / ended as f64;
    println!("{ended} operations, {:.0} per second of the controller's processor time", 1e6 / each);
    println!("{each:.1} µs for each operation");
    // Only optimised code is that fast.
    assert!(cfg!(debug_assertions) || each < 25.0, "{each} µs");
    let faults = r#"
        [[fault]]
        kind = "partition"
        args = { nodes = "minority", at = ["1s"], for = "2s" }
        [[fault]]
        kind = "pause"
        args = { nodes = ["n2", "n3", "n50"], at = ["5s"], for = "1s" }
    "#;
    let run = test("rate = 300, time = '8s'", "", faults);
    let faults = results(&run)["faults"].as_array().unwrap().clone();
    assert!(faults.len() == 2 && faults.iter().all(|fault| fault["bit"] == true), "{faults:?}");
    lab.is_clean();
}

#[test]
#[ignore = "nightly"]
fn every_packet_fault_changes_links_between_hosts() {
    let _turn = hosts_turn();
    let Some(lab) = Lab::new(3) else { return };
    let faults = r#"
        [[fault]]
        kind = "partition"
        args = { nodes = ["n1"], mode = "reject", with = "clients", at = ["500ms"], for = "1s" }
        [[fault]]
        kind = "partition"
        args = { nodes = ["n1"], mode = "reject", at = ["2500ms"], for = "1s" }
        [[fault]]
        kind = "partition"
        args = { links = [["clients", "n2"]], at = ["4500ms"], for = "1s" }
        [[fault]]
        kind = "loss"
        args = { nodes = ["n1"], share = "30%", with = "all", at = ["6500ms"], for = "1500ms" }
        [[fault]]
        kind = "bandwidth"
        args = { nodes = ["n1"], rate = "16kbit", with = "all", at = ["9s"], for = "2s" }
        [expect]
        ok-rate = 0.3
    "#;
    lab.test("t.toml", faults);
    lab.here("danso run t.toml --time 13s").exits(0);
    let faults = results(&latest(lab.path()))["faults"].as_array().unwrap().clone();
    assert!(faults.len() == 5 && faults.iter().all(|fault| fault["bit"] == true), "{faults:?}");
    lab.is_clean();
}

#[test]
#[ignore = "nightly"]
fn nodes_are_ended_and_held_in_every_way() {
    let _turn = hosts_turn();
    let Some(lab) = Lab::new(3) else { return };
    let faults = r#"
        [[fault]]
        kind = "stop"
        args = { nodes = ["n2"], at = ["500ms"], for = "1s" }
        [[fault]]
        kind = "crash-loop"
        args = { nodes = ["n3"], period = "500ms", at = ["2500ms"], for = "3s" }
        [[fault]]
        kind = "restart-rolling"
        args = { at = ["7s"], for = "3s" }
        [[fault]]
        kind = "pause"
        args = { nodes = ["n3"], at = ["12s"], for = "4s" }
        [[fault]]
        kind = "kill"
        args = { nodes = ["n3"], at = ["12500ms"], for = "1s" }
        [expect]
        ok-rate = 0.3
    "#;
    lab.test("t.toml", faults);
    let said = lab.here("danso run t.toml --time 18s");
    said.exits(0).says("5 of 5 faults took effect");
    for number in 1..=3 {
        assert_eq!(lab.nodes(number), "");
    }
    lab.is_clean();
}

#[test]
#[ignore = "nightly"]
fn what_is_left_by_dead_shells_is_cleaned_by_the_doctor() {
    let _turn = alone();
    let Some(lab) = Lab::new(3) else { return };
    lab.test("t.toml", CUT);
    let mut danso = lab.start("t.toml");
    wait_for_fault(&lab, &mut danso, "partition");
    lab.here("danso doctor --clean").exits(0).says("its run goes on");
    for number in 1..=3 {
        // All processes of danso on the host, except its ssh server; all at once, or the second
        // would notice the end of the first and clean up.
        let listener = lab.servers[usize::from(number) - 1].id();
        run(&format!(
            "p=$(ip netns pids {} | grep -vx {listener}); kill -STOP $p; kill -9 $p",
            lab.host(number)
        ));
    }
    kill(Pid::from_raw(danso.id().cast_signed()), Signal::SIGKILL).unwrap();
    danso.wait().unwrap();
    assert!(lab.traces().contains("table inet danso_"), "{}", lab.traces());
    lab.here("danso doctor --clean").exits(0).says("nothing of it is left on root@10.0.0.1");
    lab.is_clean();
    lab.here("danso doctor --clean").exits(0).says("nothing to clean");
}

#[test]
#[ignore = "nightly"]
fn a_host_cleans_up_when_danso_is_gone() {
    let _turn = hosts_turn();
    let Some(lab) = Lab::new(3) else { return };
    lab.test("t.toml", CUT);
    let mut danso = lab.start("t.toml");
    wait_for_fault(&lab, &mut danso, "partition");
    run(&format!("ip -n {} link set v1 down", lab.middle())).exits(0);
    until("host 1 is clean", || {
        lab.nodes(1).is_empty() && !lab.on(1, "nft list tables").out.contains("danso")
    });
    let history = lab.file("danso-runs/latest/history.jsonl");
    until("the node is lost", || std::fs::read_to_string(&history).unwrap().contains("node-lost"));
    kill(Pid::from_raw(danso.id().cast_signed()), Signal::SIGINT).unwrap();
    assert_eq!(danso.wait().unwrap().code(), Some(2), "unknown, and no finding about the system");
    let results = results(&latest(lab.path()));
    let reason = results["reason"].as_str().unwrap();
    assert!(reason.contains("the connection to the host of n1 was lost"), "{reason}");
}

#[test]
#[ignore = "nightly"]
fn what_hosts_cannot_do_is_said_when_planning() {
    let _turn = hosts_turn();
    let Some(mut lab) = Lab::new(3) else { return };
    let weak = "setpriv --bounding-set=-net_admin --inh-caps=-net_admin";
    let unprivileged = "ForceCommand setpriv --reuid 65534 --regid 65534 --clear-groups sh -s";
    lab.serve(3, 2223, weak, "");
    lab.serve(3, 2224, "", unprivileged);
    let config = std::fs::read_to_string(lab.file("ssh_config")).unwrap();
    let text = std::fs::read_to_string(lab.file("hosts.toml")).unwrap();
    for (port, why) in [(2223, "not permitted"), (2224, "and not root")] {
        let name = format!("{port}.toml");
        let other = format!("Host 10.0.0.3\nPort {port}\nHost *\n{config}");
        write(lab.file(&format!("{port}")), other).unwrap();
        write(lab.file(&name), text.replace("ssh_config", &format!("{port}"))).unwrap();
        let said = lab.here(&format!("danso plan {name}"));
        said.exits(254).says("partition: root@10.0.0.3: ").says(why).says("log in as root");
        lab.here(&format!("danso plan {name} --faults kill,pause")).exits(0);
    }
    if !lab.netem {
        // This ssh server does not know the stand-in for tc.
        lab.serve(3, 2225, "", "SetEnv PATH=/usr/sbin:/usr/bin:/sbin:/bin");
        let other = format!("Host 10.0.0.3\nPort 2225\nHost *\n{config}");
        write(lab.file("2225"), other).unwrap();
        write(lab.file("2225.toml"), text.replace("ssh_config", "2225")).unwrap();
        let said = lab.here("danso plan 2225.toml --faults delay");
        said.exits(254).says("delay: root@10.0.0.3: its kernel has no sch_netem");
        said.says("modprobe sch_netem");
    }
    for (fault, why) in [
        ("hold", "cannot do `hold and release`"),
        ("limit-files", "nodes on this machine"),
        ("bit-flip", "nodes on this machine"),
    ] {
        lab.here(&format!("danso plan hosts.toml --faults {fault}")).exits(254).says(why);
    }
    for kind in ["duplicate", "reorder", "corrupt"] {
        let fault = format!("[[fault]]\nkind = \"{kind}\"\nargs = {{ correlation = \"25%\" }}\n");
        lab.test("bursts.toml", &fault);
        lab.here("danso plan bursts.toml").exits(254).says("leave `correlation` out");
    }
    let said = lab.here("danso plan hosts.toml --faults partition --network switch");
    said.exits(254).says("leave --network out");
    let unprivileged = text.replace("root@10.0.0.2", "root@10.0.0.99");
    write(lab.file("unprivileged.toml"), unprivileged).unwrap();
    lab.here("danso plan unprivileged.toml").exits(254).says("10.0.0.99").says("BatchMode");
    let twice = text.replace("root@10.0.0.2", "root@10.0.0.22");
    run(&format!("ip -n {} addr add 10.0.0.22/24 dev eth0", lab.host(1))).exits(0);
    write(lab.file("twice.toml"), twice).unwrap();
    lab.here("danso plan twice.toml").exits(254).says("are one machine");
    lab.here("danso plan hosts.toml --faults auto").exits(0).says("left out: limit-files");
    lab.is_clean();
}

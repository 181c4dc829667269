//! Real servers that daemonize and overwrite their environment with a process title.

use std::fs::write;

use danso_testing::wait::until;

use crate::harness::has_programs;
use crate::lab::{Lab, hosts_turn, run, wait_for_fault};

const REDIS: &str =
    "redis-server --port {port} --protected-mode no --save '' --daemonize yes --pidfile pid";
const NGINX: &str = "echo 'pid pid; events { } http { access_log off; server { listen 7000; } }' > c; nginx -p . -c c -e log";
const POSTGRES: &str = "chmod 711 ..; chown nobody .; PATH=$(ls -d /usr/lib/postgresql/*/bin | tail -1):$PATH
    setpriv --reuid nobody env -i PATH=$PATH sh -c '[ -d db ] || initdb -N db; rm -f db/postmaster.pid
    pg_ctl -D db -l log -o \"-h {ip} -p {port} -k . -c dynamic_shared_memory_type=mmap\" start'";

/// Writes `t.toml`: clients use the Redis that `redis` starts, and the other hosts run `others`.
fn write_test(lab: &Lab, redis: &str, others: &[&str], faults: &str) {
    let hosts: Vec<_> = (1..=1 + others.len()).map(|it| format!("root@10.0.0.{it}")).collect();
    let role = |(at, script)| {
        format!("{{ name = 'r{at}', nodes = 1, command = ['sh', '-c', {script:?}] }}")
    };
    let roles: Vec<_> = [&redis].into_iter().chain(others).enumerate().map(role).collect();
    let text = format!(
        "workload = 'register'
        params = {{ keys = 20, mix = {{ read = 2, write = 1 }} }}
        load = {{ processes = 3, rate = 60, time = '6s' }}
        fault = [{faults}]
        [target]
        kind = 'ssh'
        hosts = {hosts:?}
        ssh = ['-F', 'ssh_config']
        ready = 'tcp {{addr}}'
        ready-timeout = '1m'
        role = [{}]
        [client]
        kind = 'redis'
        role = 'r0'
        ops.read = {{ send = 'GET {{key}}', ok = 'int' }}
        ops.write = {{ send = 'SET {{key}} {{value}}', ok = 'expect OK | nil' }}",
        roles.join(",")
    );
    write(lab.file("t.toml"), text).unwrap();
}

/// The states of the processes with this name on a host, found without danso's marks.
fn states(lab: &Lab, host: u16, name: &str) -> String {
    let all = format!("for p in $(ip netns pids {}); do cat /proc/$p/stat; done", lab.host(host));
    let (lines, name) = (run(&all).out, format!("({name}) "));
    lines.lines().filter_map(|line| line.split_once(&name)?.1.chars().next()).collect()
}

#[test]
#[ignore = "nightly"]
fn redis_nginx_and_postgres_are_paused_killed_and_removed() {
    let _turn = hosts_turn();
    let Some(lab) = Lab::new(3).filter(|_| has_programs(&["redis-server", "nginx", "psql"])) else {
        return;
    };
    let all = || {
        [(1, "redis-server"), (2, "nginx"), (3, "postgres")]
            .map(|(host, name)| states(&lab, host, name))
    };
    for kind in ["pause", "kill"] {
        let fault =
            format!("{{ kind = '{kind}', args = {{ nodes = 'all', at = '1s', for = '4s' }} }}");
        write_test(&lab, &format!("{REDIS} --appendonly yes"), &[NGINX, POSTGRES], &fault);
        let mut danso = lab.start("t.toml");
        wait_for_fault(&lab, &mut danso, kind);
        for states in all() {
            assert!(
                states.is_empty() == (kind == "kill") && states.chars().all(|it| it == 'T'),
                "{kind}: {:?}",
                all()
            );
        }
        assert_eq!(danso.wait().unwrap().code(), Some(0), "{}", lab.here("cat said").out);
        assert_eq!(all().concat(), "");
        lab.is_clean();
    }
}

#[test]
#[ignore = "nightly"]
fn a_kill_loses_the_writes_of_the_node_and_spares_other_servers() {
    let _turn = hosts_turn();
    let Some(lab) = Lab::new(1).filter(|_| has_programs(&["redis-server"])) else { return };
    lab.on(1, &REDIS.replace("{port}", "7001")).exits(0);
    let answers = || lab.on(1, "redis-cli -p 7001 dbsize").out.trim() == "0";
    until("the other server answers", answers);
    write_test(&lab, REDIS, &[], "{ kind = 'kill', args = { at = '2s', for = '500ms' } }");
    let [own, taken] =
        [7000, 7001].map(|port| lab.here(&format!("danso run t.toml --set target.ports=[{port}]")));
    let (left, is_untouched) = (states(&lab, 1, "redis-server"), answers());
    lab.on(1, "redis-cli -p 7001 shutdown nosave");
    own.exits(1).says("register");
    taken.exits(255).says("10.0.0.1:7001 answers before n1 was started");
    assert!(is_untouched && left.len() == 1, "{left}");
    lab.is_clean();
}

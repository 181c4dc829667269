//! Targets of kind `compose`, with the real Compose. `compose/docker` stands in for the engine, and
//! has images of `ci/machines/images/build`.

use std::path::{Path, PathBuf};

use danso_testing::require;
use tempfile::TempDir;

use crate::harness::{Ran, alone, install, latest, project, results, shell, turn};

/// A test of the service `store` in `compose.yaml`.
const TEST: &str = r#"
workload = "register"
load = { time = "2s", rate = 50 }
faults = "none"
params = { mix = { read = 1, write = 1 } }
[client]
kind = "redis"
role = "store"
ops.read = { send = "GET {key}", ok = "int" }
ops.write = { send = "SET {key} {value}", ok = "expect OK | nil" }
[target]
kind = "compose"
file = "compose.yaml"
"#;

/// The job succeeds only if `store` is ready, and has these names and this variable.
const SERVICES: &str = r#"
name: app
x-redis: &redis
  image: redis:7
  environment: ["TEXT={x} $$HOME ${WORD}${NOT_SET}"]
services:
  store:
    <<: *redis
    command: redis-server --appendonly yes
    ports: ["127.0.0.1:16379:6379"]
    volumes: ["data:/data"]
    healthcheck: { test: redis-cli ping }
    networks: { default: { aliases: [db] } }
  seed:
    <<: *redis
    command: sh -ec 'redis-cli -h db set text "$$TEXT"; redis-cli -h app-store-1 ping'
    depends_on: { store: { condition: service_healthy } }
  worker:
    build: .
    profiles: [workers]
    deploy: { replicas: 2 }
    command: sleep 600
    depends_on: { seed: { condition: service_completed_successfully } }
  debugger:
    image: missing
    profiles: [debug]
    privileged: true
volumes:
  data:
"#;

/// The Compose of `ci/external/install`, or that of `$PATH`.
fn compose() -> Option<PathBuf> {
    let script = ". targets/external/common/folders.sh
        PATH=$(installed compose)/bin:$PATH; command -v docker-compose";
    let found = shell(&project(), script);
    (found.code == Some(0)).then(|| found.out.trim().into())
}

/// A folder whose `bin` has Compose, the engine and its images, which `build` writes there.
fn with_engine(build: &str) -> Option<TempDir> {
    let dir = tempfile::tempdir().unwrap();
    let compose = require!(compose(), "Compose: ci/external/install compose");
    let needs = "unshare -m true; hash redis-server redis-cli setpriv";
    require!(shell(dir.path(), needs).code == Some(0), "root, setpriv, redis-server and redis-cli");
    let bin = dir.path().join("bin");
    std::fs::create_dir(&bin).unwrap();
    std::os::unix::fs::symlink(compose, bin.join("docker-compose")).unwrap();
    for name in ["docker", "podman"] {
        install(&project().join("harness/cli/tests/it/compose/docker"), &bin.join(name));
    }
    shell(&bin, &format!("PATH={}:$PATH; {build}", project().join("ci/machines/images").display()))
        .exits(0);
    Some(dir)
}

fn danso(dir: &Path, arguments: &str) -> Ran {
    let variables = "PATH=$PWD/bin:$PATH XDG_CACHE_HOME=$PWD/cache DOCKER_HOST=unix://$PWD/none";
    shell(dir, &format!("{variables} $DANSO {arguments}"))
}

fn write(dir: &Path, name: &str, text: &str) {
    std::fs::write(dir.join(name), text).unwrap();
}

#[test]
fn a_file_saved_on_windows_runs_unchanged() {
    let _turn = turn();
    let Some(dir) = with_engine("build . redis; ln -s redis.tar app-worker.tar") else { return };
    let dir = dir.path();
    write(dir, "compose.yaml", &format!("\u{feff}{}", SERVICES.replace('\n', "\r\n")));
    write(dir, ".env", "WORD=secret\r\n");
    let more = "profiles = ['workers']\nsetup = 'redis-cli -h localhost -p 16379 get text >said'";
    write(dir, "test.toml", &format!("{TEST}{more}"));
    let ran = danso(dir, "run test.toml --seed 1");
    ran.exits(0).says("3 nodes").says(r#"Compose: The "NOT_SET" variable"#);
    assert_eq!(std::fs::read_to_string(dir.join("said")).unwrap(), "{x} $HOME secret\n");
    let run = latest(dir);
    assert!(run.join("nodes/n1/data/data/appendonlydir").is_dir());
    assert!(!std::fs::read_to_string(run.join("plan.json")).unwrap().contains("secret"));

    danso(dir, "new target app --from compose.yaml").exits(0).says("guess: `seed` runs once");
    danso(dir, "plan app.toml").exits(0);
    shell(dir, "sed -i '/^job/d' app.toml").exits(0);
    danso(dir, "plan app.toml").exits(254).says("service `seed`").says("write job = true");
    // A run folder opens without the Compose file.
    std::fs::remove_file(dir.join("compose.yaml")).unwrap();
    danso(dir, "check danso-runs/latest").exits(0);
}

#[test]
fn what_cannot_run_is_rejected_before_anything_starts() {
    let Some(dir) = with_engine("build . redis") else { return };
    let dir = dir.path();
    write(dir, "test.toml", TEST);
    for (key, reason) in [
        ("network_mode: host", "service `store`: `network_mode` of the Compose file"),
        ("volumes: ['./engine.sock:/engine.sock']", "cannot use sockets"),
        ("secrets: [unknown]", "undefined secret"),
        ("user: '${DANSO_UNSET:?choose a user}'", "choose a user"),
    ] {
        write(dir, "compose.yaml", &format!("services: {{ store: {{ image: redis, {key} }} }}"));
        danso(dir, "run test.toml").exits(254).says(reason);
    }
    write(dir, "compose.yaml", "{ name: app, services: { store: { build: . } } }");
    danso(dir, "run test.toml").exits(254).says("app-store").says("pull or build the image first");
    let save = "import recipes as r; r.save(r.Path('bin/s6.tar'), r.base(), {'Cmd': ['/init']})";
    let recipes = project().join("ci/machines/images");
    shell(dir, &format!("PYTHONPATH={} python3 -Bc \"{save}\"", recipes.display())).exits(0);
    let s6 = "--set target.services.store.image=s6 --set target.services.store.job=false";
    danso(dir, &format!("run test.toml {s6}")).exits(254).says("image s6").says("need pid 1");
    assert!(!dir.join("danso-runs").exists());

    let json = "./bin/docker-compose --file compose.yaml config --format json >compose.json";
    shell(dir, &format!("{json}; mv bin/redis.tar bin/app-store.tar; rm bin/docker-compose"))
        .exits(0);
    write(dir, "bin/docker-compose", "#!/bin/sh\necho 1.29.2");
    shell(dir, "chmod +x bin/docker-compose").exits(0);
    danso(dir, "plan test.toml").exits(254).says("Compose 2 or later");
    danso(dir, "plan test.toml --set target.file=compose.json").exits(0);
}

#[test]
fn new_marks_its_guesses_and_reports_all_problems() {
    let Some(dir) = with_engine("build . redis") else { return };
    let dir = dir.path();
    let services = "services:
      cache: { image: redis, expose: [7000], cap_add: [CHOWN], volumes: ['./data:/data'] }
      db: { image: redis, command: start }
      web: { image: redis, ports: ['8080'], volumes: ['./app.db:/app.db'] }";
    write(dir, "compose.YAML", services);
    write(dir, "app.db", "");
    write(dir, "compose.override.yaml", "services: { web: { scale: 3 } }");
    danso(dir, "new target app --from compose.YAML").exits(0).says("guess: `db` keeps running");
    let planned = danso(dir, "plan app.toml");
    planned.exits(0).says("5 nodes").says("client.role = \"web\"").says("app.db is shared");

    let more = "services: { web: { privileged: true, pid: host }, db: { image: absent } }";
    write(dir, "compose.override.yaml", more);
    for (command, code) in [("new target bad --from compose.YAML", 0), ("plan bad.toml", 254)] {
        danso(dir, command).exits(code).says("`privileged`").says("`pid`").says("absent");
    }
    write(dir, "bad.toml", "[target]");
    danso(dir, "plan bad.toml").exits(254).says("one of process, compose");
}

/// Services that share a folder, a file, a volume with files of the image, and a missing folder.
/// The variables are what they do there.
const SHARING: &str = r#"
x-all: &all
  image: redis
  volumes: ["./files:/files", "./app.db:/app.db", "tools:/usr/local/bin", "./absent:/spool"]
services:
  prepare: { <<: *all, command: "sh -ec '${JOB:-ls /spool}'" }
  store:
    <<: *all
    command: sh -ec '${NODE:-true}; exec redis-server --protected-mode no'
    ports: ["6379"]
    scale: ${REPLICAS:-1}
    depends_on: { prepare: { condition: service_completed_successfully } }
  reader: { <<: *all }
volumes:
  tools:
"#;

#[test]
fn a_write_to_a_shared_mount_makes_the_run_unknown() {
    let _turn = turn();
    let Some(dir) = with_engine("build . redis") else { return };
    let dir = dir.path();
    shell(dir, "mkdir files; echo 1 >files/old; echo 1 >app.db").exits(0);
    write(dir, "compose.yaml", SHARING);
    write(dir, "test.toml", TEST);
    // Two separate servers are not linearizable.
    let writes = "REPLICAS=2
        JOB=echo >/files/new; echo >/spool/key
        NODE=rm /files/old; echo 2 >/app.db; echo >/usr/local/bin/new";
    write(dir, ".env", writes);
    danso(dir, "run test.toml --seed 1")
        .exits(2)
        .says("`prepare` wrote /files/new in the shared mount /files")
        .says("`prepare` wrote /spool/key")
        .says("`store` wrote /files/old")
        .says("`store` wrote to the shared mount /app.db")
        .says("`store` wrote /usr/local/bin/new");
    danso(dir, "check danso-runs/latest").exits(2);

    write(dir, ".env", "NODE=echo 2 >/app.db; echo 1 >/files/server.pid");
    write(dir, "test.toml", &format!("{TEST}services.store.mounts = {{ '/app.db' = 'app.db' }}"));
    danso(dir, "run test.toml --seed 1").exits(0);
}

/// A copy of `docs/examples/compose`, with its images.
fn shop() -> Option<TempDir> {
    let needs = "/usr/bin/python3 -c 'import psycopg2, redis'; ls /usr/lib/postgresql/*/bin/initdb";
    let is_installed = shell(&project(), needs).code == Some(0);
    require!(is_installed, "PostgreSQL and its client: ci/external/install postgres compose");
    let example = project().join("docs/examples/compose");
    let images = "build . postgres redis shop; mv shop.tar shop-app.tar";
    with_engine(&format!("{images}; cp {}/* ..", example.display()))
}

#[test]
#[ignore = "nightly"]
fn the_shop_is_valid() {
    let _turn = alone();
    let Some(dir) = shop() else { return };
    for seed in 1..=5 {
        danso(dir.path(), &format!("run shop.toml --seed {seed}")).exits(0);
    }
}

#[test]
#[ignore = "nightly"]
fn a_hunt_finds_the_race_in_the_shop() {
    let _turn = alone();
    let Some(dir) = shop() else { return };
    let hunt = "hunt shop.toml --set target.services.web.env.BUG=race --set schedule.spare=db --until-found";
    let found = danso(dir.path(), &format!("{hunt} --seed 1 --budget 20m --shrink 0s"));
    // The name depends on whether a read has shown the item before it was overwritten.
    let out = &found.exits(1).says("'s read of k").out;
    let names = ["divergent-offset", "lost-write", "non-linearizable", "stale-read"];
    assert!(names.iter().any(|name| out.contains(name)), "{out}");
}

#[test]
#[ignore = "nightly"]
fn a_power_failure_loses_only_asynchronous_commits() {
    let _turn = alone();
    let Some(dir) = shop() else { return };
    let dir = dir.path();
    danso(dir, "run async-commit.toml --seed 1").exits(1);
    let checkers = results(&latest(dir))["checkers"].clone();
    let mut invalid = checkers.as_array().unwrap().iter().filter(|it| it["verdict"] == "invalid");
    assert_eq!(invalid.next().unwrap()["name"], "linearizable");
    assert_eq!(invalid.next(), None);
    shell(dir, "sed -i s/synchronous_commit=off/synchronous_commit=on/ async-commit.toml").exits(0);
    danso(dir, "run async-commit.toml --seed 1").exits(0).says("3 of 3 faults took effect");
}

#[test]
fn a_service_is_compared_with_its_serial_orders() {
    let Some(dir) = with_engine("build . redis; ln -s redis.tar app-worker.tar") else { return };
    write(dir.path(), "compose.yaml", "services: { store: { image: 'redis:7', expose: [6379] } }");
    write(dir.path(), "base.toml", TEST);
    let test = "extends = 'base.toml'\nload.timeout = '20s'\n\
        workload = { model = 'serial', ops = { add = { value = 5 }, look = { reads = true } } }\n\
        client.ops = { add = { send = 'INCRBY {key} {value}', ok = 'int' }, look = { send = 'GET {key}', ok = 'int' } }";
    write(dir.path(), "t.toml", test);
    let _turn = turn();
    danso(dir.path(), "run t.toml").exits(0).says("2 pairs ended as in some serial order");
}

//! Objects that the server creates: `creates` in `[workload.ops]`.

use crate::harness::{danso, shell, turn};

const PROJECTS: &str = include_str!("projects.toml");

fn folder(test: &str) -> tempfile::TempDir {
    let dir = super::folder(test);
    std::fs::write(dir.path().join("projects.py"), include_str!("projects.py")).unwrap();
    dir
}

#[test]
fn a_lost_object_is_found_and_the_correct_service_is_valid() {
    let (dir, _turn) = (folder(PROJECTS), turn());
    let danso = |line: &str| shell(dir.path(), &format!("$DANSO {line}"));
    danso("run t.toml --check-live").exits(0).says("the ids that project returned are distinct");
    danso("check danso-runs/latest").exits(2).says("--trust");
    danso("check danso-runs/latest --model counter --certificate proof").exits(0);
    danso("verify proof danso-runs/latest").exits(0);
    danso("run t.toml --set target.env.BUG=lose").exits(1);
    danso("check danso-runs/latest --trust").exits(1);
    danso("shrink danso-runs/latest").exits(1);
    danso("check shrunk.jsonl --model projects.py").exits(1);
}

#[test]
#[ignore = "nightly"]
fn missing_and_repeated_ids_and_unread_objects_are_never_valid() {
    let (dir, _turn) = (folder(&PROJECTS.replace(", 404 = \"nil\"", "")), turn());
    let run = |set: &str| danso(dir.path(), &["run", "t.toml", "--set", set]);
    run("workload.model=counter").exits(0);
    run("workload.ops.project.creates=pk").exits(2).says("no project returned an id: #");
    run("target.env.BUG=lose").exits(2).says("no closing operation on it succeeded");
    run("target.env.BUG=reuse").exits(1).says("project returned the id 70 twice");
    danso(dir.path(), &["shrink", "danso-runs/latest"]).exits(1).says("70 twice");
}

#[test]
fn an_external_system_gets_its_ids_without_a_prefix() {
    let target = PROJECTS.find("[target]").unwrap()..PROJECTS.find("[client]").unwrap();
    let external = "[target]\nkind = 'external'\naddresses = ['127.0.0.1:1']\n";
    let dir = folder(&PROJECTS.replace(&PROJECTS[target], external));
    danso(dir.path(), &["plan", "t.toml", "--json"]).exits(0).says("\"prefix\": false");
    let given = danso(dir.path(), &["plan", "t.toml", "--set", "client.prefix=true"]);
    given.exits(254).says("remove prefix");
}

#[test]
fn mistakes_name_the_line_and_the_fix() {
    for (right, wrong, line, fix) in [
        ("\"id\"", "1", 9, "expected true, or the field"),
        ("\"id\"", "'/id'", 9, "\"data.id\""),
        ("\"id\"", "true, weight = 2", 9, "remove weight"),
        ("\"id\"", "true, value = { from = 'add' }", 9, "remove `again` and `from`"),
        ("keys        = 2", "keys = ['a']", 9, "set keys = 2"),
        ("reads = true", "creates = true", 11, "project also has `creates`"),
        ("POST /\"", "POST /{key}\"", 23, "remove {key}"),
    ] {
        let dir = folder(&PROJECTS.replace(right, wrong));
        danso(dir.path(), &["plan", "t.toml"])
            .exits(254)
            .says(&format!("t.toml:{line}:"))
            .says(fix);
    }
}

//! Models and clients in Go, TypeScript and Java, clients that choose their operations, and clients of bundled targets.

mod choices;
mod contract;
mod oracle;
mod values;

use std::path::Path;

use tempfile::TempDir;

use crate::harness::{
    Ran, conclusive, danso, finds_bug, has_programs, installed, project, shell, turn,
};

/// A folder with the project of `danso new app seats`, unless its tools are missing.
pub(crate) fn new_app(language: &str) -> Option<TempDir> {
    let dir = tempfile::tempdir().unwrap();
    has_programs(&["go", "node", "npm", "javac", "mvn"]).then_some(())?;
    danso(dir.path(), &["new", "app", "seats", "--lang", language]).exits(0);
    if language == "typescript" {
        let Some(modules) = installed("typescript", "node_modules") else {
            danso_testing::skip("TypeScript: ci/external/install linters");
            return None;
        };
        std::os::unix::fs::symlink(modules, dir.path().join("node_modules")).unwrap();
    }
    if language == "java" && java_libraries().is_none() {
        danso_testing::skip("Jackson and JUnit: ci/external/install linters");
        return None;
    }
    Some(dir)
}

fn java_libraries() -> Option<String> {
    installed("java", "lib")
}

/// Compiles a project and writes its class path, without the time that Maven takes.
pub(crate) fn build_java(dir: &Path) {
    let libraries = java_libraries().unwrap();
    let script = format!(
        "javac -d target -cp '{libraries}/*' $(find src -name '*.java') &&
         echo \"-cp $PWD/target$(printf ':%s' '{libraries}'/jackson-*.jar)\" >target/danso.args"
    );
    shell(dir, &script).exits(0);
}

fn fixture(name: &str) -> String {
    format!("{}/harness/cli/tests/it/languages/{name}", project().display())
}

#[track_caller]
fn edit(dir: &Path, file: &str, old: &str, new: &str) {
    let text = std::fs::read_to_string(dir.join(file)).unwrap();
    assert!(text.contains(old), "{file} lacks {old}");
    std::fs::write(dir.join(file), text.replacen(old, new, 1)).unwrap();
}

fn run(dir: &Path, args: &str) -> Ran {
    shell(dir, &format!("$DANSO run {args}"))
}

/// Its own command passes, also with a client that chooses, and explains the bug.
fn project_works(language: &str, test: &str, add_choice: impl Fn(&Path)) {
    let _turn = turn();
    let Some(dir) = new_app(language) else { return };
    let dir = dir.path();
    edit(dir, "seats.toml", "\"10s\"", "\"5s\"");
    // Only the client can cancel now.
    edit(
        dir,
        "seats.toml",
        "cancel = { weight = 3, value = { int = [1, 3] } }",
        "cancel = { weight = 0 }",
    );
    add_choice(dir);
    // On a busy machine, a short fault may meet no request.
    danso_testing::retry(3, |_| match shell(dir, test) {
        ran if ran.describe().contains("verdict     unknown") => Err(ran.describe()),
        ran => Ok(ran),
    })
    .exits(0);
    shell(dir, "grep -q cancelled danso-runs/latest/history.jsonl").exits(0);
    edit(dir, "seats.toml", "BUG = \"none\"", "BUG = \"race\"");
    shell(dir, test).exits(1).says("verdict     invalid").says("held");
    danso(dir, &["new", "app", "more", "--lang", language]).exits(0).says("next: cd more; ");
}

#[test]
fn go_test_runs_a_new_application() {
    project_works("go", "go test", |dir| {
        edit(dir, "client.go", "\"fmt\"", "\"fmt\"\n\"math/rand/v2\"");
        let look = "func (c *Client) Look";
        edit(dir, "client.go", look, &(shown("go", "NextOperation") + look));
    });
}

#[test]
fn npm_test_runs_a_new_application() {
    project_works("typescript", "npm test", |dir| {
        edit(dir, "client.ts", "  look(", &(shown("ts", "nextOperation") + "\n  look("));
    });
}

#[test]
fn mvn_test_runs_a_new_application() {
    let repository = installed("java", "repository").unwrap_or_default();
    let test = format!("mvn --batch-mode --offline '-Dmaven.repo.local={repository}' test");
    project_works("java", &test, |dir| {
        let (client, look) = ("src/test/java/seats/Client.java", "    int look(");
        edit(dir, client, look, &(shown("java", "nextOperation") + look));
    });
}

/// The first block of the guide in this language that contains a word.
fn shown(language: &str, word: &str) -> String {
    let page = std::fs::read_to_string(project().join("docs/guides/languages.md")).unwrap();
    let mut blocks =
        page.split("```").filter_map(|it| it.strip_prefix(language)?.strip_prefix('\n'));
    blocks.find(|it| it.contains(word)).unwrap().to_owned()
}

#[test]
fn the_guide_shows_parts_of_the_projects() {
    for (language, word, file) in [
        ("go", "(s Seat) Hold", "go/model.go"),
        ("go", "(c *Client) Hold", "go/client.go"),
        ("ts", "serveModel", "typescript/model.ts"),
        ("java", "List<Seat> hold", "java/src/test/java/seats/Seat.java"),
    ] {
        let text = std::fs::read_to_string(project().join("harness").join(file)).unwrap();
        assert!(text.contains(&shown(language, word)), "{file}");
    }
}

#[test]
fn a_bundled_target_takes_a_client_and_keeps_its_bugs() {
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    std::fs::copy(project().join("docs/examples/raft-requests.toml"), dir.join("t.toml")).unwrap();
    conclusive(|| run(dir, "t.toml")).exits(0);
    finds_bug(5, |seed| run(dir, &format!("t.toml --bug stale-read --seed {seed}")));
    danso(dir, &["check", "danso-runs/latest"]).exits(1);
    run(dir, "t.toml --set client.role=db").exits(254).says("role");
    run(dir, "raft-kv --workload unique-ids").exits(254).says("add a [client]");
}

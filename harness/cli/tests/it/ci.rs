//! The files published for pipelines work: templates, their shell lines, and the table of which
//! faults can be injected where.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use danso_testing::{require, skip};
use yaml_rust2::{Yaml, YamlLoader};

use crate::harness::{Ran, danso, project, shell, turn};
use crate::package::{INSTALLERS, forwarding_packages, has_installers};
use crate::privileges::{confined, unprivileged};

fn template(name: &str) -> String {
    std::fs::read_to_string(project().join("harness/cli/templates").join(name)).unwrap()
}

fn yaml(name: &str) -> Yaml {
    let mut documents = YamlLoader::load_from_str(&template(name)).unwrap();
    assert_eq!(documents.len(), 1, "{name}");
    documents.remove(0)
}

/// A user's repository with the files of `danso new app`, and a machine without danso on which its
/// jobs run.
struct Runner {
    dir: tempfile::TempDir,
    packages: PathBuf,
    /// `DANSO_SHA256`.
    checksum: String,
}

/// What a job finds. As on GitHub, `sudo` replaces `PATH` and drops other variables unless asked to
/// keep them, and an earlier step has put a program that the application needs into `PATH`.
/// `chmod` changes nothing above the folder of the test.
const MACHINE: &str = r#"
export RUNNER_TEMP=$PWD/../tmp TMPDIR=$PWD/../tmp GITHUB_PATH=$PWD/../path
while read -r folder; do PATH=$folder:$PATH; done < "$GITHUB_PATH"
sudo() {
    local reset=-i
    if [ "$1" = --preserve-env ]; then reset=; shift; fi
    env $reset PATH=/usr/bin:/bin "$@"
}
chmod() { if [[ $2 == "$(realpath ..)"* || $2 == "$TMPDIR"* ]]; then command chmod "$@"; fi; }
cargo() { echo 'nothing is to be built' >&2; return 1; }
"#;

impl Runner {
    /// With `short`, the test has no faults, and so is valid on a machine of any speed.
    fn new(short: bool) -> Runner {
        let dir = tempfile::tempdir().unwrap();
        let packages = forwarding_packages(dir.path());
        let setup = r#"mkdir repository tmp tools
            ln -s "$(python3 -c 'import sys; print(sys.executable)')" tools/python-of-the-job
            echo "$PWD/tools" > path
            cd repository
            $DANSO new app shop
            sed -i 's/"python3"/"python-of-the-job"/' shop.toml"#;
        shell(dir.path(), setup).exits(0);
        if short {
            let shorten =
                r#"sed -i '/^faults/d; s/"10s"/"2s"/; s/timeout = "2s"/timeout = "20s"/'"#;
            shell(dir.path(), &format!("{shorten} repository/shop.toml")).exits(0);
        }
        Runner { dir, packages, checksum: String::new() }
    }

    fn repository(&self) -> PathBuf {
        self.dir.path().join("repository")
    }

    /// The path of the package with this extension.
    fn package(&self, extension: &str) -> String {
        let pattern = format!("{}/*.{extension}", self.packages.display());
        glob::glob(&pattern).unwrap().next().unwrap().unwrap().display().to_string()
    }

    /// Runs lines with the variables of a template, and the one that the user sets.
    fn run(&self, variables: &Yaml, package: &str, lines: &str) -> Ran {
        let mut script = String::new();
        for (name, value) in variables.as_hash().unwrap() {
            let value = value.as_str().unwrap();
            script += &format!("export {}='{value}'\n", name.as_str().unwrap());
        }
        script += &format!("export DANSO_SHA256='{}'\n", self.checksum);
        script += &format!("export DANSO_PACKAGE='{package}' BUDGET=12s\n{MACHINE}{lines}");
        shell(&self.repository(), &script)
    }

    /// Runs the steps of the GitHub workflow for a change.
    fn github(&self, package: &str) -> Ran {
        self.github_job("danso", package, None)
    }

    /// Runs the steps of a job until one fails, and returns the last. At night it has a shard.
    fn github_job(&self, job: &str, package: &str, shard: Option<&str>) -> Ran {
        let workflow = yaml("github-actions.yml");
        let mut last: Option<Ran> = None;
        for step in workflow["jobs"][job]["steps"].as_vec().unwrap() {
            let Some(lines) = step["run"].as_str() else { continue };
            let run = || {
                self.run(
                    &workflow["env"],
                    package,
                    &format!("SHARD={}\n{lines}", shard.unwrap_or("1/1")),
                )
            };
            match step["if"].as_str() {
                Some("always()") => _ = run().exits(0),
                Some(when) if when != format!("env.HUNTS == '{}'", shard.is_some()) => {}
                _ if last.as_ref().is_some_and(|ran| ran.code != Some(0)) => {}
                _ => last = Some(run()),
            }
        }
        last.unwrap()
    }

    /// Runs the `before_script` of the GitLab pipeline, and then these lines.
    fn gitlab(&self, package: &str, script: &str) -> Ran {
        let pipeline = yaml("gitlab-ci.yml");
        let before = lines(&pipeline[".danso"]["before_script"]);
        self.run(&pipeline["variables"], package, &format!("set -o pipefail\n{before}{script}"))
    }
}

fn lines(list: &Yaml) -> String {
    list.as_vec().unwrap().iter().map(|line| format!("{}\n", line.as_str().unwrap())).collect()
}

/// Fails unless the artifacts exist.
fn kept(dir: &Path, paths: &[&str]) {
    for pattern in paths {
        let whole = dir.join(pattern).display().to_string();
        assert!(glob::glob(&whole).unwrap().next().is_some(), "{pattern} matches nothing");
    }
}

#[test]
fn the_github_workflow_works_as_it_is() {
    require!(has_installers(), "{INSTALLERS}");
    let workflow = yaml("github-actions.yml");
    let job = &workflow["jobs"]["danso"];
    assert!(job["runs-on"].as_str().unwrap().starts_with("ubuntu-"));
    assert!(job["timeout-minutes"].as_i64().is_some());
    assert_eq!(workflow["permissions"]["contents"].as_str(), Some("read"));
    let steps = job["steps"].as_vec().unwrap();
    for step in steps {
        let (uses, run) = (step["uses"].as_str(), step["run"].as_str());
        assert!(uses.is_some() != run.is_some(), "{step:?}");
        assert!(uses.is_none_or(|uses| uses.starts_with("actions/") && uses.contains("@v")));
    }
    let _turn = turn();
    let mut runner = Runner::new(true);
    runner.github("").exits(1).says("DANSO_GIT: fill in this variable");
    runner.github("danso.tar.gz").exits(1).says("a .whl or .deb");
    let url = format!("file://{}?signature=1", runner.package("whl"));
    for (checksum, error) in [(String::new(), "DANSO_SHA256: fill in"), ("0".repeat(64), ".whl: ")]
    {
        runner.checksum = checksum;
        runner.github(&url).exits(1).says(error);
        runner.gitlab(&url, "").exits(1).says(error);
    }
    runner.checksum = shell(&runner.packages, "sha256sum *.whl").out[..64].to_owned();
    shell(runner.dir.path(), "chmod 750 .").exits(0);
    runner.github(&url).exits(0).says("shop");
    shell(runner.dir.path(), "stat -c %a .").says("751");
    runner.checksum.clear();
    let upload = steps.last().unwrap();
    assert_eq!(upload["if"].as_str(), Some("always()"), "what failed is kept, too");
    let paths: Vec<&str> = upload["with"]["path"].as_str().unwrap().lines().collect();
    let (excluded, paths): (Vec<&str>, Vec<&str>) =
        paths.iter().partition(|it| it.starts_with('!'));
    kept(&runner.repository(), &paths);
    // A pattern also excludes everything below what it matches.
    let options = glob::MatchOptions { require_literal_separator: true, ..Default::default() };
    let is_excluded = |file: &&str| {
        let mut patterns = excluded.iter().map(|it| glob::Pattern::new(&it[1..]).unwrap());
        patterns
            .any(|it| Path::new(file).ancestors().any(|path| it.matches_path_with(path, options)))
    };
    let find = "touch $(find danso-suites -name data -printf '%p/12:00 '); find -L danso-suites";
    let found = shell(&runner.repository(), find);
    let files: Vec<_> = found.exits(0).out.lines().filter(|file| !is_excluded(file)).collect();
    let count = |text: &str| files.iter().filter(|file| file.contains(text)).count();
    assert_eq!([":", "report.html", "n1/stderr.log"].map(count), [0, 1, 1], "{files:?}");

    // A repository without tests must not pass.
    std::fs::remove_file(runner.repository().join("shop.toml")).unwrap();
    let deb = runner.package("deb");
    runner.github(&deb).exits(254).says("no .toml file has a [target] table");
    runner
        .gitlab(&deb, &lines(&yaml("gitlab-ci.yml")["danso"]["script"]))
        .exits(254)
        .says("no .toml file has a [target] table");
}

#[test]
fn a_revision_is_built_once() {
    let runner = Runner::new(true);
    let (github, gitlab) = (yaml("github-actions.yml"), yaml("gitlab-ci.yml"));
    let mut steps = github["jobs"]["danso"]["steps"].as_vec().unwrap().iter();
    let step = steps.find(|step| step["name"].as_str() == Some("Install danso")).unwrap();
    let cargo = r#"cargo() { echo "cargo $* in $PWD."; mkdir -p "${@: -2:1}/bin"; ln -s "$DANSO" "${@: -2:1}/bin"; }"#;
    let hash = "0123456789".repeat(4);
    for (variables, install) in [
        (&github["env"], step["run"].as_str().unwrap()),
        (&gitlab["variables"], gitlab[".danso"]["before_script"][0].as_str().unwrap()),
    ] {
        let run = |before: &str, revision: &str| {
            let lines =
                format!("DANSO_GIT=file:///danso DANSO_REVISION={revision}\n{before}\n{install}");
            runner.run(variables, "", &lines)
        };
        run(cargo, "main").exits(1).says("full hash");
        let built = run(cargo, &hash);
        built.exits(0).says(&format!("--git file:///danso --rev {hash} --root /"));
        // No rust-toolchain.toml of the repository applies there.
        built.says("danso in /.");
        // The machine's own `cargo` fails.
        run("", &hash).exits(0);
    }
    let install = gitlab[".danso"]["before_script"][0].as_str().unwrap();
    let source = format!("DANSO_GIT=file:///danso DANSO_REVISION={hash}");
    let in_other_image = format!("{source} CI_JOB_IMAGE=example/app:1\n{install}");
    runner.run(&gitlab["variables"], "", &in_other_image).exits(1).says("nothing is to be built");
}

#[test]
fn the_github_workflow_needs_nothing_that_a_fork_lacks() {
    let workflow = template("github-actions.yml");
    assert!(!workflow.contains("vars.") && !workflow.contains("secrets."));
}

#[test]
fn the_corpus_of_a_single_shard_is_kept() {
    let workflow = yaml("github-actions.yml");
    let mut steps = workflow["jobs"]["report"]["steps"].as_vec().unwrap().iter();
    let step = steps.find(|step| step["name"].as_str() == Some("Merge the corpora")).unwrap();
    let dir = tempfile::tempdir().unwrap();
    shell(dir.path(), "mkdir -p danso-shards/danso-corpus/shop").exits(0);
    shell(dir.path(), step["run"].as_str().unwrap()).exits(0);
    kept(dir.path(), &["danso-corpus/shop"]);
}

#[test]
fn the_cache_key_of_a_shard_does_not_match_another_shard() {
    const SHARD: &str = "${{ matrix.shard }}";
    let workflow = yaml("github-actions.yml");
    let steps = workflow["jobs"]["danso"]["steps"].as_vec().unwrap().iter();
    let keys = steps.filter_map(|step| step["with"]["key"].as_str());
    let keys = Vec::from_iter(keys.filter(|key| key.contains(SHARD)));
    let [restored, saved] = keys[..] else { panic!("{keys:?}") };
    assert_eq!(restored, saved);
    assert!(!saved.replace(SHARD, "10").starts_with(&restored.replace(SHARD, "1")));
}

#[test]
fn the_gitlab_pipeline_adds_no_pipeline_to_merge_requests() {
    let pipeline = yaml("gitlab-ci.yml");
    assert!(pipeline["workflow"].is_badvalue() && pipeline["danso"]["rules"].is_badvalue());
    let jobs = pipeline.as_hash().unwrap().values();
    let rules = Vec::from_iter(jobs.filter_map(|job| job["rules"].as_vec()).flatten());
    let conditions = Vec::from_iter(rules.iter().map(|rule| rule["if"].as_str().unwrap()));
    assert_eq!(conditions, [r#"$CI_PIPELINE_SOURCE == "schedule""#; 2]);
}

/// Two shards hunt on machines of their own. Each leaves its artifact in `folder` of a third one.
fn night(hunt: impl Fn(&Runner, u32) -> Ran, folder: &str) -> Runner {
    let merger = Runner::new(false);
    for shard in 1..=2 {
        let runner = Runner::new(false);
        shell(
            &runner.repository(),
            r#"printf 'extends = "shop.toml"\nexpect.finding = "stale-read"\n' > fixed.toml"#,
        )
        .exits(0);
        shell(
            &runner.repository(),
            r#"printf '[[check]]\nname = "broken"\nrun = "false"\n' >> shop.toml"#,
        )
        .exits(0);
        hunt(&runner, shard).exits(1).says("1 failed");
        // The cache gives a repeated shard these files.
        hunt(&runner, shard).exits(1).says("its results stay");
        let to = merger.repository().join(folder.replace("SHARD", &shard.to_string()));
        shell(
            &runner.repository(),
            &format!("mkdir -p {0}; cp -a danso-corpus danso-suites {0}", to.display()),
        )
        .exits(0);
    }
    merger
}

/// Fails unless the night has left one finding with its test, and the corpus of both shards.
fn assert_merged(runner: &Runner, report: &Ran) {
    report.exits(1).says("new: check-violated: broken");
    assert!(!report.out.contains("the shards of"), "{}", report.out);
    kept(&runner.repository(), &["danso-report/index.html", "danso-report/junit.xml"]);
    assert_eq!(shell(&runner.repository(), "ls danso-corpus/shop/hunt-*").out.lines().count(), 2);
    shell(&runner.repository(), "cp -R danso-report/tests/. .; $DANSO suite . --list")
        .exits(0)
        .says("shop-check-violated");
}

#[test]
fn the_github_workflow_hunts_in_shards() {
    require!(has_installers(), "{INSTALLERS}");
    let _turn = turn();
    let runner = night(
        |it, shard| it.github_job("danso", &it.package("deb"), Some(&format!("{shard}/2"))),
        "danso-shards/danso-SHARD",
    );
    assert_merged(&runner, &runner.github_job("report", &runner.package("deb"), None));
}

#[test]
#[ignore = "nightly"]
fn the_github_workflow_passes_at_night_and_fails_on_a_bug() {
    require!(has_installers(), "{INSTALLERS}");
    let _turn = turn();
    let runner = Runner::new(false);
    let deb = runner.package("deb");
    runner.github_job("danso", &deb, Some("1/1")).exits(0);
    shell(&runner.repository(), r#"sed -i 's/BUG = "none"/BUG = "race"/' shop.toml"#).exits(0);
    runner.github(&deb).exits(1);
}

/// The steps of the release that need neither GitHub nor a release build work on real packages.
#[test]
fn the_release_workflow_checks_and_collects_packages() {
    let text = std::fs::read_to_string(project().join(".github/workflows/release.yml")).unwrap();
    let workflow = YamlLoader::load_from_str(&text).unwrap().remove(0);
    let lines = |job: &str, name: &str| {
        let steps = workflow["jobs"][job]["steps"].as_vec().unwrap();
        let step = steps.iter().find(|step| step["name"].as_str() == Some(name)).unwrap();
        step["run"].as_str().unwrap().to_owned()
    };
    let version = lines("package", "The tag is the version");
    let tagged = |tag: &str| shell(&project(), &format!("GITHUB_REF_NAME={tag}\n{version}"));
    tagged(concat!("v", env!("CARGO_PKG_VERSION"))).exits(0);
    tagged("v0.0.0").exits(1);
    for script in ["targets/external/common/apt-install", "ci/package"] {
        assert!(lines("package", "Build the packages").contains(script));
        assert!(project().join(script).is_file());
    }
    require!(has_installers(), "{INSTALLERS}");
    // Any file linked to glibc can be packaged.
    let dir = tempfile::tempdir().unwrap();
    let package = project().join("ci/package");
    let packed = "packages/packages-ubuntu-24.04";
    shell(dir.path(), &format!("{} --binary /bin/true --out {packed}", package.display())).exits(0);
    shell(dir.path(), &lines("publish", "Collect the packages and their checksums")).exits(0);
    kept(dir.path(), &["dist/*.tar.gz", "dist/*.deb", "wheels/*.whl"]);
}

#[test]
#[ignore = "nightly"]
fn the_gitlab_pipeline_works_as_it_is() {
    require!(has_installers(), "{INSTALLERS}");
    let pipeline = yaml("gitlab-ci.yml");
    let usual = &pipeline[".danso"];
    let _turn = turn();
    let job = |runner: &Runner, name: &str, shard: u32| {
        assert_eq!(pipeline[name]["extends"].as_str(), Some(".danso"));
        let script =
            format!("CI_NODE_INDEX={shard} CI_NODE_TOTAL=2\n{}", lines(&pipeline[name]["script"]));
        let ran = runner.gitlab(&runner.package("whl"), &script);
        let paths = [&pipeline[name], usual]
            .into_iter()
            .find_map(|it| it["artifacts"]["paths"].as_vec())
            .unwrap();
        kept(&runner.repository(), &Vec::from_iter(paths.iter().map(|it| it.as_str().unwrap())));
        ran
    };
    assert_eq!(usual["artifacts"]["when"].as_str(), Some("always"), "what failed is kept, too");
    let change = Runner::new(true);
    job(&change, "danso", 1).exits(0);
    let merger = night(|runner, shard| job(runner, "danso-nightly", shard), ".");
    assert_merged(&merger, &job(&merger, "danso-report", 1));
    for runner in [change, merger] {
        kept(&runner.repository(), &[usual["artifacts"]["reports"]["junit"].as_str().unwrap()]);
    }
}

#[test]
fn the_container_runs_without_privileges() {
    require!(has_installers(), "{INSTALLERS}");
    let text = template("Dockerfile");
    let lines: Vec<(&str, &str)> = text
        .lines()
        .filter(|line| !line.is_empty() && !line.starts_with('#'))
        .map(|line| line.split_once(' ').unwrap())
        .collect();
    let known = ["FROM", "ARG", "ADD", "WORKDIR", "RUN", "USER", "ENTRYPOINT", "CMD"];
    assert!(lines.iter().all(|(word, _)| known.contains(word)), "{lines:?}");
    let of = |word: &str| lines.iter().rfind(|(w, _)| *w == word).unwrap().1;
    assert_ne!(of("USER"), "root");
    assert_eq!(of("ENTRYPOINT"), "[\"danso\"]");
    // Either package is installed from the folder to which it is added.
    assert_eq!(of("ARG"), "DANSO_PACKAGE");
    let folder = of("ADD").strip_prefix("${DANSO_PACKAGE:?} ").unwrap();
    let install = lines.iter().find(|(_, line)| line.contains(folder) && line.contains("install"));
    let install = install.unwrap().1.replace(folder, "added/");
    let dir = tempfile::tempdir().unwrap();
    let packages = forwarding_packages(dir.path());
    for extension in ["whl", "deb"] {
        let script = format!(
            "rm -rf added root; mkdir added; cp {}/*.{extension} added
            dpkg() {{ dpkg-deb --extract \"$2\" root; }}
            export PIP_TARGET=root/usr
            {install}
            root/usr/bin/danso --version",
            packages.display()
        );
        shell(dir.path(), &script).exits(0).says(concat!("danso ", env!("CARGO_PKG_VERSION")));
    }
    let verify = lines.iter().find(|(_, line)| line.contains("sha256sum")).unwrap().1;
    for (variables, is_accepted) in [
        ("DANSO_PACKAGE=a.deb", true),
        ("DANSO_PACKAGE=file:///a.deb", false),
        ("DANSO_PACKAGE=file:///a.deb DANSO_SHA256=$(sha256sum added/* | head -c 64)", true),
        ("DANSO_PACKAGE=a.deb DANSO_SHA256=$(echo | sha256sum | head -c 64)", false),
    ] {
        let ran = shell(dir.path(), &format!("{variables}; {}", verify.replace(folder, "added/")));
        assert_eq!(ran.code == Some(0), is_accepted, "{variables}");
    }
    // The closest approximation of an unprivileged container: no capability, no user namespaces.
    let words: Vec<String> = serde_json::from_str(of("CMD")).unwrap();
    let _turn = turn();
    if let Some(said) = confined(&words.join(" ")) {
        said.exits(0).says("network: proxy").says("verdict     valid");
    }
}

/// The faults of `danso doctor`, and whether each is available.
fn doctor(said: &str) -> BTreeMap<String, bool> {
    let (_, faults) = said.split_once("\nfaults, over the network").unwrap();
    let faults = faults.lines().skip(1).filter_map(|line| {
        let mut words = line.split_whitespace();
        let can = match words.next() {
            Some("yes") => true,
            Some("no") => false,
            _ => return None,
        };
        (!line.starts_with(' ')).then_some((words.next()?.to_owned(), can))
    });
    faults.collect()
}

/// The table in docs/reference/platforms.md: by fault, the fields for root, user namespaces and neither.
fn table() -> BTreeMap<String, [String; 3]> {
    let text = std::fs::read_to_string(project().join("docs/reference/platforms.md")).unwrap();
    let (_, rows) = text.split_once("| faults | root | user namespaces | neither |\n").unwrap();
    let mut table = BTreeMap::new();
    for row in rows.lines().skip(1).take_while(|row| row.starts_with('|')) {
        let fields: Vec<&str> = row.trim_matches('|').split('|').map(str::trim).collect();
        let fault = |name: &&str| !name.is_empty() && !name.contains([' ', ',']);
        for fault in fields[0].split('`').filter(fault) {
            let fields = [fields[1], fields[2], fields[3]].map(str::to_owned);
            assert!(table.insert(fault.to_owned(), fields).is_none(), "{fault} is there twice");
        }
    }
    table
}

#[test]
fn the_table_of_privileges_is_what_doctor_says() {
    let dir = tempfile::Builder::new().prefix("danso-ci").tempdir_in("/tmp").unwrap();
    let table = table();
    let listed = danso(dir.path(), &["list", "faults"]).out;
    let (faults, _) = listed.split_once("\nevery fault also takes").unwrap();
    let named = |line: &&str| !line.starts_with(' ') && !line.is_empty();
    let kinds: Vec<&str> =
        faults.lines().filter(named).map(|l| l.split_whitespace().next().unwrap()).collect();
    assert_eq!(table.len(), kinds.len(), "{kinds:?}");
    assert!(kinds.iter().all(|kind| table.contains_key(*kind)));
    // As root, if this machine supports everything: then it also reports what other users can do.
    let whole = doctor(&danso(dir.path(), &["doctor"]).out);
    let missing: Vec<_> = whole.iter().filter(|(f, can)| !**can && *f != "http").collect();
    if !nix::unistd::geteuid().is_root() || !missing.is_empty() {
        skip(&format!("root on a machine that supports every fault: {missing:?} are missing"));
        return;
    }
    let answers = [
        Some(whole),
        unprivileged(dir.path(), "doctor").map(|said| doctor(&said.out)),
        confined("doctor").map(|said| doctor(&said.out)),
    ];
    for (i, answer) in answers.iter().enumerate() {
        let Some(answer) = answer else { continue };
        for (fault, can) in answer {
            let field = &table[fault][i];
            // Fields that depend on other conditions cannot be verified on this machine.
            let word = field.split([' ', ',']).next().unwrap();
            match word {
                "yes" => assert!(can, "{fault}, column {i}: the table says yes, doctor no"),
                "no" => assert!(!can, "{fault}, column {i}: the table says no, doctor yes"),
                word => assert!(["where", "with", "if"].contains(&word), "{fault}: {field}"),
            }
        }
    }
    assert!(answers.iter().flatten().count() >= 1);
}

#[test]
fn new_ci_writes_the_templates() {
    let dir = tempfile::tempdir().unwrap();
    let new = |service| danso(dir.path(), &["new", "ci", service]);
    let written = |path| std::fs::read_to_string(dir.path().join(path)).unwrap();
    danso(dir.path(), &["new", "app", "shop"]).exits(0);
    new("github").exits(0).says("runs every test file").says("DANSO_GIT");
    assert_eq!(written(".github/workflows/danso.yml"), template("github-actions.yml"));
    new("github").exits(254).says("exists already");
    new("gitlab").exits(0);
    assert_eq!(written(".gitlab-ci.yml"), template("gitlab-ci.yml"));
    std::fs::write(dir.path().join(".gitlab-ci.yml"), "mine").unwrap();
    new("gitlab").exits(0).says("include: .gitlab/danso.yml");
    assert_eq!(written(".gitlab-ci.yml"), "mine");
    assert_eq!(written(".gitlab/danso.yml"), template("gitlab-ci.yml"));
    new("kubernetes").exits(0);
    assert_eq!(written("danso-job.yml"), template("kubernetes-job.yml"));
    new("jenkins").exits(254).says("write github or gitlab");
}

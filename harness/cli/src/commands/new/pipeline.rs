//! `danso new ci`: writes a pipeline that runs the tests of the current folder.

use std::path::Path;

use danso_runner::common::error::usage;
use danso_runner::plan::folder::FolderContents;

use super::{NewFile, write_all};

const GITHUB: &str = include_str!("../../../templates/github-actions.yml");
const GITLAB: &str = include_str!("../../../templates/gitlab-ci.yml");
const KUBERNETES: &str = include_str!("../../../templates/kubernetes-job.yml");
const STARTER: &str = include_str!("../../../templates/starter-suite.toml");
const STARTER_PATH: &str = "danso-suite.toml";

/// The value of `SUITE` in each template.
const WHOLE_REPOSITORY: &str = r#"".""#;

/// Writes the pipeline of a service, and the starter suite if there is nothing else to run.
pub(super) fn write(service: &str) -> anyhow::Result<()> {
    let (path, template) = path_and_template(service)?;
    if Path::new(path).exists() {
        return Err(usage(format!("{path} exists already: remove it to write a new one")));
    }
    let found = FolderContents::list(Path::new("."), Path::new("danso-suites"))?;
    let mut files = Vec::new();
    let suite = match (&found.suites[..], &found.tests[..]) {
        ([], []) => {
            let about = "four bundled targets under faults, and a planted bug of each";
            files.push(NewFile::new(STARTER_PATH, STARTER, about));
            Some(STARTER_PATH)
        }
        ([suite], _) | ([suite, ..], []) => Some(suite.as_str()),
        _ => None,
    };
    files.push(match suite {
        Some(suite) => {
            // A string of JSON is also one of YAML.
            let text = template.replace(WHOLE_REPOSITORY, &serde_json::to_string(suite)?);
            NewFile::new(path, text, format!("runs the suite {suite}"))
        }
        None => NewFile::new(path, template, "runs every test file in this repository"),
    });
    write_all(&files)?;
    if found.suites.len() > 1 {
        println!("there are several suite files: to choose one, write its path as SUITE");
    } else if suite.is_some() && !found.tests.is_empty() {
        println!("it runs only the test files that this suite lists; SUITE: \".\" runs all");
    }
    if path.starts_with(".gitlab/") {
        println!("add `include: {path}` to .gitlab-ci.yml");
    }
    match service {
        "kubernetes" => println!("next: name your image in it, and follow its first lines"),
        _ => println!(
            "next: fill in DANSO_GIT and DANSO_REVISION, and how to build your application; see danso help ci"
        ),
    }
    Ok(())
}

fn path_and_template(service: &str) -> anyhow::Result<(&'static str, &'static str)> {
    match service {
        "github" => Ok((".github/workflows/danso.yml", GITHUB)),
        // The project's own pipeline stays, and can include this one.
        "gitlab" if Path::new(".gitlab-ci.yml").exists() => Ok((".gitlab/danso.yml", GITLAB)),
        "gitlab" => Ok((".gitlab-ci.yml", GITLAB)),
        "kubernetes" => Ok(("danso-job.yml", KUBERNETES)),
        _ => Err(usage(format!(
            "unknown CI service `{service}`: write github or gitlab, or kubernetes for a Job"
        ))),
    }
}

//! `danso new`: writes working files for the user to edit.

mod compose;
mod example;
mod languages;
mod pipeline;

use std::fs::{File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use clap::ValueEnum;
use danso_runner::common::error::usage;
use danso_runner::common::toml::as_toml;
use danso_runner::plan::embedded::{self, TestCopy};
use danso_runner::plan::spec::no_such;

pub(crate) use self::languages::Language;
use crate::commands::exit::Exit;

const TARGET: &str = include_str!("new/target.toml");
const WORKLOAD: &str = include_str!("new/workload.rs");
const TARGET_SERVER: &str = include_str!("../../../../docs/examples/kv.py");
const APP_TEST: &str = include_str!("new/app/test.toml");
const APP_MODEL: &str = include_str!("new/app/booking_model.py");
const APP: &str = include_str!("new/app/booking_app.py");
const RACES_TEST: &str = include_str!("new/races/test.toml");
const RACES_CLIENT: &str = include_str!("new/races/cart_client.py");
const RACES_APP: &str = include_str!("new/races/cart_app.py");
const JOBS_TEST: &str = include_str!("new/jobs/test.toml");
const JOBS_APP: &str = include_str!("new/jobs/outbox_app.py");
const JOBS_CHECK: &str = include_str!("../../../../docs/examples/jobs/check_jobs.py");
const REPLICAS_TEST: &str = include_str!("new/replicas/test.toml");
const REPLICAS_APP: &str = include_str!("new/replicas/todo_app.py");
const STORE_TEST: &str = include_str!("new/store/test.toml");
const STORE_ENGINE: &str = include_str!("new/store/store.py");
const STORE_SERVER: &str = include_str!("../../../../targets/external/sqlite/server.py");
const CRATE_MANIFEST: &str = include_str!("new/crate/manifest.toml");
const CRATE_TEST: &str = include_str!("new/crate/test.rs");
const CRATE_TEST_FILE: &str = include_str!("new/crate/test.toml");
const CRATE_SERVER: &str = include_str!("new/crate/sum_server.py");

/// What `new` writes.
#[derive(Clone, Copy, ValueEnum)]
pub(crate) enum Template {
    /// A search for the races of a web application: a client class, and no model.
    Races,
    /// A test file with operations of its own, a model, and a small application.
    App,
    /// A test of background jobs or an outbox: each accepted job takes effect.
    Jobs,
    /// A test of three replicas of a JSON document: they end up equal, and lose no edit.
    Replicas,
    /// A test file for your own system, with a built-in workload.
    Target,
    /// A crash test of an embedded storage engine, in which you fill in open, write and read.
    Store,
    /// A workload and its model in Rust, and a crate for it if there is none.
    Workload,
    /// A pipeline that runs your tests, or else a starter suite; the name is github, gitlab or kubernetes.
    Ci,
    /// An example of the manual, such as replicas or saga, in a folder of that name.
    Example,
}

/// A file to write.
struct NewFile {
    path: String,
    text: String,
    /// What it is, for the user.
    about: String,
}

impl NewFile {
    fn new(path: impl Into<String>, text: impl Into<String>, about: impl Into<String>) -> NewFile {
        NewFile { path: path.into(), text: text.into(), about: about.into() }
    }
}

/// Writes the files of a template, or copies the test of a system.
///
/// # Errors
/// If the name is invalid, or one of its files exists already.
pub(crate) fn new(
    template: Template,
    name: &str,
    from: Option<&str>,
    language: Option<Language>,
) -> anyhow::Result<Exit> {
    let fits = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
    if !name.starts_with(|c: char| c.is_ascii_alphabetic()) || !name.chars().all(fits) {
        return Err(usage(format!(
            "invalid name `{name}`: write letters, digits and dashes, as in my-system"
        )));
    }
    if language.is_some() && !matches!(template, Template::App) {
        return Err(usage("only an application has a language: danso new app NAME --lang go"));
    }
    match (template, from) {
        (Template::Target, Some(file)) if compose::is_compose_file(file) => {
            compose::write(name, file)?;
        }
        (Template::Target, Some(system)) => copy(system, name)?,
        (Template::Target, None) => {
            let file = format!("{name}.toml");
            write(&file, TARGET.replace("NAME", name).as_bytes(), 0o644)?;
            println!("{file}: a test that works as it is");
            // The example's store may exist from an earlier call, or be another file.
            if Path::new("kv.py").exists() {
                println!("kv.py: exists already and was left alone");
            } else {
                write("kv.py", TARGET_SERVER.as_bytes(), 0o644)?;
                println!("kv.py: the store it tests until you put in yours");
            }
            println!("next: danso plan {file}; danso run {file}");
        }
        (_, Some(_)) => {
            return Err(usage(
                "--from copies the test of a system: danso new target NAME --from …",
            ));
        }
        (Template::Races, None) => races(name)?,
        (Template::App, None) => match language.unwrap_or(Language::Python) {
            Language::Python => app(name)?,
            Language::Go => languages::write(languages::GO, name, "go test")?,
            Language::Typescript => {
                languages::write(languages::TYPESCRIPT, name, "npm install; npm test")?
            }
            Language::Java => languages::write(languages::JAVA, name, "mvn test")?,
        },
        (Template::Jobs, None) => jobs(name)?,
        (Template::Replicas, None) => replicas(name)?,
        (Template::Store, None) => store(name)?,
        (Template::Workload, None) => workload(name)?,
        (Template::Ci, None) => pipeline::write(name)?,
        (Template::Example, None) => example::write_example(name)?,
    }
    Ok(Exit::Valid)
}

fn races(name: &str) -> anyhow::Result<()> {
    let stem = name.replace('-', "_");
    let test = fill(RACES_TEST, &[("NAME", name), ("STEM", &stem)]);
    write_all(&[
        NewFile::new(
            format!("{name}.toml"),
            test,
            "the test: operations, and how to start the application",
        ),
        NewFile::new(
            format!("{stem}_client.py"),
            RACES_CLIENT,
            "the client: a method for each operation",
        ),
        NewFile::new(format!("{stem}_app.py"), RACES_APP, "a small service, to replace with yours"),
    ])?;
    println!("next: danso run {name}.toml");
    Ok(())
}

fn app(name: &str) -> anyhow::Result<()> {
    let stem = name.replace('-', "_");
    let test = fill(APP_TEST, &[("NAME", name), ("STEM", &stem)]);
    write_all(&[
        NewFile::new(format!("{name}.toml"), test, "the test: operations, faults and requests"),
        NewFile::new(format!("{stem}_model.py"), APP_MODEL, "the model: the correct results"),
        NewFile::new(format!("{stem}_app.py"), APP, "a small service, to replace with yours"),
    ])?;
    println!("next: danso run {name}.toml");
    Ok(())
}

fn jobs(name: &str) -> anyhow::Result<()> {
    let stem = name.replace('-', "_");
    let test = fill(JOBS_TEST, &[("NAME", name), ("STEM", &stem)]);
    write_all(&[
        NewFile::new(format!("{name}.toml"), test, "the test: services, requests and the check"),
        NewFile::new(format!("{stem}_app.py"), JOBS_APP, "a small outbox, to replace with yours"),
        NewFile::new(format!("{stem}_check.py"), JOBS_CHECK, "finds lost jobs; needs no change"),
    ])?;
    println!("next: danso run {name}.toml; danso hunt {name}.toml");
    Ok(())
}

fn replicas(name: &str) -> anyhow::Result<()> {
    let stem = name.replace('-', "_");
    let test = fill(REPLICAS_TEST, &[("NAME", name), ("STEM", &stem)]);
    write_all(&[
        NewFile::new(format!("{name}.toml"), test, "the test: edits, faults and requests"),
        NewFile::new(
            format!("{stem}_app.py"),
            REPLICAS_APP,
            "a small replica, to replace with yours",
        ),
    ])?;
    println!("next: danso run {name}.toml; danso hunt {name}.toml");
    Ok(())
}

fn store(name: &str) -> anyhow::Result<()> {
    let stem = name.replace('-', "_");
    let test = fill(STORE_TEST, &[("NAME", name), ("STEM", &stem)]);
    write_all(&[
        NewFile::new(format!("{name}.toml"), test, "the test: load, faults and settings"),
        NewFile::new(format!("{stem}_store.py"), STORE_ENGINE, "open, write and read, to fill in"),
        NewFile::new(format!("{stem}_server.py"), STORE_SERVER, "serves them; needs no change"),
    ])?;
    println!("next: danso run {name}.toml; danso hunt {name}.toml");
    Ok(())
}

fn workload(name: &str) -> anyhow::Result<()> {
    let (stem, name) = (name.replace('-', "_"), name.replace('_', "-"));
    // The library is that of the checkout in which this binary was built, if that still exists.
    let built_in = env!("CARGO_MANIFEST_DIR");
    let has_source = Path::new(built_in).join("Cargo.toml").is_file();
    let source = if has_source { built_in } else { "../danso/harness/cli" };
    let source = as_toml(&source.into());
    let (constant, quoted) = (stem.to_uppercase(), format!("\"{name}\""));
    let values = [
        ("NAME", name.as_str()),
        ("STEM", stem.as_str()),
        ("SUMS", constant.as_str()),
        ("\"sums\"", quoted.as_str()),
        ("SOURCE", source.as_str()),
    ];
    let file = |path: &str, text, about: &str| {
        NewFile::new(fill(path, &values), fill(text, &values), about)
    };
    let about = "a workload with its model; see danso help rust";
    let mut files = vec![file("STEM.rs", WORKLOAD, about)];
    let manifest = manifest()?;
    if manifest.is_none() {
        files.extend([
            file("Cargo.toml", CRATE_MANIFEST, "a crate for it"),
            file("tests/STEM.rs", CRATE_TEST, "the test that runs it"),
            file("tests/STEM.toml", CRATE_TEST_FILE, "how to start and reach the system"),
            file("tests/STEM_server.py", CRATE_SERVER, "a small server, to replace with yours"),
        ]);
    }
    write_all(&files)?;
    if !has_source {
        println!("the path of the dependency danso must be harness/cli in a checkout of danso");
    }
    match manifest {
        Some(manifest) => println!(
            "next: make sure that {} has danso = {{ path = {source} }} in [dev-dependencies]",
            manifest.display()
        ),
        None => println!("next: cargo test"),
    }
    println!("the first build compiles danso, which takes several minutes");
    Ok(())
}

/// The manifest in the current folder, or that of a crate that contains this folder.
fn manifest() -> anyhow::Result<Option<PathBuf>> {
    if Path::new("Cargo.toml").exists() {
        return Ok(Some("Cargo.toml".into()));
    }
    let is_crate = |manifest: &PathBuf| {
        std::fs::read_to_string(manifest).is_ok_and(|text| text.contains("[package]"))
    };
    Ok(std::env::current_dir()?.ancestors().map(|folder| folder.join("Cargo.toml")).find(is_crate))
}

/// Replaces the markers of a template in one pass, since a value may contain a marker.
fn fill(template: &str, values: &[(&str, &str)]) -> String {
    let found =
        values.iter().filter_map(|&(marker, value)| Some((template.find(marker)?, marker, value)));
    match found.min() {
        Some((at, marker, value)) => {
            format!("{}{value}{}", &template[..at], fill(&template[at + marker.len()..], values))
        }
        None => template.to_owned(),
    }
}

/// Writes files that belong together; none of them if one exists already.
fn write_all(files: &[NewFile]) -> anyhow::Result<()> {
    if let Some(file) = files.iter().find(|file| Path::new(&file.path).symlink_metadata().is_ok()) {
        return Err(usage(format!("{} exists already: choose another name", file.path)));
    }
    for NewFile { path, text, about } in files {
        create_parent(Path::new(path))?;
        write(path, text.as_bytes(), 0o644)?;
        println!("{path}: {about}");
    }
    Ok(())
}

fn create_parent(path: &Path) -> anyhow::Result<()> {
    let Some(folder) = path.parent() else { return Ok(()) };
    std::fs::create_dir_all(folder).map_err(|e| usage(format!("{}: {e}", folder.display())))
}

/// Copies the test of a system with its scripts. Copies of other tests may share these.
fn copy(system: &str, name: &str) -> anyhow::Result<()> {
    let system = system.strip_suffix(".toml").unwrap_or(system);
    let Some(TestCopy { tests, parts }) = embedded::copy(system, name) else {
        if danso_targets::find(system).is_ok() {
            return Err(usage(format!(
                "--from {system}: this target is built into danso and has no files; `danso list \
                 targets` lists the real systems, which have"
            )));
        }
        let known = embedded::tests();
        let known: Vec<_> = known.iter().map(|test| test.name.as_str()).collect();
        return Err(usage(format!("--from: {}", no_such("system", system, &known))));
    };
    let file = format!("{name}.toml");
    if let Some((taken, _)) = tests.iter().find(|(path, _)| Path::new(path).exists()) {
        return Err(usage(format!("{taken} exists already: choose another name")));
    }
    for (path, text) in &tests {
        write(path, text.as_bytes(), 0o644)?;
        match *path == file {
            true => println!("{path}: the test of {system}"),
            false => println!("{path}: used by it, through `extends` or `hunt.also`"),
        }
    }
    for (path, contents, mode) in parts {
        let shown = path.display();
        match std::fs::read(path) {
            Ok(there) if there == contents => println!("{shown}: exists already"),
            Ok(_) => println!("{shown}: exists already, differs and was left alone"),
            Err(_) => {
                create_parent(path)?;
                write(&path.to_string_lossy(), contents, mode)?;
                println!("{shown}: used by it");
            }
        }
    }
    println!("next: danso plan {file}; danso run {file}");
    Ok(())
}

/// Writes a file that does not exist yet.
fn write(path: &str, contents: &[u8], mode: u32) -> anyhow::Result<()> {
    let open = OpenOptions::new().write(true).create_new(true).mode(mode).open(path);
    let written = open.and_then(|mut file: File| file.write_all(contents));
    written.map_err(|error| match error.kind() {
        io::ErrorKind::AlreadyExists => {
            usage(format!("{path} exists already: choose another name"))
        }
        _ => usage(format!("{path}: {error}")),
    })
}

//! The files of `danso new app` in Go, TypeScript and Java.

use clap::ValueEnum;

use super::{NewFile, write_all};

/// The language of an application, its client and its model.
#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Language {
    Python,
    Go,
    #[value(alias = "ts")]
    Typescript,
    Java,
}

/// The path of each file of a project, its text, and what it is.
type Files = &'static [(&'static str, &'static str, &'static str)];

macro_rules! files {
    ($folder:literal: $($path:literal $about:literal,)*) => {
        &[$(($path, include_str!(concat!("../../../../", $folder, "/", $path)), $about)),*]
    };
}

pub(super) const GO: Files = files! { "go":
    "NAME.toml" "the test: operations, faults, and how to start the service",
    "model.go" "the model: the correct results",
    "client.go" "the client: a method for each operation",
    "service.go" "a small service, to replace with yours",
    "main.go" "starts one of these three",
    "main_test.go" "builds the program and runs the test",
    "danso/danso.go" "the adapter; needs no change",
    "go.mod" "a module without dependencies",
};

pub(super) const TYPESCRIPT: Files = files! { "typescript":
    "NAME.toml" "the test: operations, faults, and how to start the service",
    "model.ts" "the model: the correct results",
    "client.ts" "the client: a method for each operation",
    "service.ts" "a small service, to replace with yours",
    "service.test.ts" "runs the test",
    "danso.ts" "the adapter; needs no change",
    "package.json" "a package that needs only the compiler",
    "tsconfig.json" "the settings of the compiler",
};

pub(super) const JAVA: Files = files! { "java":
    "NAME.toml" "the test: operations, faults, and how to start the service",
    "src/test/java/seats/Seat.java" "the model: the correct results",
    "src/test/java/seats/Client.java" "the client: a method for each operation",
    "src/main/java/seats/Service.java" "a small service, to replace with yours",
    "src/test/java/seats/ServiceTest.java" "runs the test",
    "src/test/java/danso/Danso.java" "the adapter; needs no change",
    "pom.xml" "a project that needs only Jackson and JUnit",
};

/// Writes a project here if this folder is empty, and otherwise into a new one.
pub(super) fn write(files: Files, name: &str, next: &str) -> anyhow::Result<()> {
    let is_empty = std::fs::read_dir(".")?
        .flatten()
        .all(|it| it.file_name().to_string_lossy().starts_with('.'));
    let (folder, change) =
        if is_empty { Default::default() } else { (format!("{name}/"), format!("cd {name}; ")) };
    let named = |text: &str| text.replace("NAME.toml", &format!("{name}.toml"));
    let files = files.iter().map(|(path, text, about)| {
        NewFile::new(folder.clone() + &named(path), named(text), *about)
    });
    write_all(&Vec::from_iter(files))?;
    println!("next: {change}{next}");
    Ok(())
}

//! The forms of an image, and its configuration.

use std::process::Command;

use danso_testing::require;

use super::*;
use crate::Config;

fn strings(words: &[&str]) -> Vec<String> {
    words.iter().map(|word| (*word).to_owned()).collect()
}

#[test]
fn the_configuration_is_read_without_the_layers() {
    let fixture = Fixture::new();
    let inspect = |settings: Value| {
        let configuration = configuration(&[b"absent".to_vec()], &settings);
        fixture.write("a.tar", saved(&configuration, &[b"invalid".to_vec()]));
        fixture.open("a.tar").map(|source| source.description.config)
    };
    let config = inspect(json!({
        "Entrypoint": ["start"], "Cmd": null, "Env": ["A=b=c"], "User": "", "WorkingDir": "/w",
        "Volumes": { "data/": {}, "/data": {} }, "StopSignal": "SIGINT",
        "ExposedPorts": { "80": {}, "53/udp": {}, "79-81/tcp": {} },
        "Healthcheck": { "Test": ["CMD-SHELL", "exit 0"] },
    }));
    let expected = Config {
        entrypoint: strings(&["start"]),
        env: vec![("A".to_owned(), "b=c".to_owned())],
        working_dir: Some("/w".to_owned()),
        volumes: strings(&["/data"]),
        ports: vec![79, 80, 81],
        stop_signal: Some("SIGINT".to_owned()),
        healthcheck: strings(&["/bin/sh", "-c", "exit 0"]),
        ..Config::default()
    };
    assert_eq!(config.unwrap(), expected);
    assert_fails(inspect(json!({ "Volumes": { "/a/../..": {} } })), "invalid VOLUME");
    assert_fails(inspect(json!({ "Cmd": ["a".repeat(9 << 20)] })), "larger than 8 MiB");
    assert!(!fixture.path("cache").exists());
}

#[test]
fn an_oci_layout_gives_the_image_of_this_platform() {
    require!(is_root(), "root: run the tests with sudo");
    let fixture = Fixture::new();
    let blob = |data: &[u8]| {
        fixture.write(&format!("oci/blobs/sha256/{}", Hash::from_content(data).0), data);
        json!({ "digest": digest(data) })
    };
    let layer = Tar::new().file("a", "ours").finish();
    let config = configuration(std::slice::from_ref(&layer), &Value::Null);
    let manifest = json!({ "config": blob(config.as_bytes()), "layers": [blob(&gzip(&layer))] });
    let mut ours = blob(manifest.to_string().as_bytes());
    ours["platform"] = json!({ "os": "linux", "architecture": config::architecture() });
    let platform = json!({ "os": "linux", "architecture": "mips" });
    let other = json!({ "digest": digest(b"absent"), "platform": platform });
    let index = |manifests: Value| json!({ "manifests": manifests }).to_string();
    fixture.write("oci/index.json", index(json!([blob(index(json!([other, ours])).as_bytes())])));
    let mut tar = tar::Builder::new(Vec::new());
    tar.append_dir_all(".", fixture.path("oci")).unwrap();
    fixture.write("oci.tar", tar.into_inner().unwrap());
    for source in ["oci", "oci.tar"] {
        let image = fixture.load(source).unwrap();
        assert_eq!(read(image.layers[0].join("a")), "ours");
        assert_eq!(image.id, digest(config.as_bytes()));
        drop(image);
        std::fs::remove_dir_all(fixture.path("cache")).unwrap();
    }

    for (manifests, expected) in [
        (json!([other]), "it is for linux/mips"),
        (json!([{ "digest": "sha256:../../index.json" }]), "invalid digest"),
        (json!(vec![ours; 100]), "over 64 manifests"),
    ] {
        fixture.write("oci/index.json", index(manifests));
        assert_fails(fixture.open("oci"), expected);
    }
    std::os::unix::fs::symlink("../oci.tar", fixture.path("oci/manifest.json")).unwrap();
    assert_fails(fixture.open("oci"), "outside the image's folder");
}

#[test]
fn a_compressed_archive_is_read_again_only_if_it_changes() {
    require!(is_root(), "root: run the tests with sudo");
    let fixture = Fixture::new();
    for content in ["first", "the second one"] {
        fixture.write("a.tgz", gzip(&image(&[Tar::new().file("a", content).finish()])));
        fixture.open("a.tgz").unwrap();
        assert_eq!(read(fixture.load("a.tgz").unwrap().layers[0].join("a")), content);
    }
    let configs = fixture.path("cache/configs");
    for config in children(&configs) {
        std::fs::write(config, configuration(&[Vec::new()], &json!({ "User": "kept" }))).unwrap();
    }
    assert_eq!(fixture.open("a.tgz").unwrap().description.config.user.unwrap(), "kept");
}

#[test]
fn an_engine_saves_an_image_only_if_a_layer_is_missing() {
    require!(is_root(), "root: run the tests with sudo");
    let mut fixture = Fixture::new();
    let layer = Tar::new().file("a", "saved").finish();
    let id = Hash::from_content(b"id");
    let answer = json!([{
        "Id": id.0, "Os": "linux", "Architecture": config::architecture(),
        "Config": { "Cmd": ["serve"] }, "RootFS": { "Layers": [digest(&layer)] },
    }]);
    fixture.write("answer", answer.to_string());
    fixture.write("saved", image(&[layer]));
    let script = r#"#!/bin/sh
        cd "${0%/*}"; echo "$*" >>calls
        case $* in
            "image inspect store"*) cat answer ;;
            save*) cat saved ;;
            *) echo "no such image" >&2; exit 1 ;;
        esac"#;
    // A file that this process has open for writing, during a fork, could not be executed.
    fixture.write("script", script);
    let mut install = Command::new("install");
    assert!(
        install.args(["script", "podman"]).current_dir(&fixture.dir).status().unwrap().success()
    );
    fixture.engines =
        ["docker", "podman"].map(|name| fixture.path(name).display().to_string()).into();
    for _ in 0..2 {
        let image = fixture.load("store:1").unwrap();
        assert_eq!(read(image.layers[0].join("a")), "saved");
        assert_eq!(image.config.cmd, ["serve"]);
    }
    let inspect = "image inspect store:1";
    assert_eq!(read(fixture.path("calls")), format!("{inspect}\nsave {id}\n{inspect}\n"));
    assert_fails(fixture.open("other"), "(no such image); pull or build");

    // A program or a folder of the project does not hide the image with its name.
    fixture.write("store", "\x7fELF".repeat(500));
    fixture.write("store-ui/manifest.json", r#"{ "name": "a web application" }"#);
    for name in ["store", "store/api", "store-ui"] {
        assert_eq!(fixture.open(name).unwrap().description.config.cmd, ["serve"]);
    }
    assert_fails(fixture.open("./store"), "not a valid tar archive");
}

#[test]
fn a_docker_dir_of_podman_is_an_image() {
    require!(is_root(), "root: run the tests with sudo");
    let fixture = Fixture::new();
    let file = |data: &[u8]| format!("dir/{}", Hash::from_content(data).0);
    let blob = |data: &[u8]| {
        fixture.write(&file(data), data);
        json!({ "digest": digest(data) })
    };
    let layer = Tar::new().file("a", "ours").finish();
    let config = configuration(std::slice::from_ref(&layer), &Value::Null);
    let manifest = json!({ "config": blob(config.as_bytes()), "layers": [blob(&gzip(&layer))] });
    fixture.write("dir/manifest.json", manifest.to_string());
    assert_eq!(read(fixture.load("dir").unwrap().layers[0].join("a")), "ours");
    fixture.write(&file(config.as_bytes()), "{}");
    assert_fails(fixture.open("dir"), "does not match its digest");
}

#[test]
fn what_is_not_an_image_has_a_message() {
    let fixture = Fixture::new();
    fixture.write("text", "not a tar archive\n".repeat(100));
    fixture.write("export.tar", Tar::new().file("bin/sh", "").finish());
    let config = |user| configuration(&[Vec::new()], &json!({ "User": user }));
    let manifest = json!(["a", "b"].map(|name| json!({ "Config": name, "Layers": ["l"] })));
    let two = Tar::new().file("a", config("a")).file("b", config("b"));
    fixture.write("two.tar", two.file("manifest.json", manifest.to_string()).finish());
    fixture.write("loop.tar", Tar::new().symlink("manifest.json", "manifest.json").finish());
    for (source, expected) in [
        ("missing.tar", "does not exist; create it"),
        ("--help", "does not exist; create it"),
        ("redis:7", "neither docker nor podman"),
        ("text", "not a valid tar archive"),
        ("export.tar", "not `docker export`"),
        ("two.tar", "several images"),
        ("loop.tar", "cannot read"),
    ] {
        assert_fails(fixture.open(source), expected);
    }
}

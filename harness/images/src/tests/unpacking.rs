//! What a layer becomes, and which layers are rejected.

use std::os::unix::fs::{FileTypeExt, MetadataExt};
use std::process::Command;

use danso_testing::require;

use super::*;
use crate::sys::attribute;

#[test]
fn files_keep_their_attributes() {
    require!(is_root(), "root: run the tests with sudo");
    // Revision 2, with the capabilities 1 and 3: the value contains a newline.
    let capability = [&[1, 0, 0, 2, b'\n'][..], &[0; 15]].concat();
    let layer = (Tar::new().folder("./").folder("bin/"))
        .pax("SCHILY.xattr.security.capability", &capability)
        .entry(EntryType::Regular, "bin/su", 0o4755, "", b"program")
        .link("/bin/other", "./bin/su")
        .pax("uid", b"999")
        .symlink("bin/sh", "/etc/passwd")
        .pax("gid", b"70")
        .entry(EntryType::Fifo, "run/a/fifo", 0o622, "", b"")
        .entry(EntryType::Char, "null", 0o666, "", b"")
        .link("null2", "null")
        .pax("SCHILY.xattr.user.overlay.redirect", b"/etc")
        .folder("redirected")
        .pax("mtime", b"12.5")
        .file("twice", "1")
        .link("first", "twice")
        .file("twice", "2");
    let fixture = Fixture::new();
    let image = fixture.load_layers(&[layer.finish()]).unwrap();
    let path = |name: &str| image.layers[0].join(name);
    let stat = |name: &str| path(name).symlink_metadata().unwrap();
    assert_eq!((stat("bin").mode(), stat("bin").mtime()), (0o40750, TIME as i64));
    assert_eq!((stat("bin/su").mode(), stat("bin/su").nlink()), (0o104755, 2));
    assert_eq!(attribute(&path("bin/su"), c"security.capability"), Some(capability));
    assert_eq!((stat("bin/sh").uid(), stat("bin/sh").is_symlink()), (999, true));
    assert_eq!((stat("run/a/fifo").mode(), stat("run/a/fifo").gid()), (0o10622, 70));
    assert_eq!(stat("run/a").mode(), 0o40755);
    assert!(!path("null").exists() && !path("null2").exists());
    assert_eq!(attribute(&path("redirected"), c"user.overlay.redirect"), None);
    assert_eq!((stat("first").mtime(), stat("first").mtime_nsec()), (12, 500_000_000));
    assert_eq!([read(path("first")), read(path("twice"))], ["1", "2"]);
}

#[test]
fn whiteouts_hide_lower_files_in_an_overlay() {
    require!(is_root(), "root: run the tests with sudo");
    let lower = ["a/old", "b/old", "c/old", "d/old", "gone", "stays"];
    let lower = lower.iter().fold(Tar::new(), |tar, name| tar.file(name, "")).finish();
    let upper = (Tar::new().file("a/new", "").file("a/.wh..wh..opq", "").file(".wh.gone", ""))
        .file(".wh.b", "")
        .file("b/new", "")
        .file("c/new", "")
        .file(".wh.c", "")
        .file("d/new", "");
    let fixture = Fixture::new();
    let image = fixture.load_layers(&[lower, upper.finish()]).unwrap();
    let gone = image.layers[0].join("gone").metadata().unwrap();
    assert!(gone.file_type().is_char_device() && gone.rdev() == 0);

    let can_mount = Command::new("unshare").args(["-m", "true"]).status();
    require!(can_mount.is_ok_and(|status| status.success()), "mount namespaces");
    std::fs::create_dir(fixture.path("root")).unwrap();
    let script =
        "mount -t overlay -o userxattr,lowerdir=$1:$2 none root && cd root && echo */* g* s*";
    let mut command = Command::new("unshare");
    command.args(["-m", "sh", "-c", script, "sh"]).args(&image.layers).current_dir(&fixture.dir);
    let output = command.output().unwrap();
    assert_eq!(output.stdout, b"a/new b/new c/new d/new d/old g* stays\n", "{output:?}");
}

#[test]
fn a_repeated_layer_is_listed_once_and_an_opaque_root_is_the_last() {
    require!(is_root(), "root: run the tests with sudo");
    let [a, b] = ["a", "b"].map(|name| Tar::new().file(name, "").finish());
    let fixture = Fixture::new();
    let image = fixture.load_layers(&[a.clone(), b.clone(), a.clone()]).unwrap();
    assert_eq!(image.layers.len(), 2);
    assert!(image.layers[0].join("a").exists() && image.layers[1].join("b").exists());
    let opaque = Tar::new().file(".wh..wh..opq", "").finish();
    assert_eq!(fixture.load_layers(&[a, opaque, b]).unwrap().layers.len(), 2);
}

#[test]
fn layers_may_be_compressed() {
    require!(is_root(), "root: run the tests with sudo");
    let layers = ["gzip", "zstd"].map(|name| Tar::new().file("name", name).finish());
    let zstd = |data: &[u8]| zstd::encode_all(data, 1).unwrap();
    let skippable = vec![0x50, 0x2a, 0x4d, 0x18, 2, 0, 0, 0, 7, 7];
    let frames = [zstd(&layers[1][..514]), skippable.clone(), zstd(&layers[1][514..]), skippable];
    let fixture = Fixture::new();
    let blobs = [gzip(&layers[0]), frames.concat()];
    fixture.write("image.tar", saved(&configuration(&layers, &Value::Null), &blobs));
    let image = fixture.load("image.tar").unwrap();
    let names: Vec<_> = image.layers.iter().map(|layer| read(layer.join("name"))).collect();
    assert_eq!(names, ["zstd", "gzip"]);
}

#[test]
fn nothing_outside_the_layer_changes() {
    require!(is_root(), "root: run the tests with sudo");
    let fixture = Fixture::new();
    fixture.write("outside/file", "unchanged");
    let outside = fixture.path("outside").display().to_string();
    let file = format!("{outside}/file");
    let state = || {
        let stat = |path: &String| Path::new(path).metadata().unwrap();
        [&outside, &file].map(stat).map(|stat| (stat.mode(), stat.ctime(), stat.ctime_nsec()))
    };
    let before = state();
    let linked = || Tar::new().symlink("out", &outside);
    let up = "../../../../outside";
    for (layer, expected) in [
        (Tar::new().file(&format!("{up}/file"), "x"), "must not contain .."),
        (Tar::new().link("a", &format!("{up}/file")), "must not contain .."),
        (Tar::new().link("a", &file), "is not a folder"),
        (Tar::new().link("a", "/"), "not a file of this layer"),
        (Tar::new().symlink("out", up).file("out/new", "x"), "is a symbolic link"),
        (Tar::new().symlink(".", &outside), "must be a folder"),
        (Tar::new().file(".wh...", ""), "invalid whiteout"),
        (linked().file("out/file", "x"), "is a symbolic link"),
        (linked().folder("out/new"), "is a symbolic link"),
        (linked().file("out/.wh.file", ""), "is a symbolic link"),
        (linked().file("out/.wh..wh..opq", ""), "is a symbolic link"),
        (linked().link("a", "out/file"), "is a symbolic link"),
        (linked().link("a", "out").file("a/file", "x"), "is a symbolic link"),
    ] {
        assert_fails(fixture.load_layers(&[layer.finish()]), expected);
        assert_eq!(fixture.cached(), [] as [PathBuf; 0]);
    }
    for layer in [
        Tar::new().file(&file, "x"),
        Tar::new().symlink("a", &file).file("a", "x"),
        Tar::new().symlink("a", &file).link("b", "a"),
        Tar::new().symlink("d/out", &outside).symlink("d", &outside),
        linked().folder("out").file("out/file", "x"),
        linked().file(".wh.out", ""),
    ] {
        fixture.load_layers(&[layer.finish()]).unwrap();
    }
    assert_eq!((state(), read(file.clone().into())), (before, "unchanged".to_owned()));
}

#[test]
fn damaged_and_oversized_layers_are_rejected() {
    require!(is_root(), "root: run the tests with sudo");
    let mut fixture = Fixture::new();
    let layer = |data: &[u8]| Tar::new().file("a", data).finish();
    fixture.write("other.tar", saved(&configuration(&[layer(b"1")], &Value::Null), &[layer(b"2")]));
    assert_fails(fixture.load("other.tar"), "its content has the digest");
    assert_fails(fixture.load_layers(&[layer(&[1; 900])[..1000].to_vec()]), "truncated");
    assert_fails(fixture.load_layers(&[vec![b'\n'; 2000]]), "cannot read it");
    let deep = Tar::new().file(&"a/".repeat(200), "");
    assert_fails(fixture.load_layers(&[deep.finish()]), "over 128 components");
    let header = Tar::new().pax("comment", &vec![b'a'; 2 << 20]).file("a", "");
    assert_fails(fixture.load_layers(&[header.finish()]), "headers are too large");
    assert_fails(fixture.load_layers(&vec![layer(b""); 129]), "129 layers");

    fixture.allowed = Amount { bytes: 1000, files: 3 };
    assert_fails(fixture.load_layers(&[Tar::new().file("a/b/c/d", "").finish()]), "files");
    assert_fails(fixture.load_layers(&[[layer(b""), vec![0; 2 << 20]].concat()]), "larger than");
    assert_eq!(fixture.cached(), [] as [PathBuf; 0]);
    assert_fails(fixture.load_layers(&[layer(&[1; 600]), layer(&[2; 600])]), "larger than");
}

//! Images that the user's `docker` or `podman` has.

use std::cell::Cell;
use std::fs::File;
use std::io::{self, Read, Seek, Write};
use std::path::Path;
use std::process::{Command, Stdio};

use nix::sys::memfd::{MFdFlags, memfd_create};

use crate::config::{Description, Document};
use crate::limits::{self, Limited};
use crate::{Context, Error, Hash, cache};

/// The engines, in the order in which they are asked.
pub(crate) const PROGRAMS: [&str; 2] = ["docker", "podman"];

/// Whether `text` has the form of an image's name, and not that of a file or an option.
pub(crate) fn is_image_name(text: &str) -> bool {
    let is_archive = [".tar", ".tgz", ".gz", ".zst"].iter().any(|end| text.ends_with(end));
    text.starts_with(|c: char| c.is_ascii_alphanumeric())
        && text.chars().all(|c| c.is_ascii_alphanumeric() || "._-/:@".contains(c))
        && !text.ends_with('/')
        && !is_archive
}

/// The first of `programs` that has the image, and its description.
pub(crate) fn inspect(name: &str, programs: &[&str]) -> Result<(String, Description), Error> {
    let mut failures = Vec::new();
    for program in programs {
        let mut json = Vec::new();
        let too_large = || io::Error::other("its answer is too large");
        match run(program, &["image", "inspect", name], &mut json, limits::JSON, too_large) {
            Ok(()) => {
                let subject = format!("the answer of `{program} image inspect`");
                let documents: Vec<Document> = serde_json::from_slice(&json).context(&subject)?;
                let document = documents.into_iter().next().ok_or("no image").context(&subject)?;
                // Podman omits the algorithm.
                let id = document.engine_id.as_deref().unwrap_or_default();
                let id = format!("sha256:{}", id.trim_start_matches("sha256:"));
                let id = Hash::parse(&id).context(&subject)?;
                return Ok(((*program).to_owned(), document.describe(&id)?));
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => failures.push(format!("`{program} image inspect` failed ({error})")),
        }
    }
    Err(Error(if failures.is_empty() {
        "neither docker nor podman is in PATH; name an archive of `docker save`".to_owned()
    } else {
        format!("{}; pull or build the image first", failures.join(", and "))
    }))
}

/// Saves an image into a file without a name in the cache.
pub(crate) fn save(program: &str, id: &str, cache: &Path) -> Result<File, Error> {
    let mut file = cache::unnamed_file(cache)?;
    run(program, &["save", id], &mut file, limits::IMAGE.bytes, limits::too_large)
        .context(format_args!("`{program} save` failed"))?;
    Ok(file)
}

/// Copies at most `limit` bytes that the program prints. They pass through a pipe, so that the
/// program ends if this process is killed.
fn run(
    program: &str,
    args: &[&str],
    output: &mut impl Write,
    limit: u64,
    error: fn() -> io::Error,
) -> io::Result<()> {
    let mut stderr = File::from(memfd_create("stderr", MFdFlags::MFD_CLOEXEC)?);
    let mut command = Command::new(program);
    command.args(args).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(stderr.try_clone()?);
    let mut child = command.spawn()?;
    let inner = child.stdout.take().expect("stdout is a pipe");
    let copied = io::copy(&mut Limited { inner, remaining: &Cell::new(limit), error }, output);
    if copied.is_err() {
        child.kill()?;
    }
    let status = child.wait()?;
    copied?;
    if status.success() {
        return Ok(());
    }
    let mut text = Vec::new();
    stderr.rewind()?;
    stderr.take(1000).read_to_end(&mut text)?;
    let text = String::from_utf8_lossy(&text).split_whitespace().collect::<Vec<_>>().join(" ");
    Err(io::Error::other(if text.is_empty() { status.to_string() } else { text }))
}

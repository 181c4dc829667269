//! The content of a folder, and the end of a log.

use danso_record::inert;
use maud::{Html, html};

use super::{address, page, size};

/// A file or folder.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct File {
    /// Its path, relative to the folder that is listed.
    pub name: String,
    /// Its size; `None` for a folder.
    pub bytes: Option<u64>,
}

/// A folder's page.
#[derive(Clone, Debug)]
pub struct Folder<'a> {
    /// Its path, relative to the folder that is served; empty for that folder itself.
    pub path: &'a str,
    /// Its entries, in order.
    pub files: &'a [File],
    /// The number of further entries.
    pub more: usize,
}

/// The end of a text.
#[derive(Clone, Debug)]
pub struct Tail<'a> {
    /// Its path, relative to the folder that is served.
    pub path: &'a str,
    /// Its last part.
    pub text: &'a str,
    /// Its total size.
    pub bytes: u64,
}

/// The maximum number of bytes of a log that are shown.
const MAX_TAIL_BYTES: usize = 64 << 10;

/// The page of a folder.
pub fn folder(about: &Folder<'_>) -> String {
    let body = html! {
        (breadcrumbs(about.path))
        section aria-label="Files" {
            @if about.files.is_empty() { p .none { "This folder is empty." } }
            @else { (table(about.path, about.files, "/files/")) }
            @if about.more > 0 { p .none { (about.more) " more files are not listed." } }
        }
    };
    page(if about.path.is_empty() { "files" } else { about.path }, None, body)
}

/// The page of a log's end.
pub fn tail(about: &Tail<'_>) -> String {
    let body = html! {
        (breadcrumbs(about.path))
        section aria-label="The end of the file" {
            p .none { (size(about.bytes)) " · " a href=(address("/files/", about.path)) download="" { "download the whole file" } }
            pre .tail.whole tabindex="0" { (inert::block(about.text, MAX_TAIL_BYTES)) }
        }
    };
    page(about.path, None, body)
}

/// Links to all parent folders.
fn breadcrumbs(path: &str) -> Html {
    let parts: Vec<&str> = path.split('/').filter(|part| !part.is_empty()).collect();
    html! {
        h1 .trail {
            a href="/files/" { "files" }
            @for (i, part) in parts.iter().enumerate() {
                " / "
                @if i + 1 == parts.len() { (inert::clip(part, 120)) }
                @else { a href=(address("/files/", &parts[..=i].join("/"))) { (inert::clip(part, 120)) } }
            }
        }
    }
}

/// A list of the entries below `path`.
pub(super) fn table(path: &str, files: &[File], prefix: &str) -> Html {
    let address = |name: &str| {
        if path.is_empty() {
            address(prefix, name)
        } else {
            address(prefix, &format!("{path}/{name}"))
        }
    };
    html! {
        div .scroller tabindex="0" role="group" aria-label="Files" {
            table {
                thead { tr { th { "Name" } th .num { "Size" } } }
                tbody {
                    @for file in files {
                        tr {
                            td .prose { a href=(address(&file.name)) { (inert::clip(&file.name, 200)) @if file.bytes.is_none() { "/" } } }
                            td .num { @match file.bytes { Some(bytes) => (size(bytes)), None => "folder" } }
                        }
                    }
                }
            }
        }
    }
}

//! The page: one self-contained file.

use std::sync::LazyLock;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use danso_record::{Record, inert};
use maud::{DOCTYPE, Html, html};
use sha2::{Digest as _, Sha256};

use crate::explorer;
use crate::section::{SECTIONS, TABS, anomalies, banner, tab};

const STYLE: &str = concat!(include_str!("page/style.css"), include_str!("page/explorer.css"));

/// The page's own script, in one scope; no other script runs on it.
const SOURCE: &str = concat!(
    "\"use strict\";(()=>{\n",
    include_str!("page/data.js"),
    include_str!("page/text.js"),
    include_str!("page/rows.js"),
    include_str!("page/paint.js"),
    include_str!("page/head.js"),
    include_str!("page/overview.js"),
    include_str!("page/dom.js"),
    include_str!("page/filter.js"),
    include_str!("page/slice.js"),
    include_str!("page/details.js"),
    include_str!("page/input.js"),
    include_str!("page/controls.js"),
    include_str!("page/timeline.js"),
    include_str!("page/tabs.js"),
    include_str!("page/log.js"),
    include_str!("page/main.js"),
    include_str!("page/copy.js"),
    "})();\n"
);

/// The script without its indentation and its comments of one line.
static SCRIPT: LazyLock<String> = LazyLock::new(|| {
    let is_comment =
        |line: &str| line.starts_with("//") || line.starts_with("/**") && line.ends_with("*/");
    SOURCE
        .lines()
        .map(str::trim)
        .filter(|line| !is_comment(line))
        .flat_map(|line| [line, "\n"])
        .collect()
});

/// The page loads nothing and runs no script but its own, whatever a target sent.
static POLICY: LazyLock<String> = LazyLock::new(|| {
    let hash = STANDARD.encode(Sha256::digest(&*SCRIPT));
    format!(
        "default-src 'none'; style-src 'unsafe-inline'; script-src 'sha256-{hash}'; \
         img-src data:; base-uri 'none'; form-action 'none'"
    )
});

/// The report as one self-contained page. It needs no network, and is readable without its script.
pub fn html(record: &Record<'_>) -> String {
    let sections: Vec<_> =
        SECTIONS.iter().filter_map(|section| Some((section, (section.render)(record)?))).collect();
    let explanations = &record.judgement.explanations;
    let ids = || {
        explanations
            .first()
            .map(|_| "explanation")
            .into_iter()
            .chain(sections.iter().map(|it| it.0.id))
    };
    let state = banner::BannerState::from_record(record);
    let title = format!("{} · {} · danso", state.word(), inert::brief(record.title, 80));
    let page: Html = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta http-equiv="Content-Security-Policy" content=(*POLICY);
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="color-scheme" content="light dark";
                meta name="referrer" content="no-referrer";
                meta name="generator" content=(concat!("danso ", env!("CARGO_PKG_VERSION")));
                title { (title) }
                link rel="icon" href=(state.favicon());
                style { (Html::from_already_escaped_const(STYLE)) }
            }
            body {
                a .skip href="#main" { "Skip to the findings" }
                (banner::render(record, explanations.first()))
                nav aria-label="Sections" {
                    @for (name, _) in TABS {
                        @if let Some(id) = ids().find(|id| tab(id) == name) {
                            a href={ "#" (id) } data-tab=(name) { (name) }
                        }
                    }
                    a #all href="#all" data-tab="All" { "All" }
                }
                main #main {
                    @if !explanations.is_empty() {
                        section #explanation data-tab=(tab("explanation")) aria-label="What happened" {
                            h2 .skip { "What happened" }
                            (anomalies::explained(record))
                        }
                    }
                    @for (section, content) in &sections {
                        section id=(section.id) data-tab=(tab(section.id)) aria-labelledby={ (section.id) "-title" } {
                            h2 id={ (section.id) "-title" } { (section.title) }
                            (content)
                        }
                    }
                }
                footer {
                    "Written by danso " (env!("CARGO_PKG_VERSION"))
                    ". This file needs no network and loads nothing."
                }
                @if let Some(data) = explorer::data(record) {
                    (data)
                    script { (Html::from_already_escaped_const(&SCRIPT)) }
                }
            }
        }
    };
    page.into_string()
}

//! What a hunt and the `danso shrink --schedule` that it has started pass to each other.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;
use serde::{Deserialize, Serialize};

use super::others::OtherRuns;
use super::sought::Sought;
use crate::common::files::write_whole;
use crate::run::repeat::Frequency;

/// What a hunt asks for.
#[derive(Debug, Serialize, Deserialize)]
pub struct ShrinkRequest {
    /// What must recur.
    pub sought: Sought,
    /// The deadline of the test. The run may have had a shortened one.
    pub deadline: Option<Duration>,
}

impl ShrinkRequest {
    /// Writes it as JSON.
    pub fn write(&self, file: &Path) -> anyhow::Result<()> {
        write_whole(file, &serde_json::to_vec(self)?)
    }

    /// Reads it.
    pub fn read(file: &Path) -> anyhow::Result<ShrinkRequest> {
        let name = || file.display().to_string();
        serde_json::from_slice(&std::fs::read(file).with_context(name)?).with_context(name)
    }
}

/// What is known about the smallest test.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct ShrinkSummary {
    /// How often the anomaly recurred, if that was counted.
    pub rate: Option<Frequency>,
    /// Which settings it needs, if that was found out.
    pub settings: Option<String>,
    /// Whether no smaller plan was found.
    pub is_whole: bool,
    /// The run folder that its heading describes.
    pub run: Option<PathBuf>,
    /// The reruns with other anomalies.
    pub others: OtherRuns,
}

impl ShrinkSummary {
    /// Writes it as JSON.
    pub fn write(&self, file: &Path) -> anyhow::Result<()> {
        write_whole(file, &serde_json::to_vec(self)?)
    }

    /// Reads it; empty if the search ended without one.
    pub fn read(file: &Path) -> anyhow::Result<ShrinkSummary> {
        let name = || file.display().to_string();
        match std::fs::read(file) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(ShrinkSummary::default()),
            bytes => serde_json::from_slice(&bytes.with_context(name)?).with_context(name),
        }
    }
}

//! Finds the image for this machine in an archive of `docker save`, an OCI layout, or a folder of
//! `podman save --format docker-dir`.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::Take;

use serde::Deserialize;

use crate::archive::Archive;
use crate::config::{Description, Document, runs_here, wrong_platform};
use crate::{Context, Error, Hash, limits};

/// An image in an archive.
pub(crate) struct Saved {
    archive: Archive,
    /// The configuration as it is stored.
    pub(crate) json: Vec<u8>,
    pub(crate) description: Description,
    /// The file of each layer.
    files: Vec<String>,
}

/// An element of Docker's `manifest.json`: the names of an image's files.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Files {
    config: String,
    layers: Option<Vec<String>>,
}

/// An OCI index or manifest.
#[derive(Deserialize)]
struct Manifest {
    manifests: Option<Vec<Descriptor>>,
    config: Option<Descriptor>,
    layers: Option<Vec<Descriptor>>,
}

#[derive(Deserialize)]
struct Descriptor {
    digest: String,
    platform: Option<Platform>,
    /// Signatures and similar attachments have it.
    #[serde(rename = "artifactType")]
    artifact_type: Option<String>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Platform {
    os: String,
    architecture: String,
    variant: String,
}

impl Descriptor {
    fn file(&self) -> Result<String, Error> {
        Ok(format!("blobs/sha256/{}", Hash::parse(&self.digest)?.0))
    }

    fn variant(&self) -> Option<&str> {
        self.platform.as_ref().map(|platform| platform.variant.as_str())
    }
}

impl Saved {
    pub(crate) fn find(archive: Archive) -> Result<Saved, Error> {
        let mut other_platforms = BTreeSet::new();
        let listed: Vec<Files> = if archive.find("manifest.json")?.is_some() {
            from_manifest(&archive.read_json("manifest.json")?)?
        } else if archive.find("index.json")?.is_some() {
            from_index(&archive, &mut other_platforms)?
        } else {
            let fix = "create it with `docker save`, not `docker export`";
            return Err(Error(format!("it has neither manifest.json nor index.json; {fix}")));
        };
        if listed.len() > limits::MANIFESTS {
            return Err(too_many_manifests());
        }
        let mut found: Option<(Vec<u8>, Description, Vec<String>)> = None;
        for Files { config, layers } in listed {
            let json = read_verified(&archive, &config)?;
            let document = Document::parse(&json)?;
            if !document.runs_here() {
                other_platforms.insert(document.platform());
            } else if found.as_ref().is_some_and(|(first, ..)| *first != json) {
                return Err(Error("it contains several images; save only one".to_owned()));
            } else {
                let description = document.describe(&Hash::from_content(&json))?;
                found = Some((json, description, layers.unwrap_or_default()));
            }
        }
        let Some((json, description, files)) = found else {
            other_platforms.remove("unknown/unknown");
            let platforms: Vec<_> = other_platforms.into_iter().take(8).collect();
            return Err(if platforms.is_empty() {
                Error("it contains no image; save the image again".to_owned())
            } else {
                wrong_platform(&platforms.join(", "))
            });
        };
        let (listed, expected) = (files.len(), description.layers.len());
        if listed != expected {
            let counts = format!("its manifest has {listed} layers, its configuration {expected}");
            return Err(Error(format!("{counts}; save the image again")));
        }
        Ok(Saved { archive, json, description, files })
    }

    /// The layer with this diff id, possibly compressed.
    pub(crate) fn layer(&self, id: &Hash) -> Result<Take<File>, Error> {
        match self.description.layers.iter().zip(&self.files).find(|(other, _)| *other == id) {
            Some((_, file)) => self.archive.open(file),
            None => Err(Error("the saved image does not contain it".to_owned())),
        }
    }
}

fn too_many_manifests() -> Error {
    Error(format!("it has over {} manifests; save only one image", limits::MANIFESTS))
}

/// The images of a `manifest.json`. Docker writes a list. Podman's `docker-dir` has the manifest of
/// one image, beside files that are named by their digests.
fn from_manifest(json: &[u8]) -> Result<Vec<Files>, Error> {
    if !json.trim_ascii_start().starts_with(b"{") {
        return serde_json::from_slice(json).context("invalid manifest.json");
    }
    let manifest: Manifest = serde_json::from_slice(json).context("invalid manifest.json")?;
    let Some(config) = manifest.config else { return Ok(Vec::new()) };
    let file = |blob: &Descriptor| Hash::parse(&blob.digest).map(|hash| hash.0);
    let layers = manifest.layers.iter().flatten().map(file).collect::<Result<_, _>>()?;
    Ok(vec![Files { config: file(&config)?, layers: Some(layers) }])
}

/// The images of an OCI layout, except those that an index assigns to other platforms.
fn from_index(archive: &Archive, others: &mut BTreeSet<String>) -> Result<Vec<Files>, Error> {
    let (mut images, mut pending, mut count) = (Vec::new(), vec!["index.json".to_owned()], 0);
    while let Some(name) = pending.pop() {
        count += 1;
        if count + pending.len() > limits::MANIFESTS {
            return Err(too_many_manifests());
        }
        let manifest: Manifest = serde_json::from_slice(&read_verified(archive, &name)?)
            .context(format_args!("invalid {name}"))?;
        if let Some(config) = manifest.config {
            let layers = manifest.layers.iter().flatten().map(Descriptor::file);
            let layers = Some(layers.collect::<Result<_, _>>()?);
            images.push(Files { config: config.file()?, layers });
        }
        let mut children = manifest.manifests.unwrap_or_default();
        children.retain(|child| match &child.platform {
            Some(Platform { os, architecture, .. }) if !runs_here(os, architecture) => {
                others.insert(format!("{os}/{architecture}"));
                false
            }
            _ => child.artifact_type.as_ref().is_none_or(|kind| is_image_type(kind)),
        });
        // The lowest variant runs on every processor of the architecture.
        let lowest = children.iter().filter_map(Descriptor::variant).min();
        for child in &children {
            if child.variant().is_none() || child.variant() == lowest {
                pending.push(child.file()?);
            }
        }
    }
    Ok(images)
}

/// Some tools give an image the media type of its configuration as its artifact type.
fn is_image_type(kind: &str) -> bool {
    kind.ends_with(".image.config.v1+json") || kind.ends_with(".container.image.v1+json")
}

/// Reads a JSON file, and compares it with the digest in its name, if it has one.
fn read_verified(archive: &Archive, name: &str) -> Result<Vec<u8>, Error> {
    let json = archive.read_json(name)?;
    let is_digest = Hash::parse(&format!("sha256:{name}")).is_ok();
    match name.strip_prefix("blobs/sha256/").or(is_digest.then_some(name)) {
        Some(digest) if Hash::from_content(&json).0 != digest => {
            Err(Error(format!("{name:?} does not match its digest; save the image again")))
        }
        _ => Ok(json),
    }
}

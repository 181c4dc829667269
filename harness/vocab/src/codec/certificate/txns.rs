//! Certificate files about transactions: [`TxnCertificate`]. They have `params`, which those about
//! single objects lack.
//!
//! In these files the level `causal` does not include the order of processes, as in the release that
//! introduced them. The level that does is stored as `strong-session-causal`.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::StoredHistory;
use crate::certificate::{Dependency, DependencyKind, TxnCertificate, TxnProof};
use crate::codec::json::{AsJson, FromJson, in_map, out_map};
use crate::codec::{FORMAT, ReadError, check_format};
use crate::{OpId, Value, Verdict};

#[derive(Serialize, Deserialize)]
struct Stored<V, M> {
    format: u32,
    model: String,
    params: M,
    history: StoredHistory,
    verdict: String,
    #[serde(skip_serializing_if = "Option::is_none", default = "Option::default")]
    serial: Option<Vec<u32>>,
    #[serde(skip_serializing_if = "Option::is_none", default = "Option::default")]
    snapshots: Option<Vec<u32>>,
    #[serde(skip_serializing_if = "Option::is_none", default = "Option::default")]
    cycles: Option<Vec<Vec<StoredStep<V>>>>,
    #[serde(skip_serializing_if = "Option::is_none", default = "Option::default")]
    anomaly: Option<StoredAnomaly<V>>,
}

#[derive(Serialize, Deserialize)]
struct StoredStep<V> {
    op: u32,
    kind: String,
    #[serde(skip_serializing_if = "Option::is_none", default = "Option::default")]
    key: Option<V>,
    #[serde(skip_serializing_if = "Option::is_none", default = "Option::default")]
    version: Option<u32>,
}

#[derive(Serialize, Deserialize)]
struct StoredAnomaly<V> {
    name: String,
    key: V,
    ops: Vec<u32>,
}

/// The bytes of a certificate file.
pub fn write(certificate: &TxnCertificate) -> Vec<u8> {
    let numbers = |ops: &[OpId]| Some(ops.iter().map(|op| op.0).collect::<Vec<_>>());
    let params = with_levels(certificate.params.clone(), &[("causal", "strong-session-causal")]);
    let mut stored = Stored {
        format: FORMAT,
        model: certificate.model.clone(),
        params: out_map(&params),
        history: StoredHistory::new(certificate.history),
        verdict: certificate.proof.verdict().word().to_owned(),
        serial: None,
        snapshots: None,
        cycles: None,
        anomaly: None,
    };
    match &certificate.proof {
        TxnProof::Serial(order) => stored.serial = numbers(order),
        TxnProof::Snapshots(events) => stored.snapshots = numbers(events),
        TxnProof::Cycles(cycles) => {
            stored.cycles = Some(cycles.iter().map(|cycle| store_steps(cycle)).collect());
        }
        TxnProof::Anomaly { name, key, ops } => {
            let ops = ops.iter().map(|op| op.0).collect();
            stored.anomaly = Some(StoredAnomaly { name: name.clone(), key: AsJson(key), ops });
        }
    }
    let mut bytes = serde_json::to_vec(&stored).unwrap_or_default();
    bytes.push(b'\n');
    bytes
}

/// The parameters with other names for some of the required levels.
fn with_levels(
    mut params: BTreeMap<String, Value>,
    renamed: &[(&str, &'static str)],
) -> BTreeMap<String, Value> {
    if let Some(levels) = params.get_mut("consistency")
        && let Some(text) = levels.str()
    {
        let names = text
            .split(',')
            .map(|name| renamed.iter().find(|(old, _)| *old == name).map_or(name, |(_, new)| new));
        *levels = names.collect::<Vec<_>>().join(",").into();
    }
    params
}

fn store_steps(cycle: &[Dependency]) -> Vec<StoredStep<AsJson<'_>>> {
    let steps = cycle.iter().map(|step| StoredStep {
        op: step.op.0,
        kind: step.kind.word().to_owned(),
        key: step.key.as_ref().map(AsJson),
        version: step.version.map(|op| op.0),
    });
    steps.collect()
}

/// Reads a certificate file; `None` if it is about a single object.
///
/// # Errors
/// If it is not in this format, or its proof is for another verdict.
pub fn read(bytes: &[u8]) -> Result<Option<TxnCertificate>, ReadError> {
    #[derive(Deserialize)]
    struct Kind {
        params: Option<serde::de::IgnoredAny>,
    }
    let kind: Kind = serde_json::from_slice(bytes).map_err(|e| ReadError::json(&e))?;
    if kind.params.is_none() {
        return Ok(None);
    }
    let stored: Stored<FromJson, BTreeMap<String, FromJson>> =
        serde_json::from_slice(bytes).map_err(|e| ReadError::json(&e))?;
    check_format(stored.format)?;
    let ids = |ops: Vec<u32>| ops.into_iter().map(OpId).collect::<Vec<_>>();
    let proof = match (stored.serial, stored.snapshots, stored.cycles, stored.anomaly) {
        (Some(order), None, None, None) => Some(TxnProof::Serial(ids(order))),
        (None, Some(events), None, None) => Some(TxnProof::Snapshots(ids(events))),
        (None, None, Some(cycles), None) => {
            let cycle = |steps: Vec<StoredStep<FromJson>>| steps.into_iter().map(load_step);
            let cycles = cycles.into_iter().map(|steps| cycle(steps).collect());
            Some(TxnProof::Cycles(cycles.collect::<Result<_, _>>()?))
        }
        (None, None, None, Some(StoredAnomaly { name, key, ops })) => {
            Some(TxnProof::Anomaly { name, key: key.0, ops: ids(ops) })
        }
        _ => None,
    };
    let verdict = Verdict::from_word(&stored.verdict);
    let Some(proof) = proof.filter(|proof| Some(proof.verdict()) == verdict) else {
        return Err(ReadError::whole(format!(
            "verdict `{}`: a certificate about transactions is `valid` with `serial` or \
             `snapshots`, or `invalid` with `cycles` or an `anomaly`",
            stored.verdict
        )));
    };
    let renamed = [("causal", "causal-cerone"), ("strong-session-causal", "causal")];
    Ok(Some(TxnCertificate {
        model: stored.model,
        params: with_levels(in_map(stored.params), &renamed),
        history: stored.history.load()?,
        proof,
    }))
}

fn load_step(step: StoredStep<FromJson>) -> Result<Dependency, ReadError> {
    let kind = DependencyKind::ALL.into_iter().find(|kind| kind.word() == step.kind);
    let wrong = || ReadError::whole(format!("`{}` is not a kind of dependency", step.kind));
    Ok(Dependency {
        op: OpId(step.op),
        kind: kind.ok_or_else(wrong)?,
        key: step.key.map(|key| key.0),
        version: step.version.map(OpId),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::certificate::Fingerprint;

    fn certificate(proof: TxnProof) -> TxnCertificate {
        let params = [("consistency".to_owned(), "serializable".into())].into();
        let history = Fingerprint { ops: 7, hash: 3 };
        TxnCertificate { model: "list-append".to_owned(), params, history, proof }
    }

    #[test]
    fn certificates_read_as_they_were_written() {
        let step = |op, kind, key: Option<&str>, version: Option<u32>| Dependency {
            op: OpId(op),
            kind,
            key: key.map(Into::into),
            version: version.map(OpId),
        };
        let cycle = vec![
            step(3, DependencyKind::Rw, Some("x"), Some(1)),
            step(5, DependencyKind::RealTime, None, None),
        ];
        let (name, ops) = ("G1a".to_owned(), vec![OpId(4), OpId(0)]);
        for proof in [
            TxnProof::Serial(vec![OpId(2), OpId(0)]),
            TxnProof::Snapshots(vec![OpId(2), OpId(0), OpId(2), OpId(0)]),
            TxnProof::Cycles(vec![cycle.clone(), cycle]),
            TxnProof::Anomaly { name, key: 5.into(), ops },
        ] {
            let certificate = certificate(proof);
            let bytes = write(&certificate);
            assert_eq!(read(&bytes).unwrap(), Some(certificate));
            assert!(crate::codec::certificate::read(&bytes).is_err());
        }
    }

    #[test]
    fn causal_in_a_file_is_the_level_without_the_order_of_processes() {
        let requiring = |levels: &str| TxnCertificate {
            params: [("consistency".to_owned(), levels.into())].into(),
            ..certificate(TxnProof::Serial(vec![OpId(2)]))
        };
        let text = String::from_utf8(write(&requiring("prefix,causal"))).unwrap();
        assert!(text.contains("\"prefix,strong-session-causal\""), "{text}");
        assert_eq!(read(text.as_bytes()).unwrap(), Some(requiring("prefix,causal")));
        let old = text.replace("strong-session-", "");
        assert_eq!(read(old.as_bytes()).unwrap(), Some(requiring("prefix,causal-cerone")));
    }

    #[test]
    fn mutated_certificates_are_read_without_panic() {
        let seed = write(&certificate(TxnProof::Serial(vec![OpId(2), OpId(0)])));
        crate::fuzz::mutate(&[&seed], 3_000, crate::fuzz::certificate);
    }

    #[test]
    fn other_files_are_refused() {
        let good = write(&certificate(TxnProof::Serial(vec![OpId(2)])));
        let good = String::from_utf8(good).unwrap();
        for (from, to) in [
            ("\"format\":1", "\"format\":2"),
            ("\"verdict\":\"valid\"", "\"verdict\":\"invalid\""),
            ("\"serial\":[2]", "\"serial\":[2],\"snapshots\":[2,2]"),
            ("\"serial\":[2]", "\"orders\":[[2]]"),
            ("}", ""),
        ] {
            assert!(good.contains(from), "{from}");
            assert!(read(good.replace(from, to).as_bytes()).is_err(), "{from} -> {to}");
        }
    }
}

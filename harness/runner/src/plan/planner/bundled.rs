//! Completes the settings of a bundled target and its workload.

use std::collections::BTreeMap;

use danso_adapters::bundled;
use danso_engine::target::parts::TargetParts;
use danso_vocab::{ParamSpec, Params, Value};

use super::{Overrides, ResolvedTest, choose_workload, declared};
use crate::plan::lookup;
use crate::plan::spec::{ErrorSubject, Spec};
use crate::plan::workload::RunWorkload;

const ADVICE: &str = "for others, add a [client] that sends its requests (danso help targets)";

/// Resolves a bundled target.
pub(super) fn resolve(spec: &Spec, own: &Overrides) -> anyhow::Result<ResolvedTest> {
    let about_target = |e: String| spec.blame(Some(ErrorSubject::Target), &e);
    let target = lookup::target(&spec.target).map_err(|e| about_target(e.to_string()))?;
    let nodes = spec.nodes.unwrap_or(target.nodes[0]);
    if !target.nodes.contains(&nodes) {
        let sizes: Vec<_> = target.nodes.iter().map(u16::to_string).collect();
        return Err(about_target(format!(
            "{} runs with {} nodes, not with {nodes}",
            target.name,
            sizes.join(", ")
        )));
    }
    let about_workload = |e: String| spec.blame(Some(ErrorSubject::Workload), &e);
    let workload = choose_workload(spec, own, Some(target.workloads[0]))?;
    let mut options = spec.options.clone();
    let client = bundled::take_client(&mut options);
    // A supplied workload or client is taken to fit the target.
    let vouched = own.workload.is_some() || own.connect.is_some() || client.is_some();
    let supported = match workload.is_custom() && !vouched {
        true => with_operations(target.workloads, &workload)
            .map_err(|why| about_workload(format!("{}: {why}", target.name)))?,
        false => workload.spec.name,
    };
    if !vouched && !target.workloads.contains(&supported) {
        let (target, known) = (target.name, target.workloads.join(", "));
        return Err(about_workload(format!(
            "{target} does not support the workload `{}`; it supports {known}; {ADVICE}",
            workload.spec.name
        )));
    }
    let mut options = danso_targets::in_millis(&options).map_err(about_target)?;
    let mut params = spec.params.clone();
    for (_, name, value) in target.params.iter().filter(|(of, ..)| *of == supported) {
        let (given, name) = match name.strip_prefix("options.") {
            Some(option) => (&mut options, option),
            None if supported != workload.spec.name => continue,
            None => (&mut params, *name),
        };
        given.entry(name.to_owned()).or_insert_with(value);
    }
    share_settings(target.options, workload.spec.params, &mut options, &mut params)
        .map_err(about_target)?;
    let options = Params::complete(target.options, &options)
        .map_err(|e| about_target(format!("{}: {e}", target.name)))?;
    let mut recipe =
        (target.build)(options.all()).map(TargetParts::from_target).map_err(about_target)?;
    let mut options = options.all().clone();
    if let Some(client) = client {
        let built =
            bundled::with_client(&recipe, client.clone(), nodes).map_err(|it| spec.report(&it))?;
        declared::validate_client(spec, own, &built, &client, &workload, &mut params)?;
        recipe = built.target;
        options.extend(client);
    }
    Ok(ResolvedTest { target: recipe, nodes, options, workload, params, network: "auto" })
}

/// The first of a target's workloads that has all operations of `custom`.
///
/// # Errors
/// If there is none: the operations of each.
fn with_operations(workloads: &[&str], custom: &RunWorkload) -> Result<&'static str, String> {
    let all = || workloads.iter().filter_map(|name| lookup::workload(name).ok());
    let found = all().find(|it| custom.names().all(|op| it.required().contains(&op)));
    found.map(|workload| workload.spec.name).ok_or_else(|| {
        let mut known: Vec<_> = all().map(|workload| workload.required().join(", ")).collect();
        known.dedup();
        format!(
            "its client does not have these operations; it has {}; {ADVICE}",
            known.join("; or ")
        )
    })
}

/// Settings that target and workload share must be equal, or a system would be checked against
/// settings that it never received: a setting given to one of them applies to both.
///
/// # Errors
/// If they are given different values.
fn share_settings(
    options: &[ParamSpec],
    params: &[ParamSpec],
    of_target: &mut BTreeMap<String, Value>,
    of_workload: &mut BTreeMap<String, Value>,
) -> Result<(), String> {
    for name in options.iter().map(|o| o.name).filter(|o| params.iter().any(|p| p.name == *o)) {
        match (of_target.get(name).cloned(), of_workload.get(name).cloned()) {
            (None, None) => {}
            (Some(value), None) => drop(of_workload.insert(name.to_owned(), value)),
            (None, Some(value)) => drop(of_target.insert(name.to_owned(), value)),
            (Some(one), Some(other)) if one == other => {}
            (Some(one), Some(other)) => {
                return Err(format!(
                    "options.{name} is {one}, but params.{name} is {other}: give one of them"
                ));
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_parameter_of_one_holds_for_both() {
        const SPECS: &[ParamSpec] =
            &[ParamSpec { name: "total", about: "", default: || Value::Nil }];
        let given = |total: i64| BTreeMap::from([("total".to_owned(), Value::Int(total))]);
        let none = BTreeMap::new();
        for (of_target, of_workload) in
            [(given(7), none.clone()), (none, given(7)), (given(7), given(7))]
        {
            let (mut of_target, mut of_workload) = (of_target, of_workload);
            share_settings(SPECS, SPECS, &mut of_target, &mut of_workload).unwrap();
            assert_eq!((of_target, of_workload), (given(7), given(7)));
        }
        assert!(share_settings(SPECS, SPECS, &mut given(7), &mut given(8)).is_err());
        let mut of_target = given(7);
        share_settings(SPECS, &[], &mut of_target, &mut BTreeMap::new()).unwrap();
    }
}

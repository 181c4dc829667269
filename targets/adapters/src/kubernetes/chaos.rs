//! Which faults a cluster can have, and their description as resources of Chaos Mesh
//! (`chaos-mesh.org/v1alpha1`).

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

use danso_engine::nemesis::DISK_ERRORS;
use danso_engine::target::platform::PlatformFault;
use danso_record::fault_kind;
use danso_sandbox::Unavailable;
use danso_sandbox::network::{Block, Link, Party, Policy};
use danso_vocab::time::parse_duration;
use danso_vocab::{NodeId, Value};
use nix::libc;
use serde_json::{Value as Json, json};

/// Arguments by name.
type Args = BTreeMap<String, Value>;

/// How a fault is injected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mechanism {
    /// SIGKILL, and then its pods are deleted.
    Kill,
    /// Signals from inside its containers.
    Pause,
    /// A resource of Chaos Mesh.
    Mesh(&'static Resource),
}

/// A kind of resource of Chaos Mesh.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Resource {
    /// Its name.
    pub(super) kind: &'static str,
    /// Its name in paths.
    pub(super) plural: &'static str,
    /// A fault that needs it.
    pub(super) example: &'static str,
    /// Whether a chaos-daemon on the pod's machine does the work.
    pub(super) daemon: bool,
}

pub(super) const NETWORK: Resource =
    Resource { kind: "NetworkChaos", plural: "networkchaos", example: "partition", daemon: true };
pub(super) const POD: Resource =
    Resource { kind: "PodChaos", plural: "podchaos", example: "stop", daemon: false };
const TIME: Resource =
    Resource { kind: "TimeChaos", plural: "timechaos", example: "clock", daemon: true };
pub(super) const IO: Resource =
    Resource { kind: "IOChaos", plural: "iochaos", example: "disk-slow", daemon: true };
const STRESS: Resource =
    Resource { kind: "StressChaos", plural: "stresschaos", example: "cpu", daemon: true };

/// All kinds that danso uses.
pub(super) const RESOURCES: [&Resource; 5] = [&NETWORK, &POD, &TIME, &IO, &STRESS];

/// How a fault is injected, if it can be.
///
/// # Errors
/// If Kubernetes and Chaos Mesh have no such fault, or not with these arguments.
pub(super) fn mechanism(kind: &str, args: &Args) -> Result<Mechanism, Unavailable> {
    let word = |name: &str| args.get(name).and_then(Value::str);
    let not = |name: &str, why: &str| {
        let value = args.get(name).map(ToString::to_string).unwrap_or_default();
        Err(Unavailable::new(format!("{name} = {value}: {why}"), format!("leave {name} out")))
    };
    let is = |name: &str, value: bool| args.get(name) == Some(&value.into());
    match kind {
        fault_kind::KILL | fault_kind::STOP if is("restart", false) => {
            not("restart", "Kubernetes always starts its pods again")
        }
        fault_kind::KILL | fault_kind::STOP if is("wipe", true) => {
            not("wipe", "danso deletes no volumes")
        }
        fault_kind::KILL => Ok(Mechanism::Kill),
        fault_kind::STOP if word("grace").is_some() => {
            not("grace", "the pod's own terminationGracePeriodSeconds applies")
        }
        fault_kind::STOP => Ok(Mechanism::Mesh(&POD)),
        fault_kind::PAUSE => Ok(Mechanism::Pause),
        fault_kind::PARTITION if !matches!(word("mode"), None | Some("drop")) => {
            not("mode", "NetworkChaos only drops packets")
        }
        fault_kind::PARTITION
        | fault_kind::DELAY
        | "loss"
        | "duplicate"
        | "reorder"
        | "corrupt"
        | "bandwidth" => {
            let clients = |name: &&&str| {
                let ends = args.get(**name).and_then(Value::list).unwrap_or_default();
                let mut ends = ends.iter().filter_map(Value::list).flatten();
                ends.any(|end| end.str() == Some("clients"))
            };
            let why = "clients are not pods, and NetworkChaos is used only between pods";
            if args.get("with").is_some_and(|with| with.str() != Some("peers")) {
                return not("with", why);
            }
            if let Some(name) = ["links", "cut"].iter().find(clients) {
                return not(name, why);
            }
            // It passes the correlation to netem, which then misses the share by far.
            if args.get("correlation").is_some_and(|share| !is_zero(share)) {
                return not("correlation", "NetworkChaos would affect fewer packets than `share`");
            }
            if is("fix-checksum", true) {
                return not("fix-checksum", "NetworkChaos does not adapt checksums");
            }
            Ok(Mechanism::Mesh(&NETWORK))
        }
        fault_kind::CLOCK if !matches!(word("mode"), None | Some("bump" | "jump-back")) => {
            not("mode", "TimeChaos only adds a fixed offset (bump, jump-back)")
        }
        fault_kind::CLOCK => Ok(Mechanism::Mesh(&TIME)),
        "disk-error" | "disk-slow" | "read-only" if args.contains_key("count") => {
            not("count", "IOChaos does not count")
        }
        "disk-error" | "disk-slow" | "read-only" => match args.get("files").and_then(Value::list) {
            Some(files) if files.len() > 1 => not("files", "IOChaos has a single pattern"),
            _ => Ok(Mechanism::Mesh(&IO)),
        },
        "cpu" | "memory" => Ok(Mechanism::Mesh(&STRESS)),
        _ => Err(Unavailable::new(
            "neither Kubernetes nor Chaos Mesh has such a fault",
            "choose another one, or describe it by commands ([faults.NAME] with inject and heal)",
        )),
    }
}

/// Whether a share is zero, as in `"0%"`.
fn is_zero(share: &Value) -> bool {
    crate::template::plain(share).trim_end_matches('%').trim().parse() == Ok(0.0)
}

/// What descriptions contain besides the fault.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct PodContext {
    pub(super) namespace: String,
    /// The names of the nodes' pods.
    pub(super) pods: Vec<String>,
    /// The node's container.
    pub(super) container: String,
    /// Where its volume is mounted.
    pub(super) volume: Option<String>,
    /// The mount points of all its volumes.
    pub(super) mounts: Vec<String>,
    /// Whether a pod uses the network of its machine.
    pub(super) has_host_network: bool,
    /// Its limits: processors, and bytes of memory.
    pub(super) cpu: Option<f64>,
    pub(super) memory: Option<u64>,
}

impl PodContext {
    /// Selects the pods of these nodes.
    fn select(&self, nodes: impl IntoIterator<Item = NodeId>) -> Json {
        let pods = nodes.into_iter().filter_map(|node| self.pods.get(node.index()));
        let pods: Vec<_> = pods.collect();
        let named = json!({ &self.namespace: pods });
        json!({"selector": {"namespaces": [&self.namespace], "pods": named}, "mode": "all"})
    }
}

/// The `spec` of each resource that a fault needs, without its duration.
///
/// # Errors
/// If the pods lack something that the fault needs: one line, with the fix.
pub(super) fn specs(fault: &PlatformFault, place: &PodContext) -> Result<Vec<Json>, String> {
    let PlatformFault { kind, args, nodes, links, policy, .. } = fault;
    let mut spec = place.select(nodes.iter().copied());
    let more = match kind.as_str() {
        fault_kind::KILL => {
            json!({"action": "container-kill", "containerNames": [&place.container]})
        }
        fault_kind::STOP => json!({"action": "pod-failure"}),
        fault_kind::CLOCK => {
            json!({"timeOffset": offset(args)?, "containerNames": [&place.container]})
        }
        "cpu" => {
            let limit = place.cpu.ok_or_else(|| unlimited("cpu", "processor"))?;
            let percent = args.get("percent").and_then(Value::int).unwrap_or(5).max(1);
            // The kernel divides the container's time evenly between busy threads.
            let workers = (limit * 100.0 / percent as f64).round().clamp(2.0, 65.0) as u64 - 1;
            let cpu = json!({"workers": workers, "load": 100});
            json!({"stressors": {"cpu": cpu}, "containerNames": [&place.container]})
        }
        "memory" => {
            let limit = place.memory.ok_or_else(|| unlimited("memory", "memory"))?;
            let max = args.get("max").and_then(Value::int).map(|mib| mib.cast_unsigned() << 20);
            let taken = limit.saturating_sub(max.unwrap_or(limit / 2));
            if taken == 0 {
                return Err(format!("max: the container is limited to {} MiB", limit >> 20));
            }
            let memory = json!({"workers": 1, "size": format!("{taken}B")});
            json!({"stressors": {"memory": memory}, "containerNames": [&place.container]})
        }
        "disk-error" | "disk-slow" | "read-only" => io(kind, args, place)?,
        _ => return network(links, policy, place),
    };
    merge(&mut spec, more);
    Ok(vec![spec])
}

/// Adds the entries of one object to another.
pub(super) fn merge(object: &mut Json, more: Json) {
    if let (Some(object), Json::Object(more)) = (object.as_object_mut(), more) {
        object.extend(more);
    }
}

fn unlimited(limit: &str, what: &str) -> String {
    format!(
        "the container has no {limit} limit, so the whole machine would lack {what}: set \
         resources.limits.{limit}"
    )
}

/// The offset of a clock in Go's notation.
fn offset(args: &Args) -> Result<String, String> {
    let text = args.get("by").and_then(Value::str).unwrap_or("1m").trim();
    let (sign, rest) = match text.strip_prefix('-') {
        Some(rest) => ("-", rest.trim_start()),
        None => ("", text.trim_start_matches('+').trim_start()),
    };
    let days = rest.strip_suffix('d').and_then(|days| days.trim().parse::<u64>().ok());
    let by = match days {
        Some(days) => Duration::from_secs(days.saturating_mul(86_400)),
        None => parse_duration(rest)?,
    };
    Ok(format!("{sign}{}ns", by.as_nanos()))
}

/// Operations, and what IOChaos calls them.
const METHODS: [(&str, &[&str]); 9] = [
    ("open", &["open"]),
    ("create", &["create", "mkdir", "mknod"]),
    ("read", &["read"]),
    ("write", &["write"]),
    ("fsync", &["fsync"]),
    ("truncate", &["setattr"]),
    ("remove", &["unlink", "rmdir"]),
    ("rename", &["rename"]),
    ("change", &["setattr"]),
];

fn io(kind: &str, args: &Args, place: &PodContext) -> Result<Json, String> {
    let volume = place.volume.as_deref().ok_or(
        "the container has no persistent volume: name the path of its data with `volume` in [target]",
    )?;
    let volume = volume.trim_end_matches('/');
    // IOChaos replaces a mount, so it needs the mount point even for a folder inside.
    let mounts = place.mounts.iter().map(|mount| mount.trim_end_matches('/'));
    let mounts = mounts.filter(|mount| Path::new(volume).starts_with(mount));
    let mount = mounts.max_by_key(|mount| mount.len()).unwrap_or(volume);
    let asked = match args.get("op") {
        Some(Value::List(ops)) => ops.iter().filter_map(Value::str).collect(),
        op => vec![op.and_then(Value::str).unwrap_or("write")],
    };
    // Files of a read-only disk can be opened, but an error would prevent that.
    let known = METHODS.iter().filter(|(op, _)| asked.contains(op));
    let known = known.filter(|(op, _)| kind != "read-only" || *op != "open");
    let methods: BTreeSet<&&str> = known.flat_map(|(_, methods)| *methods).collect();
    let files = match args.get("files") {
        Some(Value::List(files)) => files.first().and_then(Value::str),
        file => file.and_then(Value::str),
    };
    let path = match files {
        None => format!("{volume}/**/*"),
        Some(path) if path.contains('/') => format!("{volume}/{path}"),
        Some(name) => format!("{volume}/**/{name}"),
    };
    let share = args.get("share").and_then(Value::str).and_then(|s| s.strip_suffix('%'));
    let share: f64 = share.and_then(|s| s.trim().parse().ok()).unwrap_or(100.0);
    let mut spec = json!({
        "volumePath": mount,
        "path": path,
        "methods": methods,
        "percent": share.round().clamp(1.0, 100.0) as u64,
        "containerNames": [&place.container],
    });
    let name = args.get("errno").and_then(Value::str).unwrap_or("EIO");
    let errno = DISK_ERRORS.iter().find(|(known, _)| *known == name).map_or(libc::EIO, |e| e.1);
    merge(
        &mut spec,
        match kind {
            "disk-slow" => {
                let by = args.get("by").and_then(Value::str).unwrap_or("50ms");
                json!({"action": "latency", "delay": micros(parse_duration(by)?)})
            }
            "read-only" => json!({"action": "fault", "errno": libc::EROFS}),
            _ => json!({"action": "fault", "errno": errno}),
        },
    );
    Ok(spec)
}

fn micros(time: Duration) -> String {
    format!("{}us", time.as_micros())
}

/// One resource for all links between two groups of pods.
fn network(links: &[Link], policy: &Policy, place: &PodContext) -> Result<Vec<Json>, String> {
    if place.has_host_network {
        return Err("NetworkChaos does not work in pods with hostNetwork: remove it".to_owned());
    }
    let mut targets = BTreeMap::<NodeId, BTreeSet<NodeId>>::new();
    for link in links {
        let (Party::Node(from), Party::Node(to)) = (link.from, link.to) else {
            return Err("clients are not pods".to_owned());
        };
        targets.entry(from).or_default().insert(to);
    }
    let mut groups = BTreeMap::<BTreeSet<NodeId>, BTreeSet<NodeId>>::new();
    for (from, to) in targets {
        groups.entry(to).or_default().insert(from);
    }
    let mut groups: Vec<_> = groups.into_iter().map(|(to, from)| (from, to)).collect();
    let mut specs = Vec::new();
    while let Some((from, to)) = groups.pop() {
        let back = groups.iter().position(|(f, t)| (f, t) == (&to, &from));
        let direction = if back.map(|at| groups.remove(at)).is_some() { "both" } else { "to" };
        let mut spec = place.select(from);
        merge(&mut spec, json!({"direction": direction, "target": place.select(to)}));
        merge(&mut spec, effect(policy));
        specs.push(spec);
    }
    Ok(specs)
}

fn effect(policy: &Policy) -> Json {
    let percent = |share: f64| format!("{:.2}", share * 100.0);
    let chance = |name: &str, chance: danso_sandbox::network::Chance| {
        let (share, correlation) = (percent(chance.share), percent(chance.correlation));
        json!({"action": name, name: {name: share, "correlation": correlation}})
    };
    if policy.block != Block::Open {
        return json!({"action": "partition"});
    }
    for (name, of) in
        [("loss", policy.loss), ("duplicate", policy.duplicate), ("corrupt", policy.corrupt)]
    {
        if of.share > 0.0 {
            return chance(name, of);
        }
    }
    if let Some(rate) = policy.bandwidth {
        // Enough for a hundredth of a second, and for one packet of any length.
        let buffer = (rate / 800).clamp(65_536, 1 << 31);
        let bandwidth = json!({"rate": format!("{rate}bit"), "limit": buffer, "buffer": buffer});
        return json!({"action": "bandwidth", "bandwidth": bandwidth});
    }
    let (latency, jitter) = (micros(policy.delay.mean), micros(policy.delay.jitter));
    let mut delay = json!({"latency": latency, "jitter": jitter, "correlation": "0"});
    if policy.reorder.share > 0.0 {
        let correlation = percent(policy.reorder.correlation);
        let reorder = percent(policy.reorder.share);
        let reorder = json!({"reorder": reorder, "correlation": correlation, "gap": 1});
        merge(&mut delay, json!({"reorder": reorder}));
    }
    json!({"action": "delay", "delay": delay})
}

#[cfg(test)]
mod tests {
    use super::*;

    fn args(of: &[(&str, Value)]) -> Args {
        of.iter().map(|(name, value)| ((*name).to_owned(), value.clone())).collect()
    }

    #[test]
    fn a_correlation_is_refused() {
        for kind in ["loss", "duplicate", "reorder", "corrupt"] {
            assert!(mechanism(kind, &args(&[("correlation", "0%".into())])).is_ok());
            let refused = mechanism(kind, &args(&[("correlation", "25%".into())])).unwrap_err();
            assert_eq!(refused.fix, "leave correlation out");
        }
    }

    fn place() -> PodContext {
        let pods = ["db-0", "db-1", "db-2"].map(str::to_owned).to_vec();
        let (namespace, container) = ("shop".to_owned(), "db".to_owned());
        PodContext { namespace, pods, container, ..PodContext::default() }
    }

    fn cut(links: &[(u16, u16)]) -> Vec<(String, Json, Json)> {
        let links: Vec<_> =
            links.iter().map(|(a, b)| Link::nodes(NodeId(*a), NodeId(*b))).collect();
        let specs = network(&links, &Policy::CUT, &place()).unwrap();
        let pods = |of: &Json| of["selector"]["pods"]["shop"].clone();
        let specs = specs.iter().map(|spec| {
            assert_eq!(spec["action"], "partition");
            (spec["direction"].as_str().unwrap().to_owned(), pods(spec), pods(&spec["target"]))
        });
        specs.collect()
    }

    #[test]
    fn links_are_grouped_into_few_resources() {
        let isolated = cut(&[(1, 2), (1, 3), (2, 1), (3, 1)]);
        assert_eq!(isolated.len(), 1, "{isolated:?}");
        assert_eq!(isolated[0].0, "both");
        assert_eq!(cut(&[(2, 3)]), [("to".to_owned(), json!(["db-1"]), json!(["db-2"]))]);
        let all = cut(&[(1, 2), (1, 3), (2, 1), (2, 3), (3, 1), (3, 2)]);
        assert!(all.len() == 3 && all.iter().all(|(direction, ..)| direction == "to"), "{all:?}");
        let clients = Link { from: Party::Clients, to: Party::Node(NodeId(1)) };
        assert!(network(&[clients], &Policy::CUT, &place()).is_err());
    }

    #[test]
    fn what_chaos_mesh_cannot_do_is_refused_with_the_reason() {
        let refused = |kind: &str, name: &str, value: Value| {
            mechanism(kind, &args(&[(name, value)])).unwrap_err().to_string()
        };
        assert!(refused("kill", "restart", false.into()).contains("always starts"));
        assert!(refused("partition", "mode", "reject".into()).contains("drops"));
        assert!(refused("delay", "with", "clients".into()).contains("not pods"));
        let links = Value::List(vec![["clients", "n1"].map(str::to_owned).into()]);
        assert!(refused("partition", "links", links).contains("not pods"));
        assert!(refused("clock", "mode", "drift".into()).contains("fixed offset"));
        assert!(refused("power-failure", "x", 1.into()).contains("neither Kubernetes nor"));
        assert_eq!(mechanism("stop", &args(&[])), Ok(Mechanism::Mesh(&POD)));
        assert!(mechanism("stop", &args(&[("grace", "5s".into())])).is_err());
        for resource in RESOURCES {
            assert_eq!(mechanism(resource.example, &Args::new()), Ok(Mechanism::Mesh(resource)));
        }
    }

    #[test]
    fn pods_in_the_network_of_their_machine_have_no_network_faults() {
        let place = PodContext { has_host_network: true, ..place() };
        let refused = network(&[Link::nodes(NodeId(1), NodeId(2))], &Policy::CUT, &place);
        assert!(refused.unwrap_err().contains("hostNetwork"));
    }

    #[test]
    fn a_folder_inside_a_volume_is_selected_by_its_path() {
        let mounts = ["/var", "/var/db/", "/var/db/w"].map(str::to_owned).to_vec();
        let place = PodContext { volume: Some("/var/db/wal".to_owned()), mounts, ..place() };
        let spec = io("disk-slow", &Args::new(), &place).unwrap();
        assert_eq!(spec["volumePath"], "/var/db");
        assert_eq!(spec["path"], "/var/db/wal/**/*");
    }

    #[test]
    fn times_are_written_as_go_reads_them() {
        let of = |by: &str| offset(&args(&[("by", by.into())])).unwrap();
        assert_eq!(of("-90s"), "-90000000000ns");
        assert_eq!(of("2d"), "172800000000000ns");
        assert_eq!(of("+1m 30s"), "90000000000ns");
    }

    #[test]
    fn a_container_without_limits_or_volume_is_spared() {
        let fault = |kind: &str| PlatformFault {
            kind: kind.to_owned(),
            args: Args::new(),
            nodes: vec![NodeId(1)],
            links: Vec::new(),
            policy: Policy::default(),
            lasts: Duration::from_secs(1),
        };
        for (kind, why) in
            [("cpu", "no cpu limit"), ("memory", "no memory limit"), ("disk-slow", "`volume`")]
        {
            let error = specs(&fault(kind), &place()).unwrap_err();
            assert!(error.contains(why), "{error}");
        }
        let limited = PodContext { cpu: Some(2.0), memory: Some(64 << 20), ..place() };
        let spec = &specs(&fault("cpu"), &limited).unwrap()[0];
        assert_eq!(spec["stressors"]["cpu"]["workers"], 39);
        let spec = &specs(&fault("memory"), &limited).unwrap()[0];
        assert_eq!(spec["stressors"]["memory"]["size"], format!("{}B", 32 << 20));
    }
}

use danso_sandbox::network::Backend;
use danso_vocab::{Nodes, Start};

use super::*;

mod declarations;
mod declared;
mod platform;
mod roles;

fn args(entries: &[(&str, Value)]) -> BTreeMap<String, Value> {
    entries.iter().map(|(k, v)| ((*k).to_owned(), v.clone())).collect()
}

fn capabilities() -> Capabilities {
    let mut capabilities = Capabilities::new(Backend::Switch, true, Vec::new());
    capabilities.actions = vec![declared::action("compact", "one")];
    capabilities
}

fn context<'a>(nodes: &'a [NodeId], capabilities: &'a Capabilities, load: u64) -> DrawContext<'a> {
    DrawContext { nodes, capabilities, load: Duration::from_secs(load) }
}

/// Draws one fault for a cluster of this size.
pub(super) fn plan(
    kind: &str,
    entries: &[(&str, Value)],
    nodes: u16,
    seed: u64,
) -> Result<Fault, String> {
    let (nodes, capabilities) = (NodeId::all(nodes), capabilities());
    let context = context(&nodes, &capabilities, 10);
    find(kind).unwrap().draw(&args(entries), &context, &mut Rng::new(seed))
}

fn partition(entries: &[(&str, Value)], nodes: u16, seed: u64) -> Result<Fault, String> {
    plan("partition", entries, nodes, seed)
}

fn cut(fault: &Fault) -> Vec<(String, String)> {
    let links = fault.args.get("cut").unwrap().list().unwrap();
    links
        .iter()
        .map(|l| {
            let (a, b) = l.pair().unwrap();
            (a.to_string(), b.to_string())
        })
        .collect()
}

#[test]
fn kinds_are_unique_kebab_case_words() {
    let kinds: std::collections::BTreeSet<_> = NEMESES.iter().map(|n| n.kind()).collect();
    assert_eq!(kinds.len(), NEMESES.len());
    assert!(kinds.iter().all(|k| k.chars().all(|c| c.is_ascii_lowercase() || c == '-')));
}

#[test]
fn no_argument_is_also_one_of_the_timing() {
    for nemesis in NEMESES {
        let timing = |arg: &&Arg| timing::ARGS.iter().any(|t| arg.name == t.name);
        assert_eq!(nemesis.args().iter().find(timing), None, "{}", nemesis.kind());
    }
}

/// A plan has everything that was read, so the fault that is injected is the planned one.
#[test]
fn planned_arguments_read_back() {
    let command = [("inject", Value::from("true")), ("heal", "true".into())];
    for nemesis in NEMESES {
        let given = if nemesis.kind == "custom" { &command[..] } else { &[] };
        for seed in 0..50 {
            let fault = plan(nemesis.kind, given, 5, seed).unwrap();
            let (args, members) = (&fault.all_args(), NodeId::all(5));
            let hit = match &fault.nodes {
                Nodes::These(nodes) => nodes.clone(),
                _ => vec![NodeId(1)],
            };
            let mut none = Rng::new(0);
            let mut choices = Choices::planned(args, &members, &hit, &mut none);
            drop((nemesis.read)(&mut choices).unwrap());
            // The same rate has several spellings.
            let spelled = |args| Value::Map(args).to_string().replace("kbit", "000bit");
            let (_, again) = choices.finish();
            assert_eq!(spelled(again), spelled(args.clone()), "{}", nemesis.kind);
        }
    }
}

#[test]
fn invalid_arguments_are_refused_with_the_fix() {
    for (kind, args, say) in [
        ("disk-error", vec![("op", Value::from("fly"))], "not one of open, create"),
        ("disk-error", vec![("errno", "EFUN".into())], "EIO, ENOSPC"),
        ("disk-error", vec![("files", "[a".into())], "files: `[a`"),
        ("disk-error", vec![("count", 0.into())], "from 1"),
        ("disk-error", vec![("op", Value::List(Vec::new()))], "name at least one"),
        ("disk-slow", vec![("by", "5s".into())], "at most 2s"),
        ("disk-corruption", vec![("op", "fsync".into())], "read, write"),
        ("power-failure", vec![("torn", true.into())], "keep = \"50%\""),
        ("bit-flip", vec![("nodes", "majority".into())], "not a minority"),
        ("truncate", vec![("align", 7.into())], "512"),
        ("snapshot-restore", vec![("nodes", "all".into())], "not a minority"),
    ] {
        let error = plan(kind, &args, 3, 1).unwrap_err();
        assert!(error.contains(say), "{kind}: {error}");
    }
    plan("bit-flip", &[("nodes", "all".into()), ("guard", "chunks".into())], 3, 1).unwrap();
}

#[test]
fn one_is_cut_off_in_both_directions() {
    for seed in 0..20 {
        let links = cut(&partition(&[("shape", "one".into())], 3, seed).unwrap());
        assert_eq!(links.len(), 4);
        assert!(links.iter().all(|(a, b)| links.contains(&(b.clone(), a.clone()))));
    }
}

#[test]
fn one_way_is_one_way() {
    for seed in 0..20 {
        let links = cut(&partition(&[("shape", "one-way".into())], 5, seed).unwrap());
        assert_eq!(links.len(), 4);
        assert!(links.iter().all(|(a, b)| !links.contains(&(b.clone(), a.clone()))));
    }
}

#[test]
fn in_a_majorities_ring_everyone_hears_a_different_majority() {
    for n in [3u16, 4, 5, 7] {
        let links = cut(&partition(&[("shape", "majorities-ring".into())], n, 4).unwrap());
        let heard: std::collections::BTreeSet<Vec<String>> = NodeId::all(n)
            .iter()
            .map(|to| {
                let from = NodeId::all(n).into_iter().map(|f| f.to_string());
                from.filter(|f| !links.contains(&(f.clone(), to.to_string()))).collect()
            })
            .collect();
        assert_eq!(heard.len(), usize::from(n), "no two hear the same");
        assert!(heard.iter().all(|h| h.len() == usize::from(n / 2 + 1)));
    }
}

#[test]
fn majority_leaves_a_majority() {
    let fault = partition(&[("shape", "majority".into())], 5, 1).unwrap();
    let Nodes::These(minority) = &fault.nodes else { panic!("{fault:?}") };
    assert_eq!(minority.len(), 2);
    assert_eq!(cut(&fault).len(), 2 * 2 * 3);
}

#[test]
fn what_cannot_be_drawn_is_refused_with_the_fix() {
    let refused = |entries: &[(&str, Value)], say: &str| {
        let error = partition(entries, 3, 0).unwrap_err();
        assert!(error.contains(say), "{error}");
    };
    refused(&[("shape", "circle".into())], "majorities-ring");
    refused(&[("shape", "one".into()), ("nodes", "n9".into())], "no n9");
    refused(&[("shape", "minority-third".into())], "0 nodes");
    refused(&[("direction", "up".into())], "both, in, out");
    refused(&[("groups", Value::List(vec![["n1"].into()]))], "at least 2 groups");
    refused(&[("links", ["n1"].into())], "not a link");
}

fn draw_all(kind: &str, entries: &[(&str, Value)], load: u64) -> Result<Vec<Injection>, String> {
    let request = Request { kind: kind.to_owned(), args: args(entries) };
    let (nodes, capabilities) = (NodeId::all(3), capabilities());
    draw(&request, &context(&nodes, &capabilities, load), &mut Rng::new(5)).map_err(String::from)
}

#[test]
fn windows_follow_the_timing_arguments() {
    let starts = |injections: Vec<Injection>| -> Vec<f64> {
        injections.iter().map(|i| i.start.earliest().secs()).collect()
    };
    let every = [("every", Value::from("3s")), ("for", "1s".into())];
    assert_eq!(starts(draw_all("kill", &every, 10).unwrap()), [3.0, 6.0, 9.0]);
    let at = [("at", Value::from(["500ms", "2.5s"])), ("for", "1s".into())];
    assert_eq!(starts(draw_all("pause", &at, 10).unwrap()), [0.5, 2.5]);
    let on = draw_all("kill", &[("on", "became leader".into()), ("for", "50ms".into())], 10);
    let on = on.unwrap();
    assert!(matches!(&on[0].start, Start::OnLog { text, .. } if text == "became leader"));
    for (entries, say) in [
        (vec![("every", Value::from("3"))], "write 30s"),
        (vec![("every", "30s".into())], "no window"),
        (vec![("evry", "3s".into())], "no argument `evry`"),
        (vec![("every", "0s".into())], "longer than 0"),
    ] {
        let error = draw_all("kill", &entries, 10).unwrap_err();
        assert!(error.contains(say), "{error}");
    }
    assert!(draw_all("explode", &[], 10).unwrap_err().contains("partition, flap"));
}

#[test]
fn the_default_schedule_is_repeatable_and_meets_every_kind() {
    let (nodes, capabilities) = (NodeId::all(3), capabilities());
    let mut aims = std::collections::BTreeMap::<String, u32>::new();
    let mut unmet = Vec::new();
    for (seed, load) in (0..60).zip([5, 12, 20, 60].into_iter().cycle()) {
        let kinds = ["partition", "kill", "pause"].map(|k| find(k).unwrap());
        let context = context(&nodes, &capabilities, load);
        let style = Style::default();
        let draw = || auto(&kinds, &style, &context, &mut Rng::new(seed)).unwrap();
        let schedule = draw();
        assert_eq!(schedule, draw());
        for nemesis in kinds {
            if schedule.injections.iter().all(|i| i.fault.kind != nemesis.kind()) {
                unmet.push((seed, load, nemesis.kind()));
            }
        }
        for Injection { fault, .. } in &schedule.injections {
            let role = !matches!(fault.nodes, Nodes::These(_));
            assert_eq!(without_leader(fault).is_some(), role, "{fault:?}");
            *aims.entry(fault.nodes.to_string()).or_default() += 1;
        }
        for injection in &schedule.injections {
            let at = injection.start.earliest();
            let begun =
                |i: &&Injection| i.start.earliest() <= at && at < i.start.earliest() + i.lasts;
            assert!(schedule.injections.iter().filter(begun).count() <= 2, "two at a time");
        }
    }
    for aim in ["the current leaders", "the last leader", "n1,n2,n3", "n1", "n1,n2"] {
        assert!(aims.get(aim).is_some_and(|n| *n > 5), "{aims:?}");
    }
    assert!(unmet.iter().all(|(_, load, _)| *load < 20) && unmet.len() < 10, "{unmet:?}");
}

/// The kinds that are chosen automatically, and `more`.
fn usual(more: &[&str]) -> Vec<&'static Nemesis> {
    let chosen = |n: &&Nemesis| n.chosen_by_auto() || more.contains(&n.kind());
    NEMESES.iter().copied().filter(chosen).collect()
}

#[test]
fn faults_last_longer_than_the_failure_timeout_and_until_the_end() {
    let nodes = NodeId::all(5);
    for timeout in [None, Some(200), Some(1_000)].map(|ms| ms.map(Duration::from_millis)) {
        let mut capabilities = capabilities();
        capabilities.failure_timeout = timeout;
        let context = context(&nodes, &capabilities, 30);
        let least = timeout.unwrap_or(Duration::from_millis(500)) * 3 / 2;
        for seed in 0..20 {
            let schedule =
                auto(&usual(&[]), &Style::default(), &context, &mut Rng::new(seed)).unwrap();
            let partitions = schedule.injections.iter().filter(|i| i.fault.kind == "partition");
            assert!(partitions.clone().all(|i| i.lasts >= least), "seed {seed}");
            let end = |i: &Injection| i.start.earliest().since_start() + i.lasts;
            assert!(partitions.clone().any(|i| end(i) == context.load), "seed {seed}");
            assert!(schedule.injections.iter().all(|i| end(i) <= context.load), "seed {seed}");
        }
    }
}

/// The word of a fault that tells sequences apart.
fn word(injection: &Injection) -> String {
    let shape = injection.fault.args.get("shape").and_then(Value::str);
    format!("{} {}", injection.fault.kind, shape.unwrap_or_default()).trim().to_owned()
}

#[test]
fn the_second_fault_tests_what_the_first_has_left_behind() {
    let nodes = NodeId::all(3);
    let capabilities = Capabilities::new(Backend::Switch, true, vec!["leave", "join"]);
    let context = context(&nodes, &capabilities, 20);
    let mut pairs = std::collections::BTreeSet::new();
    for seed in 0..60 {
        let schedule =
            auto(&usual(&["clock"]), &Style::default(), &context, &mut Rng::new(seed)).unwrap();
        for (a, b) in overlaps(&schedule) {
            let same = a.fault.nodes == b.fault.nodes;
            assert!(
                [a, b].iter().any(|i| i.fault.kind != "membership"),
                "seed {seed}: {a:?} {b:?}"
            );
            pairs.insert((word(a), word(b), same));
        }
    }
    for (first, second, same) in [
        ("partition bridge", "crash-loop", true),
        ("partition one", "membership", false),
        ("partition one", "clock", true),
        ("clock", "partition one", true),
        ("partition one", "kill", false),
        ("delay", "kill", false),
    ] {
        let pair = (first.to_owned(), second.to_owned(), same);
        assert!(pairs.contains(&pair), "{pair:?} is not in {pairs:#?}");
    }
}

#[test]
fn once_there_is_no_fault_for_a_while() {
    let (nodes, mut capabilities) = (NodeId::all(3), capabilities());
    let timeout = Duration::from_millis(1_000);
    capabilities.failure_timeout = Some(timeout);
    let context = context(&nodes, &capabilities, 20);
    for seed in 0..20 {
        let schedule = auto(&usual(&[]), &Style::default(), &context, &mut Rng::new(seed)).unwrap();
        let (mut free, mut longest) = (Duration::from_secs(5), Duration::ZERO);
        for injection in &schedule.injections {
            let begin = injection.start.earliest().since_start();
            longest = longest.max(begin.saturating_sub(free));
            free = free.max(begin + injection.lasts);
        }
        assert!(longest >= timeout * 5 / 4, "seed {seed}: {longest:?}");
    }
}

#[test]
fn kinds_that_the_user_adds_are_drawn_often() {
    let (nodes, capabilities) = (NodeId::all(3), capabilities());
    let context = context(&nodes, &capabilities, 20);
    let (mut clocks, mut all) = (0, 0);
    for seed in 0..40 {
        let kinds = usual(&["clock"]);
        let schedule = auto(&kinds, &Style::default(), &context, &mut Rng::new(seed)).unwrap();
        clocks += schedule.injections.iter().filter(|i| i.fault.kind == "clock").count();
        all += schedule.injections.len();
    }
    assert!(clocks * 8 > all && clocks > 80, "{clocks} of {all}");
}

#[test]
fn one_kind_alone_comes_one_at_a_time() {
    let (nodes, capabilities) = (NodeId::all(3), capabilities());
    let context = context(&nodes, &capabilities, 20);
    let kinds = [find("delay").unwrap()];
    let schedule = auto(&kinds, &Style::default(), &context, &mut Rng::new(1)).unwrap();
    assert!(schedule.injections.len() > 8 && overlaps(&schedule).is_empty());
}

fn style(settings: &[(&str, Value)]) -> Style {
    let kinds: Vec<_> = NEMESES.iter().map(|n| n.kind()).collect();
    Style::parse(&args(settings), &kinds).unwrap()
}

/// All pairs of injections that are active at the same time.
fn overlaps(schedule: &danso_vocab::Schedule) -> Vec<(&Injection, &Injection)> {
    let window = |i: &Injection| (i.start.earliest(), i.start.earliest() + i.lasts);
    let mut pairs = Vec::new();
    for (k, a) in schedule.injections.iter().enumerate() {
        for b in &schedule.injections[k + 1..] {
            if window(a).0 < window(b).1 && window(b).0 < window(a).1 {
                pairs.push((a, b));
            }
        }
    }
    pairs
}

#[test]
fn a_style_is_kept() {
    let (nodes, capabilities) = (NodeId::all(5), capabilities());
    let context = context(&nodes, &capabilities, 60);
    let kinds = ["partition", "kill", "pause", "flap"].map(|k| find(k).unwrap());
    let settings = [
        ("at-once", Value::from(3)),
        ("exclusive", Value::List(vec![["kill", "pause"].into()])),
        ("keep-quorum", true.into()),
        ("calm", "4s".into()),
        ("storm", "8s".into()),
        ("recover", "3s".into()),
        ("weights", Value::from_entries([("flap", 0.into()), ("kill", 3.into())])),
        ("lasts", ["500ms", "2s"].into()),
    ];
    let style = style(&settings);
    let mut together = 0;
    for seed in 0..60 {
        let schedule = auto(&kinds, &style, &context, &mut Rng::new(seed)).unwrap();
        assert!(schedule.injections.len() > 8, "seed {seed}");
        for (a, b) in overlaps(&schedule) {
            together += 1;
            let mut both = [&*a.fault.kind, &*b.fault.kind];
            both.sort_unstable();
            assert_ne!(both, ["kill", "pause"], "seed {seed}");
        }
        for injection in &schedule.injections {
            assert_ne!(injection.fault.kind, "flap");
            let at = injection.start.earliest().secs() % 15.0;
            assert!((4.0..12.0).contains(&at), "seed {seed}: begins at {at}");
            assert!(at + injection.lasts.as_secs_f64() <= 12.001, "seed {seed}: heals late");
            let now = schedule.injections.iter().filter(|i| {
                let (from, at) = (i.start.earliest(), injection.start.earliest());
                from <= at && at < from + i.lasts
            });
            let faults = now.map(|i| (&i.fault, find(&i.fault.kind).unwrap().impairs(&i.fault)));
            assert!(quorum::left(&nodes, faults), "seed {seed}: no quorum");
        }
    }
    assert!(together > 60, "only {together} overlaps: the test tests nothing");
}

#[test]
fn a_swarm_leaves_kinds_out_and_differs_by_seed() {
    let (nodes, capabilities) = (NodeId::all(3), capabilities());
    let context = context(&nodes, &capabilities, 20);
    let kinds: Vec<_> = NEMESES.iter().copied().filter(|n| n.chosen_by_auto()).collect();
    let style = style(&[("swarm", true.into())]);
    let mut met = std::collections::BTreeSet::new();
    for seed in 0..80 {
        let draw = || auto(&kinds, &style, &context, &mut Rng::new(seed)).unwrap();
        let schedule = draw();
        assert_eq!(schedule, draw());
        let here: std::collections::BTreeSet<_> =
            schedule.injections.iter().map(|i| i.fault.kind.clone()).collect();
        assert!(here.len() < kinds.len(), "seed {seed} has every kind");
        met.extend(here);
    }
    assert_eq!(met.len(), kinds.len(), "some seed has each kind");
}

#[test]
fn what_is_in_the_way_moves_or_is_left_out() {
    let (nodes, capabilities) = (NodeId::all(3), capabilities());
    let context = context(&nodes, &capabilities, 10);
    let mut injections =
        draw_all("kill", &[("at", "1s".into()), ("for", "4s".into())], 10).unwrap();
    for (kind, at) in [("pause", "2s"), ("flap", "3s")] {
        let entries = [("at", at.into()), ("for", "3s".into())];
        injections.extend(draw_all(kind, &entries, 10).unwrap());
    }
    let (schedule, left_out) =
        arrange(injections.clone(), &style(&[("at-once", 1.into())]), &context);
    let starts: Vec<_> = schedule.injections.iter().map(|i| i.start.earliest().secs()).collect();
    assert_eq!(starts, [1.0, 5.1]);
    assert_eq!(left_out.len(), 1);
    assert!(left_out[0].to_string().contains("no free window"), "{left_out:?}");
    let (schedule, left_out) = arrange(injections, &Style::default(), &context);
    assert_eq!((schedule.injections.len(), left_out.len()), (3, 0));
}

#[test]
fn the_times_that_a_user_chooses_are_kept() {
    let (nodes, capabilities) = (NodeId::all(3), capabilities());
    let context = context(&nodes, &capabilities, 10);
    let mut injections = Vec::new();
    for at in ["1s", "2s"] {
        let entries = [("at", at.into()), ("for", "3s".into())];
        injections.extend(draw_all("kill", &entries, 10).unwrap());
    }
    for injection in &mut injections {
        injection.fault.kind = "membership".into();
    }
    let (schedule, left_out) = arrange(injections, &Style::default(), &context);
    let starts: Vec<_> = schedule.injections.iter().map(|i| i.start.earliest().secs()).collect();
    assert_eq!((starts, left_out), (vec![1.0, 2.0], Vec::new()));
}

#[test]
fn an_invalid_style_is_refused() {
    for (name, value, say) in [
        ("at-most", Value::from(1), "keep-quorum"),
        ("at-once", 0.into(), "1 to 1000"),
        ("exclusive", Value::List(vec![["kill", "explode"].into()]), "`explode`"),
        ("calm", "1s".into(), "storm"),
        ("lasts", ["2s", "1s"].into(), "longer"),
        ("weights", Value::from_entries([("kill", Value::from(-1))]), "0 to 1000"),
    ] {
        let error = Style::parse(&args(&[(name, value)]), &["kill", "pause"]).unwrap_err();
        assert!(error.to_string().contains(say), "{error}");
    }
}

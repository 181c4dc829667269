//! Faults that select or spare roles.

use danso_vocab::codec::json;

use super::*;
use crate::target::roles::Roles;

/// n1 to n3 are `db`, n4 and n5 `web`, n6 is `hotel`.
fn with_roles() -> Capabilities {
    let mut capabilities = capabilities();
    let roles = ["db", "db", "db", "web", "web", "hotel"];
    capabilities.roles = Roles::new(roles.map(str::to_owned).into());
    capabilities
}

fn table(text: &str) -> BTreeMap<String, Value> {
    json::from_str(&format!("{{{text}}}")).unwrap().map().unwrap().clone()
}

fn drawn(kind: &str, args: &str, seed: u64) -> Result<Fault, String> {
    let (nodes, capabilities) = (NodeId::all(6), with_roles());
    find(kind).unwrap().draw(&table(args), &context(&nodes, &capabilities, 10), &mut Rng::new(seed))
}

/// The nodes of a kill with these arguments, for all seeds.
fn selections(args: &str) -> Vec<String> {
    let all = (0..40).map(|seed| drawn("kill", args, seed).unwrap().nodes.to_string());
    all.collect::<std::collections::BTreeSet<_>>().into_iter().collect()
}

#[test]
fn selectors_name_roles() {
    for (args, expected) in [
        (r#""nodes":"hotel""#, &["n6"][..]),
        (r#""nodes":"web""#, &["n4,n5"]),
        (r#""nodes":"web:2""#, &["n5"]),
        (r#""nodes":["hotel","db:3","n1","n6"]"#, &["n6,n3,n1"]),
        (r#""nodes":"web:one""#, &["n4", "n5"]),
        (r#""nodes":"db:majority""#, &["n1,n2", "n1,n3", "n2,n3"]),
        (r#""nodes":"db:random(2)","spare":"db:1""#, &["n2,n3"]),
        (r#""spare":"db""#, &["n4", "n5", "n6"]),
        (r#""nodes":"all","spare":["db","web:1"]"#, &["n5,n6"]),
        (r#""nodes":"web","spare":"n4""#, &["n5"]),
    ] {
        assert_eq!(selections(args), expected, "{args}");
    }
}

#[test]
fn late_selectors_spare_the_other_roles() {
    let fault = drawn("kill", r#""nodes":"db:followers","spare":"n1""#, 1).unwrap();
    assert_eq!(
        (&fault.nodes, spared(&fault)),
        (&Nodes::Followers, [1, 4, 5, 6].map(NodeId).into())
    );
    let primaries = NodeId::all(3);
    let chosen = |selector: &str, seed| {
        let fault = drawn("kill", &format!(r#""nodes":"{selector}""#), seed).unwrap();
        assert_eq!(fault.nodes, Nodes::Primaries);
        chosen_primaries(&fault, primaries.clone())
    };
    assert_eq!(chosen("db:primaries", 1), primaries);
    let each: std::collections::BTreeSet<_> =
        (0..30).map(|seed| chosen("one-primary", seed)).collect();
    assert_eq!(Vec::from_iter(each), [[NodeId(1)], [NodeId(2)], [NodeId(3)]]);
}

#[test]
fn partitions_run_between_roles() {
    let links = |args: &str| {
        let mut links = cut(&drawn("partition", args, 1).unwrap());
        links.sort();
        links.iter().map(|(from, to)| format!("{from}>{to}")).collect::<Vec<_>>().join(" ")
    };
    let both = "n4>n6 n5>n6 n6>n4 n6>n5";
    assert_eq!(links(r#""nodes":"web","with":"hotel""#), both);
    assert_eq!(links(r#""groups":[["web"],["hotel"]]"#), both);
    assert_eq!(links(r#""links":[["web","hotel"],["web","web"]]"#), "n4>n5 n4>n6 n5>n4 n5>n6");
    assert_eq!(links(r#""nodes":"db","shape":"halves","with":"db""#), "n1>n2 n1>n3 n2>n1 n3>n1");
    let ring = links(r#""nodes":"db","shape":"majorities-ring""#);
    assert!(ring.contains("n3") && !ring.contains(['4', '5', '6']), "{ring}");
}

#[test]
fn mistakes_say_what_to_write() {
    for (kind, args, says) in [
        ("kill", r#""nodes":"hotle""#, "a role (db, web, hotel) or a list"),
        ("kill", r#""nodes":"hotle""#, "did you mean `hotel`?"),
        ("kill", r#""nodes":"hotle:one""#, "did you mean `hotel`?"),
        ("kill", r#""nodes":"web:3""#, "expected a number from 1 to 2"),
        ("kill", r#""nodes":"db:primarys""#, "did you mean `primaries`?"),
        ("kill", r#""nodes":["web:one"]"#, "write `web` or `web:1`"),
        ("kill", r#""nodes":"hotel:minority""#, "would be 0 nodes"),
        ("kill", r#""nodes":"hotel","spare":"n6""#, "only nodes that are spared (hotel/n6)"),
        ("kill", r#""spare":"db,web,hotel""#, "spare: all nodes are spared"),
        ("delay", r#""nodes":"web","with":"bd""#, "did you mean `db`?"),
        ("delay", r#""with":"db""#, "add nodes"),
        ("partition", r#""nodes":"hotel","with":"hotel""#, "cuts no link"),
    ] {
        let error = drawn(kind, args, 1).unwrap_err();
        assert!(error.contains(says), "{args}: {error}");
    }
}

#[test]
fn drawn_schedules_never_select_a_spared_node() {
    let (nodes, capabilities) = (NodeId::all(6), with_roles());
    let context = context(&nodes, &capabilities, 60);
    let kinds: Vec<_> = NEMESES.iter().copied().filter(|kind| kind.chosen_by_auto()).collect();
    for (settings, left) in [
        (r#""spare":"db""#, &[4, 5, 6][..]),
        (r#""nodes":"web""#, &[4, 5]),
        (r#""nodes":["web","hotel"],"spare":"web""#, &[6]),
    ] {
        let style = Style::parse(&table(settings), &[]).unwrap();
        let others: Vec<_> = nodes.iter().copied().filter(|n| !left.contains(&n.0)).collect();
        for seed in 0..20 {
            let schedule = auto(&kinds, &style, &context, &mut Rng::new(seed)).unwrap();
            assert!(schedule.injections.len() > 5, "{settings}");
            for Injection { fault, .. } in &schedule.injections {
                let mut hit = Vec::from_iter(without_leader(fault));
                if let Nodes::These(these) = &fault.nodes {
                    hit.extend(these);
                }
                assert!(!hit.is_empty() && hit.iter().all(|n| left.contains(&n.0)), "{fault:?}");
                assert_eq!(spared(fault), others);
            }
        }
    }
}

#[test]
fn faults_of_other_plans_are_made_to_spare_nodes() {
    let (nodes, capabilities) = (NodeId::all(6), with_roles());
    let mut injections = Vec::new();
    for selector in ["db", "web", "primaries"] {
        let args = table(&format!(r#""nodes":"{selector}","at":"1s""#));
        let request = Request { kind: "kill".to_owned(), args };
        let context = context(&nodes, &capabilities, 10);
        injections.extend(draw(&request, &context, &mut Rng::new(1)).unwrap());
    }
    spare(&mut injections, &[NodeId(2)]);
    let left: Vec<_> =
        injections.iter().map(|i| (i.fault.nodes.clone(), spared(&i.fault))).collect();
    let web = Nodes::These(vec![NodeId(4), NodeId(5)]);
    assert_eq!(left, [(web, vec![NodeId(2)]), (Nodes::Primaries, vec![NodeId(2)])]);
}

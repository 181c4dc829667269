//! Single cases, and the comparison with a literal definition on random histories.

use danso_vocab::codec::json;
use danso_vocab::event::note;
use danso_vocab::{HistoryBuilder, Note, Outcome, Process, Rng, Time, Verdict};

use super::*;

/// An operation: its node, name, key, argument and outcome. Without a name, the closing phase begins.
type Row = (u16, &'static str, u64, Value, Outcome);

fn history(rows: &[Row]) -> History {
    let mut builder = HistoryBuilder::new();
    for (nth, (node, f, key, arg, outcome)) in (0..).zip(rows) {
        let (time, process) = (2 * u64::from(nth), Process(nth));
        if f.is_empty() {
            builder.note(Time(time), Note::new(note::PHASE, "closing")).unwrap();
            continue;
        }
        let key = Some(format!("k{key}").into());
        builder.invoke(Time(time), process, Some(NodeId(*node)), f, key, arg.clone()).unwrap();
        builder.complete(Time(time + 1), process, None, outcome.clone()).unwrap();
    }
    builder.finish()
}

fn closing() -> Row {
    (0, "", 0, Value::Nil, Outcome::Ok(Value::Nil))
}

fn outcome(word: &str) -> Outcome {
    match word {
        "ok" => Outcome::Ok(Value::Nil),
        "fail" => Outcome::Fail("refused".into()),
        _ => Outcome::Info("timeout".into()),
    }
}

/// `add` must occur once, and `tag` at least once.
fn checker(declares: bool) -> Documents {
    let edit = |f: &str, is_once| (f.to_owned(), Edit { paths: vec![Vec::new()], is_once });
    let read = BTreeSet::from(["read".to_owned()]);
    Documents {
        compared: read.clone(),
        reads: read,
        ignored: ["read.node".to_owned()].into(),
        unordered: ["read.tags".to_owned()].into(),
        undeclared: if declares { BTreeSet::new() } else { ["add".to_owned()].into() },
        edits: if declares {
            [edit("add", true), edit("tag", false)].into()
        } else {
            BTreeMap::new()
        },
    }
}

/// The finding if the first read is empty, and after these edits each node ends with one of these states.
fn finding(declares: bool, edits: &[(&'static str, &str, &str)], states: &[&str]) -> Finding {
    let read =
        |node, state| (node, "read", 0, Value::Nil, Outcome::Ok(json::from_str(state).unwrap()));
    let mut rows = vec![read(1, "{}")];
    rows.extend(edits.iter().map(|(f, value, word)| (1, *f, 0, (*value).into(), outcome(word))));
    rows.push(closing());
    rows.extend((1..).zip(states).map(|(node, state)| read(node, *state)));
    checker(declares).check(&history(&rows), &Limits::default())
}

#[track_caller]
fn expect(finding: &Finding, result: &str, reason: &str) {
    let found = finding.anomalies.first().map_or(finding.verdict.word(), |first| &first.name);
    assert!(found == result && finding.reason.contains(reason), "{found}: {}", finding.reason);
}

#[test]
fn values_occur_only_as_a_whole() {
    let with = |state: &str| finding(true, &[("add", "todo-1", "ok")], &[state, state]);
    for state in [r#"{"todo-1": true}"#, r#"[[{"id": "todo-1"}]]"#, r#""todo-12todo-1, é""#] {
        expect(&with(state), "valid", "none of 1 acknowledged edit is lost");
    }
    for state in [r#"["todo-12"]"#, r#"["subtodo-1"]"#, r#"{"node": "todo-1", "a": 1}"#] {
        expect(&with(state), "lost-edit", "no final read of k0 has todo-1");
    }
    expect(&with(r#""todo-1 todo-1""#), "duplicate-edit", "at n1 has todo-1 2 times");
}

#[test]
fn what_was_not_tested_is_never_valid() {
    let add = [("add", "todo-1", "ok")];
    let unchecked =
        |finding: Finding| Vec::from_iter(finding.unchecked.iter().map(|it| it.property));
    assert_eq!(unchecked(finding(false, &add, &["[1]", "[1]"])), [Property::LostEdits]);
    let unanswered = [("add", "todo-1", "info")];
    assert_eq!(unchecked(finding(true, &unanswered, &["[1]", "[1]"])), [Property::LostEdits]);
    assert_eq!(unchecked(finding(true, &add, &[r#"["todo-1"]"#; 2])), []);
    expect(&finding(false, &add, &["{}", r#"{"node": 2}"#]), "unknown", "no read shows a change");
    expect(&finding(false, &add, &["[1]"]), "unknown", "clients read only one node");
    expect(&finding(true, &add, &[r#"["todo-1"]"#]), "valid", "compared with no other");
    expect(&finding(true, &add, &[]), "unknown", "no read of k0 succeeded after its last update");
}

#[test]
fn a_divergence_has_its_first_path_and_the_edits_of_that() {
    let edits = [("add", "todo-1", "ok"), ("add", "todo-2", "info"), ("tag", "t-3", "info")];
    let long = |end: &str| format!("{:?}", "word ".repeat(9) + end);
    let todos = |done: bool| format!(r#"{{"todos": [0, {{"id": "todo-1", "done": {done}}}]}}"#);
    for (one, other, place, edit) in [
        (todos(true), todos(false), "read.todos[1].done is false at n3 but true at n1 and n2", 1),
        (
            r#"{"tags": ["u", "t-3"]}"#.into(),
            r#"{"tags": ["u"]}"#.into(),
            "read.tags[] is absent at n3 but t-3",
            3,
        ),
        (long("todo-2 x"), long("todo-23"), "read (from character 46) is todo-23 at n3", 2),
        (
            r#"{"todo-2": {"n": 1}}"#.into(),
            r#"{"todo-2": {}}"#.into(),
            "read.todo-2.n is absent at n3",
            2,
        ),
    ] {
        let found = finding(false, &edits, &[&one, &one, &other]);
        expect(&found, "divergence", place);
        let ops = &found.anomalies[0].ops;
        assert_eq!((ops.len(), ops[2].0 / 2), (3, edit), "{place}");
    }
}

#[test]
fn labels_have_the_path_of_an_edit_and_advice_has_a_field_that_does_not_exist() {
    let state = r#"{"a": ["x-1"], "b": [{"text": "todo-1 todo-1"}]}"#;
    let explained = |found: Finding| found.anomalies[0].lines().concat();
    let twice = explained(finding(true, &[("add", "todo-1", "ok")], &[state, state]));
    assert!(twice.contains("read.b[].text has todo-1 2 times"), "{twice}");
    let differing = explained(finding(false, &[], &["[1]", "[2]"]));
    assert!(differing.contains("workload.ignore has read.node, but"), "{differing}");
}

/// A state, as the definition sees it.
#[derive(Clone, Default, PartialEq)]
struct Plain {
    items: Vec<String>,
    text: Vec<String>,
    tags: Vec<String>,
}

impl Plain {
    fn count(&self, value: &str) -> usize {
        self.items.iter().chain(&self.text).chain(&self.tags).filter(|it| *it == value).count()
    }

    fn equals(&self, other: &Plain) -> bool {
        let times = |tags: &[String], tag: &String| tags.iter().filter(|it| *it == tag).count();
        let mut tags = self.tags.iter().chain(&other.tags);
        self.items == other.items
            && self.text == other.text
            && tags.all(|tag| times(&self.tags, tag) == times(&other.tags, tag))
    }

    fn result(&self, node: u16) -> Outcome {
        let list = |all: &[String]| Value::List(all.iter().map(|it| it.as_str().into()).collect());
        let item = |id: &String| Value::from_entries([("id", id.as_str().into())]);
        Outcome::Ok(Value::from_entries([
            ("items", Value::List(self.items.iter().map(item).collect())),
            ("text", self.text.concat().into()),
            ("tags", list(&self.tags)),
            ("node", i64::from(node).into()),
        ]))
    }

    fn part(&mut self, rng: &mut Rng) -> &mut Vec<String> {
        match rng.below(3) {
            0 => &mut self.items,
            1 => &mut self.text,
            _ => &mut self.tags,
        }
    }

    fn damage(&mut self, rng: &mut Rng) {
        let part = self.part(rng);
        match rng.below(3) {
            0 => _ = part.pop(),
            1 => part.extend(part.first().cloned()),
            _ => part.reverse(),
        }
    }
}

/// What happened to one key.
#[derive(Default)]
struct Key {
    edits: Vec<(&'static str, String, &'static str)>,
    /// Each successful read with its node, and whether it is one of the closing phase.
    reads: Vec<(u16, Plain, bool)>,
}

/// The anomalies and the verdict by the definition in the manual.
fn literal(
    keys: &[Key],
    nodes: &BTreeSet<u16>,
    declares: bool,
) -> (BTreeSet<&'static str>, Verdict) {
    let (mut names, mut is_complete, mut has_changed, mut has_edit) =
        (BTreeSet::new(), true, false, false);
    for key in keys {
        let last = |node: &u16| key.reads.iter().rfind(|read| read.0 == *node && read.2);
        let finals = Vec::from_iter(nodes.iter().filter_map(last).map(|read| &read.1));
        let is_used = !finals.is_empty() || key.edits.iter().any(|edit| edit.2 != "fail");
        is_complete &= !is_used || finals.len() == nodes.len() && !finals.is_empty();
        has_changed |= key.reads.iter().any(|a| key.reads.iter().any(|b| !a.1.equals(&b.1)));
        if finals.iter().any(|a| finals.iter().any(|b| !a.equals(b))) {
            names.insert("divergence");
        }
        if !declares || finals.is_empty() {
            continue;
        }
        for (f, value, word) in &key.edits {
            let occurs = |least: usize| finals.iter().any(|state| state.count(value) >= least);
            (has_edit, has_changed) = (has_edit || *word == "ok", has_changed || occurs(1));
            names.extend((*word == "ok" && !occurs(1)).then_some("lost-edit"));
            names.extend((*word == "fail" && occurs(1)).then_some("failed-edit"));
            names.extend((*word != "fail" && *f == "add" && occurs(2)).then_some("duplicate-edit"));
        }
    }
    let has_final = keys.iter().any(|key| key.reads.iter().any(|read| read.2));
    let is_tested = is_complete && has_final && has_changed && (nodes.len() > 1 || has_edit);
    let otherwise = if is_tested { Verdict::Valid } else { Verdict::Unknown };
    let verdict = if names.is_empty() { otherwise } else { Verdict::Invalid };
    (names, verdict)
}

fn random_run(rng: &mut Rng) -> (Vec<Row>, Vec<Key>) {
    let nodes = 1 + rng.below(3) as u16;
    let mut keys = Vec::from_iter((0..=rng.below(2)).map(|_| Key::default()));
    let (mut rows, mut states) = (Vec::new(), vec![Plain::default(); keys.len()]);
    for number in 1..=rng.below(25) {
        let (key, node) = (rng.below(keys.len() as u64), 1 + rng.below(nodes.into()) as u16);
        let state = &mut states[key as usize];
        if rng.chance(1, 4) {
            rows.push((node, "read", key, Value::Nil, state.result(node)));
            keys[key as usize].reads.push((node, state.clone(), false));
            continue;
        }
        let (f, value) = (*rng.pick(&["add", "tag"]).unwrap(), format!("v-{number}"));
        let word = *rng.pick(&["ok", "ok", "info", "fail"]).unwrap();
        let takes_effect = word == "ok" || word == "info" && rng.chance(1, 2);
        if takes_effect != rng.chance(1, 40) {
            state.part(rng).push(value.clone());
        }
        rows.push((node, f, key, value.as_str().into(), outcome(word)));
        keys[key as usize].edits.push((f, value, word));
    }
    rows.push(closing());
    for (key, state) in (0..).zip(&mut states) {
        if rng.chance(1, 5) {
            state.damage(rng);
        }
        for node in (0..=rng.below(2)).flat_map(|_| 1..=nodes) {
            let mut own = state.clone();
            rng.shuffle(&mut own.tags);
            if rng.chance(1, 10) {
                own.damage(rng);
            }
            let fails = rng.chance(1, 15);
            rows.push((
                node,
                "read",
                key,
                Value::Nil,
                if fails { outcome("fail") } else { own.result(node) },
            ));
            keys[key as usize].reads.extend((!fails).then_some((node, own, true)));
        }
    }
    (rows, keys)
}

#[test]
fn random_histories_are_judged_as_the_definition_judges_them() {
    let mut counts = BTreeMap::<&str, u32>::new();
    for case in 0..2_000 {
        let rng = &mut Rng::new(105).split(&case.to_string());
        let ((rows, keys), declares) = (random_run(rng), rng.chance(2, 3));
        let nodes = rows.iter().filter(|row| row.1 == "read").map(|row| row.0).collect();
        let (names, verdict) = literal(&keys, &nodes, declares);
        let finding = checker(declares).check(&history(&rows), &Limits::default());
        let found = BTreeSet::from_iter(finding.anomalies.iter().map(|it| &*it.name));
        assert_eq!((&found, finding.verdict), (&names, verdict), "case {case}: {}", finding.reason);
        for word in names.into_iter().chain([verdict.word()]) {
            *counts.entry(word).or_default() += 1;
        }
    }
    assert_eq!(counts.values().filter(|count| **count > 20).count(), 7, "{counts:?}");
}

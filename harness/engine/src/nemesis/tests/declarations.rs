//! The declarations of arguments agree with the code that reads them.

use danso_vocab::codec::json;

use super::*;

/// Other arguments without which this one is rejected or ignored.
fn companions(kind: &str, name: &str) -> Vec<(&'static str, Value)> {
    let mode = |mode: &str| vec![("mode", mode.into())];
    let links = || parse(r#"[["n1"], ["n2"]]"#);
    let mut companions = match (kind, name) {
        ("http", "status") => mode("status"),
        ("http", "by") => mode("delay"),
        ("http", "bytes") => mode("truncate"),
        ("clock", "by") => mode("bump"),
        ("clock", "rate" | "monotonic") => mode("drift"),
        ("clock", "period") => mode("strobe"),
        ("clock", "over") => vec![("mode", "slew".into()), ("by", "1s".into())],
        ("partition", "shape") => vec![("groups", links()), ("links", parse(r#"[["n1", "n2"]]"#))],
        ("custom", _) => vec![("inject", "true".into()), ("heal", "true".into())],
        (_, "torn") => vec![("keep", "50%".into())],
        (_, "nth" | "hold" | "preceded-by" | "reached-by" | "armed-for" | "first-start") => {
            vec![("point", "write log".into())]
        }
        (_, "message" | "once-per-op") => vec![("point", "app -> db COMMIT".into())],
        (_, "when") => vec![("after", "crash".into())],
        (_, "until-when") => vec![("until", "crash".into())],
        (_, "delay") => vec![("on", "ready".into())],
        _ => Vec::new(),
    };
    companions.retain(|(other, _)| *other != name);
    companions
}

fn parse(text: &str) -> Value {
    json::from_str(text).unwrap_or_else(|error| panic!("{text}: {error}"))
}

/// Draws a fault with `value` for its argument, under the name `given_as`.
fn drawn(nemesis: &Nemesis, given_as: &str, value: Option<Value>) -> Result<Fault, String> {
    let mut given = args(&companions(nemesis.kind, nemesis.arg(given_as).unwrap().name));
    given.extend(value.map(|value| (given_as.to_owned(), value)));
    let (nodes, capabilities) = (NodeId::all(5), capabilities());
    nemesis.draw(&given, &context(&nodes, &capabilities, 30), &mut Rng::new(7))
}

fn all_args() -> impl Iterator<Item = (&'static Nemesis, &'static Arg)> {
    NEMESES.iter().flat_map(|nemesis| nemesis.args.iter().map(move |arg| (*nemesis, arg)))
}

fn request(kind: &str, entries: &[(&str, Value)]) -> Result<Vec<Injection>, String> {
    let (nodes, capabilities) = (NodeId::all(5), capabilities());
    let request = Request { kind: kind.to_owned(), args: args(entries) };
    draw(&request, &context(&nodes, &capabilities, 30), &mut Rng::new(7)).map_err(String::from)
}

#[test]
fn examples_words_and_bounds_are_accepted_and_other_values_rejected() {
    for (nemesis, arg) in all_args() {
        let (mut valid, mut invalid) = (vec![parse(arg.example)], vec![parse("{}")]);
        match arg.kind {
            ArgKind::Word(words) | ArgKind::Words(words) | ArgKind::WordOrNames(words) => {
                valid.extend(words.iter().map(|word| Value::from(*word)));
                invalid.push("other".into());
            }
            ArgKind::Integer { min, max } => {
                let (min, max) = (min.cast_signed(), max.cast_signed());
                valid.extend([min.into(), max.into()]);
                invalid.extend(
                    [Some(min - 1), max.checked_add(1)].into_iter().flatten().map(Value::from),
                );
            }
            _ => {}
        }
        let name = format!("{} {}", nemesis.kind, arg.name);
        for value in valid {
            assert_eq!(
                drawn(nemesis, arg.name, Some(value.clone())).err(),
                None,
                "{name} = {value}"
            );
        }
        for value in invalid {
            let error = drawn(nemesis, arg.name, Some(value.clone())).err();
            assert!(error.is_some_and(|error| error.contains(arg.name)), "{name} = {value}");
        }
    }
}

#[test]
fn declared_defaults_are_those_that_apply() {
    for (nemesis, arg) in all_args() {
        let without = drawn(nemesis, arg.name, None);
        let name = format!("{} {}", nemesis.kind, arg.name);
        assert_eq!(without.is_err(), arg.default == ArgDefault::Required, "{name}");
        if let ArgDefault::Value(default) = arg.default {
            assert_eq!(drawn(nemesis, arg.name, Some(parse(default))), without, "{name}");
        }
    }
}

#[test]
fn examples_and_defaults_of_timing_and_schedule_are_valid() {
    for arg in timing::ARGS {
        let with = |value: Option<&str>| {
            let mut given = companions("kill", arg.name);
            given.extend(value.map(|value| (arg.name, parse(value))));
            request("kill", &given).unwrap()
        };
        assert_ne!(with(Some(arg.example)), with(None), "{}", arg.name);
        if let ArgDefault::Value(default) = arg.default {
            assert_eq!(with(Some(default)), with(None), "{}", arg.name);
        }
    }
    // The example of a table is not JSON.
    for setting in SETTINGS.iter().filter(|setting| setting.kind != ArgKind::Weights) {
        let with = |value: Option<&str>| {
            let mut given = args(&[("storm", "1s".into())]);
            given.extend(value.map(|value| (setting.name.to_owned(), parse(value))));
            Style::parse(&given, &["kill", "pause"]).unwrap()
        };
        assert_ne!(with(Some(setting.example)), with(None), "{}", setting.name);
        if let ArgDefault::Value(default) = setting.default {
            assert_eq!(with(Some(default)), with(None), "{}", setting.name);
        }
    }
}

#[test]
fn messages_name_the_arguments() {
    let error = |entries: &[(&str, Value)]| request("limit-files", entries).unwrap_err();
    assert!(error(&[("max", "x".into())]).starts_with("limit-files: max = "));
    assert!(error(&[("least", 5.into())]).contains("it has: nodes, max, for, "));
}

#[test]
fn the_record_classifies_each_kind_once() {
    let mut injected: Vec<&str> = NEMESES.iter().map(|nemesis| nemesis.kind()).collect();
    let mut classified: Vec<&str> = fault_kind::all().collect();
    injected.sort_unstable();
    classified.sort_unstable();
    assert_eq!(classified, injected);
}

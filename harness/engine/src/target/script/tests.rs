//! Escaping is compared with what real shells do.

use std::process::Command;

use proptest::prelude::*;

use super::*;

fn values(data: &str) -> impl Fn(&str) -> Result<Value, String> {
    move |name| {
        let value = match name {
            "data" | "dir" => Some(data.to_owned()),
            "ips" => Some("1 2".to_owned()),
            "paths" => Some(format!("{data}/1 '{data}/2'")),
            "exec" => Some(format!("printf %s {}", quote(data))),
            _ => None,
        };
        found(name, value)
    }
}

fn parsed(line: &str) -> CommandTemplate {
    CommandTemplate::parse_line(line, Place::Usual, &|name| values("")(name).map(drop))
}

/// The output of a script, in which `ssh` runs its command on this machine as a server would.
fn output(shell: &str, script: &str) -> String {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("a"), "").unwrap();
    let script = format!("ssh() {{ shift 3; sh -c \"${{*:-sh}}\"; }}\n{script}");
    let output = Command::new(shell).args(["-c", &script]).current_dir(&dir).output().unwrap();
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

/// Whether the value is accepted. If it is, the line prints the same as for a plain word.
fn is_escaped(line: &str, data: &str) -> bool {
    let Ok(filled) = parsed(line).fill_line(&values(data)) else { return false };
    let plain = parsed(line).fill_line(&values("WORD")).unwrap();
    for shell in ["/bin/sh", "bash"] {
        let expected = output(shell, &plain).replace("WORD", data);
        assert!(expected.contains(data), "{shell}: {plain}: {expected}");
        assert_eq!(output(shell, &filled), expected, "{shell}: {line} became {filled}");
    }
    true
}

const SPECIAL: &str = r#"a  b'c"d$(echo e)`echo f`\$g;*#){data}\"#;

/// Lines that accept every value without a line break or a tab.
const ESCAPED: &[&str] = &[
    "printf '<%s>' {data} x{data}/y",
    "printf '<%s>' '{data}' \"{data}\" {data|json}",
    r#"printf '<%s>' \' "\"" a#{data} $#{data} ${x}{data} $((1 << (2))) {data}"#,
    r#"printf '<%s>' "$(printf '<%s>' {data} "{data}")""#,
    r#"printf '<%s>' "`printf '<%s>' {data} '{data}' \"{data}\"`""#,
    r#"x=`printf '<%s>' "{data}"`; printf %s "$x""#,
    r#"printf %s "$(case a in a) printf '<%s>' {data};; esac) {data}""#,
    "x={data}; printf '<%s>' \"$x\" # it's {data}\nprintf %s {data}",
    "cat <<E\n<{data}> $(printf '<%s>' {data})\nE\nprintf %s {data}",
    "cat <<-'E'; cat <<F\n\tit's <{data}>\n\tE\n<{data}>\nF",
    r#"sh -c 'printf "<%s>" {data} "{data}"'"#,
    r#"X=1 env bash -o pipefail -ec 2>&1 "printf '<%s>' {data} '{data}'""#,
    r#"sh -c 'printf "<%s>" "$1"' sh {data}"#,
    "eval printf %s. {data}; trap 'printf %s. {data}' EXIT",
    "sh <<E\nprintf '<%s>' {data}\nE",
    "cat <<'E' | sh\nprintf '<%s>' {data}\nE",
    "printf '<%s>' {ips} {paths}",
    r#"{exec}; sh -c "{exec}""#,
];

const OVER_SSH: &[&str] = &[
    "ssh -p 22 host printf %s. {data} \"'{data}'\"",
    r#"ssh -p 22 host "sh -c 'printf %s. {data}'""#,
    "ssh -p 22 host <<E\nprintf %s. {data}\nE",
];

/// Lines that cannot take every value.
const LIMITED: &[&str] = &[
    "x={data}; printf '<%s>' $x",
    "for x in {data}; do printf '<%s>' ${x}; done",
    "printf '<%s>' $(printf %s. {data})",
    "x={data}; eval \"printf %s. $x\"",
    "printf 'printf %%s. %s' {data} | sh",
    "printf %s {data} | xargs printf '<%s>'",
    "sh -c 'printf %s. $1' sh {data}",
    "printf '<%s>' \"${unset:-{data}}\"",
    r"printf '<%s>' \{data}",
    r#"printf %s "open('{data}')""#,
];

#[test]
fn values_are_escaped_where_that_is_possible() {
    for line in [ESCAPED, OVER_SSH].concat() {
        assert!(is_escaped(line, SPECIAL), "{line}");
    }
    for line in LIMITED {
        assert!(is_escaped(line, "/plain/path") && !is_escaped(line, SPECIAL), "{line}");
    }
    for line in ["echo '{data}", "echo $(( {data} ))", &("$(".repeat(9_999) + "{data}")] {
        assert!(parsed(line).fill_line(&values("a b")).is_err(), "{line}");
    }
}

/// A line that runs `line` through one more layer.
fn wrapped(line: String, how: u8) -> String {
    let escaped =
        |any: &str| any.chars().fold(line.clone(), |l, c| l.replace(c, &format!("\\{c}")));
    match how {
        0 => format!("sh -c {}", quote(&line)),
        1 => format!("sh -c \"{}\"", escaped("\\$`\"")),
        2 => format!("eval {}", quote(&line)),
        3 => format!("printf %s \"$({line}\n)\""),
        4 => format!("y=`{}\n`; printf %s \"$y\"", escaped("\\`")),
        _ => format!("sh <<'E{0}'\n{line}\nE{0}", line.len()),
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(if danso_testing::is_nightly() { 5_000 } else { 200 }))]

    #[test]
    fn a_value_arrives_unchanged_or_is_rejected(
        // The last lines have values with quotes of their own, which a layer would have to escape.
        line in prop::sample::select([&ESCAPED[2..ESCAPED.len() - 2], &ESCAPED[..1], LIMITED].concat()),
        layers in prop::collection::vec(0..6_u8, 0..3),
        data in r#"([ '"\\$`;&|()#*{}!é\n\tE]|\$\(echo q\)){0,5}[q'"\\$ ]"#,
    ) {
        let is_accepted = is_escaped(&layers.into_iter().fold(line.to_owned(), wrapped), &data);
        prop_assert!(is_accepted || LIMITED.contains(&line) || data.contains(['\n', '\t']));
    }

    #[test]
    fn any_line_with_plain_values_is_filled_in_as_text(
        line in r#"([ '"\\$`;|()#<>{}\nE-]|\{data\}|\{dat\}|sh -c |ssh |<<|case ){0,24}"#,
    ) {
        let text = Template::new(&line.replace("{dat}", "{DAT}"), &|_| Ok(()));
        if let Ok(text) = text.unwrap().fill(None, &values("/a")) {
            prop_assert_eq!(parsed(&line).fill_line(&values("/a")), Ok(text.replace("DAT", "dat")));
        }
    }
}

#[test]
fn only_arguments_that_a_shell_parses_are_escaped() {
    let filled = |words: &[&str]| {
        let words: Vec<_> = words.iter().map(|word| (*word).to_owned()).collect();
        let command = CommandTemplate::parse(&words, Place::Stored, &|_| Ok(()));
        command.fill(&values("a b")).unwrap().join("|")
    };
    assert_eq!(filled(&["db", "-c", "{data}"]), "db|-c|a b");
    assert_eq!(filled(&["sh", "{data}", "-c", "{data}"]), "sh|a b|-c|a b");
    assert_eq!(filled(&["sh", "-ec", "db {data}", "{data}"]), "sh|-ec|db 'a b'|a b");
    assert_eq!(filled(&["sh", "-c", "db {data|raw}"]), "sh|-c|db a b");
    assert_eq!(filled(&["ssh", "-i", "{dir}", "h", "{data}"]), "ssh|-i|a b|h|'a b'");
    assert_eq!(filled(&["kubectl", "exec", "--", "ls", "{dir}"]), "kubectl|exec|--|ls|a b");
    assert_eq!(filled(&["kubectl", "--", "sh", "-c", "{dir}"]), "kubectl|--|sh|-c|'a b'");
}

#[test]
fn json_in_single_quotes_stays_json() {
    let filled = parsed(r#"printf %s '{"a":{data|json}}'"#).fill_line(&values(SPECIAL)).unwrap();
    let json: serde_json::Value = serde_json::from_str(&output("/bin/sh", &filled)).unwrap();
    assert_eq!(json["a"], SPECIAL);
}

#[test]
fn a_partly_filled_line_can_be_filled_again() {
    let line = fill_partly("printf %s {dir} {open-brace}dir}", &values(SPECIAL)).unwrap();
    let line = parsed(&line).fill_line(&values("other")).unwrap();
    assert_eq!(output("/bin/sh", &line), format!("{SPECIAL}{{dir}}"));
}

#[test]
fn unknown_names_are_errors_or_warnings_or_text() {
    let errors = [
        "ls {dat}/f",
        "ls {datadir}",
        "ls {pahts}",
        "ls \"$(ls {dat})\"",
        "ls {data|jsn}",
        "ls '{db:1.ip}'",
        "ls '{env:DANSO_NO_SUCH}'",
        "ls {evn:HOME}",
        "ping {addr}",
        "jq . {dat}/f",
    ];
    let warnings = ["ls '{dat}/f'", "ls \"{dat}\"", "jq '{date}'", "jq {date}", "get {user}:1"];
    let texts = [
        "awk '{print}'",
        "awk {print}",
        "curl -w %{http_code}",
        "echo ${dat} {a,b} {a..z}",
        "jq '{name:.id}'",
        "true # {dat}",
        "ls {open-brace}dat}",
    ];
    for (lines, expected) in [(&errors[..], Some(true)), (&warnings, Some(false)), (&texts, None)] {
        for line in lines {
            assert_eq!(parsed(line).problems().first().map(|it| it.is_error), expected, "{line}");
        }
    }
}

//! Faults of disks in whole runs, observed by a script that appends numbers to a file and syncs
//! every fifth.

use std::ops::ControlFlow;
use std::time::Duration;

use danso_engine::nemesis::{DrawContext, Request, draw};
use danso_engine::record::progress::Interrupt;
use danso_engine::record::run_dir::RunDir;
use danso_engine::target::capabilities::Capabilities;
use danso_engine::target::{Client, Fut, Member, NodeCommand, Target};
use danso_engine::{Setup, run};
use danso_record::notes::{CrashState, Injected, UnsupportedCall};
use danso_sandbox::disk;
use danso_sandbox::network::Backend;
use danso_testing::skip;
use danso_vocab::event::note;
use danso_vocab::{Call, Event, NodeId, Outcome, Process, Rng, Value};

use crate::common;
use crate::host::{detached, mounts_of};

const SCRIPT: &str = r#"
touch log
i=$(wc -l <log)
echo "found $i"
while true; do
  i=$((i + 1))
  if echo $i >>log; then
    if [ $((i % 5)) = 0 ]; then
      if sync log; then echo "safe $i"; else echo "unsafe $i"; fi
    fi
  else
    echo "refused $i"
  fi
  if [ $i -ge 62 ] && [ $NAME = n1 ]; then echo "go $i"; fi
  sleep 0.005
done
"#;

/// Writes a file before it is ready and another one during the load, syncs neither, and prints at
/// its next start which of them exist.
const STARTER: &str = r#"
for name in before during; do if [ -e $name ]; then echo "$name 1"; fi; done
echo written >before
echo "found 0"
until [ -e ../go ]; do sleep 0.01; done
echo written >during
while true; do echo "go 1"; echo "safe 1"; sleep 0.05; done
"#;

/// During the load, writes five lines, syncs them, and writes three more. After its next start it syncs
/// every line. So a power failure loses the same lines whenever it comes.
const EIGHT_LINES: &str = r#"
touch log
i=$(wc -l <log)
echo "found $i"
if [ $i = 0 ]; then
  until [ -e ../go ]; do sleep 0.01; done
  seq 1 5 >>log && sync log && echo "safe 5"
  seq 6 8 >>log
  while true; do echo "go 8"; sleep 0.05; done
fi
while true; do i=$((i + 1)); echo $i >>log && sync log && echo "safe $i"; sleep 0.005; done
"#;

/// During the load, appends 1,500 bytes without a sync. Prints the size and the written bytes it finds.
const RECORD: &str = r#"
if [ -e log ]; then
  echo "size $(wc -c <log)"; echo "found $(tr -cd x <log | wc -c)"
  while true; do echo "safe 1"; sleep 0.05; done
fi
touch log; echo "found 0"
until [ -e ../go ]; do sleep 0.01; done
head -c 1500 /dev/zero | tr '\0' x >>log
while true; do echo "go 1"; sleep 0.05; done
"#;

/// Appends bytes until a sync fails, and repeats that sync.
const RETRY: &str = r#"
if [ -e log ]; then
  echo "found $(tr -cd x <log | wc -c)"
  while true; do echo "safe 1"; sleep 0.05; done
fi
touch log; echo "found 0"
until [ -e ../go ]; do sleep 0.01; done
while printf x >>log && sync log; do sleep 0.02; done
sync log && echo "retried $(tr -cd x <log | wc -c)"
while true; do echo "go 1"; sleep 0.05; done
"#;

/// Prints the results of its writes of 64 bytes.
const RESULTS: &str = r#"exec perl -e '$| = 1; open(LOG, ">>log-17"); print "found 0\n";
while (1) { print "wrote ", syswrite(LOG, "x" x 64), "\nsafe 1\n"; select(undef, undef, undef, 0.02) }'
"#;

struct Writer {
    run_dir: RunDir,
    script: &'static str,
}

impl Target for Writer {
    fn name(&self) -> &str {
        "writer"
    }

    fn ports(&self) -> &[u16] {
        &[7000]
    }

    fn command(&self, member: &Member) -> Result<Option<NodeCommand>, String> {
        let env = vec![("NAME".to_owned(), member.id.to_string())];
        Ok(Some(common::shell(self.script, env)))
    }

    fn ready<'a>(&'a self, member: &'a Member) -> Fut<'a, Result<(), String>> {
        let said = std::fs::read_to_string(self.run_dir.node(member.id).join("stdout.log"));
        let ready = said.is_ok_and(|said| said.contains("found "));
        Box::pin(async move { if ready { Ok(()) } else { Err("it has not started".to_owned()) } })
    }

    fn primaries<'a>(&'a self, _: &'a [Member]) -> Fut<'a, Vec<NodeId>> {
        Box::pin(async { Vec::new() })
    }

    fn connect(&self, _: &[Member], _: NodeId, _: Process) -> Box<dyn Client> {
        Box::new(Onlooker(self.run_dir.clone()))
    }
}

/// Signals `n1` to continue and waits until it has synced once more.
struct Onlooker(RunDir);

impl Client for Onlooker {
    fn invoke<'a>(&'a mut self, _: &'a Call) -> Fut<'a, Outcome> {
        Box::pin(async {
            std::fs::write(self.0.node(NodeId(1)).join("go"), "").unwrap();
            let log = self.0.node(NodeId(1)).join("stdout.log");
            let safe = || {
                let text = std::fs::read_to_string(&log).unwrap();
                text.lines().filter(|l| l.starts_with("safe ")).count()
            };
            let before = safe();
            while safe() == before {
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
            Outcome::Ok(Value::Nil)
        })
    }
}

/// The result of a fault of `n1`.
struct Seen {
    bit: bool,
    effect: String,
    detail: Value,
    state: Option<CrashState>,
    /// The output of the script: a word and a number in each line.
    said: Vec<(String, u64)>,
    run_dir: RunDir,
    _dir: tempfile::TempDir,
}

impl Seen {
    /// The last number printed with this word before the node started for the `nth` time.
    fn last(&self, word: &str, nth: usize) -> u64 {
        let mut starts = 0;
        let before = self.said.iter().take_while(|(w, _)| {
            starts += usize::from(w == "found");
            starts <= nth
        });
        before.filter(|(w, _)| w == word).map(|(_, n)| *n).last().unwrap_or(0)
    }

    fn count(&self, word: &str) -> usize {
        self.said.iter().filter(|(w, _)| w == word).count()
    }

    fn log(&self) -> Vec<u8> {
        std::fs::read(self.run_dir.data(NodeId(1)).join("log")).unwrap()
    }
}

/// Runs with one fault of `n1`; `None`, with a notice, if the fault is not available.
fn meet(kind: &str, args: &[(&str, Value)]) -> Option<Seen> {
    run_script(SCRIPT, 0, kind, args)
}

/// A power failure while three lines are not synced: exactly these must be lost.
fn loses_three_lines(args: &[(&str, Value)]) -> Option<Seen> {
    let seen = run_script(EIGHT_LINES, 1, "power-failure", args)?;
    assert!(seen.bit && seen.effect.starts_with("n1 lost"), "{}", seen.effect);
    assert_eq!((seen.last("safe", 1), seen.last("found", 2)), (5, 5));
    assert!(seen.last("safe", 2) > 5, "it goes on");
    Some(seen)
}

/// As [`meet`] with this script instead of the usual one, and this many calls during the load.
fn run_script(
    script: &'static str,
    calls: u32,
    kind: &str,
    args: &[(&str, Value)],
) -> Option<Seen> {
    run_after(None, script, calls, kind, args)
}

/// As [`run_script`], after another fault.
fn run_after(
    earlier: Option<(&str, Vec<(&str, Value)>)>,
    script: &'static str,
    calls: u32,
    kind: &str,
    args: &[(&str, Value)],
) -> Option<Seen> {
    let on_loop = args.contains(&("disk", "loop".into()));
    let tried = match disk::probe() {
        _ if on_loop => disk::probe_image(),
        // Either kind of disk is sufficient.
        Err(_) if kind == "power-failure" && args.is_empty() => disk::probe_image(),
        tried => tried,
    };
    if let Err(unavailable) = tried {
        skip(&format!("disk faults: {unavailable}"));
        return None;
    }
    // It ends when the fault has healed.
    let time = Duration::from_secs(60);
    let start = if kind == "fail-call" { ("at", "100ms".into()) } else { ("on", "go ".into()) };
    let timing = [("nodes", "n1".into()), start, ("for", "800ms".into())];
    let args: Vec<_> = timing.into_iter().chain(args.iter().cloned()).collect();
    let faults: Vec<_> = earlier.into_iter().chain([(kind, args)]).collect();
    if faults.iter().any(|(kind, _)| *kind == "fail-call")
        && let Err(unavailable) = danso_sandbox::points::probe()
    {
        skip(&format!("points: {unavailable}"));
        return None;
    }
    let mut active = faults.len();
    let asked = common::Run {
        name: "writer",
        faults: &faults,
        seed: 5,
        time,
        timeout: Duration::from_secs(18),
        workers: 1,
        load: ("look", calls),
        closing: ("look", 2),
    };
    let dir = tempfile::tempdir().unwrap();
    let run_dir = common::run_dir(dir.path(), "writer");
    let target = Writer { run_dir: run_dir.clone(), script };
    let stop_load = Interrupt::default();
    let healed = stop_load.clone();
    let observer = move |_, _, event: &Event| match event {
        Event::Note(note) if note.f == note::HEAL && active > 1 => {
            active -= 1;
            ControlFlow::Continue(())
        }
        Event::Note(note) if note.f == note::HEAL => {
            healed.raise("healed");
            ControlFlow::Break(())
        }
        _ => ControlFlow::Continue(()),
    };
    let setup =
        Setup { stop_load, observer: Some(Box::new(observer)), ..asked.setup(&run_dir, target) };
    run(&asked.plan(), setup).unwrap();
    let history = common::recorded(&run_dir);
    let notes: Vec<_> = history.notes().map(|(_, _, n)| n).collect();
    let all = || format!("{notes:#?}");
    let injected = notes.iter().find(|n| n.f == *kind).unwrap_or_else(|| panic!("{}", all()));
    let healed = notes
        .iter()
        .find(|n| n.f == note::HEAL && n.fault == injected.fault)
        .unwrap_or_else(|| panic!("{}", all()));
    let out = std::fs::read_to_string(run_dir.node(NodeId(1)).join("stdout.log")).unwrap();
    let said = out.lines().filter_map(|line| {
        let (word, number) = line.split_once(' ')?;
        Some((word.to_owned(), number.parse().ok()?))
    });
    let effect = healed.value.get("effect").and_then(Value::str).unwrap().to_owned();
    println!("{kind}: {effect}");
    Some(Seen {
        bit: healed.value.get("bit").and_then(Value::bool).unwrap(),
        effect,
        detail: injected.value.clone(),
        state: Injected { kind: &injected.f, args: &injected.value }.crash_state(),
        said: said.collect(),
        run_dir,
        _dir: dir,
    })
}

#[test]
fn a_power_failure_takes_exactly_what_was_not_synced() {
    let Some(seen) = loses_three_lines(&[]) else { return };
    assert!(seen.detail.get("not-cut-off").is_some(), "this network cannot cut");
}

#[test]
fn a_power_failure_spares_what_nodes_wrote_before_the_load() {
    for disk in ["fuse", "loop"] {
        let args = [("disk", disk.into())];
        let Some(seen) = run_script(STARTER, 1, "power-failure", &args) else { continue };
        assert_eq!(seen.count("found"), 2, "{disk}: {}", seen.effect);
        assert_eq!(seen.count("before"), 1, "{disk}: {}", seen.effect);
        assert_eq!(seen.count("during"), 0, "{disk}: {}", seen.effect);
    }
}

#[test]
fn some_of_what_was_not_synced_may_survive() {
    let Some(seen) = meet("power-failure", &[("keep", "100%".into())]) else { return };
    let lines = seen.last("found", 2);
    assert!(lines >= seen.last("safe", 1), "{}", seen.effect);
}

#[test]
fn the_model_the_subset_and_the_seed_decide_what_a_node_finds() {
    let crash = |model: &str, subset: &str, seed: i64| {
        let args = [
            ("model", model.into()),
            ("subset", subset.into()),
            ("seed", seed.into()),
            ("for", "10ms".into()),
        ];
        let seen = run_script(RECORD, 1, "power-failure", &args)?;
        Some((seen.last("size", 2), seen.last("found", 2), seen.state.unwrap()))
    };
    let Some((size, found, state)) = crash("posix", "metadata", 0) else { return };
    assert_eq!((size, found, state.needs_posix), (1500, 0, true));
    assert_eq!(state.survived, ["n1: extend log, size 0 to 1500"]);
    assert_eq!(state.lost, ["n1: write log, bytes 0 to 1499"]);
    let sizes = [1, -2].map(|seed| {
        let (size, found, state) = crash("journal", "prefix", seed).unwrap();
        assert_eq!((found, state.needs_posix), (size, false));
        assert_eq!(state.lost, [format!("n1: write log, bytes {size} to 1499 (of 0 to 1499)")]);
        size
    });
    assert_eq!(sizes, [512, 1024]);
}

#[test]
fn a_repeated_sync_does_not_write_dropped_pages() {
    for (kind, arg) in
        [("fail-call", ("point", "fsync log".into())), ("disk-error", ("count", 1.into()))]
    {
        let args = vec![
            arg,
            ("drop-pages", true.into()),
            ("nodes", "n1".into()),
            ("at", "100ms".into()),
            ("for", "2s".into()),
        ];
        let brief = [("for", "10ms".into())];
        let Some(seen) = run_after(Some((kind, args)), RETRY, 1, "power-failure", &brief) else {
            continue;
        };
        assert_eq!(seen.last("found", 2) + 1, seen.last("retried", 1), "{kind}");
        assert!(seen.state.unwrap().lost[0].ends_with("dropped by a failed fsync"));
    }
}

#[test]
fn calls_that_the_disk_lacks_are_recorded_even_if_the_kernel_refuses_them() {
    const LACKING: &str = r#"
head -c 8192 /dev/zero >log; fallocate --collapse-range --length 4096 log
perl -e 'open(LOG, "log"); -t LOG; ioctl(LOG, $_, $buffer = "\0" x 32) for 0xc020660b, 0x80086601'
echo "found 0"
while true; do echo "go 1"; echo "safe 1"; sleep 0.05; done
"#;
    if let Err(unavailable) = danso_sandbox::points::probe() {
        return skip(&format!("points: {unavailable}"));
    }
    let Some(seen) = run_script(LACKING, 0, "disk-slow", &[("for", "10ms".into())]) else { return };
    let history = common::recorded(&seen.run_dir);
    let mut calls = UnsupportedCall::all(&history);
    calls.retain(|call| call.node == NodeId(1));
    assert_eq!(calls.len(), 3, "{calls:?}");
    let warnings = danso_vocab::warning::all(&history).join("\n");
    for (call, name) in calls.iter().zip(["COLLAPSE_RANGE", "FIEMAP", "GETFLAGS"]) {
        assert!(call.call.contains(name) && warnings.contains(name), "{calls:?}: {warnings}");
    }
}

#[test]
fn one_write_is_short() {
    let args = [("point", "write log-#".into()), ("short", true.into()), ("for", "10ms".into())];
    let Some(seen) = run_script(RESULTS, 0, "fail-call", &args) else { return };
    let short = seen.said.iter().filter(|(word, count)| word == "wrote" && *count != 64);
    assert_eq!(short.map(|(_, count)| *count).collect::<Vec<_>>(), [32]);
    assert!(seen.bit, "{}", seen.effect);
}

#[test]
fn a_disk_that_lied_loses_what_was_called_safe() {
    let Some(seen) = meet("fsync-lie", &[]) else { return };
    assert!(seen.bit && seen.effect.contains("lied about"), "{}", seen.effect);
    let (safe, found) = (seen.last("safe", 1), seen.last("found", 2));
    assert!(found < safe, "{found} of {safe}");
    assert!(seen.last("safe", 2) > found, "it goes on");
}

#[test]
fn errors_are_returned_and_counted_and_end() {
    let args = [("op", "fsync".into()), ("errno", "ENOSPC".into())];
    let Some(seen) = meet("disk-error", &args) else { return };
    assert!(seen.bit && seen.effect.contains("fsync failed (log)"), "{}", seen.effect);
    let refused = seen.count("unsafe");
    assert!(refused > 0 && seen.effect.contains(&format!(" {refused} fsync")), "{}", seen.effect);
    assert!(seen.last("safe", 1) > seen.last("unsafe", 1), "it ended");
    assert_eq!(seen.last("found", 2), 0, "nobody died of it");
}

#[test]
fn full_and_read_only_disks_refuse_and_recover() {
    for kind in ["disk-full", "read-only"] {
        let Some(seen) = meet(kind, &[]) else { return };
        assert!(seen.bit && seen.effect.contains("refused"), "{}", seen.effect);
        assert!(seen.count("refused") > 0, "{kind}");
        assert!(seen.last("safe", 1) > seen.last("refused", 1), "{kind}: it ended");
    }
}

#[test]
fn a_slow_disk_says_how_slow_it_was() {
    let args = [("by", "100ms".into()), ("jitter", "0ms".into()), ("op", "fsync".into())];
    let Some(seen) = meet("disk-slow", &args) else { return };
    assert!(seen.bit && seen.effect.contains("fsync delayed by 100.0 ms"), "{}", seen.effect);
}

#[test]
fn a_bit_flipped_on_the_way_is_reported_with_its_place() {
    let Some(seen) = meet("disk-corruption", &[("op", "write".into())]) else { return };
    assert!(seen.bit && seen.effect.contains("1 write with a bit flipped (log byte "));
    let text = seen.log();
    let right = String::from_utf8_lossy(&text)
        .lines()
        .enumerate()
        .all(|(i, line)| line.parse() == Ok(i + 1));
    assert!(!right, "the script's own log shows it");
}

#[test]
fn bits_are_flipped_in_files_of_the_dead_and_back_if_wished() {
    let Some(seen) = meet("bit-flip", &[("count", 3.into())]) else { return };
    assert!(seen.bit && seen.effect.ends_with("left so"), "{}", seen.effect);
    assert_eq!(seen.count("found"), 2, "it was stopped for it");
    let places = seen.detail.get("damaged").unwrap().get("n1").unwrap().list().unwrap();
    assert!(places.len() == 3 && places[0].str().unwrap().starts_with("log byte "));
    let Some(seen) = meet("bit-flip", &[("repair", true.into())]) else { return };
    assert!(seen.bit && seen.effect.ends_with("1 flipped back"), "{}", seen.effect);
    let text = String::from_utf8(seen.log()).unwrap();
    let right = text.lines().enumerate().filter(|(i, line)| line.parse() == Ok(i + 1)).count();
    // A flipped line break joins two lines while it lasts, and shifts the numbers of all later
    // ones.
    assert!(seen.count("found") == 3 && right > 0);
}

#[test]
fn an_end_is_cut_off() {
    let Some(seen) = meet("truncate", &[("bytes", 100.into())]) else { return };
    assert!(seen.bit && seen.effect.contains("bytes instead of"), "{}", seen.effect);
    let (safe, found) = (seen.last("safe", 1), seen.last("found", 2));
    assert!(found < safe, "{found} of {safe}");
}

#[test]
fn an_old_state_comes_back() {
    // The node must sync once more after the copy, also on a busy disk.
    let Some(seen) = meet("snapshot-restore", &[("for", "3s".into())]) else { return };
    assert!(seen.bit && seen.effect.contains("files restored"), "{}", seen.effect);
    assert!(seen.last("found", 2) < seen.last("safe", 1), "{}", seen.effect);
    let beside = std::fs::read_dir(seen.run_dir.node(NodeId(1))).unwrap();
    let left: Vec<_> = beside
        .map(|e| e.unwrap().file_name().into_string().unwrap())
        .filter(|name| name.contains("snapshot"))
        .collect();
    assert!(left.is_empty(), "{left:?}");
}

#[test]
fn a_node_on_a_loop_device_loses_what_it_had_not_synced() {
    let Some(seen) = loses_three_lines(&[("disk", "loop".into())]) else { return };
    let lines = String::from_utf8(seen.log()).unwrap().lines().count() as u64;
    assert!(lines >= seen.last("safe", 2), "the run's folder shows the files: {lines}");
    let folder = seen.run_dir.node(NodeId(1));
    assert!(detached(&folder) && mounts_of(&folder) == 0);
    assert_eq!(seen.detail.get("lost").and_then(Value::str), Some(seen.effect.as_str()));
}

#[test]
fn an_invalid_power_failure_is_refused_when_drawn() {
    let (nodes, capabilities) =
        (NodeId::all(3), Capabilities::new(Backend::None, true, Vec::new()));
    let context =
        DrawContext { nodes: &nodes, capabilities: &capabilities, load: Duration::from_secs(60) };
    let said = |args: &[(&str, &str)]| {
        let args = args.iter().map(|(k, v)| ((*k).to_owned(), (*v).into())).collect();
        let request = Request { kind: "power-failure".to_owned(), args };
        draw(&request, &context, &mut Rng::new(5)).map(drop)
    };
    for args in [
        &[("disk", "floppy")][..],
        &[("disk", "loop"), ("keep", "50%")],
        &[("disk", "loop"), ("model", "posix")],
    ] {
        let error = said(args).unwrap_err().to_string();
        let unavailable = disk::probe().is_err();
        assert!(error.contains("disk = ") || unavailable, "{error}");
    }
    for (word, probe) in [("loop", disk::probe_image()), ("fuse", disk::probe())] {
        assert_eq!(said(&[("disk", word)]).is_ok(), probe.is_ok(), "{word}: {probe:?}");
    }
    let either = disk::probe().or_else(|_| disk::probe_image());
    assert_eq!(said(&[]).is_ok(), either.is_ok());
    assert_eq!(said(&[("keep", "50%")]).is_ok(), disk::probe().is_ok());
    assert_eq!(said(&[("keep", "0%")]).is_ok(), either.is_ok());
}

//! Every anomaly in a hand-written history, and the most similar history without it.

use super::*;

fn shows(finding: &Finding, anomalies: &[&str], because: &str) {
    assert_eq!(names(finding), anomalies, "{finding:#?}");
    let reported = finding.anomalies.iter().any(|a| a.because.contains(because));
    assert!(reported, "no `{because}` in {finding:#?}");
    assert!(finding.anomalies.iter().all(|a| !a.ops.is_empty()), "{finding:#?}");
}

#[test]
fn replicas_that_agree_on_a_written_value_are_fine() {
    let script = || Script::default().ok(1, "write", 5, ()).ok(2, "write", 6, ());
    assert_valid(&script().reads([5, 5]).check(Object::Register));
    assert_valid(&script().reads([6, 6]).check(Object::Register));
    assert_valid(&script().reads([6, 6]).check(Object::LastWriteRegister));
}

#[test]
fn divergence() {
    let script = Script::default().ok(1, "write", 5, ()).ok(2, "write", 6, ());
    let finding = script.reads([6, 6, 5]).check(Object::Register);
    shows(&finding, &["divergence"], "n1 and n2 read 6 (#4) but n3 read 5 (#8)");
    assert_eq!(finding.stats["divergence"], 1);
}

#[test]
fn disagreement_while_updates_go_on_or_before_the_end_is_none() {
    let early = Script::default().ok(1, "write", 5, ()).ok(2, "read", (), ()).ok(2, "write", 6, ());
    assert_valid(&early.reads([6, 6]).check(Object::Register));
    let slow = Script::default().ok(1, "write", 5, ()).ok(2, "read", (), ()).reads([5, 5]);
    assert_valid(&slow.check(Object::Register));
}

#[test]
fn lost_writes() {
    let script = || Script::default().ok(1, "write", 5, ()).ok(2, "write", 6, ());
    let finding = script().reads([5, 5]).check(Object::LastWriteRegister);
    shows(&finding, &["lost-write"], "p2's write of 6 (#2) began 1.0 ms after that had ended");
    let finding = script().reads([(), ()]).check(Object::Register);
    shows(&finding, &["lost-write"], "n1 ended without any value (#4)");
    // A write of unknown outcome may take effect after all others.
    let script = Script::default().by(1, 1, "write", 5, info()).ok(2, "write", 6, ());
    assert_valid(
        &script
            .by(3, 1, "read", (), Outcome::Ok(5.into()))
            .ok(2, "read", (), 5)
            .check(Object::LastWriteRegister),
    );
    // Concurrent writes may take effect in either order.
    let script = Script::default().begin(1, 1, "write", 5).begin(2, 2, "write", 6);
    let script = script.end(2, Outcome::Ok(().into())).end(1, Outcome::Ok(().into()));
    assert_valid(&script.reads([6, 6]).check(Object::LastWriteRegister));
}

#[test]
fn a_compare_and_set_writes_unless_it_is_refused() {
    let swap = || Value::from([5, 6]);
    let script = || Script::default().ok(1, "write", 5, ());
    let swapped = script().ok(1, "cas", swap(), ()).reads([6, 6]);
    assert_valid(&swapped.check(Object::LastWriteRegister));
    let refused = script().ok(1, "cas", swap(), "mismatch").reads([6, 6]);
    shows(&refused.check(Object::Register), &["invented-value"], "no operation writes it");
    let refused = script().ok(1, "cas", swap(), false).reads([5, 5]);
    assert_valid(&refused.check(Object::LastWriteRegister));
}

#[test]
fn values_from_nowhere() {
    let script = || Script::default().ok(1, "write", 5, ());
    let finding = script().reads([7, 7]).check(Object::Register);
    shows(&finding, &["invented-value"], "returned 7, but no operation writes it");
    let finding = script().by(2, 2, "write", 7, fail()).reads([7, 7]).check(Object::Register);
    shows(&finding, &["aborted-read"], "every write of it failed (p2's write of 7 (#2))");
    // Even if the value is gone at the end.
    let before = Script::default().ok(1, "read", (), 5).ok(1, "write", 5, ()).reads([5, 5]);
    shows(&before.check(Object::Register), &["invented-value"], "began 1.0 ms later");
    // After a successful retry, the value is no longer that of a failed write.
    let retried = script().by(2, 2, "write", 7, fail()).ok(2, "write", 7, ()).reads([7, 7]);
    assert_valid(&retried.check(Object::LastWriteRegister));
}

#[test]
fn a_missing_final_read_is_unknown() {
    let script = || Script::default().ok(1, "write", 5, ()).ok(3, "read", (), 5);
    assert_valid(&script().reads([5, 5]).check(Object::Register));
    let late = script().ok(2, "write", 6, ()).reads([6, 6]);
    assert_unknown(&late.check(Object::Register), "no read of n3 succeeded");
    let failed = script().reads([5]).by(2, 2, "read", (), fail());
    assert_unknown(&failed.check(Object::Register), "no read of n2 succeeded");
    let four = eventual(Object::Register, Value::Nil).replicas(4);
    assert_unknown(&script().reads([5, 5]).check_by(&four), "no read of n4 succeeded");
}

#[test]
fn too_early_a_read_is_not_final() {
    let script = || Script::default().ok(1, "write", 5, ()).reads([5, 5]);
    let patient = eventual(Object::Register, Value::Nil).grace(std::time::Duration::from_millis(2));
    assert_unknown(&script().check_by(&patient), "no read of n1 succeeded that began 2.0 ms after");
    assert_valid(&script().reads([5, 5]).check_by(&patient));
    // A history that marks its closing phase is not quiet before that phase.
    let script = script().closing();
    assert_unknown(&script.check(Object::Register), "no read of n1 and n2");
}

#[test]
fn an_update_still_open_keeps_everything_open() {
    let script = Script::default().ok(1, "write", 5, ()).begin(3, 1, "write", 6).reads([5, 5]);
    assert_unknown(&script.check(Object::Register), "(#2) is still open");
}

#[test]
fn nothing_done_is_unknown() {
    assert_unknown(&Script::default().check(Object::GSet), "no update ever succeeded");
    let reads = Script::default().reads([(), ()]);
    assert_unknown(&reads.check(Object::Register), "no update ever succeeded");
    let foreign = Script::default().ok(1, "enqueue", 5, ());
    assert_unknown(&foreign.check(Object::GSet), "unknown operation `enqueue`");
    let text = Script::default().ok(1, "add", 5, ()).reads(["five"]);
    assert_unknown(&text.check(Object::GCounter), "expected a number");
    let falls = Script::default().ok(1, "add", -5, ()).reads([-5]);
    assert_unknown(&falls.check(Object::GCounter), "only grows");
}

#[test]
fn without_nodes_the_last_read_counts_if_two_clients_agree() {
    let read = |script: Script, process, value: i64| {
        script.by(process, 0, "read", (), Outcome::Ok(value.into()))
    };
    let script = || Script::default().by(1, 0, "add", 5, Outcome::Ok(().into()));
    assert_valid(&read(read(script(), 1, 5), 2, 5).check(Object::GCounter));
    // One client read early and never again.
    assert_valid(&read(read(read(script(), 3, 0), 1, 5), 2, 5).check(Object::GCounter));
    let late = read(read(script(), 1, 0), 2, 5).check(Object::GCounter);
    assert_unknown(&late, "2 clients must agree with the last read (#4), but only 1 did");
    shows(
        &read(read(script(), 1, 5), 2, 0).check(Object::GCounter),
        &["lost-increment"],
        "the object ended with 0 (#4)",
    );
    assert_unknown(&read(script(), 2, 5).check(Object::GCounter), "pass --param replicas=1");
    assert_valid(&read(script(), 2, 5).check_by(&eventual(Object::GCounter, 0.into()).replicas(1)));
    // A single client, also after a timeout.
    assert_valid(&read(script(), 1, 5).check(Object::GCounter));
    assert_valid(&read(script().by(1, 0, "add", 1, info()), 2, 5).check(Object::GCounter));
    assert_unknown(&script().check(Object::GCounter), "no read of any client succeeded");
}

#[test]
fn last_reads_that_overlap_have_no_order() {
    let overlap = |second: i64| {
        let script = Script::default().ok(1, "write", 5, ()).ok(1, "write", 6, ());
        let script = script.begin(3, 1, "read", ()).begin(4, 1, "read", ());
        script.end(4, Outcome::Ok(second.into())).end(3, Outcome::Ok(6.into()))
    };
    assert_valid(&overlap(6).check(Object::Register));
    assert_unknown(&overlap(5).check(Object::Register), "the last reads of n1 overlap and differ");
    assert_valid(&overlap(5).ok(1, "read", (), 6).check(Object::Register));
}

#[test]
fn counters() {
    let script = || Script::default().ok(1, "add", 5, ()).by(2, 2, "add", 3, info());
    for sum in [5, 8] {
        let reads = script().by(1, 1, "read", (), Outcome::Ok(sum.into()));
        assert_valid(&reads.by(9, 2, "read", (), Outcome::Ok(sum.into())).check(Object::GCounter));
    }
    let check = |script: Script, sum: i64, object| {
        let reads = script.by(1, 1, "read", (), Outcome::Ok(sum.into()));
        reads.by(9, 2, "read", (), Outcome::Ok(sum.into())).check(object)
    };
    shows(&check(script(), 3, Object::GCounter), &["lost-increment"], "2 are missing");
    shows(&check(script(), 6, Object::GCounter), &["wrong-sum"], "but not into this");
    let many = check(script(), 13, Object::GCounter);
    shows(&many, &["wrong-sum"], "make a sum from 0 to 8");
    // A subtraction of unknown outcome lowers the least sum; a failed one does not.
    let down = || script().by(3, 1, "add", -2, info());
    for sum in [3, 5, 6, 8] {
        assert_valid(&check(down(), sum, Object::PnCounter));
    }
    shows(&check(down(), 4, Object::PnCounter), &["wrong-sum"], "from 3 to 8");
    let failed = script().by(3, 1, "add", -2, fail());
    shows(&check(failed, 3, Object::PnCounter), &["lost-increment"], "2 are missing");
}

#[test]
fn sets_lose_elements() {
    let script = || Script::default().ok(1, "add", 5, ()).ok(2, "add", 6, ());
    let set = |list: &[i64]| Value::from(list.to_vec());
    assert_valid(&script().reads([set(&[5, 6]), set(&[6, 5])]).check(Object::GSet));
    let finding = script().reads([set(&[5]), set(&[6, 5])]).check(Object::GSet);
    shows(&finding, &["divergence", "lost-element"], "n1 ended without 6 (#4)");
    let explained = "n1 read {5} (#4) but n2 read {5 6} (#6): only the latter shows 6";
    shows(&finding, &["divergence", "lost-element"], explained);
    let unknown = script().by(3, 1, "add", 7, info());
    assert_valid(&unknown.reads([set(&[5, 6, 7]), set(&[5, 6, 7])]).check(Object::GSet));
    let finding = script().by(3, 1, "add", 7, fail()).reads([set(&[5, 6, 7]), set(&[5, 6, 7])]);
    shows(
        &finding.check(Object::GSet),
        &["aborted-read"],
        "shows 7, but every add of it failed (p3's add of 7 (#4))",
    );
    let finding = script().reads([set(&[5, 6, 8]), set(&[5, 6, 8])]);
    shows(&finding.check(Object::GSet), &["invented-value"], "shows 8, but no operation adds it");
    let finding = script().reads([set(&[5, 6, 5]), set(&[5, 6])]);
    shows(&finding.check(Object::GSet), &["duplicate-element"], "lists an element twice");
}

#[test]
fn removals_take_away_what_they_have_observed() {
    let (none, five) = (|| Value::List(Vec::new()), || Value::from([5]));
    // At one node, a removal observes all earlier additions.
    let script = || Script::default().ok(1, "add", 5, ()).ok(1, "remove", 5, ());
    assert_valid(&script().reads([none(), none()]).check(Object::OrSet));
    let back = script().reads([five(), five()]).check(Object::OrSet);
    shows(&back, &["resurrected-element"], "n1 ended with 5 (#4)");
    // At another node it may not have received the addition, so both results are valid.
    let script = || Script::default().ok(1, "add", 5, ()).ok(2, "remove", 5, ());
    assert_valid(&script().reads([none(), none()]).check(Object::OrSet));
    assert_valid(&script().reads([five(), five()]).check(Object::OrSet));
    // An addition after the end of the removal remains.
    let again = || script().ok(1, "add", 5, ());
    assert_valid(&again().reads([five(), five()]).check(Object::OrSet));
    let lost = again().reads([none(), none()]).check(Object::OrSet);
    shows(&lost, &["lost-element"], "p1's add of 5 (#4) was acknowledged and no removal can have");
    // Unless a removal of unknown outcome may still remove it.
    let unknown = Script::default().by(3, 2, "remove", 5, info()).ok(1, "add", 5, ());
    assert_valid(&unknown.reads([none(), none()]).check(Object::OrSet));
}

#[test]
fn tags_tell_what_was_taken_away() {
    let (none, five) = (|| Value::List(Vec::new()), || Value::from([5]));
    let script = || Script::default().ok(1, "add", 5, "a1").ok(2, "add", 5, "b1");
    let both = || script().ok(3, "remove", 5, ["a1", "b1"]);
    assert_valid(&both().reads([none(), none(), none()]).check(Object::OrSet));
    let back = both().reads([five(), five(), five()]).check(Object::OrSet);
    shows(&back, &["resurrected-element"], "removals had observed its 2 additions");
    let one = || script().ok(3, "remove", 5, ["a1"]);
    assert_valid(&one().reads([five(), five(), five()]).check(Object::OrSet));
    let lost = one().reads([none(), none(), none()]).check(Object::OrSet);
    shows(&lost, &["lost-element"], "p2's add of 5");
}

#[test]
fn the_same_updates_make_the_same_state() {
    let reported = |value: i64, seen: &str| {
        Value::from_entries([("value", value.into()), ("seen", seen.into())])
    };
    let script = || Script::default().ok(1, "add", 5, ()).ok(2, "add", 3, ());
    let fine = script()
        .reads([reported(5, "x"), reported(3, "y")])
        .reads([reported(8, "z"), reported(8, "z")]);
    assert_valid(&fine.check(Object::GCounter));
    let wrong = script()
        .reads([reported(5, "x"), reported(3, "x")])
        .reads([reported(8, "z"), reported(8, "z")]);
    let finding = wrong.check(Object::GCounter);
    shows(&finding, &["same-updates-different-state"], "had received the same updates (x)");
    let register =
        Script::default().ok(1, "write", 5, ()).reads([reported(5, "x"), reported(5, "x")]);
    assert_valid(&register.check(Object::Register));
}

#[test]
fn keys_are_judged_apart() {
    let on =
        |script: Script, key: &'static str, node: u16, f: &'static str, arg: Value, ret: Value| {
            let call = Call::new(f, arg).on(key);
            let (process, node) = (Process(u32::from(node)), Some(NodeId(node)));
            let script = script.event(Event::Invoke { process, node, call });
            script.event(Event::Complete { process, outcome: Outcome::Ok(ret) })
        };
    let mut script = Script::default();
    for key in ["x", "y"] {
        script = on(script, key, 1, "write", 5.into(), Value::Nil);
        script = on(script, key, 1, "read", Value::Nil, 5.into());
        let seen = if key == "x" { 5.into() } else { Value::Nil };
        script = on(script, key, 2, "read", Value::Nil, seen);
    }
    let finding = script.check(Object::Register);
    assert_eq!(names(&finding), ["divergence", "lost-write"]);
    assert!(finding.anomalies.iter().all(|a| a.key == Some("y".into())));
    assert_eq!(finding.stats["keys"], 2);
}

#[test]
fn limits_are_kept() {
    let history = || Script::default().ok(1, "write", 5, ()).reads([5, 5]).history();
    let stopped = Limits::default();
    stopped.stop.trip();
    let checker = eventual(Object::Register, Value::Nil);
    assert_unknown(&checker.check(&history(), &stopped), "the time was up");
    let tight = Limits { memory: 100, ..Limits::default() };
    assert_unknown(&checker.check(&history(), &tight), "more than the limit");
}

#[test]
fn a_result_that_repeats_a_list_element_has_no_tags() {
    let pair = || Value::from(["alice", "admin"]);
    let removed = || Script::default().ok(1, "add", pair(), pair()).ok(1, "remove", pair(), pair());
    assert_valid(&removed().reads([[0; 0]; 2]).check(Object::OrSet));
    assert_eq!(
        names(&removed().reads([[pair()], [pair()]]).check(Object::OrSet)),
        ["resurrected-element"]
    );
}

#[test]
fn a_removal_observes_what_its_node_has_read() {
    let with = |adds: usize, removals: usize| {
        let script = (0..adds).fold(Script::default(), |it, _| it.ok(1, "add", 7, ()));
        let script =
            (0..removals).fold(script, |it, _| it.ok(2, "read", (), [7]).ok(2, "remove", 7, ()));
        script.reads([[7], [7]]).check(Object::OrSet)
    };
    assert_eq!(names(&with(1, 1)), ["resurrected-element"]);
    assert_valid(&with(2, 1));
    assert_eq!(names(&with(2, 2)), ["resurrected-element"]);
}

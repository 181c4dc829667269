//! Sagas in traces.

use danso_vocab::{Finding, Rng, Value, Verdict};

use super::{check_file, expect, finish, rows, trip};
use crate::{RecordedEffects, SpanKind, TraceSpan};

/// A span as `TRACE.ID PARENT NAME START END`, with times in µs. Then its kind, `error`, `ok`,
/// `exception`, an HTTP status, links as `>TRACE.ID`, and attributes as `KEY=VALUE`.
fn span(line: &str) -> TraceSpan {
    let words: Vec<&str> = line.split_whitespace().collect();
    let ids = |word: &str| word.split_once('.').map(|(a, b)| (a.to_owned(), b.to_owned())).unwrap();
    let time = |at: usize| 1_700_000_000_000_000_000 + 1_000 * words[at].parse::<u64>().unwrap();
    let (mut new, mut attributes) = (TraceSpan::default(), Vec::new());
    (new.span.trace, new.span.id) = ids(words[0]);
    (new.span.parent, new.span.name) = (words[1].replace('-', ""), words[2].into());
    (new.span.start, new.span.end) = (time(3), time(4));
    for &word in &words[5..] {
        match word {
            "client" => {
                new.kind = SpanKind::Client;
                attributes.push(("http.method", words[2]));
            }
            "server" => new.kind = SpanKind::Server,
            "producer" => new.kind = SpanKind::Producer,
            "consumer" => new.kind = SpanKind::Consumer,
            "error" => new.span.failed = true,
            "ok" => new.is_ok = true,
            "exception" => new.has_exception = true,
            _ if word.starts_with('>') => new.links.push(ids(&word[1..])),
            _ => attributes.push(word.split_once('=').unwrap_or(("http.status_code", word))),
        }
    }
    new.span.attributes =
        Value::Map(attributes.into_iter().map(|(key, it)| (key.into(), it.into())).collect());
    new
}

fn check_spans(keys: &str, spans: impl Iterator<Item = TraceSpan>) -> Finding {
    let mut table = trip(keys);
    table.steps.iter_mut().for_each(|step| step.service = None);
    let mut recorded = RecordedEffects::new(table);
    recorded.begin_file("traces.json");
    spans.for_each(|span| recorded.trace_span(span, 1));
    recorded.end_file(true, None).unwrap();
    finish(recorded)
}

fn check(keys: &str, spans: &str) -> Finding {
    check_spans(keys, spans.split(';').map(span))
}

/// A committed trip with these spans of its hotel.
fn booked(keys: &str, hotel: &str) -> Finding {
    let others =
        "t.r - trip 1 99 outcome=booked; t.f r book_flight 2 3 200; t.c r book_car 90 91 200";
    check(keys, &format!("{others}; {hotel}"))
}

const DONE: &str = "valid";
const POSSIBLE: &str = "unknown";
const REFUSED: &str = "lost-step";

#[test]
fn only_a_definite_refusal_rules_an_effect_out() {
    for (verdict, all) in [
        (DONE, "201, exception ok, rpc.grpc.status_code=0, error=false"),
        (
            POSSIBLE,
            "408, 499, 503, 302, N/A, 200 error, exception, error.type=Timeout, grpc.status=CANCELLED",
        ),
        (POSSIBLE, "rpc.grpc.status_code=4, rpc.system.name=other rpc.response.status_code=5"),
        (
            REFUSED,
            "409, 404 error, 429 ok, http.response.status_code=422, 200 rpc.grpc.status_code=9",
        ),
        (REFUSED, "rpc.response.status_code=NOT_FOUND, grpc.code=FailedPrecondition"),
    ] {
        for marks in all.split(',') {
            println!("{marks}");
            expect(&booked("", &format!("t.1 r book_hotel 10 20 {marks}")), verdict, "");
        }
    }
}

#[test]
fn the_span_closest_to_the_service_decides() {
    for (verdict, outer, inner) in [
        (DONE, "client error", "t.2 1 book_hotel 11 30 server 200"),
        (DONE, "error", "t.2 1 POST 11 12 client error; t.3 2 s 11 30 server 200"),
        (DONE, "", "t.2 1 POST 11 12 client 503; t.3 1 POST 13 14 client 200"),
        (DONE, "", "t.2 1 GET 11 12 client 404"),
        (DONE, "server 200", "t.2 1 POST 11 12 client 500"),
        (DONE, "producer", "u.2 - book_hotel 21 22 consumer >t.1"),
        (REFUSED, "", "t.2 1 book_hotel 11 12 server 409"),
        (REFUSED, "exception", "t.2 1 POST 11 12 client 409; t.3 1 GET 13 14 client 200"),
        (POSSIBLE, "", "t.2 1 book_hotel 11 12 server 500"),
        (POSSIBLE, "error", "t.2 1 POST 11 12 client 200"),
        (POSSIBLE, "server 500", "t.2 1 POST 11 12 client 200"),
        (POSSIBLE, "server 409", "t.2 1 book_hotel 11 12"),
        (POSSIBLE, "", "t.2 1 POST 11 12 client 409; t.3 1 PUT 13 14 client 200"),
        (POSSIBLE, "", "t.2 1 POST 11 12 client 409; t.3 1 send 13 14 producer"),
        (POSSIBLE, "", "t.2 1 POST 11 12 client error; t.3 1 POST 13 14 client 409"),
        (POSSIBLE, "", "t.2 1 POST 11 12 client error; t.3 1 book_hotel 13 14 server 409"),
        ("double-effect", "", "t.2 1 book_hotel 11 12 200; t.3 1 book_hotel 13 14 200"),
    ] {
        println!("{outer}; {inner}");
        expect(&booked("", &format!("t.1 r book_hotel 10 20 {outer}; {inner}")), verdict, "");
    }
    let crashed = "t.1 r POST 10 11 client error; t.2 r POST 12 15 client 409; t.3 2 book_hotel 13 14 server 409";
    expect(&booked("", crashed), POSSIBLE, "");
    expect(&booked("", "t.1 r POST 10 20 server 409; t.2 1 book_hotel 11 12"), POSSIBLE, "");
}

#[test]
fn the_table_takes_precedence() {
    let (done, conflict) =
        ("effect.done.'http.status_code' = [200, 409]", "t.1 r book_hotel 10 20 409 error");
    expect(&booked(done, conflict), DONE, "");
    expect(&booked(done, &format!("{conflict}; t.2 r book_hotel 5 6 200")), DONE, "");
    expect(&booked(done, "t.1 r book_hotel 10 20; t.2 1 POST 11 12 client 409 error"), DONE, "");
    for marks in ["", "201", "200 error"] {
        expect(&booked(done, &format!("t.1 r book_hotel 10 20 {marks}")), POSSIBLE, "");
    }
    expect(
        &booked("effect.refused.why = 'full'", "t.1 r book_hotel 10 20 error why=full"),
        REFUSED,
        "",
    );
}

#[test]
fn unreadable_evidence_is_not_valid() {
    expect(&booked("", "t.1 r book_hotel 20 10"), "unknown", "ends before it starts");
    expect(
        &booked("", "t.1 r book_hotel 10 20; t.2 r end 95 96 outcome=CANCELLED"),
        "unknown",
        "`CANCELLED`",
    );
    expect(&booked("", "t.1 r book_hotel 10 20 status=FAILED"), "unknown", "done");
}

#[test]
fn links_lead_to_sagas() {
    let named = "a.r - trip 1 9 saga=a outcome=cancelled; a.1 r book_flight 2 3; \
        b.r - trip 1 9 saga=b outcome=cancelled; b.1 r book_flight 2 3";
    for sagas in [named.to_owned(), named.replace("saga=", "other=")] {
        let with = |spans| check("export = 'complete'", &format!("{sagas}; {spans}"));
        expect(&with("c.1 - cancel_flight 5 6 >a.r >b.r >a.1"), "valid", "2 compensations");
        expect(
            &with("c.1 - poll 4 7 >a.r; c.2 1 cancel_flight 5 6"),
            "missing-compensation",
            "saga b",
        );
        expect(
            &with("c.1 - relay 4 5 >a.r; d.1 - cancel_flight 5 6 >c.1 >b.r"),
            "valid",
            "2 compensations",
        );
        expect(
            &with("c.1 - poll 4 7 >a.r >b.r; c.2 1 cancel_flight 5 6"),
            "unknown",
            "1 span is unknown",
        );
        expect(&with("c.1 - cancel_flight 5 6 >a.r >x.1"), "unknown", "1 span is unknown");
        expect(
            &with("c.1 - cancel_flight 5 6 >d.1; d.1 - loop 4 5 >c.1"),
            "unknown",
            "1 span is unknown",
        );
        expect(&with("c.1 - book_car 5 6 >x.1"), "missing-compensation", "");
    }
    expect(
        &check("", &format!("{named}; c.1 - cancel_flight 5 6")),
        "unknown",
        "1 span is unknown",
    );
    let started = |id| {
        format!("{id}.r - trip 2 9 >cron.1; {id}.1 r book_flight 3 4; {id}.2 r cancel_flight 5 6")
    };
    expect(
        &check("", &format!("cron.1 - tick 1 2; {}; {}", started("a"), started("b"))),
        "valid",
        "2 aborted",
    );
}

#[test]
fn starts_in_whole_milliseconds_may_be_rounded_down() {
    let with = |flight, hotel| {
        let steps = "t.1 - book_flight 0 4400; t.2 - book_hotel 4000 9400";
        check("", &format!("{steps}; t.3 - cancel_flight {flight}; t.4 - cancel_hotel {hotel}"))
    };
    expect(&with("10000 15900", "15000 20000"), "wrong-compensation-order", "");
    for (flight, hotel) in [
        ("10000 16100", "15000 20000"),
        ("10000 11500", "11000 20000"),
        ("10000 15900", "15500 20000"),
        ("10000 10100", "10300 10500"),
    ] {
        expect(&with(flight, hotel), "unchecked saga-order", "was not checked");
    }
}

#[test]
fn a_saga_may_end_either_way() {
    let keys = "outcomes.closed = 'ended'";
    let table =
        || super::table(&format!("{keys}\nsteps = [{{ do = 'a', undo = 'c' }}, {{ do = 'b' }}]"));
    let with = |steps| check_file(table(), &rows("s", 0, steps), false);
    expect(&with("a b closed"), "valid", "1 saga committed");
    expect(&with("a c closed"), "valid", "1 aborted");
    expect(&with("a closed"), "incomplete-saga", "when it ended as closed");
    assert!(table().ends_either_way(&"closed".into()) && !table().ends_either_way(&"open".into()));
}

#[test]
fn a_workflow_ends_with_its_last_run() {
    let with = |more: &str| {
        let spans = format!(
            "t.r - StartWorkflow:T 1 2 @; t.1 r book_flight 3 4 @ temporalRunID=1; \
            t.2 r CompleteWorkflow:T 8 8 @ temporalRunID=1 {more}"
        );
        check("effect.saga = 'temporalWorkflowID'", &spans.replace('@', "temporalWorkflowID=w"))
    };
    expect(&with(""), "incomplete-saga", "");
    let all = "exception; t.3 r book_hotel 5 6; t.4 r book_car 6 7";
    expect(&with(all), "valid", "failed after all steps");
    expect(&with(&format!("{all} error")), "missing-compensation", "");
    expect(&with("; t.3 r RunWorkflow:T 9 9 @ temporalRunID=2"), "unknown", "");
    expect(&with("; t.3 r StartChildWorkflow:C 5 5 @"), "unknown", "");
}

/// A system in which each call has a span without a status, a client span and a server span.
struct Simulation {
    rng: Rng,
    has_links: bool,
    lines: Vec<String>,
    now: u64,
}

impl Simulation {
    fn call(&mut self, saga: u64, step: &str, client: &str, server: Option<u16>) {
        let (id, at) = (self.lines.len(), self.now);
        let (trace, parent, link) = match self.has_links && step.starts_with("cancel") {
            true => (format!("q{id}"), "-", format!(">{saga}.r")),
            false => (saga.to_string(), "r", String::new()),
        };
        self.lines.push(format!("{trace}.w{id} {parent} {step} {} {} {link}", at + 1, at + 6));
        self.lines.push(format!("{trace}.c{id} w{id} POST {} {} client {client}", at + 2, at + 5));
        self.lines.extend(
            server.map(|code| {
                format!("{trace}.s{id} c{id} serve {} {} server {code}", at + 3, at + 4)
            }),
        );
        self.now += 7;
    }

    /// One effect, perhaps with a retry.
    fn perform(&mut self, saga: u64, step: &str) {
        let (ok, conflict) = (("200", Some(200)), ("409 error", Some(409)));
        let calls: &[_] = match self.rng.below(4) {
            0 => &[("error", Some(200)), conflict],
            1 => &[("error", None), ok],
            _ => &[ok],
        };
        calls.iter().for_each(|(client, server)| self.call(saga, step, client, *server));
    }

    fn saga(&mut self, saga: u64, attribute: &str, forgets: bool) {
        let (start, done) = (self.now, 1 + self.rng.below(3 - u64::from(forgets)) as usize);
        let things = ["flight", "hotel", "car"];
        things[..done].iter().for_each(|it| self.perform(saga, &format!("book_{it}")));
        if let Some(refused) = things.get(done) {
            self.call(saga, &format!("book_{refused}"), "409 error", Some(409));
            let compensated = things[usize::from(forgets)..done].iter().rev();
            compensated.for_each(|it| self.perform(saga, &format!("cancel_{it}")));
        }
        let (outcome, end) = (if done == 3 { "booked" } else { "cancelled" }, self.now);
        self.lines
            .push(format!("{saga}.r - trip {start} {end} {attribute}=s{saga} outcome={outcome}"));
        self.now = start + self.rng.below(60);
    }
}

#[test]
fn only_a_bug_makes_a_window_of_traces_invalid() {
    let cases = if std::env::var_os("DANSO_NIGHTLY").is_some() { 4_000 } else { 80 };
    for seed in 0..cases {
        let (has_links, has_bug) = (seed & 1 != 0, seed % 5 == 0);
        let mut system = Simulation { rng: Rng::new(seed), has_links, lines: Vec::new(), now: 1 };
        for saga in 0..3 {
            system.saga(saga, if seed & 2 == 0 { "saga" } else { "other" }, has_bug && saga == 1);
        }
        let spans: Vec<_> = system.lines.iter().map(|line| span(line)).collect();
        let keys = if has_bug { "export = 'complete'" } else { "" };
        let whole = check_spans(keys, spans.iter().cloned());
        expect(&whole, if has_bug { "missing-compensation" } else { "valid" }, "");
        for round in (0..12).filter(|_| !has_bug) {
            let ends =
                [(); 2].map(|()| spans[system.rng.below(spans.len() as u64) as usize].span.end);
            let window = ends[0].min(ends[1])..=ends[0].max(ends[1]);
            let is_inside = |it: &&TraceSpan| match round % 3 {
                0 => window.contains(&it.span.end),
                1 => window.contains(&it.span.start),
                _ => window.contains(&it.span.start) && window.contains(&it.span.end),
            };
            // Only a declared window may have the end of a saga's root span without the spans before it.
            let keys =
                if round % 3 == 1 || round >= 6 { "export = 'window'" } else { "recovery = '1s'" };
            let found = check_spans(keys, spans.iter().filter(is_inside).cloned());
            assert!(
                found.verdict != Verdict::Invalid,
                "{seed} {round} {window:?}: {}\n{:#?}",
                found.reason,
                system.lines
            );
        }
    }
}

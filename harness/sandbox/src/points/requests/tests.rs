use danso_protocols::{Decoder, Side};

use super::super::arm::{Arm, RequestFilter};
use super::*;

const APP: NodeId = NodeId(1);
const BUS: NodeId = NodeId(2);

/// Has an arm that only counts for each of these names of `app -> bus`.
fn counting(names: &[&str], message: Message) -> Requests {
    let roles = BTreeMap::from([(APP, "app".to_owned()), (BUS, "bus".to_owned())]);
    let requests = Requests::new(roles, Instant::now(), None);
    for name in names {
        let (point, nodes) = (Point::request("app", "bus", name), vec![APP]);
        let arm = Arm { point, nodes, nth: u64::MAX, preceded_by: None, first_start: None };
        let filter = RequestFilter { message, ..RequestFilter::default() };
        requests.arm(Arc::new(ArmState::new(arm, filter)));
    }
    requests
}

/// Passes the turns of a NATS connection after the greeting, with `|` between segments. Returns
/// the counts of the arms.
fn talk(requests: &mut Requests, connection: u64, turns: &[&str]) -> Vec<u64> {
    let mut decoder = Decoder::default();
    let sides = [(Side::Server, BUS, APP), (Side::Client, APP, BUS)].into_iter().cycle();
    for ((side, from, to), turn) in sides.zip(["INFO {}\r\n"].iter().chain(turns)) {
        for mut text in turn.split('|') {
            while let (used, Some(event)) = decoder.feed(side, text.as_bytes()) {
                text = &text[used..];
                let route = Route {
                    connection,
                    from: Party::Node(from),
                    to: Party::Node(to),
                    may_replicate: decoder.may_replicate(),
                };
                requests.message(route, event, &|| unreachable!());
            }
        }
    }
    lock(&requests.0).arms.iter().map(|armed| armed.count()).collect()
}

#[test]
fn unanswered_calls_leave_room_for_the_replies_of_other_connections() {
    let mut requests = counting(&["PUB pay"], Message::Reply);
    let unanswered = "PUB a 0\r\n\r\n".repeat(MAX_OVERTAKEN as usize);
    for connection in 0..=MAX_PENDING as u64 / MAX_OVERTAKEN {
        talk(&mut requests, connection, &[&unanswered]);
    }
    assert_eq!(lock(&requests.0).pending.len(), MAX_PENDING + 1);
    let turns = ["PUB pay _INBOX.a 0\r\n\r\n", "MSG _INBOX.a 1 0\r\n\r\n"];
    assert_eq!(talk(&mut requests, 99, &turns), [1]);
}

#[test]
fn pings_count_for_no_point_and_are_not_listed() {
    for message in [Message::Request, Message::Reply] {
        let mut requests = counting(&["*", "PING", "PUB*"], message);
        let turns = ["PING\r\n|PING\r\n", "PONG\r\n|PING\r\n", "PONG\r\n", "PONG\r\n"];
        assert_eq!(talk(&mut requests, 0, &turns), [0; 3]);
        assert!(requests.rows().is_empty() && requests.effects().writes.is_empty());
        assert!(lock(&requests.0).pending.is_empty());
    }
}

#[test]
fn only_the_answer_to_a_call_is_its_reply() {
    let (sent, reply) = ("PUB pay _INBOX.a 1\r\n|x\r\n", "MSG _INBOX.a 1 0\r\n\r\n");
    for (message, turns, count) in [
        (Message::Request, &[sent, reply][..], 1),
        (Message::Reply, &[sent, reply], 1),
        (Message::Reply, &[sent, "PING\r\n"], 0),
        (Message::Reply, &[sent, "PING\r\n", "PONG\r\n", reply], 1),
    ] {
        let mut requests = counting(&["*", "PUB*", "PUB pay"], message);
        assert_eq!(talk(&mut requests, 0, turns), [count; 3], "{turns:?}");
    }
}

#[test]
fn replication_within_a_role_is_ignored() {
    let mut requests = counting(&[], Message::Request);
    lock(&requests.0).roles.insert(APP, "bus".to_owned());
    talk(&mut requests, 0, &["PUB pay 0\r\n\r\n"]);
    assert!(requests.rows().is_empty());
}

#[test]
fn arms_count_calls_beyond_the_limit_of_names() {
    let [app, bus] = [1, 2].map(NodeId);
    let roles = BTreeMap::from([(app, "app".to_owned()), (bus, "bus".to_owned())]);
    let mut requests = Requests::new(roles, Instant::now(), None);
    let arms = ["app -> bus PUB last", "bus -> app MSG*", "* -> * *"];
    let arms = arms.map(|point| {
        let (point, nodes) = (point.parse().unwrap(), vec![app, bus]);
        let arm = Arm { point, nodes, nth: u64::MAX, preceded_by: None, first_start: None };
        let armed = Arc::new(ArmState::new(arm, RequestFilter::default()));
        requests.arm(Arc::clone(&armed));
        armed
    });
    let many = (0..400).map(|n| format!("PUB {}x 0\r\n\r\n", "job.".repeat(n)));
    let sent = format!("{}PUB last 0\r\n\r\n", String::from_iter(many));
    let mut decoder = Decoder::default();
    for (side, from, to, mut text) in [
        (Side::Server, bus, app, "INFO {}\r\nMSG jobs 1 done 0\r\n\r\n"),
        (Side::Client, app, bus, "PUB done 4\r\n+ACK\r\n"),
        (Side::Client, app, bus, &sent),
    ] {
        while let (used, Some(event)) = decoder.feed(side, text.as_bytes()) {
            text = &text[used..];
            let route = Route {
                connection: 0,
                from: Party::Node(from),
                to: Party::Node(to),
                may_replicate: decoder.may_replicate(),
            };
            requests.message(route, event, &|| unreachable!());
        }
    }
    assert_eq!(arms.map(|armed| armed.count()), [1, 1, 401]);
    let shown = format!("{:?}", requests.rows());
    assert!(!shown.contains("last"));
}

#[test]
fn only_a_point_that_names_the_clients_counts_their_calls() {
    let roles = BTreeMap::from([(BUS, "bus".to_owned())]);
    let mut requests = Requests::new(roles, Instant::now(), None);
    let arms = ["clients -> bus POST /a", "clients -> * *", "* -> bus POST /a", "c* -> * *"].map(
        |point| {
            let (point, nodes) = (point.parse().unwrap(), vec![BUS]);
            let arm = Arm { point, nodes, nth: u64::MAX, preceded_by: None, first_start: None };
            let armed = Arc::new(ArmState::new(arm, RequestFilter::default()));
            requests.arm(Arc::clone(&armed));
            armed
        },
    );
    let (_, event) =
        Decoder::default().feed(Side::Client, b"POST /a HTTP/1.1\r\nContent-Length: 0\r\n\r\n");
    let route =
        Route { connection: 0, from: Party::Clients, to: Party::Node(BUS), may_replicate: false };
    requests.message(route, event.unwrap(), &|| unreachable!());
    assert_eq!(arms.map(|armed| armed.count()), [1, 1, 0, 0]);
    let state = lock(&requests.0);
    assert!(state.pending.values().all(|(call, ..)| call.is_from_client() && call.callee == BUS));
}

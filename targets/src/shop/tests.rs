//! Tests of the state machine and its interface, without a network.

use danso_vocab::{Call, Value};

use super::codec::ShopCodec;
use super::orders::{List, Place, Reply, Shop};
use super::settings::Bug;
use crate::kit::Request;
use crate::kit::http::Method;
use crate::raft::client::RequestCodec;
use crate::raft::{ClientRequest, LogTime, Machine, Service};

const MS: u64 = 1_000_000;

/// A shop with this many orders, one every 10 ms.
fn shop(bug: Option<Bug>, orders: u64) -> Shop {
    let mut shop = Shop::default();
    for order in 1..=orders {
        let at = LogTime { index: order, time: order * 10 * MS };
        assert_eq!(shop.apply(&bug, at, &Place(order as i64)), Reply::Placed(order));
    }
    // The complete state must be part of its JSON.
    let json = serde_json::to_string(&shop).unwrap();
    assert_eq!(serde_json::from_str::<Shop>(&json).unwrap(), shop);
    shop
}

fn orders(shop: &Shop, bug: Option<Bug>, time: u64, token: u64) -> Option<Vec<i64>> {
    match shop.query(&bug, time, &List { token }) {
        Reply::Orders(orders, _) => Some(orders),
        _ => None,
    }
}

#[test]
fn every_order_is_in_the_read_model_once() {
    for count in [0, 1, 99, 100, 101, 125, 1_000] {
        let shop = shop(None, count);
        let all: Vec<i64> = (1..=count as i64).collect();
        assert_eq!(orders(&shop, None, (count * 10 + 100) * MS, 0), Some(all));
    }
}

#[test]
fn clients_wait_for_their_own_orders_unless_it_has_the_bug() {
    let shop = shop(None, 20);
    let now = 200 * MS;
    assert_eq!(orders(&shop, None, now, 10).map(|orders| orders.len()), Some(10));
    assert_eq!(orders(&shop, None, now, 11), None);
    assert_eq!(orders(&shop, None, now + 10 * MS, 11).map(|orders| orders.len()), Some(11));
    let early = orders(&shop, Some(Bug::IgnoreToken), now, 11);
    assert_eq!(early.map(|orders| orders.len()), Some(10));
}

#[test]
fn a_client_waits_for_what_it_has_listed_if_a_new_leader_is_behind() {
    let shop = shop(None, 20);
    assert!(matches!(shop.query(&None, 250 * MS, &List { token: 0 }), Reply::Orders(_, 15)));
    let (mut codec, read) = (ShopCodec::default(), Call::new("read", ()));
    let body = Value::from_entries([("orders", Value::List(Vec::new())), ("token", 15.into())]);
    codec.result(&read, 200, &body).unwrap();
    assert_eq!(codec.encode(&read).unwrap().path, "/orders?token=15");
    assert_eq!(orders(&shop, None, 200 * MS, 15), None);
}

#[test]
fn bugs_of_the_rebuild_lose_and_repeat_orders() {
    let all: Vec<i64> = (1..=300).collect();
    let found = |bug| {
        let mut found = orders(&shop(Some(bug), 300), Some(bug), 10_000 * MS, 0).unwrap();
        let count = found.len();
        found.sort_unstable();
        found.dedup();
        (count, found)
    };
    let (count, orders) = found(Bug::RebuildSkips);
    assert!(count < 300 && orders.len() == count, "{count}");
    let (count, orders) = found(Bug::RebuildRepeats);
    assert!(count > 300 && orders == all, "{count}");
}

#[test]
fn requests_are_understood() {
    let ask = |method, path: &str, body: Value| {
        Shop::parse_request(&Request::new(method, path, body)).map_err(|refused| refused.status)
    };
    let order = |order: Value| Value::from_entries([("order", order)]);
    assert_eq!(ask(Method::Post, "/orders", order(7.into())), Ok(ClientRequest::Command(Place(7))));
    let list = |token| Ok(ClientRequest::Query(List { token }));
    assert_eq!(ask(Method::Get, "/orders?token=3", Value::Nil), list(3));
    assert_eq!(ask(Method::Get, "/orders", Value::Nil), list(0));
    for (method, path, body) in [
        (Method::Post, "/orders", order("x".into())),
        (Method::Post, "/orders", Value::Nil),
        (Method::Get, "/orders?token=-1", Value::Nil),
        (Method::Get, "/orders?token=x", Value::Nil),
    ] {
        assert_eq!(ask(method, path, body), Err(400), "{path}");
    }
    assert_eq!(ask(Method::Delete, "/orders", Value::Nil), Err(404));
}

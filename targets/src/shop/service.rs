//! The HTTP interface of `shop`.
//!
//! | request | response |
//! | --- | --- |
//! | `POST /orders` with `{"order":n}` | 200 `{"token":t}` |
//! | `GET /orders?token=t` | 200 `{"orders":[…],"token":t}`, or 503 `behind` while the read model lacks that order |
//!
//! In addition, it returns the errors of [`crate::raft::answer`].

use std::collections::BTreeMap;

use danso_vocab::{ParamSpec, Value};

use super::orders::{List, Place, Reply, Shop};
use super::settings::{Bug, OPTIONS, PLANTED_BUGS};
use crate::kit::http::Method;
use crate::kit::{Request, Response};
use crate::raft::{ClientRequest, Service, Settings};

impl Service for Shop {
    const NAME: &'static str = "shop";
    const OPTIONS: &'static [ParamSpec] = OPTIONS;

    fn settings(given: &BTreeMap<String, Value>) -> Result<(Settings, Option<Bug>), String> {
        Settings::with_bug(OPTIONS, &PLANTED_BUGS, given)
    }

    fn parse_request(request: &Request) -> Result<ClientRequest<Place, List>, Response> {
        let route = request.route();
        match (route.0, route.1.as_slice()) {
            (Method::Post, ["orders"]) => {
                let order = request.field("order")?;
                let number = order.int();
                let wrong = || Response::bad(format!("order {order} is not an integer"));
                Ok(ClientRequest::Command(Place(number.ok_or_else(wrong)?)))
            }
            (Method::Get, ["orders"]) => {
                let token = u64::try_from(request.number("token")?.unwrap_or(0));
                let token = token.map_err(|_| Response::bad("a token is not negative"))?;
                Ok(ClientRequest::Query(List { token }))
            }
            _ => Err(Response::no_route()),
        }
    }

    fn respond(reply: Reply) -> Response {
        match reply {
            Reply::Placed(token) => {
                let token = i64::try_from(token).unwrap_or(i64::MAX);
                Response::ok(Value::from_entries([("token", token.into())]))
            }
            Reply::Orders(orders, token) => {
                let token = i64::try_from(token).unwrap_or(i64::MAX);
                let orders = orders.into_iter().map(Value::Int).collect();
                Response::ok(Value::from_entries([
                    ("orders", Value::List(orders)),
                    ("token", token.into()),
                ]))
            }
            Reply::Behind => Response::error(503, "behind", true),
        }
    }
}

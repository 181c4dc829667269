//! MongoDB, with PyMongo.

use std::process::Command;

use danso_testing::require;

use crate::{HOST, Server, installed};

const SETUP: &str = r#"
import pymongo, time
admin = pymongo.MongoClient("127.0.0.1", PORT, directConnection=True).admin
admin.command("replSetInitiate")
while not admin.command("hello")["isWritablePrimary"]:
    time.sleep(0.1)
admin.command("createUser", "me", pwd="private", roles=["root"])
"#;

const CLIENT: &str = r#"
import contextlib, pymongo
client = pymongo.MongoClient("mongodb://me:private@127.0.0.1:PORT", directConnection=True)
client.admin.command("ping")
orders = client.shop.orders
orders.insert_many([{"_id": n, "note": "private"} for n in range(3)])
with contextlib.suppress(pymongo.errors.DuplicateKeyError):
    orders.insert_one({"_id": 1})
list(orders.find(batch_size=2))
with client.start_session() as session, session.start_transaction():
    orders.update_one({"_id": 1}, {"$set": {"note": "a" * 100000}}, session=session)
orders.find_one_and_delete({"_id": 1})
orders.count_documents({})
orders.aggregate([{"$out": "copy"}])
orders.with_options(write_concern=pymongo.WriteConcern(w=0)).delete_many({})
client.close()
"#;

#[test]
#[ignore = "nightly"]
fn drivers_give_stable_names() {
    let found = installed("mongodb/bin/mongod").zip(installed("mongodb/driver/bin/python"));
    let (program, python) = require!(found, "MongoDB: ci/external/install mongodb");
    let folder = tempfile::tempdir().unwrap();
    let arguments =
        ["--dbpath=.", "--replSet=calls", "--nounixsocket", "--bind_ip", HOST, "--port"];
    let server = Server::start(Command::new(program).current_dir(&folder).args(arguments));
    // The number of connections that monitor the server depends on timing.
    let calls = |script| {
        let mut calls = server.calls(&python, &["-c", script]);
        assert_eq!(calls[0], "hello -> ok");
        calls.retain(|call| !call.starts_with("hello"));
        calls
    };
    assert_eq!(calls(SETUP), ["!replSetInitiate -> ok", "!createUser -> ok"]);
    let expected = [
        "saslContinue -> ok",
        "!insert orders -> ok",
        "!insert orders -> error 11000",
        "find orders -> ok",
        "getMore orders -> ok",
        "update orders -> ok",
        "!commitTransaction -> ok",
        "!findAndModify orders -> ok",
        "aggregate orders -> ok",
        "!aggregate orders -> ok",
        "!delete orders",
        "endSessions -> ok",
    ];
    assert_eq!(calls(CLIENT), expected);
}

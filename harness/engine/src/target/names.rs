//! Names in braces, such as `{addr}`, that every target with nodes of danso's own has.

use danso_sandbox::network::Party;
use danso_vocab::{NodeId, Value};

use crate::target::member::Member;

/// The value of a name for the node `me`, with addresses as `party` uses them. `first_port`
/// returns the first port of a node.
pub fn value(
    name: &str,
    me: &Member,
    party: Party,
    first_port: &dyn Fn(NodeId) -> u16,
) -> Option<Value> {
    let text = |text: String| Some(Value::Str(text));
    if let Some((node, name)) = other_node(name) {
        return me
            .all
            .contains(&node)
            .then(|| node_value(name, me, node, party, first_port(node)))?;
    }
    match name {
        "peers" | "all" => {
            let nodes = me.all.iter().filter(|id| name == "all" || **id != me.id);
            let addresses = nodes.map(|id| address(me, *id, party, first_port(*id)).to_string());
            text(addresses.collect::<Vec<_>>().join(","))
        }
        "data" => text(me.data.to_string_lossy().into_owned()),
        "conf" => text(me.conf.to_string_lossy().into_owned()),
        "nodes" => Some(Value::Int(me.all.len() as i64)),
        // Small enough for programs that parse it into 31 bits.
        "seed" => Some(Value::Int((me.seed & 0x7fff_ffff) as i64)),
        _ => node_value(name, me, me.id, party, first_port(me.id)),
    }
}

/// The node and the name in `node:2.ip`.
pub fn other_node(name: &str) -> Option<(NodeId, &str)> {
    let (number, name) = name.strip_prefix("node:")?.split_once('.')?;
    Some((NodeId(number.parse().ok()?), name))
}

/// The address of `node` as `party` uses it; for the node itself, the one it listens on.
fn address(me: &Member, node: NodeId, party: Party, port: u16) -> std::net::SocketAddr {
    match party {
        Party::Node(from) if from == node => me.network.listen(node, port),
        party => me.network.address(party, node, port),
    }
}

fn node_value(name: &str, me: &Member, node: NodeId, party: Party, first: u16) -> Option<Value> {
    let (word, port) = name.split_once(':').unwrap_or((name, ""));
    let port = if port.is_empty() { first } else { port.parse().ok()? };
    let address = || address(me, node, party, port);
    Some(match word {
        "id" if word == name => Value::Int(node.0.into()),
        "name" if word == name => Value::Str(node.to_string()),
        "ip" => Value::Str(address().ip().to_string()),
        "port" => Value::Int(address().port().into()),
        "addr" => Value::Str(address().to_string()),
        _ => return None,
    })
}

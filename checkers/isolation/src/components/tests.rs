//! Compares the components of dependency graphs with those that petgraph finds in the same graphs.

use danso_vocab::Rng;
use petgraph::algo::{has_path_connecting, tarjan_scc};

use crate::cycles::{ProductGraph, RwRule};
use crate::graph::{EdgeKinds, GraphBuilder};
use crate::ids::{TxnId, indices};

#[test]
fn components_are_those_of_petgraph() {
    let (mut rng, mut cyclic) = (Rng::new(7), 0);
    for _ in 0..500 {
        let count = rng.between(1, 12);
        let mut edges = GraphBuilder::<TxnId>::untimed(count as usize);
        for _ in 0..rng.below(3 * count) {
            let [from, to] = [(), ()].map(|()| TxnId::new(rng.below(count) as usize));
            edges.add(from, to, *rng.pick(&[EdgeKinds::WW, EdgeKinds::WR, EdgeKinds::RW]).unwrap());
        }
        let graph = edges.finish();
        for rule in [
            RwRule::Any,
            RwRule::AtMostOne,
            RwRule::Nonadjacent,
            RwRule::NonadjacentTwice,
            RwRule::TrackLast,
        ] {
            let product = ProductGraph::new(&graph, EdgeKinds::WW.union(EdgeKinds::RW), rule);
            let (ours, theirs) = (product.components(), tarjan_scc(&product));
            assert_eq!(ours.sizes.len(), theirs.len());
            // Both search in the same order, so they also number the components alike.
            for (id, states) in theirs.iter().enumerate() {
                assert!(states.iter().all(|state| ours.ids[*state] == id));
                assert_eq!(ours.sizes[id] as usize, states.len());
            }
            for pair in ours.order.windows(2) {
                assert!(ours.ids[pair[0]] <= ours.ids[pair[1]]);
                let leads_back = has_path_connecting(&product, pair[0], pair[1], None);
                assert_eq!(leads_back, ours.same(pair[0], pair[1]));
            }
            cyclic += u32::from(ours.are_cyclic());
        }
    }
    assert!(cyclic > 200, "{cyclic}");
}

#[test]
fn a_long_path_does_not_overflow_the_stack() {
    let count = 500_000;
    let mut edges = GraphBuilder::<TxnId>::untimed(count);
    indices(count).for_each(|txn: TxnId| edges.add(txn, (txn + 1) % count, EdgeKinds::PROCESS));
    let graph = edges.finish();
    let components = ProductGraph::new(&graph, EdgeKinds::PROCESS, RwRule::Any).components();
    assert_eq!(components.sizes.raw, [count as u32]);
}

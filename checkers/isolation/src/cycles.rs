//! Walks through a [`Graph`]: strongly connected components and shortest paths.
//!
//! Some classes of cycles restrict which edges may follow each other. Such a restriction is a
//! `Rule`: an automaton with a few layers. A state is a node together with a layer, so that paths
//! and components of states need no algorithms of their own.

use super::graph::{Edges, Graph, Kinds};

/// Which sequences of edges are allowed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Rule {
    /// All.
    Any,
    /// At most one `rw`. The layer is their number.
    One,
    /// No two `rw` in a row. Layer 1: the last edge was one.
    Apart,
    /// The same, where layers 2 and 3 follow a second `rw`; a first one precedes the walk.
    ApartTwice,
    /// All. Layer 1: the last edge was `rw`.
    Last,
}

impl Rule {
    fn layers(self) -> u32 {
        match self {
            Rule::Any => 1,
            Rule::One | Rule::Apart | Rule::Last => 2,
            Rule::ApartTwice => 4,
        }
    }

    /// The layer after an edge.
    fn step(self, layer: u32, is_rw: bool) -> Option<u32> {
        match (self, is_rw) {
            (Rule::Any, _) => Some(0),
            (Rule::One, false) => Some(layer),
            (Rule::One | Rule::Apart, true) => (layer == 0).then_some(1),
            (Rule::Apart, false) => Some(0),
            (Rule::ApartTwice, true) => (layer & 1 == 0).then_some(3),
            (Rule::ApartTwice, false) => Some(layer & 2),
            (Rule::Last, is_rw) => Some(u32::from(is_rw)),
        }
    }
}

/// The walks along edges of some kinds that follow a rule.
#[derive(Clone, Copy)]
pub(crate) struct Walks<'g> {
    pub(super) graph: &'g Graph,
    kinds: Kinds,
    rule: Rule,
    layers: u32,
}

impl<'g> Walks<'g> {
    pub(crate) fn new(graph: &'g Graph, kinds: Kinds, rule: Rule) -> Walks<'g> {
        Walks { graph, kinds: kinds.and(Kinds::PASS), rule, layers: rule.layers() }
    }

    /// The number of states.
    fn len(&self) -> usize {
        self.graph.len() * self.layers as usize
    }

    pub(crate) fn state(&self, node: u32, layer: u32) -> u32 {
        node * self.layers + layer
    }

    pub(crate) fn node(&self, state: u32) -> u32 {
        state / self.layers
    }

    /// The state to which an edge leads.
    #[inline]
    fn follow(&self, state: u32, edge: usize) -> Option<(u32, Kinds)> {
        let (to, kind) = self.graph.edge(edge);
        if !self.kinds.has(kind) {
            return None;
        }
        let layer = state % self.layers;
        let layer = match kind {
            Kinds::PASS => layer,
            _ => self.rule.step(layer, kind.has(Kinds::RW))?,
        };
        Some((to * self.layers + layer, kind))
    }

    /// The states after this one.
    pub(crate) fn next(&self, state: u32) -> impl Iterator<Item = (u32, Kinds)> + '_ {
        let walks = *self;
        self.graph.edges(self.node(state)).filter_map(move |edge| walks.follow(state, edge))
    }

    /// The strongly connected components, by Tarjan's algorithm without recursion.
    pub(crate) fn components(&self) -> Components {
        let states = self.len();
        let mut found = Components {
            of: vec![u32::MAX; states],
            order: Vec::with_capacity(states),
            sizes: Vec::new(),
        };
        // The first state on the stack that is known to be reachable, by the order of discovery from 1;
        // the maximum if the state is in a component.
        let (mut low, mut discovered) = (vec![0_u32; states], 0);
        // The last number is that of the state in the order of discovery.
        let (mut stack, mut path) = (Vec::<u32>::new(), Vec::<(u32, usize, u32)>::new());
        for root in 0..states as u32 {
            if low[root as usize] > 0 {
                continue;
            }
            let mut enter = Some(root);
            loop {
                if let Some(state) = enter.take() {
                    discovered += 1;
                    low[state as usize] = discovered;
                    stack.push(state);
                    path.push((state, self.graph.edges(self.node(state)).start, discovered));
                }
                let Some((state, edge, number)) = path.last_mut() else { break };
                let (at, number) = (*state as usize, *number);
                let end = self.graph.edges(self.node(*state)).end;
                while *edge < end {
                    let next = self.follow(*state, *edge);
                    *edge += 1;
                    let Some((next, _)) = next else { continue };
                    let first = low[next as usize];
                    if first == 0 {
                        enter = Some(next);
                        break;
                    }
                    low[at] = low[at].min(first);
                }
                if enter.is_some() {
                    continue;
                }
                path.pop();
                if low[at] == number {
                    let first = found.order.len();
                    while let Some(member) = stack.pop() {
                        found.of[member as usize] = found.sizes.len() as u32;
                        low[member as usize] = u32::MAX;
                        found.order.push(member);
                        if member as usize == at {
                            break;
                        }
                    }
                    found.sizes.push((found.order.len() - first) as u32);
                }
                if let Some((before, ..)) = path.last() {
                    let before = *before as usize;
                    low[before] = low[before].min(low[at]);
                }
            }
        }
        found
    }

    /// The earliest completion that each state leads to, its own included.
    pub(crate) fn ends(&self, components: &Components) -> Vec<u32> {
        let mut end = vec![u32::MAX; components.of.len()];
        for state in &components.order {
            let next = self.next(*state).map(|(next, _)| end[next as usize]).min();
            let own = self.graph.res(self.node(*state));
            end[*state as usize] = own.min(next.unwrap_or(u32::MAX));
        }
        end
    }

    /// A short cycle, if there is any. Each is in one of these components.
    pub(crate) fn cycle(self, components: &Components) -> Option<Path> {
        if !components.are_cyclic() {
            return None;
        }
        let (mut search, mut best) = (Search::new(self), None::<Path>);
        let all = (0..self.len() as u32).filter(|state| components.on_cycle(*state));
        for start in all.take(TRIES) {
            let limit = best.as_ref().map_or(usize::MAX, |best| best.len() - 1);
            if let Found::Path(path, _) = search.path(start, limit, |state| state == start) {
                best = Some(path);
            }
        }
        // Without auxiliary nodes.
        best.map(|path| path.into_iter().filter(|(_, kind)| *kind != Kinds::PASS).collect())
    }
}

/// A short cycle of these edges, if there is any.
pub fn cycle(edges: Edges) -> Option<Path> {
    let graph = edges.finish();
    let kinds = Kinds::WW.and(Kinds::WR).and(Kinds::RW).and(Kinds::PROCESS);
    let walks = Walks::new(&graph, kinds, Rule::Any);
    walks.cycle(&walks.components())
}

/// Searches for a short cycle that may find a shorter one.
const TRIES: usize = 200;

/// Strongly connected components of states.
pub(crate) struct Components {
    /// The component of each state. Edges lead to the same one or to one with a lower number.
    pub(crate) of: Vec<u32>,
    /// All states, by component.
    pub(crate) order: Vec<u32>,
    /// The number of states of each component.
    pub(crate) sizes: Vec<u32>,
}

impl Components {
    pub(crate) fn same(&self, a: u32, b: u32) -> bool {
        self.of[a as usize] == self.of[b as usize]
    }

    /// Whether a state is on a cycle.
    pub(crate) fn on_cycle(&self, state: u32) -> bool {
        self.sizes[self.of[state as usize] as usize] > 1
    }

    /// Whether some state is on a cycle.
    pub(crate) fn are_cyclic(&self) -> bool {
        self.sizes.len() < self.of.len()
    }
}

/// A path: each node with the kind of the edge that follows it. The last node is left out.
pub type Path = Vec<(u32, Kinds)>;

/// The result of a search.
pub(crate) enum Found {
    /// A path, and the state in which it ends.
    Path(Path, u32),
    /// There is no path.
    Nothing,
    /// There is none within the limit.
    Cut,
}

/// Breadth-first searches that share their memory.
pub(crate) struct Search<'g> {
    walks: Walks<'g>,
    /// The search that last reached each state, and from where.
    seen: Vec<u32>,
    came: Vec<(u32, Kinds)>,
    queue: Vec<u32>,
    count: u32,
    /// Edges followed so far.
    pub(crate) work: u64,
}

impl<'g> Search<'g> {
    pub(crate) fn new(walks: Walks<'g>) -> Search<'g> {
        let states = walks.len();
        Search {
            walks,
            seen: vec![0; states],
            came: vec![(0, Kinds::default()); states],
            queue: Vec::new(),
            count: 0,
            work: 0,
        }
    }

    /// A shortest path of at most `limit` edges, at least one, to a state that is accepted.
    pub(crate) fn path(&mut self, from: u32, limit: usize, accept: impl Fn(u32) -> bool) -> Found {
        self.path_within(from, limit, |_| true, accept)
    }

    /// The same through states that are allowed.
    pub(crate) fn path_within(
        &mut self,
        from: u32,
        limit: usize,
        allow: impl Fn(u32) -> bool,
        accept: impl Fn(u32) -> bool,
    ) -> Found {
        self.count += 1;
        self.queue.clear();
        self.queue.push(from);
        self.seen[from as usize] = self.count;
        let (mut at, mut length) = (0, 0);
        while at < self.queue.len() {
            if length == limit {
                return Found::Cut;
            }
            length += 1;
            let end = self.queue.len();
            for place in at..end {
                let state = self.queue[place];
                for (next, kind) in self.walks.next(state) {
                    self.work += 1;
                    // The path may end where it begins.
                    let again = self.seen[next as usize] == self.count;
                    if (again && next != from) || !allow(next) {
                        continue;
                    }
                    self.seen[next as usize] = self.count;
                    self.came[next as usize] = (state, kind);
                    if accept(next) {
                        return Found::Path(self.trace(from, next), next);
                    }
                    if !again {
                        self.queue.push(next);
                    }
                }
            }
            at = end;
        }
        Found::Nothing
    }

    fn trace(&self, from: u32, to: u32) -> Path {
        let (mut path, mut state) = (Path::new(), to);
        loop {
            let (before, kind) = self.came[state as usize];
            path.push((self.walks.node(before), kind));
            state = before;
            if state == from {
                break;
            }
        }
        path.reverse();
        path
    }
}

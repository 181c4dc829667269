//! What a client knows about its current operation besides the outcome.

use std::cell::RefCell;

use danso_vocab::NodeId;
use danso_vocab::codec::spelling::Spellings;

/// See the [module](self).
#[derive(Default)]
pub(crate) struct Answer {
    /// The node that responded to its last request.
    pub(crate) node: Option<NodeId>,
    /// Whether the test declares its error.
    pub(crate) is_declared: bool,
    /// Its requests with their responses; `None` unless they are wanted.
    pub(crate) exchanges: Option<Vec<[String; 2]>>,
    /// Those of the JSON that its result comes from; `None` unless they are wanted.
    pub(crate) spellings: Option<Spellings>,
}

tokio::task_local! {
    static CURRENT: RefCell<Answer>;
}

fn update(change: impl FnOnce(&mut Answer)) {
    // Outside of an operation, as in a login, there is nothing to report to.
    let _ = CURRENT.try_with(|answer| change(&mut answer.borrow_mut()));
}

/// Reports the node that responded to the last request, or that none did.
pub fn report_node(node: Option<NodeId>) {
    update(|answer| answer.node = node);
}

/// Reports that the test declares the error of the current operation.
pub fn declare_error() {
    update(|answer| answer.is_declared = true);
}

/// Whether requests and responses are wanted, as they are for the first operations.
pub fn wants_exchanges() -> bool {
    CURRENT.try_with(|answer| answer.borrow().exchanges.is_some()).unwrap_or(false)
}

/// Reports a request and its response, without secrets. `texts` is only called if they are wanted.
pub fn report_exchange(texts: impl FnOnce() -> [String; 2]) {
    update(|answer| {
        if let Some(all) = &mut answer.exchanges {
            all.push(texts());
        }
    });
}

/// Reports JSON from which the result of the current operation comes.
pub fn report_json(json: &[u8]) {
    update(|answer| {
        if let Some(all) = &mut answer.spellings {
            all.extend(Spellings::of_json(json));
        }
    });
}

/// Performs an operation, and returns what its client reports as well.
pub(crate) async fn scope<T>(
    wants_exchanges: bool,
    wants_spellings: bool,
    operation: impl Future<Output = T>,
) -> (T, Answer) {
    let answer = Answer {
        exchanges: wants_exchanges.then(Vec::new),
        spellings: wants_spellings.then(Spellings::default),
        ..Answer::default()
    };
    CURRENT.scope(answer.into(), async { (operation.await, CURRENT.with(RefCell::take)) }).await
}

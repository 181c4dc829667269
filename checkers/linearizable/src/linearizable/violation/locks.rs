//! The known anomalies of locks and semaphores.
//!
//! | name | what happened |
//! | --- | --- |
//! | `double-grant` | an acquire succeeded although another client held the lock |
//! | `over-granted` | an acquire succeeded although clients held too many permits |
//! | `fencing-token-not-monotonic` | an acquire returned a token that is not greater than an earlier one |
//! | `refused-while-free` | an acquire was refused although no client held the lock |
//! | `refused-while-held-by-itself` | the owner of a reentrant lock could not acquire it again |
//! | `release-without-hold` | a release succeeded although its client held nothing |

use danso_vocab::{Op, Value};

use super::super::object::Item;
use super::case::PatternCase;
use super::pattern::Pattern;
use crate::alphabet::lock::{LockOp, parse_lock, parse_rw_lock, parse_semaphore, token};

fn takes(f: &str) -> bool {
    let word = parse_lock(f).or_else(|| parse_rw_lock(f)).or_else(|| parse_semaphore(f));
    matches!(word, Some(LockOp::Acquire | LockOp::AcquireShared))
}

/// Only operations that a procedure chose: others may have released what a client acquired.
pub(super) fn lock(case: &PatternCase<'_, '_>) -> Option<Pattern> {
    let PatternCase { x, object, .. } = *case;
    if !case.whole.chosen {
        return None;
    }
    let process = |item: &Item| object.op(item).process();
    let refused = |item: &Item| case.ret(item) == Some(&Value::Bool(false));
    let (who, mine) = (case.who(x), process(x));
    let took = |item: &&Item| takes(case.class(item).f) && item.is_required() && !refused(item);
    if !takes(case.class(x).f) {
        let because = format!("{who} succeeded although {mine} held nothing to release");
        return case.pattern("release-without-hold", [], because);
    }
    if refused(x) {
        let own =
            case.others().find(|item| took(item) && process(item) == mine && item.res < x.inv);
        if let Some(own) = own.filter(|_| case.whole.model.name() == "reentrant-mutex") {
            let since = object.op(own).id();
            let because =
                format!("{who} was refused although {mine} held the lock itself since {since}");
            return case.pattern("refused-while-held-by-itself", [own], because);
        }
        let released =
            |op: &Op<'_>| op.is_ok() && op.res_rank() < object.op(x).inv_rank() && !takes(op.f());
        let release = case.whole.ops().filter(released).max_by_key(|op| op.res_rank());
        let since =
            release.map_or_else(String::new, |op| format!(", at the latest since {}", op.id()));
        let because = format!("{who} was refused although the lock was free{since}");
        return case.pattern("refused-while-free", case.others(), because);
    }
    // The release that follows an acquire.
    let release = |take: &Item| {
        let gives = |item: &&Item| !takes(case.class(item).f) && process(item) == process(take);
        case.others().filter(gives).find(|item| item.inv > take.inv)
    };
    let holds = |item: &&Item| release(item).is_none_or(|release| release.inv > x.res);
    let held: Vec<&Item> = case.others().filter(took).filter(holds).collect();
    let permits = case.initial().split(' ').next().and_then(|n| n.parse().ok()).unwrap_or(1);
    let (name, because) = match (held.as_slice(), case.others().find(took)) {
        ([], Some(first)) => {
            let token = |item: &Item| case.ret(item).and_then(token).unwrap_or_default();
            let (whose, mine, other) = (case.whose(first), token(x), token(first));
            let because = format!("{who} got token {mine} after {whose} had got token {other}");
            return case.pattern("fencing-token-not-monotonic", case.others(), because);
        }
        ([], None) => ("over-granted", format!("{who} took more permits than there are")),
        ([other], _) if permits == 1 => {
            let whose = case.whose(other);
            let because = format!(
                "{who} succeeded although {whose} had succeeded and was not released before"
            );
            ("double-grant", because)
        }
        (others, _) => {
            let others: Vec<String> = others.iter().take(8).map(|item| case.whose(item)).collect();
            let others = others.join(", ");
            let because =
                format!("{who} succeeded although too many permits were held, by {others}");
            ("over-granted", because)
        }
    };
    case.pattern(name, held, because)
}

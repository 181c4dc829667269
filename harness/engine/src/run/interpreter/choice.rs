//! A client may replace the call that its worker has drawn with another one on the same key.

use std::time::Duration;

use danso_sandbox::redact;
use danso_vocab::{Call, Value};

use super::{Calls, Pace, Worker};

/// The request for the next operation. No operation can have this name.
const NEXT: &str = "danso:next";
/// The time for a choice, unless operations have more.
const MIN_TIME: Duration = Duration::from_secs(10);

impl Worker {
    /// The call to invoke in place of the `drawn` one. If the client fails to choose, the run ends.
    pub(super) async fn choose(
        &mut self,
        drawn: Call,
        calls: &mut Calls,
        pace: &mut Pace,
    ) -> Option<Call> {
        if !calls.generator.allows_choice() {
            return Some(drawn);
        }
        let seed = Value::Int(calls.choices.below(1 << 32).cast_signed());
        let request = Call {
            f: NEXT.into(),
            key: drawn.key.clone(),
            arg: Value::from_entries([("seed", seed)]),
        };
        self.select_node(None);
        if !self.await_client(&request, &mut pace.over).await {
            return Some(drawn);
        }
        let (limit, interrupt) =
            (self.context.timeout.max(MIN_TIME), self.context.interrupt.clone());
        let answer = tokio::select! {
            answer = self.client().choose(&request, limit) => answer,
            () = interrupt.wait() => return None,
        };
        let chosen = answer.and_then(|answer| {
            if answer.is_nil() {
                return Ok(drawn);
            }
            let call = parse(&answer, drawn.key).ok_or_else(|| {
                format!(
                    "it answered {:.200}, but must answer null, or `f` and `value`",
                    answer.to_string()
                )
            })?;
            calls.generator.accept_choice(&call).map(|()| call)
        });
        chosen
            .inspect_err(|why| {
                interrupt.raise(&format!(
                    "the client failed to choose an operation: {}",
                    redact::text(why)
                ))
            })
            .ok()
    }
}

fn parse(answer: &Value, key: Option<Value>) -> Option<Call> {
    let mut fields = answer.map()?.clone();
    let f = fields.remove("f")?.str()?.to_owned().into();
    let arg = fields.remove("value").unwrap_or_default();
    fields.is_empty().then_some(Call { f, key, arg })
}

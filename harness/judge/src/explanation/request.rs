//! What the test declares about a wrong operation. If neither a fault nor a race can have caused its
//! result, the mistake may be there.

use danso_record::{Record, inert};
use danso_vocab::{Op, OpId, Value};

use super::proof::Proof;

/// A key of the operation in the table `client.ops` of the test.
pub(super) fn setting<'r>(record: &Record<'r>, op: Op<'_>, key: &str) -> Option<&'r Value> {
    record.plan?.target.options.get("client")?.get("ops")?.get(op.f())?.get(key)
}

/// Whether two operations on the key of this one overlapped before it ended.
pub(super) fn follows_overlap(record: &Record<'_>, wrong: Op<'_>) -> bool {
    let earlier = record.history.ops().take_while(|op| op.inv_rank() < wrong.res_rank());
    let earlier: Vec<_> = earlier.filter(|op| op.key_id() == wrong.key_id()).collect();
    earlier.windows(2).any(|two| two[1].inv_rank() < two[0].res_rank())
}

/// Adds the requests of the proof, if no fault preceded its wrong operation and none of them overlap.
pub(super) fn add(record: &Record<'_>, proof: &mut Proof) {
    let Some((_, end)) = proof.occurrence.wrong else { return };
    let ids = proof.steps.iter().filter(|step| step.process.is_some()).filter_map(|step| step.op);
    let mut ops: Vec<_> = ids.filter_map(|id| record.history.op(OpId(id))).collect();
    ops.retain(|op| setting(record, *op, "send").is_some());
    let overlaps = |op: &Op<'_>| {
        let earlier = record.history.ops().take_while(|other| other.inv_rank() < op.res_rank());
        let mut others = earlier.filter(|it| it.id() != op.id() && it.key_id() == op.key_id());
        others.any(|other| op.inv_rank() < other.res_rank())
    };
    if record.windows.iter().any(|fault| fault.start <= end) || ops.iter().any(overlaps) {
        return;
    }
    ops.reverse();
    let mut requests = Vec::new();
    for op in ops {
        let Some(send) = setting(record, op, "send") else { continue };
        let mut request = format!("{} sends {send}", op.f());
        for key in ["body", "ok"] {
            request.extend(setting(record, op, key).map(|value| format!(", {key} = {value}")));
        }
        let request = inert::brief(request, 200);
        if !requests.contains(&request) {
            requests.push(request);
        }
    }
    if !requests.is_empty() {
        let doubt = "This needed no fault and no overlap, so check the requests of the test:";
        proof.notes.push(doubt.to_owned());
        proof.notes.extend(requests.into_iter().take(2));
    }
}

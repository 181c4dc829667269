//! All ways to tell equal values apart.

use std::collections::BTreeMap;

use super::{SmallHistory, SmallStep};

/// Whether some reading of a history `holds`, in which each write has a value of its own. Each read of
/// a register may show any write of its value, and so may each occurrence of an element in a list.
pub(super) fn any(small: &SmallHistory, holds: impl Fn(&SmallHistory) -> bool) -> bool {
    let (mut renamed, mut writes) = (small.clone(), BTreeMap::<_, Vec<u32>>::new());
    for (new, step) in (1 << 16..).zip(renamed.txns.iter_mut().flat_map(|txn| &mut txn.steps)) {
        if let SmallStep::Write(key, value) = step {
            writes.entry((*key, std::mem::replace(value, new))).or_default().push(new);
        }
    }
    if writes.values().all(|all| all.len() == 1) {
        return holds(small);
    }
    for number in 0.. {
        // Its digits are the choices.
        let (mut rest, mut reading, mut chosen) = (number, renamed.clone(), BTreeMap::new());
        for (at, step) in reading.txns.iter_mut().flat_map(|txn| &mut txn.steps).enumerate() {
            let SmallStep::Read(key, seen) = step else { continue };
            let old = seen.clone();
            for (position, value) in old.iter().enumerate() {
                let Some(all) = writes.get(&(*key, *value)) else { continue };
                let nth = old[..position].iter().filter(|other| *other == value).count();
                let variable = (*key, *value, if small.lists { nth } else { at });
                seen[position] = *chosen.entry(variable).or_insert_with(|| {
                    let digit = rest % all.len();
                    rest /= all.len();
                    all[digit]
                });
            }
        }
        if rest > 0 {
            break;
        }
        if holds(&reading) {
            return true;
        }
    }
    false
}

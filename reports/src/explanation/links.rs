//! Which nodes could talk in a period, according to the recorded traffic.

use std::collections::BTreeMap;

use danso_record::{NodeMessage, NodeNames};
use danso_vocab::words::{counted, number};
use danso_vocab::{NodeId, Time};

/// The most links that are named for each fate.
const MAX_LINKS: usize = 6;

/// How many messages of one direction had arrived at the end of the period.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Delivery {
    None,
    Some,
}

/// `Traffic from 7.260 s to 7.750 s: n1 → n3: none of 29 messages arrived; n1 ⇄ n2: 820 messages arrived.`
pub(super) fn sentence(
    messages: &[NodeMessage],
    names: &NodeNames,
    (from, to): (Time, Time),
) -> Option<String> {
    let mut links = BTreeMap::<(NodeId, NodeId), (u64, u64)>::new();
    for message in messages.iter().filter(|message| (from..=to).contains(&message.sent)) {
        let (sent, arrived) = links.entry((message.from, message.to)).or_default();
        *sent += 1;
        *arrived += u64::from(message.arrived.is_some_and(|time| time <= to));
    }
    let delivery = |link| {
        let (_, arrived) = links.get(&link)?;
        Some(if *arrived == 0 { Delivery::None } else { Delivery::Some })
    };
    let clause = |wanted: Delivery| {
        let (mut named, mut sent, mut arrived) = (Vec::new(), 0, 0);
        for (&(a, b), counts) in links.iter().filter(|(link, _)| delivery(**link) == Some(wanted)) {
            sent += counts.0;
            arrived += counts.1;
            if delivery((b, a)) != Some(wanted) {
                named.push(format!("{} → {}", names.name(a), names.name(b)));
            } else if a < b {
                named.push(format!("{} ⇄ {}", names.name(a), names.name(b)));
            }
        }
        if named.len() > MAX_LINKS {
            let more = format!("{} more", named.len() - MAX_LINKS);
            named.splice(MAX_LINKS.., [more]);
        }
        let part = match arrived {
            0 => "none of ".to_owned(),
            _ if arrived < sent => format!("{} of ", number(arrived)),
            _ => String::new(),
        };
        (sent > 0)
            .then(|| format!("{}: {part}{} arrived", named.join(", "), counted(sent, "message")))
    };
    let clauses: Vec<_> = [Delivery::None, Delivery::Some].into_iter().filter_map(clause).collect();
    (!clauses.is_empty()).then(|| format!("Traffic from {from} to {to}: {}.", clauses.join("; ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_are_grouped_by_whether_anything_arrived_in_the_period() {
        let second = |n: u64| Time(n * 1_000_000_000);
        let messages = [
            (0, 1, 2, Some(2)),
            (1, 0, 3, Some(3)),
            (1, 0, 3, None),
            (0, 2, 1, Some(1)),
            (0, 2, 2, None),
            (2, 0, 3, Some(9)),
            (2, 1, 3, None),
        ];
        let messages = messages.map(|(from, to, sent, arrived)| NodeMessage {
            from: NodeId(from + 1),
            to: NodeId(to + 1),
            sent: second(sent),
            arrived: arrived.map(second),
        });
        let sentence =
            |from, to| sentence(&messages, &NodeNames::default(), (second(from), second(to)));
        assert_eq!(
            sentence(2, 4).unwrap(),
            "Traffic from 2.000 s to 4.000 s: n1 ⇄ n3, n3 → n2: none of 3 messages arrived; \
             n1 ⇄ n2: 2 of 3 messages arrived."
        );
        assert_eq!(sentence(5, 6), None);
    }
}

//! The finding on the assertions of the Antithesis SDK.

use danso_record::anomaly::ASSERTION_VIOLATED;
use danso_record::notes::inspection::{AssertionViolated, AssertionsRead};
use danso_record::notes::{DamagedNote, Recorded};
use danso_record::{Anomaly, Evidence};
use danso_vocab::History;
use danso_vocab::words::counted;

use super::listed;
use crate::examined::Examined;

pub(crate) const NAME: &str = "assertions";

pub(super) fn judge(history: &History) -> Result<Examined, DamagedNote> {
    let anomalies = anomalies(history)?;
    let Some((.., read)) = AssertionsRead::all(history)?.pop() else {
        let gap = "the run ended before its assertions were read to their end".to_owned();
        return Ok(Examined::new(NAME, anomalies, vec![gap], &[]));
    };
    let AssertionsRead { known, evaluated, held, never_held, never_reached, mut gaps, remarks } =
        read;
    // `unreachable` and `always_or_unreachable` hold if they are only declared.
    let must_be_reached = !never_held.is_empty() || !never_reached.is_empty();
    if known == 0 {
        gaps.push(
            "assertions = true, but no node reported an assertion: make sure that the Antithesis \
             SDK is enabled in the build, and that the program receives danso's \
             $ANTITHESIS_SDK_LOCAL_OUTPUT"
                .to_owned(),
        );
    } else if evaluated == 0 && must_be_reached {
        gaps.push(format!("the load reached no assertion, of {known} declared"));
    }
    let mut facts =
        vec![format!("no assertion was violated, of {}", counted(known as usize, "assertion"))];
    let lists = [("never held", &never_held), ("never reached", &never_reached)];
    let lists = lists.into_iter().filter(|(_, messages)| !messages.is_empty());
    facts.extend(lists.map(|(words, messages)| format!("{words}: {}", listed(messages))));
    facts.extend(remarks);
    Ok(Examined::new(NAME, anomalies, gaps, &facts)
        .stat("assertions", known)
        .stat("evaluated", evaluated)
        .stat("sometimes held", held.len() as u64)
        .stat("sometimes never held", never_held.len() as u64))
}

/// One anomaly for each violated assertion, with a line for each node.
fn anomalies(history: &History) -> Result<Vec<Anomaly>, DamagedNote> {
    let mut anomalies: Vec<Anomaly> = Vec::new();
    for (time, node, violated) in AssertionViolated::all(history)? {
        let AssertionViolated { message, kind, location, details, live } = violated;
        let node = node.map_or("a node".to_owned(), |node| node.to_string());
        let place = if live { format!("{node} at {time}") } else { node };
        let known = anomalies.iter().position(|known| known.subject.as_ref() == Some(&message));
        let index = known.unwrap_or_else(|| {
            let what = if kind == "unreachable" { "was reached" } else { "was false" };
            let because = format!("the assertion `{message}` ({kind}) {what} on {place}");
            let source = location.map(|location| Evidence::Text(format!("source: {location}")));
            let anomaly = Anomaly::new(ASSERTION_VIOLATED, because).with_all(source);
            anomalies.push(Anomaly { subject: Some(message), ..anomaly });
            anomalies.len() - 1
        });
        let line = match details {
            Some(details) => format!("{place}: {details}"),
            None if known.is_some() => format!("also on {place}"),
            None => continue,
        };
        anomalies[index].evidence.push(Evidence::Text(line));
    }
    Ok(anomalies)
}

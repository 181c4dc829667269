use danso_vocab::event::note;
use danso_vocab::stored::RunOptions;
use danso_vocab::{Event, FaultId, NodeId, Note, Start, Time, Value};

use super::*;
use crate::tests::{good, judged, plan};

/// Every combination of the conditions, against the sentence of the manual.
#[test]
fn only_all_conditions_together_make_it_an_anomaly() {
    for bits in 0..256 {
        let [fails, is_new, is_promised, is_plain, is_healed, is_clear, is_late, has_worked] =
            std::array::from_fn(|i| bits >> i & 1 == 1);
        let kind = if is_plain { "kill" } else { "disk-full" };
        let mut plan = plan(vec![Start::At(Time::ZERO)]);
        plan.schedule.injections[0].fault.kind = kind.into();
        let promise = if is_promised { Promise::Test } else { Promise::None };
        let rules = Rules { version: 2 + i64::from(is_new), promise, ..Rules::default() };
        RunOptions::edit(&mut plan.target.options, |options| options.rules = Some(rules));

        let of_fault =
            |f, value| Event::Note(Note::new(f, value).nodes([NodeId(1)]).fault(FaultId(0)));
        let heal =
            is_healed.then(|| of_fault(note::HEAL, Value::from_entries([("bit", true.into())])));
        let (mut events, at) = (good(), if has_worked { 5 } else { 1 });
        events.splice(at..at, [of_fault(kind, Value::Nil)].into_iter().chain(heal));
        let attempts = Attempts {
            ok: u64::from(!fails),
            errors: [("http-500".to_owned(), 9)].into(),
            unclear: u64::from(!is_clear),
            late: if is_late { 3 } else { 2 },
            ..Attempts::default()
        };
        let kinds = [(("write".to_owned(), None), attempts)].into();
        events.push(Event::Note(
            Recovery { after: Some(FaultId(0)), kinds, ..Recovery::default() }.note(),
        ));

        let expected = match bits {
            255 => Verdict::Invalid,
            _ if fails || !is_healed => Verdict::Unknown,
            _ => Verdict::Valid,
        };
        let results = judged(events, &plan);
        assert_eq!(results.verdict, expected, "{bits:08b}: {}", results.reason);
    }
}

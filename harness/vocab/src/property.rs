//! [`Property`]: what a test may leave unchecked although its checkers decide the rest. That makes
//! the verdict `unknown`, unless the test has a [`Waiver`] for it.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use strum::{EnumString, IntoStaticStr, VariantArray};

use crate::Note;
use crate::point::glob;
use crate::suggest::no_such;
use crate::value::Value;

/// The name of the notes of [`Unchecked`].
pub const NOTE: &str = "unchecked";

/// See the [module](self). `docs/guarantees/verdicts.md` has the same table.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    EnumString,
    IntoStaticStr,
    VariantArray,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum Property {
    /// Steps take effect in their order, and compensations in the reverse order.
    SagaOrder,
    /// A saga that aborts is compensated.
    Compensation,
    /// A compensation without its step changes nothing.
    OrphanCompensations,
    /// An attempt that failed has left no effect behind.
    FailedAttempts,
    /// The amounts that sagas move add up.
    SagaAmounts,
    /// Replicas keep every acknowledged edit.
    LostEdits,
    /// The keys of a lease end when it expires.
    LeaseExpiry,
    /// No race hides in a field that varies between serial runs.
    VaryingFields,
    /// No race hides in an effect that no read shows.
    UnseenEffects,
    /// A writing call that a race repeats has no second effect.
    RepeatedCalls,
    /// A file that disk faults do not reach would survive them.
    OutsideData,
    /// What nodes have written survives disk faults.
    Durability,
    /// A panic from which a node recovered did no harm.
    Panics,
    /// The system tolerates faults of its leader.
    LeaderFaults,
    /// The system tolerates its administrative actions.
    Actions,
    /// In a hunt: the system tolerates faults at its crash points.
    CrashPoints,
    /// In a hunt: the system tolerates faults at the calls between its services.
    Calls,
}

impl Property {
    /// All of them.
    pub const ALL: &[Property] = Property::VARIANTS;

    /// Its name in files and on screen.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Says that it was not checked. The reason ends with the change that would check it, if there is one.
    pub fn unchecked(self, reason: impl Into<String>) -> Unchecked {
        Unchecked { property: self, subject: None, reason: reason.into() }
    }
}

impl fmt::Display for Property {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(self.name())
    }
}

/// A property that was not checked.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unchecked {
    /// The property.
    pub property: Property,
    /// The file, field, operation, call or action for which it was not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subject: Option<String>,
    /// Why, and what to do.
    pub reason: String,
}

impl Unchecked {
    /// Limits it to a subject.
    #[must_use]
    pub fn of(self, subject: impl Into<String>) -> Unchecked {
        Unchecked { subject: Some(subject.into()), ..self }
    }

    /// The note by which a run records it.
    pub fn note(&self) -> Note {
        let subject = self.subject.as_deref().map_or(Value::Nil, Value::from);
        let fields = [
            ("property", self.property.name().into()),
            ("subject", subject),
            ("reason", self.reason.as_str().into()),
        ];
        Note::new(NOTE, Value::from_entries(fields))
    }

    /// The waiver to suggest. The folder of a file differs between runs and machines.
    pub fn waiver(&self) -> Waiver {
        let subject = self.subject.as_deref().map(|subject| match subject.rsplit_once('/') {
            Some((_, file)) if self.property == Property::OutsideData => file,
            _ => subject,
        });
        Waiver { property: self.property, subject: subject.map(str::to_owned) }
    }
}

/// An entry of `expect.waive`: `panics`, or `outside-data: *.log`. It never covers a violation.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Waiver {
    property: Property,
    /// In it, `*` stands for any characters.
    subject: Option<String>,
}

impl Waiver {
    /// Whether the test does without this. The end of a path suffices to name a file.
    pub fn covers(&self, unchecked: &Unchecked) -> bool {
        if self.property != unchecked.property {
            return false;
        }
        match (&self.subject, &unchecked.subject) {
            (None, _) => true,
            (Some(_), None) => false,
            (Some(pattern), Some(subject)) => {
                let is_file = self.property == Property::OutsideData;
                glob(pattern, subject) || is_file && glob(&format!("*/{pattern}"), subject)
            }
        }
    }
}

impl FromStr for Waiver {
    type Err = String;

    fn from_str(text: &str) -> Result<Waiver, String> {
        let (name, subject) = text.split_once(':').unwrap_or((text, ""));
        let (name, subject) = (name.trim(), subject.trim());
        let Ok(property) = name.parse() else {
            let names: Vec<_> = Property::ALL.iter().map(|property| property.name()).collect();
            return Err(no_such("property to waive", name, &names));
        };
        if property == Property::OutsideData && subject.is_empty() {
            return Err(format!("name the file, so that others still count: \"{name}: app.log\""));
        }
        Ok(Waiver { property, subject: (!subject.is_empty()).then(|| subject.to_owned()) })
    }
}

impl fmt::Display for Waiver {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.subject {
            Some(subject) => write!(out, "{}: {subject}", self.property),
            None => self.property.fmt(out),
        }
    }
}

impl TryFrom<String> for Waiver {
    type Error = String;

    fn try_from(text: String) -> Result<Waiver, String> {
        text.parse()
    }
}

impl From<Waiver> for String {
    fn from(waiver: Waiver) -> String {
        waiver.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn covers(waiver: &str, unchecked: &Unchecked) -> bool {
        waiver.parse::<Waiver>().unwrap().covers(unchecked)
    }

    #[test]
    fn a_waiver_covers_only_what_it_names() {
        let file = Property::OutsideData.unchecked("why").of("/srv/logs/app.log");
        for subject in ["app.log", "logs/app.log", "/srv/logs/app.log", "*.log", "/srv/*"] {
            assert!(covers(&format!("outside-data: {subject}"), &file), "{subject}");
        }
        for other in ["outside-data: p.log", "outside-data: app.db", "durability"] {
            assert!(!covers(other, &file), "{other}");
        }
        let call = Property::RepeatedCalls.unchecked("why").of("app -> pay: POST /charge");
        assert!(covers("repeated-calls", &call) && !covers("repeated-calls: charge", &call));
        assert!(!covers("panics: n1", &Property::Panics.unchecked("why")));
    }

    #[test]
    fn the_suggested_waiver_can_be_read_and_suffices() {
        for property in Property::ALL {
            let unchecked = property.unchecked("why").of("a -> b: PUT /c");
            assert!(covers(&unchecked.waiver().to_string(), &unchecked), "{property}");
        }
    }

    #[test]
    fn a_mistaken_waiver_is_rejected() {
        let error = |text: &str| text.parse::<Waiver>().unwrap_err();
        assert!(error("panic").contains("panics"), "{}", error("panic"));
        assert!(error("outside-data").starts_with("name the file"));
    }
}

//! [`Marks`]: what a history says about an operation besides its values.

use std::ops::{BitOr, BitOrAssign};

use crate::error_code::ErrorClass;

/// The flags that Jepsen adds to the invocation or the completion of an operation, and the class of its
/// error.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Marks(u8);

impl Marks {
    /// No flag.
    pub const NONE: Marks = Marks(0);
    /// See [`Op::is_final`](super::Op::is_final).
    pub const FINAL: Marks = Marks(1);
    /// See [`Op::seeks_to_beginning`](super::Op::seeks_to_beginning).
    pub const SEEK_TO_BEGINNING: Marks = Marks(2);
    /// See [`Op::was_rebalanced`](super::Op::was_rebalanced).
    pub const REBALANCED: Marks = Marks(4);

    /// The flag for an error of this class.
    pub fn of_error(class: ErrorClass) -> Marks {
        match class {
            ErrorClass::Refusal => Marks(8),
            ErrorClass::Outage => Marks(16),
            ErrorClass::Unclear => Marks(32),
        }
    }

    /// The class whose flag it has.
    pub fn error_class(self) -> Option<ErrorClass> {
        ErrorClass::ALL.into_iter().find(|class| self.contains(Marks::of_error(*class)))
    }

    /// Whether it has all flags of `other`.
    pub fn contains(self, other: Marks) -> bool {
        self.0 & other.0 == other.0
    }

    /// These flags if `condition` holds, else none.
    #[must_use]
    pub fn when(self, condition: bool) -> Marks {
        if condition { self } else { Marks::NONE }
    }
}

impl BitOr for Marks {
    type Output = Marks;

    fn bitor(self, other: Marks) -> Marks {
        Marks(self.0 | other.0)
    }
}

impl BitOrAssign for Marks {
    fn bitor_assign(&mut self, other: Marks) {
        *self = *self | other;
    }
}

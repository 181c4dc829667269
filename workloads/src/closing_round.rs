//! [`Round`]: tells a closing generator that a run repeats it.

use danso_vocab::Params;

/// The parameter that tells a closing generator its [`Round`]. No test file can have it.
const ROUND: &str = "closing round";

/// A round of closing operations.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Round {
    /// The first one, which may also write.
    First,
    /// Any other.
    Later,
}

impl Round {
    /// The parameters for the closing generators of this round.
    pub fn params(self, params: &Params) -> Params {
        let mut all = params.all().clone();
        all.insert(ROUND.to_owned(), (self == Round::First).into());
        Params::stored(all)
    }

    /// `None` if the closing operations run only once.
    pub(crate) fn from_params(params: &Params) -> Option<Round> {
        params.get(ROUND).bool().map(|is_first| if is_first { Round::First } else { Round::Later })
    }
}

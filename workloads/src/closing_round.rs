//! What a run tells a closing generator: that it repeats it in [`Round`]s, or after the load has resumed.

use danso_vocab::Params;

/// The parameter that tells a closing generator its [`Round`]. No test file can have it.
const ROUND: &str = "closing round";

/// The parameter with the number of earlier closing phases.
const EARLIER_CLOSINGS: &str = "earlier closings";
/// One closing phase writes fewer values than this.
const VALUES_PER_CLOSING: i64 = 1_000_000;

/// The parameters for the closing generators of a run that has had this many closing phases.
pub fn after_closings(params: &Params, count: u32) -> Params {
    let mut all = params.all().clone();
    all.insert(EARLIER_CLOSINGS.to_owned(), i64::from(count).into());
    Params::stored(all)
}

/// The number from which this closing phase counts its values, so that it repeats none of an earlier one.
pub(crate) fn first_value(params: &Params) -> i64 {
    params.get(EARLIER_CLOSINGS).int().unwrap_or(0) * VALUES_PER_CLOSING
}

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

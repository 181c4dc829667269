//! Converts between the stored forms and the types on which danso works. The crate `danso` does not
//! export this module.
//!
//! Programs construct [`Plan`](crate::Plan) and its parts, so these
//! cannot get fields or variants. Later data is therefore stored under reserved names and prefixes.
//! They are part of the file formats and never change. Only this module interprets them.
//!
//! | working type | stored in |
//! | --- | --- |
//! | [`ErrorCode`] | the error of an operation |

pub mod args;
mod error_code;
mod inspection;
mod observation;
mod requested;
mod rules;
mod settings;
pub mod trigger;

pub use self::error_code::{ErrorCode, is_failed_comparison};
pub use self::inspection::InspectionRequest;
pub use self::observation::Observation;
pub use self::requested::RequestedFaults;
pub use self::rules::{IdleTime, Promise, Rules};
pub use self::settings::{ChosenSettings, SettingTemplate};

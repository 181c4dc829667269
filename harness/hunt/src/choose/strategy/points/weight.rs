//! How often an action finds bugs before each kind of call, relative to the others. A weight of 0 means
//! that the action is impossible there, or adds nothing to another one.

use danso_vocab::point::CallKind;
use danso_vocab::point::CallKind::{Create, Fallocate, Fsync, Mkdir, Rename, Send, Unlink, Write};

use crate::experiment::site::PointAction;
use crate::experiment::site::PointAction::{
    FailCall, FailedFsync, HoldThenKill, Kill, Posix, PowerFailure, ShortWrite, Stall, TornWrites,
};

/// The weight at any site. A kill before a sync leaves the same files as one before the next change,
/// but a power failure has the most writes to choose from there.
pub(super) fn at_site(action: PointAction, call: CallKind) -> f64 {
    match (action, call) {
        (ShortWrite, Write) | (FailedFsync, Fsync) => 1.0,
        (ShortWrite | FailedFsync, _) | (FailCall | TornWrites | Posix, Send) => 0.0,
        (Kill, Fsync | Send) => 0.5,
        (Kill, Rename) => 1.2,
        (Kill, Fallocate | Mkdir) => 0.6,
        (Kill, _) => 1.0,
        (PowerFailure, Fsync | Rename | Unlink) | (TornWrites | Posix, Fsync) => 0.5,
        (HoldThenKill, Write | Create) => 0.35,
        (FailCall, Write | Fsync) => 0.25,
        (HoldThenKill | PowerFailure, _) | (TornWrites | Posix, Rename | Unlink) => 0.2,
        (Stall | FailCall, _) => 0.15,
        (TornWrites | Posix, _) => 0.1,
        // Those for calls between services.
        _ => 0.0,
    }
}

/// The weight at a point that every operation passes.
pub(super) fn in_test(action: PointAction, call: CallKind) -> f64 {
    match (action, call) {
        (ShortWrite | FailedFsync | TornWrites | Posix, _) | (FailCall, Send) => {
            at_site(action, call)
        }
        (HoldThenKill, Write) | (Stall, Fsync) => 1.0,
        (PowerFailure, Fsync) => 0.7,
        (Stall, _) | (HoldThenKill, Send) => 0.5,
        (FailCall, _) => 0.4,
        (HoldThenKill | PowerFailure, _) => 0.3,
        (Kill, _) => 0.2,
        _ => 0.0,
    }
}

/// A factor for a single node. No other node takes over from it, or repairs its files.
pub(super) fn on_single_node(action: PointAction) -> f64 {
    match action {
        Stall => 0.03,
        TornWrites => 2.5,
        PowerFailure => 1.3,
        _ => 1.0,
    }
}

//! Models of objects, and whether a history of them is linearizable.

mod alphabet;
pub mod linearizable;
pub mod models;
pub mod shrink;
pub mod verify;

pub use linearizable::linearizable;

//! The real monitor and the real judge, with simulated systems in virtual time.

mod cases;
mod evidence;
mod excuses;
mod properties;
mod scenario;
mod simulation;

//! Hand-written sagas for every anomaly, random sagas compared with an oracle, and simulated sagas
//! with planted bugs.

mod anomalies;
mod figures;
mod limits;
mod missing;
mod oracle;
mod random;
mod simulate;
mod story;

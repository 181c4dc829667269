//! [`Pauses`]: those that a generator asks for before a call.
//!
//! A generator that waits for another worker asks for the same short pause again and again. With `skip-idle`, each
//! would end a step of the clocks. So a repeated pause grows, until any worker has an outcome.

use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, timeout};

use super::sleep_until_due;

/// A repeated pause is extended by this part of the time since the first one.
const WAITED_DIVISOR: u32 = 8;

/// See the [module](self).
pub(super) struct Pauses {
    /// Changes when a generator has observed an outcome; `None` if pauses keep their length.
    outcomes: Option<watch::Receiver<()>>,
    /// The length of the last pause, and when the first such pause since an outcome began.
    repeated: Option<(Duration, Instant)>,
}

impl Pauses {
    pub(super) fn new(outcomes: Option<&watch::Sender<()>>) -> Pauses {
        Pauses { outcomes: outcomes.map(watch::Sender::subscribe), repeated: None }
    }

    /// Pauses for at least `length`. Returns false if time is over first.
    pub(super) async fn make(
        &mut self,
        length: Duration,
        over: &mut watch::Receiver<bool>,
    ) -> bool {
        let began = Instant::now();
        let since = match self.repeated {
            Some((last, since)) if last == length => since,
            _ => began,
        };
        self.repeated = Some((length, since));
        if !sleep_until_due(over, began + length).await {
            return false;
        }
        let Some(outcomes) = &mut self.outcomes else { return true };
        if since == began {
            return true;
        }
        tokio::select! {
            biased;
            _ = over.wait_for(|over| *over) => false,
            outcome = timeout((began - since) / WAITED_DIVISOR, outcomes.changed()) => {
                if outcome.is_ok() {
                    self.repeated = None;
                }
                true
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::*;

    const POLL: Duration = Duration::from_millis(20);
    const HOUR: Duration = Duration::from_secs(3_600);

    /// The number of pauses that fill this time.
    async fn count(pauses: &mut Pauses, time: Duration) -> u32 {
        let ((_end, mut over), began) = (watch::channel(false), Instant::now());
        let mut count = 0;
        while began.elapsed() < time {
            assert!(pauses.make(POLL, &mut over).await);
            count += 1;
        }
        count
    }

    #[tokio::test(start_paused = true)]
    async fn a_repeated_pause_grows_only_if_time_is_skipped() {
        assert_eq!(count(&mut Pauses::new(None), POLL * 500).await, 500);
        let outcomes = watch::Sender::new(());
        assert!(count(&mut Pauses::new(Some(&outcomes)), HOUR).await < 100);
    }

    #[tokio::test(start_paused = true)]
    async fn an_outcome_ends_the_extension_but_not_the_pause_itself() {
        let (outcomes, (_end, mut over)) = (watch::Sender::new(()), watch::channel(false));
        let mut pauses = Pauses::new(Some(&outcomes));
        for (delay, expected) in [(POLL * 50, POLL * 50), (POLL / 2, POLL)] {
            count(&mut pauses, HOUR).await;
            let began = Instant::now();
            let answer = async {
                sleep(delay).await;
                outcomes.send_replace(());
            };
            tokio::join!(pauses.make(POLL, &mut over), answer);
            assert_eq!(began.elapsed(), expected);
            pauses.make(POLL, &mut over).await;
            assert_eq!(began.elapsed(), expected + POLL);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_pause_of_another_length_is_exact_and_the_end_of_the_phase_ends_each() {
        let (outcomes, (end, mut over)) = (watch::Sender::new(()), watch::channel(false));
        let mut pauses = Pauses::new(Some(&outcomes));
        count(&mut pauses, HOUR).await;
        let began = Instant::now();
        assert!(pauses.make(HOUR, &mut over).await);
        assert_eq!(began.elapsed(), HOUR);
        let finish = async {
            sleep(HOUR + POLL).await;
            end.send_replace(true);
        };
        assert!(!tokio::join!(pauses.make(HOUR, &mut over), finish).0);
        assert_eq!(began.elapsed(), HOUR * 2 + POLL);
    }
}

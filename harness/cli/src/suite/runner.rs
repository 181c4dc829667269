//! Runs the tests of a suite: each in a separate process, several at once.

use std::collections::BTreeMap;
use std::sync::mpsc;
use std::time::{Duration, Instant};

use danso_engine::record::progress::Interrupt;
use danso_record::Judgement;
use danso_reports::suite::{Outcome, State, Suite, Try};
use danso_runner::run::child;

use super::cases::TestCase;
use super::queue::TestQueue;
use super::store::SuiteStore;
use super::{PlannedSuite, SuiteObserver, SuiteOptions, hunts, outcome, record, test};

/// How often the screen is refreshed.
const REFRESH_INTERVAL: Duration = Duration::from_millis(200);

/// The messages of a test's thread.
enum WorkerEvent {
    /// A run is over.
    Tried(usize, Try),
    /// A run has warnings.
    Warned(usize, String),
    /// All its runs are over.
    Over(usize),
    /// danso cannot run it: the reason.
    Broken(anyhow::Error),
}

/// Runs the planned tests. Returns the results so far, whatever the reason for the end.
///
/// # Errors
/// If danso cannot start itself, or the folder cannot be written.
pub(super) fn run(
    options: &SuiteOptions,
    planned: PlannedSuite,
    previous: Option<&Suite>,
    store: &SuiteStore,
    interrupt: &Interrupt,
    observer: &mut dyn SuiteObserver,
) -> anyhow::Result<Suite> {
    let mut suite = record(options, &planned);
    let queue = match options.budget {
        None => TestQueue::in_order(planned.cases),
        Some(_) => TestQueue::by_budget(planned.cases, planned.seed, previous),
    };
    store.write(&mut suite)?;
    observer.started(&suite, options);
    let since = Instant::now();
    let (sender, receiver) = mpsc::channel();
    let running = BTreeMap::new();
    let keep_passed = options.keep_passed;
    let mut state = SuiteState { store, suite, queue, observer, running, keep_passed };
    let mut broken = None;
    std::thread::scope(|scope| {
        let mut stop = None::<String>;
        loop {
            while stop.is_none() && broken.is_none() && state.running.len() < options.jobs {
                let left =
                    options.budget.map_or(Duration::MAX, |b| b.saturating_sub(since.elapsed()));
                let Some((i, why)) = state.queue.next(left) else { break };
                if let Err(error) = state.begin(i, why) {
                    broken = Some(error);
                    break;
                }
                let (case, sender) = (state.queue.case(i).clone(), sender.clone());
                scope.spawn(move || {
                    let over = tries(options, store, interrupt, i, &case, &sender);
                    // The receiver outlives all threads.
                    let _ = sender
                        .send(over.map_or_else(WorkerEvent::Broken, |()| WorkerEvent::Over(i)));
                });
            }
            if state.running.is_empty() {
                break;
            }
            let handled = match receiver.recv_timeout(REFRESH_INTERVAL) {
                Ok(WorkerEvent::Tried(i, tried)) => state.tried(i, tried),
                Ok(WorkerEvent::Warned(i, warnings)) => {
                    state.observer.warned(&state.suite.tests[i], &warnings);
                    Ok(())
                }
                Ok(WorkerEvent::Over(i)) => state.over(i).map(|bad| {
                    if bad && options.fail_fast && stop.is_none() {
                        stop = Some("a test went wrong, and --fail-fast was asked for".to_owned());
                    }
                }),
                Ok(WorkerEvent::Broken(error)) => {
                    state.running.clear();
                    Err(error)
                }
                Err(_) => {
                    state.observer.tick(&state.suite, &state.running);
                    Ok(())
                }
            };
            if let Err(error) = handled {
                // There is no point in running tests whose results cannot be stored.
                interrupt.raise("the suite cannot go on");
                broken = broken.take().or(Some(error));
            }
            stop = stop.or_else(|| interrupt.raised());
        }
        state.suite.state = stop.map_or(State::Ended, State::CutShort);
    });
    store.write(&mut state.suite)?;
    match broken {
        Some(error) => Err(error),
        None => Ok(state.suite),
    }
}

/// A suite that is running.
struct SuiteState<'a> {
    store: &'a SuiteStore,
    suite: Suite,
    queue: TestQueue,
    observer: &'a mut dyn SuiteObserver,
    /// Running tests, and when they started.
    running: BTreeMap<usize, Instant>,
    keep_passed: bool,
}

impl SuiteState<'_> {
    fn begin(&mut self, i: usize, why: Option<String>) -> anyhow::Result<()> {
        if i == self.suite.tests.len() {
            self.suite.tests.push(test(self.queue.case(i)));
        }
        let test = &mut self.suite.tests[i];
        test.outcome = Outcome::Running;
        test.chosen = why;
        self.running.insert(i, Instant::now());
        self.observer.begun(&self.suite.tests[i]);
        self.store.write(&mut self.suite)
    }

    fn tried(&mut self, i: usize, mut tried: Try) -> anyhow::Result<()> {
        self.queue.learn(i, &tried);
        let superfluous = !self.keep_passed && tried.outcome == Outcome::Passed;
        if superfluous {
            tried.folder = None;
        }
        let tries = &mut self.suite.tests[i].tries;
        tries.push(tried);
        let attempt = tries.len();
        self.store.write(&mut self.suite)?;
        // Only after no page links to it any more.
        if superfluous { self.store.forget(i, attempt) } else { Ok(()) }
    }

    /// Returns whether the test counts as a failure of the suite.
    fn over(&mut self, i: usize) -> anyhow::Result<bool> {
        self.running.remove(&i);
        let test = &mut self.suite.tests[i];
        let worst = test.tries.iter().map(|t| t.outcome).max();
        test.outcome = worst.unwrap_or(Outcome::Error);
        test.reason = test.decisive().map(|t| t.reason.clone()).unwrap_or_default();
        self.observer.ended(&self.suite.tests[i]);
        self.store.write(&mut self.suite)?;
        Ok(self.suite.is_bad(self.suite.tests[i].outcome))
    }
}

/// Runs a test, and repeats it as often as requested if it does not pass.
fn tries(
    options: &SuiteOptions,
    store: &SuiteStore,
    interrupt: &Interrupt,
    i: usize,
    case: &TestCase,
    sender: &mpsc::Sender<WorkerEvent>,
) -> anyhow::Result<()> {
    let mut words = case.words();
    words
        .extend((options.discard_data && case.hunt.is_none()).then(|| "--discard-data".to_owned()));
    let usual = (3 * case.load + Duration::from_secs(180) * (1 + case.known.len() as u32))
        .saturating_add(case.extra_closing_time);
    let timeout = case.timeout.or(options.timeout).unwrap_or(usual);
    let mut attempt = 0;
    loop {
        attempt += 1;
        let out = store.run(i, attempt);
        let spec = child::ChildSpec { args: &words, out: &out, timeout: Some(timeout) };
        let tried = match case.hunt {
            Some(_) => hunts::run(&spec, &case.args, store.root(), interrupt)?,
            None => {
                let ended = child::run(&spec, interrupt)?;
                if let Some(Judgement { warnings, .. }) = &ended.judgement
                    && !warnings.is_empty()
                {
                    // The receiver outlives all threads.
                    let _ = sender.send(WorkerEvent::Warned(i, warnings.join("; ")));
                }
                outcome::tried(&ended, store.root())
            }
        };
        let bad = tried.outcome > Outcome::Passed;
        // The receiver outlives all threads.
        let _ = sender.send(WorkerEvent::Tried(i, tried));
        let again = (bad || attempt > 1) && attempt <= options.retries as usize;
        if !again || interrupt.raised().is_some() {
            return Ok(());
        }
    }
}

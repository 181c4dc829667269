//! [`Rules`]: the version of the rules by which a plan is carried out and judged.

use std::time::Duration;

use crate::Value;

/// The version that new plans record. Plans without one have version 1.
const VERSION: i64 = 5;

/// A change to how plans run or are judged. Older plans do not follow it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RunRule {
    /// Operations start in bursts.
    Bursts,
    /// Final reads are repeated until late effects have arrived.
    LateEffects,
    /// Each kind of operation must succeed again after the last fault.
    RetryAfterHealing,
    /// Closing operations leave out the keys that the load did not use.
    SkipUnusedKeys,
    /// Nodes get copies of their mounts, and writes to shared ones are detected.
    CopyMounts,
    /// A node that is stopped has the grace period that its target declares.
    DeclaredGracePeriod,
    /// No other change of members overlaps the replacement of a node.
    ReplaceMembersAlone,
    /// Pending operations continue until the deadline.
    AwaitPending,
    /// Closing operations continue until the deadline, and record when they are stopped.
    CloseUntilDeadline,
    /// Closing operations, checks and retries share one deadline.
    SharedDeadline,
    /// Recovery is judged at each node, and can be an anomaly.
    JudgeRecovery,
    /// Final reads look for duplicates until a deadline that the test sets.
    WatchDuplicates,
    /// Results that were dropped, abandoned or never compared make a run `unknown`.
    RequireCheckedResults,
    /// One client rehearses the operations of a test file.
    Rehearsal,
    /// The disk syncs and evicts single pages.
    PageCache,
    /// A node is restarted if it exits soon after a fault that allows that.
    RestartAfterLateExit,
    /// The first operations of the load take the place of the rehearsal.
    WatchFirstOperations,
    /// Recovery needs several answers in a row, also for each key that has met an outage.
    RecoverFully,
    /// A start that failed while a dependency was down is repeated.
    RepeatStart,
    /// The time in which danso checks the final reads does not count toward the deadline.
    ExcludeCheckingTime,
    /// Eventual consistency compares replicas first, allows refused writes, and needs a read of a change.
    CompareReplicas,
    /// A queue whose deliveries cannot be acknowledged consumes on delivery.
    ConsumeWithoutAck,
    /// Steps of a saga that name one field must have an item in common.
    RequireCommonItems,
    /// Timed waits follow the clock of their node.
    TranslateWaits,
    /// A host that has lost power neither closes its connections nor acknowledges data on them.
    LoseConnections,
    /// Traffic between nodes that bypasses the proxies makes a run `unknown`.
    DetectBypass,
    /// `close-after-reply` waits for the last byte of the reply.
    CloseAfterLastByte,
    /// The model `journal` commits truncations in order with names.
    JournalTruncations,
    /// Scenarios record their clock, so that pairs are judged by all that is stable in their own serial runs.
    DateScenarios,
    /// A run is `unknown` if it leaves all writes to its client, which chooses none.
    RequireChosenWrites,
    /// Recovery is judged in each period without faults, and not only after the last fault.
    JudgeQuietPeriods,
    /// A generated scenario that restarts a node waits until operations work again.
    AwaitRecovery,
    /// A limit excuses an exit or a failure to recover only if a node has reached it.
    RequireReachedLimit,
    /// Errors that may be refusals make a run `unknown` if they persist, and were rarer before the faults.
    DoubtUnclearErrors,
    /// The calls of clients are points, and a client that a fault has left broken is reopened.
    ReachClients,
    /// A node that no longer answers prints its stacks before it is ended.
    TakeStacks,
    /// The first operations end the run if a node crashes, or if one only fails and a node prints an exception.
    StopAtException,
    /// A body that is a JSON object or list has the content type `application/json`.
    LabelJsonBodies,
    /// Many further reads confirm the final state of replicas.
    ConfirmFinalState,
    /// A check whose pending work turns into a violation has made no progress.
    SeparatePendingWork,
    /// The id of a saga links its calls for the whole run.
    LinkCallsOfSagas,
    /// An open saga needs a bound, only its last status must be defined, and a compensation may need its step.
    ReviseSagaRules,
}

impl RunRule {
    /// The first version of the rules that has it.
    fn version(self) -> i64 {
        match self {
            RunRule::Bursts
            | RunRule::LateEffects
            | RunRule::RetryAfterHealing
            | RunRule::SkipUnusedKeys
            | RunRule::CopyMounts
            | RunRule::DeclaredGracePeriod
            | RunRule::ReplaceMembersAlone => 2,
            RunRule::AwaitPending
            | RunRule::CloseUntilDeadline
            | RunRule::SharedDeadline
            | RunRule::JudgeRecovery
            | RunRule::WatchDuplicates
            | RunRule::RequireCheckedResults
            | RunRule::Rehearsal
            | RunRule::PageCache
            | RunRule::RestartAfterLateExit => 3,
            RunRule::WatchFirstOperations
            | RunRule::RecoverFully
            | RunRule::RepeatStart
            | RunRule::ExcludeCheckingTime
            | RunRule::CompareReplicas
            | RunRule::ConsumeWithoutAck
            | RunRule::RequireCommonItems
            | RunRule::TranslateWaits
            | RunRule::LoseConnections
            | RunRule::DetectBypass
            | RunRule::CloseAfterLastByte
            | RunRule::JournalTruncations
            | RunRule::DateScenarios
            | RunRule::RequireChosenWrites => 4,
            RunRule::JudgeQuietPeriods
            | RunRule::AwaitRecovery
            | RunRule::RequireReachedLimit
            | RunRule::DoubtUnclearErrors
            | RunRule::ReachClients
            | RunRule::TakeStacks
            | RunRule::StopAtException
            | RunRule::LabelJsonBodies
            | RunRule::ConfirmFinalState
            | RunRule::SeparatePendingWork
            | RunRule::LinkCallsOfSagas
            | RunRule::ReviseSagaRules => 5,
        }
    }
}

/// A plan runs, and is judged, as in the release that wrote it. Code asks for a [`RunRule`], and never
/// for the version.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rules {
    /// 2 or later.
    pub version: i64,
    /// `expect.deadline`: how long a run waits for late effects, and for operations to succeed again.
    pub deadline: Duration,
    /// Whether the system must have recovered by then.
    pub promise: Promise,
    /// Whether the run is `unknown` if it never reaches a point that its schedule names.
    pub requires_points: bool,
    /// Whether a node closes its connections after a power failure, because the test excludes
    /// half-open ones.
    pub excludes_half_open: bool,
    /// `skip-idle`.
    pub idle_time: IdleTime,
}

/// What a run does with the time in which nothing happens.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum IdleTime {
    /// It ends as soon as it can.
    #[default]
    Avoided,
    /// It skips that time. So it can afford the whole deadline, and long faults with a thin load.
    Skipped,
    /// The same run in true time.
    Awaited,
}

impl IdleTime {
    /// Its value of `skip-idle`.
    pub fn value(self) -> Value {
        match self {
            IdleTime::Avoided => false.into(),
            IdleTime::Skipped => true.into(),
            IdleTime::Awaited => "wait".into(),
        }
    }

    /// The one with this value.
    pub fn from_value(value: &Value) -> Option<IdleTime> {
        [IdleTime::Avoided, IdleTime::Skipped, IdleTime::Awaited]
            .into_iter()
            .find(|it| it.value() == *value)
    }
}

/// Who says that the system recovers within the deadline.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Promise {
    /// The deadline is the default.
    None,
    /// A hunt assumes it, so that it can find the cause as for any other anomaly.
    Hunt,
    /// The test sets `expect.deadline`.
    Test,
}

impl Default for Rules {
    fn default() -> Rules {
        Rules {
            version: VERSION,
            deadline: Duration::from_secs(30),
            promise: Promise::None,
            requires_points: false,
            excludes_half_open: false,
            idle_time: IdleTime::Avoided,
        }
    }
}

impl Rules {
    /// The longest deadline.
    pub const MAX_DEADLINE: Duration = Duration::from_secs(7 * 24 * 3600);

    /// Whether they include this rule.
    pub fn include(self, rule: RunRule) -> bool {
        self.version >= rule.version()
    }

    /// Fails unless this danso knows the version of these rules. Under others, the run could get a
    /// wrong verdict.
    pub(super) fn check_version(stored: &Value) -> Result<(), String> {
        match stored.get("version").and_then(Value::int) {
            Some(version) if version > VERSION => Err(format!(
                "the plan has version {version} of the run rules, but danso {} knows them only up \
                 to version {VERSION}: upgrade danso",
                env!("CARGO_PKG_VERSION")
            )),
            Some(2..) => Ok(()),
            _ => {
                Err("the plan's `run rules` have no valid `version`: restore the file, or make a \
                      new plan with `danso plan`"
                    .to_owned())
            }
        }
    }

    pub(super) fn from_stored(stored: &Value) -> Rules {
        let ms = stored.get("deadline-ms").and_then(Value::int);
        let deadline = ms.and_then(|ms| u64::try_from(ms).ok()).map(Duration::from_millis);
        let deadline = deadline.unwrap_or(Rules::default().deadline);
        let promise = match stored.get("promised-by").and_then(Value::str) {
            Some("test") => Promise::Test,
            Some("hunt") => Promise::Hunt,
            _ => Promise::None,
        };
        let version = stored.get("version").and_then(Value::int).unwrap_or(2);
        let flag = |name| stored.get(name).and_then(Value::bool) == Some(true);
        Rules {
            version,
            deadline: deadline.min(Self::MAX_DEADLINE),
            promise,
            requires_points: flag("requires-points"),
            excludes_half_open: flag("excludes-half-open"),
            idle_time: stored.get("skip-idle").and_then(IdleTime::from_value).unwrap_or_default(),
        }
    }

    pub(super) fn to_stored(self) -> Value {
        let ms = i64::try_from(self.deadline.as_millis()).unwrap_or(i64::MAX);
        let promised_by = match self.promise {
            Promise::None => None,
            Promise::Hunt => Some("hunt"),
            Promise::Test => Some("test"),
        };
        let entries = [
            ("version", Some(self.version.into())),
            ("deadline-ms", Some(ms.into())),
            ("promised-by", promised_by.map(Value::from)),
            ("requires-points", self.requires_points.then_some(true.into())),
            ("excludes-half-open", self.excludes_half_open.then_some(true.into())),
            ("skip-idle", (self.idle_time != IdleTime::Avoided).then(|| self.idle_time.value())),
        ];
        let given = entries.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?)));
        Value::Map(given.collect())
    }
}

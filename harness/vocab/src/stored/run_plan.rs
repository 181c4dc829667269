//! [`RunPlan`]: a plan, with the typed form of what it stores among the options of its target.

use std::collections::BTreeMap;
use std::ops::Deref;

use super::inspection::InspectionRequest;
use super::requested::RequestedFaults;
use super::rules::{Rules, RunRule};
use super::settings::ChosenSettings;
use crate::point::OPTION as RECORD_POINTS;
use crate::{Plan, Value};

const RULES: &str = "run rules";
const INSPECTION: &str = "system checks";
const SETTINGS: &str = "settings";
const SETTINGS_SOURCE: &str = "settings source";

/// A plan as it is run and judged. It is immutable, so its typed and stored forms agree.
#[derive(Clone, Debug, PartialEq)]
pub struct RunPlan {
    stored: Plan,
    options: RunOptions,
}

impl RunPlan {
    /// Decodes a stored plan.
    pub fn new(plan: &Plan) -> RunPlan {
        RunPlan { options: RunOptions::from_plan(plan), stored: plan.clone() }
    }

    /// The rules of the run; `None` for version 1.
    pub fn rules(&self) -> Option<Rules> {
        self.options.rules
    }

    /// The rules of the run, if they include this one.
    pub fn rules_with(&self, rule: RunRule) -> Option<Rules> {
        self.rules().filter(|rules| rules.include(rule))
    }

    /// Whether the run follows this rule.
    pub fn follows(&self, rule: RunRule) -> bool {
        self.rules_with(rule).is_some()
    }

    /// Its checks, log patterns and assertions.
    pub fn inspection(&self) -> &InspectionRequest {
        &self.options.inspection
    }

    /// What its test asks of the faults.
    pub fn requested(&self) -> &RequestedFaults {
        &self.options.requested
    }

    /// The options that belong to the target.
    pub fn target_options(&self) -> &BTreeMap<String, Value> {
        &self.options.target
    }
}

impl Deref for RunPlan {
    type Target = Plan;

    fn deref(&self) -> &Plan {
        &self.stored
    }
}

/// The content of the options of a plan's target.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RunOptions {
    /// The options that belong to the target.
    pub target: BTreeMap<String, Value>,
    /// The rules of the run; `None` for version 1.
    pub rules: Option<Rules>,
    /// What its test asks of the faults.
    pub requested: RequestedFaults,
    /// Its checks, log patterns and assertions.
    pub inspection: InspectionRequest,
    /// The values of `[settings]`.
    pub settings: ChosenSettings,
    /// Whether points are recorded even if no fault begins at one.
    pub records_points: bool,
}

impl RunOptions {
    /// Those of a plan.
    pub fn from_plan(plan: &Plan) -> RunOptions {
        RunOptions::from_stored(plan.target.options.clone())
    }

    /// Fails if this danso cannot follow the rules in these stored options.
    pub(crate) fn check_version(options: &BTreeMap<String, Value>) -> Result<(), String> {
        options.get(RULES).map_or(Ok(()), Rules::check_version)
    }

    /// Decodes stored options.
    pub fn from_stored(mut options: BTreeMap<String, Value>) -> RunOptions {
        // Without their source, `settings` is an option of the target.
        let settings = options.remove(SETTINGS_SOURCE).map(|source| {
            ChosenSettings::from_stored(&options.remove(SETTINGS).unwrap_or_default(), &source)
        });
        RunOptions {
            requested: options.get(RULES).map(RequestedFaults::from_stored).unwrap_or_default(),
            rules: options.remove(RULES).as_ref().map(Rules::from_stored),
            inspection: InspectionRequest::from_stored(
                &options.remove(INSPECTION).unwrap_or_default(),
            ),
            settings: settings.unwrap_or_default(),
            records_points: options.remove(RECORD_POINTS) == Some(true.into()),
            target: options,
        }
    }

    /// Changes stored options through their typed form.
    pub fn edit(stored: &mut BTreeMap<String, Value>, change: impl FnOnce(&mut RunOptions)) {
        let mut options = RunOptions::from_stored(std::mem::take(stored));
        change(&mut options);
        *stored = options.into_stored();
    }

    /// The options as a plan stores them.
    pub fn into_stored(self) -> BTreeMap<String, Value> {
        let RunOptions { mut target, rules, requested, inspection, settings, records_points } =
            self;
        let (choice, source) = settings.to_stored().unzip();
        let reserved = [
            (RULES, rules.map(|rules| requested.add_to(rules.to_stored()))),
            (INSPECTION, inspection.to_stored()),
            (SETTINGS, choice),
            (SETTINGS_SOURCE, source),
            (RECORD_POINTS, records_points.then_some(true.into())),
        ];
        target.extend(reserved.into_iter().filter_map(|(name, it)| Some((name.to_owned(), it?))));
        target
    }
}

/// What a stored option contains, for code that lists the options.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OptionKind {
    /// An option of the target.
    Target,
    /// [`RunOptions::rules`].
    Rules,
    /// [`RunOptions::inspection`].
    Inspection,
    /// The value of each setting.
    Settings,
    /// The defaults and templates of the settings.
    SettingsSource,
    /// [`RunOptions::records_points`].
    RecordPoints,
}

impl OptionKind {
    /// The kind of the option with this name.
    pub fn from_name(name: &str) -> OptionKind {
        match name {
            RULES => OptionKind::Rules,
            INSPECTION => OptionKind::Inspection,
            SETTINGS => OptionKind::Settings,
            SETTINGS_SOURCE => OptionKind::SettingsSource,
            RECORD_POINTS => OptionKind::RecordPoints,
            _ => OptionKind::Target,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::codec::json;

    fn round_trip(text: &str) -> RunOptions {
        let stored = json::from_str(text).unwrap().map().unwrap().clone();
        let options = RunOptions::from_stored(stored.clone());
        assert_eq!(options.clone().into_stored(), stored);
        options
    }

    #[test]
    fn reserved_options_keep_their_stored_form() {
        let options = round_trip(
            r#"{"hz": 7, "record-points": true,
                "run rules": {"version": 2, "deadline-ms": 1500},
                "system checks": {"check": [{"run": "true"}], "logs-lack": ["x"], "dir": "d"},
                "settings": {"hz": 7},
                "settings source": {"defaults": {"hz": 1}, "fixed": [],
                    "templates": [{"path": ["options", "hz"], "text": "{hz}"}]}}"#,
        );
        assert_eq!(options.target, [("hz".to_owned(), 7.into())].into());
        assert_eq!(options.settings.changed(), options.target);
        let deadline = Duration::from_millis(1500);
        assert_eq!(options.rules, Some(Rules { version: 2, deadline, ..Rules::default() }));
        assert_eq!(options.inspection.logs_lack, ["x"]);
        assert!(options.records_points);
    }

    #[test]
    fn a_plan_of_the_first_release_has_only_options_of_its_target() {
        let options = round_trip(r#"{"settings": {"hz": 7}}"#);
        assert_eq!(options, RunOptions { target: options.target.clone(), ..Default::default() });
    }
}

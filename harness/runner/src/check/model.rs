//! `--model`, `--param` and `--initial`: the checker for a recorded history.

use std::collections::BTreeMap;

use danso_checkers::{AnyChecker, CHECKERS, CheckerSpec, find};
use danso_import::history::Format;
use danso_programs::ProgramChecker;
use danso_programs::model_program::ModelProgram;
use danso_vocab::suggest::no_such;
use danso_vocab::{History, Op, ParamError, Params, Plan, Value, codec};
use danso_workloads::custom;

use crate::check::program::{self, Trust};
use crate::common::error::usage;
use crate::plan::parts::{stored_workload, validate_params};
use crate::plan::workload::RunWorkload;

/// The choice of a checker for a recorded history.
#[derive(Clone, Default)]
pub struct ModelOptions {
    /// The name of the model or checker.
    pub model: Option<String>,
    /// Its parameters as `NAME=VALUE`.
    pub params: Vec<String>,
    /// The initial value of the object, as JSON.
    pub initial: Option<String>,
    /// Parameters that were given by a flag of the same name.
    pub flags: Vec<(&'static str, Value)>,
}

/// A checker and its parameters.
#[derive(Clone)]
pub struct SelectedChecker {
    source: Source,
    params: BTreeMap<String, Value>,
    /// The value of the parameter that `--initial` sets, if it is given.
    initial: Option<Value>,
}

/// Where a checker comes from.
#[derive(Clone)]
enum Source {
    Registry(&'static CheckerSpec),
    /// A program, and how the user named it.
    Program(ProgramChecker, String),
}

impl ModelOptions {
    /// The selected checker, if there is one.
    ///
    /// # Errors
    /// If the model or a parameter is unknown, or a value is invalid.
    pub fn selected(&self) -> anyhow::Result<Option<SelectedChecker>> {
        self.model.as_deref().map(|name| self.select(name)).transpose()
    }

    /// The checker of this name, with the parameters from these options.
    ///
    /// # Errors
    /// If there is none, or it has no such parameter, or a value is invalid.
    pub fn select(&self, name: &str) -> anyhow::Result<SelectedChecker> {
        let program = ModelProgram::from_option(name);
        if let Some(program) = program.map_err(|why| usage(format!("--model: {why}")))? {
            return self.select_program(program, name);
        }
        let spec = find(name).ok_or_else(|| unknown(name))?;
        let mut params = self.params()?;
        let initial = self.initial.as_deref().map(initial).transpose()?;
        let own = spec.initial().map(|param| param.name);
        match (own, &initial) {
            (Some(own), Some(initial)) => {
                if params.insert(own.to_owned(), initial.clone()).is_some() {
                    let why = format!("--initial is the parameter `{own}`, which is given, too");
                    return Err(usage(why));
                }
            }
            (None, Some(initial)) => begins_empty(spec.name, initial)?,
            (_, None) => {}
        }
        SelectedChecker::new(spec, params).map_err(|error| {
            let flag = match param(&error) {
                param if initial.is_some() && own == Some(param) => "--initial".to_owned(),
                param => self.flag(param),
            };
            usage(format!("{flag}: {}: {error}", spec.name))
        })
    }

    /// Starts a program, so that it loads while the history is read.
    fn select_program(
        &self,
        mut program: ModelProgram,
        name: &str,
    ) -> anyhow::Result<SelectedChecker> {
        if self.initial.is_some() {
            return Err(usage(
                "--initial: a model that is a program sets its initial state itself",
            ));
        }
        for (param, value) in self.params()? {
            let set = match (param.as_str(), &value) {
                ("timeout", Value::Str(text)) => program.set_timeout(text),
                ("timeout", _) => program.set_timeout(&value.to_string()),
                _ => {
                    Err(format!("`{param}` is not a parameter of a program: it has only `timeout`"))
                }
            };
            set.map_err(|why| usage(format!("{}: {why}", self.flag(&param))))?;
        }
        let checker = ProgramChecker::new(program, Trust::Granted);
        checker.start().map_err(usage)?;
        Ok(SelectedChecker::from_program(checker, name.to_owned()))
    }

    /// The option that set this parameter.
    pub fn flag(&self, param: &str) -> String {
        match self.flags.iter().any(|(name, _)| *name == param) {
            true => format!("--{param}"),
            false => "--param".to_owned(),
        }
    }

    /// The parameters by name.
    ///
    /// # Errors
    /// If one is not a pair, its value cannot be read, or a name is repeated.
    pub fn params(&self) -> anyhow::Result<BTreeMap<String, Value>> {
        let mut params = BTreeMap::new();
        for given in &self.params {
            let wrong = |why: String| usage(format!("--param {given}: {why}"));
            let (name, text) = given
                .split_once('=')
                .ok_or_else(|| wrong("write name=value, as in lease=10ms".to_owned()))?;
            let value = value(text).map_err(wrong)?;
            if params.insert(name.trim().to_owned(), value).is_some() {
                return Err(wrong(format!("`{}` is given twice", name.trim())));
            }
        }
        for (name, value) in self.flags.iter().cloned() {
            if params.insert(name.to_owned(), value).is_some() {
                return Err(usage(format!(
                    "--{name} is the parameter `{name}`, which is given, too"
                )));
            }
        }
        Ok(params)
    }

    /// The arguments that select the same checker for another history, without the model.
    pub fn words(&self) -> Vec<String> {
        let param =
            |(name, value): (&str, Value)| format!("{name}={}", codec::json::to_string(&value));
        let params = self.params.iter().cloned().chain(self.flags.iter().cloned().map(param));
        let params = params.flat_map(|param| ["--param".to_owned(), param]);
        let initial = self.initial.iter().flat_map(|value| ["--initial".to_owned(), value.clone()]);
        initial.chain(params).collect()
    }
}

impl SelectedChecker {
    /// This checker with these parameters.
    ///
    /// # Errors
    /// If it has no such parameter, or a value is invalid.
    pub fn new(
        spec: &'static CheckerSpec,
        params: BTreeMap<String, Value>,
    ) -> Result<SelectedChecker, ParamError> {
        spec.checker(&params)?;
        let initial = spec.initial().and_then(|param| params.get(param.name).cloned());
        Ok(SelectedChecker { source: Source::Registry(spec), params, initial })
    }

    fn from_program(checker: ProgramChecker, name: String) -> SelectedChecker {
        let source = Source::Program(checker, name);
        SelectedChecker { source, params: BTreeMap::new(), initial: None }
    }

    /// The model of a workload that a test file describes. If it is a program, then
    /// [`SelectedChecker::checker`] starts it.
    ///
    /// # Errors
    /// If the plan is damaged.
    pub fn from_custom(
        workload: &RunWorkload,
        params: &Params,
    ) -> anyhow::Result<Option<SelectedChecker>> {
        if let Some(checker) = program::checker(workload, params, Trust::Granted)? {
            let name = checker.program().option();
            return Ok(Some(SelectedChecker::from_program(checker, name)));
        }
        let builtin = custom::builtin_model(params).filter(|_| workload.is_custom());
        let selected = builtin.map(|(spec, params)| SelectedChecker::new(spec, params));
        selected.transpose().map_err(|error| usage(format!("the model of the plan: {error}")))
    }

    /// The arguments that set its parameters.
    pub fn words(&self) -> Vec<String> {
        let param = |(name, value)| format!("{name}={}", codec::json::to_string(value));
        self.params.iter().flat_map(|entry| ["--param".to_owned(), param(entry)]).collect()
    }

    /// The value of `--model` that selects it.
    pub fn name(&self) -> String {
        match &self.source {
            Source::Registry(spec) => spec.name.to_owned(),
            Source::Program(_, name) => name.clone(),
        }
    }

    /// Lets a program receive the numbers of this history as they were written.
    pub fn use_written_numbers(&mut self, history: &History) {
        if let Source::Program(checker, _) = &mut self.source {
            checker.large_integers.clone_from(history.large_integers());
            checker.add_spellings(history);
        }
    }

    /// Whether its model is a program.
    pub fn is_program(&self) -> bool {
        self.spec().is_none()
    }

    fn spec(&self) -> Option<&'static CheckerSpec> {
        if let Source::Registry(spec) = self.source { Some(spec) } else { None }
    }

    /// The checker.
    ///
    /// # Errors
    /// If a parameter is invalid, or a program cannot be loaded.
    pub fn checker(&self) -> anyhow::Result<AnyChecker> {
        match &self.source {
            Source::Registry(spec) => {
                spec.checker(&self.params).map_err(|error| usage(format!("{}: {error}", spec.name)))
            }
            Source::Program(checker, _) => {
                checker.load().map_err(usage)?;
                Ok(AnyChecker::Object(Box::new(checker.clone())))
            }
        }
    }

    /// Whether the checker depends on an initial value that is not given.
    pub fn lacks_initial(&self) -> bool {
        self.initial.is_none() && self.spec().is_some_and(|spec| spec.initial().is_some())
    }

    /// The object before the first operation, as a certificate states it.
    pub fn initial(&self) -> Value {
        self.initial.clone().unwrap_or_default()
    }

    /// Applies the convention for the initial value in histories like this one, unless a value is
    /// given: empty text for Porcupine's keys, 0 for Knossos' registers where there are several.
    /// Returns a note about it.
    pub fn apply_default_initial(
        &mut self,
        format: Format,
        history: &History,
    ) -> Option<&'static str> {
        let spec = self.spec()?;
        let param = spec.initial().filter(|_| self.initial.is_none())?;
        let (value, note) = match (format, spec.name) {
            _ if history.initial() == Some(&0.into()) => {
                (0.into(), "keys begin with 0; --initial overrides")
            }
            (Format::Kv, _) if (param.default)().is_nil() => zero_value(history),
            (_, "multi-register") if knossos(history) => {
                (0.into(), "registers begin with 0; --initial overrides")
            }
            _ => return None,
        };
        // Balances are never text.
        spec.starting(value.clone()).ok()?;
        self.params.insert(param.name.to_owned(), value.clone());
        self.initial = Some(value);
        Some(note)
    }
}

/// Changes parameters of a plan's workload, so that its history is checked with those in `options`.
///
/// # Errors
/// If the workload has no such parameter, or a value is invalid.
pub fn change_params(plan: &mut Plan, options: &ModelOptions) -> anyhow::Result<()> {
    let given = options.params()?;
    if given.is_empty() {
        return Ok(());
    }
    let (workload, _) = stored_workload(plan)?;
    let wrong =
        |e: ParamError| usage(format!("{}: {}: {e}", options.flag(param(&e)), workload.spec.name));
    Params::complete(workload.spec.params, &given).map_err(wrong)?;
    plan.workload.params.extend(given);
    let params = Params::stored(crate::plan::closing::params(plan));
    validate_params(&workload, &params, plan).map_err(wrong)
}

/// What a missing key reads as in Go: the zero value of the type that the history uses.
fn zero_value(history: &History) -> (Value, &'static str) {
    let observed = |zero: &Value| {
        history.ops().any(|op| match op.f() {
            "cas" => op.arg().pair().is_some_and(|(old, _)| old == zero),
            "get" | "read" => op.ret().is_some_and(|ret| *ret == *zero),
            _ => false,
        })
    };
    let text = (Value::from(""), "keys begin with empty text; --initial overrides");
    let others = [
        (0.into(), "keys begin with 0; --initial overrides"),
        (false.into(), "keys begin with false; --initial overrides"),
    ];
    others.into_iter().find(|(zero, _)| observed(zero) && !observed(&text.0)).unwrap_or(text)
}

/// The parameter that an error is about.
fn param(error: &ParamError) -> &str {
    match error {
        ParamError::NoSuch { name, .. } | ParamError::Bad { name, .. } => name,
    }
}

/// Checkers of objects without contents. They ignore `--initial`, as in the first release.
const WITHOUT_CONTENTS: [&str; 8] = [
    "mutex",
    "fenced-mutex",
    "owner-aware-mutex",
    "reentrant-mutex",
    "rw-lock",
    "unique-ids",
    "saga-orders",
    "leader",
];

/// Accepts `--initial` for a checker without this parameter only if it changes nothing: reads of
/// other initial contents would count as anomalies.
///
/// # Errors
/// How to record the initial contents instead.
fn begins_empty(model: &str, initial: &Value) -> anyhow::Result<()> {
    let is_empty = initial.is_nil()
        || initial.list().is_some_and(<[_]>::is_empty)
        || initial.map().is_some_and(BTreeMap::is_empty);
    if is_empty || WITHOUT_CONTENTS.contains(&model) {
        return Ok(());
    }
    let why = match model {
        "list-append" | "long-fork" => {
            "reads return nil or an empty list before the first write; begin the history with a \
             transaction that writes the initial values"
        }
        _ => "the object begins empty; begin the history with operations that fill it",
    };
    Err(usage(format!("--initial: {model} has no initial value: {why}")))
}

/// The error for an unknown model.
pub fn unknown(name: &str) -> anyhow::Error {
    let known: Vec<_> = CHECKERS.iter().map(|spec| spec.name).collect();
    usage(no_such("model", name, &known))
}

/// The value of `--initial`.
///
/// # Errors
/// If it is not JSON.
pub fn initial(text: &str) -> anyhow::Result<Value> {
    if text == "nil" {
        return Ok(Value::Nil);
    }
    codec::json::from_str(text)
        .map_err(|e| usage(format!("--initial {text}: {e}; write it as JSON, as in 0 or \"x\"")))
}

/// The value of a parameter: JSON, or a bare word.
fn value(text: &str) -> Result<Value, String> {
    match codec::json::from_str(text) {
        _ if text == "nil" => Ok(Value::Nil),
        Ok(value) => Ok(value),
        Err(e) if text.starts_with(['{', '[', '"']) => Err(format!("{e}; write JSON or a word")),
        Err(_) => Ok(text.into()),
    }
}

/// Whether register operations have the names that Knossos uses: `read` and `write`, not `r` and
/// `w`.
fn knossos(history: &History) -> bool {
    let word = |op: Op<'_>| {
        let arg = op.arg();
        let steps = arg.list().unwrap_or_default();
        let mut words = steps.iter().filter_map(|step| step.list()?.first()?.str());
        let word = if op.f() == "txn" { words.next()? } else { op.f() };
        Some(matches!(word, "read" | "write"))
    };
    history.ops().find_map(word).unwrap_or(true)
}

/// The error for a history without a model: the models that have its operations.
pub fn missing_model(history: &History) -> String {
    const MAX_SHOWN: usize = 8;
    const LIST: &str = "`danso list models` lists all";
    if history.is_empty() {
        return format!("--model is missing: the kind of object; {LIST}");
    }
    let fitting = match transactions(history) {
        [] => with_operations(history),
        models => models.to_vec(),
    };
    let operations: Vec<&str> = history.fs().take(MAX_SHOWN).collect();
    let operations = operations.join(", ");
    match fitting.as_slice() {
        [] => format!(
            "--model is missing: the kind of object; no model has all of these operations \
             ({operations}), but --as renames them, as in --as publish=enqueue; {LIST}"
        ),
        [model] => format!("--model is missing: add --model {model}; {LIST}"),
        models => format!(
            "--model is missing: by its operations ({operations}) this can be a history of {}; {LIST}",
            models[..models.len().min(MAX_SHOWN)].join(", ")
        ),
    }
}

/// The models that have all operations of a history.
fn with_operations(history: &History) -> Vec<&'static str> {
    let fitting = CHECKERS.iter().filter(|spec| history.fs().all(|f| spec.has_operation(f)));
    fitting.map(|spec| spec.name).collect()
}

/// The models for a history of transactions, by their micro-operations; none for other histories.
fn transactions(history: &History) -> &'static [&'static str] {
    let has = |names: &[&str]| {
        history.ops().any(|op| {
            let arg = op.arg();
            let mops = arg.list().unwrap_or_default().iter();
            let mut words = mops.filter_map(|mop| mop.list()?.first()?.str());
            words.any(|word| names.contains(&word))
        })
    };
    if !history.fs().all(|f| matches!(f, "txn" | "init")) {
        return &[];
    }
    match (has(&["append"]), has(&["rp", "insert", "delete"]), has(&["w", "write"])) {
        (true, ..) => &["list-append"],
        (_, true, _) => &["closed-predicate"],
        (_, _, true) => &["rw-register", "multi-register"],
        _ => &[],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn selected(
        model: &str,
        params: &[&str],
        initial: Option<&str>,
    ) -> Result<SelectedChecker, String> {
        let args = ModelOptions {
            model: Some(model.to_owned()),
            params: params.iter().map(ToString::to_string).collect(),
            initial: initial.map(str::to_owned),
            ..ModelOptions::default()
        };
        args.selected().map(|selected| selected.expect("a model")).map_err(|e| e.to_string())
    }

    #[test]
    fn initial_is_the_short_form_of_a_parameter() {
        for (model, param) in [
            ("register", "initial=5"),
            ("rw-register", "initial=5"),
            ("semaphore", "permits=5"),
            ("lock", "lease=5"),
        ] {
            let long = selected(model, &[param], None).unwrap();
            let short = selected(model, &[], Some("5")).unwrap();
            assert_eq!((long.params, long.initial), (short.params, short.initial), "{model}");
            assert!(selected(model, &[param], Some("5")).is_err(), "{model}");
        }
    }

    #[test]
    fn initial_contents_are_rejected_where_reads_of_them_would_be_anomalies() {
        for spec in CHECKERS.iter().filter(|spec| spec.initial().is_none()) {
            let given = |initial| selected(spec.name, &[], Some(initial)).err();
            assert_eq!(given("nil").or(given("[]")).or(given("{}")), None, "{}", spec.name);
            let error = given(r#"{"x": [1]}"#);
            let without = WITHOUT_CONTENTS.contains(&spec.name);
            assert_eq!(error.is_none(), without, "{}: {error:?}", spec.name);
            let named = |error: String| error.starts_with("--initial: ") && !error.contains('\n');
            assert!(error.is_none_or(named), "{}", spec.name);
        }
        let say = "reads return nil or an empty list before the first write";
        for model in ["list-append", "long-fork"] {
            assert!(selected(model, &[], Some("0")).err().unwrap().contains(say), "{model}");
        }
    }

    #[test]
    fn errors_name_the_option_that_was_typed() {
        let error = |args: ModelOptions| args.selected().err().unwrap().to_string();
        let args =
            |model: &str| ModelOptions { model: Some(model.to_owned()), ..ModelOptions::default() };
        let param = ModelOptions { params: vec!["lease=soon".to_owned()], ..args("lock") };
        assert!(error(param).starts_with("--param: lock: parameter `lease` is soon"));
        let initial = ModelOptions { initial: Some("\"soon\"".to_owned()), ..args("lock") };
        assert!(error(initial).starts_with("--initial: lock: parameter `lease` is"));
        let flags = vec![("consistency", "snap".into())];
        let level = ModelOptions { flags, ..args("list-append") };
        assert!(error(level).starts_with("--consistency: list-append: parameter `consistency`"));
    }

    #[test]
    fn mistakes_are_named_with_the_fix() {
        for (model, param, want) in [
            ("lock", "lease", "write name=value"),
            ("lock", "laese=5", "did you mean `lease`?"),
            ("lock", "lease=soon", "parameter `lease` is soon, but must be a duration"),
            ("total-queue", "guarantee=once", "at-most-once, at-least-once, exactly-once"),
            ("bank", "initial={1}", "write JSON or a word"),
            ("saga", "initial=1", "did you mean `saga-orders`?"),
            ("registre", "initial=1", "did you mean `register`?"),
        ] {
            let error = selected(model, &[param], None).err().unwrap();
            assert!(error.contains(want) && !error.contains('\n'), "{param}: {error}");
        }
        assert!(selected("bank", &["initial={}", "initial={}"], None).is_err());
    }
}

//! `danso verify`: checks whether a certificate proves its verdict.

use std::path::{Path, PathBuf};

use clap::Args;
use danso_checkers::find;
use danso_runner::check::{created, load, model, order};
use danso_runner::common::error::usage;
use danso_vocab::certificate::{Claim, Fingerprint, Proof, Rejected, TxnCertificate};
use danso_vocab::{Certificate, History, OpId, Value, Verdict, codec};

use crate::commands::args::ReadArgs;
use crate::commands::exit::Exit;
use crate::terminal::say;

/// The number of operations that are printed.
const MAX_SHOWN: usize = 20;

#[derive(Args)]
pub(crate) struct VerifyArgs {
    /// A file written by `danso check --certificate`.
    #[arg(value_name = "CERTIFICATE")]
    certificate: PathBuf,
    /// The history or run folder that it proves; `-` reads standard input.
    #[arg(value_name = "HISTORY|RUN")]
    history: PathBuf,
    /// More files of the same history, with --merge.
    #[arg(value_name = "HISTORY")]
    more: Vec<PathBuf>,
    /// Require this model. Default: the one named in the certificate.
    #[arg(long, value_name = "NAME")]
    model: Option<String>,
    /// Require this initial value. Default: the one named in the certificate.
    #[arg(long, value_name = "VALUE")]
    initial: Option<String>,
    #[command(flatten)]
    read: ReadArgs,
}

/// A certificate file.
enum Stored {
    Object(Certificate),
    Txns(TxnCertificate),
}

impl Stored {
    fn history(&self) -> Fingerprint {
        match self {
            Stored::Object(certificate) => certificate.history,
            Stored::Txns(certificate) => certificate.history,
        }
    }

    fn model(&self) -> &str {
        match self {
            Stored::Object(certificate) => &certificate.model,
            Stored::Txns(certificate) => &certificate.model,
        }
    }

    /// The operations that contradict each other.
    fn contradiction(&self) -> Vec<OpId> {
        match self {
            Stored::Object(Certificate { proof: Proof::Invalid(core), .. }) => core.ops.clone(),
            Stored::Object(_) => Vec::new(),
            Stored::Txns(certificate) => certificate.proof.contradiction(),
        }
    }

    fn words(&self, claim: &Claim) -> String {
        match self {
            Stored::Object(certificate) => words(certificate, claim),
            Stored::Txns(certificate) => txn_words(certificate, claim),
        }
    }
}

/// Checks a certificate against a history. A proof of `invalid` that holds is a success.
pub(crate) fn verify(args: &VerifyArgs) -> anyhow::Result<Exit> {
    let certificate = read(&args.certificate)?;
    let mut loaded = load::load_as(&args.history, &args.read.options(&args.more))?;
    if let Some(history) = created::model_history(&loaded)? {
        loaded.history = history;
    }
    // The certificate contains the order in which events were taken.
    let proven = |history: &History| Fingerprint::new(history) == certificate.history();
    if !proven(&loaded.history)
        && let Some(other) = order::others(&loaded).into_iter().find(proven)
    {
        say!("note: it is about the events in another order that their timestamps allow");
        loaded.history = other;
    }
    match check(&certificate, &loaded.history, args)? {
        Ok(claim) => {
            say!("verified: {}", certificate.words(&claim));
            let shown = certificate.contradiction();
            let ops = shown.iter().filter_map(|id| loaded.history.op(*id));
            ops.take(MAX_SHOWN).for_each(|op| say!("  {op}"));
            if shown.len() > MAX_SHOWN {
                say!("  and {} more", shown.len() - MAX_SHOWN);
            }
            Ok(Exit::Valid)
        }
        Err(refused) => {
            say!("not verified: {refused}");
            Ok(match refused {
                Rejected::Wrong(_) => Exit::Invalid,
                Rejected::TooLarge(_) => Exit::Unknown,
            })
        }
    }
}

fn read(path: &Path) -> anyhow::Result<Stored> {
    let name = path.display();
    let bytes = std::fs::read(path).map_err(|e| usage(format!("{name}: {e}")))?;
    let stored = match codec::certificate::txns::read(&bytes) {
        Ok(Some(certificate)) => Ok(Stored::Txns(certificate)),
        Ok(None) => codec::certificate::read(&bytes).map(Stored::Object),
        Err(error) => Err(error),
    };
    stored.map_err(|e| {
        usage(format!("{name}:{}:{}: {}; is this a certificate?", e.line, e.column, e.message))
    })
}

/// What the certificate proves about this history, if it matches the requested model and value.
fn check(
    certificate: &Stored,
    history: &History,
    args: &VerifyArgs,
) -> anyhow::Result<Result<Claim, Rejected>> {
    let named = |name: &str| find(name).ok_or_else(|| model::unknown(name));
    let wrong = |why: String| Ok(Err(Rejected::Wrong(why)));
    let spec = named(certificate.model())?;
    if let Some(wanted) = &args.model
        && named(wanted)?.name != spec.name
    {
        return wrong(format!("it is about the model {}, not {wanted}", spec.name));
    }
    if let Some(wanted) = &args.initial {
        let value = model::initial(wanted)?;
        let initial = match certificate {
            Stored::Object(certificate) => &certificate.initial,
            Stored::Txns(certificate) => certificate.params.get("initial").unwrap_or(&Value::Nil),
        };
        if value != *initial {
            return wrong(format!("its object begins with {initial}, not {value}"));
        }
    }
    let found = Fingerprint::new(history);
    let wanted = certificate.history();
    if found != wanted {
        return wrong(format!("it is about another history ({wanted}; this one has {found})"));
    }
    let checker = match certificate {
        Stored::Object(certificate) => spec.starting(certificate.initial.clone()),
        Stored::Txns(certificate) => spec.checker(&certificate.params),
    };
    let checker = match checker {
        Ok(checker) => checker,
        Err(error) => return wrong(error.to_string()),
    };
    let verified = match certificate {
        Stored::Object(certificate) => {
            checker.certifier().map(|by| by.verify(history, &certificate.proof))
        }
        Stored::Txns(certificate) => {
            checker.txn_certifier().map(|by| by.verify(history, &certificate.proof))
        }
    };
    verified.ok_or_else(|| usage(format!("the model {} has no such certificates", spec.name)))
}

/// A verified claim about transactions: `valid (52 transactions satisfy serializable, list-append)`.
fn txn_words(certificate: &TxnCertificate, claim: &Claim) -> String {
    let param = |name: &str| certificate.params.get(name).and_then(Value::str);
    let levels = param("consistency").filter(|levels| *levels != "none");
    let absent = param("anomalies").map(|names| format!("the absence of {names}"));
    let required: Vec<String> = levels.map(str::to_owned).into_iter().chain(absent).collect();
    let initial = certificate.params.get("initial").map(|value| format!(", initial value {value}"));
    let model = certificate.model.clone() + &initial.unwrap_or_default();
    let (ops, required) = (claim.ops, required.join(" and "));
    match (claim.verdict, ops) {
        // `--consistency none` without anomalies.
        (verdict, _) if required.is_empty() => {
            format!("{verdict} ({ops} transactions, no isolation level required, {model})")
        }
        (Verdict::Valid, 1) => format!("valid (1 transaction satisfies {required}, {model})"),
        (Verdict::Valid, _) => format!("valid ({ops} transactions satisfy {required}, {model})"),
        (verdict, 1) => format!("{verdict} (1 transaction contradicts {required}, {model})"),
        (verdict, _) => format!("{verdict} ({ops} transactions contradict {required}, {model})"),
    }
}

/// A verified claim as text: `valid (52 operations on 3 keys)`.
pub(crate) fn words(certificate: &Certificate, claim: &Claim) -> String {
    let (ops, model) = (claim.ops, &certificate.model);
    let plural = if ops == 1 { "operation" } else { "operations" };
    match claim.verdict {
        Verdict::Valid if claim.objects > 1 => {
            format!("valid ({ops} {plural} on {} keys are linearizable, {model})", claim.objects)
        }
        Verdict::Valid => format!("valid ({ops} {plural} are linearizable, {model})"),
        verdict => format!("{verdict} (no order of {ops} {plural} satisfies {model})"),
    }
}

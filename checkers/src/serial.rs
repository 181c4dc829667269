//! `multi-register` by the checker of transactions.
//!
//! Several registers are linearizable as one object exactly if its operations are strictly serializable
//! as transactions. Where most values are written once, their dependencies lead to an order much faster
//! than the search does. Refutations are left to the search, which explains them in terms of the model.

use danso_checkers_common::derived::{self, DerivedOp};
use danso_checkers_common::spec::Spec;
use danso_isolation::RwRegister;
use danso_linearizable::linearizable::polynomial::{
    DecideOptions, Decision, NoOrder, Polynomial, Subhistory, Unsupported,
};
use danso_linearizable::linearizable::{CellAccess, Cells, Linearizability, Linearizable};
use danso_linearizable::models::{MultiRegister, multi_register};
use danso_vocab::certificate::{TxnCertifier, TxnProof};
use danso_vocab::sort::SortByU32;
use danso_vocab::{Finding, Limits, Model, Op, Ret, Status, Value};
use rustc_hash::{FxHashMap, FxHashSet};

/// The checker `multi-register`.
pub(crate) const MULTI_REGISTER: Spec<dyn Linearizability> = Spec {
    make: |params| {
        let model = MultiRegister::new(params.get("initial").clone());
        Ok(Box::new(Linearizable::of_cells(model.clone()).procedure(Dependencies(model))))
    },
    ..multi_register::MULTI_REGISTER
};

/// At most one write in this many may repeat a value. With few values the search has few states.
const WRITES_PER_REPEAT: usize = 8;

struct Dependencies(MultiRegister);

impl Polynomial for Dependencies {
    fn name(&self) -> &'static str {
        "dependencies"
    }

    fn decide(&self, part: &Subhistory<'_>, options: &DecideOptions) -> Decision {
        let ops = part.history.ops_in(part.rows).filter(|op| match op.status() {
            Status::Info => !self.0.is_read(op.f()),
            status => status == Status::Ok,
        });
        let mut ops: Vec<Op<'_>> = ops.collect();
        ops.sort_by_u32(|op| op.inv_rank());
        let history = derived::history(self.transactions(&ops)?.into_iter());
        let history = history.map_err(|error| Unsupported(error.to_string()))?;
        let limits = Limits { stop: options.stop.clone(), ..Limits::default() };
        let claim = Finding::valid(self.name(), "");
        let no_order = || Unsupported("no order of the transactions was found".to_owned());
        let Ok(TxnProof::Serial(order)) =
            RwRegister::default().prove_finding(&history, &claim, &limits)
        else {
            return Err(no_order());
        };
        let order = order.into_iter().filter_map(|id| Some(ops[history.op(id)?.row()]));
        // The transactions lack what an operation reads from itself.
        let mut state = self.0.init();
        let replay = |op: Op<'_>| {
            let ret = op.ret();
            let ret = ret.as_deref().map_or(Ret::Unknown, Ret::Saw);
            self.0.step_in_place(&mut state, op.f(), &op.arg(), ret).then(|| op.into())
        };
        order.map(replay).collect::<Option<_>>().map(Some).ok_or_else(no_order)
    }
}

impl Dependencies {
    /// The operations as transactions on registers that begin with nil, and hold numbers.
    fn transactions(&self, ops: &[Op<'_>]) -> Result<Vec<DerivedOp<'static, u32>>, NoOrder> {
        let (mut numbers, mut written, mut repeats) =
            (FxHashMap::default(), FxHashSet::default(), 0);
        let mut txns = Vec::with_capacity(ops.len());
        for op in ops {
            let (ret, mut steps) = (op.ret(), Vec::new());
            let foreign = || Unsupported(format!("{op} is not an operation of registers"));
            let ret = ret.as_deref().map_or(Ret::Unknown, Ret::Saw);
            for (cell, access) in self.0.accesses(op.f(), &op.arg(), ret).ok_or_else(foreign)? {
                let (f, value) = match access {
                    CellAccess::Reads(value) => ("r", value),
                    CellAccess::Writes(value) => ("w", value),
                    CellAccess::Appends(_) => return Err(foreign()),
                };
                let is_initial = value == *self.0.initial_value(&cell);
                let next = numbers.len() as i64;
                let number = *numbers.entry((cell.clone(), value)).or_insert(next);
                repeats += usize::from(f == "w" && !written.insert(number));
                let value = if is_initial { Value::Nil } else { number.into() };
                steps.push(Value::List(vec![f.into(), cell, value]));
            }
            let arg = Value::List(steps);
            let end = op.is_ok().then(|| (op.res_rank(), arg.clone()));
            txns.push(DerivedOp { f: "txn", arg, inv: op.inv_rank(), end });
        }
        if repeats * WRITES_PER_REPEAT > written.len() {
            return Err(Unsupported("the same values are written many times".to_owned()));
        }
        Ok(txns)
    }
}

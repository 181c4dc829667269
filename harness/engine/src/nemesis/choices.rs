//! [`Choices`]: the arguments of a fault while a nemesis reads them, and the random choices that
//! complete them.
//!
//! One function reads the arguments of a kind of fault, and runs twice. When a run is planned, it
//! reads what the user wrote and draws what is missing; all it reads is kept in the plan. When the
//! fault is injected, it reads the plan, where nothing is missing. An argument that is added later
//! must have a fixed default, since stored plans lack it.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;

use danso_sandbox::network::{Link, Policy};
use danso_sandbox::points::Hit;
use danso_vocab::{NodeId, Nodes, Rng, Value};

use super::DrawContext;
use super::args::{Args, percent, time};
use super::select::{PRIMARY, Pool, SPARE, list, stored};
use crate::target::roles::Roles;

/// The links that a fault affects, of its nodes and all members.
type LinksOf = Box<dyn Fn(&[NodeId], &[NodeId]) -> Vec<Link> + Send>;

/// See the [module](self).
pub(super) struct Choices<'a> {
    /// The arguments as given, by the user or by a plan.
    pub(super) args: Args<'a>,
    /// The members of the cluster.
    pub(super) members: &'a [NodeId],
    /// The members that the fault may select.
    pub(super) pool: Pool<'a>,
    /// The conditions of the run, if it is being planned.
    pub(super) planning: Option<&'a DrawContext<'a>>,
    /// The nodes that the fault affects.
    pub(super) nodes: Nodes,
    pub(super) rng: &'a mut Rng,
    /// The links it affects, and how, if it is a fault of links that lasts unchanged.
    pub(super) links: Option<(LinksOf, Policy)>,
    /// The call that is held, if the fault is being injected at a point.
    pub(super) hit: Option<Hit>,
    kept: BTreeMap<String, Value>,
}

impl<'a> Choices<'a> {
    /// Reads what a user wrote.
    pub(super) fn planning(
        args: &'a BTreeMap<String, Value>,
        context: &'a DrawContext<'a>,
        rng: &'a mut Rng,
    ) -> Result<Choices<'a>, String> {
        let nodes = Nodes::These(Vec::new());
        let (args, members, planning) = (Args(args), context.nodes, Some(context));
        let mut pool = Pool::new(members, &context.capabilities.roles);
        if let Some(names) = args.get(SPARE) {
            let spared = pool.named(names).and_then(|nodes| pool.spare(&nodes));
            spared.map_err(|why| format!("{SPARE}: {why}"))?;
        }
        let mut kept = BTreeMap::new();
        if let Some(number) = args.number(PRIMARY, 1, 1_000)? {
            kept.insert(PRIMARY.to_owned(), number.cast_signed().into());
        }
        Ok(Choices { args, members, pool, planning, nodes, rng, links: None, hit: None, kept })
    }

    /// Reads the arguments of a planned fault that affects `nodes`.
    pub(super) fn planned(
        args: &'a BTreeMap<String, Value>,
        members: &'a [NodeId],
        nodes: &[NodeId],
        rng: &'a mut Rng,
    ) -> Choices<'a> {
        let nodes = Nodes::These(nodes.to_vec());
        let mut pool = Pool::new(members, Roles::NONE);
        pool.spared = stored(args.get(SPARE));
        Choices {
            args: Args(args),
            members,
            pool,
            planning: None,
            nodes,
            rng,
            links: None,
            hit: None,
            kept: BTreeMap::new(),
        }
    }

    /// The nodes and the complete arguments that were read.
    pub(super) fn finish(mut self) -> (Nodes, BTreeMap<String, Value>) {
        if !self.pool.spared.is_empty() {
            self.keep(SPARE, list(&self.pool.spared));
        }
        if let Some(number) = self.pool.primary {
            self.kept.entry(PRIMARY.to_owned()).or_insert(number.cast_signed().into());
        }
        (self.nodes, self.kept)
    }

    /// Selects the nodes that the argument `nodes` describes.
    pub(super) fn select(&mut self, default: &str) -> Result<(), String> {
        if self.planning.is_some() {
            self.nodes = self.pool.select(self.args.get("nodes"), default, self.rng)?;
        }
        Ok(())
    }

    /// Keeps an argument in the plan.
    pub(super) fn keep(&mut self, name: &str, value: impl Into<Value>) {
        self.kept.insert(name.to_owned(), value.into());
    }

    /// A time.
    pub(super) fn time(
        &mut self,
        name: &str,
        default: impl FnOnce(&mut Rng) -> Duration,
    ) -> Result<Duration, String> {
        let given = self.args.duration(name)?;
        let long = given.unwrap_or_else(|| default(self.rng));
        self.keep(name, time(long));
        Ok(long)
    }

    /// One of `words`.
    pub(super) fn word(
        &mut self,
        name: &str,
        words: &[&'static str],
        default: impl FnOnce(&mut Rng) -> &'static str,
    ) -> Result<&'static str, String> {
        let given = self.args.word(name, words)?;
        let word = given.unwrap_or_else(|| default(self.rng));
        self.keep(name, word);
        Ok(word)
    }

    /// A whole number.
    pub(super) fn number(
        &mut self,
        name: &str,
        range: RangeInclusive<u64>,
        default: impl FnOnce(&mut Rng) -> u64,
    ) -> Result<u64, String> {
        let given = self.args.number(name, *range.start(), *range.end())?;
        let number = given.unwrap_or_else(|| default(self.rng));
        self.keep(name, number.cast_signed());
        Ok(number)
    }

    /// A whole number that may be absent, which means something of its own.
    pub(super) fn optional(
        &mut self,
        name: &str,
        range: RangeInclusive<u64>,
        default: Option<u64>,
    ) -> Result<Option<u64>, String> {
        let number = self.args.number(name, *range.start(), *range.end())?.or(default);
        if let Some(number) = number {
            self.keep(name, number.cast_signed());
        }
        Ok(number)
    }

    /// A boolean, false by default.
    pub(super) fn flag(&mut self, name: &str) -> Result<bool, String> {
        let flag = self.args.flag(name)?;
        self.keep(name, flag);
        Ok(flag)
    }

    /// A boolean that is kept only if it differs from its default.
    pub(super) fn option(&mut self, name: &str, default: bool) -> Result<bool, String> {
        let flag = if self.args.get(name).is_some() { self.args.flag(name)? } else { default };
        if flag != default {
            self.keep(name, flag);
        }
        Ok(flag)
    }

    /// A share, kept to a hundredth of a percent.
    pub(super) fn share(&mut self, name: &str, default: f64) -> Result<f64, String> {
        let share = self.args.share(name)?.unwrap_or(default);
        self.keep(name, percent((share * 10_000.0).round() as u64));
        Ok(share)
    }

    /// A share, kept as given.
    pub(super) fn exact_share(&mut self, name: &str, default: Value) -> Result<f64, String> {
        let value = self.args.get(name).cloned().unwrap_or(default);
        self.keep(name, value);
        Ok(Args(&self.kept).share(name)?.unwrap_or_default())
    }

    /// The patterns of files under `files`: a text or a list of them.
    pub(super) fn files(&mut self) -> Result<Vec<String>, String> {
        let list = match self.args.get("files") {
            None => &[],
            Some(Value::List(list)) => list.as_slice(),
            Some(one) => std::slice::from_ref(one),
        };
        let pattern = |value: &Value| match value.str().map(|text| (text, glob::Pattern::new(text)))
        {
            Some((text, Ok(_))) => Ok(text.to_owned()),
            Some((text, Err(error))) => Err(format!("files: `{text}`: {error}")),
            None => Err(format!("files: {value} is not a pattern: write \"*.wal\"")),
        };
        let patterns = list.iter().map(pattern).collect::<Result<Vec<_>, _>>()?;
        self.keep("files", patterns.clone());
        Ok(patterns)
    }

    /// The seed of the random choices that are made while the fault is in force.
    pub(super) fn seed(&mut self) -> Result<u64, String> {
        let seed = match self.args.get("seed") {
            Some(given) => {
                given.int().ok_or_else(|| format!("seed = {given} is not an integer"))?
            }
            None => self.rng.bits().cast_signed(),
        };
        self.keep("seed", seed);
        Ok(seed.cast_unsigned())
    }
}

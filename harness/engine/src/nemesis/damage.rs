//! `bit-flip` and `truncate`: damage files of nodes while the nodes are down. Needs only the files.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use danso_sandbox::container::bind::Originals;
use danso_sandbox::disk::offline::{self, Flip};
use danso_vocab::{NodeId, Nodes, Rng, Value};

use super::active::{Active, Effect, Inject, inject, on_data};
use super::choices::Choices;
use super::lifecycle::{all_down, restart_crashed};
use super::outage::Outage;
use super::storage::{FILES, SEED};
use super::{Arg, ArgKind, Nemesis};
use crate::cluster::{Cluster, Hold};
use crate::target::need::Need;

/// The argument for the nodes whose files are damaged.
pub(super) const NODES: Arg =
    Arg::new("nodes", ArgKind::Selector, "the nodes to affect, as many as guard allows")
        .default(r#""one""#)
        .example(r#""minority""#);
const GUARDS: &[&str] = &["minority", "chunks", "none"];
const GUARD: Arg = Arg::new("guard", ArgKind::Word(GUARDS), "the limit of the damage (chunks: any nodes, but never the same 64 KiB of a file on a majority)").default(r#""minority""#).example(r#""chunks""#);

/// Flipped bits.
pub(super) static FLIP: Nemesis = damaging(
    "bit-flip",
    "kills nodes, flips bits in their files and starts them again",
    &[
        NODES,
        FILES,
        GUARD,
        Arg::new(
            "count",
            ArgKind::Integer { min: 1, max: 1_000_000 },
            "the number of bits on each node",
        )
        .default("1")
        .example("8"),
        Arg::new(
            "repair",
            ArgKind::Boolean,
            "when the fault heals, stop the node again and revert what was not overwritten",
        )
        .default("false")
        .example("true"),
        SEED,
    ],
    |args| {
        let area = Area::read(args)?;
        let seed = args.seed()?;
        let count = args.number("count", 1..=1_000_000, |_| 1)?;
        let repair = args.flag("repair")?;
        damage(seed, repair, area.files.clone(), move |data, files, node, rng| {
            let allowed = |file: &Path, chunk: u64| area.may(file, chunk, node);
            let flips = offline::flip(data, &files, count, allowed, rng)?;
            let place = |f: &Flip| format!("{} byte {} bit {}", f.file.display(), f.offset, f.bit);
            let words = flips.iter().map(place).collect();
            Ok(Damage { flips, words })
        })
    },
);

/// Truncated files.
pub(super) static TRUNCATE: Nemesis = damaging(
    "truncate",
    "kills nodes, cuts the end off one of their files and starts them again",
    &[
        NODES,
        FILES,
        GUARD,
        Arg::new(
            "bytes",
            ArgKind::Integer { min: 1, max: 1 << 40 },
            "the bytes to remove, counted from the last that is not zero",
        )
        .computed("random, 1 to 4096")
        .example("100"),
        Arg::new(
            "align",
            ArgKind::Integer { min: 1, max: 4096 },
            "truncate to a multiple of this: 1, 512 or 4096",
        )
        .default("1")
        .example("512"),
        SEED,
    ],
    |args| {
        let area = Area::read(args)?;
        let seed = args.seed()?;
        let bytes = args.number("bytes", 1..=1 << 40, |rng| rng.between(1, 4096))?;
        let align = args.number("align", 1..=4096, |_| 1)?;
        if ![1, 512, 4096].contains(&align) {
            return Err(format!("align = {align} is not one of 1, 512 and 4096"));
        }
        damage(seed, false, area.files.clone(), move |data, mut files, node, rng| {
            files.retain(|file| area.may(file, 0, node));
            rng.shuffle(&mut files);
            let mut done = Damage::default();
            for file in files {
                let cut = offline::cut(data, &file, bytes, align)?;
                if cut.contents > cut.now {
                    let (file, from) = (file.display(), cut.contents);
                    done.words.push(format!("{file}: {} bytes instead of {from}", cut.now));
                    break;
                }
            }
            Ok(done)
        })
    },
);

/// Damage to the files of nodes. A node that refuses to start with them behaves correctly.
pub(super) const fn damaging(
    kind: &'static str,
    about: &'static str,
    args: &'static [Arg],
    read: fn(&mut Choices<'_>) -> Result<Inject, String>,
) -> Nemesis {
    Nemesis {
        needs: |_| vec![Need::Here],
        chosen_by_auto: false,
        ..Nemesis::new(kind, about, args, read)
    }
}

/// Reads `guard`, and rejects damage to so many nodes that no correct copy would be left.
pub(super) fn guard(
    args: &mut Choices<'_>,
    words: &[&'static str],
) -> Result<&'static str, String> {
    let guard = args.word("guard", words, |_| "minority")?;
    let all = args.members.len();
    let hit = match &args.nodes {
        Nodes::These(nodes) => nodes.len(),
        Nodes::Followers => all.saturating_sub(1),
        _ => 1,
    };
    if guard == "minority" && hit > (all.saturating_sub(1)) / 2 {
        return Err(format!(
            "{hit} of {all} nodes are not a minority: no correct copy would be left; choose fewer, or guard = \"chunks\" or \"none\""
        ));
    }
    Ok(guard)
}

/// Where files may be damaged.
struct Area {
    files: Vec<String>,
    /// The number of nodes, if only a minority of them may lose the same chunk.
    spread: Option<u64>,
}

impl Area {
    fn read(args: &mut Choices<'_>) -> Result<Area, String> {
        let guard = guard(args, GUARDS)?;
        let spread = (guard == "chunks").then_some(args.members.len() as u64);
        Ok(Area { files: args.files()?, spread })
    }

    /// Whether this node is among the minority that may lose this chunk.
    fn may(&self, file: &Path, chunk: u64, node: u64) -> bool {
        let Some(all) = self.spread else { return true };
        // The same on all nodes: depends only on the file's relative path and the chunk.
        let turn = Rng::new(chunk).split(&file.to_string_lossy()).below(all);
        (node + turn) % all < all.saturating_sub(1) / 2
    }
}

/// The damage done to the files of a node.
#[derive(Default)]
struct Damage {
    flips: Vec<Flip>,
    words: Vec<String>,
}

/// Stops nodes, damages the files in their data directories and starts them again. `repair` says
/// whether healing reverts the damage.
fn damage(
    seed: u64,
    repair: bool,
    patterns: Vec<String>,
    work: impl Fn(&Path, Vec<PathBuf>, u64, &mut Rng) -> std::io::Result<Damage> + Send + Sync + 'static,
) -> Result<Inject, String> {
    inject(async move |cluster: Arc<Cluster>, nodes: Vec<NodeId>| {
        let work = Arc::new(work);
        let rng = Rng::new(seed);
        let each = |node: NodeId, data: PathBuf| {
            let (work, mut rng) = (work.clone(), rng.split(&node.to_string()));
            let (patterns, folder) = (patterns.clone(), cluster.run_dir.node(node));
            move || {
                let mut files = offline::files(&data, &patterns)?;
                if patterns.is_empty() {
                    // Mounts also have programs and settings, whose damage no system tolerates.
                    let originals = Originals::read(&folder)?;
                    files.retain(|file| !originals.has(&data, file));
                }
                work(&data, files, node.index() as u64, &mut rng)
            }
        };
        let outage = Outage::begin(&cluster, nodes.clone(), false).await;
        if let Err(reason) = all_down(&cluster, &nodes) {
            outage.end(&cluster).await?;
            return Err(reason);
        }
        let done = outage.each(&cluster, each).await?;
        let words = done.iter().map(|(node, done)| (node.to_string(), done.words.clone().into()));
        let detail = Value::from_entries([("damaged", Value::Map(words.collect()))]);
        Ok(Active::new(nodes.clone(), detail, async move {
            let observed = done.iter().all(|(_, done)| !done.words.is_empty());
            let mut words: Vec<_> = done.iter().map(summary).collect();
            words.extend(refused(&cluster, &nodes));
            if repair {
                let mut done: BTreeMap<_, _> = done.into_iter().collect();
                let back = |node, data: PathBuf| {
                    let Damage { flips, .. } = done.remove(&node).unwrap_or_default();
                    move || offline::flip_back(&data, &flips)
                };
                let outage = Outage::begin(&cluster, nodes, false).await;
                let back = outage.each(&cluster, back).await?;
                let back: usize = back.iter().map(|(_, count)| count).sum();
                words.push(format!("{back} flipped back"));
            } else {
                words.extend(restart_crashed(&cluster, &nodes).await?);
                words.push("left so".to_owned());
            }
            Ok(Effect { observed, words: words.join("; ") })
        }))
    })
    .and_then(on_data)
}

fn summary((node, done): &(NodeId, Damage)) -> String {
    match done.words.as_slice() {
        [] => format!("{node} had no file to damage"),
        [one] => format!("{node}: {one}"),
        [first, rest @ ..] => format!("{node}: {first} and {} more", rest.len()),
    }
}

/// Nodes that do not run although they should, with the last line of their stderr.
fn refused(cluster: &Cluster, nodes: &[NodeId]) -> Vec<String> {
    let down = nodes
        .iter()
        .filter(|n| cluster.processes.pid(**n).is_none() && !cluster.is_held(**n, Hold::Down));
    let words = down.map(|node| {
        let stderr = cluster.processes.stderr(*node);
        let last = stderr.lines().last().unwrap_or("it printed nothing").to_owned();
        format!("{node} does not start with the damage: {last}")
    });
    words.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_chunk_is_lost_by_a_majority() {
        for nodes in [3, 4, 5, 7] {
            let area = Area { files: Vec::new(), spread: Some(nodes) };
            let mut hit = 0;
            for chunk in 0..200 {
                let may = (0..nodes).filter(|n| area.may(Path::new("wal/1"), chunk, *n)).count();
                assert_eq!(may as u64, (nodes - 1) / 2);
                hit += usize::from(area.may(Path::new("wal/1"), chunk, 0));
            }
            assert!(hit > 20 && hit < 180, "not always the same nodes: {hit}");
        }
    }
}

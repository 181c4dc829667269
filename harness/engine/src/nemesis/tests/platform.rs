//! Faults that a platform injects in place of danso.

use std::path::PathBuf;
use std::sync::{Arc, Mutex};

use danso_sandbox::Unavailable;
use danso_sandbox::network::Block;

use super::*;
use crate::target::Fut;
use crate::target::platform::NodeObserver;

const OVERHEAD: Duration = Duration::from_secs(4);

/// A platform that can isolate nodes and set clocks, and remembers what it has injected.
#[derive(Debug, Default)]
struct Simple(Mutex<Vec<PlatformFault>>);

impl Platform for Simple {
    fn can(&self, kind: &str, args: &BTreeMap<String, Value>) -> Result<(), Unavailable> {
        let mode = args.get("mode").and_then(Value::str);
        match kind {
            "partition" => Ok(()),
            "clock" if mode.is_none_or(|mode| mode == "bump") => Ok(()),
            _ => Err(Unavailable::new("no such device", "buy one")),
        }
    }

    fn overhead(&self, _: &str) -> Duration {
        OVERHEAD
    }

    fn traces(&self) -> Value {
        Value::Nil
    }

    fn open(&self, _: Vec<PathBuf>, _: Arc<dyn NodeObserver>) -> Fut<'_, Result<(), String>> {
        Box::pin(async { Ok(()) })
    }

    fn inject(&self, fault: PlatformFault) -> Fut<'_, Result<ActiveFault, String>> {
        self.0.lock().unwrap().push(fault);
        let heal = Box::pin(async { Ok((true, "seen".to_owned())) });
        Box::pin(async { Ok(ActiveFault { detail: Value::Nil, heal }) })
    }

    fn close(&self) -> Fut<'_, Result<(), String>> {
        Box::pin(async { Ok(()) })
    }
}

fn on_platform() -> Capabilities {
    let platform: Arc<dyn Platform> = Arc::new(Simple::default());
    // Without processes and links of its own, danso could inject none of these faults.
    let mut capabilities = Capabilities::new(Backend::None, false, Vec::new());
    capabilities.platform = Some(platform);
    capabilities
}

#[test]
fn a_platform_decides_what_is_available() {
    let (nodes, capabilities) = (NodeId::all(3), on_platform());
    let context = context(&nodes, &capabilities, 10);
    let can = |kind: &str| available(find(kind).unwrap(), &BTreeMap::new(), &context);
    assert_eq!((can("clock"), can("partition"), can("custom")), (Ok(()), Ok(()), Ok(())));
    assert_eq!(can("kill").unwrap_err().to_string(), "kill: no such device; buy one");
    let clock = find("clock").unwrap();
    for seed in 0..50 {
        let fault = clock.draw(&BTreeMap::new(), &context, &mut Rng::new(seed)).unwrap();
        assert_eq!(fault.args.get("mode").and_then(Value::str), Some("bump"));
    }
    let drift = args(&[("mode", "drift".into())]);
    assert!(clock.draw(&drift, &context, &mut Rng::new(1)).is_err());
}

#[test]
fn drawn_faults_leave_a_platform_the_time_that_it_needs() {
    let (nodes, capabilities) = (NodeId::all(3), on_platform());
    let kinds = ["partition", "clock"].map(|kind| find(kind).unwrap());
    let style = Style::parse(&BTreeMap::new(), &[]).unwrap();
    for seed in 0..20 {
        let draw = |load| {
            let context = context(&nodes, &capabilities, load);
            auto(&kinds, &style, &context, &mut Rng::new(seed)).unwrap().injections
        };
        assert!(!draw(2).is_empty(), "a load that is shorter than the overhead has a fault");
        let drawn = draw(60);
        assert!(drawn.len() >= 5, "{drawn:?}");
        for pair in drawn.windows(2) {
            let [first, second] = [0, 1].map(|i| pair[i].start.earliest().since_start());
            assert!(first + pair[0].lasts + OVERHEAD <= second, "{pair:?}");
        }
    }
}

#[test]
fn a_platform_receives_the_links_of_a_fault() {
    let (nodes, capabilities) = (NodeId::all(3), on_platform());
    let (context, platform) = (context(&nodes, &capabilities, 10), Simple::default());
    let partition = find("partition").unwrap();
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    for selector in ["n2", "primaries"] {
        let given = args(&[("shape", "one".into()), ("nodes", selector.into())]);
        let fault = partition.draw(&given, &context, &mut Rng::new(1)).unwrap();
        let lasts = Duration::from_secs(2);
        let hit = vec![NodeId(2)];
        let injected = partition.inject_by(&platform, &fault, hit.clone(), &nodes, lasts);
        let effect = runtime.block_on(async { injected.await?.heal().await }).unwrap();
        assert_eq!(effect, Effect { observed: true, words: "seen".to_owned() });
        let injected = platform.0.lock().unwrap().pop().unwrap();
        assert_eq!((injected.policy.block, injected.lasts), (Block::Drop, lasts));
        let mut links = injected.links;
        links.sort_unstable();
        let link = |a, b| Link::nodes(NodeId(a), NodeId(b));
        assert_eq!(links, [link(1, 2), link(2, 1), link(2, 3), link(3, 2)], "{selector}");
    }
}

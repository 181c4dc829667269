//! The advice for a client that lacks an operation of its workload.

use danso_workloads::{WORKLOADS, is_optional};

use crate::harness::danso;

#[test]
fn the_advice_to_leave_out_an_operation_can_be_followed() {
    let dir = tempfile::tempdir().unwrap();
    let mut followed = Vec::new();
    for workload in WORKLOADS.iter().filter(|workload| workload.ops.len() > 1) {
        for missing in workload.ops {
            let others = workload.ops.iter().filter(|op| op.f != missing.f);
            let line = |f| format!("{f} = {{ send = \"GET /\", ok = {{ 200 = \"nil\" }} }}\n");
            let ops: String = others.map(|op| line(op.f)).collect();
            let plan = |params: &str| {
                let test = format!(
                    "workload = \"{}\"\n{params}\n[target]\nkind = \"process\"\ncommand = [\"true\"]\n\
                     ready = \"tcp {{addr}}\"\n[client]\nkind = \"http\"\n[client.ops]\n{ops}",
                    workload.name
                );
                std::fs::write(dir.path().join("test.toml"), test).unwrap();
                danso(dir.path(), &["plan", "test.toml"])
            };
            if workload.name == "queue" && ["ack", "nack", "dead-letters"].contains(&missing.f) {
                plan("").exits(0);
                continue;
            }
            let refused = match is_optional(workload, missing.f) {
                false => plan(""),
                true => {
                    plan("").exits(0);
                    let others = if workload.name == "kafka" { "" } else { "read = 1, write = 1," };
                    plan(&format!("params.mix = {{ {others} {} = 1 }}", missing.f))
                }
            };
            refused.exits(254).says(&format!("say how to {}", missing.f));
            let advice = refused.err.lines().find_map(|line| line.split_once("leave it out with "));
            if let Some((_, params)) = advice {
                plan(params).exits(0);
                followed.push((workload.name, missing.f));
            }
        }
    }
    assert!(followed.contains(&("lock", "write")), "{followed:?}");
    assert!(!followed.contains(&("register", "read")), "{followed:?}");
}

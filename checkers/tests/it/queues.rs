//! Histories of RabbitMQ during network partitions, with publishers that use confirms and a drain
//! at the end: mirrored classic queues lose messages, quorum queues do not.

use danso_checkers::find;
use danso_testing::histories;
use danso_vocab::{Limits, Value, Verdict};

#[test]
fn mirrored_queues_lose_messages_and_quorum_queues_do_not() {
    let folder = histories::own("real");
    let index = std::fs::read_to_string(folder.join("INDEX.tsv")).unwrap();
    let mut seen = 0;
    for line in index.lines().filter(|line| line.starts_with("rabbitmq")) {
        let (name, rest) = line.split_once('\t').unwrap();
        let figure = |name: &str| {
            let (_, rest) = rest.split_once(&format!("\"{name}\": ")).unwrap();
            rest.split([',', '}']).next().unwrap().parse::<u64>().unwrap()
        };
        let history = super::load(&folder.join(name));
        let total_queue = find("total-queue").unwrap().starting(Value::Nil).unwrap();
        let finding = total_queue.check(&history, &Limits::default());
        println!("{name}: {}: {} {:?}", finding.verdict, finding.reason, finding.stats);
        let lost = figure("lost");
        let want = if lost > 0 { Verdict::Invalid } else { Verdict::Valid };
        assert_eq!(finding.verdict, want, "{name}");
        assert_eq!(finding.stats["acknowledged"], figure("acked"), "{name}");
        assert_eq!(finding.stats.get("lost-message").copied().unwrap_or(0), lost, "{name}");
        assert_eq!(finding.stats["duplicated"], figure("dups"), "{name}");
        assert!(finding.anomalies.iter().all(|a| a.name == "lost-message"), "{name}");
        seen += 1;
    }
    assert!(seen > 0, "no history of a queue is listed");
}

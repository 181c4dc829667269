//! The observations of simulated runs.

use super::*;

impl Observation {
    /// That of a run which reached these points, and in which the fault of each sequence was injected.
    pub(crate) fn simulated(points: Vec<Point>, sequences: usize, load: Duration) -> Self {
        let (period, samples) =
            ((Time(0), load.into()), vec![Sample { nth: 1, time: Time(1), during_start: false }]);
        let row = |point| PointRow {
            node: NodeId(1),
            point,
            count: 1,
            during_start: 0,
            samples: samples.clone(),
        };
        let run = SequenceRun {
            period,
            subject: None,
            is_injected: Some(true),
            injection: None,
            second_point: None,
        };
        Observation {
            table: PointTable { rows: points.into_iter().map(row).collect(), omitted: 0 },
            sequences: (0..sequences).map(|i| (chain::name(i), run.clone())).collect(),
            load: period,
            ..Observation::default()
        }
    }

    /// Makes its first sequence the proven cause of the anomaly with this name.
    pub(crate) fn connect_with_first_sequence(&mut self, anomaly: &str) {
        self.drawn.insert(anomaly.to_owned(), (chain::name(0), true));
    }

    /// The same run after a `start` of nodes of these services, with the calls of `ci/measure/real-bugs/sites/pg-boss.tsv`.
    pub(crate) fn with_calls(mut self, recorded: &str, services: &[&str], start: Duration) -> Self {
        self.load = (self.load.0 + start, self.load.1 + start);
        self.services = services.iter().map(ToString::to_string).collect();
        for line in recorded.lines().skip(1) {
            let cells = Vec::from_iter(line.split('\t'));
            let [node, count, during_start, in_load, writes] =
                [0, 1, 2, 3, 4].map(|at| cells[at].parse::<u64>().unwrap());
            let point: Point = cells[5].parse().unwrap();
            self.effects.answered.insert(point.clone());
            self.effects.writes.extend((writes == 1).then(|| point.clone()));
            let samples = vec![Sample { nth: 1, time: self.load.0, during_start: in_load == 0 }];
            let count = during_start + (count - during_start) * self.load_time().as_secs() / 3;
            self.requests.push(PointRow {
                node: NodeId(node as u16),
                point,
                count,
                during_start,
                samples,
            });
        }
        self
    }

    /// The same run, in which this service makes its calls with this period.
    pub(crate) fn with_polls(mut self, service: &str, period: Duration) -> Self {
        let start = self.load.0;
        let sample = |nth: u32| Sample {
            nth: nth.into(),
            time: start + period * (nth - 1),
            during_start: false,
        };
        for row in &mut self.requests {
            if self.services[row.node.index()] == service {
                row.samples = (1..=5).map(sample).collect();
            }
        }
        self
    }

    /// The same run, in which this node restarts and then makes a call that writes.
    pub(crate) fn with_recovery_call(mut self, node: u16, call: &str) -> Self {
        let (node, point) = (NodeId(node), call.parse::<Point>().unwrap());
        let restart = self.load.0 + Duration::from_secs(1);
        self.starts.push((restart, node));
        self.effects.writes.insert(point.clone());
        let samples = vec![Sample { nth: 1, time: restart + END_OF_LOAD, during_start: false }];
        self.requests.push(PointRow { node, point, count: 1, during_start: 0, samples });
        self
    }
}

//! `depends-on`: the stages in which roles start and jobs run.

use super::config::{ProcessConfig, StartOrder};
use crate::ConfigError;
use crate::config::no_such;

/// The maximum number of roles and jobs that `depends-on` orders.
const MAX_ENTRIES: usize = 200;

/// The position of a job in the test file, and the stage that follows it.
type JobLevel = (usize, usize);

/// The stage of each role, or nothing if `start` decides; and the jobs in the order in which they run.
///
/// # Errors
/// If a name is unknown or taken, or the dependencies have a cycle.
pub(super) fn levels(table: &ProcessConfig) -> Result<(Vec<usize>, Vec<JobLevel>), ConfigError> {
    let roles = table.role.iter().map(|role| (&role.name, &role.depends_on));
    let all: Vec<_> =
        roles.chain(table.job.iter().map(|job| (&job.name, &job.depends_on))).collect();
    let roles = table.role.len();
    if table.job.is_empty() && all.iter().all(|(_, needs)| needs.is_empty()) {
        return Ok((Vec::new(), Vec::new()));
    }
    if all.len() > MAX_ENTRIES {
        let why = format!("{} roles and jobs: at most {MAX_ENTRIES} can be declared", all.len());
        return Err(ConfigError::new(why).at("job"));
    }
    if table.start != StartOrder::Together {
        let why = "jobs and `depends-on` decide the order in which nodes start: remove `start`";
        return Err(ConfigError::new(why).at("start"));
    }
    let wrong = |at: usize, key: &str, why: String| match at.checked_sub(roles) {
        Some(job) => ConfigError::new(why).at(key).at(&job.to_string()).at("job"),
        None => ConfigError::new(why).at(key).at(&at.to_string()).at("role"),
    };
    let names: Vec<_> = all.iter().map(|(name, _)| name.as_str()).collect();
    let mut needs = Vec::new();
    for (at, (name, depends_on)) in all.iter().enumerate() {
        if at >= roles && (!is_name(name) || names[..at].contains(&name.as_str())) {
            let why = format!("`{name}` is taken or invalid: use letters, digits, `-` and `_`");
            return Err(wrong(at, "name", why));
        }
        let find = |other: &String| {
            let found = names.iter().position(|name| name == other);
            found.ok_or_else(|| wrong(at, "depends-on", no_such("role or job", other, &names)))
        };
        needs.push(depends_on.iter().map(find).collect::<Result<Vec<_>, _>>()?);
    }
    let (mut levels, mut jobs) = (vec![None; all.len()], Vec::new());
    while let Some(waiting) = levels.iter().position(Option::is_none) {
        // Jobs run before the nodes of their stage start.
        let level = |at: usize| {
            let after = |other: &usize| Some(levels[*other]? + usize::from(*other < roles));
            needs[at].iter().try_fold(0, |level: usize, other| Some(level.max(after(other)?)))
        };
        let open = (0..all.len()).filter(|at| levels[*at].is_none());
        let Some((at, level)) = open.filter_map(|at| Some((at, level(at)?))).next() else {
            let why =
                format!("`{}` can never start: the dependencies have a cycle", names[waiting]);
            return Err(wrong(waiting, "depends-on", why));
        };
        levels[at] = Some(level);
        jobs.extend(at.checked_sub(roles).map(|job| (job, level)));
    }
    Ok((levels.into_iter().take(roles).flatten().collect(), jobs))
}

/// Whether this can be the name of a host and of a folder.
pub(super) fn is_name(name: &str) -> bool {
    name.len() <= 64
        && name.starts_with(|c: char| c.is_ascii_alphanumeric())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn order(roles: &[(&str, &str)], jobs: &[(&str, &str)]) -> Result<String, String> {
        let entries = |all: &[(&str, &str)], key: &str, value: serde_json::Value| -> Vec<_> {
            let entry = |(name, needs): &(&str, &str)| {
                let needs: Vec<_> = needs.split_whitespace().collect();
                serde_json::json!({ "name": name, "depends-on": needs, key: value })
            };
            all.iter().map(entry).collect()
        };
        let (role, job) = (entries(roles, "nodes", 1.into()), entries(jobs, "image", "a".into()));
        let table =
            serde_json::from_value(serde_json::json!({ "role": role, "job": job })).unwrap();
        levels(&table).map(|found| format!("{found:?}")).map_err(|error| error.to_string())
    }

    #[test]
    fn roles_and_jobs_follow_what_they_depend_on() {
        assert_eq!(order(&[("a", ""), ("b", "")], &[]).unwrap(), "([], [])");
        let roles = [("web", "seed cache"), ("db", ""), ("cache", "")];
        let jobs = [("seed", "migrate"), ("migrate", "db"), ("warm", "web")];
        assert_eq!(order(&roles, &jobs).unwrap(), "([1, 0, 0], [(1, 1), (0, 1), (2, 2)])");
    }

    #[test]
    fn mistakes_are_named() {
        assert!(order(&[("a", "b"), ("b", "a")], &[]).unwrap_err().contains("cycle"));
        assert!(order(&[("a", "c")], &[]).unwrap_err().contains("`c`"));
        assert!(order(&[("a", "")], &[("a", "")]).unwrap_err().contains("taken"));
        assert!(order(&[("a", "")], &[("../b", "")]).unwrap_err().contains("invalid"));
    }
}

//! `[[target.upgrade]]`: later versions of the program. Each is a copy of the target in which some
//! roles have other settings.

use danso_engine::target::parts::ProgramVersion;
use danso_vocab::NodeId;

use super::config::{RoleConfig, UpgradeConfig};
use super::{ProcessTarget, RoleSpec};
use crate::ConfigError;
use crate::config::no_such;

/// The maximum number of entries.
const MAX_UPGRADES: usize = 100;

/// The versions of `first`, whose name is `name`. `roles` has the settings of its roles, `command`
/// is that of `[target]`, and `recipe` validates the settings of a role.
///
/// # Errors
/// If an entry is invalid.
pub(super) fn build(
    first: &ProcessTarget,
    name: Option<&str>,
    upgrades: &[UpgradeConfig],
    (roles, command): (&[RoleConfig], Option<&Vec<String>>),
    recipe: &dyn Fn(&RoleConfig) -> Result<RoleSpec, ConfigError>,
) -> Result<Vec<ProgramVersion>, ConfigError> {
    if upgrades.len() > MAX_UPGRADES {
        let why = format!("{} upgrades: at most {MAX_UPGRADES} can be declared", upgrades.len());
        return Err(ConfigError::new(why).at("upgrade"));
    }
    if name.is_none() && upgrades.is_empty() {
        return Ok(Vec::new());
    }
    let name = name.unwrap_or(ProgramVersion::FIRST);
    check_name(name, &[ProgramVersion::NEXT])?;
    let roster = &first.names.roster;
    let mut versions = vec![(name, first.clone(), NodeId::all(roster.count()), true)];
    for (i, upgrade) in upgrades.iter().enumerate() {
        let mut add = || {
            check_name(&upgrade.version, &[ProgramVersion::NEXT, ProgramVersion::FIRST, name])?;
            let known = versions.iter().position(|(name, ..)| *name == upgrade.version);
            let at = known.unwrap_or_else(|| {
                versions.push((upgrade.version.as_str(), first.clone(), Vec::new(), true));
                versions.len() - 1
            });
            let (_, target, nodes, reversible) = &mut versions[at];
            *reversible &= upgrade.reversible;
            for role in roles_of(upgrade, first)? {
                if roles[role].server.is_some() {
                    if upgrade.role.is_none() && roles.iter().any(|it| it.server.is_none()) {
                        continue;
                    }
                    let why = "a role with `use` cannot be upgraded: give it a `command` instead";
                    return Err(ConfigError::new(why).at("role"));
                }
                let of_role = roster.nodes_of(role);
                if of_role.iter().any(|node| nodes.contains(node)) {
                    let why = "an earlier upgrade gives these nodes this version: rename one";
                    return Err(ConfigError::new(why).at("version"));
                }
                if upgrade.image.is_some() && first.recipes[role].image.is_none() {
                    let why = "only nodes that begin with an image can be upgraded to one";
                    return Err(ConfigError::new(why).at("image"));
                }
                target.recipes[role] = recipe(&upgraded(&roles[role], command, upgrade)?)?;
                nodes.extend(of_role);
            }
            Ok(())
        };
        add().map_err(|error: ConfigError| error.at(&i.to_string()).at("upgrade"))?;
    }
    let versions = versions.into_iter().map(|(name, target, nodes, reversible)| ProgramVersion {
        name: name.to_owned(),
        nodes,
        reversible,
        target: target.into_parts(),
    });
    Ok(versions.collect())
}

fn check_name(name: &str, taken: &[&str]) -> Result<(), ConfigError> {
    let why = if taken.contains(&name) {
        format!("the name `{name}` is taken: give this version another one, such as \"2.1\"")
    } else if name.is_empty() || name.len() > 64 || name.contains(char::is_control) {
        "invalid name of a version: write one line of up to 64 bytes, such as \"2.1\"".to_owned()
    } else {
        return Ok(());
    };
    Err(ConfigError::new(why).at("version"))
}

/// The positions of the roles that an entry applies to.
fn roles_of(upgrade: &UpgradeConfig, target: &ProcessTarget) -> Result<Vec<usize>, ConfigError> {
    let names: Vec<_> = target.names.roster.roles.iter().map(|(name, _)| name.as_str()).collect();
    let Some(role) = &upgrade.role else { return Ok((0..names.len()).collect()) };
    let why = match names.iter().position(|name| name == role) {
        _ if !target.has_roles => "the target has no roles: remove `role`".to_owned(),
        Some(position) => return Ok(vec![position]),
        None => no_such("role", role, &names),
    };
    Err(ConfigError::new(why).at("role"))
}

/// The settings of a role with those of an entry.
fn upgraded(
    role: &RoleConfig,
    common: Option<&Vec<String>>,
    upgrade: &UpgradeConfig,
) -> Result<RoleConfig, ConfigError> {
    let UpgradeConfig { image, program, command, env, files, ready, .. } = upgrade;
    if program.is_some() && command.is_some() {
        return Err(ConfigError::new("give either `program` or `command`").at("program"));
    }
    if image.is_none()
        && program.is_none()
        && command.is_none()
        && env.is_empty()
        && files.is_empty()
    {
        return Err(ConfigError::new(
            "this upgrade changes nothing: give it `program`, `command`, `env` or `files`",
        ));
    }
    let mut role = role.clone();
    role.command = command.as_ref().or(role.command.as_ref()).or(common).cloned();
    if let (Some(program), Some([first, ..])) = (program, role.command.as_deref_mut()) {
        first.clone_from(program);
    }
    role.image = image.clone().or(role.image);
    role.env.extend(env.clone());
    role.files.extend(files.clone());
    role.ready = ready.clone().or(role.ready);
    Ok(role)
}

//! [`Capabilities`]: what machine, network and target allow, so that an unavailable fault is
//! rejected when a run is planned. Determined by trials, each at most once and only on request.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use danso_sandbox::Unavailable;
use danso_sandbox::network::Backend;

use crate::target::action::Action;
pub use crate::target::need::{Need, Packets};
use crate::target::parts::{Placement, ProgramVersion, TargetParts};
use crate::target::platform::Platform;
use crate::target::remote::Hosts;
use crate::target::roles::Roles;

/// The available capabilities, as far as they were requested.
#[derive(Debug)]
pub struct Capabilities {
    /// The network's backend.
    pub backend: Backend,
    /// Whether danso starts the nodes' processes.
    pub processes: bool,
    /// The target's own operations: names of hooks.
    pub hooks: Vec<&'static str>,
    /// The administrative actions of the test.
    pub actions: Vec<Action>,
    /// The versions of the target's program.
    pub versions: Vec<ProgramVersion>,
    /// See [`TargetParts::failure_timeout`].
    pub failure_timeout: Option<Duration>,
    /// The roles by which faults can select nodes.
    pub roles: Roles,
    /// Whether danso aims faults at the connections of clients without being asked to.
    pub aims_at_clients: bool,
    /// The machines the nodes run on, if they do not run on this one.
    hosts: Option<Arc<dyn Hosts>>,
    /// What injects faults in place of danso, if anything does.
    pub platform: Option<Arc<dyn Platform>>,
    clock: OnceLock<Result<(), Unavailable>>,
    points: OnceLock<Result<(), Unavailable>>,
    disk: OnceLock<Result<(), Unavailable>>,
    image: OnceLock<Result<(), Unavailable>>,
    cpu: OnceLock<Result<(), Unavailable>>,
    memory: OnceLock<Result<(), Unavailable>>,
}

impl Capabilities {
    /// The capabilities of this network and target; the machine is tested on request.
    pub fn new(backend: Backend, processes: bool, hooks: Vec<&'static str>) -> Capabilities {
        Capabilities {
            backend,
            processes,
            hooks,
            actions: Vec::new(),
            versions: Vec::new(),
            failure_timeout: None,
            roles: Roles::default(),
            aims_at_clients: false,
            hosts: None,
            platform: None,
            clock: OnceLock::new(),
            points: OnceLock::new(),
            disk: OnceLock::new(),
            image: OnceLock::new(),
            cpu: OnceLock::new(),
            memory: OnceLock::new(),
        }
    }

    /// The capabilities of this network and this target.
    pub fn for_target(backend: Backend, target: &TargetParts) -> Capabilities {
        let capabilities = Capabilities::new(backend, target.starts(), target.commands.hooks());
        Capabilities {
            hosts: target.hosts(),
            actions: target.actions.clone(),
            versions: target.versions.clone(),
            platform: target.platform(),
            failure_timeout: target.failure_timeout,
            roles: Roles::new(target.roles.clone()),
            aims_at_clients: target.has_client_programs()
                && matches!(target.placement, Placement::Local),
            ..capabilities
        }
    }

    /// Checks whether this is available.
    ///
    /// # Errors
    /// Why not, and the fix.
    pub fn have(&self, need: Need) -> Result<(), Unavailable> {
        if need == Need::Points
            && (!self.processes || self.hosts.is_some() || self.platform.is_some())
        {
            return Err(Unavailable::new(
                "points need nodes that danso starts on this machine, and this target has none",
                "choose a target of kind process, or begin faults at a time or a line of the log",
            ));
        }
        let links = matches!(need, Need::Link(_) | Need::There(_));
        if !links
            && !matches!(need, Need::Processes | Need::Hook(_) | Need::Actions | Need::Versions)
        {
            self.have(Need::Processes)?;
            match need {
                Need::Clock | Need::Disk if self.hosts.is_some() => return self.there(need),
                Need::PowerLoss if self.hosts.is_some() => return self.there(Need::Disk),
                _ => self.here()?,
            }
        }
        match need {
            Need::Here => Ok(()),
            Need::There(_) => self.there(need),
            Need::Processes if self.processes => self.there(need),
            Need::Processes => Err(Unavailable::new(
                "it needs node processes of danso's own, and this target has none",
                "choose a target whose nodes danso starts, or describe the fault by commands \
                 ([faults.NAME] with inject and heal)",
            )),
            Need::Link(ability) if self.backend.can(ability) => self.there(need),
            Need::Link(ability) => Err(Unavailable::new(
                format!("the network `{}` cannot do `{ability}`", self.backend.word()),
                match Backend::supporting(ability).as_str() {
                    _ if self.hosts.is_some() => "choose another fault".to_owned(),
                    _ if !self.processes => "describe the fault by commands ([faults.NAME] with \
                                             inject and heal)"
                        .to_owned(),
                    "" => "no network can".to_owned(),
                    who => format!("use --network {who}"),
                },
            )),
            Need::Hook(hook) if self.hooks.contains(&hook) => Ok(()),
            Need::Hook(hook) => Err(Unavailable::new(
                format!("this target has no `{hook}`"),
                match self.hooks.as_slice() {
                    [] => "it cannot change while it runs: choose another fault".to_owned(),
                    hooks => format!("it has: {}", hooks.join(", ")),
                },
            )),
            Need::Actions if self.actions.is_empty() => Err(Unavailable::new(
                "this test declares no actions",
                "add a table [actions.NAME] with `run` to the test file of your own system",
            )),
            Need::Actions => Ok(()),
            Need::Versions => self.upgrades(),
            Need::Clock => self.clock.get_or_init(danso_sandbox::clock::probe).clone(),
            Need::Points => self.points.get_or_init(danso_sandbox::points::probe).clone(),
            Need::Disk => self.disk.get_or_init(danso_sandbox::disk::probe).clone(),
            Need::Loop => self.image.get_or_init(danso_sandbox::disk::probe_image).clone(),
            Need::PowerLoss => self.power_loss(),
            Need::Cpu => self.cpu.get_or_init(danso_sandbox::process::cgroup::probe_cpu).clone(),
            Need::Memory => {
                self.memory.get_or_init(danso_sandbox::process::cgroup::probe_memory).clone()
            }
        }
    }

    /// Checks whether a run can skip idle time.
    ///
    /// # Errors
    /// Why not, and the fix.
    pub fn can_skip_time(&self) -> Result<(), Unavailable> {
        if !self.processes || self.hosts.is_some() || self.platform.is_some() {
            return Err(Unavailable::new(
                "danso does not start these servers on this machine, so waiting for them would look idle",
                "leave the key out, and shorten the timers of the system",
            ));
        }
        if self.backend != Backend::Switch {
            return Err(Unavailable::new(
                format!("it needs the network switch, and this run has `{}`", self.backend.word()),
                "see `danso doctor`, or shorten the timers of the system instead",
            ));
        }
        self.have(Need::Points)?;
        danso_sandbox::points::probe_sockets()?;
        danso_sandbox::clock::skipping::probe()
    }

    /// Whether there are later versions, and this machine has their programs.
    fn upgrades(&self) -> Result<(), Unavailable> {
        if self.versions.len() < 2 {
            return Err(Unavailable::new(
                "this target has only one version",
                "add [[target.upgrade]] with `version` and `program` to a target of kind process",
            ));
        }
        self.versions[1..].iter().try_for_each(|version| {
            let fix = format!("it is version {} of [[target.upgrade]]", version.name);
            version.target.fits().map_err(|why| Unavailable::new(why, fix))
        })
    }

    /// Whether nodes run on this machine.
    fn here(&self) -> Result<(), Unavailable> {
        match self.hosts {
            None => Ok(()),
            Some(_) => Err(Unavailable::new(
                "it needs nodes on this machine, and these run on others: danso does not change \
                 their limits, nor files of stopped nodes",
                "choose another fault",
            )),
        }
    }

    /// Whether the machines the nodes are on allow it.
    fn there(&self, need: Need) -> Result<(), Unavailable> {
        self.hosts.as_ref().map_or(Ok(()), |hosts| hosts.have(need))
    }

    /// Either way of simulating a power failure is sufficient.
    fn power_loss(&self) -> Result<(), Unavailable> {
        self.have(Need::Disk).or_else(|fuse| {
            self.have(Need::Loop).map_err(|image| {
                let reason = format!("{}; and without FUSE: {}", fuse.reason, image.reason);
                Unavailable::new(reason, format!("{}; or {}", fuse.fix, image.fix))
            })
        })
    }
}

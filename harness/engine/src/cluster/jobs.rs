//! Runs the programs that precede a stage of the start, such as migrations.

use std::fs::{self, File};
use std::io;
use std::os::fd::AsRawFd;
use std::time::Duration;

use danso_sandbox::container::cleaner::Cleaner;
use danso_sandbox::network::Party;
use danso_sandbox::process::{LaunchSpec, ProcessManager};
use danso_vocab::NodeId;

use super::Cluster;
use crate::target::Member;
use crate::target::parts::StartJob;

/// How long a job may take, unless nodes may take longer to become ready.
const JOB_TIMEOUT: Duration = Duration::from_secs(120);

impl Cluster {
    /// Runs the jobs that precede this stage of the start, in the network of the caller's runtime.
    ///
    /// # Errors
    /// Which job did not exit with 0, and the end of its output.
    pub(crate) async fn run_jobs(&self, stage: usize) -> Result<(), String> {
        let (Some(first), Some(jobs)) = (self.members.first(), &self.target.jobs) else {
            return Ok(());
        };
        for job in jobs.before(stage, first)? {
            let name = job.name.clone();
            self.run_job(job, first).await.map_err(|e| format!("the job {name}: {e}"))?;
        }
        Ok(())
    }

    async fn run_job(&self, mut job: StartJob, first: &Member) -> io::Result<()> {
        let folder = self.run_dir.root().join("jobs").join(&job.name);
        fs::create_dir_all(folder.join("data"))?;
        let has_namespaces = self.network.namespace(first.id).is_some();
        let network = has_namespaces.then(|| File::open("/proc/thread-self/ns/net")).transpose()?;
        let mut spec = LaunchSpec::new(job.command, folder.join("data"));
        (spec.name, spec.network) = (job.name.clone(), network.as_ref().map(File::as_raw_fd));
        let start_cleaner = || Cleaner::start(&first.exe, std::slice::from_ref(&folder));
        let _cleaner = job.container.is_some().then(start_cleaner).transpose()?;
        match &mut job.container {
            Some(image) => {
                self.add_shared_volumes(&job.name, image);
                self.equip_container(Party::Control, image.clone(), &folder, None, &mut spec)?;
            }
            None => self.equip_names(Party::Control, &folder, &mut spec)?,
        }
        // Its own manager, since its start and its end are not events of the history.
        let (processes, id) =
            (ProcessManager::with(first.exe.clone(), self.processes.isolation()?.0)?, NodeId(1));
        processes.start(id, spec, &folder)?;
        let limit = self.target.timeouts.ready_timeout().max(JOB_TIMEOUT);
        let why = match processes.ended(id, limit).await? {
            Some(status) if status.success() => {
                if let Some(image) = &job.container {
                    self.find_shared_writes(&job.name, image, &folder, &folder.join("data"));
                }
                return Ok(());
            }
            Some(status) => format!("it ended with {status}"),
            None => format!("it takes longer than {limit:?}; raise `ready-timeout`"),
        };
        let stderr = processes.stderr(id);
        let last = stderr.lines().last().unwrap_or("no error message");
        Err(io::Error::other(format!("{why}: {last}; its output is in {}", folder.display())))
    }
}

//! `danso serve`: run folders in a browser.

use std::net::{IpAddr, Ipv4Addr};
use std::path::PathBuf;

use clap::Args;
use danso_runner::common::error::usage;
use danso_runner::common::files::OUTPUT_FOLDERS;

use crate::commands::exit::Exit;
use crate::serve::{self, ServeOptions};

/// Where from, and for whom.
#[derive(Args)]
pub(crate) struct ServeArgs {
    /// The folder with runs, hunts or suites. Default: the first of danso-runs, danso-hunts and
    /// danso-suites that exists.
    #[arg(value_name = "DIR")]
    dir: Option<PathBuf>,
    /// The address to listen on. Any address except a loopback address lets others read every run:
    /// there is no password.
    #[arg(long, value_name = "ADDRESS", default_value_t = IpAddr::V4(Ipv4Addr::LOCALHOST))]
    host: IpAddr,
    /// The port to listen on; 0 selects a free one.
    #[arg(long, value_name = "N", default_value_t = 8428)]
    port: u16,
}

pub(crate) const EXAMPLES: &str = "\
Examples:
  danso serve                         the runs in danso-runs, at http://127.0.0.1:8428/
  danso serve artefacts --port 0      another folder, any free port
  danso serve --host 0.0.0.0          for anyone who can reach this machine";

/// Serves until it is stopped.
pub(crate) fn serve(args: &ServeArgs) -> anyhow::Result<Exit> {
    let usual = OUTPUT_FOLDERS.map(PathBuf::from);
    let dir = args.dir.as_ref().or(usual.iter().find(|it| it.is_dir())).unwrap_or(&usual[0]);
    let shown = dir.display();
    let folder = dir.canonicalize().map_err(|e| {
        usage(format!(
            "{shown}: {e}; name the folder that run folders are in, as in `danso serve DIR`"
        ))
    })?;
    if !folder.is_dir() {
        return Err(usage(format!(
            "{shown} is not a folder; name the one that run folders are in"
        )));
    }
    if folder.join("plan.json").is_file() && folder.join("history.jsonl").is_file() {
        let above = folder.parent().unwrap_or(&folder).display();
        return Err(usage(format!(
            "{shown} is a run folder; serve the folder it lies in: `danso serve {above}`"
        )));
    }
    let options = ServeOptions { folder, host: args.host, port: args.port };
    serve::run(&options, |address| {
        println!("serving {} at http://{address}/", options.folder.display());
        if !options.host.is_loopback() {
            eprintln!(
                "warning: anyone who can reach {address} can read every run in this folder; there is no password"
            );
        }
        println!("Ctrl-C ends it");
    })?;
    Ok(Exit::Valid)
}

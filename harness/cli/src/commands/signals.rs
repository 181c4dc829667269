//! Ctrl-C and SIGTERM.

use danso_engine::record::progress::Interrupt;
use danso_sandbox::task;

/// The first Ctrl-C (or SIGTERM) ends the run in an orderly way, the second immediately.
pub(super) fn listen() -> anyhow::Result<Interrupt> {
    use tokio::signal::unix::{SignalKind, signal};
    let interrupt = Interrupt::default();
    let raised = interrupt.clone();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    task::spawn_thread("signals", move || {
        runtime.block_on(async move {
            let (Ok(mut int), Ok(mut term)) =
                (signal(SignalKind::interrupt()), signal(SignalKind::terminate()))
            else {
                return;
            };
            for round in 1.. {
                let name = tokio::select! {
                    _ = int.recv() => "SIGINT",
                    _ = term.recv() => "SIGTERM",
                };
                if round == 2 {
                    eprintln!("second {name}: stopping at once");
                    // Nodes and namespaces end with this process; the history on disk is readable.
                    std::process::exit(255);
                }
                eprintln!("{name}: healing and stopping; once more to stop at once");
                raised.raise(name);
            }
        });
    })?;
    Ok(interrupt)
}

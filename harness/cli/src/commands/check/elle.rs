//! Options of elle-cli that have no equivalent.

use clap::Args;

/// Options of elle-cli without an equivalent, so that its command lines work.
#[derive(Args, Clone, Default)]
pub(super) struct ElleArgs {
    #[arg(long, hide = true)]
    cycle_search_timeout: Option<String>,
    #[arg(long, hide = true)]
    directory: Option<String>,
    #[arg(long, hide = true)]
    plot_format: Option<String>,
    #[arg(long, hide = true)]
    plot_timeout: Option<String>,
    #[arg(long, hide = true)]
    max_plot_bytes: Option<String>,
}

impl ElleArgs {
    /// A note for each option that was given.
    pub(super) fn notices(&self) -> impl Iterator<Item = String> {
        let given = |option: &Option<String>| option.is_some();
        let all = [
            (
                "cycle-search-timeout",
                given(&self.cycle_search_timeout),
                "--timeout limits checking",
            ),
            ("directory", given(&self.directory), "--report FILE.html writes a report"),
            ("plot-format", given(&self.plot_format), "reports contain SVG"),
            ("plot-timeout", given(&self.plot_timeout), "reports contain all figures"),
            ("max-plot-bytes", given(&self.max_plot_bytes), "reports contain all figures"),
        ];
        let given = all.into_iter().filter(|(_, given, _)| *given);
        given.map(|(name, _, instead)| format!("--{name} has no effect; {instead}"))
    }
}

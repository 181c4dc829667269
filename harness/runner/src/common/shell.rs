//! Command lines that users can paste into a shell.

pub use danso_engine::target::script::quote_words as quote;

/// The command that runs danso with these arguments.
pub fn danso(args: &[String]) -> String {
    quote(std::iter::once("danso").chain(args.iter().map(String::as_str)))
}

/// The command that runs danso with these arguments and, unless they have one, this seed.
pub fn danso_with_seed(args: &[String], seed: u64) -> String {
    let mut args = args.to_vec();
    // The words after `--` are arguments of a node's program.
    let end = args.iter().position(|arg| arg == "--").unwrap_or(args.len());
    if !args[..end].iter().any(|arg| arg == "--seed" || arg.starts_with("--seed=")) {
        args.splice(end..end, ["--seed".to_owned(), seed.to_string()]);
    }
    danso(&args)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_can_be_pasted() {
        assert_eq!(quote(["danso", "run", "a b", "it's", ""]), r"danso run 'a b' 'it'\''s' ''");
        assert_eq!(quote(["--set", "params.keys=4"]), "--set params.keys=4");
    }

    #[test]
    fn a_missing_seed_is_added_before_the_arguments_of_nodes() {
        let with_seed = |line: &str| {
            danso_with_seed(&line.split(' ').map(str::to_owned).collect::<Vec<_>>(), 7)
        };
        assert_eq!(with_seed("run noop"), "danso run noop --seed 7");
        assert_eq!(with_seed("run noop --seed=1"), "danso run noop --seed=1");
        assert_eq!(with_seed("test -- --seed 1"), "danso test --seed 7 -- --seed 1");
    }
}

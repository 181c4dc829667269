//! danso's helper processes for the engine's own tests; the `danso` binary contains them for users.

fn main() -> std::process::ExitCode {
    danso_sandbox::internal::serve().unwrap_or(std::process::ExitCode::from(254))
}

//! Lets the binary of the unit tests act as danso's helper processes, which commands need.

use std::process::ExitCode;

// The test harness has no hook before its `main`.
// SAFETY: the section holds pointers to functions of the C ABI, which the loader calls.
#[unsafe(link_section = ".init_array")]
#[used]
static BEFORE_MAIN: extern "C" fn() = serve;

extern "C" fn serve() {
    if let Some(exit) = danso_sandbox::internal::serve() {
        let code = (0..=u8::MAX).find(|code| ExitCode::from(*code) == exit);
        std::process::exit(code.unwrap().into());
    }
}

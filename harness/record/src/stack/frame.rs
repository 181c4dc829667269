//! [`Frame`]: one call in a stack trace, as each runtime prints it.

use std::fmt;

use crate::inert;

const JAVA_PACKAGES: [&str; 5] = ["java.", "javax.", "jdk.", "sun.", "com.sun."];

/// A function, and the line that it has reached.
pub(super) struct Frame {
    /// The name of the file and the line, as in `store.py:5`.
    place: String,
    function: String,
    /// Whether it belongs to the runtime or its standard library.
    pub(super) is_standard: bool,
}

impl Frame {
    fn new(place: &str, function: &str, is_standard: bool) -> Frame {
        let last_part = |path: &str| inert::brief(path.rsplit('/').next().unwrap_or(path), 60);
        Frame { place: last_part(place), function: last_part(function), is_standard }
    }

    /// From `main.(*Store).put(0xc000)` and `\t/src/main.go:12 +0x1d`. `root` is as in [`go_root`].
    pub(super) fn from_go(call: &str, place: &str, root: &str) -> Option<Frame> {
        let place = place.strip_prefix('\t')?.split(" +0x").next()?.split(" fp=").next()?;
        let (function, _) = call.strip_suffix(')')?.rsplit_once('(')?;
        let is_standard = if root.is_empty() {
            // Paths are trimmed. Those of other modules begin with the name of a host.
            let has_host = function.split_once('/').is_some_and(|(host, _)| host.contains('.'));
            !has_host && !function.starts_with("main.")
        } else {
            place.starts_with(root)
        };
        // The file says more than the package and the receiver.
        let name = function.rsplit('/').next()?.split_once('.')?.1.rsplit(").").next()?;
        Some(Frame::new(place, name, is_standard || place.starts_with('<')))
    }

    /// From `\tat com.example.Store.put(Store.java:12)`.
    pub(super) fn from_jvm(line: &str) -> Option<Frame> {
        let (method, rest) = line.strip_prefix("\tat ")?.split_once('(')?;
        let (place, _) = rest.split_once(')')?;
        // A trace of an exception has the module before the class, and a lambda has a slash in its name.
        let is_standard = JAVA_PACKAGES.iter().any(|package| method.starts_with(package))
            || method.contains("$$Lambda");
        Some(Frame::new(place, method.rsplit('.').next()?, is_standard))
    }

    /// From `    at put (/src/store.js:12:5)` or `    at /src/store.js:12:5`.
    pub(super) fn from_node(line: &str) -> Option<Frame> {
        let call = line.strip_prefix("    at ")?.trim_end_matches(" {");
        let (function, place) = call.split_once(" (").unwrap_or(("", call));
        let (place, _column) = place.rsplit_once(':')?;
        Some(Frame::new(place, function, place.starts_with("node:")))
    }

    /// From `  File "/src/store.py", line 12 in put`. A traceback has a further comma.
    pub(super) fn from_python(line: &str) -> Option<Frame> {
        let (path, rest) = line.strip_prefix("  File \"")?.split_once("\", line ")?;
        let (number, function) = rest.split_once(" in ")?;
        let is_standard =
            path.starts_with('<') || path.contains("/python3") && !path.contains("-packages/");
        Some(Frame::new(&format!("{path}:{}", number.trim_end_matches(',')), function, is_standard))
    }
}

impl fmt::Display for Frame {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.function.is_empty() {
            write!(f, "{}", self.place)
        } else {
            write!(f, "{} in {}", self.place, self.function)
        }
    }
}

/// The folder of Go's standard library in a dump; empty if paths are trimmed.
pub(super) fn go_root(dump: &str) -> &str {
    let places = dump.lines().filter_map(|line| line.strip_prefix('\t'));
    let mut roots = places.filter_map(|place| {
        let files =
            ["runtime/proc.go:", "runtime/panic.go:", "runtime/asm_", "net/http/server.go:"];
        files.iter().find_map(|file| Some(place.split_once(file)?.0))
    });
    roots.next().unwrap_or_default()
}

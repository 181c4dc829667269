//! Comment lines, which people and scripts put before their events.

/// Whether a line begins with `//` or `#`. In EDN, `#` also begins a tagged or discarded operation.
pub(super) fn is_comment(line: &[u8]) -> bool {
    match line.trim_ascii_start() {
        [b'/', b'/', ..] => true,
        [b'#', b'_', ..] => false,
        [b'#', rest @ ..] => {
            let tag = rest.iter().take_while(|b| !b.is_ascii_whitespace() && **b != b'{').count();
            tag == 0 || !rest[tag..].trim_ascii_start().starts_with(b"{")
        }
        _ => false,
    }
}

/// The offsets of the comment lines that bytes begin with, and the offset of what follows them.
pub(super) fn leading(bytes: &[u8]) -> (Vec<usize>, usize) {
    let (mut comments, mut at) = (Vec::new(), 0);
    for line in bytes.split_inclusive(|b| *b == b'\n').take_while(|line| line.ends_with(b"\n")) {
        if is_comment(line) {
            comments.push(at);
        } else if !line.trim_ascii().is_empty() {
            break;
        }
        at += line.len();
    }
    (comments, at)
}

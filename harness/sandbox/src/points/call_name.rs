//! [`CallName`]: decides whether a call counts for the point of a fault.

use danso_vocab::point::Point;

/// The point of one call, even if the table has no room for its name.
pub(super) struct CallName {
    pub(super) point: Point,
    /// Whether it is a handshake or a pushed message.
    pub(super) is_incidental: bool,
}

impl CallName {
    /// An incidental call counts only if `armed` has its whole first word, so that `app -> db *`
    /// stands for the work of the application.
    pub(super) fn counts_for(&self, armed: &Point) -> bool {
        armed.matches(&self.point)
            && (!self.is_incidental || first_word(armed) == first_word(&self.point))
    }
}

fn first_word(point: &Point) -> Option<&str> {
    point.as_request()?.2.split([' ', '*', ';']).next()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_point_needs_the_first_word_of_an_incidental_call() {
        let point = |name: &str| Point::request("app", "db", name);
        for (name, is_incidental, counting, others) in [
            ("GET a", false, "GET a|G*|*", "GET"),
            ("CLIENT SETINFO", true, "CLIENT SETINFO|CLIENT*", "*|C*"),
        ] {
            let call = CallName { point: point(name), is_incidental };
            let counts = |armed: &str| call.counts_for(&point(armed));
            assert!(counting.split('|').all(counts) && !others.split('|').any(counts), "{name}");
        }
    }
}

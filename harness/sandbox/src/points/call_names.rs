//! [`CallNames`]: decides whether a call counts for the point of a fault.

use danso_protocols::FormerName;
use danso_vocab::point::Point;

/// The points of one call, even if the table has no room for its name.
pub(super) struct CallNames {
    pub(super) current: Point,
    /// Its point in earlier versions, if it was a call. It must not be stored or shown.
    former: Option<Point>,
    /// Whether the burst that was its reply in earlier versions has been counted.
    pub(super) has_former_reply: bool,
}

impl CallNames {
    pub(super) fn new(name: String, former: FormerName, point: impl Fn(String) -> Point) -> Self {
        let current = point(name);
        let former = match former {
            FormerName::Same => Some(current.clone()),
            FormerName::Other(name) | FormerName::Burst(Some(name)) => Some(point(name)),
            FormerName::NoCall | FormerName::Burst(None) => None,
        };
        CallNames { current, former, has_former_reply: false }
    }

    /// A new name counts only if `armed` has its whole first word, so that `app -> db *` in an
    /// existing test counts the same calls as before.
    pub(super) fn count_for(&self, armed: &Point) -> bool {
        if self.formerly_count_for(armed) {
            return !self.has_former_reply;
        }
        armed.matches(&self.current) && first_word(armed) == first_word(&self.current)
    }

    pub(super) fn formerly_count_for(&self, armed: &Point) -> bool {
        self.former.as_ref().is_some_and(|former| armed.matches(former))
    }
}

fn first_word(point: &Point) -> Option<&str> {
    point.as_request()?.2.split([' ', '*', ';']).next()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn points_match_former_names_and_name_new_calls_explicitly() {
        let point = |name: String| Point::request("app", "db", &name);
        let ddl = FormerName::Other("CREATE TABLE t".to_owned());
        let burst = FormerName::Burst(Some("put job".to_owned()));
        for (name, former, counting, others) in [
            ("GET a", FormerName::Same, "GET a|G*|*", "GET"),
            ("DDL", ddl, "DDL|CREATE TABLE t|CREATE*|*", "CREATE TABLE u|D*"),
            ("up to 8 bytes", burst, "up to 8 bytes|up to*|put job|pu*|*", "8 bytes|u*"),
            ("CLIENT SETINFO", FormerName::NoCall, "CLIENT SETINFO|CLIENT*", "*|C*"),
        ] {
            let names = CallNames::new(name.to_owned(), former, point);
            let counts = |armed: &str| names.count_for(&point(armed.to_owned()));
            assert!(counting.split('|').all(counts) && !others.split('|').any(counts), "{name}");
        }
    }
}

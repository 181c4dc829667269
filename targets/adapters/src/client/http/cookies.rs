//! [`Jar`]: the cookies of one worker.
//!
//! All nodes count as one site behind a load balancer that terminates TLS, so `Domain` and `Secure`
//! do not restrict a cookie. Paths and expiry follow RFC 6265.
//!
//! While the cookie of a `{cookie:NAME}` is missing, a header of `[client]` with it is left out,
//! and any other use makes the operation `fail`.

mod date;

use std::collections::BTreeSet;

use cookie_store::{CookieStore, RawCookie};
use percent_encoding::percent_decode_str;
use reqwest::Url;
use reqwest::header::{HeaderMap, SET_COOKIE};

/// The prefix of the placeholder of a cookie. Among the names that steps may use, it stands for all
/// cookies.
pub(super) const COOKIE: &str = "cookie:";

/// The domain under which cookies are stored. It is never contacted.
const SITE: &str = "cluster.invalid";

/// See the [module](self).
#[derive(Default)]
pub(super) struct Jar {
    store: CookieStore,
    /// The paths and names of the cookies that the login has set, and the server has not deleted.
    of_login: BTreeSet<(String, String)>,
}

fn url(path: &str) -> Url {
    let mut url = Url::parse(&format!("https://{SITE}")).expect("the URL is valid");
    url.set_path(path);
    url
}

/// The cookies that a response sets. Malformed ones are ignored, as in a browser.
pub(super) fn set_by(headers: &HeaderMap) -> impl Iterator<Item = RawCookie<'static>> {
    let lines = headers.get_all(SET_COOKIE).iter();
    lines.filter_map(|it| {
        RawCookie::parse(date::normalize(&String::from_utf8_lossy(it.as_bytes()))).ok()
    })
}

impl Jar {
    /// Stores the cookies of the response to a request for `path`.
    pub(super) fn store(&mut self, path: &str, headers: &HeaderMap, is_login: bool) {
        for mut cookie in set_by(headers) {
            cookie.unset_domain();
            let name = cookie.name().to_owned();
            self.store.store_response_cookies(std::iter::once(cookie), &url(path));
            self.of_login.retain(|(path, it)| *it != name || self.store.contains(SITE, path, it));
            if is_login {
                let stored = self.store.iter_unexpired().filter(|it| it.name() == name);
                self.of_login.extend(stored.map(|it| (String::from(&it.path), name.clone())));
            }
        }
    }

    /// `name=value` of each cookie for `path`, those with longer paths first.
    pub(super) fn pairs(&self, path: &str) -> Vec<String> {
        let mut cookies = self.store.matches(&url(path));
        cookies.sort_by(|a, b| (b.path.len(), a.name()).cmp(&(a.path.len(), b.name())));
        cookies.iter().map(|it| format!("{}={}", it.name(), it.value())).collect()
    }

    /// The value of a cookie, decoded as scripts do before they copy it into a header. Of several
    /// with this name, it is the one with the shortest path.
    pub(super) fn value(&self, name: &str) -> Option<String> {
        let named = self.store.iter_unexpired().filter(|it| it.name() == name);
        let cookie = named.min_by_key(|it| (it.path.len(), String::from(&it.path)))?;
        Some(percent_decode_str(cookie.value_trimmed()).decode_utf8_lossy().into_owned())
    }

    /// The values of all cookies, also of expired ones.
    pub(super) fn values(&self) -> Vec<String> {
        self.store.iter_any().map(|it| it.value_trimmed().to_owned()).collect()
    }

    /// Whether the login has set cookies, and all have reached the end of their lifetimes.
    pub(super) fn has_login_expired(&self) -> bool {
        !self.of_login.is_empty()
            && self.of_login.iter().all(|(path, name)| !self.store.contains(SITE, path, name))
    }

    /// Removes the cookies of the login.
    pub(super) fn log_out(&mut self) {
        for (path, name) in std::mem::take(&mut self.of_login) {
            self.store.remove(SITE, &path, &name);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cookie_expires_alone() {
        let mut jar = Jar::default();
        let lines = ["sid=1", "notice=2; Max-Age=1", "old=3", "old=; Expires=1 Jan 1970 0:0:0 UTC"];
        jar.store("/", &lines.iter().map(|it| (SET_COOKIE, it.parse().unwrap())).collect(), true);
        danso_testing::wait::until("the notice expires", || jar.pairs("/") == ["sid=1"]);
        assert!(!jar.has_login_expired());
    }
}

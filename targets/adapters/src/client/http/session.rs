//! [`Session`]: the cookies and the login of one worker, for all its nodes and processes.

use std::sync::{Mutex, MutexGuard, PoisonError};

use tokio::sync::watch;

use super::cookies::Jar;
use super::credentials::Credentials;
use crate::client::steps::Saved;
use crate::template::plain;

/// The state of the login.
#[derive(Clone, Default, PartialEq, Eq)]
pub(super) enum LoginState {
    #[default]
    Needed,
    Running,
    Done,
    /// The next operation fails for this reason; the one after it logs in again.
    Failed(String),
}

/// See the [module](self).
#[derive(Default)]
pub(super) struct Session {
    jar: Mutex<Jar>,
    /// The secrets that the login has sent.
    sent: Mutex<Credentials>,
    /// The values that the login has saved.
    pub(super) saved: Saved,
    pub(super) login: watch::Sender<LoginState>,
}

impl Session {
    pub(super) fn jar(&self) -> MutexGuard<'_, Jar> {
        self.jar.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn sent(&self) -> MutexGuard<'_, Credentials> {
        self.sent.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The values of its cookies, and those that the login has saved.
    pub(super) fn secrets(&self) -> Vec<String> {
        let mut secrets = self.jar().values();
        secrets.extend(self.saved.values().values().map(plain));
        secrets
    }

    /// Returns whether the caller must log in, and if so discards the previous login.
    pub(super) fn begin_login(&self) -> bool {
        let is_needed = match *self.login.borrow() {
            LoginState::Needed => true,
            LoginState::Done => self.jar().has_login_expired() && self.saved.values().is_empty(),
            LoginState::Running | LoginState::Failed(_) => false,
        };
        if is_needed {
            self.jar().log_out();
            *self.sent() = Credentials::default();
            self.saved.values().clear();
            self.login.send_replace(LoginState::Running);
        }
        is_needed
    }

    /// Requires a login before the next operation.
    pub(super) fn end(&self) {
        self.login.send_replace(LoginState::Needed);
    }

    pub(super) fn is_logging_in(&self) -> bool {
        *self.login.borrow() == LoginState::Running
    }

    /// Completes when no login is running.
    pub(super) async fn settled(&self) {
        let mut state = self.login.subscribe();
        state.wait_for(|it| *it != LoginState::Running).await.expect("the session has the sender");
    }
}

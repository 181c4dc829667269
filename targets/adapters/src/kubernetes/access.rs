//! [`Kubectl`]: requests to the API server, made by `kubectl`. It knows the cluster and the user's
//! credentials, which it reads again for every request.

use std::fmt;
use std::process::Stdio;
use std::time::Duration;

use danso_sandbox::Unavailable;
use danso_sandbox::shell::ends_with_thread;
use serde_json::{Value as Json, json};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::process::{Child, ChildStdout, Command};
use tokio::sync::OnceCell;
use tokio::task::JoinHandle;

/// How long `kubectl` may take. With `--request-timeout` it would ignore a pod's service account.
const KUBECTL_TIMEOUT: Duration = Duration::from_secs(40);
/// How many times a request is sent, if its failure is transient.
const MAX_ATTEMPTS: u32 = 5;
/// The first pause between two tries; each is twice as long as the one before.
const INITIAL_BACKOFF: Duration = Duration::from_millis(200);
/// Reasons for which a server refuses a request that it may accept soon. A credential plugin
/// replaces an expired token.
const TRANSIENT_REASONS: [&str; 5] =
    ["TooManyRequests", "ServerTimeout", "Timeout", "ServiceUnavailable", "Unauthorized"];
/// Parts of `kubectl`'s messages about connections that may work soon.
const TRANSIENT_MESSAGES: [&str; 6] =
    ["was refused", "connection reset", "EOF", "i/o timeout", "TLS handshake timeout", "http2:"];

/// How to reach a cluster.
#[derive(Debug)]
pub(super) struct Kubectl {
    /// Options of every `kubectl` command.
    pub(super) options: Vec<String>,
    namespace: OnceCell<String>,
}

/// What to do with a resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verb {
    /// Read it.
    Get,
    /// Create it.
    Create,
    /// Delete it.
    Delete,
}

/// Why a request failed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct ApiError {
    /// The API's word for it, as in `NotFound`; empty if the server did not answer.
    pub(super) reason: String,
    /// The explanation.
    pub(super) message: String,
}

impl fmt::Display for ApiError {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.message)
    }
}

impl From<ApiError> for String {
    fn from(refusal: ApiError) -> String {
        refusal.message
    }
}

impl ApiError {
    /// Reads the error output of `kubectl`.
    pub(super) fn new(text: &str) -> ApiError {
        let lines = || text.lines().map(str::trim).filter(|line| !line.is_empty());
        // Others are warnings about what `kubectl` tried before.
        let output = |line: &&str| ["Error", "error", "The "].iter().any(|w| line.starts_with(w));
        let line = lines().rfind(output).or_else(|| lines().next_back()).unwrap_or("no answer");
        let (mut reason, mut message) = ("", line.trim_start_matches("error: "));
        if let Some(rest) = line.strip_prefix("Error from server")
            && let Some((head, tail)) = rest.split_once(": ")
        {
            reason = head.trim().trim_start_matches('(').trim_end_matches(')');
            message = tail;
        } else if line.contains("(Unauthorized)") {
            reason = "Unauthorized";
        }
        ApiError { reason: reason.to_owned(), message: message.to_owned() }
    }

    /// Whether the resource, or the kind of resource, does not exist.
    pub(super) fn is_missing(&self) -> bool {
        self.reason == "NotFound"
    }

    /// Whether the same request may succeed soon.
    fn is_transient(&self) -> bool {
        let broken =
            self.reason.is_empty() && TRANSIENT_MESSAGES.iter().any(|w| self.message.contains(w));
        broken || self.is_transient_without_effect()
    }

    /// Whether the request certainly had no effect, and may succeed soon.
    fn is_transient_without_effect(&self) -> bool {
        TRANSIENT_REASONS.contains(&self.reason.as_str())
    }
}

impl Kubectl {
    /// Access with these options, to this namespace or the one of the kubeconfig's context.
    pub(super) fn new(options: Vec<String>, namespace: Option<String>) -> Kubectl {
        Kubectl { options, namespace: OnceCell::new_with(namespace) }
    }

    /// The namespace of the pods.
    pub(super) async fn namespace(&self) -> &str {
        let find = || async {
            let mut kubectl = self.command();
            kubectl.args(["config", "view", "--minify", "--output=jsonpath={..namespace}"]);
            // Inside a cluster there is no kubeconfig.
            let text = finish(kubectl, None).await.unwrap_or_default();
            if text.trim().is_empty() { "default".to_owned() } else { text.trim().to_owned() }
        };
        self.namespace.get_or_init(find).await
    }

    /// `kubectl` with the options, without input and output. It ends with danso.
    pub(super) fn command(&self) -> Command {
        let mut kubectl = Command::new("kubectl");
        kubectl.args(&self.options);
        kubectl.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        // A terminal's Ctrl-C must reach only danso, which cleans up with `kubectl`.
        kubectl.process_group(0).kill_on_drop(true);
        ends_with_thread(&mut kubectl);
        kubectl
    }

    /// Sends a request and returns the response.
    pub(super) async fn request(
        &self,
        verb: Verb,
        path: &str,
        body: Option<&Json>,
    ) -> Result<Json, ApiError> {
        for attempt in 1.. {
            let refusal = match self.once(verb, path, body).await {
                Ok(text) => return Ok(serde_json::from_str(&text).unwrap_or(Json::Null)),
                Err(refusal) => refusal,
            };
            // The first try may have succeeded without a response.
            if attempt > 1 && verb == Verb::Create && refusal.reason == "AlreadyExists" {
                return Ok(Json::Null);
            }
            if attempt == MAX_ATTEMPTS || !refusal.is_transient() {
                return Err(refusal);
            }
            tracing::debug!(path, %refusal, "request repeated");
            pause(attempt).await;
        }
        Err(ApiError::default())
    }

    /// Runs a command in a container and returns its output.
    pub(super) async fn execute(
        &self,
        pod: &str,
        container: &str,
        command: &[&str],
    ) -> Result<String, ApiError> {
        let namespace = self.namespace().await;
        for attempt in 1.. {
            let mut kubectl = self.command();
            kubectl.args(["exec", pod, "-c", container, "-n", namespace, "--"]).args(command);
            match finish(kubectl, None).await {
                Err(refusal) if attempt < MAX_ATTEMPTS && refusal.is_transient_without_effect() => {
                    pause(attempt).await;
                }
                done => return done,
            }
        }
        Err(ApiError::default())
    }

    /// Checks that the user has the right to do this with pods.
    pub(super) async fn may(&self, verb: &str) -> Result<(), Unavailable> {
        let namespace = self.namespace().await;
        let asked = json!({"namespace": namespace, "verb": verb, "resource": "pods"});
        let review = json!({
            "apiVersion": "authorization.k8s.io/v1",
            "kind": "SelfSubjectAccessReview",
            "spec": {"resourceAttributes": asked},
        });
        let path = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews";
        let fix = "ask for the rights that `danso help kubernetes` lists";
        let answer = self.request(Verb::Create, path, Some(&review)).await;
        let answer = answer.map_err(|refusal| Unavailable::new(refusal.to_string(), fix))?;
        match answer.pointer("/status/allowed").and_then(Json::as_bool) {
            Some(true) => Ok(()),
            _ => Err(Unavailable::new(format!("you may not {verb} pods in {namespace}"), fix)),
        }
    }

    /// Checks once whether the server answers. A refusal is an answer.
    pub(super) async fn ping(&self) -> Result<(), ApiError> {
        match self.once(Verb::Get, "/version", None).await {
            Err(error) if ["", "ServiceUnavailable"].contains(&&*error.reason) => Err(error),
            _ => Ok(()),
        }
    }

    /// Sets an annotation, given as `KEY=VALUE`.
    pub(super) async fn annotate(
        &self,
        kind: &str,
        name: &str,
        pair: &str,
    ) -> Result<(), ApiError> {
        let mut kubectl = self.command();
        kubectl.args(["annotate", "--overwrite", "-n", self.namespace().await, kind, name, pair]);
        finish(kubectl, None).await.map(drop)
    }

    async fn once(&self, verb: Verb, path: &str, body: Option<&Json>) -> Result<String, ApiError> {
        let mut kubectl = self.command();
        let word = match verb {
            Verb::Get => "get",
            Verb::Create => "create",
            Verb::Delete => "delete",
        };
        kubectl.args([word, "--raw", path]);
        if body.is_some() {
            kubectl.args(["-f", "-"]);
        }
        finish(kubectl, body.map(Json::to_string)).await
    }
}

/// A response that arrives line by line: a watch, or the output of a container.
pub(super) struct Stream {
    child: Child,
    lines: BufReader<ChildStdout>,
    errors: JoinHandle<std::io::Result<Vec<u8>>>,
}

impl Stream {
    /// Sends the request.
    pub(super) fn open(access: &Kubectl, path: &str) -> Result<Stream, String> {
        let mut kubectl = access.command();
        kubectl.args(["get", "--raw", path]).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = kubectl.spawn().map_err(|e| format!("kubectl: {e}"))?;
        let (out, mut err) = child.stdout.take().zip(child.stderr.take()).ok_or("no pipes")?;
        let errors = danso_sandbox::task::spawn(async move {
            let mut errors = Vec::new();
            err.read_to_end(&mut errors).await.map(|_| errors)
        });
        Ok(Stream { child, lines: BufReader::new(out), errors })
    }

    /// The next line, with replacements for bytes that are not UTF-8. `None` or an error is the last
    /// result.
    pub(super) async fn line(&mut self) -> Result<Option<String>, String> {
        let failed = |error: std::io::Error| format!("kubectl: {error}");
        let mut line = Vec::new();
        if self.lines.read_until(b'\n', &mut line).await.map_err(failed)? > 0 {
            let line = String::from_utf8_lossy(&line);
            return Ok(Some(line.trim_end_matches(['\n', '\r']).to_owned()));
        }
        if self.child.wait().await.map_err(failed)?.success() {
            return Ok(None);
        }
        let errors = (&mut self.errors).await.map_err(|e| e.to_string())?.map_err(failed)?;
        Err(ApiError::new(&String::from_utf8_lossy(&errors)).message)
    }
}

/// Waits before a request is repeated for this time.
async fn pause(attempt: u32) {
    tokio::time::sleep(INITIAL_BACKOFF * (1 << attempt.min(MAX_ATTEMPTS)) / 2).await;
}

/// Runs a command with this input and returns its output.
async fn finish(mut command: Command, input: Option<String>) -> Result<String, ApiError> {
    let failed = |message: String| ApiError { reason: String::new(), message };
    command.stdin(if input.is_some() { Stdio::piped() } else { Stdio::null() });
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    let missing = "install it (Debian: kubernetes-client)";
    let child = command.spawn();
    let mut child = child.map_err(|e| failed(format!("kubectl: {e}; {missing}")))?;
    let stdin = child.stdin.take();
    let work = async {
        if let (Some(mut stdin), Some(input)) = (stdin, input) {
            // If it has ended already, its error output explains why.
            let _ = stdin.write_all(input.as_bytes()).await;
        }
        child.wait_with_output().await
    };
    let done = tokio::time::timeout(KUBECTL_TIMEOUT, work).await;
    let done =
        done.map_err(|_| failed(format!("kubectl: no answer within {KUBECTL_TIMEOUT:?}")))?;
    let output = done.map_err(|e| failed(format!("kubectl: {e}")))?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    let (out, err) = (output.stdout, output.stderr);
    Err(ApiError::new(&String::from_utf8_lossy(if err.is_empty() { &out } else { &err })))
}

/// Checks that `kubectl` exists.
pub(super) fn installed() -> Result<(), String> {
    let paths = std::env::var_os("PATH").unwrap_or_default();
    match std::env::split_paths(&paths).any(|folder| folder.join("kubectl").is_file()) {
        true => Ok(()),
        false => Err("there is no `kubectl`: install it (Debian: kubernetes-client)".to_owned()),
    }
}

/// Waits for requests from a thread without a runtime, or with one that must not be blocked.
pub(super) fn wait<T: Send>(
    work: impl Future<Output = Result<T, String>> + Send,
) -> Result<T, String> {
    let run = || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        runtime.map_err(|e| format!("no runtime: {e}"))?.block_on(work)
    };
    let done = std::thread::scope(|scope| scope.spawn(run).join());
    // A thread that panics has printed the reason.
    done.unwrap_or_else(|_| Err("its thread panicked".to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_have_a_reason_and_one_line() {
        let refusal = ApiError::new(
            "E1223 23:23:42 memcache.go:265] couldn't get current server API group list\n\
             Error from server (NotFound): pods \"db-0\" not found\n",
        );
        assert_eq!((&*refusal.reason, &*refusal.message), ("NotFound", "pods \"db-0\" not found"));
        assert!(refusal.is_missing() && !refusal.is_transient());
        let expired = "error: You must be logged in to the server (Unauthorized)";
        assert!(ApiError::new(expired).is_transient());
        let busy = "Error from server (TooManyRequests): Too many requests";
        assert!(ApiError::new(busy).is_transient());
        let down = ApiError::new(
            "The connection to the server 127.0.0.1:1 was refused - did you specify the right host?",
        );
        assert!(down.is_transient() && down.reason.is_empty(), "{down:?}");
        assert_eq!(ApiError::new("").message, "no answer");
    }
}

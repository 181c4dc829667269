//! The routes and their pages.

use std::path::Path as FilePath;
use std::sync::Arc;

use danso_record::Judgement;
use danso_reports::browse::{
    self, Choice, Comparison, File, Folder, List, Measured, Overview, Run, Side, State as RunState,
    Tail,
};
use danso_runner::check::{load, record};
use danso_sandbox::task;
use hyper::header::{self, HeaderMap, HeaderValue};
use hyper::http::request::Parts;
use hyper::{Response, StatusCode};
use percent_encoding::percent_decode_str;
use tokio::sync::Semaphore;

use super::files::{self, Body};
use super::live::Followers;
use super::root::{Found, RelativePath, Root, entries};
use super::runs::{self, Runs};

/// The number of runs on a page.
const RUNS_PER_PAGE: usize = 100;
/// The maximum number of entries of a folder that are listed.
const MAX_ENTRIES: usize = 2_000;
/// The number of bytes of a log that are shown.
const TAIL_BYTES: u64 = 64 << 10;
/// The maximum size of a history that is read as a whole, for latencies or a report.
const MAX_HISTORY_BYTES: u64 = 1 << 30;
/// The number of other runs of the same name that are offered for comparison.
const MAX_OTHER_RUNS: usize = 8;

/// Everything that the pages are made from.
pub(super) struct App {
    root: Arc<Root>,
    runs: Runs,
    followers: Followers,
    /// Limits the reading of whole histories to one at a time.
    heavy: Semaphore,
}

impl App {
    pub(super) fn open(folder: &FilePath) -> std::io::Result<App> {
        let root = Arc::new(Root::open(folder)?);
        let runs = Runs::new(root.clone());
        Ok(App { root, runs, followers: Followers::default(), heavy: Semaphore::new(1) })
    }
}

type PageResult = Result<Response<Body>, HttpError>;

/// Why there is no page.
struct HttpError(StatusCode, String);

/// The page with this error.
pub(super) fn refusal(status: StatusCode, words: &str) -> Response<Body> {
    let mut response = html(browse::refusal(status.as_u16(), words));
    *response.status_mut() = status;
    response
}

fn missing() -> HttpError {
    HttpError(StatusCode::NOT_FOUND, "There is nothing at this address.".to_owned())
}

fn unreadable(error: &dyn std::fmt::Display) -> HttpError {
    HttpError(StatusCode::INTERNAL_SERVER_ERROR, format!("It cannot be read: {error}"))
}

/// The response to a `GET` or `HEAD` request.
pub(super) async fn answer(app: Arc<App>, request: Parts) -> Response<Body> {
    route(app, request).await.unwrap_or_else(|HttpError(status, words)| refusal(status, &words))
}

/// All addresses.
async fn route(app: Arc<App>, Parts { uri, headers, .. }: Parts) -> PageResult {
    match uri.path() {
        "/" => list(app, uri.query()).await,
        "/latest" => latest(app).await,
        "/compare" => compare(app, uri.query()).await,
        "/files" | "/files/" => top(app).await,
        "/-/style.css" => Ok(typed("text/css; charset=utf-8", files::text(browse::STYLE))),
        "/-/browse.js" => Ok(typed("text/javascript; charset=utf-8", files::text(browse::SCRIPT))),
        other => match other.strip_prefix('/').and_then(|rest| rest.split_once('/')) {
            Some(("run", path)) if !path.is_empty() => run(app, decoded(path)?).await,
            Some(("files", path)) => file(app, decoded(path)?, headers).await,
            Some(("log", path)) => log(app, decoded(path)?).await,
            _ => Err(missing()),
        },
    }
}

fn decoded(path: &str) -> Result<String, HttpError> {
    let wrong = |_| HttpError(StatusCode::BAD_REQUEST, "The address is not UTF-8.".to_owned());
    percent_decode_str(path).decode_utf8().map(String::from).map_err(wrong)
}

fn html(page: String) -> Response<Body> {
    typed("text/html; charset=utf-8", files::text(page))
}

fn typed(kind: &'static str, body: Body) -> Response<Body> {
    let mut response = Response::new(body);
    response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static(kind));
    response
}

/// Reads the disk on a thread that does not block other requests.
async fn on_disk(
    app: Arc<App>,
    work: impl FnOnce(&App) -> PageResult + Send + 'static,
) -> PageResult {
    let done = task::spawn_blocking(move || work(&app)).await;
    done.unwrap_or_else(|error| Err(unreadable(&error)))
}

/// As [`on_disk`], one at a time.
async fn slowly(
    app: Arc<App>,
    work: impl FnOnce(&App) -> PageResult + Send + 'static,
) -> PageResult {
    let shared = app.clone();
    let _turn = shared.heavy.acquire().await.map_err(|e| unreadable(&e))?;
    on_disk(app, work).await
}

fn fields(query: Option<&str>) -> Vec<(String, String)> {
    form_urlencoded::parse(query.unwrap_or_default().as_bytes()).into_owned().collect()
}

async fn list(app: Arc<App>, query: Option<&str>) -> PageResult {
    let mut choice = Choice { page: 1, ..Choice::default() };
    for (name, value) in fields(query) {
        match name.as_str() {
            "q" => choice.text = value.trim().to_owned(),
            "verdict" => choice.verdict = value,
            "target" => choice.target = value,
            "workload" => choice.workload = value,
            "page" => choice.page = value.parse().unwrap_or(1),
            _ => {}
        }
    }
    on_disk(app, move |app| {
        let all = app.runs.all().map_err(|e| unreadable(&e))?;
        let found: Vec<&Run> =
            all.runs.iter().map(|run| &**run).filter(|run| choice.takes(run)).collect();
        let pages = found.len().div_ceil(RUNS_PER_PAGE).max(1);
        choice.page = choice.page.clamp(1, pages);
        let names = |of: fn(&Run) -> &str| -> Vec<&str> {
            let names: std::collections::BTreeSet<&str> =
                all.runs.iter().map(|run| of(run)).collect();
            names.into_iter().filter(|name| !name.is_empty()).collect()
        };
        let shown = found.chunks(RUNS_PER_PAGE).nth(choice.page - 1).unwrap_or_default();
        let note = "There are more folders than are looked into: serve one further down.";
        Ok(html(browse::list(&List {
            folder: &app.root.path().display().to_string(),
            choice: &choice,
            runs: shown,
            found: found.len(),
            all: all.runs.len(),
            pages,
            targets: names(|run| &run.target),
            workloads: names(|run| &run.workload),
            suites: &all.suites,
            hunts: &all.hunts,
            note: all.cut.then(|| note.to_owned()),
        })))
    })
    .await
}

async fn latest(app: Arc<App>) -> PageResult {
    on_disk(app, |app| {
        let all = app.runs.all().map_err(|e| unreadable(&e))?;
        let newest = all.runs.first().ok_or_else(missing)?;
        let mut response = Response::new(Body::default());
        *response.status_mut() = StatusCode::SEE_OTHER;
        let address = HeaderValue::from_str(&browse::address("/run/", &newest.path));
        response.headers_mut().insert(header::LOCATION, address.map_err(|e| unreadable(&e))?);
        Ok(response)
    })
    .await
}

/// The run that an address refers to.
fn named(app: &App, path: &str) -> Result<(RelativePath, Arc<Run>), HttpError> {
    let place =
        RelativePath::parse(path).filter(|place| app.runs.is_run(place)).ok_or_else(missing)?;
    let run = app.runs.read(&place).map_err(|e| unreadable(&e))?;
    Ok((place, run))
}

async fn run(app: Arc<App>, path: String) -> PageResult {
    on_disk(app, move |app| {
        let (place, run) = named(app, &path)?;
        if run.state == RunState::Running {
            return live(app, &place, &run);
        }
        app.followers.forget(&place);
        overview(app, &place, &run)
    })
    .await
}

fn live(app: &App, place: &RelativePath, run: &Run) -> PageResult {
    let plan = app.runs.plan(place).map_err(|why| unreadable(&why))?;
    let follower = app.followers.get(place);
    let mut follower = follower.lock().unwrap_or_else(std::sync::PoisonError::into_inner);
    let mut len = 0;
    // The history does not exist before the cluster has started.
    if let Ok((history, about)) = app.root.file(&place.join("history.jsonl")) {
        len = about.len();
        follower.read(history).map_err(|e| unreadable(&e))?;
    }
    Ok(html(follower.page(run, &plan, len)))
}

fn overview(app: &App, place: &RelativePath, run: &Run) -> PageResult {
    let judgement = app.runs.judgement(place).ok();
    let files = listed(app, place)?;
    let all = app.runs.all().map_err(|e| unreadable(&e))?;
    let others = all.runs.iter().filter(|other| other.name == run.name && other.path != run.path);
    let has = |name: &str| runs::exists(&app.root, &place.join(name));
    Ok(html(browse::run(&Overview {
        run,
        anomalies: judgement.as_ref().map(explanations).unwrap_or_default(),
        reproduce: judgement.as_ref().map_or("", |judgement| &judgement.reproduce),
        files: &files,
        logs: &logs(app, place),
        others: others.take(MAX_OTHER_RUNS).map(|run| &**run).collect(),
        has_report: has("report.html") || judgement.is_some() && has("history.jsonl"),
    })))
}

fn explanations(judgement: &Judgement) -> Vec<(String, String)> {
    let anomalies = judgement.anomalies();
    anomalies.map(|anomaly| (anomaly.name.to_string(), anomaly.because.clone())).collect()
}

/// The files in a folder.
fn listed(app: &App, place: &RelativePath) -> Result<Vec<File>, HttpError> {
    let folder = app.root.folder(place).map_err(|_| missing())?;
    let entries = entries(&folder).map_err(|e| unreadable(&e))?;
    let file =
        |e: super::root::Entry| File { name: e.name, bytes: (!e.is_folder).then_some(e.bytes) };
    Ok(entries.into_iter().map(file).collect())
}

/// The output of a run's nodes, and danso's own log.
fn logs(app: &App, place: &RelativePath) -> Vec<File> {
    let mut logs = Vec::new();
    let mut add = |name: String| {
        if let Ok((_, about)) = app.root.file(&place.join(&name))
            && about.len() > 0
        {
            logs.push(File { name, bytes: Some(about.len()) });
        }
    };
    add("danso.log".to_owned());
    let nodes = app.root.folder(&place.join("nodes")).and_then(|folder| entries(&folder));
    // A run that never started its nodes has none.
    for node in nodes.unwrap_or_default().into_iter().filter(|e| e.is_folder) {
        for stream in ["stderr", "stdout"] {
            add(format!("nodes/{}/{stream}.log", node.name));
        }
    }
    logs
}

async fn compare(app: Arc<App>, query: Option<&str>) -> PageResult {
    let runs: Vec<String> =
        fields(query).into_iter().filter(|(name, _)| name == "run").map(|(_, path)| path).collect();
    let Ok([one, other]) = <[String; 2]>::try_from(runs) else {
        let words = "Two runs can be compared: tick two in the list.".to_owned();
        return Err(HttpError(StatusCode::BAD_REQUEST, words));
    };
    slowly(app, move |app| {
        let (one, other) = (named(app, &one)?, named(app, &other)?);
        Ok(html(Comparison { sides: [side(app, &one), side(app, &other)] }.page()))
    })
    .await
}

fn side<'a>(app: &App, (place, run): &'a (RelativePath, Arc<Run>)) -> Side<'a> {
    let judgement = app.runs.judgement(place).unwrap_or_default();
    let loaded = whole(app, place);
    let measured = loaded.map(|run| Measured::new(&record::record(&run, &judgement)));
    Side::new(run, app.runs.plan(place), judgement, measured)
}

/// A run with its history.
fn whole(app: &App, place: &RelativePath) -> Result<load::Loaded, String> {
    // Only files that are reached without a link and are not too large.
    for name in ["plan.json", "history.jsonl"] {
        let (_, about) = app.root.file(&place.join(name)).map_err(|e| format!("{name}: {e}"))?;
        if about.len() > MAX_HISTORY_BYTES {
            return Err(format!("{name} is too large to be read here"));
        }
    }
    // A node may have replaced its folder by a link, and its log goes into a report.
    let run = app.root.path().join(place.to_string());
    let nodes = std::fs::read_dir(run.join("nodes")).into_iter().flatten().flatten();
    let mut places = nodes.map(|node| node.path()).chain([run.join("nodes")]);
    if let Some(link) = places.find(|path| path.is_symlink()) {
        return Err(format!("{} is a link", link.display()));
    }
    load::load_run(&run).map_err(|e| e.to_string())
}

async fn top(app: Arc<App>) -> PageResult {
    on_disk(app, |app| folder(app, &RelativePath::ROOT)).await
}

fn folder(app: &App, place: &RelativePath) -> PageResult {
    let mut files = listed(app, place)?;
    let more = files.len().saturating_sub(MAX_ENTRIES);
    files.truncate(MAX_ENTRIES);
    Ok(html(browse::folder(&Folder { path: &place.to_string(), files: &files, more })))
}

async fn file(app: Arc<App>, path: String, asked: HeaderMap) -> PageResult {
    let place = RelativePath::parse(&path).ok_or_else(missing)?;
    let Some((above, name)) = place.split() else {
        return on_disk(app, |app| folder(app, &RelativePath::ROOT)).await;
    };
    let (above, name) = (above, name.to_owned());
    let report = name == "report.html";
    if report && missing_report(&app, &above, &place).await? {
        // The report is not stored: it may have been deleted on purpose, and the server only reads.
        return slowly(app, move |app| {
            let loaded = whole(app, &above).map_err(|why| unreadable(&why))?;
            let mut judgement = loaded.judgement.clone().ok_or_else(missing)?;
            record::explain(&loaded, &mut judgement);
            let page = record::html(&loaded, &judgement);
            Ok(files::page(files::text(page)))
        })
        .await;
    }
    on_disk(app, move |app| match app.root.find(&place).map_err(|_| missing())? {
        Found::Folder(_) => folder(app, &place),
        Found::File(file, about) => {
            let ours = report && (app.runs.is_run(&above) || app.runs.is_hunt(&above))
                || name == "index.html" && app.runs.is_suite(&above);
            Ok(match ours {
                true => files::stored_page(file, about.len()),
                false => files::download(&name, file, about.len(), &asked),
            })
        }
    })
    .await
}

/// Whether a run has results and no report.
async fn missing_report(
    app: &Arc<App>,
    run: &RelativePath,
    report: &RelativePath,
) -> Result<bool, HttpError> {
    let (app, run, report) = (app.clone(), run.clone(), report.clone());
    let asked = task::spawn_blocking(move || {
        app.root.find(&report).is_err()
            && app.runs.is_run(&run)
            && runs::exists(&app.root, &run.join("results.json"))
    });
    asked.await.map_err(|e| unreadable(&e))
}

async fn log(app: Arc<App>, path: String) -> PageResult {
    on_disk(app, move |app| {
        let place = RelativePath::parse(&path).ok_or_else(missing)?;
        let (file, about) = app.root.file(&place).map_err(|_| missing())?;
        let text = runs::end(file, about.len(), TAIL_BYTES).map_err(|e| unreadable(&e))?;
        Ok(html(browse::tail(&Tail { path: &place.to_string(), text: &text, bytes: about.len() })))
    })
    .await
}

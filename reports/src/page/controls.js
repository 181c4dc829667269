// The controls and the legend of the timeline.

/** The view controls: row grouping, hiding of non-matching operations, zoom, anomaly navigation. */
function viewControls(on, timeline, compact) {
  const button = (words, title, act) => el("button", { type: "button", title, "aria-label": /\w/.test(words) ? `${words}: ${title}` : title, onclick: act }, words);
  const keyed = ops.key.some((key) => key > 0), noded = ops.node.some((node) => node > 0);
  const by = el("label", {}, "rows", el("select", { name: "rows", onchange: (event) => on.by(event.target.value) },
    el("option", { value: "process" }, "by process"),
    keyed ? el("option", { value: "key" }, "by key") : null,
    noded ? el("option", { value: "node" }, "by node") : null));
  const check = (name, words, checked) => el("input", { type: "checkbox", name, checked, "aria-label": words, onchange: (event) => on[name](event.target.checked) });
  const only = check("compact", "show only rows with operations in view", compact);
  const anomalies = page.anomalies.length ? el("span", { class: "buttons", role: "group", "aria-label": "Anomalies" },
    button("‹", "previous anomaly: p", () => timeline.anomaly(-1)),
    button(page.anomalies.length === 1 ? "the anomaly" : `${number(page.anomalies.length)} anomalies`, "next anomaly: n", () => timeline.anomaly(1)),
    button("›", "next anomaly: n", () => timeline.anomaly(1))) : null;
  const bar = el("div", { class: "controls" }, by,
    el("label", { class: "box" }, only, "only rows in view"),
    el("label", { class: "box" }, check("hide", "hide operations that do not match", false), "only matches"),
    el("span", { class: "buttons", role: "group", "aria-label": "Zoom" },
      button("−", "zoom out: -", () => timeline.zoom(1 / 0.5)),
      button("+", "zoom in: +", () => timeline.zoom(0.5)),
      button("all", "the whole run: 0", () => timeline.show(whole.from, whole.to))),
    anomalies);
  return { bar, compact: (value) => { only.checked = value; } };
}

/** The legend and the keyboard shortcuts. */
function legend() {
  const mark = (name, words) => el("span", {}, el("span", { class: `mark ${name}`, "aria-hidden": "true" }), words);
  return el("div", { class: "timeline-help" },
    el("p", { class: "legend" },
      mark("ok", "ok"), mark("fail", "fail: had no effect"), mark("info", "info: unknown outcome, fades out"),
      page.faults.length ? mark("window", "active fault") : null,
      page.anomalies.length ? mark("anomaly", "anomaly") : null,
      page.anomalies.length ? mark("evidence", "evidence") : null,
      el("span", {}, "operations in one pixel column: fail at the bottom, info at the top")),
    el("p", { class: "keys" }, ...KEYS.flatMap(([keys, words]) => [
      el("span", {}, ...keys.split(" ").map((key) => el("kbd", {}, key)), ` ${words}`)])));
}

/** Buttons that download the shown operations as a history, if the page has them completely. */
function downloadButtons(timeline) {
  const part = (words, name, wanted) => {
    const button = el("button", { type: "button", name, disabled: true }, words);
    const why = el("span", { class: "none" });
    button.addEventListener("click", () => {
      const { places, file } = wanted();
      download(file, slice(places));
    });
    const fill = () => {
      const { places, gap, extra } = wanted();
      const obstacle = gap ? "this page omits some of these operations; zoom in" : sliceError(places);
      button.disabled = obstacle !== null;
      why.textContent = obstacle ? `not available: ${obstacle}` : `${plural(places.length, "operation")}${extra ?? ""}`;
    };
    return { bar: el("span", {}, button, " ", why), fill };
  };
  const name = (what) => `history-${what}.jsonl`;
  const view = part("history of this view (.jsonl)", "slice-view", () => {
    const { from, to } = timeline.view(), matched = timeline.matched();
    const found = sliceOfView(from, to, matched?.matches);
    return { ...found, file: name("view"), extra: matched ? " that begin in view and match" : " that begin in view" };
  });
  const anomaly = () => {
    const number = Math.max(0, timeline.current());
    const { places, name: called } = page.anomalies[number];
    return { places: [...new Set(places)], file: name(`anomaly-${number + 1}`), extra: ` of ${inert(called)}` };
  };
  const all = page.anomalies.length ? [view, part("history of this anomaly (.jsonl)", "slice-anomaly", anomaly)] : [view];
  const bar = el("div", { class: "downloads" }, ...all.map((one) => one.bar),
    el("p", { class: "none" }, "danso check reads these files. They omit earlier operations, so their first operations may appear invalid: set the initial state with --initial, or use danso shrink to find a self-contained counterexample."));
  return { bar, fill: () => all.forEach((one) => one.fill()) };
}

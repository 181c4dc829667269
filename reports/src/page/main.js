// Starts the timeline, and lets links anywhere on the page lead into it.

const timeline = startTimeline(document.getElementById("explorer"));
window.danso = { timeline };
startTabs();
startLog();

document.addEventListener("click", (event) => {
  const link = event.target.closest?.('a[href="#timeline"]');
  if (link) follow(link);
});

/** An address that ends in `#op-812` leads to that operation, and one with a zoom to that period. */
function followAddress() {
  const named = /^#op-(\d+)$/.exec(location.hash);
  const view = VIEW_ADDRESS.exec(location.hash);
  if (!named && !view) return;
  showTab(document.getElementById("timeline"));
  document.getElementById("timeline").scrollIntoView();
  if (named) find(Number(named[1]), timeline.close);
  else timeline.show(Number(view[1]) - origin, Number(view[2]) - origin);
}
window.addEventListener("hashchange", followAddress);
followAddress();

/** Calls `act` with the operation of this history index, or reports that the page lacks it. */
function find(index, act) {
  const i = opOf(index);
  if (i < 0) timeline.say(`Operation #${index} is not included in this page.`);
  else act(i);
}

/** A link names an operation, a stretch of time, or both; within a card also the anomaly. */
function follow(link) {
  const { op, from, to } = link.dataset;
  const card = /^anomaly-(\d+)$/.exec(link.closest('[id^="anomaly-"]')?.id ?? "");
  if (card) timeline.mark(Number(card[1]) - 1);
  // After the browser has moved the focus to the section, so that the keys of the timeline work.
  setTimeout(() => document.querySelector("#explorer canvas[tabindex]")?.focus({ preventScroll: true }));
  const key = card && op !== undefined && ops.key[opOf(Number(op))];
  const isOwnKey = (i) => i < 0 || ops.key[i] === key;
  if (key && page.anomalies[Number(card[1]) - 1]?.places.every(isOwnKey)) timeline.only({ key: valueText(key) });
  const stretch = from !== undefined && to !== undefined;
  if (stretch) {
    const [start, end] = [Number(from) - origin, Number(to) - origin], margin = (end - start) * 0.1;
    timeline.show(start - margin, end + margin);
  }
  if (op !== undefined) find(Number(op), stretch ? timeline.select : timeline.close);
}

"use strict";
// Nothing here is needed: without it, pages are reloaded by hand or by the browser.

// A page that changes has its refresh interval in `data-again`. The new content replaces the old in
// place, so that the scroll position is kept.
const refresh = async () => {
  const main = document.getElementById("main");
  if (!main.dataset.again) return;
  try {
    const answer = await fetch(location.href, { headers: { accept: "text/html" } });
    if (!answer.ok) throw new Error(String(answer.status));
    const fresh = new DOMParser().parseFromString(await answer.text(), "text/html");
    const next = document.adoptNode(fresh.getElementById("main"));
    main.replaceWith(next);
    document.title = fresh.title;
  } catch {
    // The server has ended, or is busy: keep the content, and try again at the next refresh.
    main.dataset.stale = "1";
  }
  later();
};
const later = () => {
  const seconds = Number(document.getElementById("main").dataset.again);
  if (seconds > 0) setTimeout(refresh, seconds * 1000);
};
later();

// A filter applies as soon as it changes. Exactly two runs can be compared.
const filters = document.querySelector(".filters");
filters?.addEventListener("change", (event) => {
  if (event.target instanceof HTMLSelectElement) filters.requestSubmit();
});
const compare = document.querySelector('form[action="/compare"]');
if (compare) {
  const button = compare.querySelector("button");
  const count = () => {
    const ticked = compare.querySelectorAll(":checked").length;
    button.disabled = ticked !== 2;
  };
  compare.addEventListener("change", count);
  count();
}

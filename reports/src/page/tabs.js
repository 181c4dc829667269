// Shows the sections of one tab. Without a script, all are shown.

/** Selects the tab that has this element. "All" is left only through another tab. */
function showTab(element, chosen) {
  const name = element?.closest("[data-tab]")?.dataset.tab;
  if (!name || (!chosen && document.querySelector("#all[aria-current=true]"))) return;
  for (const link of document.querySelectorAll("nav [data-tab]")) link.setAttribute("aria-current", link.dataset.tab === name);
  for (const section of document.querySelectorAll("main > section")) section.hidden = name !== "All" && section.dataset.tab !== name;
  document.dispatchEvent(new Event("tabchange"));
}

function startTabs() {
  const target = (hash) => document.getElementById(hash.slice(1));
  showTab(document.querySelector("main > section"));
  showTab(target(location.hash));
  window.addEventListener("hashchange", () => showTab(target(location.hash) ?? (location.hash ? null : document.querySelector("main > section"))));
  document.addEventListener("click", (event) => {
    const link = event.target.closest?.('a[href^="#"]');
    if (link) showTab(target(link.getAttribute("href")), link.closest("nav"));
  });
}

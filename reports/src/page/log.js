// The log: its filter, and its place beside the proof whose step is selected.

function startLog() {
  const log = document.getElementById("merged-log");
  if (!log) return;
  const home = document.getElementById("log"), list = log.querySelector("ol"), filter = log.querySelector("input");
  const lines = [...list.children], marker = el("li", { class: "selected" });
  let step = document.querySelector(".proof input:checked");

  /** Inserts the selected step among the lines, and scrolls there. */
  function follow() {
    const proof = step?.closest(".proof");
    const place = home.hidden && proof ? proof : home;
    if (log.parentNode !== place) place === home ? home.firstElementChild.after(log) : place.append(log);
    if (!step?.dataset.time) return marker.remove();
    const words = (selector) => step.parentNode.querySelector(selector).textContent.trim();
    marker.textContent = `${words("time")} ${words(".event")}`;
    list.insertBefore(marker, lines.find((line) => Number(line.dataset.time) > Number(step.dataset.time)) ?? null);
    list.scrollTop = marker.offsetTop - list.clientHeight / 2;
  }

  filter.hidden = false;
  filter.addEventListener("input", () => {
    const words = filter.value.toLowerCase().split(/\s+/);
    for (const line of lines) {
      const text = line.textContent.toLowerCase();
      line.hidden = !words.every((word) => (/^-./.test(word) ? !text.includes(word.slice(1)) : text.includes(word)));
    }
    follow();
  });
  document.addEventListener("click", (event) => {
    if (!event.target.matches(".proof input[type=radio]")) return;
    step = event.target;
    follow();
  });
  document.addEventListener("tabchange", follow);
  follow();
}

// Two items in stock, and the operation `buy`.
function next({ state, result }) {
  const [expected, left] = state > 0 ? ["sold", state - 1] : ["sold out", 0];
  return result === undefined || result === expected ? [left] : [];
}

console.log(JSON.stringify({ model: "Stock", init: 2, operations: ["buy"] }));
import("node:readline").then(async ({ createInterface }) => {
  for await (const line of createInterface({ input: process.stdin })) {
    const { steps } = JSON.parse(line);
    if (steps) console.log(JSON.stringify({ next: steps.map(next) }));
  }
});

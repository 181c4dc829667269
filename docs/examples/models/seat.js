// The model of one seat. Run it with: danso check FILE --model seat.js
const operations = {
  hold: ({ user }, value) =>
    user === null ? { result: "held", state: { user: value } } : { result: "taken" },
  cancel: ({ user }, value) =>
    user === value ? { result: "cancelled", state: { user: null } } : { result: "not yours" },
  look: ({ user }) => ({ result: user }),
};

require("node:readline").createInterface({ input: process.stdin }).on("line", (line) => {
  const { state, f, value } = JSON.parse(line);
  try {
    if (!Object.hasOwn(operations, f)) throw new Error(`unknown operation ${f}`);
    // The initial state is 0.
    console.log(JSON.stringify([operations[f](state || { user: null }, value)]));
  } catch (error) {
    console.log(JSON.stringify({ error: error.stack }));
  }
});

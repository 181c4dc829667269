// A client of the seat service, for kind = "command" with shared = true.
import { createInterface } from "node:readline";

class Client {
  // Log in here.
  static async connect({ address }) {
    return Object.assign(new Client(), { url: `http://${address}/seats` });
  }

  // Whether an error proves that the operation had no effect.
  fails(error) { return error.cause?.code === "ECONNREFUSED"; }

  hold(seat, user) { return this.#send(`${seat}/hold`, { user }); }
  confirm(seat, user) { return this.#send(`${seat}/confirm`, { user }); }
  cancel(seat, user) { return this.#send(`${seat}/cancel`, { user }); }
  async look(seat) { return (await this.#send(seat)).user; }

  async #send(path, body) {
    const response = await fetch(`${this.url}/${path}`, body && { method: "POST", body: JSON.stringify(body) });
    if (![200, 409].includes(response.status)) throw new Error(`status ${response.status}`);
    return response.json();
  }
}

// The rest is the same for every system.
const sessions = new Map();
const print = (line) => process.stdout.write(`${JSON.stringify(line)}\n`);
console.log = console.error;

async function perform(session, request) {
  const { f, key, value } = request;
  try {
    session.client ??= await Client.connect(request);
    return { type: "ok", value: await session.client[f](...(key === null ? [value] : [key, value])) };
  } catch (error) {
    return { type: !session.client || session.client.fails(error) ? "fail" : "info", error: `${error.cause ?? error}` };
  }
}

print({ type: "ready" });
for await (const line of createInterface({ input: process.stdin })) {
  const request = JSON.parse(line);
  if (request.type === "close") {
    sessions.delete(request.client);
    continue;
  }
  if (!sessions.has(request.client)) sessions.set(request.client, {});
  perform(sessions.get(request.client), request).then((outcome) => print({ op: request.op, ...outcome }));
}

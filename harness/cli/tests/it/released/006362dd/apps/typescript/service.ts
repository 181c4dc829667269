// A service that books seats. Replace it with your own. Arguments: IP PORT FOLDER
// With BUG=race in the environment, a hold checks and books the seat in two steps.

import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { setTimeout } from "node:timers/promises";

const [ip, port, folder] = process.argv.slice(2);
const file = `${folder}/seats.json`;
const users = new Map<string, number | null>(existsSync(file) ? JSON.parse(readFileSync(file, "utf8")) : []);

/** This survives a kill, but not a power failure. */
function save(seat: string, user: number | null): void {
  users.set(seat, user);
  writeFileSync(`${file}.new`, JSON.stringify([...users]));
  renameSync(`${file}.new`, file);
}

async function perform(seat: string, action: string, user: number): Promise<unknown> {
  const owner = users.get(seat) ?? null;
  if (action === "hold") {
    if (owner !== null) return "taken";
    if (process.env.BUG === "race") await setTimeout(50); // as if the price were looked up
    save(seat, user);
    return "held";
  }
  if (action === "cancel") {
    if (owner !== user) return "not yours";
    save(seat, null);
    return "cancelled";
  }
  return owner;
}

createServer(async (request, response) => {
  const [seat, action, user] = (request.url ?? "").split("/").slice(2);
  response.end(JSON.stringify(await perform(seat, action, Number(user))));
}).listen(Number(port), ip);

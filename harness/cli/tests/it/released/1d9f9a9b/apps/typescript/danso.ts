// Connects a model and a client to danso. See `danso help languages`.

import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { createInterface } from "node:readline";
import { inspect, isDeepStrictEqual } from "node:util";

/**
 * Runs a test file with further arguments of `danso run`. Unless it is valid, throws danso's explanation.
 * The program is $DANSO, or else danso in $PATH.
 */
export function run(file: string, ...args: string[]): void {
  const ran = spawnSync(process.env.DANSO || "danso", ["run", file, ...args], { encoding: "utf8", maxBuffer: Infinity });
  if (ran.error) throw new Error(`danso cannot be started; install it, or set DANSO: ${ran.error.message}`);
  if (ran.status !== 0) throw new Error(`${file} did not pass (${ran.status ?? ran.signal})\n${ran.stderr}${ran.stdout}`);
  for (const warning of (ran.stderr + ran.stdout).match(/^warning.*/gm) ?? []) console.warn(warning);
}

/** What the system answered. It is unknown if the reply was lost. */
export type Result<T> = { unknown: false; value: T } | { unknown: true };

/** The next state if the result is unknown or has the JSON of `wanted`, and otherwise none. */
export function expect<T, S>(result: Result<T>, wanted: T, next: S): S[] {
  return result.unknown || isDeepStrictEqual(result.value, JSON.parse(encode(wanted ?? null))) ? [next] : [];
}

/** A method for each operation, which returns the possible next states. It may change its state, which is a copy. */
export type Steps<S> = Record<string, (state: S, value: never, result: never) => S[]>;

interface Step {
  state: unknown;
  f: string;
  value: unknown;
  result?: unknown;
}

/** Serves a model. Its states are JSON values. */
export function serveModel<S>(name: string, initial: S, steps: Steps<S>): void {
  const next = ({ state, f, value, result }: Step): string => {
    try {
      requireExact([value, result]);
      const given = result === undefined ? { unknown: true } : { unknown: false, value: result };
      const states = methodOf(steps, f)(state, value, given);
      if (!Array.isArray(states)) throw new TypeError(`${f} must return a list of states`);
      return encode(states);
    } catch (error) {
      return encode({ error: inspect(error) });
    }
  };
  const send = takeOutput();
  send(encode({ model: name, init: initial ?? null }));
  receive((line: { steps?: Step[] }) => {
    if (line.steps) send(`{"next":[${line.steps.map(next).join()}]}`);
  });
}

/** Where a client sends its requests. An address is host:port. */
export interface Connection {
  node: string;
  address: string;
  /** All nodes by name. */
  addresses: Record<string, string>;
}

/** What the optional method `nextOperation(key, random)` of a client chooses. `random` is like `Math.random`. */
export interface Operation {
  f: string;
  value?: unknown;
}

/** The operation did not take effect, and never will. After any other exception, the outcome is unknown. */
export class Failed extends Error {}

interface Request extends Connection {
  type?: "close";
  op: number;
  client?: number;
  f: string;
  key: unknown;
  value: unknown;
}

/**
 * Serves clients that have a method for each operation, which takes the key, if there is one, and the value.
 * A client that is no longer needed gets a call of `closeClient()`, if it has that method.
 */
export function serveClient(Client: new (to: Connection) => object): void {
  const clients = new Map<number | undefined, { closeClient?: () => unknown }>();
  const perform = (request: Request): unknown => {
    const client = clients.get(request.client) ?? new Client(request);
    clients.set(request.client, client);
    const key = request.key === null ? [] : [request.key];
    requireExact([key, request.value]);
    if (request.f !== "danso:next") return methodOf(client, request.f)(...key, request.value);
    return methodOf(client, "nextOperation")(...key, seeded(request.value));
  };
  const send = takeOutput();
  send(encode({ type: "ready", chooses: "nextOperation" in Client.prototype }));
  receive(async (request: Request) => {
    if (request.type === "close") {
      const client = clients.get(request.client);
      clients.delete(request.client);
      await Promise.resolve().then(() => client?.closeClient?.()).catch(console.error);
      return;
    }
    try {
      send(encode({ op: request.op, type: "ok", value: await perform(request) }, true));
    } catch (error) {
      if (request.f === "danso:next") console.error(error);
      send(encode({ op: request.op, type: error instanceof Failed ? "fail" : "info", error: describe(error) }));
    }
  });
}

function describe(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause instanceof Error ? `${error.message}: ${error.cause.message}` : error.message;
}

function seeded(seed: unknown): () => number {
  let count = 0;
  return () => createHash("sha256").update(encode([seed, count++])).digest().readUInt32BE() / 2 ** 32;
}

/** Finds `addItem` for the operation add-item or add_item. */
function methodOf(receiver: object, f: string): (...args: unknown[]) => unknown {
  const name = f.replace(/[-_](.)/g, (_, letter: string) => letter.toUpperCase());
  const method: unknown = Reflect.get(receiver, f) ?? Reflect.get(receiver, name);
  if (typeof method !== "function") throw new TypeError(`there is no method ${name} for the operation ${f}`);
  return method.bind(receiver);
}

/** Different integers beyond 2^53 would seem equal. */
function requireExact(value: unknown): void {
  if (Number.isInteger(value) && !Number.isSafeInteger(value)) {
    throw new RangeError(`${value} is too large for a number: let the client return it as text`);
  }
  if (typeof value === "object" && value !== null) Object.values(value).forEach(requireExact);
}

/** Refuses what JSON would silently lose, such as the entries of a Map. */
function encode(value: unknown, allowsClasses = false): string {
  return JSON.stringify(value, (_, part: unknown) => {
    const isInstance = part instanceof Object && !Array.isArray(part) && Object.getPrototypeOf(part) !== Object.prototype;
    const isLost = isInstance && (!allowsClasses || Symbol.iterator in part || Symbol.toStringTag in part);
    if (isLost || (typeof part === "number" && !Number.isFinite(part))) {
      throw new TypeError(`${inspect(part)} is not JSON: use arrays and plain objects`);
    }
    return part;
  });
}

/** Returns the only way to standard output. What the program prints goes to standard error. */
function takeOutput(): (line: string) => void {
  const write = process.stdout.write.bind(process.stdout);
  process.stdout.write = process.stderr.write.bind(process.stderr);
  return (line) => write(`${line}\n`);
}

function receive<T>(handle: (line: T) => unknown): void {
  createInterface({ input: process.stdin }).on("line", (line) => handle(JSON.parse(line)));
}

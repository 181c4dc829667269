// Connects a model and a client to danso. See `danso help languages`.

import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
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
  state: number;
  f: string;
  value: unknown;
  result?: unknown;
}

/** Serves a model. Its states are JSON values, which stay in this process; danso gets their numbers. */
export function serveModel<S>(name: string, initial: S, steps: Steps<S>): void {
  const texts: string[] = [];
  const numbers = new Map<string, number>();
  const numberOf = (state: unknown): number => {
    const text = encode(state ?? null);
    const number = numbers.get(text) ?? texts.push(text) - 1;
    numbers.set(text, number);
    return number;
  };
  const next = ({ state, f, value, result }: Step): string => {
    try {
      requireExact([value, result]);
      const given = result === undefined ? { unknown: true } : { unknown: false, value: result };
      const states = methodOf(steps, f)(JSON.parse(texts[state]), value, given);
      if (!Array.isArray(states)) throw new TypeError(`${f} must return a list of states`);
      return encode(states.map(numberOf));
    } catch (error) {
      return encode({ error: inspect(error) });
    }
  };
  const send = takeOutput();
  send(encode({ model: name, init: numberOf(initial), describes: true }));
  receive((line: Partial<Step> & { steps?: Step[] }) => {
    if (line.steps) {
      send(`{"next":[${line.steps.map(next).join()}]}`);
    } else if (line.f === undefined && line.state !== undefined) {
      send(encode({ shown: texts[line.state] }));
    }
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

/** The system is not working. The errors of connections, and those with a `status` of 500 or more, count as that too. */
export class Outage extends Error {}

/** A response cannot be decoded. Unless a fault explains it, the verdict is unknown. A SyntaxError counts as that too. */
export class Unreadable extends Error {}

/** A response whose status is not 2xx. */
export class Status extends Error {
  readonly status: number;

  constructor(status: number) {
    super(`http-${status}`);
    this.status = status;
  }
}

/**
 * Sends an HTTP request with an optional body of JSON, and returns the JSON of its response. It throws Failed if nothing was sent.
 * After any other exception, including a Status, the outcome is unknown.
 */
export async function request(method: string, url: string, body?: unknown): Promise<unknown> {
  const content = body === undefined ? {} : { body: encode(body, true), headers: { "Content-Type": "application/json" } };
  // After a redirect, a refusal could come after the operation's effect.
  const response = await fetch(url, { method, redirect: "manual", ...content }).catch((error) => {
    throw error.cause?.code === "ECONNREFUSED" ? new Failed("nothing was sent", { cause: error.cause }) : error;
  });
  const text = await response.text();
  if (!response.ok) throw new Status(response.status);
  return text === "" ? null : JSON.parse(text);
}

interface Call extends Connection {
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
  const perform = (call: Call): unknown => {
    const client = clients.get(call.client) ?? new Client(call);
    clients.set(call.client, client);
    const key = call.key === null ? [] : [call.key];
    requireExact([key, call.value]);
    if (call.f !== "danso:next") return methodOf(client, call.f)(...key, call.value);
    return methodOf(client, "nextOperation")(...key, seeded(call.value));
  };
  const send = takeOutput();
  send(encode({ type: "ready", chooses: "nextOperation" in Client.prototype }));
  receive(async (call: Call) => {
    if (call.type === "close") {
      const client = clients.get(call.client);
      clients.delete(call.client);
      await Promise.resolve().then(() => client?.closeClient?.()).catch(console.error);
      return;
    }
    try {
      send(success(call.op, await perform(call)));
    } catch (error) {
      if (call.f === "danso:next") console.error(error);
      send(failure(call.op, error));
    }
  });
}

function success(op: number, value: unknown): string {
  try {
    const line = encode({ op, type: "ok", value }, true);
    requireExact(JSON.parse(line));
    return line;
  } catch (error) {
    return encode({ op, type: "info", error: `unrecordable: ${describe(error)}` });
  }
}

function failure(op: number, error: unknown): string {
  const causes = causesOf(error);
  const outage = causes.some(isOutage);
  if (error instanceof Failed) return encode({ op, type: "fail", error: describe(error), outage });
  const isUnreadable = causes.some((cause) => cause instanceof Unreadable || cause instanceof SyntaxError);
  return encode({ op, type: "info", error: (isUnreadable ? "bad-response: " : "") + describe(error), outage });
}

/** The error, its cause, and so on. */
function causesOf(error: unknown): Error[] {
  const causes: Error[] = [];
  for (let cause = error; cause instanceof Error && !causes.includes(cause); cause = cause.cause) causes.push(cause);
  return causes;
}

/** The codes with which Node.js and its `fetch` report a connection that was refused, broke, or timed out. */
const CONNECTION_ERROR = /^(ECONN\w+|EPIPE|ETIMEDOUT|E(HOST|NET)UNREACH|UND_ERR_(SOCKET|\w+_TIMEOUT))$/;

function isOutage(error: Error & { code?: unknown; status?: unknown }): boolean {
  if (typeof error.status === "number" && error.status >= 500 && error.status < 600) return true;
  return error instanceof Outage || error.name === "TimeoutError" || CONNECTION_ERROR.test(String(error.code));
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

/** `readline` would also end a line at U+2028, which JSON allows in a text. */
function receive<T>(handle: (line: T) => unknown): void {
  let unfinished = "";
  process.stdin.setEncoding("utf8").on("data", (chunk: string) => {
    const lines = chunk.split("\n");
    lines[0] = unfinished + lines[0];
    unfinished = lines.pop() ?? "";
    for (const line of lines) handle(JSON.parse(line));
  });
}

import { expect, serveModel, type Result } from "./danso.js";

const TYPES: Record<string, string> = { number: "number", text: "string", list: "object" };

serveModel<Record<string, true>>("Types", {}, {
  get: (tags, word: string, result: Result<unknown>) => (result.unknown || typeof result.value === TYPES[word] ? [tags] : []),
  tag: (tags, name: string) => [{ ...tags, [name]: true }],
  tags: (tags, _: null, result: Result<string[]>) => expect(result, Object.keys(tags), tags),
  next: (tags, number: number, result: Result<number>) => expect(result, number + 1, tags),
});

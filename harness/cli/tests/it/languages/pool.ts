import { expect, serveModel, type Result } from "./danso.js";

/** The id of each of at most two leases. An empty pool is 0, except at first. */
type Pool = Record<string, number | "lost"> | 0;

serveModel<Pool>("Pool", {}, {
  take(pool, name: string, result: Result<{ id: number } | null>) {
    const ids = pool || {};
    if (name in ids || Object.keys(ids).length === 2) return expect(result, null, pool);
    const id = result.unknown ? "lost" : result.value?.id;
    return id === undefined ? [] : [{ ...ids, [name]: id }];
  },
  give(pool, name: string, result: Result<number | null>) {
    const { [name]: id, ...others } = pool || {};
    const next = Object.keys(others).length > 0 ? others : 0;
    if (id !== "lost") return expect(result, id ?? null, next);
    return result.unknown || result.value !== null ? [next] : [];
  },
  left: (pool, _: null, result: Result<number>) => expect(result, 2 - Object.keys(pool).length, pool),
  // The mistake of a state that is not JSON.
  mutate: () => [new Map() as unknown as Pool],
});

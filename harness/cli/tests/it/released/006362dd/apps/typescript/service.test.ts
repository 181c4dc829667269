import test from "node:test";

import { run } from "./danso.js";

test("the service is correct under faults", () => run("seats.toml"));

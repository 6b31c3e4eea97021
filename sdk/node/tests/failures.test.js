import assert from "node:assert/strict";
import { test } from "node:test";
import { RawJson } from "../dist/index.js";
import { cluster, failure, range } from "./mock.js";

const unavailable = (t) => cluster(t, (call) => call.refuse(503), { attempts: 1 });
const saved = (error) => JSON.parse(JSON.stringify(error.failures.map(({ event }) => event)));

test("all failed events can be saved as JSON, and are sent again byte for byte", async (t) => {
  const { db, calls } = await cluster(t, (call, i) => (i === 0 ? call.refuse(503) : call.acknowledge()), { attempts: 1 });
  const odd = [{ n: 2n ** 64n + 1n }, new RawJson('{"b":1.10, "1":1e999,"b":-0}'), null, "\ud800", { text: "1" }];
  const events = saved(await failure(db.appendMany([...odd, ...range(500)].map((data) => ({ stream: "s", type: "t", data })))));
  await db.appendMany(events);
  assert.equal(calls[1].body, calls[0].body);
  await db.appendMany([{ ...events[0], data: "repaired" }]);
  assert.equal(calls[2].events[0].data, "repaired");
});

test("a producer keeps the failures of a full buffer, after each flush again", async (t) => {
  const { db } = await unavailable(t);
  t.mock.method(process, "emitWarning", () => {});
  const producer = db.producer({ retryFor: 1 });
  for (const round of range(2)) {
    range(160).forEach(() => producer.send("s", "x".repeat(100_000)));
    assert.equal((await failure(producer.flush())).failures.length, 160, `round ${round}`);
  }
});

test("the failures of an iterator have a limit, and onError gets all", async (t) => {
  const { db } = await unavailable(t);
  const invalid = range(17_000).map(() => null);
  assert.equal((await failure(db.appendMany(invalid))).failures.length, 17_000);
  await assert.rejects(db.appendMany(invalid.values()), /failures has 16384 of them.*onError/);
  let reported = 0;
  const error = await failure(db.appendMany(invalid.values(), { onError: () => reported++ }));
  assert.deepEqual([reported, error.failures.length], [17_000, 100]);
});

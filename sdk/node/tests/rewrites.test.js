// Superseded writes beside other calls of the same client. sdk/vectors/rewrites.json has the single calls.
import assert from "node:assert/strict";
import { test } from "node:test";
import { cluster, failure, nodeClock } from "./mock.js";

const ahead = nodeClock + 10n ** 10n;
const timestampOf = (call) => BigInt(call.headers["dunlin-timestamp"]);
const streamsOf = (call) => call.events.map(({ stream }) => stream);

function written(call, newer) {
  call.json({ id: call.method === "POST" ? call.events[0].id : undefined, timestamp: 1 }, 200, newer ? { "Dunlin-Superseded": String(newer) } : {});
}

/** Acknowledges a batch, with the timestamps that supersede its events, by stream. */
function supersede(call, newer) {
  call.lines(call.events.map(({ id, stream }, i) => `{"line":${i + 1},"id":"${id}","status":"ok","superseded":${newer[stream] ?? null}}`));
}

const holdFirst = (call, i) => i > 0 && written(call);

test("a producer does not undo a later delete", async (t) => {
  const { db, calls, until } = await cluster(t, holdFirst);
  const producer = db.producer();
  ["deleted", "hidden", "visible"].forEach((stream) => producer.send(stream, 1));
  await until(() => calls.length === 1);
  await db.deleteStream("deleted");
  const deletion = timestampOf(calls[1]);
  supersede(calls[0], { deleted: deletion, hidden: deletion }); // another client has used the same timestamp
  await producer.close();
  assert.deepEqual(calls.slice(2).map(streamsOf), [["hidden"]]);
  assert.ok(timestampOf(calls[2]) > deletion);
});

test("an append rises above an earlier delete", async (t) => {
  const { db, calls } = await cluster(t, (call, i) => written(call, i === 1 && timestampOf(calls[0])));
  await db.deleteStream("s");
  await db.append("s", 1);
  assert.equal(calls.length, 3);
});

test("an abandoned append is not rewritten", async (t) => {
  const { db, calls, until } = await cluster(t, holdFirst);
  const controller = new AbortController();
  const left = failure(db.append("left", 1, { signal: controller.signal }));
  const waits = db.append("waits", 1);
  await until(() => calls.length === 1);
  controller.abort();
  await left;
  supersede(calls[0], { left: ahead, waits: ahead });
  await waits;
  assert.deepEqual(calls.map(streamsOf), [["left", "waits"], ["waits"]]);
});

test("an event's older version does not rise above its newer one", async (t) => {
  const { db, calls, until } = await cluster(t, () => {});
  const done = db.appendMany([1, 2].map((data) => ({ stream: "s", data, key: "k", time: new Date(2020, 0) })));
  await until(() => calls.length === 2);
  const [older, newer] = calls.toSorted((a, b) => Number(timestampOf(a) - timestampOf(b)));
  written(newer);
  written(older, timestampOf(newer));
  await Promise.race([done, until(() => calls.length > 2)]);
  assert.equal(calls.length, 2);
});

for (const foreign of [false, true]) {
  test(`overlapping puts keep their order${foreign ? " above another client's write" : ""}`, async (t) => {
    const { db, calls, until } = await cluster(t, (call, i) => i > 0 && written(call, foreign && i === 1 && ahead));
    const older = db.put("b", "k", "older");
    await until(() => calls.length === 1);
    await db.put("b", "k", "newer");
    written(calls[0], foreign ? ahead : timestampOf(calls[1]));
    await older;
    const bodies = calls.toSorted((a, b) => Number(timestampOf(a) - timestampOf(b))).map(({ body }) => body);
    assert.deepEqual(bodies, foreign ? ["older", "newer", "older", "newer"] : ["older", "newer"]);
  });
}

const losesFirst = (call, i) => (i === 0 ? call.drop() : call.query.ack === "each" ? supersede(call, { erased: ahead }) : written(call));

test("a producer reports a superseded retry, continues, and ends with an error", async (t) => {
  const { db, calls } = await cluster(t, losesFirst);
  const reported = Promise.withResolvers();
  const producer = db.producer({ onError: reported.resolve });
  ["erased", "kept"].forEach((stream) => producer.send(stream, 1));
  const { index, error } = await reported.promise;
  assert.deepEqual([index, error.name, error.mayBeApplied], [0, "SupersededError", true]);
  producer.send("later", 1);
  const { stored, failed } = await failure(producer.close());
  assert.deepEqual([stored, failed], [2, 1]);
  assert.ok(calls.every((call) => timestampOf(call) < ahead));
});

test("appendMany continues after a superseded retry", async (t) => {
  const { db } = await cluster(t, losesFirst);
  const reported = Promise.withResolvers();
  async function* source() {
    yield* ["erased", "kept"].map((stream) => ({ stream, data: 1 }));
    await reported.promise;
    yield* ["later", "last"].map((stream) => ({ stream, data: 1 }));
  }
  const { stored, failed } = await failure(db.appendMany(source(), { onError: reported.resolve }));
  assert.deepEqual([stored, failed], [3, 1]);
});

// What a caller learns of a request's replicas.
import assert from "node:assert/strict";
import { test } from "node:test";
import { cluster, collect, failure, problem, range } from "./mock.js";

const fields = { latency_ms: 9.5, hinted: true, replicas: [{ node: "n1", outcome: "ok", latency_ms: 1.5 }, { node: "n2", outcome: "pending" }] };
const replicas = [{ node: "n1", outcome: "ok", latencyMs: 1.5 }, { node: "n2", outcome: "pending", latencyMs: undefined }];
const receipt = { replicas, latencyMs: 9.5, timestamp: undefined, repaired: false, hinted: true };
const inWords = "n1 ok after 1.5 ms, n2 pending";
const header = { "Dunlin-Receipt": JSON.stringify(fields) };
const lackReplicas = (call) => call.refuse(504, { detail: `replicas: ${inWords}`, receipt: fields });

const failing = {
  append: (db, options) => db.append("s", 1, options),
  appendIf: (db, options) => db.appendIf("s", 1, { last: null, ...options }),
  appendMany: (db, options) => db.appendMany(range(2).map((data) => ({ stream: "s", data })), options),
  put: (db, options) => db.put("b", "k", "", options),
  putMany: (db, options) => db.putMany(["k", "l"].map((key) => ({ bucket: "b", key, delete: true })), options),
  deleteStream: (db, options) => db.deleteStream("s", options),
  get: (db, options) => db.get("b", "k", options),
  getMany: (db, options) => db.getMany("b", ["k"], options),
  read: (db, options) => collect(db.read("s", options)),
};

for (const [name, run] of Object.entries(failing)) {
  test(`a failure of ${name} names the replicas, whatever its last attempt has met`, async (t) => {
    for (const later of [lackReplicas, (call) => call.drop(), (_, controller) => controller.abort()]) {
      const controller = new AbortController();
      const { db } = await cluster(t, (call, i) => (i === 0 ? lackReplicas(call) : later(call, controller)), { attempts: 3 });
      const error = await failure(run(db, { signal: controller.signal }));
      assert.deepEqual([error.receipt, error.message.split(inWords).length, error.stack.includes(inWords)], [receipt, 2, true]);
    }
  });
}

test("each write of a shared request names its own replicas", async (t) => {
  const errors = ["n1", "n2"].map((node) => problem(503, { receipt: { replicas: [{ node, outcome: "dead" }] } }));
  const responses = {
    delete: (call) => call.json({ results: errors.map((error) => ({ status: 503, error })) }),
    append: (call) => call.lines(errors.map((error, i) => ({ line: i + 1, error }))),
  };
  for (const [method, respond] of Object.entries(responses)) {
    for (const later of [respond, (call) => call.drop()]) {
      const { db } = await cluster(t, (call, i) => (i === 0 ? respond(call) : later(call)), { attempts: 2 });
      const results = await Promise.all(["a", "b"].map((name) => failure(db[method](name, name))));
      assert.deepEqual(results.map((error) => error.receipt.replicas[0].node), ["n1", "n2"]);
    }
  }
});

test("a mangled receipt leaves the error as it is", async (t) => {
  for (const mangled of [null, "text", [], { replicas: null }, { replicas: [null] }]) {
    const { db } = await cluster(t, (call) => call.refuse(503, { receipt: mangled }), { attempts: 1 });
    const error = await failure(db.get("b", "k"));
    assert.deepEqual([error.status, error.receipt], [503, undefined]);
  }
});

const written = (call) => call.json({ id: call.method === "POST" ? call.events[0].id : undefined, timestamp: 1, receipt: fields });
const missing = (call) => call.json(problem(404, { type: "urn:dunlin:problem:not-found" }), 404, { ...header, "Content-Type": "application/problem+json" });

test("the receipt of a success comes only on request", async (t) => {
  const cases = [
    [failing.append, written],
    [failing.put, written],
    [failing.deleteStream, written],
    [failing.get, (call) => call.json({ receipt: fields }, 200, header)],
    [failing.get, missing],
    [failing.read, (call) => call.lines([], header)],
    [
      (db, options) => Promise.all([db.append("s", 1), db.append("s", 2, options)]),
      (call) => call.lines(call.events.map(({ id }, i) => ({ line: i + 1, id, status: "ok", receipt: fields }))),
    ],
    [
      (db, options) => Promise.all([db.put("b", "k", ""), db.delete("b", "l", options)]),
      (call) => call.json({ results: range(2).map(() => ({ status: 200, timestamp: 1, receipt: fields })) }),
    ],
  ];
  for (const [run, serve] of cases) {
    const { db, calls } = await cluster(t, serve);
    const receipts = [];
    await run(db, {});
    await run(db, { onReceipt: (each) => receipts.push(each) });
    assert.deepEqual([calls.map(({ query }) => query.receipt), receipts], [[undefined, "1"], [receipt]]);
    assert.equal((await failure(run(db, { onReceipt: true }))).name, "InputError");
  }
});

test("reads with receipts share no request", async (t) => {
  const { db, calls } = await cluster(t, missing);
  const receipts = [];
  await Promise.all(range(5).map((n) => db.get("b", String(n), { onReceipt: (each) => receipts.push(each) })));
  assert.deepEqual([calls.length, receipts], [5, range(5).map(() => receipt)]);
});

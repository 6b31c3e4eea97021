// Puts and deletes that share requests, expiries, and lists of keys.
import assert from "node:assert/strict";
import { test } from "node:test";
import { cluster, collect, failure, nodeClock, problem, range } from "./mock.js";

const ahead = nodeClock + 10n ** 10n;
const expiry = "2030-01-02T03:04:05Z";
const timestampOf = (call) => BigInt(call.headers["dunlin-timestamp"] ?? 0);
const itemsOf = (call) => JSON.parse(call.body).writes;
const keysOf = (call) => (call.path === "/v1/kv" ? [call.query.key] : itemsOf(call).map(({ key }) => key));
const sent = (calls) => calls.map((call) => `${call.method} ${keysOf(call)}`);
const oldNode = (call) => call.refuse(404);

/** Keeps the last write of each key, by timestamp, as nodes do. */
class Store {
  rows = new Map();
  /** By key, for its next items. */
  refusals = {};

  get values() {
    return Object.fromEntries([...this.rows].flatMap(([key, { data }]) => (data === undefined ? [] : [[key, data]])));
  }

  serve(call) {
    if (call.path === "/v1/kv") {
      const newer = this.#write(call, call.query.key, call.method === "PUT" ? call.body : undefined);
      call.json({ timestamp: 1 }, 200, newer ? { "Dunlin-Superseded": String(newer) } : {});
      return;
    }
    const keys = keysOf(call);
    assert.ok(new Set(keys).size === keys.length && keys.length <= 256 && call.body.length < 256 << 10);
    call.json({ results: itemsOf(call).map((item) => this.#result(call, item)) });
  }

  #write(call, key, data) {
    const held = this.rows.get(key)?.timestamp ?? 0n;
    if (held > timestampOf(call)) {
      return held;
    }
    this.rows.set(key, { timestamp: timestampOf(call), data });
  }

  #result(call, item) {
    const error = this.refusals[item.key]?.shift();
    if (error) {
      return { status: error.status, error };
    }
    const newer = this.#write(call, item.key, item.delete ? undefined : Buffer.from(item.data, "base64").toString());
    return { status: 200, timestamp: JSON.rawJSON(timestampOf(call)), superseded: newer && JSON.rawJSON(newer) };
  }
}

/** Starts a node whose next requests go to `faults`, and the others to a store. */
async function start(t, faults = [], options = {}) {
  const store = new Store();
  return { store, ...(await cluster(t, (call, i) => (faults[i] ? faults[i](call, store) : store.serve(call)), options)) };
}

/** Each writes keys, and returns the error of each, or undefined. */
const ways = {
  "concurrent puts": (db, keys) => Promise.all(keys.map((key) => db.put("b", key, key).then(() => {}, (error) => error))),
  async putMany(db, keys) {
    try {
      assert.equal(await db.putMany(keys.values().map((key) => ({ bucket: "b", key, value: key }))), keys.length);
      return keys.map(() => undefined);
    } catch (error) {
      assert.equal(error.name, "WritesFailedError");
      assert.deepEqual([error.failed, error.stored + error.failed], [error.results.filter(Boolean).length, keys.length]);
      return error.results;
    }
  },
};

test("the items of a request", async (t) => {
  const { db, calls } = await start(t);
  const writes = [
    { bucket: "b", key: "é", value: Uint8Array.of(255), ttl: "1m" },
    { bucket: "c", key: "k", value: "", contentType: "a/b; c=é", expires: new Date(expiry) },
    { bucket: "b", key: "d", delete: true },
  ];
  assert.deepEqual([await db.putMany(writes, { w: "one" }), await db.putMany([]), calls.length], [3, 0, 1]);
  assert.deepEqual(calls[0].query, { w: "one" });
  assert.deepEqual(itemsOf(calls[0]), [
    { bucket: "b", key: "é", data: "/w==", content_type: "application/octet-stream", ttl: "60000ms" },
    { bucket: "c", key: "k", data: "", content_type: "a/b; c=é", expires: expiry },
    { bucket: "b", key: "d", delete: true },
  ]);
});

test("which calls share a request", async (t) => {
  const { db, calls, store } = await start(t);
  await db.put("b", "lone", "");
  await Promise.all([
    db.put("b", "a", "first"),
    db.delete("b", "gone"),
    db.put("b", "if", "", { ifAbsent: true }),
    db.delete("b", "match", { ifMatch: "v" }),
    db.put("b", "level", "", { w: "one" }),
    db.put("b", "large", Buffer.alloc(17 << 10)),
    db.put("b", "a", "second"),
    db.put("b", "c", ""),
  ]);
  assert.deepEqual(sent(calls).toSorted(), ["DELETE match", "POST a,c", "POST a,gone", "PUT if", "PUT large", "PUT level", "PUT lone"]);
  assert.equal(store.values.a, "second");
});

for (const [way, write] of Object.entries(ways)) {
  test(`${way}: requests stay within the limits`, async (t) => {
    for (const [count, width, requests] of [[600, 1, 3], [200, 1000, 3]]) {
      const { db, calls, store } = await start(t);
      const results = await write(db, range(count).map((n) => String(n).padStart(width, "0")));
      assert.deepEqual([results.filter(Boolean), store.rows.size, calls.length], [[], count, requests]);
    }
  });

  test(`${way}: each item has its own result and retries`, async (t) => {
    const { db, calls, store } = await start(t, [], { attempts: 3 });
    const doubt = problem(504, { may_have_applied: true });
    store.refusals = { denied: [problem(403)], late: [doubt], down: range(3).map(() => problem(503)), doubtful: [doubt, problem(400)] };
    const results = await write(db, ["ok", "denied", "late", "down", "doubtful"]);
    assert.deepEqual(results.map((error) => error && [error.status, error.mayBeApplied]), [undefined, [403, false], undefined, [503, false], [400, true]]);
    assert.deepEqual(sent(calls).slice(1), ["POST late,down,doubtful", "POST down"]);
    assert.equal(new Set(calls.map(timestampOf)).size, 1);
  });

  test(`${way}: a superseded item is written once more`, async (t) => {
    const { db, calls, store } = await start(t);
    store.rows.set("hidden", { timestamp: ahead, data: "older, by a clock that is ahead" });
    store.refusals.late = [problem(504, { may_have_applied: true })]; // another item's doubt does not count
    assert.deepEqual(await write(db, ["hidden", "late"]), [undefined, undefined]);
    assert.deepEqual(sent(calls), ["POST hidden,late", "POST late", "PUT hidden"]);
    assert.deepEqual(store.values, { hidden: "hidden", late: "late" });
  });

  test(`${way}: a retry does not undo a delete`, async (t) => {
    const deleteAndLoseResponse = (call, store) => {
      store.rows.set("deleted", { timestamp: timestampOf(call) + 1n });
      call.drop();
    };
    for (const retry of [undefined, oldNode, (call) => call.refuse(413)]) {
      const { db, calls, store } = await start(t, [deleteAndLoseResponse, retry]);
      const [deleted, kept] = await write(db, ["deleted", "kept"]);
      assert.deepEqual([deleted?.name, deleted?.mayBeApplied, kept], ["SupersededError", true, undefined]);
      assert.deepEqual(store.values, { kept: "kept" });
      assert.equal(new Set(calls.map(timestampOf)).size, 1);
    }
  });

  test(`${way}: writes go alone after the route is refused`, async (t) => {
    for (const refusal of [oldNode, (call) => call.page(405)]) {
      const { db, calls } = await start(t, [refusal]);
      assert.deepEqual([...(await write(db, ["a", "b"])), ...(await write(db, ["c", "d"]))].filter(Boolean), []);
      assert.deepEqual(sent(calls).toSorted(), ["POST a,b", "PUT a", "PUT b", "PUT c", "PUT d"]);
    }
  });

  test(`${way}: only a result for each item acknowledges a request`, async (t) => {
    for (const body of ["text", null, { results: [{ status: 200, timestamp: 1 }] }, { results: [{ status: 200 }, { status: 200 }] }]) {
      const { db } = await cluster(t, (call) => call.json(body), { attempts: 2 });
      assert.deepEqual((await write(db, ["a", "b"])).map((error) => error?.mayBeApplied), [true, true]);
    }
  });
}

test("an item does not rise above a later put of its client", async (t) => {
  const { db, calls, store, until } = await start(t, [() => {}]);
  const earlier = ways["concurrent puts"](db, ["k", "other"]);
  await until(() => calls.length === 1);
  await db.put("b", "k", "later");
  store.serve(calls[0]);
  assert.deepEqual([await earlier, store.values.k], [[undefined, undefined], "later"]);
});

test("an aborted put is not sent again", async (t) => {
  for (const status of [503, 404]) {
    const { db, calls, store, until } = await start(t, [() => {}]);
    const controller = new AbortController();
    const left = failure(db.put("b", "left", "", { signal: controller.signal }));
    const waits = db.put("b", "waits", "");
    await until(() => calls.length === 1);
    controller.abort();
    assert.equal((await left).mayBeApplied, true);
    calls[0].refuse(status);
    await waits;
    assert.deepEqual([calls.length, store.values], [2, { waits: "" }]);
  }
});

test("a put whose second write is refused may be applied", async (t) => {
  const { db, store } = await start(t, [undefined, (call) => call.refuse(503)], { attempts: 1 });
  store.rows.set("k", { timestamp: ahead });
  assert.equal((await failure(db.put("b", "k", ""))).mayBeApplied, true);
});

test("an abort ends putMany", async (t) => {
  const controller = new AbortController();
  const { db, calls } = await start(t, [() => controller.abort()]);
  const error = await failure(db.putMany(range(300).map((n) => ({ bucket: "b", key: String(n), delete: true })), { signal: controller.signal }));
  assert.deepEqual([error.name, error.mayBeApplied, calls.length], ["AbortError", true, 1]);
});

test("an aborted putMany tells which writes are stored", async (t) => {
  const controller = new AbortController();
  const { db } = await start(t, [undefined, () => controller.abort()]);
  const error = await failure(db.putMany(range(600).map((n) => ({ bucket: "b", key: String(n), delete: true })), { signal: controller.signal }));
  assert.deepEqual([error.name, error.cause], ["AbortError", controller.signal.reason]);
  assert.deepEqual(
    error.results.map((result) => result && [result.name, result.mayBeApplied]),
    range(600).map((n) => (n < 256 ? undefined : ["AbortError", n < 512])),
  );
});

test("putMany copies each value before it takes the next", async (t) => {
  const { db, store } = await start(t);
  const write = { bucket: "b", key: "", value: Buffer.alloc(1) };
  await db.putMany(["a", "b"].values().map((key) => ({ ...write, key, value: write.value.fill(key) })));
  await db.putMany(["c", "d"].values().map((key) => Object.assign(write, { key, value: key })));
  assert.deepEqual(store.values, { a: "a", b: "b", c: "c", d: "d" });
});

test("putMany stops when no request can succeed", async (t) => {
  for (const [status, requests, fields] of [[503, 2], [401, 1], [400, 1, { field: "w" }]]) {
    const { db, calls } = await cluster(t, (call) => call.refuse(status, fields), { attempts: 2 });
    const results = await ways.putMany(db, range(300).map(String));
    assert.deepEqual(results.map((error) => [error.status, error.mayBeApplied]), range(300).map((n) => [n < 256 ? status : undefined, false]));
    assert.equal(calls.length, requests);
  }
});

test("putMany sends nothing if an item is invalid", async (t) => {
  const { db, calls } = await start(t);
  const changes = [{ key: "k" }, { key: "\ud800" }, { value: undefined }, { ifMatch: "v" }, { delete: true }, { delete: false }, { ttl: "1s", expires: expiry }];
  const expiries = [undefined, "1h", "2030-01-02T03:04", 1893553445, new Date(8e15)].map((expires) => ({ expires }));
  for (const bad of [null, ...[...changes, ...expiries].map((change) => ({ bucket: "b", key: "other", value: "", ...change }))]) {
    assert.equal((await failure(db.putMany([{ bucket: "b", key: "k", value: "" }, bad]))).name, "InputError");
  }
  assert.equal(calls.length, 0);
});

async function readBothWays(t, header, field) {
  const value = { data: "", content_type: "a/b", version: "v", ...field };
  const { db, calls } = await start(t, [(call) => call.json("", 200, header), (call) => call.lines([{ status: 200, value }])]);
  return { db, calls, values: [await db.get("b", "k"), ...(await db.getMany("b", ["k"]))] };
}

test("an expiry is read and kept", async (t) => {
  for (const expires of [expiry, null]) {
    const { db, calls, values } = await readBothWays(t, { "Dunlin-Expires": expires ?? "never" }, { expires });
    assert.deepEqual(values.map((value) => value.expires), [expires, expires]);
    await db.put("b", "k", "", { expires });
    await db.put("b", "k", "", { expires, ifMatch: "v" });
    assert.deepEqual(calls.slice(2).map(({ query }) => query.expires ?? null), [expires, expires]);
  }
});

test("an expiry that an older node does not report is not taken for never", async (t) => {
  const { db, calls, values } = await readBothWays(t, {}, {});
  for (const { data, expires } of values) {
    assert.match((await failure(db.put("b", "k", data, { expires }))).message, /release 0\.8/);
  }
  assert.equal(calls.length, 2);
});

test("keys are listed across empty pages", async (t) => {
  const listed = (names) => [...names].map((key) => ({ bucket: "b", key }));
  const page = (names, next, warning) => (call) => call.json({ keys: listed(names), next, warning });
  const { db, calls } = await start(t, [page("a", "1"), (call) => call.page(200), page("", "2"), page("bc", "3"), page("", null, "a star is no wildcard")]);
  assert.deepEqual(await collect(db.listKeys({ bucket: "b", prefix: "p", limit: 3, r: "all" })), listed("abc"));
  assert.deepEqual(calls.at(-1).query, { bucket: "b", prefix: "p", r: "all", cursor: "2", limit: "2" });
  const warnings = [];
  assert.deepEqual(await collect(db.listKeys({ prefix: "*", onWarning: (warning) => warnings.push(warning) })), []);
  assert.deepEqual(warnings, ["a star is no wildcard"]);
  assert.equal((await failure(collect(db.listKeys({ bucket: "" })))).name, "InputError"); // a missing name must not list all buckets
});

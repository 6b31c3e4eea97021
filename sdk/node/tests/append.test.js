import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { timeOfId } from "../dist/core/ids.js";
import { AbortError, BadRequestError, ConditionFailedError, ConnectionError, IncompleteError, InputError, LoginError, PermissionError, UnavailableError } from "../dist/index.js";
import { cluster, failure, gate, keepPermits, nodeClock, problem, range } from "./mock.js";

const acknowledge = (call) => call.acknowledge();
const dataOf = (calls) => calls.map((call) => call.events.map((event) => event.data));
const distinct = (values) => new Set(values).size;

test("a retry goes to the next node, with the same id and timestamp", async (t) => {
  const script = [(call) => call.drop(), (call) => call.refuse(503), (call) => call.json({ hello: "world" }), acknowledge];
  const { db, calls } = await cluster(t, (call, i) => script[i](call), { nodes: 3 });
  const { id, time } = await db.append("../a?b=%2F#", { n: 2n ** 64n }, { type: "t", w: 2, time: new Date(1500) });
  assert.equal(time, "1970-01-01T00:00:01.5Z");
  assert.equal(distinct(calls.slice(0, 3).map((call) => call.node)), 3);
  assert.equal(distinct(calls.map((call) => call.headers["dunlin-timestamp"])), 1);
  assert.ok(BigInt(calls[0].headers["dunlin-timestamp"]) > nodeClock);
  for (const call of calls) {
    assert.equal(call.body, `{"id":"${id}","type":"t","data":{"n":18446744073709551616}}`);
    assert.deepEqual(call.query, { stream: "../a?b=%2F#", w: "2" });
    assert.equal(call.headers["dunlin-clock"], String(nodeClock));
  }
});

test("each append of a shared request learns whether any attempt may have written", async (t) => {
  const cases = [
    [(call) => call.refuse(503), false],
    [(call) => call.refuse(504, { may_have_applied: true }), true],
    [(call) => call.response.writeHead(502).end("<h1>Bad gateway</h1>"), true],
    [(call) => call.drop(), true],
  ];
  for (const [first, expected] of cases) {
    const { db, calls } = await cluster(t, (call, i) => (i === 0 ? first(call) : call.refuse(503)), { attempts: 3 });
    for (const error of await Promise.all([db.append("s", 1), db.append("s", 2)].map(failure))) {
      assert.ok(error instanceof UnavailableError);
      assert.equal(error.mayBeApplied, expected);
    }
    assert.equal(calls.length, 3);
  }
});

test("calls reuse a connection, and leave no listener on their signal", async (t) => {
  const sockets = new Set();
  const { db } = await cluster(t, (call) => (sockets.add(call.response.socket), call.json(1)));
  const { signal } = new AbortController();
  for (const i of range(5)) {
    await db.get("b", `k${i}`, { signal });
  }
  assert.deepEqual([sockets.size, getEventListeners(signal, "abort")], [1, []]);
});

test("a retry goes to another node, whichever node's turn it is", async (t) => {
  const held = [];
  const { db, until } = await cluster(t, (call, i) => (i === 0 ? held.push(call) : call.json(call.node)), { nodes: 2 });
  const retried = db.get("b", "retried");
  await until(() => held.length === 1);
  await db.get("b", "other");
  held[0].refuse(503);
  assert.notEqual(Number((await retried).data), held[0].node);
});

test("an attempt at a node that hangs times out", async (t) => {
  const { db } = await cluster(t, () => {}, { timeout: 20, attempts: 2 });
  assert.ok((await failure(db.get("b", "k"))) instanceof ConnectionError);
});

test("a refused timestamp is replaced", async (t) => {
  const ahead = { "Dunlin-Clock": String(2n * nodeClock) };
  const script = [(call) => call.json({}, 200, ahead), (call) => call.refuse(400, { field: "Dunlin-Timestamp" }), acknowledge];
  const { db, calls } = await cluster(t, (call, i) => script[i](call));
  await db.get("b", "k");
  await db.append("s", 1);
  assert.deepEqual(calls.slice(1).map((call) => BigInt(call.headers["dunlin-timestamp"]) > 2n * nodeClock), [true, false]);
});

test("concurrent appends of one level share a request, but not two versions of an event", async (t) => {
  const { db, calls } = await cluster(t, acknowledge);
  const results = await Promise.all([...range(256).map((i) => db.append(`s${i}`, i)), db.append("s", 0, { w: "one" })]);
  assert.deepEqual(calls.map((call) => [call.events.length, call.query.w]).sort(), [[1, "one"], [256, undefined]]);
  await Promise.all([1, 2].map((data) => db.append("s", data, { id: results[0].id })));
  assert.deepEqual(dataOf(calls.slice(2)).sort(), [[1], [2]]);
});

test("each line of a shared request has its own outcome", async (t) => {
  const problems = { invalid: problem(400), late: problem(504, { may_have_applied: true }), busy: problem(429) };
  const { db, calls } = await cluster(t, (call, i) => call.acknowledge(({ data }) => (i > 0 && data === "busy" ? undefined : problems[data])), { attempts: 2 });
  const [good, invalid, late, busy] = await Promise.allSettled(["good", "invalid", "late", "busy"].map((data) => db.append("s", data)));
  assert.deepEqual([good.status, busy.status], ["fulfilled", "fulfilled"]);
  assert.deepEqual([invalid.reason.constructor, invalid.reason.mayBeApplied], [BadRequestError, false]);
  assert.deepEqual([late.reason.mayBeApplied, late.reason.eventId], [true, calls[0].events[2].id]);
  assert.deepEqual(dataOf(calls.slice(1)), [["late", "busy"], ["invalid"]]);
  assert.equal(distinct(calls.map((call) => call.headers["dunlin-timestamp"])), 1);
});

test("only a line with the event's number and id acknowledges it", async (t) => {
  const { db, calls } = await cluster(t, (call, i) => {
    const ok = (line, id) => ({ line, id, status: "ok", timestamp: 9_100_000_000_000_000 });
    const ids = call.events.map((event) => event.id);
    return i > 0 ? call.acknowledge() : call.lines([ok(1, ids[0]), ok(2, ids[0]), ok(4, ids[2])]);
  });
  await Promise.all(range(4).map((i) => db.append("s", i)));
  assert.deepEqual(dataOf(calls), [[0, 1, 2, 3], [1, 2, 3]]);
  assert.equal(calls[1].headers["dunlin-clock"], "9100000000000000");
});

test("a user who may only append shares requests, and a forbidden stream fails alone", async (t) => {
  const serve = (call) => (call.headers["dunlin-timestamp"] || call.events.some((e) => e.stream === "secret") ? call.refuse(403) : call.acknowledge());
  const { db, calls } = await cluster(t, serve, { user: "u", password: "p" });
  await Promise.all(range(10).map((i) => db.append("s", i)));
  assert.deepEqual(calls.map((call) => call.events.length), [10, 1, 1, 9]);
  const results = await Promise.allSettled(["s", "secret", "s"].map((stream) => db.append(stream, 1)));
  assert.deepEqual(results.map((result) => result.reason?.constructor), [undefined, PermissionError, undefined]);
});

test("a wrong password costs one request", async (t) => {
  const { db, calls } = await cluster(t, (call) => call.refuse(401));
  const errors = await Promise.all(range(5).map((i) => failure(db.append("s", i))));
  assert.ok(errors.every((error) => error instanceof LoginError));
  assert.equal(calls.length, 1);
});

test("an abort ends one append, and the last one ends their request", async (t) => {
  const { db, calls, until } = await cluster(t, () => {});
  const controllers = range(3).map(() => new AbortController());
  const [early, first, second] = controllers.map(({ signal }, i) => db.append("s", i, { signal }));
  controllers[0].abort();
  assert.equal((await failure(early)).mayBeApplied, false);
  await until(() => calls.length === 1);
  assert.deepEqual(dataOf(calls), [[1, 2]]);
  controllers[1].abort("why");
  const error = await failure(first);
  assert.deepEqual([error.constructor, error.mayBeApplied, error.cause], [AbortError, true, "why"]);
  controllers[2].abort();
  await failure(second);
  await calls[0].closed;
});

test("an append that was aborted between its attempts is not sent again", async (t) => {
  const controller = new AbortController();
  const script = [(call) => call.refuse(413), (call) => call.refuse(503)];
  const { db, calls } = await cluster(t, (call, i) => (script[i] ?? acknowledge)(call));
  // The pause between attempts draws its jitter here.
  t.mock.method(Math, "random", () => (controller.abort(), 0));
  const [error] = await Promise.all([failure(db.append("s", "aborted", { signal: controller.signal })), db.append("s", "kept")]);
  assert.deepEqual([error.constructor, error.mayBeApplied], [AbortError, false]);
  assert.deepEqual(dataOf(calls), [["aborted", "kept"], ["aborted"], ["kept"]]);
});

test("callers that append again at once join the next request", async (t) => {
  keepPermits(t);
  const { db, calls, until } = await cluster(t, (call, i) => i > 0 && call.acknowledge());
  const write = async (n) => {
    for (let left = 3; left > 0; left--) {
      await db.append("s", n);
    }
  };
  const callers = [write(0)];
  await until(() => calls.length === 1);
  callers.push(...range(9).map((n) => write(n + 1)));
  await setImmediate();
  calls[0].acknowledge();
  await Promise.all(callers);
  assert.deepEqual(calls.map((call) => call.events.length), [1, 10, 10, 9]);
});

test("requests that hang do not hold up later appends", async (t) => {
  const { db, calls, until } = await cluster(t, (call, i) => i >= 4 && call.acknowledge());
  for (const i of range(4)) {
    db.append("s", i).catch(() => {});
    await until(() => calls.length > i);
  }
  await db.append("s", 4);
});

test("invalid arguments reject before any request", async (t) => {
  const { db, calls } = await cluster(t, acknowledge);
  const attempts = [
    db.append("", 1),
    db.append(undefined, 1),
    db.append("a\ud800", 1),
    db.append("s"),
    db.append("s", 1, "quorum"),
    db.append("s", 1, { id: "3b241101-e2bb-4255-8caf-4136c566a962" }),
    db.append("s", 1, { id: db.newId(), time: "2020-01-01" }),
    db.append("s", 1, { time: "1969-01-01" }),
    db.append("s", 1, { last: null }),
    db.append("s", 1, { signal: new AbortController() }),
    db.appendIf("s", 1, {}),
    db.appendIf("s", 1),
    db.appendManyIf("s", [], { last: null }),
    db.appendManyIf("s", [{ stream: "other", data: 1 }], { last: null }),
    db.appendMany("text"),
    db.put("b", "k", { a: 1 }),
    db.put("b", "k", "v", { ifMatch: undefined }),
    db.put("b", "k", "v", { if_match: "1" }),
    db.put("b", "k", "v", { ttl: 3600 }),
    db.put("b", "k", "v", { contentType: "a\r\nb" }),
    db.tail({ stream: undefined }).next(),
    db.tail({ stream: "s", after: "" }).next(),
    db.read("s", { limit: NaN }).next(),
    db.queryMetric("q", { since: "1h" }),
    db.consume("..", () => {}),
    db.consume("g"),
    db.consume("g", () => {}, { deadLetterPeriod: "1h" }),
    db.consume("g", () => {}, { deadLetter: "d", deadLetterPeriod: 60 }),
    db.replay("g", () => {}, {}),
    db.replay("g", () => {}, { deadLetter: "d", again: "false" }),
    db.append("s", 1, { key: "k" }),
    db.append("s", 1, { seq: 1 }),
    ...[{ key: "" }, { key: "é".repeat(513) }, { id: db.newId() }, { seq: -1 }, { seq: 0.5 }].map((bad) => db.append("s", 1, { key: "k", time: new Date(), ...bad })),
    db.deleteStream("s", { before: undefined }),
    db.createGroup("g", {}),
    db.seekGroup("g"),
    db.seekGroup("g", "now", { part: 0 }),
  ];
  for (const [i, error] of (await Promise.all(attempts.map(failure))).entries()) {
    assert.ok(error instanceof InputError, `${i}: ${error}`);
  }
  assert.equal(calls.length, 0);
});

test("a key gives the id that a node derives, in every kind of append", async (t) => {
  // A node of release 0.5 has returned these ids for the same fields.
  const endings = [[undefined, "905d-0367dc154683"], [0, "8050-dd83e7dc1546"], [2, "8250-dd83e7dc1546"], [1000, "9368-50dd8367dc15"], [2 ** 32 - 1, "bf7f-7f7f7f41740d"], [2n ** 32n + 5n, "8468-ae0133ee0aa3"]];
  const { db, calls } = await cluster(t, acknowledge);
  const producer = db.producer();
  for (const [seq, ending] of endings) {
    const options = { key: "order-é", time: "2026-01-02T03:04:05.1234567Z", seq };
    producer.send("s", 1, options);
    await Promise.all([producer.flush(), db.append("s", 1, options), db.appendMany([{ stream: "s", data: 1, ...options }])]);
    assert.deepEqual(calls.splice(0).map((call) => call.events[0].id), range(3).map(() => `b2959707-e787-11f0-${ending}`));
  }
});

test("a conditional append keeps an id after the last one, also from a clock that is ahead", async (t) => {
  const script = [(call) => call.drop(), acknowledge, (call) => call.drop(), (call) => call.refuse(412, { version: "other" })];
  const { db, calls } = await cluster(t, (call, i) => script[i](call));
  const last = db.newId("2199-01-01");
  const { id } = await db.appendIf("s", 1, { last });
  assert.ok(timeOfId(id) > timeOfId(last));
  assert.equal(calls[0].body, calls[1].body);
  assert.deepEqual([calls[1].headers["if-match"], calls[1].query.conditional, calls[1].headers["dunlin-timestamp"]], [`"${last}"`, "1", undefined]);
  const error = await failure(db.appendIf("s", 1, { last: null }));
  assert.deepEqual([error.constructor, error.version, error.mayBeApplied], [ConditionFailedError, "other", false]);
  assert.equal(calls[3].headers["if-none-match"], "*");
});

test("a conditional append of several events is one request, which the error's id repeats", async (t) => {
  const { db, calls } = await cluster(t, (call, i) => (i === 0 ? call.drop() : call.acknowledge()), { attempts: 1 });
  const events = range(3).map((data) => ({ type: "t", data }));
  const last = db.newId("2199-01-01");
  const error = await failure(db.appendManyIf("s", events, { last }));
  const { id } = await db.appendManyIf("s", events, { last, id: error.eventId });
  assert.deepEqual([error.mayBeApplied, calls[1].body, id], [true, calls[0].body, calls[0].events[2].id]);
  assert.deepEqual(calls[0].events.map((event) => [event.data, timeOfId(event.id) - timeOfId(last)]), [[0, 1n], [1, 2n], [2, 3n]]);
});

test("a conditional append says that it is a retry once an attempt may have been applied", async (t) => {
  const { db, calls } = await cluster(t, (call, i) => [() => call.refuse(503), () => call.drop(), () => call.acknowledge()][i]());
  await db.appendIf("s", 1, { last: null });
  assert.deepEqual(calls.map((call) => call.headers["dunlin-retry"]), [undefined, undefined, "1"]);
});

test("a conditional put is retried only while it surely was not applied", async (t) => {
  const { db, calls } = await cluster(t, (call, i) => (i === 0 ? call.refuse(503) : call.drop()));
  assert.equal((await failure(db.put("b", "k", "v", { ifMatch: "1" }))).mayBeApplied, true);
  assert.equal(calls.length, 2);
});

test("appendMany stores all but the invalid events", async (t) => {
  const { db, calls } = await cluster(t, (call) => call.acknowledge(({ data }) => (data === 1500 ? problem(413) : undefined)));
  assert.equal(await db.appendMany([]), 0);
  const error = await failure(db.appendMany(range(20_000).map((i) => ({ stream: `s${i % 3}`, data: i === 7 ? NaN : i }))));
  assert.deepEqual([error.constructor, error.stored, error.failures.map((f) => f.index)], [IncompleteError, 19_998, [7, 1500]]);
  assert.equal(calls.length, 4);
});

test("appendMany leaves an endless source when the cluster fails, or at an abort", async (t) => {
  const { db } = await cluster(t, (call) => call.refuse(503), { attempts: 1 });
  let read = 0;
  function* endless() {
    for (; ; read++) {
      yield { stream: "s", data: "x".repeat(10_000) };
    }
  }
  const error = await failure(db.appendMany(endless()));
  assert.deepEqual([error.stored, error.failed, error.mayBeApplied], [0, read + 1, false]);
  assert.ok((await failure(db.appendMany(endless(), { signal: AbortSignal.abort() }))) instanceof AbortError);
});

test("an abort ends appendMany while its source waits", async (t) => {
  const { db, calls, until } = await cluster(t, acknowledge);
  const [resumed, left] = [gate(), gate()];
  async function* slow() {
    try {
      yield { stream: "s", data: 1 };
      await resumed;
      yield { stream: "s", data: 2 };
    } finally {
      left.open();
    }
  }
  const controller = new AbortController();
  const appending = failure(db.appendMany(slow(), { signal: controller.signal }));
  await until(() => calls.length === 1);
  controller.abort();
  const error = await appending;
  assert.deepEqual([error.constructor, error.mayBeApplied], [AbortError, true]);
  resumed.open();
  await left;
  await db.append("s", 3);
  assert.deepEqual(dataOf(calls), [[1], [3]]);
});

test("close waits for appends, and refuses later calls", async (t) => {
  const { db } = await cluster(t, acknowledge);
  await Promise.all([db.append("s", 1), db.close()]);
  await assert.rejects(db.append("s", 1), /closed/);
});

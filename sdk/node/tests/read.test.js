import assert from "node:assert/strict";
import { performance } from "node:perf_hooks";
import { test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { parseTime } from "../dist/core/time.js";
import { AbortError, InputError, PermissionError, UnavailableError } from "../dist/index.js";
import { cluster, collect, failure, nodeClock } from "./mock.js";

const event = (id, data = "null", more = "") => `{"id":"${id}","time":"2026-01-02T03:04:05.1234567Z",${more}"data":${data}}`;

test("a read follows cursors past empty and broken pages, up to its limit", async (t) => {
  const script = [
    (call) => call.lines([event("a", "[9007199254740993, 0.10]")], { "Dunlin-Next": "1" }),
    (call) => call.lines([], { "Dunlin-Next": "2" }),
    (call) => (call.write([event("b")]), call.response.socket.end()),
    (call) => call.lines([event("b"), event("c")], { "Dunlin-Next": "3" }),
  ];
  const { db, calls } = await cluster(t, (call, i) => script[i](call));
  const events = await collect(db.read("s", { limit: 3, desc: true, since: new Date(0), r: "one" }));
  assert.deepEqual(events.map((e) => e.stream + e.id), ["sa", "sb", "sc"]);
  assert.deepEqual([events[0].data, events[0].json], [[9007199254740993n, 0.1], "[9007199254740993, 0.10]"]);
  assert.deepEqual(calls[3].query, { stream: "s", from: "1970-01-01T00:00:00Z", order: "desc", r: "one", cursor: "2", limit: "2" });
  assert.deepEqual(await collect(db.read("s", { limit: 0 })), []);
});

test("a read reports the warning of its pages once", async (t) => {
  const { db } = await cluster(t, (call, i) => call.lines([], { "Dunlin-Warnings": '["before the cutoff"]', "Dunlin-Next": i === 0 ? "1" : "" }));
  const warnings = [];
  await collect(db.read("s", { since: "90d", onWarning: (text) => warnings.push(text) }));
  assert.deepEqual(warnings, ["before the cutoff"]);
});

test("the pages of a query have one time range", async (t) => {
  const headers = (i) => (i === 0 ? { "Dunlin-Next": "1", "Dunlin-Warnings": '["no such label"]' } : {});
  const { db, calls } = await cluster(t, (call, i) => call.lines([event(i, "1", '"stream":"s","line":"x","__error__":"E",')], headers(i)));
  const warnings = [];
  const events = await collect(db.query('{a="+&"}', { since: "1h", tenant: "t", onWarning: (text) => warnings.push(text) }));
  assert.deepEqual([events.length, events[1].line, events[1].error, warnings], [2, "x", "E", ["no such label"]]);
  assert.equal(calls[1].body.replace("&cursor=1", ""), calls[0].body);
  assert.equal(new URL(`http://node?${calls[0].body}`).searchParams.get("query"), '{a="+&"}');
  assert.equal(calls[0].headers["x-scope-orgid"], "t");
});

test("a metric query returns series", async (t) => {
  const result = [{ metric: { a: "b" }, values: [[1.001, "-Inf"], [2, "3"]] }];
  const { db } = await cluster(t, (call) => (call.response.writeProcessing(), call.json({ data: { resultType: "matrix", result } })));
  const points = [{ time: new Date(1001), value: -Infinity }, { time: new Date(2000), value: 3 }];
  assert.deepEqual(await db.queryMetric("q", { since: "1h", step: "1m" }), [{ labels: { a: "b" }, points }]);
});

test("only a node's 404 means that a key has no value", async (t) => {
  const script = [
    (call) => call.json(1, 200, { ETag: 'W/"v1"' }),
    (call) => call.refuse(404, { type: "urn:dunlin:problem:not-found" }),
    (call) => call.response.writeHead(404).end("no such route"),
  ];
  const { db } = await cluster(t, (call, i) => script[i](call));
  assert.deepEqual(await db.get("b", "k"), { data: Buffer.from("1"), contentType: "application/json", version: "v1" });
  assert.equal(await db.get("b", "k"), undefined);
  await assert.rejects(db.get("b", "k"), /no such route/);
});

test("a tail resumes from its last watermark, for longer than its attempts", async (t) => {
  const script = [
    (call) => (call.write([event("a"), { after: "1" }, event("b")]), call.response.end('{"after":"cut')),
    (call) => call.drop(),
    (call) => call.refuse(503),
    (call) => call.drop(),
    (call) => call.write([event("b"), { after: "2" }]),
  ];
  const { db, calls } = await cluster(t, (call, i) => script[i](call), { attempts: 2 });
  const seen = [];
  for await (const item of db.tail({ stream: "s", after: "start" })) {
    seen.push(item.kind === "event" ? item.id : item.after);
    if (item.after === "2") {
      break;
    }
  }
  assert.deepEqual(seen, ["a", "1", "b", "b", "2"]);
  assert.deepEqual(calls.map((call) => call.query.after), ["start", "1", "1", "1", "1"]);
  await calls[4].closed;
});

test("a tail ends at a refusal, if no node ever serves it, and with its client", async (t) => {
  const { db, calls } = await cluster(t, (call) => (call.query.prefix ? call.refuse(Number(call.query.prefix)) : call.write([{ after: "1" }])), { attempts: 2 });
  assert.ok((await failure(db.tail({ prefix: "403" }).next())) instanceof PermissionError);
  assert.ok((await failure(db.tail({ prefix: "503" }).next())) instanceof UnavailableError);
  assert.equal(calls.length, 3);
  const tail = db.tail({ prefix: "" });
  await tail.next();
  const [error] = await Promise.all([failure(tail.next()), db.close()]);
  assert.ok(error instanceof AbortError);
});

test("a tail from now keeps its start through a failover, by the cluster's clock", async (t) => {
  for (const after of [undefined, "now"]) {
    const { db, calls } = await cluster(t, (call, i) => (i < 2 ? setTimeout(60).then(() => call.drop()) : call.write([{ after: "1" }])));
    const beganMs = performance.now();
    await db.tail({ stream: "s", after }).next();
    const [first, second, third] = calls.map((call) => call.query.after);
    const backMs = Number(nodeClock * 10n - parseTime("after", second)) / 1e4;
    assert.deepEqual([first, third], [after, second]);
    assert.ok(backMs >= 1050 && backMs <= 1000 + performance.now() - beganMs, String(backMs));
  }
});

test("largeIntegers reads a large number back as a number", async (t) => {
  const nanoseconds = 1767225600123 * 1e6;
  const { db } = await cluster(t, (call) => call.lines([event("a", JSON.stringify(nanoseconds))]), { largeIntegers: "number" });
  for (const events of [db.read("s"), db.query("q"), db.tail({ stream: "s" })]) {
    assert.equal((await events.next()).value.data, nanoseconds);
  }
});

test("a tail refuses a time of day without a zone", async (t) => {
  const { db } = await cluster(t, (call) => call.write([{ after: "1" }]));
  await assert.rejects(db.tail({ prefix: "", after: "2026-12-30T10:00:00" }).next(), /InputError: .*no zone/);
});

/** Returns a function that lists the texts of the process warnings since this call. */
function processWarnings(t) {
  const { mock } = t.mock.method(process, "emitWarning", () => {});
  return () => mock.calls.map((call) => call.arguments[0]);
}

test("a read warns if a name that ends in a star has no events", async (t) => {
  const { db } = await cluster(t, (call) => call.lines(call.query.stream === "real*" ? [event("a")] : []));
  const emitted = processWarnings(t);
  const handled = [];
  await collect(db.read("real*"));
  await collect(db.read("empty"));
  await collect(db.read("real*", { limit: 0 }));
  await collect(db.read("shop/*", { onWarning: (text) => handled.push(text) }));
  assert.deepEqual(emitted(), []);
  await collect(db.read("shop/*"));
  assert.deepEqual(emitted(), handled);
  assert.ok(handled[0].endsWith('{stream=~"shop/.*"}'), handled[0]);
});

test("a query's warnings are process warnings, unless onWarning takes them", async (t) => {
  const { db } = await cluster(t, (call) => {
    if (call.path.endsWith("/query")) {
      call.json({ data: { resultType: "vector", result: [] }, warnings: ["of the series"] });
    } else {
      call.lines([], { "Dunlin-Warnings": '["of each page"]', "Dunlin-Next": call.body.includes("cursor") ? "" : "1" });
    }
  });
  const emitted = processWarnings(t);
  for (const options of [{}, { onWarning: () => {} }]) {
    await collect(db.query("q", options));
    await db.queryMetric("q", options);
  }
  assert.deepEqual(emitted(), ["of each page", "of the series"]);
});

test("queryMetric of a log query names the right call", async (t) => {
  const problems = [
    { reason: "log_query", detail: "any words" },
    { detail: "query has a syntax error" },
  ];
  const { db } = await cluster(t, (call, i) => call.refuse(400, { field: "query", ...problems[i] }));
  const error = await failure(db.queryMetric("q"));
  assert.ok(error instanceof InputError);
  assert.match(error.message, /call query$/);
  await assert.rejects(db.queryMetric("q"), /BadRequestError: .*syntax error/);
});

test("a connection error suggests the default port until the node has responded", async (t) => {
  const { db } = await cluster(t, (call, i) => (i === 1 ? call.lines([]) : call.response.socket.end("not HTTP")), { attempts: 1 });
  await assert.rejects(collect(db.read("s")), /Parse Error.*default port is 7480/);
  await collect(db.read("s"));
  assert.doesNotMatch((await failure(collect(db.read("s")))).message, /default port/);
});

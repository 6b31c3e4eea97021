import assert from "node:assert/strict";
import { test } from "node:test";
import { AbortError, InputError, PermissionError } from "../dist/index.js";
import { cluster, failure, keepPermits, problem } from "./mock.js";

const missing = { type: "urn:dunlin:problem:not-found" };
const refusals = { missing: problem(404, missing), denied: problem(403), full: problem(413) };

function result({ key, stream, id }) {
  const error = refusals[key ?? stream];
  if (error) {
    return { status: error.status, error };
  }
  if (id) {
    return `{"status":200,"event":{"id":"${id}","time":"2026-01-02T03:04:05Z","data":9007199254740993}}`;
  }
  return { status: 200, value: { data: Buffer.from(key).toString("base64"), content_type: "a/b", version: "v" } };
}

function serve(call) {
  const { key } = call.query;
  if (call.method === "POST") {
    call.lines(JSON.parse(call.body).reads.map(result));
  } else if (key === "missing" || key === "denied") {
    call.refuse(refusals[key].status, refusals[key]);
  } else {
    call.response.writeHead(200, { "Content-Type": "a/b", ETag: '"v"' }).end(key);
  }
}

const count = (calls, method) => calls.filter((call) => call.method === method).length;
const numbers = (length) => Array.from({ length }, (_, n) => `ü${n}`);
const valueOf = (key) => ({ data: Buffer.from(key), contentType: "a/b", version: "v" });

test("concurrent reads share requests, and each has its own result", async (t) => {
  const { db, calls } = await cluster(t, serve);
  assert.deepEqual(await db.get("b", "alone"), valueOf("alone"));
  const keys = [...numbers(50), "full"];
  const reads = [...keys, "missing"].map((key) => db.get("b", key, { r: "one" }));
  const denied = failure(db.get("b", "denied", { r: "one" }));
  assert.deepEqual(await Promise.all(reads), [...keys.map(valueOf), undefined]);
  assert.ok((await denied) instanceof PermissionError);
  assert.deepEqual([count(calls, "POST"), count(calls, "GET")], [1, 1 + 1 + 2]);
  assert.ok(calls.slice(1).every((call) => call.query.r === "one"));
});

const sizes = (calls) => calls.map((call) => (call.body ? JSON.parse(call.body).reads.length : 1));

test("a full batch waits for no permit", async (t) => {
  keepPermits(t);
  const { db, calls, until } = await cluster(t, (call) => call.method === "POST" && serve(call));
  const reads = numbers(70).map((key) => db.get("b", key));
  await Promise.all(reads.slice(1, 65));
  await until(() => calls.length === 2);
  serve(calls.find((call) => call.method === "GET"));
  await Promise.all(reads);
  assert.deepEqual(sizes(calls.filter((call) => call.method === "POST")), [64, 5]);
});

test("callers that read again at once join the next request", async (t) => {
  keepPermits(t);
  const { db, calls } = await cluster(t, serve);
  await Promise.all(numbers(10).map(async (key, n) => {
    for (let left = n === 0 ? 7 : 3; left > 0; left--) {
      await db.get("b", key);
    }
  }));
  assert.deepEqual(sizes(calls), [1, 10, 10, 10, 1, 1, 1]);
  assert.equal(calls.at(-1).method, "GET", "the last caller is alone again");
});

test("a read that hangs loses the permit", async (t) => {
  const { db, calls, until } = await cluster(t, (call) => call.method === "POST" && serve(call));
  const [stuck, ...others] = numbers(3).map((key) => db.get("b", key));
  await Promise.all(others);
  await until(() => calls.length === 2);
  serve(calls.find((call) => call.method === "GET"));
  await stuck;
});

test("a proxy that lets only GET pass gets single reads", async (t) => {
  const { db, calls } = await cluster(t, (call) => (call.method === "POST" ? call.page(405) : serve(call)));
  for (let round = 0; round < 2; round++) {
    assert.deepEqual(await Promise.all(numbers(10).map((key) => db.get("b", key))), numbers(10).map(valueOf));
  }
  assert.deepEqual(await db.getMany("b", ["a", "missing"]), [valueOf("a"), undefined]);
  assert.equal(count(calls, "POST"), 1);
});

test("a signal ends only its own read, and a lost response fails none", async (t) => {
  const { db, calls, until } = await cluster(t, (call) => call.method === "GET" && serve(call));
  const controller = new AbortController();
  const others = Promise.all(numbers(6).map((key) => db.get("b", key)));
  const aborted = failure(db.get("b", "k", { signal: controller.signal }));
  await until(() => count(calls, "POST") === 1);
  controller.abort();
  assert.ok((await aborted) instanceof AbortError);
  calls.find((call) => call.method === "POST").drop();
  assert.deepEqual(await others, numbers(6).map(valueOf));
});

test("a read with a signal does not wait for a slow shared response", async (t) => {
  const { db, calls } = await cluster(t, (call) => call.method === "GET" && serve(call));
  const { signal } = new AbortController();
  assert.deepEqual(await Promise.all(numbers(6).map((key) => db.get("b", key, { signal }))), numbers(6).map(valueOf));
  await calls.find((call) => call.method === "POST").closed;
});

test("many reads in one call", async (t) => {
  const { db, calls } = await cluster(t, serve);
  assert.deepEqual(await db.getMany("b", numbers(600)), numbers(600).map(valueOf));
  assert.equal(calls.length, 3);
  const id = db.newId();
  const [found, absent] = await db.readEvents([{ stream: "s", id }, { stream: "missing", id }]);
  assert.deepEqual([found.stream, found.id, found.data, absent], ["s", id, 9007199254740993n, undefined]);
  assert.ok((await failure(db.getMany("b", ["a", "denied"]))) instanceof PermissionError);
  assert.ok((await failure(db.getMany("b", "key"))) instanceof InputError);
  assert.ok((await failure(db.readEvents([id]))) instanceof InputError);
});

test("readEvents copies each item before it takes the next", async (t) => {
  const { db } = await cluster(t, serve);
  const ref = { stream: "", id: db.newId() };
  const events = await db.readEvents(["a", "b"].values().map((stream) => Object.assign(ref, { stream })));
  assert.deepEqual(events.map(({ stream }) => stream), ["a", "b"]);
});

test("get returns the content type that put has sent", async (t) => {
  const contentType = 'application/pdf; name="Übersicht 港.pdf"';
  const { db, calls } = await cluster(t, (call) => {
    if (call.method === "PUT") {
      call.json({ timestamp: 1 });
    } else {
      call.response.writeHead(200, { "Content-Type": calls[0].headers["content-type"] }).end(Buffer.from("a"));
    }
  });
  await db.put("b", "k", Buffer.from("a"), { contentType });
  assert.equal(Buffer.from(calls[0].headers["content-type"], "latin1").toString(), contentType);
  assert.equal((await db.get("b", "k")).contentType, contentType);
});

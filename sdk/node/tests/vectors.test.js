// Runs the test vectors that all clients share. sdk/vectors/README.md gives their form.
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { hopsMax, hopsOf, letterId, letterKey } from "../dist/consume/letters.js";
import { Picker } from "../dist/consume/picker.js";
import { Sizer } from "../dist/consume/sizer.js";
import { checkId, Ids, timeOfId } from "../dist/core/ids.js";
import { formatTime } from "../dist/core/time.js";
import { ConditionFailedError, DunlinError, InputError } from "../dist/index.js";
import { isRejection, retryAfterMs } from "../dist/net/retry.js";
import { cluster, failure, range } from "./mock.js";

const directory = new URL("../../vectors/", import.meta.url);

const ticksOf = (nanoseconds) => BigInt(nanoseconds) / 100n;
const nanosecondsOf = (id) => String(timeOfId(id) * 100n);

function story({ events, size, attempts = Infinity, timeout = Infinity, slow = 0, bad = [], hang = [], park = [], crashed = 0 }) {
  const handle = (first, last) => {
    let took = 0;
    for (let event = first; event <= last; event++) {
      took += event <= slow ? 1 : 0;
      if (hang.includes(event) || took > timeout) {
        return [timeout, "timeout"];
      }
      if (bad.includes(event)) {
        return [took, "fails"];
      }
      if (park.includes(event)) {
        return [took, "parks"];
      }
    }
    return [took, "ok"];
  };
  const sizer = new Sizer({ batchSize: size, attempts, batchTimeoutMs: timeout === Infinity ? undefined : timeout * 1000 }, crashed);
  const calls = [];
  const setAside = [];
  for (let first = 1; first <= events && calls.length < 1000; ) {
    const last = Math.min(first + sizer.size - 1, events);
    const [took, result] = handle(first, last);
    calls.push(`${first}-${last} ${result}`);
    if (result === "ok") {
      sizer.succeeded(last - first + 1, took * 1000);
      first = last + 1;
    } else if (sizer.failed(last - first + 1, String(first), result === "timeout", result === "parks" ? "park" : undefined) === "bad event") {
      sizer.endSearch();
      setAside.push(first++);
    }
  }
  return { calls, set_aside: setAside };
}

function verdicts({ size, attempts = Infinity, batches }) {
  const sizer = new Sizer({ batchSize: size, attempts });
  return batches.map((batch) => strictly(batch, ({ events, first, timed_out, wish }) => sizer.failed(events, first, timed_out, wish)));
}

function isLethal({ attempts = Infinity, crashes }) {
  return new Sizer({ batchSize: 1, attempts }).isLethal(crashes);
}

function hops({ type, data }) {
  const count = hopsOf({ type, json: JSON.stringify(data) });
  return count > hopsMax ? "stalls" : count;
}

function picks({ events, error = "", again = false }) {
  const picker = new Picker({ group: "g", error, again });
  events.forEach((event) => strictly(event, ({ id, type, data }) => picker.add({ id, type, json: JSON.stringify(data) })));
  const { picked, done } = picker.pick();
  return { letters: picked.map(({ ids }) => ids), done };
}

function newIds({ time, incarnation, skip, count }) {
  const ids = new Ids(incarnation, skip);
  return range(count).map(() => ids.next(ticksOf(time)));
}

function givenId({ text }) {
  try {
    const id = checkId("id", text);
    return { id, time: nanosecondsOf(id) };
  } catch (error) {
    assert.ok(error instanceof InputError, error);
    return "refused";
  }
}

function conditionalId({ last, now }) {
  return nanosecondsOf(new Ids(0).after(last, ticksOf(now)));
}

function deadLetterIds({ group, stream, id, time }) {
  const letter = { key: letterKey(group, { stream, id }), time: formatTime(ticksOf(time)) };
  return { key: letter.key, id: letterId(letter, 0), data_id: letterId(letter, 1) };
}

const classes = { BadRequestError: "invalid", LoginError: "denied", PermissionError: "denied", ConditionFailedError: "condition failed", UnavailableError: "unavailable" };

const writes = {
  put: (db) => db.put("b", "k", ""),
  append: (db) => db.append("s", 1),
  "put if": (db) => db.put("b", "k", "", { ifAbsent: true }),
  "append if": (db) => db.appendIf("s", 1, { last: null }),
};

const attemptOutcomes = {
  ok: (call) => call.acknowledge(),
  lost: (call) => call.drop(),
  proxy: (call) => call.response.writeHead(502).end("bad gateway"),
  unavailable: (call) => call.refuse(503),
  timeout: (call) => call.refuse(504, { may_have_applied: true }),
  invalid: (call) => call.refuse(400),
  timestamp: (call) => call.refuse(400, { field: "Dunlin-Timestamp" }),
  condition: (call) => call.refuse(412),
};

async function classify({ status, headers, body }, t) {
  // The second attempt goes to the second node, and so waits for no Retry-After.
  const { db, calls } = await cluster(t, (call) => call.response.writeHead(status, headers).end(body), { nodes: 2, attempts: 2 });
  const error = await failure(writes.put(db));
  return {
    class: classes[error.name] ?? (error.status === 404 ? "not found" : "other"),
    retried: calls.length > 1,
    may_be_applied: error.mayBeApplied,
    ends_worker: isRejection(error),
    pause: retryAfterMs(error) / 1000,
  };
}

async function outcomeOfWrite({ call, attempts }, t) {
  const script = attempts.map((name) => attemptOutcomes[name] ?? assert.fail(`the attempt ${name} is unknown`));
  const { db, calls } = await cluster(t, (request, i) => (script[i] ?? attemptOutcomes.invalid)(request), { attempts: 3 });
  const error = await writes[call](db).then(() => undefined, (thrown) => thrown);
  assert.equal(calls.length, attempts.length);
  if (error === undefined) {
    return "applied";
  }
  assert.ok(error instanceof DunlinError, error);
  if (error.mayBeApplied) {
    return "unknown";
  }
  return error instanceof ConditionFailedError ? "condition failed" : "not applied";
}

const farAhead = 2n ** 60n;

const rewritten = {
  put: writes.put,
  delete: (db) => db.delete("b", "k"),
  "delete stream": (db) => db.deleteStream("s"),
  "erase stream": (db) => db.eraseStream("s"),
  append: writes.append,
  "append many": (db) => db.appendMany(range(2).map((data) => ({ stream: "s", data }))),
};

const namedBy = { ok: "none", superseded: "newer", own: "own" };

/** Names for each write no timestamp, a newer one, or its own. */
function acknowledge(call, named) {
  const own = BigInt(call.headers["dunlin-timestamp"] ?? 0);
  const superseded = named.map((name) => ({ none: 0n, newer: farAhead, own })[name]);
  const timestamp = own > 0n ? 1n : farAhead + 1n;
  const headers = { "Dunlin-Clock": String(timestamp) };
  if (call.query.ack === "each") {
    call.lines(call.events.map(({ id }, i) => `{"line":${i + 1},"id":"${id}","status":"ok","timestamp":${timestamp},"superseded":${superseded[i]}}`), headers);
  } else {
    call.json({ id: call.events[0]?.id, timestamp: 1 }, 200, superseded[0] ? { ...headers, "Dunlin-Superseded": String(superseded[0]) } : headers);
  }
}

function labelTimestamps(calls) {
  const values = {};
  return calls.map(({ headers }) => {
    const value = BigInt(headers["dunlin-timestamp"] ?? 0);
    const label = (value > farAhead && "above") || (value > 0n && "first") || "none";
    return (values[label] ??= value) === value ? label : `another ${label}`;
  });
}

async function rewritesOf({ call, attempts }, t) {
  const sent = [];
  const serve = (request) => {
    if (request.path.startsWith("/v1/erasure/")) {
      return request.json({ at: 7, complete: false, erasure: { at: 7 } });
    }
    const name = attempts[sent.push(request) - 1] ?? "ok";
    return name in namedBy ? acknowledge(request, [namedBy[name], namedBy[name]]) : attemptOutcomes[name](request);
  };
  const { db, calls } = await cluster(t, serve, { attempts: 3 });
  const error = await rewritten[call](db).then(() => undefined, (thrown) => thrown.failures?.[0].error ?? thrown);
  const timestamps = labelTimestamps(sent);
  await db.put("b", "next", "");
  const { headers } = calls.at(-1);
  assert.ok(BigInt(headers["dunlin-timestamp"]) < farAhead && BigInt(headers["dunlin-clock"]) < farAhead, "the next write is far ahead");
  if (error === undefined) {
    return { timestamps, outcome: "applied" };
  }
  const doubt = error.name === "SupersededError" ? "superseded" : "unknown";
  return { timestamps, outcome: error.mayBeApplied ? doubt : "not applied" };
}

async function resultsOfBatch({ lost, named }, t) {
  const { db, calls } = await cluster(t, (call, i) => (lost && i === 0 ? call.drop() : acknowledge(call, named)), { attempts: 3 });
  const events = named.map((data) => ({ stream: "s", data }));
  const { stored, failures } = await db.appendMany(events).then((stored) => ({ stored, failures: [] }), (error) => error);
  return {
    stored,
    superseded: failures.filter(({ error }) => error.name === "SupersededError").map(({ index }) => index),
    raised: labelTimestamps(calls).some((label) => label !== "first"),
  };
}

/** The calls that send a name, each with the parameter or field that must have it, and its path. */
const nameUses = {
  append: ["stream", "/v1/stream/events", (db, name) => db.append(name, 1)],
  "append many": ["stream", "/v1/events", (db, name) => db.appendMany(range(2).map((data) => ({ stream: name, data })))],
  type: ["type", "/v1/stream/events", (db, name) => db.append("s", 1, { type: name })],
  read: ["stream", "/v1/stream/events", (db, name) => db.read(name).next()],
  prefix: ["prefix", "/v1/events", (db, name) => db.tail({ prefix: name }).next()],
  bucket: ["bucket", "/v1/kv", (db, name) => db.get(name, "k")],
  key: ["key", "/v1/kv", (db, name) => db.delete("b", name)],
};

/** Makes a call that a node refuses, and returns its first request, if it has sent one. */
async function firstRequest(t, call) {
  const { db, calls } = await cluster(t, attemptOutcomes.invalid);
  const error = await failure(call(db));
  assert.ok(error instanceof DunlinError, error);
  return calls[0];
}

async function fateInUse(t, name, [field, path, call]) {
  const request = await firstRequest(t, (db) => call(db, name));
  if (request === undefined) {
    return "refused";
  }
  if (request.path !== path) {
    return `sent to ${request.path}`;
  }
  const received = request.query[field] ?? request.events[0]?.[field];
  return received === name ? "intact" : `changed to ${received}`;
}

async function fateOfName({ text, repeat = 1, surrogate = false, skip = [] }, t) {
  const name = text.repeat(repeat) + (surrogate ? "\ud800" : "");
  assert.deepEqual(skip.filter((use) => !(use in nameUses)), [], "these uses are unknown");
  const fates = {};
  for (const use of Object.keys(nameUses).filter((use) => !skip.includes(use))) {
    fates[use] = await fateInUse(t, name, nameUses[use]);
  }
  const distinct = [...new Set(Object.values(fates))];
  return distinct.length === 1 ? distinct[0] : fates;
}

async function pathOfGroup({ text }, t) {
  const request = await firstRequest(t, (db) => db.consume(text, () => {}));
  return request?.path ?? "refused";
}

/** Calls a function that destructures its first argument, and fails on a field that the function has not taken. */
function strictly(given, compute, t) {
  const unread = new Set(Object.keys(given));
  const get = (fields, name) => {
    unread.delete(name);
    return fields[name];
  };
  const result = compute(new Proxy(given, { get }), t);
  assert.deepEqual([...unread], [], "these fields are unknown");
  return result;
}

const files = {
  "batches.json": { stories: story, failures: verdicts, crashes: isLethal },
  "letters.json": { hops, picks },
  "ids.json": { new: newIds, given: givenId, conditional: conditionalId, dead_letters: deadLetterIds },
  "errors.json": { responses: classify, writes: outcomeOfWrite },
  "rewrites.json": { writes: rewritesOf, batches: resultsOfBatch },
  "names.json": { names: fateOfName, groups: pathOfGroup },
};

const keysOf = (object) => Object.keys(object).sort();

assert.deepEqual(readdirSync(directory).filter((name) => name.endsWith(".json")).sort(), keysOf(files), "each file needs a runner");
for (const [file, kinds] of Object.entries(files)) {
  const content = JSON.parse(readFileSync(new URL(file, directory), "utf8"));
  assert.deepEqual(keysOf(content), keysOf(kinds), `${file} and its runner have different kinds`);
  for (const [kind, compute] of Object.entries(kinds)) {
    assert.ok(content[kind].length > 0, `${file} has no cases of the kind ${kind}`);
    for (const vector of content[kind]) {
      test(`${file}, ${kind}: ${vector.name}`, async (t) => {
        assert.deepEqual(keysOf(vector), ["given", "name", "want"]);
        assert.deepEqual(await strictly(vector.given, compute, t), vector.want);
      });
    }
  }
}

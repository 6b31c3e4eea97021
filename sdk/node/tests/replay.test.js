import assert from "node:assert/strict";
import { test } from "node:test";
import { letterKey } from "../dist/consume/letters.js";
import { timeOfId } from "../dist/core/ids.js";
import { AbortError, PermissionError, ReplayError, RetryLater } from "../dist/index.js";
import { eventId } from "./group.js";
import { cluster, failure, range } from "./mock.js";

const dataOf = (i) => `{"i":${i},"n":9007199254740993, "f":1.0}`;
const letterOf = (i, data = dataOf(i), more = "") => `{"part":2,"attempts":5,"error":"e${i}",${more}"event":{"stream":"s","id":"${eventId(i)}","data":${data}}}`;

/** Serves a dead-letter stream. `intercept` may respond instead, and then returns true. */
async function start(t, letters = range(3).map((i) => letterOf(i)), intercept = () => false) {
  const stored = new Map();
  const store = (text) => stored.set(JSON.parse(text).id, `{"time":"2026-01-02T03:04:05Z",${text.slice(1)}`);
  letters.forEach((data, i) => store(`{"id":"${eventId(100 + i)}","type":"dunlin.dead_letter/g","data":${data}}`));
  function serve(call) {
    const last = call.path.split("/").at(-1);
    if (last === "forget" || (call.method === "POST" && call.body === "")) {
      call.json({});
    } else if (call.method === "POST") {
      store(call.body);
      call.acknowledge();
    } else if (last === "events") {
      call.lines([...stored.values()]);
    } else if (stored.has(last)) {
      call.response.end(stored.get(last));
    } else {
      call.refuse(404);
    }
  }
  const { db, calls } = await cluster(t, (call) => intercept(call) || serve(call));
  const errors = [];
  const replay = (handler, options) => db.replay("g", handler, { deadLetter: "dead", onError: (error) => errors.push(error), ...options });
  const waiting = async (options) => (await replay(assert.fail, { dryRun: true, ...options })).letters.map(({ error }) => error);
  return { calls, stored, store, errors, replay, waiting };
}

const throwAt = (i, error) => ([event]) => event.data.i === i && Promise.reject(error);

test("a replay hands over the stored text, and the next replay leaves its letters out", async (t) => {
  const { calls, replay, waiting } = await start(t);
  assert.deepEqual(await waiting({ since: "2020-01-01", until: "2030-01-01" }), ["e0", "e1", "e2"]);
  assert.deepEqual(calls.map(({ query }) => [query.from, query.to, query.r]), [["2020-01-01T00:00:00Z", "2030-01-01T00:00:00Z", "quorum"]]);
  const seen = [];
  await replay(([event], { part, token, attempt }) => seen.push([event.json, part, token, attempt]), { error: "e1" });
  assert.deepEqual(seen, [[dataOf(1), 2, 0n, 6]]);
  assert.equal(timeOfId(calls.at(-1).events[0].id), timeOfId(eventId(101)));
  assert.deepEqual(JSON.parse(calls.find(({ path }) => path === "/v1/groups/g/forget").body).keys, [letterKey("g", { stream: "s", id: eventId(1) })]);
  const { replayed, done } = await replay(() => {});
  assert.deepEqual([replayed, done, await waiting(), await waiting({ again: true })], [2, 1, [], ["e0", "e1", "e2"]]);
});

test("an event that fails again gets a new letter with its text, and fails the replay", async (t) => {
  const { errors, replay, stored, waiting } = await start(t);
  const cause = new Error("still bad");
  const error = await failure(replay(throwAt(1, cause)));
  assert.deepEqual([error.constructor, error.replayed, error.failed, errors[0].cause, await waiting()], [ReplayError, 2, 1, cause, ["still bad"]]);
  assert.deepEqual([...stored.values()].flatMap((line) => JSON.parse(line).data.replaces ?? []), [eventId(101)]);
  await replay(([event], { attempt }) => assert.deepEqual([event.json, attempt], [dataOf(1), 7]));
});

test("a new letter expires with its event, and so does its separate data", async (t) => {
  const expires = "2030-01-02T03:04:05Z";
  const refuseWhole = (call) => call.body.includes('"event"') && !call.body.includes("data_id") && (call.refuse(413), true);
  const { replay, stored } = await start(t, [letterOf(0).replace('"stream"', `"expires":"${expires}","stream"`)], refuseWhole);
  await failure(replay(throwAt(0, new Error("still bad"))));
  const [, origin, data, letter] = [...stored.values()].map((line) => JSON.parse(line));
  assert.deepEqual([origin.expires, data.expires, letter.expires, letter.data.event.expires], [expires, expires, expires, expires]);
});

test("RetryLater ends a replay, and leaves the letter as it is", async (t) => {
  const { replay, waiting } = await start(t);
  const error = await failure(replay(throwAt(1, new RetryLater())));
  assert.deepEqual([error.replayed, error.failed, error.untried, await waiting()], [1, 1, 1, ["e1", "e2"]]);
});

test("a letter whose replacement is refused stays open", async (t) => {
  const { replay, waiting } = await start(t, undefined, (call) => call.body.includes("still bad") && !call.refuse(503));
  await assert.rejects(replay(throwAt(0, new Error("still bad"))), /cannot replace/);
  assert.deepEqual(await waiting(), ["e0", "e1", "e2"]);
});

test("a stop records the running event, and begins no other", async (t) => {
  const { replay, waiting } = await start(t);
  const stop = new AbortController();
  await assert.rejects(replay(() => stop.abort(), { signal: stop.signal }), AbortError);
  assert.deepEqual(await waiting(), ["e1", "e2"]);
});

test("a replay reads separate data, and goes on after malformed letters", async (t) => {
  const split = ["../x", eventId(8), eventId(9)].map((id, i) => letterOf(i, "null", `"data_id":"${id}",`));
  const { store, replay } = await start(t, ["7", ...split]);
  store(`{"id":"${eventId(9)}","data":${dataOf(9)}}`);
  const seen = [];
  const error = await failure(replay(([event]) => seen.push(event.json)));
  assert.deepEqual([error.failed, seen], [3, [dataOf(9)]]);
});

test("a replay needs the right to append first, but no node that remembers letters", async (t) => {
  const reader = await start(t, undefined, (call) => call.method === "POST" && call.query.stream && !call.refuse(403));
  await assert.rejects(reader.replay(assert.fail), PermissionError);
  const older = await start(t, undefined, (call) => call.path.endsWith("forget") && !call.refuse(404));
  assert.equal((await older.replay(() => {})).replayed, 3);
});

// Verdicts, budgets, hops and crashes.
import assert from "node:assert/strict";
import { test } from "node:test";
import { letterId, letterKey } from "../dist/consume/letters.js";
import { delayMsOf, wishOf } from "../dist/consume/verdict.js";
import { Park, RetryLater } from "../dist/index.js";
import { eventId, failOn, numbers, start } from "./group.js";
import { range } from "./mock.js";

const keyOf = (i) => letterKey("g", { id: eventId(i), stream: "s" });
const parking = { batchSize: 1, attempts: 1, deadLetter: "dead" };
const commits = (group) => group.syncs.flatMap(({ parts }) => parts);

function afterSyncs(group, count) {
  const due = group.syncs.length + count;
  return group.until(() => group.syncs.length >= due);
}

test("a verdict is found among causes, and RetryLater overrules Park", () => {
  const cycle = new Error("cycle");
  cycle.cause = cycle;
  const thrown = [new Error("", { cause: new Park() }), new Park("", { cause: new RetryLater() }), new AggregateError([new RetryLater()]), cycle, "Park", null];
  assert.deepEqual(thrown.map(wishOf), ["park", "later", "later", undefined, undefined, undefined]);
});

test("RetryLater writes no letter, and the attempts continue those of earlier owners", async (t) => {
  const attempts = [];
  let down = true;
  const handler = (_, { attempt }) => (attempts.push(attempt), down && Promise.reject(new RetryLater()));
  const group = await start(t, handler, { ...parking, count: 2, row: { stall: { attempts: 4 } } });
  await group.until(() => group.rows[0].stall.attempts > 7);
  assert.equal(group.rows[0].stall.reason, "retry_later");
  down = false;
  await group.finish();
  assert.deepEqual([attempts.slice(0, 3), attempts.at(-1), group.letters], [[5, 6, 7], 1, []]);
});

test("RetryLater takes a duration, or a Retry-After header", () => {
  const nowMs = Date.parse("2026-01-02T03:04:05Z");
  const asked = [45_000, "45", "2m", "Fri, 02 Jan 2026 03:04:15 GMT", 0, "9d", null, undefined, "soon", "", -1, NaN];
  const delays = asked.map((after) => delayMsOf(new Error("", { cause: new RetryLater("", { after }) }), nowMs));
  assert.deepEqual(delays, [45_000, 45_000, 120_000, 10_000, 250, 3_600_000, ...Array(6).fill(undefined)]);
});

test("the handler's delay replaces the back-off, and a stop ends it", async (t) => {
  let calls = 0;
  const group = await start(t, () => (calls++, Promise.reject(new RetryLater("busy", { after: "1h" }))), parking);
  await group.until(() => group.rows[0].stall !== undefined);
  await afterSyncs(group, 20);
  await group.stop();
  assert.equal(calls, 1);
  assert.match(group.errors[0], /will come again after 3600 s/);
});

test("Park sets only its event aside, without further attempts", async (t) => {
  const group = await start(t, (events) => numbers(events).includes(5) && Promise.reject(new Park("invalid")), { deadLetter: "dead" });
  await group.finish();
  assert.deepEqual(group.letters.map(({ data }) => [data.event.id, data.attempts, data.error]), [[eventId(5), 1, "invalid"]]);
});

test("a letter over the budget stalls its part, and the event's success is reported", async (t) => {
  const bad = [1];
  const track = (row) => row.dead_letters?.begun?.length && Object.assign(row, { held: keyOf(1), dead_letters: undefined });
  const group = await start(t, failOn(bad), { ...parking, track, deadLetterLimit: 3, deadLetterPeriod: "2m", row: { held: keyOf(1) } });
  await group.until(() => group.rows[0].stall?.reason === "dead_letter_limit");
  assert.deepEqual([group.rows[0].after, group.syncs.at(-1).budget], ["1", { letters: 3, period_seconds: 120 }]);
  bad.pop();
  // A worker repeats a commit whose response its stop has cut off.
  await group.until(() => commits(group).some(({ recovered }) => recovered));
  await afterSyncs(group, 1);
  await group.finish();
  const [recovery, ...repeats] = commits(group).filter(({ recovered }) => recovered);
  assert.deepEqual([recovery.recovered, recovery.dead_letters, repeats, group.letters], [keyOf(1), undefined, [], []]);
});

test("a letter takes the time that the node has for its event", async (t) => {
  const recent = { key: keyOf(0), time: "2026-01-02T03:04:05Z" };
  const group = await start(t, failOn([0]), { ...parking, track: (row) => row.dead_letters?.begun.fill(recent) });
  await group.finish();
  assert.deepEqual(group.letters.map(({ id }) => id), [letterId(recent, 0)]);
});

test("a failed dead letter is parked up to its last hop, and a replay's record is skipped", async (t) => {
  const options = { ...parking, types: ["dunlin.dead_letter/other", "dunlin.dead_letter_replayed/other"] };
  const parked = await start(t, failOn([0, 1]), { ...options, more: ',"hops":2' });
  await parked.finish();
  assert.deepEqual(parked.letters.map(({ data }) => data.hops), [3]);

  const stalled = await start(t, failOn([0]), { ...options, more: ',"hops":3' });
  await stalled.until(() => stalled.rows[0].stall?.reason === "dead_letter_refused");
  await stalled.stop();
  assert.deepEqual([stalled.rows[0].after, stalled.letters], ["0", []]);
});

test("after a crash, the row has each batch before the handler, and the crashed events come alone", async (t) => {
  const trials = [];
  const group = await start(t, () => trials.push(group.rows[0].trial), { row: { crash: { key: keyOf(0), events: 2 } } });
  await group.finish();
  assert.deepEqual(trials, [1, 1, 6].map((events, i) => ({ key: keyOf(i), stream: "s", id: eventId(i), events })));
  assert.equal(group.rows[0].trial, undefined);
});

test("no other handler runs beside a suspect", async (t) => {
  const running = new Map();
  const company = [];
  const handler = async (events, { part }) => {
    running.set(part, numbers(events)[0]);
    company.push([...running.values()]);
    await afterSyncs(group, 2 * part);
    running.delete(part);
  };
  const group = await start(t, handler, { ...parking, parts: 3, count: 3, row: { crash: { key: keyOf(1), events: 1, count: 1 } } });
  await group.finish();
  assert.deepEqual(company.filter((events) => events.includes(1)), [[1], [1], [1]]);
});

test("a lethal event is parked without a call, or tried again if it cannot be parked", async (t) => {
  for (const deadLetter of ["dead", undefined]) {
    const handled = [];
    const group = await start(t, failOn([], handled), { ...parking, deadLetter, row: { crash: { key: keyOf(0), events: 1, count: 2 } } });
    await group.finish();
    assert.deepEqual([handled, group.letters.map(({ data }) => data.attempts)], deadLetter ? [range(8).slice(1), [2]] : [range(8), []]);
    assert.match(group.errors[0], /2 workers in a row have died/);
  }
});

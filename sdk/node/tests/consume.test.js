import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { letterId, letterKey } from "../dist/consume/letters.js";
import { Lease } from "../dist/consume/lease.js";
import { Scope } from "../dist/core/scope.js";
import { eventId, failOn, numbers, start } from "./group.js";
import { failure, gate, problem, range } from "./mock.js";

test("a worker handles batches in order, commits and leaves", async (t) => {
  const batches = [];
  const group = await start(t, (events, { part, token }) => batches.push([part, token, numbers(events)]), { count: 5, batchSize: 3 });
  await group.finish();
  assert.deepEqual(batches, [[1, 9007199254740993n, [0, 1, 2]], [1, 9007199254740993n, [3, 4]]]);
  assert.deepEqual([group.syncs.at(-1).leave, group.errors], [true, []]);
  assert.deepEqual(group.syncs.map(({ seq }) => seq - 1), range(group.syncs.length));
});

test("a stop lets the handler finish, renews the lease meanwhile, and begins no other batch", async (t) => {
  const [began, release] = [gate(), gate()];
  const handler = async (_, { signal }) => {
    began.open();
    await release;
    signal.throwIfAborted();
  };
  const group = await start(t, handler, { batchSize: 2, stopTimeout: "1h" });
  await began;
  const stopped = group.stop();
  await group.until(() => group.syncs.filter(({ stopping }) => stopping).length >= 3);
  assert.equal(group.rows[0].after, "0");
  release.open();
  await stopped;
  assert.equal(group.rows[0].after, "2");
});

test("the stop timeout aborts a handler, and commits nothing of its batch", async (t) => {
  const began = gate();
  const handler = async (_, { signal }) => {
    began.open();
    await once(signal, "abort");
    throw signal.reason;
  };
  const group = await start(t, handler, { stopTimeout: 1, attempts: 1, deadLetter: "dead", batchSize: 1 });
  await began;
  await assert.rejects(group.stop(), /stop timeout/);
  assert.deepEqual([group.rows[0].after, group.letters, group.rows[0].stall], ["0", [], undefined]);
});

test("a handler that returns early at the stop timeout commits nothing", async (t) => {
  const began = gate();
  const group = await start(t, (_, { signal }) => (began.open(), once(signal, "abort")), { stopTimeout: 1 });
  await began;
  await assert.rejects(group.stop(), /stop timeout/);
  assert.equal(group.rows[0].after, "0");
});

test("a bad event is found, reported to the group, and not passed", async (t) => {
  const handled = [];
  const group = await start(t, failOn([5], handled), { attempts: 2 });
  await group.until(() => group.rows[0].stall?.reason === "bad_event");
  await group.stop();
  const { after, stall } = group.rows[0];
  assert.deepEqual([handled, after, stall.id, stall.error, stall.events], [[0, 1, 2, 3, 4], "5", eventId(5), "no such customer", 1]);
});

test("a dead letter is committed before it is appended, and has the event's data unchanged", async (t) => {
  const handled = [];
  const group = await start(t, failOn([5], handled), { attempts: 2, deadLetter: "dead" });
  await group.finish();
  assert.deepEqual(handled, [0, 1, 2, 3, 4, 6, 7]);
  const [letter, ...others] = group.letters;
  assert.deepEqual([letter.id, letter.stream, letter.type, others], [letterId(letter.begun[0], 0), "dead", "dunlin.dead_letter/g", []]);
  const event = `{"stream":"s","id":"${eventId(5)}","time":"2026-01-02T03:04:05Z","data":{"i":5,"n":9007199254740993, "f":1.0}}`;
  assert.ok(letter.text.endsWith(`{"group":"g","part":1,"attempts":2,"error":"no such customer","event":${event}}}`), letter.text);
  assert.deepEqual(group.rows[0].dead_letters, { in_a_row: 0, begun: [] });
});

test("a part's next owner gives a begun dead letter the same id, and splits one that is too large", async (t) => {
  const begun = { key: letterKey("g", { id: eventId(0), stream: "s" }), time: new Date(Date.now() - 1000).toISOString() };
  const judge = ({ data }) => (data.event?.data ? problem(413) : undefined);
  const group = await start(t, failOn([0]), { count: 1, attempts: 1, deadLetter: "dead", row: { dead_letters: { begun: [begun] } }, judge });
  await group.finish();
  assert.deepEqual(group.letters.map(({ id }) => id), [0, 2, 1, 0].map((place) => letterId(begun, place)));
  assert.deepEqual([group.letters[2].type, group.letters[3].data.data_id], ["dunlin.dead_letter_data/g", letterId(begun, 1)]);
  assert.deepEqual([group.letters[1].type, group.letters[1].data], ["dunlin.dead_letter_data/g", { ...group.letters[3].data, error: "" }]);
});

test("a part waits at a dead letter that is refused", async (t) => {
  const refused = await start(t, failOn([0]), { batchSize: 1, attempts: 1, deadLetter: "dead", judge: () => problem(403) });
  await refused.until(() => refused.rows[0].stall?.reason === "dead_letter_refused");
  await refused.stop();
  assert.equal(refused.rows[0].after, "0");
});

test("a batch that times out is halved", async (t) => {
  const handled = [];
  const handler = async (events, { signal }) => {
    if (events.length > 2) {
      await once(signal, "abort");
      throw signal.reason;
    }
    handled.push(...numbers(events));
  };
  const group = await start(t, handler, { batchTimeout: 5 });
  await group.finish();
  assert.deepEqual(handled, range(8));
});

test("a handler that returns early at its batch timeout skips no event", async (t) => {
  const handled = [];
  const handler = (events, { signal }) => (events.length > 2 ? once(signal, "abort") : handled.push(...numbers(events)));
  const group = await start(t, handler, { batchTimeout: 5 });
  await group.finish();
  assert.deepEqual(handled, range(8));
});

test("a handler that never takes its signal may succeed after its batch timeout", async (t) => {
  const group = await start(t, () => setTimeout(20), { count: 1, batchTimeout: 1, attempts: 1, deadLetter: "dead" });
  await group.finish();
  assert.deepEqual(group.letters, []);
});

test("after a seek, the new reader waits for the aborted handler", async (t) => {
  const [began, aborted, release] = [gate(), gate(), gate()];
  const log = [];
  const handler = async (events, { token, signal }) => {
    log.push(`${token}: ${numbers(events)}`);
    signal.addEventListener("abort", aborted.open);
    began.open();
    await release;
  };
  const group = await start(t, handler, { row: { token: "1" } });
  await began;
  Object.assign(group.rows[0], { token: "2", after: "6" });
  await aborted;
  const syncs = group.syncs.length;
  await group.until(() => group.syncs.length > syncs + 3);
  log.push("released");
  release.open();
  await group.finish();
  assert.deepEqual(log, ["1: 0,1,2,3,4,5,6,7", "released", "2: 6,7"]);
});

test("a part that the group wants back is released after its batch", async (t) => {
  const [began, release] = [gate(), gate()];
  const group = await start(t, () => (began.open(), release), { batchSize: 2 });
  await began;
  group.rows[0].give_up = true;
  const syncs = group.syncs.length;
  await group.until(() => group.syncs.length > syncs + 1);
  release.open();
  await group.until(() => group.rows[0].released);
  assert.equal(group.rows[0].after, "2");
  await group.stop();
});

test("a lease that has run out ends before its timer fires", () => {
  const lease = new Lease({ part: 1, token: "1", after: "0" }, new Scope(), new Scope(), () => {});
  lease.renew({}, -1);
  assert.deepEqual([lease.holds(), lease.wanted.ended], [false, true]);
});

test("parallel limits the handlers that run at once", async (t) => {
  let running = 0;
  let most = 0;
  const handler = async () => {
    most = Math.max(most, ++running);
    const syncs = group.syncs.length;
    await group.until(() => group.syncs.length > syncs);
    running--;
  };
  const group = await start(t, handler, { parts: 4, parallel: 1, batchSize: 4 });
  await group.finish();
  assert.equal(most, 1);
});

test("an older cluster is refused", async (t) => {
  const group = await start(t, () => assert.fail("the handler has run"), { old: true });
  await assert.rejects(group.running, /upgrade all nodes before the clients/);
  assert.deepEqual([group.syncs.length, group.rows[0].after], [1, "0"]);
});

test("a worker waits out an outage, and ends when its group is dropped", async (t) => {
  const group = await start(t, () => {});
  await group.until(() => group.syncs.length > 1);
  group.refusal = 503;
  await group.until(() => group.errors.length > 2);
  group.refusal = 404;
  assert.equal((await failure(group.running)).status, 404);
});

test("a stop whose last commit fails is an error", async (t) => {
  const group = await start(t, () => {});
  await group.until(() => group.syncs.length > 1);
  group.refusal = 503;
  await assert.rejects(group.stop(), /last commit has failed/);
});

test("closing the client stops a worker cleanly", async (t) => {
  const group = await start(t, () => {});
  await group.until(() => group.syncs.length > 1);
  await Promise.all([group.db.close(), group.running]);
  assert.equal(group.syncs.at(-1).leave, true);
});

// Responses that are not Dunlin's.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ConnectionError } from "../dist/index.js";
import { start } from "./group.js";
import { cluster, failure, range, tellTime } from "./mock.js";

const statuses = [200, 302, 400, 401, 403, 404, 500];

test("a producer outlasts a gateway's pages, also at its request for the time", async (t) => {
  for (const count of [1, 3]) {
    const pages = [...statuses];
    const clock = (response) => (pages.length > 0 ? response.writeHead(pages.pop()).end() : tellTime(response));
    const { db, calls } = await cluster(t, (call, i) => (statuses[i] ? call.page(statuses[i]) : call.acknowledge()), { clock, attempts: 1 });
    const producer = db.producer();
    range(count).forEach((i) => producer.send("s", i));
    await producer.close();
    assert.deepEqual([calls.length, calls.at(-1).events.length], [statuses.length + 1, count]);
  }
});

test("a gateway's 413 fails only the large event, and a node's summary is final", async (t) => {
  for (const refuse of [(call) => call.page(413), (call) => call.json({ accepted: 0, failed: 1, errors: [] }, 403)]) {
    const { db } = await cluster(t, (call) => (call.body.includes("large") ? refuse(call) : call.acknowledge()));
    const producer = db.producer({ retryFor: "1h", onError: () => {} });
    ["a", "large", "b"].forEach((data) => producer.send("s", data));
    assert.deepEqual((await failure(producer.close())).failures.map(({ index }) => index), [1]);
  }
});

test("a gateway's 200 acknowledges nothing", async (t) => {
  const { db } = await cluster(t, (call) => call.page(200), { attempts: 1 });
  const calls = [db.put("b", "k", ""), db.delete("b", "k"), db.deleteStream("s"), db.createGroup("g", { prefix: "" }), db.seekGroup("g", "now"), db.resumeGroup("g")];
  await Promise.all(calls.map((call) => assert.rejects(call, ConnectionError)));
});

test("an established worker outlasts a gateway's pages", async (t) => {
  const group = await start(t, () => {});
  await group.until(() => group.syncs.length > 1);
  for (const status of [...statuses, undefined]) {
    group.page = status;
    const syncs = group.syncs.length;
    await Promise.race([group.running, group.until(() => group.syncs.length > syncs + 1)]);
  }
  await group.finish();
});

test("a gateway's 404 ends only a tail or a worker that no node has served", async (t) => {
  const { db } = await cluster(t, (call, i) => (i === 2 || i === 5 ? call.lines([{ after: String(i) }]) : call.page(404)));
  await assert.rejects(db.tail({ prefix: "" }).next(), { status: 404 });
  await assert.rejects(db.consume("g", () => {}), { status: 404 });
  const tail = db.tail({ prefix: "" });
  await tail.next();
  assert.equal((await tail.next()).value.after, "5");
});

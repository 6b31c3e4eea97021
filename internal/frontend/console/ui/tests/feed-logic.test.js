// A tail's reconnects, against scripted responses and without a browser.
import assert from "node:assert/strict";
import { test } from "node:test";
import { load } from "./load.js";

const { follow, isStalled, newFeed } = await load("streams/feed.ts");

/** The cluster's clock is years away from the browser's. */
const clusterStart = Date.UTC(2031, 0, 1);
const unavailable = () => Response.json({ detail: "too few replicas" }, { status: 503 });
const lines = (...items) => () => new Response(items.map((item) => `${JSON.stringify(item)}\n`).join(""));

/** Follows a feed through some responses, in virtual time. Returns each request's "after". */
async function cursorsOf(t, responses, { active = true, waitMs = 0, clockFailures = 0 } = {}) {
  t.mock.timers.enable({ apis: ["setTimeout", "Date"], now: 0 });
  t.mock.method(performance, "now", () => 0); // as if the computer slept
  globalThis.isSecureContext = false;
  const controller = new AbortController();
  const cursors = [];
  t.mock.method(globalThis, "fetch", async (url, { method }) => {
    if (method === "HEAD") {
      return new Response(null, { headers: clockFailures-- > 0 ? {} : { "Dunlin-Clock": String((clusterStart + Date.now()) * 1000) } });
    }
    cursors.push(new URLSearchParams(url.split("?")[1]).get("after"));
    if (cursors.length > responses.length) {
      controller.abort();
    }
    return (responses[cursors.length - 1] ?? unavailable)();
  });
  const feed = newFeed({ name: "a", prefix: false }, active);
  t.mock.timers.tick(waitMs);
  let following = true;
  const done = follow(feed, controller.signal).finally(() => (following = false));
  while (following) {
    await new Promise(setImmediate);
    t.mock.timers.tick(500);
  }
  await done;
  return cursors;
}

const began = "2030-12-31T23:59:59.000Z";

/** The virtual clock may move while a response is read, which only makes the start earlier. */
function assertAtStart(cursor) {
  const early = Date.parse(began) - Date.parse(cursor);
  assert.ok(early >= 0 && early <= 1000, `${cursor} is not just before ${began}`);
}

test("after a 503, a tail begins at the cluster's time of its first attempt", async (t) => {
  const [first, second, ...rest] = await cursorsOf(t, [unavailable, unavailable, lines({ after: "cursor" }), unavailable]);
  assert.equal(first, null);
  assertAtStart(second);
  assert.deepEqual(rest, [second, "cursor", "cursor"]);
});

test("a tail waits for a node that does not tell its time", async (t) => {
  assertAtStart((await cursorsOf(t, [unavailable], { clockFailures: 3 }))[1]);
});

test("a response that ends before its first watermark leaves no gap", async (t) => {
  assertAtStart((await cursorsOf(t, [lines({ id: "1", data: 1 })]))[1]);
});

test("a tail that was opened in a background tab catches up", async (t) => {
  assertAtStart((await cursorsOf(t, [], { active: false, waitMs: 3_600_000 }))[0]);
});

test("a proxy's JSON does not replace the cursor", async (t) => {
  assert.deepEqual(await cursorsOf(t, [lines({ after: "cursor" }), lines({ message: "no route" })]), [null, "cursor", "cursor"]);
});

test("a tail is stalled while it does not advance, and reconnects after a silence", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout", "setInterval", "Date"], now: 0 });
  globalThis.isSecureContext = false;
  const responses = [];
  t.mock.method(globalThis, "fetch", async (_, { signal }) => {
    const start = (response) => {
      responses.push(response);
      signal.addEventListener("abort", () => response.error(signal.reason));
    };
    return new Response(new ReadableStream({ start }));
  });
  const pass = async (seconds) => {
    for (let i = 0; i <= seconds; i++) {
      t.mock.timers.tick(i === 0 ? 0 : 1000);
      await new Promise(setImmediate);
    }
  };
  const feed = newFeed({ name: "a", prefix: false }, true);
  const controller = new AbortController();
  const done = follow(feed, controller.signal);
  const stalledAfter = async (seconds, watermark) => {
    await pass(seconds);
    responses.at(-1).enqueue(new TextEncoder().encode(`${JSON.stringify({ after: "cursor", ...watermark })}\n`));
    await pass(0);
    return isStalled(feed);
  };
  assert.equal(await stalledAfter(1, { complete: "1" }), false);
  assert.equal(await stalledAfter(5, { complete: "2", waiting: { nodes: ["n"], ranges: 1 } }), true);
  assert.equal(await stalledAfter(10, { complete: "2" }), false);
  assert.equal(await stalledAfter(10, { complete: "2" }), true);
  assert.equal(await stalledAfter(5, { complete: "3" }), false);
  await pass(20);
  assert.deepEqual([isStalled(feed), responses.length], [true, 1]);
  await pass(15);
  assert.deepEqual([feed.connected, feed.error.message, responses.length], [false, "This node has sent nothing for 30 seconds.", 2]);
  assert.equal(await stalledAfter(1, { complete: "4" }), false);
  controller.abort();
  await done;
});

// Nodes that neither respond nor refuse, as after a power cut.
import assert from "node:assert/strict";
import { performance } from "node:perf_hooks";
import { test } from "node:test";
import { cluster, range, runNode, tellTime } from "./mock.js";

const calls = {
  get: (db, signal) => db.get("b", "k", { signal }),
  append: (db, signal) => db.append("s", 1, { signal }),
  tail: async (db, signal) => {
    for await (const item of db.tail({ prefix: "", signal })) {
      return item;
    }
  },
};

function serve(call) {
  if (call.method === "POST") {
    call.acknowledge();
  } else if (call.path === "/v1/events") {
    call.lines([{ after: "A" }]);
  } else {
    call.json("value");
  }
}

/** Starts three nodes, of which node 0 has outlasted a caller's deadline. `held` has its later requests for the time. */
async function withSilentNode(t) {
  const state = { silent: true, othersRefuse: false, held: [], skippedMs: 0 };
  const realNow = performance.now.bind(performance);
  t.mock.method(performance, "now", () => realNow() + state.skippedMs);
  const deadline = new AbortController();
  const respond = (call) => {
    if (call.node !== 0 && state.othersRefuse) {
      call.refuse(503);
    } else if (call.node === 0 && !deadline.signal.aborted) {
      deadline.abort(new globalThis.DOMException("too late", "TimeoutError"));
    } else {
      serve(call); // also by node 0, so that a wrong choice fails a test, and does not hang it
    }
  };
  const clock = (response) => (state.silent && mock.urls[0].endsWith(`:${response.socket.localPort}`) ? state.held.push(response) : tellTime(response));
  const mock = await cluster(t, respond, { nodes: 3, clock });
  while (!deadline.signal.aborted) {
    await calls.get(mock.db, deadline.signal).catch(() => {});
  }
  mock.calls.length = 0;
  return Object.assign(state, { db: mock.db, caught: () => mock.calls.filter((call) => call.node === 0).length });
}

for (const [name, call] of Object.entries(calls)) {
  for (const callers of [1, 8]) {
    test(`${name} by ${callers}: only a probe tries a silent node, until the node responds`, { timeout: 30_000 }, async (t) => {
      const state = await withSilentNode(t);
      for (let round = 0; round < 6 || state.held.length === 0; round++) {
        state.skippedMs += 61_000;
        await Promise.all(range(callers).map(() => call(state.db)));
        assert.equal(state.caught(), 0);
      }
      assert.equal(state.held.length, 1);
      state.silent = false;
      state.held.forEach(tellTime);
      while (state.caught() === 0) {
        await call(state.db);
      }
    });
  }

  test(`${name}: a silent node is the last resort`, async (t) => {
    const state = await withSilentNode(t);
    state.skippedMs += 61_000;
    while (state.held.length === 0 && state.caught() === 0) {
      await calls.get(state.db);
    }
    Object.assign(state, { silent: false, othersRefuse: true }); // the probe still hangs
    await call(state.db);
    assert.equal(state.caught(), 1);
  });
}

test("a probe keeps no program running", async (t) => {
  let probed = false;
  const silent = await cluster(t, () => {}, { clock: () => (probed = true) });
  const well = await cluster(t, (call) => call.refuse(probed ? 400 : 404));
  const program = `
    import { client } from ${JSON.stringify(new URL("mock.js", import.meta.url))};
    const db = client({ after() {} }, { nodes: ${JSON.stringify([...silent.urls, ...well.urls])} });
    while ((await db.get("b", "k", { signal: AbortSignal.timeout(200) }).catch((error) => error))?.status !== 400);`;
  await runNode(["--input-type=module", "--eval", program], { timeout: 60_000 });
});

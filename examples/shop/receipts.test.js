const { afterEach, beforeEach, expect, jest: runner, test } = require("@jest/globals");
const { startNode } = require("dunlindb/testing");
const { run } = require("./receipts.js");

const order = { email: "ada@example.com", cents: 4000 };
let node;

beforeEach(async () => {
  node = await startNode();
});

afterEach(() => node.stop());

/** Runs the worker until it has sent one mail, after so many failures. */
async function firstMail(failures = 0) {
  const stop = new AbortController();
  let sent;
  const mail = (to, text) => {
    if (failures-- > 0) {
      throw new Error("connection refused");
    }
    sent = { to, text };
    stop.abort();
  };
  await run(node.db, mail, stop.signal);
  return sent;
}

test("a paid order gets a receipt, also after an outage", async () => {
  await node.db.append("orders/17", order, { type: "placed" });
  await node.db.append("orders/17", order, { type: "paid" });
  const logged = runner.spyOn(console, "error").mockImplementation(() => {});
  expect(await firstMail(1)).toEqual({ to: order.email, text: "You have paid 40.00 for orders/17." });
  expect(logged.mock.calls[0][0]).toMatch(/the mail service is down\n +at .*receipts\.js/);
  logged.mockRestore();
  expect((await node.db.showGroup("receipts")).dead_letters.count.waiting).toBe(0);
});

test("the client works under fake timers", async () => {
  runner.useFakeTimers();
  try {
    const producer = node.db.producer();
    producer.send("clicks", 1);
    await Promise.all([producer.close(), node.db.append("orders/17", order, { type: "paid" })]);
    expect((await firstMail()).to).toBe(order.email);
  } finally {
    runner.useRealTimers();
  }
});

test("a group can be paused and dropped", async () => {
  await node.db.createGroup("receipts", { prefix: "orders/" });
  expect((await node.db.pauseGroup("receipts", { for: "30m" })).pause.until).toBeDefined();
  expect((await node.db.unpauseGroup("receipts")).pause).toBeUndefined();
  expect([await node.db.dropGroup("receipts"), await node.db.dropGroup("receipts")]).toEqual([true, false]);
});

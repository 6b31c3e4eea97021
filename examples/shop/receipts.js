// The worker that sends a receipt for each paid order.
//
//   node receipts.js
const { connect, RetryLater } = require("dunlindb");

/** @typedef {{ email: string, cents: number }} Order */

/**
 * @param {import("dunlindb").Client} db
 * @param {(to: string, text: string) => unknown} mail throws while the mail service is down
 * @param {AbortSignal} signal
 */
async function run(db, mail, signal) {
  /** @param {import("dunlindb").StoredEvent<Order>[]} events */
  async function send(events) {
    for (const { stream, data } of events) {
      const text = `You have paid ${(data.cents / 100).toFixed(2)} for ${stream}.`;
      try {
        await mail(data.email, text);
      } catch (cause) {
        throw new RetryLater("the mail service is down", { cause, after: "1s" });
      }
    }
  }
  await db.createGroup("receipts", { prefix: "orders/", type: "paid", from: "start" });
  await db.consume("receipts", send, { batchSize: 20, deadLetter: "receipts/failed", signal });
}

module.exports = { run };

if (require.main === module) {
  const stop = new AbortController();
  process.once("SIGINT", () => stop.abort());
  process.once("SIGTERM", () => stop.abort());
  run(connect(), (to, text) => console.log(`To ${to}: ${text}`), stop.signal);
}

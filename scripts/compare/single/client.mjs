// The Node client's turns, with the arguments, input and output of client.py.
import { createInterface } from "node:readline";
import { connect } from "../../../sdk/node/dist/index.js";

const clients = Array.from({ length: Number(process.argv[2]) }, () => connect());

/** @param {{operation: string, callers: number, seconds: number, bucket: string, names: number, data: string[]}} order */
async function turn({ operation, callers, seconds, bucket, names, data }) {
  const events = operation === "append" ? data.map((text) => JSON.parse(text)) : [];
  const level = operation === "get at one" ? "one" : "quorum";
  /** @type {number[]} */
  const latencies = [];
  const end = performance.now() + seconds * 1000;

  /** @param {typeof clients[0]} db */
  async function call(db) {
    const number = Math.floor(Math.random() * names);
    const name = `k${number}`;
    if (operation === "append") {
      await db.append(name, events[number], { w: level });
    } else if (operation === "put") {
      await db.put(bucket, name, data[number % data.length], { w: level });
    } else if ((await db.get(bucket, name, { r: level })) === undefined) {
      throw new Error(`the key ${name} is missing`);
    }
  }

  await Promise.all(Array.from({ length: callers }, async (_, n) => {
    for (let began; (began = performance.now()) < end || latencies.length === 0; ) {
      await call(clients[n % clients.length]);
      latencies.push(Math.round((performance.now() - began) * 1e6));
    }
  }));
  return latencies;
}

for await (const line of createInterface({ input: process.stdin })) {
  console.log(JSON.stringify(await turn(JSON.parse(line))));
}
await Promise.all(clients.map((db) => db.close()));

// Real processes that end with events in their buffers. These tests need "npm run build".
import assert from "node:assert/strict";
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { cluster, outcomeOfNode, range } from "./mock.js";

const built = (path) => fileURLToPath(new URL(`../dist/${path}`, import.meta.url));
const storedBy = (calls) => [...new Set(calls.flatMap((call) => call.events).map(({ data }) => data))];

/** Runs a program that would never end by itself. Its `send` buffers 500 events. */
function runProgram(url, code, module = built("index.js")) {
  const program = `
    const { connect } = await import(${JSON.stringify(module)});
    const db = connect({ nodes: "${url}" });
    const send = (producer = db.producer()) => { for (let i = 0; i < 500; i++) producer.send("s", i); };
    const raise = (signal = "SIGTERM") => process.kill(process.pid, signal);
    const running = setInterval(() => {}, 1000);
    ${code}`;
  return outcomeOfNode(["--input-type=module", "-e", program]);
}

/** As the package signal-exit does it. */
const politeHandler = `
  const polite = () => {
    if (process.listenerCount("SIGTERM") === 1) {
      console.log("handled");
      process.off("SIGTERM", polite);
      raise();
    }
  };
  process.on("SIGTERM", polite);`;

const stopsLater = '() => setTimeout(() => { console.log("handled"); process.exitCode = 4; clearInterval(running); }, 500)';

for (const [name, code, status, output = ""] of [
  ["SIGTERM", "send(); raise();", "SIGTERM"],
  ["SIGINT", 'send(); raise("SIGINT");', "SIGINT"],
  ["two signals", "send(); raise(); raise();", "SIGTERM"],
  ["a signal, from a log destination", 'const log = db.logDestination("s"); send({ send: (_, i) => log.write(`${i}\\n`) }); raise();', "SIGTERM"],
  ["a signal, from the other copy", `db.producer(); send((await import("${built("cjs/index.js")}")).connect({ nodes: process.env.URL }).producer()); raise();`, "SIGTERM"],
  ["process.exit", "send(); process.exit(3);", 3],
  ["an uncaught exception", 'send(); throw new Error("fatal");', 1, "fatal"],
  ["a handler that exits", 'const p = db.producer(); process.on("SIGTERM", () => { send(p); process.exit(3); }); raise();', 3],
  ["an earlier handler", `process.once("SIGTERM", ${stopsLater}); send(); raise();`, 4, "handled"],
  ["a later handler that comes first", `send(); process.prependOnceListener("SIGTERM", ${stopsLater}); raise();`, 4, "handled"],
  ["a handler that yields to others", `${politeHandler} send(); raise();`, "SIGTERM", "handled"],
  ["a handler that raises the signal again", 'const p = db.producer(); process.once("SIGTERM", () => { send(p); raise(); }); raise();', "SIGTERM"],
]) {
  test(`buffered events are stored at ${name}, and the program keeps its exit status`, async (t) => {
    const { urls, calls } = await cluster(t, (call, i) => (i < 2 ? call.refuse(503) : call.acknowledge()));
    const [got, said] = await runProgram(urls[0], code.replace("process.env.URL", `"${urls[0]}"`));
    assert.deepEqual([got, storedBy(calls.slice(2))], [status, range(500)], said);
    assert.ok(output === "" ? said === "" : said.includes(output), said);
  });
}

test("events that are in flight at an exit keep their timestamp", async (t) => {
  const { urls, calls, until } = await cluster(t, (call, i) => {
    if (call.method === "PUT") {
      return until(() => calls.length > 1).then(() => call.acknowledge());
    }
    return i > 1 && call.acknowledge();
  });
  const [status, said] = await runProgram(urls[0], 'send(); await db.put("b", "k", ""); process.exit(3);');
  const timestamps = calls.filter(({ method }) => method === "POST").map(({ headers }) => headers["dunlin-timestamp"]);
  assert.deepEqual([status, timestamps], [3, [timestamps[0], timestamps[0]]], said);
});

test("a signal loses no event of a program that sends without a pause", async (t) => {
  const { urls, calls } = await cluster(t, (call) => call.acknowledge());
  const code = `
    const producer = db.producer();
    let count = 0;
    const more = () => { producer.send("s", count++); console.log(count); count === 300 && raise(); setImmediate(more); };
    more();`;
  const [status, said] = await runProgram(urls[0], code);
  assert.deepEqual([status, storedBy(calls).length], ["SIGTERM", Number(said.trim().split("\n").at(-1))]);
});

test("a signal ends a program in an outage, and the events are reported", async (t) => {
  const { urls } = await cluster(t, (call) => call.refuse(503));
  const [status, said] = await runProgram(urls[0], "send(); raise();");
  assert.equal(status, "SIGTERM");
  assert.match(said, /exits before 500 events were acknowledged/);
});

test("a signal flushes a bundle, which lacks the file of the thread", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "dunlin-"));
  t.after(() => rmSync(directory, { recursive: true }));
  cpSync(built("cjs"), directory, { recursive: true, filter: (path) => !path.includes("rescue-thread") });
  const { urls, calls } = await cluster(t, (call, i) => (i < 2 ? call.refuse(503) : call.acknowledge()));
  assert.deepEqual(await runProgram(urls[0], "send(); raise();", join(directory, "index.js")), ["SIGTERM", ""]);
  assert.deepEqual(storedBy(calls.slice(2)), range(500));
});

test("a producer outlasts an outage of any length, and warns once", async (t) => {
  const { urls, calls } = await cluster(t, (call, i) => (i < 4 ? call.refuse(503) : call.acknowledge()));
  const code = `
    const { performance } = await import("node:perf_hooks");
    const now = performance.now.bind(performance);
    let skipped = 0;
    performance.now = () => now() + skipped;
    send();
    skipped = 24 * 3600 * 1000;
    clearInterval(running);`;
  const [status, said] = await runProgram(urls[0], code);
  assert.deepEqual([status, storedBy(calls.slice(4)), said.match(/keeps trying/g)?.length], [0, range(500), 1], said);
});

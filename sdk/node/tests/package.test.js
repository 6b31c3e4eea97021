// The package as other programs load it. These tests need "npm run build".
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { finished } from "node:stream/promises";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import * as esm from "dunlindb";
import { wishOf } from "../dist/consume/verdict.js";
import { cluster, outcomeOfNode, problem, range, runNode } from "./mock.js";

const require = createRequire(import.meta.url);
const root = fileURLToPath(new URL("..", import.meta.url));
const sent = (calls) => calls.flatMap((call) => call.events);

/** Makes a project that has this package, pino and Node's types, and returns its directory. */
function project(t, files) {
  const directory = mkdtempSync(join(tmpdir(), "dunlin-"));
  t.after(() => rmSync(directory, { recursive: true }));
  mkdirSync(join(directory, "node_modules"));
  symlinkSync(root, join(directory, "node_modules/dunlindb"));
  ["node_modules/pino", "node_modules/@types"].forEach((path) => symlinkSync(join(root, path), join(directory, path)));
  Object.entries(files).forEach(([name, text]) => writeFileSync(join(directory, name), text));
  return directory;
}

test("the two copies have the same exports, and recognize each other's classes", () => {
  const cjs = require("dunlindb");
  assert.notEqual(cjs.connect, esm.connect);
  assert.deepEqual(Object.keys(cjs).sort(), Object.keys(esm));
  const classes = Object.keys(esm).filter((name) => /^[A-Z]/.test(name));
  for (const name of classes) {
    const foreign = Object.create(cjs[name].prototype);
    const ancestors = classes.filter((other) => Object.prototype.isPrototypeOf.call(cjs[other].prototype, foreign));
    assert.deepEqual(classes.filter((other) => foreign instanceof esm[other]), ancestors);
  }
  class Invalid extends cjs.Park {}
  assert.deepEqual([wishOf(new Invalid()), new Invalid() instanceof Invalid, new cjs.Park() instanceof Invalid], ["park", true, false]);
  assert.equal(esm.stringify([new cjs.RawJson("1.0")]), "[1.0]");
});

test("TypeScript finds the types of both copies with module node16", async (t) => {
  const code = 'import { connect } from "dunlindb"; export const id: string = connect().newId();';
  const cwd = project(t, { "a.cts": code, "b.mts": code });
  await runNode([require.resolve("typescript/bin/tsc"), "--module", "node16", "--lib", "es2022", "--strict", "--skipLibCheck", "--noEmit", "a.cts", "b.mts"], { cwd });
});

function runLogger(t, url, transport, code) {
  const cwd = project(t, { "main.cjs": `const log = require("pino")({ transport: ${JSON.stringify(transport)} }); ${code}` });
  return runNode(["main.cjs"], { cwd, env: { DUNLIN_NODE: url } });
}

test("pino's transport stores all lines before the program ends, also at process.exit", async (t) => {
  const cases = [
    ["logs", { target: "dunlindb" }, ""],
    ["shop", { target: "dunlindb", options: { stream: "shop" } }, "process.exit(0);"],
    ["logs", { targets: [{ target: "dunlindb" }, { target: "pino/file" }] }, ""],
  ];
  for (const [stream, transport, ending] of cases) {
    const { urls, calls } = await cluster(t, (call) => call.acknowledge());
    assert.equal(await runLogger(t, urls[0], transport, `for (let i = 0; i < 50; i++) log.info({ i }); ${ending}`), "");
    assert.deepEqual(sent(calls).map((event) => [event.stream, event.data.i]), range(50).map((i) => [stream, i]));
  }
});

test("pino's transport stores all lines at a signal, which still ends the program", async (t) => {
  for (const signal of ["SIGTERM", "SIGINT"]) {
    const { urls, calls } = await cluster(t, (call, i) => (i < 2 ? call.refuse(503) : call.acknowledge()));
    const code = `
      const log = require("pino")({ transport: { target: "dunlindb" } });
      const waiting = setInterval(() => {
        if (process.listenerCount("${signal}") > 0) {
          clearInterval(waiting);
          require("node:assert").equal(require("node:inspector").url(), undefined, "a debugger's port is open");
          for (let i = 0; i < 500; i++) log.info({ i });
          process.kill(process.pid, "${signal}");
          setInterval(() => {}, 1000);
        }
      }, 10);`;
    const cwd = project(t, { "main.cjs": code });
    assert.deepEqual(await outcomeOfNode(["main.cjs"], { cwd, env: { DUNLIN_NODE: urls[0] } }), [signal, ""]);
    assert.deepEqual(sent(calls.slice(2)).map(({ data }) => data.i), range(500));
  }
});

test("pino's transport prints the lines that are refused, or left in an outage", async (t) => {
  const { urls } = await cluster(t, (call) => call.acknowledge(({ data }) => problem(data.status)));
  const stderr = await runLogger(t, urls[0], { target: "dunlindb" }, "log.info({ status: 500 }); log.info({ status: 503 });");
  assert.match(stderr, /"status":500.*the last failure: refused by the test.*"status":503/s);
});

test("the transport joins chunks to lines, flushes, and refuses an unknown option", async (t) => {
  const { urls, calls } = await cluster(t, (call) => call.acknowledge());
  assert.throws(() => esm.default({ node: urls }), esm.InputError);
  const stream = esm.default({ nodes: urls });
  Buffer.from('{"a":"港"}\nlast').forEach((byte) => stream.write(Buffer.of(byte)));
  await new Promise((resolve) => stream.flush(resolve));
  assert.equal(sent(calls).length, 1);
  await finished(stream.end());
  assert.deepEqual(sent(calls).map(({ data }) => data), [{ a: "港" }, "last"]);
});

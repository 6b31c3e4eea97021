// Host names, ports and certificates. The tests need all of 127/8, as Linux has it, and the command openssl.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomInt } from "node:crypto";
import dns from "node:dns";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import net from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout } from "node:timers";
import { setTimeout as sleep } from "node:timers/promises";
import tls from "node:tls";
import { Scope } from "../dist/core/scope.js";
import { Exchange } from "../dist/net/exchange.js";
import { Host } from "../dist/net/host.js";
import { readCa, Trust } from "../dist/net/trust.js";
import { client, cluster, failure, range } from "./mock.js";

const acknowledge = (call) => call.acknowledge();
const subnet = `127.33.${randomInt(100, 256)}`;
let lastHost = 0;
const newHost = () => `${subnet}.${++lastHost}`;

/** Resolves db.test to what an array holds at the time. */
function resolveTo(t, addresses, delayMs = 0) {
  const { lookup } = dns;
  return t.mock.method(dns, "lookup", (name, options, done) => {
    if (name !== "db.test") {
      return lookup(name, options, done);
    }
    setTimeout(done, delayMs, addresses.length === 0 ? new Error("no such name") : null, addresses.map((address) => ({ address, family: 4 })));
  });
}

function certificate(t, subject = "/CN=db.test") {
  const directory = mkdtempSync(join(tmpdir(), "dunlin-"));
  t.after(() => rmSync(directory, { recursive: true }));
  execFileSync("openssl", `req -x509 -newkey ed25519 -nodes -set_serial 1 -subj ${subject} -keyout key -out cert`.split(" "), { cwd: directory, stdio: "pipe" });
  const file = join(directory, "cert");
  return { file, cert: readFileSync(file, "utf8"), key: readFileSync(join(directory, "key")) };
}

async function listen(t, server, host, port) {
  server.on("connection", (socket) => socket.on("error", () => {}));
  await once(server.listen(port, host), "listening");
  t.after(() => server.close());
}

const responder = (respond) => net.createServer((socket) => socket.once("data", (bytes) => socket.end(respond(String(bytes)))));

test("each address of a name is a node, and requests keep the name", async (t) => {
  const hosts = range(3).map(newHost);
  const identity = certificate(t);
  const names = [];
  const serve = (call) => (names.push([call.headers.host, call.response.socket.servername]), call.refuse(503));
  const nodes = await Promise.all(hosts.map((host) => cluster(t, serve, { host, port: 7480, tls: identity })));
  resolveTo(t, hosts);
  await failure(client(t, { nodes: "db.test", ca: identity.cert, attempts: 3 }).get("b", "k"));
  assert.deepEqual(nodes.map(({ calls }) => calls.length), [1, 1, 1]);
  assert.deepEqual(names, hosts.map(() => ["db.test:7480", "db.test"]));
});

test("a trusted certificate for another name is refused", async (t) => {
  const host = newHost();
  const identity = certificate(t, "/CN=other.test");
  await cluster(t, acknowledge, { host, port: 7480, tls: identity });
  resolveTo(t, [host]);
  await assert.rejects(client(t, { nodes: "db.test", ca: identity.cert, attempts: 1 }).append("s", 1), /does not match/);
});

test("an address that refuses connections costs no attempt", async (t) => {
  const host = newHost();
  const { calls } = await cluster(t, (call) => call.refuse(503), { host, port: 7480 });
  resolveTo(t, [newHost(), host]);
  const error = await failure(client(t, { nodes: "db.test", attempts: 4 }).append("s", 1));
  assert.deepEqual([calls.length, error.status, error.mayBeApplied], [4, 503, false]);
});

test("a name is resolved again after a failure, and keeps its addresses if the resolver fails", async (t) => {
  const [old, moved] = range(2).map(newHost);
  const addresses = [];
  await cluster(t, (call) => (addresses.fill(moved), call.refuse(503)), { host: old, port: 7480 });
  const { calls } = await cluster(t, (call) => (addresses.pop() ? call.drop() : call.acknowledge()), { host: moved, port: 7480 });
  resolveTo(t, addresses);
  const db = client(t, { nodes: "db.test", attempts: 3 });
  await assert.rejects(db.append("s", 1), /no such name/);
  addresses.push(old);
  await db.append("s", 1);
  assert.equal(calls.length, 2);
});

test("a lookup that outlasts the limit on a connection costs no attempt, and is not repeated", async (t) => {
  const host = newHost();
  await cluster(t, acknowledge, { host, port: 7480 });
  const { mock } = resolveTo(t, [host], 5000); // the first name server is down
  await client(t, { nodes: "db.test", attempts: 1 }).append("s", 1);
  assert.equal(mock.calls.filter((call) => call.arguments[0] === "db.test").length, 1);
});

test("a failed connection starts a lookup", async (t) => {
  const [refusing, moved] = range(2).map(newHost);
  const { calls } = await cluster(t, acknowledge, { host: moved, port: 7480 });
  const addresses = [refusing];
  resolveTo(t, addresses, 500);
  const db = client(t, { nodes: "db.test", attempts: 1 });
  const refused = assert.rejects(db.get("b", "k"), /ECONNREFUSED/);
  await sleep(100);
  addresses.fill(moved);
  await refused;
  await sleep(600);
  await db.append("s", 1);
  assert.equal(calls.length, 1);
});

test("a port that serves HTTP is used as given, after one probe without credentials", async (t) => {
  const { db, calls } = await cluster(t, acknowledge, { host: newHost(), port: 7481, user: "u", password: "p" });
  await Promise.all([db.append("s", 1), db.put("b", "k", "")]);
  assert.deepEqual(calls.map((call) => "authorization" in call.headers), [false, true, true]);
});

test("each other listener of a node leads to its HTTP port", async (t) => {
  const host = newHost();
  const { calls } = await cluster(t, acknowledge, { host, port: 7490 });
  const listeners = {
    7491: tls.createServer(certificate(t, "/")),
    7492: responder((text) => (text === "\x16" ? "this port is for gossip" : "")),
    7493: responder(() => "HTTP/1.0 404 Not Found\r\n\r\nThis is the admin port of a Dunlin node"),
    9052: responder(() => "the lowest supported version is 3 and the greatest is 5"),
  };
  for (const [port, server] of Object.entries(listeners)) {
    await listen(t, server, host, Number(port));
    await client(t, { nodes: `${host}:${port}`, attempts: 1 }).append("s", 1);
  }
  assert.equal(calls.length, 4);
});

test("a refusal, silence, a foreign certificate and a misplaced listener prove nothing, and a port is probed again", async (t) => {
  const host = newHost();
  const { calls } = await cluster(t, acknowledge, { host, port: 7480 });
  await listen(t, tls.createServer(certificate(t)), host, 7481);
  await listen(t, responder(() => ""), host, 7482);
  await listen(t, responder(() => "This is the admin port of a Dunlin node"), host, 9042);
  const clients = [7481, 7482, 7483, 9042].map((port) => client(t, { nodes: `${host}:${port}`, attempts: 2 }));
  await Promise.all(clients.map((db) => assert.rejects(db.append("s", 1), /HTTP port.*7480/)));
  assert.equal(calls.length, 0);
  await listen(t, responder(() => "This is the admin port of a Dunlin node"), host, 7483);
  await clients[2].append("s", 1);
});

test("a call survives the admin port's refusal after a probe without a result", async (t) => {
  const host = newHost();
  await cluster(t, acknowledge, { host, port: 7480 });
  const page = "HTTP/1.0 404 Not Found\r\n\r\nThis is the admin port of a Dunlin node";
  const firstResponses = [""];
  await listen(t, responder(() => firstResponses.pop() ?? page), host, 7483);
  await client(t, { nodes: `${host}:7483` }).get("b", "k");
});

test("a certificate error has the CA's file read again", async (t) => {
  const [old, rotated] = range(2).map(() => certificate(t));
  const host = newHost();
  await cluster(t, acknowledge, { host, port: 7480, tls: rotated });
  resolveTo(t, [host]);
  const db = client(t, { nodes: "db.test", ca: old.file, attempts: 2 });
  await assert.rejects(db.append("s", 1), /certificate/);
  writeFileSync(old.file, rotated.cert);
  await db.append("s", 1);
});

test("a request that waits for a pooled connection gets the new CA too", async (t) => {
  const [old, rotated] = range(2).map(() => certificate(t));
  const host = newHost();
  await cluster(t, (call) => call.json({}), { host, port: 7480, tls: rotated });
  resolveTo(t, [host]);
  const named = new Host(new URL("https://db.test:7480"), new Trust(readCa(old.file)), 60_000, () => {});
  t.after(() => named.close());
  await named.prepare(new Scope(), named.nodes[0]);
  const [node] = named.nodes;
  node.pooled.maxSockets = 1;
  writeFileSync(old.file, rotated.cert);
  const [first, queued] = range(2).map(() => new Exchange(node, node.pooled, { method: "GET", target: "/" }, new Scope()).readAll());
  await Promise.all([assert.rejects(first, /certificate/), queued]);
});

test("an empty or half-written file keeps the old CA", (t) => {
  const [old, { cert }] = range(2).map(() => certificate(t));
  const trust = new Trust(readCa(old.file));
  const { context } = trust;
  for (const text of ["", cert.slice(0, 100), `${cert}--`, cert + old.cert.slice(0, 100)]) {
    writeFileSync(old.file, text);
    trust.reload();
    assert.equal(trust.context, context);
  }
});

// Scripted nodes on loopback ports, and clients that do not pause.
import { execFile } from "node:child_process";
import { EventEmitter, once } from "node:events";
import http from "node:http";
import https from "node:https";
import { Client } from "../dist/client.js";
import { readConfig } from "../dist/net/config.js";
import { appendLimits } from "../dist/write/batcher.js";

/** The time that every mock node reports. It is above 2^53, so a client that holds it in a number fails. */
export const nodeClock = 2n ** 53n + 1n;

/** One request to a mock node, with the ways to respond to it. */
class Call {
  constructor(request, response, body) {
    const url = new URL(request.url, "http://node");
    this.method = request.method;
    this.path = url.pathname;
    this.query = Object.fromEntries(url.searchParams);
    this.headers = request.headers;
    this.body = body;
    this.response = response;
    this.closed = once(response, "close");
  }

  get events() {
    return this.body.split("\n").filter(Boolean).map((line) => ({ stream: this.query.stream, ...JSON.parse(line) }));
  }

  json(value, status = 200, headers = {}) {
    this.response.writeHead(status, { "Content-Type": "application/json", ...headers }).end(JSON.stringify(value));
  }

  refuse(status, fields = {}) {
    this.json(problem(status, fields), status, { "Content-Type": "application/problem+json" });
  }

  /** Sends lines of NDJSON, and leaves the response open. */
  write(lines, headers = {}) {
    if (!this.response.headersSent) {
      this.response.writeHead(200, { "Content-Type": "application/x-ndjson", ...headers });
    }
    this.response.write(lines.map((line) => `${typeof line === "string" ? line : JSON.stringify(line)}\n`).join(""));
  }

  lines(lines, headers) {
    this.write(lines, headers);
    this.response.end();
  }

  /** Responds to an append. `judge` returns the problem of an event that is not stored. */
  acknowledge(judge = () => undefined) {
    const results = this.events.map((event, i) => ({ line: i + 1, id: event.id, status: judge(event) ? "error" : "ok", error: judge(event) }));
    if (this.query.ack === "each") {
      this.lines(results);
    } else if (results[0]?.error) {
      this.refuse(results[0].error.status, results[0].error);
    } else {
      this.json({ id: results.at(-1)?.id, timestamp: 1 }, 201);
    }
  }

  /** Responds as a gateway does by itself. */
  page(status) {
    this.response.writeHead(status, { "Content-Type": "text/html" }).end("<h1>Gateway</h1>");
  }

  /** Loses the response. */
  drop() {
    this.response.socket.destroy();
  }
}

export function problem(status, fields = {}) {
  return { type: "urn:dunlin:problem:test", title: "Refused", detail: "refused by the test", status, ...fields };
}

export function tellTime(response) {
  response.writeHead(200, { "Dunlin-Clock": String(nodeClock), "Content-Length": 0 }).end();
}

/** Lets reads and appends keep their permits until they end, however slow the machine is. */
export function keepPermits(t) {
  t.mock.property(appendLimits, "permitMs", 600_000);
}

export function client(t, options) {
  const config = readConfig({ timeout: "10m", ...options }, {});
  const db = new Client({ ...config, clockTimeoutMs: config.timeoutMs, pauseMinMs: 1, pauseMaxMs: 1, handlerPauseMs: 0.001, handlerPauseMaxMs: 20 });
  t.after(() => db.close({ signal: AbortSignal.abort() }).catch(() => {}));
  return db;
}

/** Starts nodes that pass each request to `serve(call, index)`, and each request for the time to `clock`. */
export async function cluster(t, serve, { nodes = 1, host = "127.0.0.1", port = 0, tls, clock = tellTime, ...options } = {}) {
  const calls = [];
  const arrivals = new EventEmitter();
  const urls = [];
  for (let node = 0; node < nodes; node++) {
    const server = (tls ? https : http).createServer({ ...tls }, async (request, response) => {
      if (request.method === "HEAD") {
        clock(response);
        return;
      }
      const chunks = await request.toArray().catch(() => undefined);
      if (chunks !== undefined) {
        const call = Object.assign(new Call(request, response, Buffer.concat(chunks).toString()), { node });
        serve(call, calls.push(call) - 1);
        arrivals.emit("call");
      }
    });
    server.keepAliveTimeout = 0;
    await once(server.listen(port, host), "listening");
    t.after(() => server.close().closeAllConnections());
    urls.push(`${tls ? "https" : "http"}://${host}:${server.address().port}`);
  }
  const db = client(t, { nodes: urls, ...options });
  /** Waits until a predicate holds, which it tests after each request. */
  const until = async (holds) => {
    while (!holds()) {
      await once(arrivals, "call");
    }
  };
  return { db, calls, urls, until };
}

/** Runs Node with arguments, and returns what it writes to stderr. */
export function runNode(args, options) {
  return new Promise((resolve, reject) => {
    const done = (error, stdout, stderr) => (error ? reject(new Error(stdout + stderr, { cause: error })) : resolve(stderr));
    execFile(process.execPath, args, { env: {}, ...options }, done);
  });
}

/** As runNode, for a program that may fail. It returns the exit code or the signal, and the output. */
export function outcomeOfNode(args, options) {
  return new Promise((resolve) => {
    execFile(process.execPath, args, { env: {}, ...options }, (error, stdout, stderr) => resolve([error?.signal ?? error?.code ?? 0, stdout + stderr]));
  });
}

export async function collect(iterable) {
  const items = [];
  for await (const item of iterable) {
    items.push(item);
  }
  return items;
}

/** Returns the error of a promise that must reject. */
export function failure(promise) {
  return promise.then(
    () => Promise.reject(new Error("the call has succeeded")),
    (error) => error,
  );
}

/** A promise, with the function that resolves it. */
export function gate() {
  let open;
  return Object.assign(new Promise((resolve) => (open = resolve)), { open });
}

export const range = (n) => Array.from({ length: n }, (_, i) => i);

/** Returns a function that gives the same integers below its argument for the same seed (xorshift). */
export function seeded(seed) {
  let state = seed;
  return (below) => {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    return (state >>> 0) % below;
  };
}

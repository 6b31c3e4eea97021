// Lets TestClients drive the Node client: program.mjs ATTEMPTS SECONDS. doc.go lists the commands.
import { createInterface } from "node:readline";
import * as dunlin from "dunlindb";
import pino from "pino";

const [attempts, seconds] = process.argv.slice(2).map(Number);
const db = dunlin.connect({ attempts: attempts || undefined, timeout: seconds * 1000 || undefined });

const kinds = [
  [dunlin.LoginError, "login"],
  [dunlin.PermissionError, "right"],
  [dunlin.ConditionFailedError, "condition"],
  [dunlin.BadRequestError, "invalid"],
  [dunlin.SupersededError, "superseded"],
  [dunlin.UnavailableError, "unavailable"],
  [dunlin.DunlinError, "other"],
];

function kindOf(error) {
  const cause = error instanceof dunlin.IncompleteError ? error.failures[0].error : error;
  if (cause.status === 413) return "too large";
  return kinds.find(([type]) => cause instanceof type)?.[1] ?? "foreign";
}

// The commands' own JSON carries large integers as marked strings, with no help from the package.
const mark = "bigint:";
function parse(line) {
  const marked = line.replace(/"(?:[^"\\]|\\.)*"|-?\d{16,}/g, (token) => (token[0] === '"' ? token : `"${mark}${token}"`));
  return JSON.parse(marked, (_, v) => (typeof v === "string" && v.startsWith(mark) ? BigInt(v.slice(mark.length)) : v));
}

function emit(c, field, value) {
  const marked = JSON.stringify({ n: c.n, [field]: value ?? null }, (_, v) => (typeof v === "bigint" ? mark + v : v));
  process.stdout.write(marked.replace(new RegExp(`"${mark}(-?\\d+)"`, "g"), "$1") + "\n");
}

const plain = ({ stream, id, type, data }) => ({ stream, id, type, data });
const replicasOf = (receipt) => receipt?.replicas.map(({ node, outcome, latencyMs }) => ({ node, outcome, responded: latencyMs !== undefined }));
const toWrite = (w) => (w.delete ? w : { ...w, value: Buffer.from(w.value, "base64"), ttl: w.ttl && `${w.ttl}s` });
const ifMatch = (c) => (c.if_match ? { ifMatch: c.if_match } : {});
const date = (text) => text && new Date(text);
const range = (c) => ({ since: date(c.since), until: date(c.until), desc: c.desc, limit: c.limit, r: c.r });

async function emitAll(c, events) {
  for await (const event of events) emit(c, "item", plain(event));
}

let handlerCalls = 0;
const returns = new Map();
const stops = new Map();

const commands = {
  append: (c) => db.append(c.stream, c.data, { type: c.type, w: c.w }),
  append_many: (c) => db.appendMany(c.events.values(), { w: c.w }),
  append_if: (c) => db.appendIf(c.stream, c.data, { last: c.last ?? null }),
  append_many_if: (c) => db.appendManyIf(c.stream, c.events.map(({ data }) => ({ data })), { last: c.last ?? null }),
  read: (c) => emitAll(c, db.read(c.stream, range(c))),
  query: (c) => emitAll(c, db.query(c.query, range(c))),
  query_metric: async (c) => (await db.queryMetric(c.query)).map((s) => ({ labels: s.labels, value: s.points[0].value })),
  put: (c) => db.put(c.bucket, c.key, Buffer.from(c.value, "base64"), { ...ifMatch(c), ifAbsent: c.if_absent, ttl: c.ttl && `${c.ttl}s`, w: c.w }),
  delete: (c) => db.delete(c.bucket, c.key, ifMatch(c)),
  list_keys: ({ bucket, prefix, r }) => Array.fromAsync(db.listKeys({ bucket, prefix, r }), ({ key }) => key),
  delete_stream: (c) => db.deleteStream(c.stream),
  return: (c) => returns.get(c.call)(c.fail),
  stop: (c) => stops.get(c.call).abort(),

  async get(c) {
    const value = await db.get(c.bucket, c.key, { r: c.r });
    return value && { value: value.data.toString("base64"), version: value.version, expires: value.expires };
  },

  async put_many(c) {
    try {
      return Array(await db.putMany(c.writes.map(toWrite), { w: c.w })).fill("");
    } catch (failed) {
      if (!(failed instanceof dunlin.WritesFailedError)) throw failed;
      return failed.results.map((error) => (error ? kindOf(error) : ""));
    }
  },

  async update(c) {
    const old = await db.get(c.bucket, c.key);
    await db.put(c.bucket, c.key, Buffer.from(c.value, "base64"), { expires: old.expires, ifMatch: old.version });
  },

  async receipts(c) {
    const found = [];
    const onReceipt = (receipt) => found.push(replicasOf(receipt));
    await db.append(c.stream, c.data, { w: "all", onReceipt });
    await Array.fromAsync(db.read(c.stream, { r: "all", onReceipt }));
    await db.put(c.bucket, c.key, "", { w: "all", onReceipt });
    await db.get(c.bucket, c.key, { r: "all", onReceipt });
    return found;
  },

  async list_streams({ prefix, after, limit, r }) {
    const listed = [];
    for await (const stream of db.listStreams({ prefix, after, limit, r, details: true })) listed.push(stream);
    return listed;
  },

  async erase(c) {
    const { at } = await (c.stream ? db.eraseStream(c.stream) : db.erasePrefix(c.prefix));
    return db.erasures({ at });
  },

  // Nothing closes the producer, because flush alone must have stored the events.
  async produce(c) {
    const producer = db.producer({ w: c.w, retryFor: attempts ? attempts * 1000 : undefined });
    for (const { stream, data } of c.events) producer.send(stream, data);
    await producer.flush();
  },

  async tail(c) {
    let events = 0;
    for await (const item of db.tail({ stream: c.stream, prefix: c.prefix, after: c.after })) {
      emit(c, "item", item.kind === "watermark" ? { after: item.after } : plain(item));
      if (item.kind === "event" && ++events === c.limit) return;
    }
  },

  consume(c) {
    const stop = new AbortController();
    stops.set(c.n, stop);
    async function handle(events) {
      const call = handlerCalls++;
      const fails = new Promise((resolve) => returns.set(call, resolve));
      emit(c, "item", { call, events: events.map(plain) });
      if (await fails) throw new Error("the handler has met poison");
    }
    return db.consume(c.group, handle, { batchSize: c.batch_size, attempts: c.attempts, deadLetter: c.dead_letter, signal: stop.signal });
  },

  async log(c) {
    const logger = pino(db.logDestination(c.stream));
    for (const message of c.messages) logger.info("%s", message);
    await new Promise((resolve, reject) => logger.flush((error) => (error ? reject(error) : resolve())));
  },

  async flood(c) {
    const end = performance.now() + c.seconds * 1000;
    let appends = 0;
    async function caller(_, number) {
      for (const stream = c.stream + number; performance.now() < end; appends++) await db.append(stream, c.data);
    }
    await Promise.all(Array.from({ length: c.callers }, caller));
    return appends;
  },
};

async function answer(c) {
  try {
    emit(c, "result", await commands[c.op](c));
  } catch (error) {
    const kind = kindOf(error);
    const message = kind === "foreign" ? error.stack : error.message;
    emit(c, "error", { kind, may_be_applied: error.mayBeApplied, message, replicas: replicasOf(error.receipt) });
  }
}

for await (const line of createInterface({ input: process.stdin })) void answer(parse(line));
process.exit(0); // tails and workers would run on

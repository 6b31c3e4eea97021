// The Node client's part in the cases, with the arguments, input and output of client.py.
import { readFileSync } from "node:fs";
import { connect } from "../../../sdk/node/dist/index.js";

const [feature = "", name = "", ...more] = process.argv.slice(2);
const db = connect();
/** @type {string[]} */
const marks = [];
const lines = () => readFileSync(0, "utf8").trim().split("\n");
const records = () => lines().map((line) => JSON.parse(line));

/** @param {{data: unknown}} event */
function note(event) {
  marks.push(/** @type {{mark: string}} */ (event.data).mark);
}

/** @param {{data: Uint8Array, expires?: unknown} | undefined} value */
function noteValue(value) {
  if (value?.expires) marks.push(new TextDecoder().decode(value.data));
}

/** @type {Record<string, () => Promise<unknown>>} */
const features = {
  async read() {
    for await (const event of db.read(name)) note(event);
  },
  async query() {
    for await (const event of db.query(name, { since: more[0], until: more[1] })) note(event);
  },
  async tail() {
    for await (const item of db.tail({ prefix: name, after: "start" })) {
      if (item.kind === "event") note(item);
      if (marks.length === Number(more[0])) return;
    }
  },
  consume() {
    const stop = new AbortController();
    return db.consume(name, (events) => {
      events.forEach(note);
      if (marks.length >= Number(more[0])) stop.abort();
    }, { signal: stop.signal });
  },
  async get() {
    for (const key of lines()) noteValue(await db.get(name, key));
  },
  async "get-many"() {
    (await db.getMany(name, lines())).forEach(noteValue);
  },
  async "list-keys"() {
    for await (const key of db.listKeys({ bucket: name })) marks.push(key.key);
  },
  "put-many": () => db.putMany(lines().map((value) => ({ bucket: name, key: JSON.parse(value).mark, value, ttl: "24h" }))),
  async append() {
    for (const data of records()) await db.append(name, data);
  },
  async "append-if"() {
    /** @type {string | null} */
    let last = null;
    for (const data of records()) ({ id: last } = await db.appendIf(name, data, { last }));
  },
  "append-many": () => db.appendMany(records().map((data) => ({ stream: name, data }))),
  async produce() {
    const producer = db.producer();
    for (const data of records()) {
      await producer.ready();
      producer.send(name, data);
    }
    await producer.close();
  },
};

await features[feature]();
await db.close();
console.log(marks.join("\n"));

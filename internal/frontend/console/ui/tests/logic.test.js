// The console's pure functions, without a browser.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { load } from "./load.js";

const { indent, rawMember } = await load("json.ts");
const { rates, whyNoReadLatency } = await load("overview/rates.ts");
const { mayErase, mayList, mayOnBucket, mayOnStream } = await load("permissions.ts");
const { earlierPoints } = await load("overview/history.ts");
const { exampleFor, lossOf } = await load("query/statement.ts");
const { shellLocation, shellWord } = await load("operate/shell-word.ts");
const format = await load("format.ts");

test("JSON is laid out as JSON.stringify does it, with its text unchanged", () => {
  const laidOut = (json) => indent(json).map((token) => token.text).join("");
  for (const value of [null, -1.5e-7, 'a "b", {c}: \\', [], {}, [[], {}, [1, { "": [true] }]], { data: { "a:": "\u2028\n" } }]) {
    assert.equal(laidOut(JSON.stringify(value, null, "\t")), JSON.stringify(value, null, 2));
    assert.equal(rawMember(JSON.stringify({ type: "data", x: { data: 1 }, data: value, z: 2 }), "data"), JSON.stringify(value));
  }
  assert.equal(laidOut('{"2":1.10,"1":9007199254740993}'), '{\n  "2": 1.10,\n  "1": 9007199254740993\n}');
});

test("rates add up over members, and leave out one that has restarted or just appeared", () => {
  const node = (uptime, written, writes = {}) => ({ uptime_seconds: uptime, rows_written: written, rows_read: 0, failed: 0, writes, reads: {} });
  const before = { a: node(10, 100, { "-80": 5 }), b: node(50, 0), restarted: node(99, 5), reset: node(1, 0, { 8: 9 }) };
  const after = { a: node(12, 300, { "-80": 103 }), b: node(54, 40, { "-8": 2 }), restarted: node(1, 900), fresh: node(5, 900), reset: node(2, 0, { 16: 500 }) };
  assert.deepEqual(rates(before, after), { written: 110, read: 0, failed: 0, writeP50: 2 ** -10, writeP99: 0.5, readP50: null, readP99: null });
  assert.equal(rates({}, after).written, null);
});

test("an empty chart of read latency denies no reads that the throughput shows", () => {
  assert.equal(whyNoReadLatency([{ read: 0 }, { read: null }, {}]), "No reads");
  assert.equal(whyNoReadLatency([{ read: 0 }, { read: 634 }]), "Tails and scans are not timed");
});

test("the nodes' earlier readings become points, whatever their uptimes", () => {
  const reading = (uptime, written) => ({ uptime_seconds: uptime, rows_written: written, rows_read: 0, failed: 0, writes: {}, reads: {} });
  const members = {
    old: { ...reading(9050, 700), earlier: [reading(9000, 0), reading(9020, 200), reading(9040, 600)] },
    young: { ...reading(26, 66), earlier: [reading(0, 0), reading(20, 60)] },
    withoutHistory: reading(50, 5000),
  };
  const points = earlierPoints(1000, members).map((p) => [p.time, p.cluster.written, p.members.young.written]);
  assert.deepEqual(points, [[970, 10, null], [992, 23, 3], [1000, 11, 1]]);
  assert.deepEqual(earlierPoints(1000, { withoutHistory: members.withoutHistory }), []);
});

const keys = {
  "shop.orders": { partition: ["region", "customer"], clustering: ["day", "Id"] },
  "shop.users": { partition: ["id"], clustering: [] },
};
const lossIn = (statement) => lossOf(statement, "shop", async (table) => keys[table]);

test("destructive statements are recognized behind comments, in any case", async () => {
  const asks = ["drop table t", "\n\tTrUnCaTe t;", "-- a\rDROP KEYSPACE k", "// select\ntruncate t", "/* select\n-- */DROP/**/ROLE r", "/*/ x */ drop index i", "alter table t\ndrop c"];
  const runs = ["", "SELECT drop FROM t", "/* DROP */ SELECT 1", "-- TRUNCATE t", "INSERT INTO t (a) VALUES ('DROP')", "ALTER TABLE t ADD dropped int"];
  for (const statement of [...asks, ...runs]) {
    assert.equal((await lossIn(statement)) !== undefined, asks.includes(statement), statement);
  }
});

test("the question says what a statement deletes", async () => {
  for (const [statement, what, undoable] of [
    ["truncate Orders", "all rows of the table shop.orders", true],
    ['TRUNCATE TABLE a . "Mixed ""case"""', 'all rows of the table a.Mixed "case"', true],
    ["drop /* table x */ columnfamily if exists t;", "the table shop.t, with all its rows", true],
    ["DROP KEYSPACE IF EXISTS k", "the keyspace k, with all its tables and their rows", true],
    ["drop role ann", "the role ann"],
    ["alter table t drop (a, b)", "the values of the dropped columns, in all rows of shop.t"],
    ["ALTER TABLE dunlin.events WITH windows = {'retention': '1d'}", "the oldest rows of dunlin.events, if the new retention period is shorter"],
    ["ALTER TABLE t WITH windows = {$$retention$$: '1d'}", "the oldest rows of shop.t, if the new retention period is shorter"],
    ["ALTER TABLE t WITH comment = 'do not drop'"],
  ]) {
    const loss = await lossIn(statement);
    assert.deepEqual([loss?.what, loss?.undoable], [what, undoable], statement);
  }
});

test("a DELETE needs a question unless it names one row, also in a batch", async () => {
  const partition = "DELETE FROM orders WHERE region = 'eu' AND customer = 7";
  const row = `${partition} AND day = 1 AND "Id" = 2`;
  const whole = "all rows of a partition of shop.orders";
  const range = "a range of rows of shop.orders";
  const batch = (...statements) => `BEGIN UNLOGGED BATCH USING TIMESTAMP 1 ${statements.join(" ")} APPLY BATCH`;
  for (const [statement, what] of [
    [row],
    [`${partition} AND (day, "Id") = (1, 2) IF EXISTS`],
    ["delete from Users using timestamp 5 where ID = 1"],
    ["DELETE note FROM orders WHERE region = 'eu' AND customer = 7"],
    [batch(row, `UPDATE users SET a = '${partition.replaceAll("'", "''")}' WHERE id = 1;`, `/* ${partition} */`)],
    [partition, whole],
    [`/* a */ delete/**/from "shop" . orders where region='eu'and customer=7;`, whole],
    [`${partition} -- AND day = 1 AND "Id" = 2`, whole],
    [`${partition} IF day = 1 AND "Id" = 2`, whole],
    [`DELETE FROM orders WHERE customer = 7 AND region = $$ AND day = 1 AND "Id" = 2$$`, whole],
    ["DELETE FROM orders WHERE region = 'eu' AND customer IN (7, 8)", "all rows of several partitions of shop.orders"],
    [`${partition} AND day = 1`, range],
    [`${partition} AND day = 1 AND "Id" >= 2`, range],
    [`${partition} AND day = 1 AND "Id" != 2`, range],
    [`${partition} AND day = 1 AND "Id" BETWEEN 2 AND 3`, range],
    [`${partition} AND (day, "Id") <= (1, 2)`, range],
    ["DELETE FROM users WHERE id IN (1, 2)", "several rows of shop.users"],
    ["DELETE FROM other.orders WHERE a = 1", "all matching rows of other.orders"],
    [batch(partition, `UPDATE orders SET a = 1 WHERE day = 1 AND "Id" = 2`), whole],
    [batch("INSERT INTO users (id, a) VALUES (1, $$'$$)", partition), whole],
    [batch(`UPDATE users SET a = 1 WHERE id = 1.5${partition}`), whole],
    [batch(partition, row, `${partition};`, `${partition} AND day < 3`), `all rows of several partitions of shop.orders and ${range}`],
  ]) {
    assert.deepEqual(await lossIn(statement), what && { what }, statement);
  }
});

test("the example statement follows the user's grants", () => {
  const example = (right, on) => exampleFor({ protected: true, user: "u", grants: [{ right, on }] });
  assert.equal(example("read", "*"), "SELECT * FROM dunlin.events LIMIT 10");
  assert.equal(example("read", "o'clock"), "SELECT * FROM dunlin.events WHERE stream = 'o''clock' LIMIT 10");
  assert.match(example("read", "a/*"), /system_schema/);
  assert.match(example("append", "*"), /system_schema/);
});

test("a shell reads a quoted word as it was", () => {
  for (const word of ["s3://bucket/a", "", "a b", "it's", "$HOME `echo x` \\ \" ; * ~ #"]) {
    assert.equal(execFileSync("sh", ["-c", `printf '[%s]' ${shellWord(word)}`], { encoding: "utf8" }), `[${word}]`);
  }
  assert.equal(shellLocation("--full"), "./--full");
});

test("permissions are read as the node writes them", () => {
  const user = (right, on) => ({ protected: true, user: "u", grants: [{ right, on }] });
  assert.ok(mayOnStream(user("write", "a/*"), "append", "a/b"));
  assert.ok(!mayOnStream(user("write", "a/*"), "read", "a/b"));
  assert.ok(mayOnStream(user("read", "stream:a*"), "read", "a*"));
  assert.ok(!mayOnStream(user("read", "stream:a*"), "read", "ab"));
  assert.ok(mayList(user("read", "*"), "") && mayList(user("read", "keyspace:dunlin"), ""));
  assert.ok(!mayList(user("read", "a"), "a") && !mayList(user("read", "table:dunlin.kv"), ""));
  const readsCarts = (on) => mayOnBucket(user("read", on), "read", "carts");
  assert.ok(["table:dunlin.kv", "bucket:carts", "bucket:car*", "bucket:*"].every(readsCarts));
  assert.ok(!["*", "carts", "bucket:car", "bucket:car\\*", "stream:bucket:carts", "prefix:bucket:"].some(readsCarts));
  assert.ok(!mayOnStream(user("read", "bucket:*"), "read", "bucket:a") && mayOnStream(user("read", "prefix:bucket:"), "read", "bucket:a"));
  assert.ok(mayErase(user("write", "a")) && !mayErase(user("append", "a")) && !mayErase(user("write", "bucket:a")));
});

test("sizes and times", () => {
  assert.deepEqual([0, 1023, 1536, 1010 * 2 ** 20].map(format.bytes), ["0 B", "1023 B", "1.5 KiB", "1010 MiB"]);
  assert.deepEqual([-1, 59.6, 3605, 90_000].map(format.duration), ["0s", "1m", "1h", "1d 1h"]);
  assert.deepEqual([1, 7.5, 7.99, 30].map((days) => format.period(days * 86_400)), ["1 day", "7d 12h", "7d 23h", "30 days"]);
  assert.deepEqual([0.00042, 0.0846, 2.5].map(format.latency), ["0.42 ms", "84.6 ms", "2.5 s"]);
});

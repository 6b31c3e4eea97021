import assert from "node:assert/strict";
import { test } from "node:test";
import { runInNewContext } from "node:vm";
import { cutError } from "../dist/consume/protocol.js";
import { checkId, Ids, timeOfId } from "../dist/core/ids.js";
import { cutMember, members } from "../dist/core/json.js";
import { durationMs, formatTime, parseBound, parseTime, WallClock } from "../dist/core/time.js";
import { InputError, parse, RawJson, stringify } from "../dist/index.js";
import { LineSplitter } from "../dist/net/lines.js";
import { decodePushed } from "../dist/read/pushed.js";
import { range, seeded } from "./mock.js";

const randomTime = (random) => BigInt(random(2 ** 32)) * 10_000_000n + BigInt(random(1e7));

/** Orders ids as nodes do: by time, and then by their last eight bytes as signed numbers. */
function sortsBefore(a, b) {
  const signed = (id) => Buffer.from(id.slice(19).replace("-", ""), "hex").map((byte) => byte ^ 0x80);
  return timeOfId(a) === timeOfId(b) ? Buffer.compare(signed(a), signed(b)) < 0 : timeOfId(a) < timeOfId(b);
}

test("ids keep their time, and sort in the order in which they were made", () => {
  const random = seeded(1);
  for (let i = 0; i < 5000; i++) {
    const time = randomTime(random);
    const ids = new Ids(random(2 ** 30), 2 ** random(32) - 1); // each bit of the counter gets its carry
    const [first, second] = [ids.next(time), ids.next(time)];
    assert.equal(timeOfId(checkId("id", first.toUpperCase())), time);
    assert.ok(sortsBefore(first, second), `${first} ${second}`);
    assert.ok(sortsBefore(second, new Ids(random(2 ** 30)).after(second, i % 2 ? time : randomTime(random))));
    assert.equal(parseTime("time", formatTime(time)), time);
  }
  assert.notEqual(new Ids(7, 2 ** 32).next(0n), new Ids(7).next(0n));
});

test("times and durations", () => {
  assert.equal(formatTime(parseTime("t", "2020-01-02T03:04:05.123456789+01:00")), "2020-01-02T02:04:05.1234567Z");
  assert.equal(formatTime(parseTime("t", "2020-01-02 03:04z")), "2020-01-02T03:04:00Z");
  for (const local of ["2020-01-02 03:04", "2026-12-30T10:00:00", "2026-12-30T10:00:00.5"]) {
    assert.throws(() => parseTime("t", local), /InputError: .*no zone/);
    assert.throws(() => parseBound("t", local, 0n), /InputError: .*no zone/);
  }
  assert.equal(formatTime(parseBound("t", "1h30m", parseTime("t", "2020-01-02"))), "2020-01-01T22:30:00Z");
  assert.equal(parseBound("t", new Date(-1), 0n), 0n);
  assert.equal(durationMs("d", "1.5s500ms"), 2000);
  for (const bad of [new Date(NaN), 1767225600, "2026-02-30", "2026-13-01", "01/02/2026", "", null]) {
    assert.throws(() => parseTime("t", bad), InputError);
  }
  for (const bad of [0, -1, NaN, Infinity, "60", "1 h", "-1h", 5n]) {
    assert.throws(() => durationMs("d", bad), InputError);
  }
});

test("the wall clock has fractions of milliseconds, and follows only large steps back", () => {
  const clock = new WallClock();
  const readings = [[9000, 5], [9000, 5.25], [8990, 6], [9500, 7], [3000, 8]];
  assert.deepEqual(readings.map(([wall, monotonic]) => Number(clock.now(wall, monotonic)) / 1e4), [9000, 9000.25, 9000.25, 9500, 3000]);
});

function randomValue(random, depth) {
  const pieces = ['"', "\\", "\\\\", "12345678901234567890", ",", ":", "{", "]", "\n", "\ud800", "😀", "$&", "__proto__", " "];
  const text = () => range(random(4)).map(() => pieces[random(pieces.length)]).join("");
  const sign = random(2) ? 1 : -1;
  const kinds = [
    text,
    () => [null, true, false][random(3)],
    () => sign * (Number.MAX_SAFE_INTEGER - random(3)),
    () => BigInt(sign) * (2n ** BigInt(53 + random(2) * random(80)) + BigInt(random(3))),
    () => (sign * (random(2 ** 32) + 0.5)) / 3 ** random(40),
    () => range(random(4)).map(() => randomValue(random, depth - 1)),
    () => Object.fromEntries(range(random(4)).map(() => [text(), randomValue(random, depth - 1)])),
  ];
  return kinds[random(depth > 0 ? 7 : 5)]();
}

// JSON.parse of Node 26.10 returns the first name for both, which is why package.json requires a later release.
test("a name with a backslash does not replace the names of later objects", () => {
  assert.deepEqual([String.raw`{"id":0,"\\":1}`, String.raw`{"id":0,"\n":1}`].map((text) => Object.keys(parse(text))[1]), ["\\", "\n"]);
});

test("only an integer beyond the safe ones becomes a bigint", () => {
  const text = '[9007199254740991, -9007199254740992, 12345678901234567890.0, 12345678901234567e3, ":12345678901234567890", {"a":1,"a":9007199254740993}]';
  assert.deepEqual(parse(text), [9007199254740991, -9007199254740992n, 12345678901234567000, 12345678901234567e3, ":12345678901234567890", { a: 9007199254740993n }]);
  assert.equal(parse("9".repeat(400)), 10n ** 400n - 1n);
});

test("JSON values survive, and keep their text within an object", () => {
  const random = seeded(2);
  for (let i = 0; i < 5000; i++) {
    const value = randomValue(random, 3);
    const text = stringify(value);
    assert.deepEqual(parse(Buffer.from(text).toString()), value, text);
    assert.deepEqual([...members(`{"a": ${text} ,"data":${text}}`)], [["a", text], ["data", text]]);
    const before = `{"a":{"data":${text}},"b":"data","data" :`;
    assert.deepEqual(cutMember(`${before} ${text}}`, '"data"'), { value: text, rest: `${before}0}` });
    assert.deepEqual(cutMember(`{"data":${text},"z":${text}}`, '"data"'), { value: text, rest: `{"data":0,"z":${text}}` });
    assert.deepEqual(parse(` [\n${text}, ${text}]`), [value, value], text);
  }
});

test("JSON refuses what it would lose", () => {
  const cycle = {};
  cycle.self = cycle;
  for (const bad of [NaN, -Infinity, Buffer.of(1), new Map([[1, 2]]), new Set([1]), new Error("x"), new Date(NaN), Promise.resolve(), cycle]) {
    assert.throws(() => stringify(bad), InputError);
    assert.throws(() => stringify({ a: [bad] }), InputError);
  }
  assert.throws(() => stringify(undefined), InputError);
  assert.throws(() => new RawJson('1,"stream":"other"'), InputError);
  assert.throws(() => parse("[012345678901234567890]"), SyntaxError);
  const value = { at: new Date(0), none: undefined, raw: new RawJson('\n[1.10,\n"\ud800"] ') };
  assert.equal(stringify(value), '{"at":"1970-01-01T00:00:00.000Z","raw":[1.10, "\\ud800"]}');
});

test("no object that has content becomes {}", () => {
  class Hidden {
    #total = 40;
    get total() {
      return this.#total;
    }
  }
  const { Headers, URLSearchParams, DOMException } = globalThis;
  const opaque = [new Headers({ a: "1" }), new URLSearchParams("a=1"), new DOMException("slow"), new Set([1]).keys(), new WeakMap(), new Hidden()];
  const converted = [new Map([[1, 2]]), new Date(0), Uint8Array.of(1), NaN].map((result) => ({ toJSON: () => result }));
  for (const bad of [...opaque, ...converted, Object.create({ a: 1 }), Object.assign(new Error("x"), { code: 1 }), new Number(NaN)]) {
    assert.throws(() => stringify({ a: bad }), { name: "InputError", message: /the field "a"/ });
  }
  class Order {
    total = 40;
  }
  const map = Object.assign(new Map(), { toJSON: () => ({}) });
  const good = [{}, Object.create(null), runInNewContext("({})"), new Order(), new URL("http://a/"), map, new String(""), new Number(1), new RawJson("1e999")];
  assert.equal(stringify(good), '[{},{},{},{"total":40},"http://a/",{},"",1,1e999]');
});

test("lines do not depend on where chunks end", () => {
  const random = seeded(3);
  const lines = range(300).map((i) => "é港😀\u2028".repeat(1 + (i % 9)));
  const bytes = Buffer.from(`${lines.join("\n")}\n\nunfinished`);
  const splitter = new LineSplitter();
  const found = [];
  for (let start = 0, end; start < bytes.length; start = end) {
    end = start + 1 + random(60);
    found.push(...splitter.push(bytes.subarray(start, end)));
  }
  assert.deepEqual(found, lines);
});

test("a long error is cut between characters", () => {
  assert.equal(cutError("港".repeat(1000)), `${"港".repeat(340)}…`);
  assert.equal(cutError("a\ud800"), "a\ufffd");
});

test("pushed lines", () => {
  const stream = 'loki/a%20b/p%28/{app="c\\",",namespace="p("}';
  const name = { tenant: "a b", labels: { app: 'c",', namespace: "p(" } };
  assert.deepEqual(decodePushed(stream, '"paid"'), { ...name, line: "paid", metadata: {} });
  assert.deepEqual(decodePushed(stream, '[{"n": 1.0},{"trace":"4b"}]'), { ...name, line: '{"n": 1.0}', metadata: { trace: "4b" } });
  assert.equal(decodePushed(stream, "[1,2]").line, "[1,2]");
  for (const ordinary of ["orders", 'loki/t/dev/{namespace="prod"}', 'loki/t/-/{b="1",a="1"}', 'loki/%/-/{a="1"}', 'loki/t/-/{a="1"x}']) {
    assert.equal(decodePushed(ordinary, '"x"'), undefined, ordinary);
  }
});

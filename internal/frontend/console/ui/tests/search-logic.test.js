// The pure functions of the Search view and of the folders, without a browser.
import assert from "node:assert/strict";
import { test } from "node:test";
import { load } from "./load.js";

const { countQuery, errorOffset, highlighter, logQuery, parseScope } = await load("search/logql.ts");
const { isLogQuery, thresholdOf } = await load("search/outline.ts");
const { formatTime, parseTime, resolve } = await load("search/range.ts");
const { coarsen, histogram, scale, sum } = await load("search/series.ts");
const { idFields, sameIdSearch } = await load("search/same.ts");
const { fitWindows } = await load("search/windows.ts");
const { listEntries, sorted, streamsPerPage } = await load("streams/folders.ts");
const { preview } = await load("streams/preview.ts");
const { levelOfEvent } = await load("streams/level.ts");
const { indent, matchesInJSON, members, multilineTexts } = await load("json.ts");

test("filters become LogQL, in which their text is only text", () => {
  const query = (streams, more) => logQuery({ scope: parseScope(streams), ...more });
  assert.equal(query(""), '{stream=~".+"}');
  assert.equal(query("a.b/"), "{stream=~`a\\.b/.*`}");
  assert.equal(query("`.*"), '{stream=~"`\\\\..*"}');
  assert.equal(query('a"}', { type: "\\", text: "x\n" }), '{stream="a\\"}", type="\\\\"} |= "x\\n" or "x\\\\n"');
  assert.equal(query("*", { text: "a|b", ignoreCase: true }), '{stream=~".+"} |~ `(?i)a\\|b`');
  assert.deepEqual(["# {\n {a}", "({a})", "sum({a})", "# {\n1"].map(isLogQuery), [true, true, false, false]);
  assert.equal(countQuery('{a} | line_format "|" # x', 5), "sum by (type) (count_over_time({a} \n| drop __error__ [5ms]))");
});

test("line filters are highlighted, with no expression that could backtrack", () => {
  const found = (query, text) => text.match(highlighter(query));
  assert.deepEqual(found('{s="x"} |= "a." or `b` != "c" or "d" | json | e="f"', "x a. ab c d f"), ["a.", "b"]);
  assert.deepEqual(found("{s} |~ `(?i)time.*out|5\\d\\d`", "TIMED out: 503"), ["TIME", "out", "503"]);
  assert.equal(highlighter('{s} |~ "(a+)+$" |= ""'), undefined);
  assert.equal(highlighter('{s} |~ "(ab|ab){9}cd?"').source, "ab|ab|c");
});

test("keywords may be in capitals", () => {
  assert.equal(highlighter('{s} |= "a" OR "b"').source, "a|b");
  assert.equal(countQuery('{a} | LINE_FORMAT "x"', 5), countQuery("{a} ", 5));
});

test("a match is shown whatever its spelling in JSON", () => {
  const marks = (json, text) => [...matchesInJSON(json, highlighter(`{s} |= \`${text}\``))].map((range) => json.slice(...range));
  assert.deepEqual(marks(String.raw`"\tM\u00FCller\n\\ Müller"`, "Müller"), [String.raw`M\u00FCller`, "Müller"]);
  assert.deepEqual(marks(String.raw`"\/a\/\/a\/"`, "/a/"), [String.raw`\/a\/`, String.raw`\/a\/`]);
  assert.deepEqual(marks(String.raw`"\ud83d\ude80 C:\\Temp"`, "🚀 C:\\T"), [String.raw`\ud83d\ude80 C:\\T`]);
  assert.deepEqual(marks(String.raw`"M\u00fcller"`, "u00fc"), ["u00fc"]);
  assert.deepEqual(marks(String.raw`"M\\u00fcller"`, "Müller"), []);

  const first = (data, pattern) => preview(data, members(data), [], pattern)[0].text;
  assert.equal(first(String.raw`{"name":"M\u00fcller"}`, /Müller/g), '{"name":"Müller"}');
  assert.equal(first(String.raw`{"msg":"hello","to":["M\u00fcller"]}`, /Müller/g), '["Müller"]');
  assert.equal(first(String.raw`{"msg":"M\u00fcller"}`, /u00fc/g), String.raw`M\u00fcller`);
});

test("only strings of several lines are shown as lines", () => {
  const texts = (json) => multilineTexts(indent(json));
  assert.deepEqual(texts(String.raw`{"log":"one\n","path":"C:\\new","errors":[{"stack":"a\n\tb\n"}]}`), [{ name: "stack", text: "a\n\tb" }]);
  assert.deepEqual(texts(String.raw`"a\u000ab"`), [{ name: undefined, text: "a\nb" }]);
});

test("an event's level is that of its type, or else of its OTLP record", () => {
  const level = (type, members) => levelOfEvent({ type, data: `{"body":{"severity_number":1},${members}}` });
  assert.equal(level("FINE", '"severity_number":17'), "debug");
  assert.deepEqual([0, 12, 13, 17, 24, 25].map((n) => level("login", `"severity_number":${n}`)), [undefined, "info", "warn", "error", "fatal", undefined]);
  assert.equal(level("login", '"severity":"SEVERE","event_name":"login"'), "error");
  assert.equal(level("config", '"severity":"alert"'), undefined);
});

test("an error's column counts characters", () => {
  assert.equal(errorOffset("😀 x", { line: 1, column: 3 }), 3);
  assert.equal(errorOffset("a\n😀 x", { line: 2, column: 3 }), 5);
  assert.equal(errorOffset("a", {}), undefined);
});

test("times are UTC, and only a range that ends now is rounded", () => {
  const now = Date.UTC(2026, 2, 14, 7, 0, 30);
  for (const text of ["2026-03-14 06:00", "2026-03-14 06:00:10", "2026-03-14 06:00:00.010"]) {
    assert.equal(formatTime(parseTime(text, now)), text);
  }
  assert.equal(parseTime("2026-03-14T08:00:30+01:00", now), now);
  for (const text of ["01/02/2026", "2026-02-30", "2026-13-01", "1969-01-01", "now-1", ""]) {
    assert.throws(() => parseTime(text, now), /is not a time/);
  }
  assert.deepEqual(resolve("now-1h", undefined, now), { from: now - 3_630_000, to: now + 30_000, step: 60_000 });
  assert.deepEqual(resolve("now-1h", "now", now), { from: now - 3_600_000, to: now, step: 60_000 });
  assert.throws(() => resolve("now", "now-1h", now), /ends before/);
});

test("a histogram of many types keeps the errors apart, and loses no event", () => {
  const common = Array.from({ length: 20 }, (_, i) => ({ labels: { type: `t${i}` }, values: Object.assign([], { [i]: 10 }) }));
  const plotted = histogram([...common, { labels: { type: "error" }, values: [1] }]);
  assert.deepEqual([plotted[0].name, plotted.at(-1).name], ["error", "14 other types"]);
  assert.equal(sum(plotted.map(({ values }) => sum(values))), 201);
  assert.deepEqual([scale(0, 1, true), scale(-3, 12, false), scale(Infinity, -Infinity, false)], [[0, 1], [-5, 0, 5, 10, 15], [0, 1]]);
});

test("a preview shows the match, wherever it is in the data", () => {
  const data = `{"n":9007199254740993,"msg":"${"x".repeat(900)} late","a":{"b":"id-1"}}`;
  const first = (pattern) => preview(data, members(data), [], pattern)[0];
  assert.deepEqual(first(/id-1/g), { name: "a.b", text: "id-1" });
  assert.match(first(/late/g).text, /^…x{23} late$/);
  assert.match(first(/"n":9/g).text, /^\{"n":9007199254740993/);
});

/** Lists names as the API does. */
function lister(names) {
  return async (after = "") => {
    const rest = names.toSorted().filter((name) => name > after);
    const streams = rest.slice(0, streamsPerPage).map((stream) => ({ stream, events: 2, bytes: 3, last: "", about: false }));
    return { streams, next: rest.length > streamsPerPage ? streams.at(-1).stream : null };
  };
}
const numbered = (prefix, length) => Array.from({ length }, (_, i) => `${prefix}${i}`);

test("a folder's totals are exact, or marked as lower bounds", async () => {
  const brief = ({ entries }) => sorted(entries).map(({ stream, events, partial }) => `${stream} ${partial ? "≥" : ""}${events}`);
  const few = await listEntries("", undefined, lister(["a", "b/c/d", ...numbered("z/", 2500)]));
  assert.deepEqual([brief(few), few.complete], [["z/ 5000", "a 2", "b/c/d 2"], true]);
  const many = await listEntries("", undefined, lister([...numbered("a/", 20_000), ...numbered("b/", 5), "c"]));
  assert.deepEqual([brief(many), many.complete, many.next], [["a/ ≥6000", "b/ 10", "c 2"], false, undefined]);

  const flat = lister(numbered("a/", 9000));
  const first = await listEntries("a/", undefined, flat);
  const second = await listEntries("a/", first.next, flat);
  assert.deepEqual([first.entries.length, first.complete, second.entries.length, second.complete], [8000, false, 1000, false]);
});

test("only windows that are shorter than the step are widened", () => {
  const [minute, hour] = [60_000, 3_600_000];
  const query = (a, b) => `rate({a="[1m]"} |~ \`[1m]\` [ ${a} ] offset 1m) # [1m]\n/ count_over_time({a="b"}[${b}] | json x="y[1]")`;
  assert.deepEqual(fitWindows(query("1m30s", "500ms"), 2 * hour), { query: query("2h", "2h"), short: [500, 90_000] });
  assert.deepEqual(fitWindows(query("1m", "1w"), 30 * minute), { query: query("30m", "1w"), short: [minute] });
  assert.deepEqual(fitWindows(query("1m", "1m"), 14 * 24 * hour), { query: query("14d", "14d"), short: [minute] });
  for (const window of ["1h", "60m", "1y", "0s", "1.5m", "1s1m", "5", "$__auto"]) {
    assert.deepEqual(fitWindows(query(window, window), hour), { query: query(window, window), short: [] }, window);
  }
});

test("a threshold compares series, and a label filter does not", () => {
  for (const [query, want] of [
    ['rate({a="b"}[1m]) > 1', ">"],
    ['sum by (a) (count_over_time({a!="b"} != "x" | json | (n > 1) [1m])) <= bool 3', "<"],
    ['1 < sum(rate({a="b"}[1m]))', ">"],
    ['(2 * 0.5) >= rate({a="b"}[1m])', "<"],
    ['topk(3, bytes_rate({a="b"}[1m]) == 0)', "="],
    ['sum(count_over_time({a="b"} | json | status >= 500 [1m]))', undefined],
    ['rate(({a="b"})[1m] | logfmt | n < 2) / 2 # > 1', undefined],
  ]) {
    assert.equal(thresholdOf(query), want, query);
  }
});

test("a chart's bucket keeps the extreme of the points that end within it", () => {
  const values = Object.assign([], { 0: 1, 2: 5, 3: NaN, 4: 2, 5: 3, 9: 7 });
  const coarse = (pick) => Array.from(coarsen(values, { from: 0, to: 120, step: 10 }, { from: 0, to: 120, step: 30 }, pick));
  assert.deepEqual(coarse(Math.max), [5, 3, undefined, 7]);
  assert.deepEqual(coarse(Math.min), [1, 2, undefined, 7]);
});

test("every id of an event is offered, and its search reaches a day to each side", () => {
  const data = { at: "2026-03-14T06:00:00Z", a: "host-01", b: "10.0.0.1", c: "v1.2.3-rc1", d: "pod-7f9c", load: 52.503904, user_id: 7, request_id: "req-4" };
  const event = { time: "2026-03-14T06:00:00Z", data: JSON.stringify(data) };
  const ids = idFields(event);
  assert.deepEqual(ids.map(({ name }) => name), ["request_id", "a", "b", "c", "d"]);
  const rangeOf = (params) => {
    const { from, to } = sameIdSearch(event, ids[0], params, Date.UTC(2026, 2, 15));
    return [from, to];
  };
  assert.deepEqual(rangeOf({ from: "2026-03-14 06:00", to: "2026-03-14 06:01" }), ["2026-03-13 06:00", "2026-03-15 06:00"]);
  assert.deepEqual(rangeOf({ from: "now-24h" }), ["2026-03-13 06:00", undefined]);
  assert.deepEqual(rangeOf({ from: "now-7d" }), ["now-7d", undefined]);
  assert.deepEqual(rangeOf({ from: "all", to: "2027-01-01" }), ["all", "2027-01-01"]);
});

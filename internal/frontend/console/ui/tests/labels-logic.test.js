// The pure functions for pushed streams, their fields and the searches that clicks lead to.
import assert from "node:assert/strict";
import { test } from "node:test";
import { load } from "./load.js";

const { distinctFirst, parseLabelSet, sharedNames, streamText } = await load("streams/labels.ts");
const { folderOf, folders, listEntries } = await load("streams/folders.ts");
const { parseEvent } = await load("streams/events.ts");
const { contentOf, fieldsOf } = await load("streams/fields.ts");
const { previewOf } = await load("streams/preview.ts");
const { countQuery, highlighter, unfinished } = await load("search/logql.ts");
const { isOnLabels, makesFields, pipeline } = await load("search/outline.ts");
const { queryOf, searchOf } = await load("search/params.ts");
const { canFilter, narrowed } = await load("search/narrow.ts");
const { metricLines } = await load("search/series.ts");
const { tenantHeader } = await load("api.ts");

const cart = 'loki/shop/prod/{app="cart",namespace="prod",stream="stdout"}';
const eventOf = (stream, data, more = "") => parseEvent(`{"stream":${JSON.stringify(stream)},"id":"1","data":${data}${more}}`);
const pairs = (labels) => labels.map(({ name, value }) => `${name}=${value}`);

// The names are those of the tests of package labelset.
test("a name is read as labels only if the node reads it so", () => {
  const read = (name) => [parseLabelSet(name).tenant, ...pairs(parseLabelSet(name).labels)];
  assert.deepEqual(read('loki/default/-/{app="cart"}'), ["", "app=cart"]);
  assert.deepEqual(read('loki/a%2Fb%7Cc/a%2Fb/{job="a/b"}'), ["a/b|c", "job=a/b"]);
  assert.deepEqual(read('loki/default/%2D/{job="x",k8s_namespace_name="-"}'), ["", "job=x", "k8s_namespace_name=-"]);
  assert.deepEqual(read(String.raw`loki/%E6%B8%AF%27/-/{path="C:\\\"ö\",b=\"\n\u0000"}`), ["港'", 'path=C:\\"ö",b="\n\0']);
  const ordinary = String.raw`loki/ loki/a/-/ loki/a/-/{ loki/a/-/{} loki/a/-/{a=""} loki/a/-/{a="x" loki/a/-/{a="x\"} loki/a/-/{a="x",} loki/a/-/{a="x"}y
    loki/a/-/{b="x",a="x"} loki/a/-/{a="x",a="y"} logs/a/-/{a="x"} loki//-/{a="x"} loki/%61/-/{a="x"} loki/%/-/{a="x"} loki/a/-/{a="\q"}
    loki/a/dev/{namespace="prod"} loki/a/dev/{job="dev",namespace="prod"} loki/a/dev/{a="x"}`;
  for (const name of ordinary.split(/\s+/)) {
    assert.equal(parseLabelSet(name), undefined, name);
    assert.equal(streamText(name), name);
  }
});

test("the labels that tell streams apart come first", () => {
  const sets = ["1", "2"].map((n) => parseLabelSet(`loki/a/-/{app="cart",az="x",pod="p${n}",service_name="cart"}`));
  assert.deepEqual(pairs(distinctFirst(sets[0], sharedNames(sets))), ["pod=p1", "app=cart", "az=x", "service_name=cart"]);
  const [{ name }] = metricLines([{ labels: { stream: cart, type: "info" }, values: [1] }]);
  assert.equal(name, 'app="cart", namespace="prod", stream="stdout" (tenant shop), type="info"');
});

test("a slash in a label makes no folder", async () => {
  const names = ["a", "b"].map((file) => `loki/a%7Cb/-/{filename="/var/log/${file}"}`);
  const page = async () => ({ streams: names.map((stream) => ({ stream, events: 1, bytes: 1, last: "" })), next: null });
  const listed = async (prefix) => (await listEntries(prefix, undefined, page)).entries.map(({ stream }) => stream);
  assert.deepEqual(await listed("loki/a%7Cb/"), ["loki/a%7Cb/-/"]);
  assert.deepEqual(await listed("loki/a%7Cb/-/"), names);
  assert.equal(folderOf('loki/a/-/{filename="/var/'), "loki/a/-/");
  assert.deepEqual(folders(names[0]).map(({ text }) => text), ["loki/", "a|b/", "-/"]);
  assert.deepEqual(folders("a//b%7C/c").map(({ text }) => text), ["a/", "/", "b%7C/"]);
});

test("a pushed event has its line as it was sent, and only there an array holds metadata", () => {
  const shown = (stream, data) => previewOf(eventOf(stream, data), []).map(({ name, text }) => (name ? `${name}=${text}` : text));
  assert.deepEqual(shown(cart, String.raw`[{"msg": "M\u00fcller", "n": 1.10},{"trace_id":"a,b"}]`), [String.raw`{"msg": "M\u00fcller", "n": 1.10}`, "trace_id=a,b"]);
  assert.deepEqual(shown(cart, String.raw`"[\"x\",{\"a\":\"b\"}]"`), ['["x",{"a":"b"}]']);
  for (const data of ['["x",{"a":"b"},3]', '[1,{"a":"b"}]', '["x","y"]', "[]"]) {
    assert.deepEqual(shown(cart, data), [data]);
  }
  assert.deepEqual(shown("ordinary", '["x",{"a":"b"}]'), ['["x",{"a":"b"}]']);
  assert.equal(contentOf(parseEvent('{"id":"1","data":["x",{"a":"b"}]}', cart)).line, "x");
});

test("fields are read from JSON and from logfmt, but not from prose", () => {
  const fields = (line, more) => fieldsOf(eventOf("s", JSON.stringify(line), more)).map(({ kind, name, json }) => `${kind} ${name} ${json}`);
  assert.deepEqual(fields(String.raw`at=5 bare msg="a \"b\" c=d" e= log.level=warn f="open`), ['logfmt at "5"', String.raw`logfmt msg "a \"b\" c=d"`, 'logfmt log.level "warn"']);
  assert.deepEqual(fields('GET /cart?id=1 "says a=b" 1+1=2 url=/a?b=c'), []);
  assert.deepEqual(fields(' {"a":{"b":1}}\n'), ["json a.b 1"]);
  assert.deepEqual(fields("a.b=1", ',"parsed":{"a_b":"1","ip":"::1","__error__":"x"}'), ['logfmt a.b "1"', 'parsed ip "::1"']);
});

test("a selector is on labels if it requires a label that ordinary events lack", () => {
  for (const matcher of ['a="x"', 'a!=""', 'a=~".+"', "a!~`.*`", 'a=~"x|y"', 'a=~"(?i)x+?"', 'a=~"(x|)y"', 'a=~"x{1,2}"', 'a=~"[*]"', 'a="\\x41"', `a=~"${"(|)".repeat(99)}x"`]) {
    assert.ok(isOnLabels(`sum(rate({stream="stdout", ${matcher}}[1m])) > 1`), matcher);
  }
  for (const matcher of ['type="x"', 'a=""', 'a!="x"', 'a=~".*"', 'a!~"x"', 'a=~"x|"', 'a=~"(?i)^(?:xy)?$"', 'a=~"x{0,2}"', 'a=~"(x*)+"']) {
    assert.ok(!isOnLabels(`{stream="stdout", ${matcher}} | a="x" | line_format "{a=\\"x\\"}" # {a="x"}`), matcher);
  }
});

test("the stages of a pipeline are told apart", () => {
  const query = '{a="b"} != "c" | logfmt --strict != "d" | e!="f" or (g > 1s) !~ "h" | PATTERN "<i>" | drop j!="k" | decolorize';
  assert.deepEqual(pipeline(query).stages.map(({ kind }) => kind), ["filter", "logfmt", "filter", "filter", "filter", "pattern", "drop", "decolorize"]);
  assert.deepEqual(["| json | a=`b`", "| logfmt", "| regexp `(?P<a>.)`", '| json a="b.c"'].map((stages) => makesFields(`{a="b"} ${stages}`)), [false, false, true, true]);
  assert.equal(highlighter('{a="b"} |= "c" | pattern "<d>" | label_format e="f" | line_format "g" |~ "h"').source, "c|h");
  const counted = (stages) => countQuery(`{a="b"} ${stages}`, 5);
  assert.equal(counted('| line_format "{{.a}}" |= "x" | keep a | decolorize'), 'sum by (detected_level) (count_over_time({a="b"} | line_format "{{.a}}" |= "x" \n| drop __error__ [5ms]))');
});

test("filters by labels become a selector on labels, with their tenant", () => {
  const query = (labels, more) => queryOf({ by: "labels", labels, ...more });
  assert.equal(query(""), '{service_name=~".+"}');
  assert.equal(query("stream=stdout"), '{service_name=~".+", stream="stdout"}');
  assert.equal(query('{ app = cart pod=~`a\\d`, b!="x, }" }', { text: "y", type: "warn" }), '{app="cart", pod=~`a\\d`, b!="x, }"} |= "y" | detected_level="warn"');
  for (const labels of ["cart", "app=", "app=~", 'app="x', 'a="b"} |= "c"']) {
    assert.throws(() => query(labels), /cannot be read/, labels);
  }
  assert.deepEqual([{ by: "labels" }, { q: "{}" }, {}].map((params) => searchOf({ ...params, tenant: "a" }).tenant), ["a", "a", undefined]);
  assert.deepEqual([tenantHeader(""), tenantHeader("ö")], [{}, { "X-Scope-OrgID": "\xc3\xb6" }]);
  assert.throws(() => tenantHeader("a\nb"), /control character/);
});

test("completion knows which label or value is being typed", () => {
  const at = (text) => (({ before, matchers, name, operator }) => [before, matchers.length, name, operator])(unfinished(text));
  assert.deepEqual(at("ap"), ["", 0, undefined, undefined]);
  assert.deepEqual(at("app=ca"), ["", 0, "app", "="]);
  assert.deepEqual(at('app="a, b", '), ['app="a, b", ', 1, undefined, undefined]);
  assert.deepEqual(at('app="a", pod!="x, y'), ['app="a", ', 1, "pod", "!="]);
});

/** The tenant and the query after a click on a field. */
function click(params, event, kind, name) {
  const { tenant, query } = searchOf(narrowed(params, event, fieldsOf(event).find((field) => field.kind === kind && field.name === name)));
  return `${tenant ?? "none"} ${query}`;
}

test("a click on a label keeps the search's other filters, and sets the tenant", () => {
  const label = (params, name = "app") => click(params, eventOf(cart, '"x"'), "label", name);
  assert.equal(label({ text: "x", type: "warn" }), 'shop {app="cart"} |= "x" | detected_level="warn"');
  assert.equal(label({ streams: "loki/shop/prod/*" }), 'shop {namespace="prod", app="cart"}');
  assert.equal(label({ streams: cart }, "stream"), 'shop {service_name=~".+", stream="stdout"}');
  assert.equal(label({ by: "labels", tenant: "shop", labels: "app=~c.*, a!=b" }), 'shop {a!="b", app="cart"}');
  assert.equal(label({ q: '# {\n{service_name=~".+"} |= "}"', tenant: "shop" }), 'shop # {\n{app="cart"} |= "}"');
  assert.equal(label({ q: '{stream=~".+", type!="info"} |= "x"' }), 'shop {app="cart"} | detected_level!="info" |= "x"');
});

test("a click on a field adds its parser once, where the line is still as it was sent", () => {
  const event = eventOf(cart, '[{"http":{"status":504},"app":"x","offset":1,"a b":{"c":2},"a_b_c":3,"list":[],"no":null},{"trace_id":"t","stream":"m"}]', ',"parsed":{"ip":"::1"}');
  const added = (stages, kind, name) => click({ q: `{app="cart"}${stages}`, tenant: "shop" }, event, kind, name).replace('shop {app="cart"}', "");
  assert.equal(added(" # note", "json", "http.status"), ' | json | http_status="504" # note');
  assert.equal(added('|json|http_status = "504"', "json", "http.status"), '|json|http_status = "504"');
  assert.equal(added(' | json | line_format "{{.a}}" |= "x"', "json", "http.status"), ' | json | http_status="504" | line_format "{{.a}}" |= "x"');
  assert.equal(added("", "json", "app"), ' | json app_="app" | app_="x"');
  assert.equal(added("", "json", "offset"), ' | json offset_="offset" | offset_="1"');
  assert.equal(added("", "json", "a b.c"), String.raw` | json a_b_c_="[\"a b\"].c" | a_b_c_="2"`);
  assert.equal(added(" | drop trace_id", "metadata", "trace_id"), ' | trace_id="t" | drop trace_id');
  assert.equal(added("", "metadata", "stream"), ' | stream_extracted="m"');
  assert.equal(added(' | label_format ip="::1"', "parsed", "ip"), ' | label_format ip="::1" | ip="::1"');
  assert.deepEqual(fieldsOf(event).filter((field) => !canFilter(field)).map(({ name }) => name), ["list", "no"]);

  assert.equal(click({ streams: cart }, event, "metadata", "trace_id"), 'shop {app="cart", namespace="prod", stream="stdout"} | trace_id="t"');
  const keyword = eventOf('loki/a/-/{app="x",pattern="y"}', '["x",{"offset":"1","z":"2"}]');
  assert.deepEqual(fieldsOf(keyword).filter(canFilter).map(({ name }) => name), ["app", "z"]);
  assert.equal(click({ streams: keyword.stream }, keyword, "metadata", "z"), 'a {app="x"} | z="2"');
  const ordinary = eventOf("s", JSON.stringify(String.raw`msg="\"} \\ <b>"`));
  assert.equal(click({ streams: "s", tenant: "stale" }, ordinary, "logfmt", "msg"), String.raw`none {stream="s"} | logfmt | msg="\"} \\ <b>"`);
});

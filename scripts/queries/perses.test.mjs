// Reads the events of scripts/compare/querycheck with Perses's Loki client, from the URL in the argument.

import assert from "node:assert/strict";
import loki from "./node_modules/@perses-dev/loki-plugin/lib/cjs/model/loki-client.js";

const options = { datasourceUrl: process.argv[2] };
const start = loki.toUnixSeconds("2026-03-14T06:00:00Z");
const end = loki.toUnixSeconds("2026-03-14T07:00:00Z");

const logs = await loki.queryRange({ query: '{stream="odd/text"}', start, end, direction: "forward", limit: 2 }, options);
assert.equal(logs.data.resultType, "streams");
assert.deepEqual(logs.data.result, [
  {
    stream: { stream: "odd/text", type: "WARN", detected_level: "warn" },
    values: [
      ["1773468060000000000", 'a timeout in "größe"\n<b>'],
      ["1773468120000000000", "TIMEOUT"],
    ],
  },
]);

const query = 'sum by (type) (count_over_time({stream="odd/text"}[1h]))';
const matrix = await loki.queryRange({ query, start, end, step: "30m" }, options);
assert.deepEqual(matrix.data.result, [{ metric: { type: "WARN" }, values: [[1773469800, "3"], [1773471600, "3"]] }]);

const vector = await loki.query({ query, time: end }, options);
assert.deepEqual(vector.data.result, [{ metric: { type: "WARN" }, value: [1773471600, "3"] }]);

assert.deepEqual((await loki.labels(start, end, options)).data, ["detected_level", "stream", "type"]);
assert.ok((await loki.labelValues("stream", start, end, options)).data.includes("odd/text"));
assert.ok((await loki.labelValues("type", start, end, options)).data.includes("ERROR"));
assert.deepEqual((await loki.series(['{stream="odd/text"}'], start, end, options)).data, [logs.data.result[0].stream]);

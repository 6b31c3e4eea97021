import assert from "node:assert/strict";
import { test } from "node:test";
import { Sizer } from "../dist/consume/sizer.js";
import { problemError } from "../dist/core/errors.js";
import { InputError } from "../dist/index.js";
import { ClusterClock } from "../dist/net/clock.js";
import { addressOf, readConfig } from "../dist/net/config.js";
import { basePort } from "../dist/net/ports.js";
import { Attempts } from "../dist/net/retry.js";
import { Rotation } from "../dist/net/rotation.js";
import { problem, range } from "./mock.js";

const login = { DUNLIN_USER: "u", DUNLIN_PASSWORD: "secret" };
const origins = (options, env = {}) => readConfig(options, env).nodes.map((url) => url.origin);

test("addresses get a port, and TLS where a password leaves the machine", () => {
  assert.deepEqual(origins({}), ["http://127.0.0.1:7480"]);
  assert.deepEqual(origins({}, { DUNLIN_NODE: "a, b:1,::1,[::2]:80,https://c/" }), ["http://a:7480", "http://b:1", "http://[::1]:7480", "http://[::2]", "https://c:7480"]);
  assert.deepEqual(origins({ nodes: "https://a:443,http://a:80/,https://a:80,a:443" }), ["https://a", "http://a", "https://a:80", "http://a:443"]);
  assert.deepEqual(origins({ nodes: "http://a,https://[::1],a:,a/" }), ["http://a:7480", "https://[::1]:7480", "http://a:7480", "http://a:7480"]);
  assert.deepEqual(origins({ nodes: "a:443" }, login), ["https://a"]);
  assert.deepEqual(origins({ nodes: ["a:80", "127.0.0.2", "127.0.0.1.example"] }, login), ["https://a:80", "http://127.0.0.2:7480", "https://127.0.0.1.example:7480"]);
  assert.deepEqual(origins({ nodes: "a" }, { ...login, DUNLIN_INSECURE: "true" }), ["http://a:7480"]);
});

test("a given port is kept, and only a node's other default ports are in doubt", () => {
  assert.deepEqual(origins({ nodes: "a:9042,a:7483,a:7493,a:7484,a:9043" }), ["http://a:9042", "http://a:7483", "http://a:7493", "http://a:7484", "http://a:9043"]);
  assert.deepEqual([7471, 7480, 7481, 7484, 7490, 7492, 7973, 7983, 9043, 9092].filter(basePort), [7481, 7492, 7973, 9092]);
});

test("messages name a port that URL leaves out", () => {
  const addresses = ["https://a:443", "http://[::1]:80", "http://a:7480"];
  assert.deepEqual(readConfig({ nodes: addresses }, {}).nodes.map(addressOf), addresses);
  assert.throws(() => readConfig({ nodes: "http://a:80" }, login), /use https:\/\/a:80,/);
});

test("invalid settings are refused without showing a password", () => {
  const nodes = ["http://a", "https://u:secret@a", "https://a/v1", "ftp://a", "a:0", "a:65536", "a,", "", []].map((nodes) => ({ nodes }));
  const misplaced = ["https://u:secret@a", { nodes: "https://u:secret,1@a" }, { nodes: [new URL("https://u:secret@a")] }];
  for (const options of [...nodes, ...misplaced, { user: "" }, { attempts: 0 }, { ca: Buffer.from("text") }, { node: "a" }, { largeIntegers: "text" }]) {
    assert.throws(() => readConfig(options, login), (error) => error instanceof InputError && !error.message.includes("secret"));
  }
});

test("attempts pause after each round of nodes, for at least the shortest Retry-After", () => {
  const config = readConfig({ nodes: "a,b", attempts: 7 }, {});
  const pauses = (errors, random) => {
    const attempts = new Attempts(config);
    return errors.map((fields) => attempts.failed(problemError(problem(503, fields), true), random));
  };
  assert.deepEqual(pauses(range(7).map(() => ({})), 0.5), [0, 50, 0, 100, 0, 200, undefined]);
  assert.deepEqual(pauses([{ retry_after: 2 }, { retry_after: 9 }, { retry_after: 9999 }, {}], 0), [0, 2000, 0, 30_000]);
  assert.ok(!pauses(range(100).map(() => ({ rate_limited: true }))).includes(undefined));
});

test("a node that hangs is avoided for longer than a dead one, and is still a request's last resort", () => {
  const rotation = new Rotation(["dead", "hung", "well"], 0);
  const picks = (nowMs, tried) => [...new Set(range(3).map(() => rotation.pick(nowMs, new Set(tried))))].sort();
  rotation.failed("dead", 0, 1);
  rotation.failed("hung", 0, 5000);
  assert.deepEqual(picks(999), ["well"]);
  assert.deepEqual(picks(999, ["well"]), ["dead", "hung"]);
  assert.deepEqual(picks(49_000), ["dead", "well"]);
  rotation.responded("hung");
  assert.deepEqual(picks(49_000), ["dead", "hung", "well"]);
});

test("a silent node gets one probe at a time, a second after the last, and comes after a dead node", () => {
  const rotation = new Rotation(["silent", "dead"], 0);
  rotation.fellSilent("silent", 0);
  const probes = (...times) => times.map((nowMs) => rotation.takeProbes(nowMs, "dead").length);
  assert.deepEqual(probes(999, 1000, 5000), [0, 1, 0]);
  rotation.probed("silent", 6000, false);
  assert.deepEqual(probes(6999, 7000), [0, 1]);
  rotation.failed("dead", 7000, 1);
  assert.equal(rotation.pick(7000), "dead");
  rotation.probed("silent", 7000, true);
  assert.equal(rotation.pick(7000), "silent");
});

test("timestamps follow a node's clock, and rise", () => {
  const at = (ms, wallMs = ms) => ({ monotonicMs: ms, wallMs });
  const node = {};
  const clock = new ClusterClock();
  assert.equal(clock.stamp(node, at(0)), undefined);
  clock.hear(node, 1_000_000n, at(0));
  assert.equal(clock.stamp(node, at(5)), 1_005_000n);
  assert.equal(clock.stamp(node, at(5)), 1_005_001n);
  clock.observe(1_900_000n);
  assert.equal(clock.stamp(node, at(6)), 1_900_001n);
  assert.equal(clock.stamp({}, at(6)), undefined, "another node has not been asked");
  assert.equal(clock.stamp(node, at(1000)), undefined, "one write renews the report");
  assert.equal(clock.stamp(node, at(1001)), 2_001_000n, "the others do not wait");
  assert.equal(clock.stamp(node, at(1002, 60_000)), undefined, "the machine has slept");
  assert.equal(clock.stamp(node, at(2000)), undefined);
});

test("splitting finds a bad event at any place, and blames no other", () => {
  for (const bad of range(37)) {
    const sizer = new Sizer({ batchSize: 37, attempts: 3 });
    let next = 0;
    let alone = 0;
    for (let verdict, calls = 0; verdict !== "bad event"; calls++) {
      assert.ok(calls < 20);
      const size = sizer.size;
      if (next + size <= bad) {
        sizer.succeeded(size, 1);
        next += size;
      } else {
        alone += size === 1 ? 1 : 0;
        verdict = sizer.failed(size, String(next), false);
      }
    }
    assert.deepEqual([next, alone], [bad, 3]);
  }
});

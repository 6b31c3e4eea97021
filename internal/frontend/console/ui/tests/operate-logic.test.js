// What the console says about outages and retention, without a browser.
import assert from "node:assert/strict";
import { test } from "node:test";
import { load } from "./load.js";

const { catalogSentence, keyspaceRows } = await load("overview/outcomes.ts");
const { heldGrants } = await load("operate/roles.ts");
const { withoutPassword } = await load("query/statement.ts");
const { keptFor } = await load("operate/kept.ts");

const outcome = (failing, ...needed) => ({ failing_ranges: failing, ...(needed.length > 0 && { needed }) });
const level = (name, reads, writes = reads, datacenter) => ({ level: name, datacenter, reads, writes });
const rowsOf = (placements) => keyspaceRows({ ranges: 1024, placements: Object.entries(placements).map(([name, levels]) => ({ keyspaces: [name], levels })) });

test("keyspaces that fare the same share a row, and the worst come first", () => {
  const replicated = [level("one", outcome(0)), level("quorum", outcome(0, "a", "b")), level("all", outcome(512, "a", "b", "c"))];
  const single = ["one", "quorum"].map((name) => level(name, outcome(1, "a")));
  const [first, second, ...rest] = rowsOf({ shop: replicated, cache: single, dunlin: replicated });
  assert.deepEqual(rest, []);
  assert.deepEqual(first.reads, { succeed: [], fail: [{ levels: ["one", "quorum"], share: "1%" }] });
  assert.deepEqual(first.risks, [{ members: ["a"], stops: ["one", "quorum"], worsens: true }]);
  assert.deepEqual(second.keyspaces, ["dunlin", "shop"]);
  assert.deepEqual(second.writes, { succeed: ["one", "quorum"], fail: [{ levels: ["all"], share: "50%" }] });
  assert.deepEqual(second.risks, [{ members: ["a", "b"], stops: ["quorum"], worsens: false }]);
});

test("reads, writes and datacenters are told apart", () => {
  const [{ reads, writes, risks }] = rowsOf({
    shop: [level("one", outcome(0), outcome(0, "a")), level("local_quorum", outcome(0, "a", "b"), outcome(1024), "eu"), level("all", outcome(1023))],
  });
  assert.deepEqual(reads, { succeed: ["one", "local_quorum in eu"], fail: [{ levels: ["all"], share: "99%" }] });
  assert.deepEqual(writes.fail, [{ levels: ["local_quorum in eu"], share: undefined }, { levels: ["all"], share: "99%" }]);
  assert.deepEqual(risks.map(({ members, stops }) => [members, stops]), [[["a"], ["writes at one"]], [["a", "b"], ["reads at local_quorum in eu"]]]);
});

test("the catalog needs more than half of its voters", () => {
  assert.match(catalogSentence({ voters: 5, voters_up: 4 }), /have their majority\.$/);
  assert.match(catalogSentence({ voters: 4, voters_up: 3 }), /would lose it/);
  assert.match(catalogSentence({ voters: 4, voters_up: 2 }), /fail, because only 2 of 4 voters are up/);
});

test("events are kept for the shortest of the rule, the table's period and what the size limit leaves", () => {
  const day = 86_400;
  const limit = { max_disk_percent: 80, min_retention_seconds: 3 * day };
  const acted = { ...limit, kept_seconds: 12 * day };
  const down = "down to 3 days when disks are over 80% full";
  for (const [periods, time, cause] of [
    [{}, "Until deleted", "no period is in force"],
    [{ rule: 7 * day, table: 30 * day }, "7 days", "by the rule"],
    [{ rule: 0, table: 30 * day }, "30 days", "by the table's period"],
    [{ rule: 0, forever: true }, "Forever", "by the rule, which no period or size limit may override"],
    [{ rule: 7 * day, keepInArchive: true }, "At least 7 days", "by the rule, and then in the archive"],
    [{ rule: 90 * day, table: 30 * day }, "30 days", "by the table's period"],
    [{ rule: 7 * day, ruleSuspended: true, table: 30 * day }, "30 days", "by the table's period"],
    [{ table: 30 * day, tableSuspended: true }, "Until deleted", "no period is in force"],
    [{ limit }, "Until disks are over 80% full", "by the size limit, which keeps at least 3 days"],
    [{ rule: 3 * day, limit: acted }, "3 days", "by the rule"],
    [{ rule: 7 * day, limit: acted }, "Up to 7 days", `by the rule; ${down}`],
    [{ rule: 30 * day, limit: acted }, "12 days at present", `by the size limit, in place of 30 days; ${down}`],
    [{ limit: acted }, "12 days at present", `by the size limit; ${down}`],
    [{ rule: 3 * day, limit: { ...limit, kept_seconds: day } }, "1 day at present", "by the size limit, in place of 3 days"],
    [{ table: 30 * day, limit: { ...acted, suspended: true } }, "30 days", "by the table's period, but the size limit has left only the last 12 days"],
  ]) {
    assert.deepEqual(keptFor(periods), { time, cause }, JSON.stringify(periods));
  }
});

test("a user holds the grants of its roles and of theirs, each once", () => {
  const [read, admin] = [{ right: "read", on: "a" }, { right: "admin", on: "keyspace:*" }];
  const users = [
    { name: "ada", grants: [read], roles: ["oncall", "dropped"] },
    { name: "oncall", grants: [read], roles: ["root"] },
    { name: "root", grants: [admin], roles: ["oncall"] },
  ];
  assert.deepEqual(heldGrants(users[0], new Map(users.map((u) => [u.name, u]))), [{ ...read, through: undefined }, { ...admin, through: "root" }]);
});

test("a result names its statement without a password", () => {
  assert.equal(withoutPassword("CREATE ROLE 'x' WITH Password='it''s' AND LOGIN = true"), "CREATE ROLE 'x' WITH Password='…' AND LOGIN = true");
  assert.equal(withoutPassword("ALTER USER x WITH PASSWORD $$a\n'b$$"), "ALTER USER x WITH PASSWORD '…'");
  assert.equal(withoutPassword("CREATE USER x WITH PASSWORD 'unclosed"), "CREATE USER x WITH PASSWORD '…'");
});

// The console in Chromium, against three real nodes. The tests share the cluster, and run in order:
// the last ones turn authentication on, which cannot be undone.
import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { inTab, launch, phone, screenshot } from "./browser.js";
import { Cluster } from "./cluster.js";

const markup = `<img src=x onerror=alert(1)>"'&amp;</script>`;
const oddName = `odd/../ ${markup}?a=b#c+%2F 港`;
const cluster = new Cluster();
let browser;

before(async () => {
  await cluster.start();
  browser = await launch();
  const tugs = Array.from({ length: 600 }, (_, i) => ({
    stream: "harbour/tugs",
    time: new Date(Date.UTC(2026, 2, 14, 6, i)).toISOString(),
    type: i === 7 ? "aground" : ["position", "position", "tow_started", "position", "tow_ended"][i % 5],
    data: { n: i, tug: ["Avocet", "Curlew", "Knot"][i % 3], knots: (i * 7) % 13, position: { lat: 53.54, lon: 9.97 }, towing: i % 5 === 2 },
  }));
  await cluster.append([...tugs, ...Array.from({ length: 40 }, (_, i) => ({ stream: `sensors/buoy-${10 + i}`, data: { i } }))]);
});

after(async () => {
  await browser?.close();
  await cluster.stop();
});

const browserTest = (name, body) => test(name, () => inTab(browser, [1, 2, 3].map((n) => `${cluster.host(n)}:7483`), body));

const open = (page, fragment, n = 1) => page.goto(`${cluster.admin(n)}/#/${fragment}`);
const see = (scope, text) => scope.getByText(text).filter({ visible: true }).first().waitFor();
const button = (page, name) => page.getByRole("button", { name, exact: true });
const link = (page, name) => page.getByRole("link", { name, exact: true });
const rows = (page, table) => page.getByRole("table", { name: table }).locator("tbody tr");
const nodeRow = (page, n) => rows(page, "Nodes").filter({ hasText: cluster.host(n) });

async function runCql(page, statement) {
  await page.getByLabel("CQL statement").fill(statement);
  await page.keyboard.press("Control+Enter");
}

async function runConfirmed(page, statement) {
  await runCql(page, statement);
  await button(page, "Run it").click();
}

async function sendEvent(page, data) {
  await button(page, "Send event").click();
  await page.getByLabel("Data (JSON)").fill(data);
  await button(page, "Send").click();
}

/** Holds back the request that start causes, and presses Escape more often than a page may refuse. */
async function escapeDuring(page, url, start) {
  const held = Promise.withResolvers();
  await page.route(url, held.resolve, { times: 1 });
  await start();
  const route = await held.promise;
  for (let i = 0; i < 3; i++) {
    await page.keyboard.press("Escape");
    await page.evaluate(() => new Promise(requestAnimationFrame));
    await page.getByRole("dialog").waitFor();
  }
  return route;
}

/** Writes and reads through the second node, while body runs. */
async function underLoad(body) {
  let running = true;
  const load = (async () => {
    const streams = ["harbour/cranes", "harbour/cranes", "harbour/cranes", "harbour/gates", "harbour/gates", "harbour/pilots"];
    for (let i = 0; running; i++) {
      await cluster.append(Array.from({ length: 30 }, (_, j) => ({ stream: streams[j % streams.length], type: "moved", data: { i, j } })), 2);
      await (await fetch(`http://${cluster.host(2)}:7480/v1/stream/events?stream=harbour/tugs&limit=10`)).text();
      await sleep(40);
    }
  })();
  try {
    await Promise.race([body(), load]);
  } finally {
    running = false;
    await load;
  }
}

browserTest("the overview shows health, other nodes' traffic, and the last backup", async (page) => {
  await open(page, "");
  await see(page, "The cluster is healthy: all 3 nodes are up.");
  assert.equal(await rows(page, "Nodes").count(), 3);
  await see(page.locator(".figures"), /Replicas converged\d+s agoup to [\d:]+ UTC/);
  await underLoad(async () => {
    await see(page.getByRole("figure", { name: "Throughput" }), /Written [1-9]/);
    await see(page.getByRole("figure", { name: "Write latency" }), /p99 [\d.]+ m?s/);
    await see(page.getByRole("figure", { name: "Read latency" }), /p99 [\d.]+ m?s/);
    await cluster.command("backup", "create", join(cluster.dir, "backups"));
    await see(page, /^\d+s ago$/);
    await screenshot(page, "overview");
  });
  await page.keyboard.press("/");
  await page.keyboard.type("zone-b");
  await nodeRow(page, 1).waitFor({ state: "detached" });
  await page.reload();
  await nodeRow(page, 2).waitFor();
  assert.equal(await rows(page, "Nodes").count(), 1);
});

browserTest("the charts start with the nodes' history", async (page) => {
  // Only the first reading gets through, so all that the chart shows comes from before it.
  await page.route("**/v1/traffic", () => {});
  await underLoad(async () => {
    await open(page, "overview");
    await see(page.getByRole("figure", { name: "Throughput" }), /Written [1-9]/);
  });
});

browserTest("a node's row leads to its page", async (page) => {
  await open(page, "overview");
  await see(nodeRow(page, 1), `${cluster.host(1)}:7480`);
  const percent = Number(/(\d+)% used/.exec(await nodeRow(page, 1).innerText())[1]);
  assert.ok(Math.abs(percent - (await nodeRow(page, 1).locator(".meter span").evaluate((bar) => parseFloat(bar.style.width)))) <= 1);
  await nodeRow(page, 1).click();
  await see(page.getByRole("list", { name: "Largest tables" }), "dunlin.events");
  await see(page, "Serves this console");
  await open(page, "overview");
  await link(page, `${cluster.host(2)}:7480`).click();
  await underLoad(() => see(page.getByRole("figure", { name: "Throughput" }), /Written [1-9]/));
  await screenshot(page, "node-other");
  await link(page, "See them in this node's own console").click();
  await see(page.getByRole("list", { name: "Largest tables" }), "dunlin.events");
  await screenshot(page, "node");
  await open(page, `node?id=${encodeURIComponent(markup)}`);
  await see(page, "No member has this id");
  await see(page.locator("h1"), markup);
});

browserTest("the backups view shows the last backup, with commands for its location", async (page) => {
  const location = join(cluster.dir, "it's <b>here");
  await cluster.command("backup", "create", location);
  await open(page, "backups");
  await see(page, location);
  await see(page, `dunlin backup list '${cluster.dir}/it'\\''s <b>here'`);
  await screenshot(page, "backups");
});

browserTest("on a phone, the menu folds away and labels stay with their controls", async (page) => {
  await page.setViewportSize(phone);
  await open(page, "overview");
  await see(page, "The cluster is healthy");
  assert.ok((await page.locator(".sidebar").boundingBox()).height < 64);
  await button(page, "Menu").click();
  await screenshot(page, "menu");
  await link(page, "Consistency").click();
  await link(page, "Overview").waitFor({ state: "hidden" });
  for (const [label, control] of [["Write at", "Write level"], ["Read at", "Read level"]]) {
    const text = await page.getByText(label, { exact: true }).boundingBox();
    const box = await page.getByRole("radiogroup", { name: control }).boundingBox();
    assert.ok(text.x < box.x && text.y >= box.y && text.y + text.height <= box.y + box.height, label);
  }
});

browserTest("streams are found by prefix", async (page) => {
  await open(page, "streams");
  await underLoad(() => see(page.getByRole("listitem").filter({ hasText: "harbour/cranes" }), "events/s"));
  await screenshot(page, "streams");
  await page.getByLabel("Find by prefix").pressSequentially("sensors/");
  // The search begins after a pause, and turns back to the first page. Until then, "Hottest" may show any stream.
  await page.waitForURL((url) => decodeURIComponent(url.hash).includes("prefix=sensors/"));
  await see(page.getByRole("table"), "buoy-49");
  assert.equal(await rows(page, "Streams").count(), 40);
  await page.getByLabel("Find by prefix").fill("nothing");
  await see(page, "No stream has this prefix");
});

browserTest("the hottest partitions are named in the user's terms", async (page) => {
  await cluster.cql("CREATE TABLE dunlin.carts (customer text, day int, note text, PRIMARY KEY ((customer, day)))");
  const value = `http://${cluster.host(2)}:7480/v1/kv?${new URLSearchParams({ bucket: "carts", key: markup })}`;
  await fetch(value, { method: "PUT", body: "full" });
  const shows = (text) => async () => {
    for (let i = 0; i < 50; i++) {
      await cluster.cql("INSERT INTO dunlin.carts (customer, day, note) VALUES ('Ada', 7, 'rope')");
      await (await fetch(value)).text();
    }
    return (await rows(page, "Partitions").allTextContents()).some((row) => row.includes(text));
  };
  await open(page, "streams");
  await link(page, "All tables").click();
  await cluster.until("the written row", shows("customer = 'Ada' AND day = 7"));
  await screenshot(page, "top-writes");
  await page.getByRole("radio", { name: "Reads" }).check();
  await page.getByLabel("Table", { exact: true }).selectOption("dunlin.kv");
  await cluster.until("the read key", shows(`bucket carts key ${markup}`));
  assert.equal(await rows(page, "Partitions").filter({ hasNotText: "dunlin.kv" }).count(), 0);
  assert.equal(await page.locator("main img, main script").count(), 0);
  await screenshot(page, "top-reads");
  await open(page, "top?by=size&table=dunlin.events");
  await rows(page, "Partitions").getByRole("link", { name: "harbour/tugs" }).click();
  await see(page, '{"n":599,');
  await open(page, "top?table=no.such");
  await see(page.getByRole("alert"), "no.such");
});

browserTest("a browser that gets no data is told why it sees no partitions, and does not ask for them", async (page) => {
  await page.setExtraHTTPHeaders({ "X-Forwarded-For": "192.0.2.1" });
  const asked = [];
  page.on("request", (request) => asked.push(new URL(request.url()).pathname));
  await open(page, "top");
  await see(page, "Data is not available from here");
  await see(page, "the admin port serves data only to the node's own machine");
  await page.waitForResponse("**/v1/status");
  assert.ok(!asked.includes("/v1/top"));
  assert.equal(await page.getByLabel("Password").count(), 0);
});

browserTest("Escape does not hide the outcome of an event that is being sent", async (page) => {
  await open(page, "streams?stream=harbour/flares");
  const isAppend = (url) => url.pathname === "/v1/stream/events" && !url.searchParams.has("limit");
  const route = await escapeDuring(page, isAppend, () => sendEvent(page, '"red"'));
  await route.abort();
  await see(page.getByRole("dialog"), "The request may have been applied.");
  await page.keyboard.press("Escape");
  await page.getByRole("dialog").waitFor({ state: "detached" });
  await sendEvent(page, '"green"');
  await page.getByRole("dialog").waitFor({ state: "detached" });
  await see(page.locator("tbody"), "green");
});

browserTest("events are paged by time and type, and a link keeps the selection", async (page) => {
  await open(page, "streams?stream=harbour/tugs");
  await see(page, '{"n":599,');
  await button(page, "Next").click();
  await see(page, '{"n":549,');
  await rows(page, "Events").nth(2).getByRole("button").press("Enter");
  await page.reload();
  await see(page.locator("pre"), '"n": 547');
  await screenshot(page, "events");

  const filters = page.locator("form.toolbar");
  await filters.getByLabel("Type").fill("aground");
  await page.keyboard.press("Enter");
  await see(page, "1 event of this type, among 600");
  await button(page, "Clear").click();
  await see(page, '{"n":599,');
  for (const from of ["2026-03-14 06:10", " 2026-03-14T07:10:00+01:00 ", "1773468600"]) {
    await filters.getByLabel("From").fill(from);
    await filters.getByLabel("Before").fill("2026-03-14 06:13");
    await page.keyboard.press("Enter");
    await see(page, "3 events");
    await page.goBack();
    await see(page, "50 events");
  }
  await filters.getByLabel("From").fill("01/02/2026");
  await page.keyboard.press("Enter");
  await see(page.getByRole("alert"), "01/02/2026");
});

browserTest("a tail shows new events and the watermark, and loses none in a pause", async (page) => {
  await open(page, "streams?stream=harbour/live&mode=live");
  await see(page, "Watermark: complete up to");
  await sendEvent(page, "{oops");
  await see(page, "The data is not JSON");
  await screenshot(page, "send");
  await page.getByLabel("Data (JSON)").fill('{\n  "big": 9007199254740993\n}');
  await button(page, "Send").click();
  await see(rows(page, "Events"), "9007199254740993");
  await button(page, "Pause").click();
  await cluster.append([{ stream: "harbour/live", type: "late", data: "during the pause" }], 2);
  await button(page, "Resume").click();
  await see(page, "during the pause");
  assert.equal(await rows(page, "Events").count(), 2);
  await screenshot(page, "tail");
});

browserTest("a tail that gets a 503 at its start misses nothing", async (page) => {
  await cluster.append([{ stream: "harbour/refused", data: "before the tail" }]);
  await sleep(3000); // a tail includes the last second before its start
  await page.route("**/v1/stream/tail?*", (route) => route.fulfill({ status: 503, json: { detail: "too few replicas" } }));
  await open(page, "streams?stream=harbour/refused&mode=live");
  await see(page.getByRole("alert"), "Too few replicas");
  await cluster.append([{ stream: "harbour/refused", data: "during the outage" }]);
  await sleep(3000);
  await page.unrouteAll();
  await see(page, "during the outage");
  assert.equal(await rows(page, "Events").count(), 1);
});

browserTest("the consistency view times each replica, and shows the advisor", async (page) => {
  await open(page, "consistency?w=all&r=one&percentile=90&stale=1s");
  await page.getByRole("heading", { name: "Never stale" }).waitFor();
  await button(page, "Write and read").click();
  await see(page, "The read saw the write");
  assert.equal(await page.getByRole("region", { name: "Write at all" }).getByRole("listitem").filter({ hasText: /\d m?s$/ }).count(), 3);
  await see(page.getByRole("region", { name: "Read at one" }), "not asked");
  await see(rows(page, "Pairs of levels"), "Advised");
  await button(page, "quorum / one").click();
  await page.getByRole("figure", { name: "Staleness curve" }).waitFor();
  assert.match(page.url(), /w=quorum&r=one/);
  await button(page, "Write and read").click();
  await see(page, "Write at quorum");
  const overflowing = (bars) => bars.filter((bar) => bar.offsetHeight > bar.closest("li").offsetHeight).length;
  assert.equal(await page.locator(".timeline .track > *").evaluateAll(overflowing), 0);
  await page.evaluate(() => scrollTo(0, 0));
  await screenshot(page, "consistency");
});

browserTest("CQL is run and paged, and the schema is browsed", async (page) => {
  await open(page, "query");
  await button(page, "Run").click(); // the example
  await see(page, "Page 1 · 10 rows");
  await runCql(page, "CREATE KEYSPACE port WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3};");
  await see(page, "CREATED KEYSPACE port");
  await runCql(page, "USE port");
  await see(page, "Using the keyspace port");
  await runCql(page, 'CREATE TABLE "Ships" (flag text, imo bigint, name text, tags set<text>, PRIMARY KEY (flag, imo))');
  await page.getByRole("link", { name: "Ships" }).click();
  await see(rows(page, "Columns").filter({ hasText: "flag" }), "Partition key");
  await see(page, "on this node");
  await screenshot(page, "schema");
  await page.getByRole("radio", { name: "Schema" }).press("ArrowLeft");
  await see(page, "CREATED TABLE");
  await page.locator(".segments :focus").press("ArrowRight");
  await cluster.cql(`INSERT INTO port."Ships" (flag, imo) VALUES ('DE', 9007199254740993)`);
  await button(page, "Show rows").click();
  await see(rows(page, "Result"), "9007199254740993");

  await runCql(page, "SELECT * FROM dunlin.events WHERE stream = 'harbour/tugs' LIMIT 130");
  await see(page, "Page 1 · 100 rows");
  await screenshot(page, "query");
  await button(page, "Next").click();
  await see(page, "Page 2 · 30 rows");
  await button(page, "Previous").click();
  await see(page, "Page 1 · 100 rows");
  await runCql(page, "SELEC 1");
  await see(page.getByRole("alert"), "SELEC");
  await runCql(page, "CREATE ROLE x WITH PASSWORD = 'sesame'");
  assert.doesNotMatch(page.url(), /sesame/);
});

/** Holds back the statements with a text, until the function that it returns is called. */
async function holdCql(page, text) {
  const { promise: released, resolve: release } = Promise.withResolvers();
  await page.route("**/v1/cql", async (route) => {
    if (route.request().postData().includes(text)) {
      await released;
    }
    await route.continue();
  });
  return release;
}

browserTest("the editor says which statement a result is of, and which it has not run", async (page) => {
  await cluster.cql("CREATE TABLE dunlin.moorings (id int PRIMARY KEY)");
  const insert = "INSERT INTO dunlin.moorings (id) VALUES (1)";
  const result = page.locator("section.card", { has: page.getByRole("heading", { name: "Result" }) });
  await open(page, "query");
  await runCql(page, "USE dunlin");
  await see(result, "Done in");
  const release = await holdCql(page, "INSERT");
  await runCql(page, insert);
  await see(result, insert);
  assert.equal(await result.getByText("Done in").count(), 0);
  await runCql(page, "TRUNCATE dunlin.moorings");
  await see(page.getByRole("alert"), "This was not run");
  release();
  await see(result, "Done in");
  assert.equal(await result.locator(".statement").textContent(), insert);
  assert.equal(await page.getByRole("alert").locator(".statement").textContent(), "TRUNCATE dunlin.moorings");
  assert.equal(await page.getByRole("dialog").count(), 0);
  await screenshot(page, "query-not-run");
  await runCql(page, "SELECT * FROM dunlin.moorings");
  await see(result, "Page 1 · 1 row");
  assert.equal(await page.getByRole("alert").count(), 0);
});

browserTest("a statement that fails after the user has left the editor is reported", async (page) => {
  const insert = "INSERT INTO dunlin.nowhere (id) VALUES (1)";
  await open(page, "query");
  const release = await holdCql(page, "INSERT");
  await runCql(page, insert);
  await see(page.locator("section.card", { has: page.getByRole("heading", { name: "Result" }) }), insert);
  await link(page, "Search").click();
  await page.getByLabel("CQL statement").waitFor({ state: "detached" });
  release();
  await see(page.getByRole("alert"), "This failed after you had left its page");
  assert.equal(await page.getByRole("alert").locator(".statement").textContent(), insert);
  await button(page, "Dismiss").click();
  await page.getByRole("alert").waitFor({ state: "detached" });
});

browserTest("Back from the editor finds the search as it was", async (page) => {
  await open(page, `search?${new URLSearchParams({ q: '{stream="harbour/tugs"}' })}`);
  const search = page.url();
  await link(page, "CQL").click();
  const release = await holdCql(page, "USE");
  await runCql(page, "USE dunlin");
  await page.getByLabel("CQL statement").fill("SELECT 1");
  await page.goBack();
  await page.getByLabel("LogQL query").waitFor();
  const late = page.waitForEvent("requestfinished", (request) => !!request.postData()?.includes("USE"));
  release();
  await late;
  await see(page, "No event matches");
  assert.equal(await page.getByLabel("LogQL query").inputValue(), '{stream="harbour/tugs"}');
  assert.equal(page.url(), search);
});

browserTest("the editor asks before a DROP or TRUNCATE", async (page) => {
  await cluster.cql("CREATE TABLE port.berths (id int PRIMARY KEY)");
  await cluster.cql("INSERT INTO port.berths (id) VALUES (1)");
  await open(page, "query");
  await runCql(page, "/* tidy up */ truncate port.berths");
  await see(page.getByRole("dialog"), "truncate port.berths");
  await screenshot(page, "confirm");
  await page.keyboard.press("Enter"); // on Cancel
  await page.getByRole("dialog").waitFor({ state: "detached" });
  assert.equal((await cluster.cql("SELECT * FROM port.berths")).rows.length, 1);
  await runConfirmed(page, "DROP TABLE port.berths");
  await see(page, "DROPPED TABLE");

  await link(page, "Dropped tables").click();
  await button(page, "Undo port.berths").click();
  await see(page.getByRole("dialog"), /dunlin table undrop port.berths --id \d+/);
  assert.equal(await button(page, "Bring back").count(), 0); // an open cluster has no administrator
  await screenshot(page, "undo-open");
});

browserTest("the editor asks before a DELETE of a partition or a range", async (page) => {
  await cluster.cql("CREATE KEYSPACE quay WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}");
  await cluster.cql("CREATE TABLE quay.calls (ship text, day int, PRIMARY KEY (ship, day))");
  for (const day of [1, 2, 3]) {
    await cluster.cql(`INSERT INTO quay.calls (ship, day) VALUES ('Ada', ${day})`);
  }
  const left = async () => (await cluster.cql("SELECT day FROM quay.calls")).rows.length;
  const partition = "DELETE FROM calls WHERE ship = 'Ada'";
  await open(page, "query?keyspace=quay");
  await runCql(page, `${partition} AND day = 1`);
  await see(page, "Done in");
  await cluster.until("the deletion of one row", async () => (await left()) === 2);
  for (const [statement, loss] of [
    [`${partition} AND day < 9`, "a range of rows of quay.calls"],
    [`BEGIN BATCH ${partition} AND day = 2; ${partition}; APPLY BATCH`, "all rows of a partition of quay.calls"],
  ]) {
    await runCql(page, statement);
    await see(page.getByRole("dialog"), `this deletes ${loss}.`);
    await see(page.getByRole("dialog"), "This cannot be undone.");
    await screenshot(page, "confirm-delete");
    await button(page, "Cancel").click();
  }
  assert.equal(await left(), 2);
  await runConfirmed(page, partition);
  await cluster.until("the deletion of the partition", async () => (await left()) === 0);
});

browserTest("retention rules are listed", async (page) => {
  await open(page, "retention");
  await see(page, "No retention rules");
  await cluster.command("table", "set", "dunlin.events", "--max-disk", "99%", "--min-retention", "5d", "--yes");
  await page.reload();
  await see(page, /over 99% full, it deletes the oldest events early, and spares only the last 5 days/);
  await see(rows(page, "Retention rules").filter({ hasText: "All streams" }), "Until disks are over 99% full");
  await cluster.command("stream", "retention", "set", "debug/payments/*", "none");
  await cluster.command("stream", "retention", "set", "debug/*", "3d");
  await cluster.command("stream", "retention", "set", "x<b>y*", "2w");
  await page.reload();
  for (const row of [
    /^debug\/\*3 daysby the rule3 days/,
    /^debug\/payments\/\*Until disks are over 99% full.*Exception/,
    /^x<b>y\*Up to 14 daysby the rule; down to 5 days when disks are over 99% full/,
    /^All other streams.*Until disks are over 99% full/,
  ]) {
    await rows(page, "Retention rules").filter({ hasText: row }).waitFor();
  }
  await screenshot(page, "retention");
  await cluster.command("table", "set", "dunlin.events", "--max-disk", "off");
  await cluster.command("table", "set", "dunlin.events", "--retention", "8772h", "--yes");
  await page.reload();
  await see(rows(page, "Retention rules"), "365d 12h");
});

browserTest("a stream's page shows the warning of a cutoff", async (page) => {
  // A real cutoff takes minutes to rise.
  const warning = "The requested times begin before a <b>retention</b> cutoff.";
  await page.route("**/v1/stream/events?*from=*", (route) => route.fulfill({ body: "", headers: { "Dunlin-Warnings": JSON.stringify([warning]) } }));
  await open(page, "streams?stream=audit&from=2020-01-01");
  await see(page, warning);
  await see(page, "No event matches");
  await screenshot(page, "stream-cutoff");
});

browserTest("a destructive statement's question names the cluster and the loss", async (page) => {
  await open(page, "query?keyspace=dunlin");
  await runCql(page, "ALTER TABLE events WITH windows = {'retention': '7d'}");
  await see(page.getByRole("dialog"), /In the cluster \S+, this deletes the oldest rows of dunlin.events/);
  await see(page.getByRole("dialog"), "This cannot be undone.");
  await screenshot(page, "confirm-statement");
  await button(page, "Cancel").click();
});

browserTest("a link from another site opens the console, but runs nothing", async (page) => {
  const statements = [];
  page.on("request", (request) => statements.push(request.postData() ?? ""));
  await page.setContent(`<a href="${cluster.admin()}/#/query?q=DROP+KEYSPACE+port">link</a>`);
  await link(page, "link").click();
  await page.getByRole("link", { name: "Ships" }).waitFor();
  assert.equal(await page.getByLabel("CQL statement").inputValue(), "DROP KEYSPACE port");
  assert.doesNotMatch(statements.join(), /DROP/);
});

browserTest("markup in names and data stays text", async (page) => {
  const literal = `'${markup.replaceAll("'", "''")}'`;
  const column = `"${markup.replaceAll('"', '""')}"`;
  await cluster.append([{ stream: oddName, type: markup, data: { [markup]: markup } }]);
  await cluster.cql(`CREATE TABLE port.odd (${column} text PRIMARY KEY)`);
  await cluster.cql(`INSERT INTO port.odd (${column}) VALUES (${literal})`);
  const noElement = async () => assert.equal(await page.locator("main img, main script").count(), 0);

  await open(page, "streams?prefix=odd");
  await rows(page, "Streams").getByRole("link").press("Enter");
  await page.locator("main:focus").waitFor();
  await rows(page, "Events").getByRole("button").click();
  assert.equal(await page.locator("h1 .name").textContent(), oddName);
  assert.deepEqual(JSON.parse(await page.locator("pre").textContent()), { [markup]: markup });
  await noElement();
  await screenshot(page, "markup");

  await open(page, "query?table=port.odd");
  await see(rows(page, "Columns"), markup);
  await noElement();
  await button(page, "Show rows").click();
  assert.equal(await rows(page, "Result").textContent(), markup);
  await noElement();
});

// The one test with made-up responses: a hundred processes would not fit a test machine.
browserTest("the overview stays usable with 100 nodes and a join", async (page) => {
  await page.route("**/v1/status?*", async (route) => {
    const status = await (await fetch(route.request().url())).json();
    const members = Array.from({ length: 100 }, (_, i) => ({
      ...status.members[0],
      id: `${(0x10000000 + i * 0x123457).toString(16)}-0`,
      http: `10.0.${i % 2}.${i}:7480`,
      admin: `10.0.${i % 2}.${i}:7483`,
      datacenter: ["eu-west", "us-east"][i % 2],
      zone: `zone-${"abc"[i % 3]}`,
      self: i === 0,
      alive: i !== 77,
      state: i === 99 ? "joining" : "normal",
      ranges_owned: i === 99 ? 0 : 10,
    }));
    const change = { kind: "join", phase: "streaming", ranges: 40, done: 10, bytes_total: 8e10, bytes_done: 2e10, bytes_per_second: 9e7, remaining_seconds: 660 };
    const replicas = [{ datacenter: "eu-west", min: 3, max: 3 }, { datacenter: "us-east", min: 0, max: 0 }];
    const keyspaces = [{ name: "shop", strategy: "NetworkTopologyStrategy", replicas }];
    const from = { strategy: "SimpleStrategy", factors: { "": 3 } };
    const to = { strategy: "NetworkTopologyStrategy", factors: { "eu-west": 3, "us-east": 3 } };
    const replication_changes = [{ keyspace: "shop", state: "queued", from, to, detail: "node 77 is down: restart, replace or remove it" }];
    await route.fulfill({ json: { ...status, members, change, keyspaces, replication_changes } });
  });
  await open(page, "overview");
  await see(page, "1 of 100 nodes is down");
  await see(page, "about 11m left");
  assert.match(await rows(page, "Replicas").first().textContent(), /^shop.*3None$/);
  assert.match(await rows(page, "Changes of replication").first().textContent(), /^shopSimpleStrategy 3eu-west=3, us-east=3QueuedNode 77 is down/);
  assert.match(await rows(page, "Nodes").first().textContent(), /10\.0\.1\.77.*Down/);
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 1366);
  await page.setViewportSize({ width: 1280, height: 1100 });
  await screenshot(page, "hundred");
});

browserTest("a killed node shows up, falls behind, and recovers", async (page) => {
  await open(page, "overview");
  await see(page, "The cluster is healthy");
  await see(page.locator(".figures"), /Replicas converged\d+s ago/); // it is unknown for a moment after a new keyspace
  await cluster.kill(3);
  await see(page, "1 of 3 nodes is down");
  await see(nodeRow(page, 3), "Down");
  await cluster.append([{ stream: "harbour/missed", data: 1 }]);
  await see(nodeRow(page, 3), /\d+ hints?/);
  await page.locator(".health h2.critical").waitFor();
  await see(page, /Replicas have converged up to [\d :-]+ UTC, and no further, because/);
  const works = (keyspace) => rows(page, "What still works").filter({ hasText: keyspace }).getByRole("cell");
  await works("dunlin").first().waitFor();
  const [, reads, writes, next] = await works("dunlin").allTextContents();
  assert.deepEqual([reads, writes], ["Succeed one, quorumFail all", "Succeed one, quorumFail all"]);
  assert.match(next, /^quorumif \S+ or \S+ fails$/);
  assert.ok(next.includes(cluster.host(1)) && next.includes(cluster.host(2)), next);
  assert.match(await works("quay").nth(1).textContent(), /^Fail one, quorum, allfor 3\d% of the data$/); // it has one replica
  await see(page, "would lose it with one more voter");
  const row = await nodeRow(page, 3).boundingBox();
  assert.ok(row.y + row.height < page.viewportSize().height, "the dead node is below the fold");
  await screenshot(page, "down");

  const outage = page.getByRole("complementary", { name: "Outage" });
  for (const view of ["Streams", "CQL", "Users", "Backups", "Dropped tables"]) {
    await link(page, view).click();
    await page.getByRole("heading", { level: 1, name: view }).waitFor();
    await see(outage, "1 of 3 nodes is down");
    await screenshot(page, `down-${view.toLowerCase().replace(" ", "-")}`);
  }
  await outage.getByRole("link").click();
  await see(page, "Down for");
  await page.locator(".findings summary").first().click();
  await screenshot(page, "down-node");

  await link(page, "Consistency").click();
  await see(page, "With 1 node down already, the next loss can stop it.");
  await see(rows(page, "Pairs of levels").filter({ hasText: "quorum / quorum" }), "0 / 0");
  await screenshot(page, "down-consistency");
  await button(page, "Write and read").click();
  await see(page.getByRole("listitem").filter({ hasText: cluster.host(3) }), "down");
  await page.getByRole("radiogroup", { name: "Write level" }).getByLabel("all").check();
  await button(page, "Write and read").click();
  await see(page.getByRole("alert"), "need 3 replicas");

  await link(page, "Overview").click();
  await cluster.startNode(3);
  await see(page, "The cluster is healthy: all 3 nodes are up.");
  await nodeRow(page, 3).getByText("Up", { exact: true }).waitFor();
  await page.getByRole("table", { name: "What still works" }).waitFor({ state: "detached" });
});

browserTest("an erasure shows what it waits for, on its own view, its stream's page and the overview", async (page) => {
  const stream = `users/${markup}`;
  await cluster.append([{ stream, data: "personal" }]);
  await open(page, "erasures");
  await see(page, "No erasure is running");
  await cluster.kill(3);
  await cluster.run("stream", "erase", stream, "--yes", "--node", cluster.host(1));
  const waitsForNode = `Node ${cluster.host(3)}:7480 does not respond.`;
  await see(rows(page, "Erasures"), waitsForNode);
  await see(rows(page, "Erasures"), "Running");
  await screenshot(page, "erasures");
  await rows(page, "Erasures").getByRole("link").click();
  await see(page, "their erasure has not finished");
  await see(page, waitsForNode);
  assert.equal(await page.locator("main img, main script").count(), 0);
  await screenshot(page, "stream-erasing");
  await open(page, "streams?stream=users/*");
  await see(page, "files may still hold them");
  await link(page, "Overview").click();
  await see(page, "No erasure can finish without node");
  await cluster.startNode(3);
  await see(page, "The cluster is healthy");
});

browserTest("an erasure that has ended says whether it must be repeated", async (page) => {
  // A real one takes a quarter of an hour.
  const ended = { at: Date.UTC(2026, 2, 14) * 1000, ended: "2026-03-14T00:20:00Z", waiting: [] };
  const erasures = [
    { ...ended, state: "erased", prefix: "done/" },
    { ...ended, state: "incomplete", stream: "restored", restored: true },
    { ...ended, state: "incomplete", user: "ada", unsearched: true },
  ];
  await page.route("**/v1/erasures", (route) => route.fulfill({ json: { erasures } }));
  await open(page, "erasures");
  await see(rows(page, "Erasures").filter({ hasText: "a query of ada" }), "Some events may have been missed. Repeat the erasure.");
  assert.deepEqual(await rows(page, "Erasures").locator(".badge").allTextContents(), ["Incomplete", "Incomplete", "Erased"]);
  await see(page, "Backups need an erasure of their own.");
  await screenshot(page, "erasures-ended");
  await open(page, "streams?stream=restored");
  await see(page.getByRole("alert"), "A restore may have brought events back.");
  await open(page, "streams?stream=done/a");
  await see(page, "of the prefix done/ ended 2026-03-14 00:20:00 UTC");
  await see(page, "No member's files hold its events. Backups, disk snapshots and the disks of removed nodes may still hold them.");
  await see(page, "This stream has no events");
});

browserTest("when its own node stops, the console says so, and later goes on", async (page) => {
  const tail = await page.context().newPage();
  await open(tail, "streams?stream=harbour/restart&mode=live", 3);
  await see(tail, "Watermark: complete up to");
  await open(page, "overview", 3);
  await see(page, "The cluster is healthy");
  assert.equal(await cluster.kill(3, "SIGTERM"), 0, cluster.log(3));
  await see(page, "This node does not respond");
  assert.equal(await page.getByText("healthy").count(), 0);
  assert.equal(await link(page.getByRole("alert"), `${cluster.host(1)}:7483`).getAttribute("href"), `${cluster.admin(1)}/`);
  await screenshot(page, "lost");
  await see(tail, "The node of this console does not respond");
  await cluster.append([{ stream: "harbour/restart", data: "while it was away" }]);
  await cluster.startNode(3);
  await see(page, "The cluster is healthy");
  await see(tail, "while it was away");
});

async function addUser(name, ...permissions) {
  return JSON.parse(await cluster.command("user", "add", name, ...permissions, "-o", "json")).secret;
}

async function logIn(page, user, password) {
  await page.getByLabel("User").fill(user);
  await page.getByLabel("Password").fill(password);
  await page.keyboard.press("Enter");
}

browserTest("a protected cluster asks for a login, which outlasts a reload", async (page) => {
  await open(page, "overview");
  await see(page, "Authentication is off");
  await cluster.command("auth", "on");
  await see(page, "the cluster now requires one");
  const password = await addUser("ops", "--administrator");

  await page.goto(`https://${cluster.host(1)}:7483/#/streams?stream=harbour/tugs`);
  await logIn(page, "ops", "wröng 港");
  await see(page, "Wrong user name or password");
  await screenshot(page, "login");
  await logIn(page, "ops", password);
  await see(page, '{"n":599,');
  await link(page, "Overview").click();
  await see(page, "all 3 nodes are up");
  assert.deepEqual(await page.context().storageState(), { cookies: [], origins: [] });
  const stored = await page.evaluate(() => Object.values(sessionStorage));
  assert.equal(stored.length, 1);
  assert.match(stored[0], /^Ticket /);
  assert.ok(!Buffer.from(stored[0].slice("Ticket ".length), "base64url").includes(password));
  await page.reload();
  await see(page, "all 3 nodes are up");
  await link(page, "CQL").click();
  await button(page, "Run").click();
  await see(page, "Page 1 · 10 rows");
  await open(page, "streams?stream=harbour/tugs"); // without TLS it is another origin
  await see(page, "Log in to Dunlin");
  await logIn(page, "ops", password);
  await button(page, "Log out").click();
  await see(page, "Log in to Dunlin");
  assert.equal(await page.evaluate(() => sessionStorage.length), 0);

  await logIn(page, "ops", password);
  await see(page, '{"n":599,');
  await page.reload();
  await see(page, '{"n":599,');
  await cluster.command("user", "secret", "ops");
  await cluster.command("user", "secret", "ops", "--drop-old");
  await page.reload();
  await see(page, "Your login is no longer valid");
  assert.equal(await page.evaluate(() => sessionStorage.length), 0);
});

browserTest("a logout also ends the login of a copied tab, open or closed", async (page) => {
  const password = await addUser("mate", "--read", "harbour/*");
  const ticketOf = (tab) => tab.evaluate(() => sessionStorage.getItem("dunlin-ticket"));
  const restore = async (ticket) => {
    const tab = await page.context().newPage();
    await tab.goto(`${cluster.admin()}/console/licenses.txt`);
    await tab.evaluate((text) => sessionStorage.setItem("dunlin-ticket", text), ticket);
    await open(tab, "streams");
    return tab;
  };
  await open(page, "streams");
  // The first tab has the password, and the copy only a ticket. Each of them logs out once.
  for (const leaves of ["first", "copy"]) {
    await logIn(page, "mate", password);
    await button(page, "Log out").waitFor();
    const ticket = await ticketOf(page);
    const copy = await restore(ticket);
    await button(copy, "Log out").waitFor();
    const leaving = leaves === "copy" ? copy : page;
    await Promise.all([leaving.waitForResponse("**/v1/logout"), button(leaving, "Log out").click()]);
    await see(page, "Log in to Dunlin");
    await see(copy, "Log in to Dunlin");
    await see(await restore(ticket), "Your login is no longer valid");
  }
  await logIn(page, "mate", password);
  await page.route("**/v1/logout", (route) => route.abort());
  await button(page, "Log out").click();
  await see(page, "the node has not confirmed it");
});

browserTest("a logout that reaches another node than the ticket's is not taken as confirmed", async (page) => {
  await open(page, "streams");
  await logIn(page, "bosun", await addUser("bosun", "--read", "harbour/*"));
  await button(page, "Log out").waitFor();
  await page.reload(); // leaves only the ticket
  await page.route("**/v1/logout", async (route) => {
    const { authorization } = route.request().headers();
    const { status } = await fetch(`${cluster.admin(2)}/v1/logout`, { method: "POST", headers: { authorization } });
    await route.fulfill({ status });
  });
  const [response] = await Promise.all([page.waitForResponse("**/v1/logout"), button(page, "Log out").click()]);
  assert.equal(response.status(), 401);
  await see(page, "the node has not confirmed it");
});

browserTest("an administrator sees the hottest partitions, also on a node that serves no data", async (page) => {
  await page.route("**/v1/session", async (route) => {
    const response = await route.fetch();
    await route.fulfill({ response, json: { ...(await response.json()), data_refused: "console.data is off" } });
  });
  await open(page, "streams");
  await logIn(page, "lookout", await addUser("lookout", "--administrator"));
  await see(page, "Data is not available from here");
  await open(page, "top?by=size&table=dunlin.events");
  await see(rows(page, "Partitions"), "harbour/tugs");
});

browserTest("an administrator sees users and their grants", async (page) => {
  const password = await addUser("harbourmaster", "--administrator");
  await addUser("pilot", "--read", "harbour/*", "--read", markup, "--append", "harbour/pilots", "--write", "table:dunlin.kv");
  await cluster.command("user", "limit", "pilot", "--write-rate", "5MB");
  await addUser("relief");
  await addUser("cadet");
  for (const statement of ["GRANT harbourmaster TO relief", "GRANT relief TO cadet"]) {
    await cluster.cql(statement, { Authorization: `Basic ${btoa(`harbourmaster:${password}`)}` });
  }
  await open(page, "users");
  await logIn(page, "harbourmaster", password);
  await see(rows(page, "Users").filter({ hasText: "cadet" }), "Administratorthrough the role harbourmaster");
  await see(rows(page, "Users").filter({ hasText: "harbourmaster" }), "Administrator");
  await see(rows(page, "Users").filter({ hasText: "pilot" }), markup);
  await see(rows(page, "Users").filter({ hasText: "pilot" }), "5 MB/s");
  assert.equal(await page.locator("main img, main script").count(), 0);
  await screenshot(page, "users");
  await page.getByLabel("Filter by name or grant").fill("dunlin.kv");
  await rows(page, "Users").filter({ hasText: "harbourmaster" }).first().waitFor({ state: "detached" });
  assert.equal(await rows(page, "Users").count(), 1);
});

browserTest("an administrator undrops, renames and merges tables", async (page) => {
  const bringBack = async (way) => {
    await link(page, "Dropped tables").click();
    await button(page, "Undo port.berths").first().click();
    await page.getByRole("radio", { name: way }).check();
    await button(page, "Bring back").click();
  };
  const query = async (statement, result, run = runCql) => {
    await link(page, "CQL").click();
    await run(page, statement);
    await see(page, result);
  };
  await open(page, "dropped");
  await logIn(page, "rescuer", await addUser("rescuer", "--administrator"));
  await see(rows(page, "Dropped tables"), "DROP TABLE");
  await screenshot(page, "dropped");
  await bringBack("Undrop");
  await see(page, "port.berths is back.");
  await query("SELECT * FROM port.berths", "Page 1 · 1 row");

  await query("TRUNCATE port.berths", "undrop", runConfirmed);
  await runCql(page, "INSERT INTO port.berths (id) VALUES (2)");
  await page.getByText("undrop").waitFor({ state: "detached" });
  await bringBack("Undrop");
  assert.equal((await page.getByRole("dialog").getByRole("alert").textContent()).trim(), "Table port.berths has rows that the undrop would hide, and nothing was changed. Choose Merge or Rename.");
  await screenshot(page, "undo");
  await page.getByRole("radio", { name: "Merge" }).check();
  const merge = await escapeDuring(page, "**/merge", () => button(page, "Bring back").click());
  await merge.continue();
  await see(page, "Merged 1 row into port.berths");
  await query("SELECT * FROM port.berths", "Page 1 · 2 rows");

  await bringBack("Rename");
  await see(page, "port.berths_old is back.");
  await query("SELECT * FROM port.berths_old", "Page 1 · 1 row");
});

browserTest("a user sees and does only what they may", async (page) => {
  const password = await addUser("deckhand", "--read", "harbour/*");
  await open(page, "");
  await logIn(page, "deckhand", password);
  await see(page, "You may read these streams");
  await screenshot(page, "restricted");
  assert.equal(await link(page, "Overview").count(), 0);
  assert.equal(await link(page, "Erasures").count(), 0);
  await link(page, "harbour/*").click();
  await link(page, "harbour/tugs").click();
  await see(page, '{"n":599,');
  assert.equal(await button(page, "Send event").count(), 0);

  await open(page, "streams?stream=sensors/buoy-10");
  await see(page.getByRole("alert"), "sensors/buoy-10");
  for (const view of ["overview", "node", "users", "top", "backups", "retention", "dropped"]) {
    await open(page, view);
    await see(page, "This view is for administrators");
  }
  await open(page, "consistency");
  await see(page, "You may not send this test");
  await open(page, "query");
  await button(page, "Run").click(); // the example
  await see(rows(page, "Result"), "events");
  await runCql(page, "SELECT * FROM dunlin.events WHERE stream = 'harbour/tugs' LIMIT 3");
  await see(page, "3 rows");
  await runCql(page, 'SELECT * FROM port."Ships"');
  await see(page.getByRole("alert"), /deckhand.*SELECT/);
  await runConfirmed(page, "DROP KEYSPACE port");
  await see(page.getByRole("alert"), /deckhand.*DROP/);

  await cluster.command("user", "drop", "deckhand");
  await open(page, "streams?stream=harbour/tugs");
  await see(page, "Your login is no longer valid");
});

// The view of consumer groups, in Chromium against three real nodes.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { launch, openTab, screenshot } from "./browser.js";
import { Cluster } from "./cluster.js";

const markup = "<img src=x onerror=alert(1)>";
const cluster = new Cluster(40);
let browser;

before(async () => {
  await cluster.start();
  await cluster.until("consumer groups", async () => (await fetch(`${cluster.admin()}/v1/groups`)).ok);
  browser = await launch();
});

after(async () => {
  await browser?.close();
  await cluster.stop();
});

async function send(method, path, body) {
  const response = await fetch(`${cluster.admin()}/v1/groups/${path}`, { method, headers: { "Content-Type": "application/json" }, body: JSON.stringify(body) });
  const text = await response.text();
  assert.equal(response.status, 200, text);
  return JSON.parse(text);
}

test("groups appear with their parts, workers and stalls, and names stay text", async () => {
  const { page, faults } = await openTab(browser, [`${cluster.host(1)}:7483`]);
  const rows = (name) => page.getByRole("table", { name, exact: true }).locator("tbody tr");
  await page.goto(`${cluster.admin()}/#/groups`);
  await page.getByText("There is no consumer group").waitFor();

  await send("PUT", "archive", { prefix: markup, type: "ERROR", from: "start" });
  await send("PUT", "billing", { prefix: "orders/", parts: 3, lease_seconds: 600 });
  const { parts } = await send("POST", "billing/sync", { worker: markup, seq: 1 });
  await rows("Groups").filter({ hasText: "billing" }).getByText("3 of 3 parts owned").waitFor();
  await rows("Groups").filter({ hasText: markup }).getByText("No worker").waitFor();

  await page.getByRole("link", { name: "billing" }).click();
  await rows("Parts").filter({ hasText: markup }).nth(2).waitFor();

  const stall = { since: new Date(Date.now() - 400_000), stream: `orders/${markup}`, id: "2cdf7600-1f6b-11f1-be23-e8160039594a" };
  parts[0].stall = { ...stall, reason: "bad_event", attempts: 5, events: 1, error: `exit status 1: ${markup}\n\u001b[31m\u202e${"x".repeat(200)}` };
  parts[2].stall = { ...stall, reason: "running", attempts: 0, events: 50 };
  await send("POST", "billing/sync", { worker: markup, seq: 2, parts });
  const bad = page.getByRole("status").filter({ hasText: "Part 1 is stalled" });
  await bad.waitFor();
  for (const text of ["5 attempts", stall.stream, stall.id, `${markup}\n\\u001b[31m\\u202e`, "--dead-letter"]) {
    assert.ok((await bad.textContent()).includes(text), text);
  }
  await rows("Groups").filter({ hasText: "billing" }).getByText("Stalled").waitFor();
  assert.equal(await rows("Parts").getByText("Stalled").count(), 2);

  await send("POST", "billing/sync", { worker: markup, seq: 3, dead_letter: "failed" });
  const letter = { type: "dunlin.dead_letter/billing", data: { error: `no customer ${markup}`, event: { stream: stall.stream, id: stall.id, data: 1 } } };
  await fetch(`${cluster.admin()}/v1/streams/failed/events`, { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify(letter) });
  await rows("Dead letters").getByText(letter.data.error).waitFor();
  await rows("Groups").filter({ hasText: "billing" }).getByText("the oldest for").waitFor();
  await send("POST", "billing/pause", { seconds: 600 });
  await page.getByText("The group is paused until").waitFor();
  await rows("Groups").filter({ hasText: "billing" }).getByText("Paused").waitFor();

  // Retention takes days to overtake a group.
  const overtaken = { confirmed: true, message: "Retention overtook the group." };
  const waiting = { events: 1200, accuracy: "estimated", counted_at: new Date(Date.now() - 180_000) };
  await page.route(/\/v1\/groups(\/billing)?$/, async (route) => {
    const response = await route.fetch();
    const json = await response.json();
    Object.assign(json.groups?.at(-1) ?? json, { overtaken, waiting });
    await route.fulfill({ response, json });
  });
  await page.getByRole("alert").getByText(overtaken.message).waitFor();
  await rows("Groups").filter({ hasText: "Lost events" }).getByText("about 1,200").waitFor();
  await screenshot(page, "groups");
  await page.unrouteAll({ behavior: "wait" });

  await send("DELETE", "billing");
  await page.getByRole("heading", { name: "1 group", exact: true }).waitFor();
  assert.equal(await rows("Parts").count(), 0);
  assert.deepEqual(faults, []);
});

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
  assert.equal(response.status, 200, await response.text());
}

test("groups appear with their parts and workers, and names stay text", async () => {
  const { page, faults } = await openTab(browser, [`${cluster.host(1)}:7483`]);
  const rows = (name) => page.getByRole("table", { name, exact: true }).locator("tbody tr");
  await page.goto(`${cluster.admin()}/#/groups`);
  await page.getByText("There is no consumer group").waitFor();

  await send("PUT", "archive", { prefix: markup, type: "ERROR", from: "start" });
  await send("PUT", "billing", { prefix: "orders/", parts: 3, lease_seconds: 600 });
  await send("POST", "billing/sync", { worker: markup, seq: 1 });
  await rows("Groups").filter({ hasText: "billing" }).getByText("3 of 3 parts owned").waitFor();
  await rows("Groups").filter({ hasText: markup }).getByText("No worker").waitFor();

  await page.getByRole("link", { name: "billing" }).click();
  await rows("Parts").filter({ hasText: markup }).nth(2).waitFor();
  await screenshot(page, "groups");

  await send("DELETE", "billing");
  await page.getByRole("heading", { name: "1 group", exact: true }).waitFor();
  assert.equal(await rows("Parts").count(), 0);
  assert.deepEqual(faults, []);
});

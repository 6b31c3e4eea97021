// Pushed streams in the console, in Chromium against three real nodes.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { inTab, launch, screenshot } from "./browser.js";
import { Cluster } from "./cluster.js";

const markup = `<img src=x onerror=alert(1)>"'\\\`} |= &amp;</script>`;
const oddTenant = "港/a+b%";
const cluster = new Cluster(20);
let browser;

const nanoseconds = (time) => `${time}000000`;
const labelsOf = (app, pod) => ({ app, namespace: "prod", pod: `${app}-${pod}`, stream: "stdout", filename: `/var/log/pods/${app}.log` });

/** One line every six seconds from 06:00, for an hour. The cart writes JSON with metadata, and the till logfmt. */
const lines = Array.from({ length: 600 }, (_, n) => {
  const [level, status] = n % 25 < 2 ? ["error", 504] : ["info", 200];
  const time = nanoseconds(Date.UTC(2026, 2, 14, 6, 0, 6 * n));
  const json = [time, `{"level": "${level}", "msg": "Cart updated", "n": ${n}, "http": {"status": ${status}}}`, { trace_id: `trace-${1000 + Math.floor(n / 4)}` }];
  const logfmt = [time, `level=${level} msg="Payment of \\"order\\"" n=${n} status=${status}`];
  return { stream: labelsOf(n % 2 ? "till" : "cart", n % 3), values: [n % 2 ? logfmt : json] };
});
const theHour = { from: "2026-03-14 06:00", to: "2026-03-14 07:00" };
const inTheHour = nanoseconds(Date.UTC(2026, 2, 14, 6, 30));
const shop = { by: "labels", tenant: "shop", ...theHour };

before(async () => {
  await cluster.start();
  await cluster.until("pushes", () => cluster.push(lines, "shop").then(() => true));
  await cluster.push([{ stream: { app: "cart" }, values: [[inTheHour, '10.0.0.7 - "GET /cart" without a tenant']] }]);
  const oddLines = [JSON.stringify({ [markup]: markup, app: markup }), `odd=${JSON.stringify(markup)} app=other`];
  await cluster.push([{ stream: { app: markup, job: markup }, values: oddLines.map((line, i) => [inTheHour, line, i ? {} : { note: markup }]) }], oddTenant);
  await cluster.push([{ stream: { app: "plain" }, values: [[inTheHour, "plain"]] }], oddTenant);
  browser = await launch();
});

after(async () => {
  await browser?.close();
  await cluster.stop();
});

const browserTest = (name, body) => test(name, () => inTab(browser, [`${cluster.host(1)}:7483`], body));

const open = (page, view, params = {}) => page.goto(`${cluster.admin()}/#/${view}?${new URLSearchParams(params)}`);
const see = (scope, text) => scope.getByText(text).filter({ visible: true }).first().waitFor();
const link = (scope, name) => scope.getByRole("link", { name, exact: true });
const field = (page, name) => page.locator(".terms").getByLabel(name, { exact: true });
const rows = (page, name = "Events") => page.getByRole("table", { name, exact: true }).locator("tbody tr:not(.detail)");
const total = (page, n) => page.getByRole("heading", { name: `${n} event${n === 1 ? "" : "s"}`, exact: true }).waitFor();
const group = (page, name) => page.getByRole("group", { name, exact: true });
const chip = (scope, text) => scope.getByTitle(`Filter by ${text}`, { exact: true }).first();
const openRow = (row) => row.getByRole("button").click();

/** Neither the page's text, nor its title, nor a tooltip has a pushed stream's name. */
async function noRawName(page) {
  const texts = await page.evaluate(() => [document.title, document.body.innerText, ...[...document.querySelectorAll("[title]")].map(({ title }) => title)]);
  assert.doesNotMatch(texts.join("\n"), /\/\{\w+=/);
}

browserTest("pushed streams are listed and shown by their labels", async (page) => {
  await open(page, "streams", { prefix: "loki/" });
  await see(rows(page, "Streams"), `${oddTenant}/`);
  await noRawName(page);
  await screenshot(page, "labels-tenants");
  await link(page, "loki/shop/").click();
  await link(page, "loki/shop/prod/").click();
  await see(page.locator("tfoot"), "6 streams");
  assert.equal(await rows(page, "Streams").count(), 6);
  await noRawName(page);
  await screenshot(page, "labels-folder");

  await rows(page, "Streams").getByRole("link", { name: 'pod="cart-1"' }).click();
  await see(page, "50 events");
  assert.equal(await page.getByRole("heading", { level: 1 }).textContent(), "Streamsloki/shop/prod/cart");
  await openRow(rows(page).first());
  assert.equal(await page.locator(".detail pre").textContent(), lines[598].values[0][1]);
  await noRawName(page);
  await screenshot(page, "labels-stream");
  await link(page, "Search events").click();
  await total(page, 100);
  await page.goBack();
  await chip(group(page, "Labels of the stream"), "app=cart").click();
  await total(page, 300);
});

browserTest("a search by names shows lines and metadata, and a label leads to its tenant", async (page) => {
  await open(page, "search", { text: "art", ...theHour });
  await total(page, 301);
  assert.equal(await field(page, "Tenant").count(), 0);
  assert.equal((await rows(page).first().locator("td.fill").textContent()).trim(), `${lines[598].values[0][1]} trace_id=trace-1149`);
  await noRawName(page);
  await chip(rows(page), "pod=cart-1").click();
  await total(page, 100);
  assert.deepEqual(await Promise.all(["Tenant", "Labels", "Text"].map((name) => field(page, name).inputValue())), ["shop", 'pod="cart-1"', "art"]);
  await page.reload();
  await total(page, 100);

  await field(page, "Labels").fill("app=cart");
  await field(page, "Tenant").fill("");
  await page.keyboard.press("Enter");
  await total(page, 1);
  await see(rows(page), "without a tenant");
  await field(page, "Tenant").fill("nobody");
  await page.keyboard.press("Enter");
  await see(page, "only among the lines of the tenant nobody");
  await field(page, "Labels").fill("cart");
  await page.keyboard.press("Enter");
  await see(page.getByRole("alert"), 'The labels cannot be read from "cart" on');
});

browserTest("the histogram on labels counts exactly, by level", async (page) => {
  await open(page, "search", { ...shop, from: "2026-03-14 06:00:07", to: "2026-03-14 06:51:06.001" });
  await total(page, 510);
  await open(page, "search", shop);
  await total(page, 600);
  await screenshot(page, "labels-search");
  await link(page, "error 48").click();
  await total(page, 48);
  assert.equal(await field(page, "Level").inputValue(), "error");
  await open(page, "search", { q: '{app="till"} | logfmt | line_format "took {{.n}}" |= "took" | keep n', tenant: "shop", ...theHour });
  await total(page, 300);
  await see(page.getByRole("list", { name: "Types" }), "error");
  await see(rows(page), "took 599");
});

browserTest("a click on a field of JSON, of logfmt or of the metadata filters by it", async (page) => {
  await open(page, "search", { ...shop, labels: "app=cart" });
  await openRow(rows(page).filter({ hasText: "504" }).first());
  await screenshot(page, "labels-event");
  await chip(group(page, "Fields"), "http.status=504").click();
  await total(page, 24);
  await openRow(rows(page).first());
  await chip(group(page, "Metadata"), "trace_id=trace-1144").click();
  await total(page, 1);
  assert.equal(await field(page, "LogQL query").inputValue(), '{app="cart"} | json | http_status="504" | trace_id="trace-1144"');
  await screenshot(page, "labels-logql");

  await open(page, "search", { streams: "loki/shop/*", ...theHour });
  await total(page, 600);
  await openRow(rows(page).first());
  await chip(group(page, "Fields"), 'msg=Payment of "order"').click();
  await total(page, 300);
});

browserTest("labels, metadata and the fields of any parser can be columns", async (page) => {
  await open(page, "search", { q: '{app=~"cart|till"} | regexp `(?P<word>Cart|Payment)`', tenant: "shop", ...theHour });
  await page.getByText("Columns").click();
  for (const name of ["pod", "trace_id", "status", "word"]) {
    await page.getByRole("checkbox", { name, exact: true }).check();
  }
  await page.keyboard.press("Escape");
  assert.deepEqual((await page.locator("td.column").allTextContents()).slice(0, 8), ["till-2", "–", "200", "Payment", "cart-1", "trace-1149", "–", "Cart"]);
  await openRow(rows(page).first());
  await chip(group(page, "Fields"), "word=Payment").click();
  await total(page, 300);
});

browserTest("quotes, backslashes and markup in tenants, labels and fields stay text", async (page) => {
  for (const [line, section, name, found] of [
    ["note", "Labels", "job", 2],
    ["note", "Metadata", "note", 1],
    ["note", "Fields", markup, 1],
    ["note", "Fields", "app", 1],
    ["odd=", "Fields", "odd", 1],
  ]) {
    await open(page, "search", { streams: "loki/%E6*", ...theHour });
    await total(page, 3);
    await openRow(rows(page).filter({ hasText: line }));
    await chip(group(page, section), `${name}=${markup}`).click();
    await total(page, found);
    assert.equal(await field(page, "Tenant").inputValue(), oddTenant);
  }
  await openRow(rows(page));
  await screenshot(page, "labels-markup");
  assert.equal(await page.locator("main img, main script").count(), 0);
});

browserTest("the form suggests tenants, labels and values", async (page) => {
  const suggests = async (name, value) => page.locator(`datalist[id="${await field(page, name).getAttribute("list")}"] option[value='${value}']`).waitFor({ state: "attached" });
  await open(page, "search", theHour);
  await page.getByRole("radio", { name: "Labels" }).check();
  await field(page, "Tenant").focus();
  await suggests("Tenant", oddTenant);
  await field(page, "Tenant").fill("shop");
  await field(page, "Labels").focus();
  await suggests("Labels", "namespace=");
  await field(page, "Labels").fill('app="till", pod=');
  await suggests("Labels", 'app="till", pod="till-2"');
  assert.equal(await page.locator("option[value*=cart]").count(), 0);

  await open(page, "search", { q: '{stream=~".+"}' });
  await page.reload(); // forgets the tenant that was typed
  await field(page, "LogQL query").waitFor();
  assert.equal(await field(page, "Tenant").count(), 0);
  await field(page, "LogQL query").fill('{app="cart"}');
  await field(page, "Tenant").waitFor();
});

browserTest("the events around a line, and the legends of metrics, show labels", async (page) => {
  await open(page, "search", { ...shop, text: "n=301" });
  await openRow(rows(page));
  await link(page, "Events around").click();
  await page.getByRole("radio", { name: "Folder" }).check();
  await see(rows(page, "Events around"), "n=303");
  await see(rows(page, "Events around"), "pod=cart-2");
  await noRawName(page);
  await screenshot(page, "labels-around");

  await open(page, "search", { q: 'sum by (stream) (count_over_time({stream=~"loki/shop/.*"}[5m]))', ...theHour });
  await see(rows(page, "Series"), 'app="cart", pod="cart-0"');
  await noRawName(page);
  await open(page, "search", { q: 'sum by (app) (count_over_time({namespace="prod"}[1m])) > 1 and on (app) sum by (app) (rate({app="till"}[1m]))', tenant: "shop", ...theHour });
  await see(page, "1 series");
  await see(rows(page, "Series"), 'app="till"');
});

browserTest("a tail takes the filters of a search", async (page) => {
  const push = (app, line, tenant = "shop") => cluster.push([{ stream: { app, namespace: "live" }, values: [[nanoseconds(Date.now()), line, { trace_id: "t-1" }]] }], tenant);
  await open(page, "search", { by: "labels", tenant: "shop", labels: "app=cart", text: "paid" });
  await page.getByRole("button", { name: "Live", exact: true }).click();
  await see(page, "Watermark: complete up to");
  await push("till", "paid at another app");
  await push("cart", "paid for another tenant", "other");
  await push("cart", "another text");
  await push("cart", "paid by=card");
  await see(rows(page), "by=card");
  assert.equal(await rows(page).count(), 1);
  await openRow(rows(page));
  await noRawName(page);
  await screenshot(page, "labels-tail");

  await Promise.all([page.waitForResponse((response) => response.url().includes("logfmt")), chip(group(page, "Fields"), "by=card").click()]);
  await see(page, "Watermark: complete up to");
  await push("cart", "paid by=cash");
  await push("cart", "paid again by=card");
  await see(rows(page), "paid again");
  assert.equal(await rows(page).filter({ hasText: "cash" }).count(), 0);

  await open(page, "streams", { stream: "loki/shop/live/*", mode: "live", text: "refund" });
  await see(page, "Watermark: complete up to");
  await push("cart", "no match");
  await push("till", "refund");
  await see(rows(page), "app=till");
  assert.equal(await rows(page).count(), 1);
  await noRawName(page);
  await screenshot(page, "labels-prefix-tail");
});

// The Search view and the folders of streams, in Chromium against three real nodes.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, before, test } from "node:test";
import { inTab, launch, phone, screenshot } from "./browser.js";
import { Cluster } from "./cluster.js";

const markup = `<img src=x onerror=alert(1)>"'&amp;</script>`;
const oddName = `odd/${markup}\`(.*)\\?a=b#c+%2F 港`;
const cluster = new Cluster(10);
let browser;

/** One event every three seconds from 06:00, for an hour. Errors are frequent from 06:35 to 06:45. */
const shop = Array.from({ length: 1200 }, (_, n) => {
  const failed = n >= 700 && n < 900 ? n % 3 === 0 : n % 97 === 0;
  const slow = !failed && Math.sin(n * n) > 0.85;
  const message = failed ? "Payment failed: timeout after 3000 ms" : slow ? "Slow query on orders, retrying" : ["Order placed", "Cart updated", "Payment accepted", "Parcel shipped"][n % 4];
  return {
    stream: `shop/${["api", "worker"][n % 2]}/host-${n % 5}`,
    time: new Date(Date.UTC(2026, 2, 14, 6, 0, 3 * n)).toISOString(),
    type: failed ? "ERROR" : slow ? "WARN" : "INFO",
    data: { message, n, http: { status: failed ? 504 : 200 }, request_id: `req-${1000 + Math.floor(n / 2)}` },
  };
});
const errors = shop.filter((event) => event.type === "ERROR");
const theHour = { from: "2026-03-14 06:00", to: "2026-03-14 07:00" };

before(async () => {
  await cluster.start();
  browser = await launch();
  await cluster.append([
    ...shop,
    { stream: oddName, type: markup, data: { message: markup, [markup]: markup, "a,b%2C": "comma" } },
    '{"stream":"numbers","data":{"message":"exact","big":9007199254740993,"price":1.10}}',
    { stream: "star*", data: "in the stream with a star" },
    { stream: "starling", data: "in another stream" },
  ]);
});

after(async () => {
  await browser?.close();
  await cluster.stop();
});

const browserTest = (name, body) => test(name, () => inTab(browser, [`${cluster.host(1)}:7483`], body));

const open = (page, view, params = {}) => page.goto(`${cluster.admin()}/#/${view}?${new URLSearchParams(params)}`);
const see = (scope, text) => scope.getByText(text).filter({ visible: true }).first().waitFor();
const button = (page, name) => page.getByRole("button", { name, exact: true });
const link = (page, name) => page.getByRole("link", { name, exact: true });
const field = (page, name) => page.getByLabel(name, { exact: true });
const rows = (page, name = "Events") => page.getByRole("table", { name, exact: true }).locator("tbody tr:not(.detail)");
const total = (page, n) => page.getByRole("heading", { name: `${n.toLocaleString("en-US")} event${n === 1 ? "" : "s"}`, exact: true }).waitFor();
const numbers = async (found) => (await found.allTextContents()).map((text) => Number(/ n=(\d+)/.exec(text)[1]));

async function download(page) {
  const [file] = await Promise.all([page.waitForEvent("download"), button(page, "Download").click()]);
  return readFileSync(await file.path(), "utf8");
}

browserTest("a prefix, a text and a type find events, and links keep the search", async (page) => {
  await open(page, "search");
  await total(page, 4);
  await field(page, "Streams").fill("shop/*");
  await page.keyboard.press("Enter");
  await see(page, "No event matches");
  await screenshot(page, "search-empty");
  await link(page, "Search all time").click();
  await total(page, shop.length);
  await page.keyboard.press("/");
  await page.keyboard.type("TIMEOUT\n");
  await link(page, "Ignore case").click();
  await total(page, errors.length);
  assert.equal(await rows(page).first().locator("mark").textContent(), "timeout");
  await page.reload();
  await total(page, errors.length);
  await page.goBack();
  await page.goBack();
  await total(page, shop.length);
  assert.equal(await field(page, "Text").inputValue(), "");

  const color = (type) => page.locator(".badge", { hasText: type }).first().evaluate((badge) => getComputedStyle(badge).color);
  assert.equal(new Set([await color("ERROR"), await color("WARN"), await color("INFO")]).size, 3);
  await link(page, `ERROR ${errors.length}`).click();
  await total(page, errors.length);
  assert.equal(await field(page, "Type").inputValue(), "ERROR");
});

browserTest("the histogram counts exactly, and zooms by mouse and by keyboard", async (page) => {
  await open(page, "search", { streams: "shop/*", columns: "http.status", ...theHour });
  await total(page, shop.length); // the first event is at the very start of the range
  await screenshot(page, "search");
  const plot = await page.locator(".plot").boundingBox();
  const atMinute = (minute) => [plot.x + (plot.width * (minute + 0.5)) / 60, plot.y + 20];
  await page.mouse.move(...atMinute(44));
  await see(page.locator(".tip"), "06:44 to 06:45");
  await page.mouse.down();
  await page.mouse.move(...atMinute(35));
  await page.mouse.up();
  await total(page, 200);
  assert.equal(await field(page, "From (UTC)").inputValue(), "2026-03-14 06:35");
  assert.equal((await numbers(rows(page)))[0], 899);

  await page.locator(".plot").focus();
  for (const key of ["Home", "Shift+ArrowRight", "Shift+ArrowRight", "Enter"]) {
    await page.keyboard.press(key);
  }
  await total(page, 10); // three bars of 10 s
  await page.locator(".plot:focus").waitFor();
  await button(page, "Zoom out").click();
  await total(page, 30);

  await field(page, "Before (UTC)").fill("2026-03-14 06:51:09.001"); // the last bar is shorter than the others
  await page.keyboard.press("Enter");
  await total(page, 334);
  await field(page, "From (UTC)").fill("2026-02-30");
  await page.keyboard.press("Enter");
  await see(page.getByRole("alert"), '"2026-02-30" is not a time');
});

browserTest("events are paged, reversed and downloaded", async (page) => {
  await open(page, "search", { streams: "shop/*", ...theHour });
  await button(page, "Show more").click();
  await see(page, "The newest 200");
  assert.deepEqual(await numbers(rows(page)), Array.from({ length: 200 }, (_, i) => 1199 - i));
  await button(page, "Newest first").click();
  await see(page, "The oldest 100");
  const saved = (await download(page)).trimEnd().split("\n").map((line) => JSON.parse(line));
  assert.deepEqual(saved.map((event) => [event.stream, event.data]), shop.map((event) => [event.stream, event.data]));

  await open(page, "search", { streams: "numbers", columns: "big" });
  await see(page.locator("td.column"), "9007199254740993");
  await see(rows(page), "price=1.10");
  assert.match(await download(page), /"big":9007199254740993,"price":1\.10/);
});

browserTest("an event leads to the events around it, and to those with its id", async (page) => {
  await open(page, "search", { text: "req-1300", ...theHour });
  await rows(page).first().getByRole("button").focus();
  await page.keyboard.press("ArrowDown");
  await page.keyboard.press("Enter");
  await link(page, "Events around").click();
  const around = rows(page, "Events around");
  await see(page.locator("dialog [aria-current]"), "n=600");
  assert.deepEqual(await numbers(around), Array.from({ length: 51 }, (_, i) => 350 + 10 * i));
  await page.reload();
  await page.getByRole("radio", { name: "All streams" }).check();
  await see(around, "n=599");
  await button(page, "Show older").click();
  await see(around, "n=550");
  assert.deepEqual(await numbers(around), Array.from({ length: 76 }, (_, i) => 550 + i));
  await screenshot(page, "search-around");
  await page.keyboard.press("Escape");
  await page.waitForURL((url) => !url.hash.includes("around"));

  await open(page, "search", { streams: "shop/api/host-0", ...theHour });
  await total(page, 120);
  await rows(page).first().click();
  await screenshot(page, "search-event");
  await link(page, "Same request_id").click();
  await total(page, 2);
});

browserTest("LogQL finds events, draws metrics, and shows where it is wrong", async (page) => {
  await open(page, "search", { streams: "shop/*", text: "Payment", ...theHour });
  await page.getByRole("radio", { name: "LogQL" }).check();
  const editor = field(page, "LogQL query");
  assert.equal(await editor.inputValue(), '{stream=~"shop/.*"} |= "Payment"');
  const run = async (query) => {
    await editor.fill(query);
    await page.keyboard.press("Enter");
  };
  await run('{stream=~"shop/.*"} | json | n >= 1000 | line_format "number {{.n}}" # the last 200');
  await total(page, 200);
  await see(rows(page), "number 1199");

  await run('sum by (type) (count_over_time({stream=~"shop/.*"}[1m]))');
  await see(page, "3 series");
  await screenshot(page, "search-metric");
  const points = (await download(page)).trimEnd().split("\n").map((line) => JSON.parse(line));
  assert.equal(points.reduce((sum, point) => sum + point.value, 0), shop.length);
  assert.equal(points.find((point) => point.labels.type === "ERROR" && point.time === "2026-03-14T06:37:00.000Z").value, 7);

  await run('{stream="港"}\n  |= "😀" | unpack');
  assert.equal(await page.getByRole("alert").locator("mark").textContent(), "unpack");
  await screenshot(page, "search-error");
  await button(page, "Edit there").click();
  await page.keyboard.type("json\n");
  await see(page, "No event matches");
});

browserTest("a newer search cancels the older, and so does Cancel", async (page) => {
  // These requests are held back, as a long scan would hold them.
  await page.route("**/query_range", (route) => route.request().postData().includes("slow") || route.continue());
  const slowRequest = () => page.waitForRequest((request) => !!request.postData()?.includes("slow"));
  await Promise.all([slowRequest(), open(page, "search", { text: "slow", ...theHour })]);
  await Promise.all([page.waitForEvent("requestfailed"), button(page, "Cancel").click()]);
  await Promise.all([slowRequest(), button(page, "Run again").click()]);
  await field(page, "Text").fill("req-1300");
  await Promise.all([page.waitForEvent("requestfailed"), page.keyboard.press("Enter")]);
  await total(page, 2);
});

browserTest("markup and operators in names, types, fields and data stay text", async (page) => {
  const noElement = async () => assert.equal(await page.locator("main img, main script").count(), 0);
  await open(page, "search", { streams: `${oddName.slice(0, -1)}*`, type: markup, text: markup });
  await total(page, 1);
  await page.getByText("Columns").click();
  await page.getByRole("checkbox", { name: markup }).check();
  await page.getByRole("checkbox", { name: "a,b%2C" }).check();
  await page.reload();
  await rows(page).getByRole("button").click();
  assert.deepEqual(await page.locator("td:is(.type, .stream, .column)").allTextContents(), [markup, oddName, markup, "comma"]);
  await page.locator(".plot").press("End");
  await screenshot(page, "search-markup");
  await link(page, "Events around").click();
  await see(page.locator("dialog [aria-current]"), oddName);
  await noElement();

  await open(page, "search", { q: 'sum by (stream, type) (count_over_time({stream=~"odd.*"}[1h]))' });
  await see(rows(page, "Series"), "<img src=x");
  await noElement();
  await open(page, "search", { q: `{stream="a"} ${markup}` });
  await see(page.getByRole("alert"), "<img src=x");
  await noElement();
});

browserTest("streams are listed as folders, with totals and in a chosen order", async (page) => {
  await open(page, "streams");
  const names = () => rows(page, "Streams").locator(".name").allTextContents();
  await see(page.locator("tfoot"), "14 streams");
  assert.match(await rows(page, "Streams").first().textContent(), /^shop\/10 streams~?1,200/);
  await button(page, "Last event (UTC)").click();
  await page.locator("th[aria-sort=descending]").waitFor();
  assert.equal((await names()).at(-1), "shop/");
  await screenshot(page, "folders");
  await link(page, "shop/").click();
  await link(page, "shop/api/").click();
  await see(page.locator("tfoot"), "5 streams");
  assert.deepEqual(await names(), ["host-3", "host-1", "host-4", "host-2", "host-0"]);

  await page.setViewportSize(phone);
  const isCut = (element) => element.scrollWidth > element.clientWidth || element.clientWidth === 0;
  assert.equal(await link(page.getByRole("table"), "shop/api/host-3").locator(".name").evaluate(isCut), false);
  await link(page.getByRole("table"), "shop/api/host-3").click();
  assert.ok((await rows(page).first().locator("td.fill").boundingBox()).width > 300);
  await page.getByRole("heading").getByRole("link", { name: "shop/" }).click();
  await link(page, "shop/worker/").waitFor();
});

browserTest("a link to a prefix shows the events of its streams, also live", async (page) => {
  await open(page, "streams", { stream: "shop/api/*" });
  await see(page, "50 events");
  assert.deepEqual((await numbers(rows(page))).slice(0, 2), [1198, 1196]);
  await button(page, "Next").click();
  await see(page, "n=1098");
  await screenshot(page, "prefix");
  await link(page, "Search events").click();
  await total(page, 600);

  await open(page, "streams", { stream: "star" });
  await link(page, "Show the events of star*").click();
  await see(page, "2 events");
  await open(page, "streams", { prefix: "star" });
  await link(page.getByRole("table"), "star*").click();
  await see(page, /^1 event$/);
  await link(page, "Search events").click();
  await total(page, 1);

  await open(page, "streams", { stream: "live/*", mode: "live" });
  await see(page, "Watermark: complete up to");
  await cluster.append([{ stream: "live/a", data: "just now" }]);
  await see(rows(page), "live/a");
});

browserTest("with a node down, a search at all fails, and one at quorum is whole", async (page) => {
  await cluster.kill(3);
  await open(page, "search", { streams: "shop/*", r: "all", ...theHour });
  await see(page.locator(".results").getByRole("alert"), "Try again");
  await field(page, "Read level").selectOption("quorum");
  await total(page, shop.length);

  await button(page, "Live").click();
  await page.locator(".badge.good", { hasText: "Live" }).waitFor();
  await field(page, "Read level").selectOption("all");
  await page.locator(".badge.warning", { hasText: "Stalled" }).waitFor();
  await screenshot(page, "search-stalled");
});

browserTest("escaped text is found and marked, and a stack trace has lines", async (page) => {
  await cluster.append([String.raw`{"stream":"python","time":"2026-01-05T10:00:00Z","data":{"user":"M\u00fcller","stack":"Error: M\u00fcller\n\tat pay(shop.py:4)\n"}}`]);
  await open(page, "search", { streams: "python", text: "Müller", from: "2026-01-05", to: "2026-01-06" });
  await total(page, 1);
  assert.equal(await rows(page).locator("mark").first().textContent(), "Müller");
  await rows(page).click();
  assert.equal(await page.locator(".multiline pre").innerText(), "Error: Müller\n\tat pay(shop.py:4)");
  assert.deepEqual(await page.locator(".detail mark").allTextContents(), ["Müller", String.raw`M\u00fcller`, String.raw`M\u00fcller`]);
  await screenshot(page, "search-stack-trace");
});

browserTest("a result names its likely cause, and marks the events that a stage could not judge", async (page) => {
  await open(page, "search", { q: '{stream=~"shop/.*"} | json | status >= 500', ...theHour });
  await see(page, 'The field "http.status" has the label http_status.');
  await open(page, "search", { q: 'sum by (n) (count_over_time({stream=~"shop/.*"}[1m]))', ...theHour });
  await see(page, "no json stage precedes its use");
  await open(page, "search", { q: '{stream=~"shop/.*"} | json | n < 2 | message > 1', ...theHour });
  await see(page, "The list has 2 events marked with LabelFilterErr");
  assert.equal(await rows(page).getByText("LabelFilterErr").count(), 2);
  await screenshot(page, "search-warnings");
});

// The tests from here on come last, because their streams would change the totals of the others.
browserTest("a chart over days shows a burst between two points, or says that it skips time", async (page) => {
  await cluster.append(Array.from({ length: 50 }, (_, n) => ({ stream: "burst", time: "2026-03-12T09:17:00Z", data: n })));
  const q = 'sum(count_over_time({stream="burst"}[1m]))';
  const theWeek = { from: "2026-03-08", to: "2026-03-15" };
  await open(page, "search", { q, ...theWeek });
  await see(page, "the chart uses [2h] in place of [1m]");
  assert.deepEqual(JSON.parse(await download(page)), { labels: {}, time: "2026-03-12T10:00:00.000Z", value: 50 });
  assert.match(await page.locator("path.dots").getAttribute("d"), /^M[^M]+$/);
  await screenshot(page, "search-fitted");
  await button(page, "Keep [1m]").click();
  await see(page, "This chart skips time: its points are 2h apart, and [1m] covers only 0.833% of that.");
  await see(page, "The result has no points");
  await screenshot(page, "search-skipping");
  await button(page, "Use [2h]").click();
  await see(page, "1 series");

  // The window that is sent is shorter as text, and an error still points into what was typed.
  await open(page, "search", { q: `${q.replace("1m", "1m30s")} + oops(1)`, ...theWeek });
  assert.equal(await page.getByRole("alert").locator("mark").textContent(), "oops");
});

browserTest("a threshold over days applies to the window as it is written", async (page) => {
  const burst = (time, length) => Array.from({ length }, (_, n) => ({ stream: "spikes", time, data: n }));
  // Only the first and the last exceed one event a second. They lie in different requests.
  await cluster.append([...burst("2026-03-09T09:17:00Z", 120), ...burst("2026-03-10T09:17:00Z", 50), ...burst("2026-03-10T09:27:00Z", 50), ...burst("2026-03-14T23:30:00Z", 90)]);
  const theWeek = { from: "2026-03-08", to: "2026-03-15" };
  const points = async () => (await download(page)).trimEnd().split("\n").map((line) => JSON.parse(line)).map(({ time, value }) => [time, value]);
  await open(page, "search", { q: 'sum(rate({stream="spikes"}[1m])) > 1', ...theWeek });
  await see(page, "The query ran at steps of 1m. The chart shows the highest value of each 2h.");
  assert.deepEqual(await points(), [["2026-03-09T09:18:00.000Z", 2], ["2026-03-14T23:31:00.000Z", 1.5]]);
  assert.match(await page.locator("path.dots").getAttribute("d"), /^(M[^M]+){2}$/);
  await screenshot(page, "search-threshold");
  await open(page, "search", { q: 'sum(count_over_time({stream="spikes"}[1m])) > 120', ...theWeek });
  await see(page, "No point passes the comparison");
});

browserTest("a reading shows with all its digits and its time, and a click on its point zooms to it", async (page) => {
  await cluster.append([{ stream: "gps", time: "2026-03-14T06:20:30Z", data: { lat: 52.503904 } }]);
  for (const offset of [-3, 3]) {
    await open(page, "search", { q: 'last_over_time({stream="gps"} | json | unwrap lat [1m])', ...theHour });
    await see(page, "1m per point");
    assert.deepEqual((await rows(page, "Series").locator("td.number").allTextContents()).slice(-2), ["52.503904", "2026-03-14 06:21"]);
    const plot = await page.locator(".plot").boundingBox();
    await page.mouse.move(plot.x + (plot.width * 21) / 60 + offset, plot.y + 20);
    await see(page.locator(".tip"), "52.503904");
    await screenshot(page, "search-reading");
    await page.mouse.click(plot.x + (plot.width * 21) / 60 + offset, plot.y + 20);
    await see(page, "2026-03-14 06:20 to 06:21 UTC");
  }
});

browserTest("the time of a reading over days is named as the end of its window", async (page) => {
  await cluster.append([{ stream: "tide", time: "2026-03-14T06:20:30Z", data: { metres: 3.5 } }]);
  await open(page, "search", { q: 'last_over_time({stream="tide"} | json | unwrap metres [1m])', from: "2026-03-08", to: "2026-03-15" });
  await see(page, "its events can be up to one window older");
  assert.equal(await page.getByRole("table", { name: "Series" }).locator("th").last().textContent(), "Last window ends (UTC)");
  assert.equal(await rows(page, "Series").locator("td").last().textContent(), "2026-03-14 08:00");
  await screenshot(page, "search-window");
});

browserTest("the same id is the whole id, also beyond a zoomed range", async (page) => {
  const machine = { host: "host-01", address: "10.0.0.1", release: "v1.2.3-rc1", pod: "pod-7f9c" };
  const event = (time, data) => ({ stream: "ids", time: `2026-02-01T${time}:00Z`, data });
  const others = ["req-420", "req-42-b", "req-42.1", "xreq-42", "old-req-42"].map((request_id) => event("10:05", { request_id }));
  await cluster.append([event("10:00", { ...machine, request_id: "req-42" }), event("09:00", "begun:\nreq-42"), event("11:00", { message: "Finished req-42." }), ...others]);
  await open(page, "search", { streams: "ids", from: "2026-02-01 10:00", to: "2026-02-01 10:01" });
  await rows(page).click();
  await screenshot(page, "search-ids");
  await link(page, "Same request_id").click();
  await total(page, 3);
  assert.deepEqual(await rows(page).locator("mark").allTextContents(), ["req-42", "req-42", "req-42"]);
  await screenshot(page, "search-same");
  await button(page, "Whole word").click();
  await total(page, 8);
});

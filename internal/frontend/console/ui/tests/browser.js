import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { chromium } from "playwright-core";

export function launch() {
  const onPath = process.env.PATH.split(delimiter).map((dir) => join(dir, "chromium"));
  const executablePath = process.env.CHROMIUM ?? onPath.find(existsSync);
  if (!executablePath) {
    throw new Error("chromium is not on PATH: install it, or set CHROMIUM to a browser's path");
  }
  return chromium.launch({ executablePath, args: ["--disable-gpu", "--disable-quic"] });
}

/** Opens a tab, and collects what must never happen in it. */
export async function openTab(browser, origins) {
  // The nodes' certificates come from their cluster's own CA.
  const context = await browser.newContext({ viewport: { width: 1366, height: 768 }, ignoreHTTPSErrors: true });
  const page = await context.newPage();
  page.setDefaultTimeout(45_000);
  const faults = [];
  page.on("pageerror", (error) => faults.push(`exception: ${error.stack}`));
  page.on("dialog", (dialog) => faults.push(`dialog: ${dialog.message()}`));
  page.on("console", (message) => {
    // Policy violations are logged as errors. So are the failed requests that the tests cause.
    if (message.type() === "error" && !message.text().startsWith("Failed to load resource")) {
      faults.push(`console: ${message.text()}`);
    }
  });
  page.on("request", (request) => {
    if (!origins.includes(new URL(request.url()).host)) {
      faults.push(`request: ${request.url()}`);
    }
  });
  return { page, faults };
}

/** Runs a test in a tab of its own. It also fails on an exception, a policy violation or a request to another host. */
export async function inTab(browser, origins, body) {
  const { page, faults } = await openTab(browser, origins);
  try {
    await body(page);
  } catch (error) {
    const shown = await page.locator("body").innerText();
    throw new Error(`${error.message}\n${faults.join("\n")}\nThe page shows:\n${shown.slice(0, 1500)}`, { cause: error });
  } finally {
    await page.context().close();
  }
  assert.deepEqual(faults, []);
}

export const phone = { width: 390, height: 844 };

/** Checks that the page fits a phone. If SCREENSHOTS names a directory, it also saves both sizes in both themes. */
export async function screenshot(page, name) {
  const desktop = page.viewportSize();
  await page.setViewportSize(phone);
  // Charts follow their containers a frame later.
  const fits = await page.waitForFunction(() => document.documentElement.scrollWidth <= innerWidth, null, { timeout: 10_000 }).catch(() => false);
  await save(page, `${name}-phone`);
  assert.ok(fits, `${name} is wider than a phone`);
  await page.setViewportSize(desktop);
  await save(page, name);
}

async function save(page, name) {
  if (!process.env.SCREENSHOTS) {
    return;
  }
  for (const colorScheme of ["dark", "light"]) {
    await page.emulateMedia({ colorScheme });
    await page.waitForTimeout(300);
    await page.screenshot({ path: join(process.env.SCREENSHOTS, `${name}-${colorScheme}.png`), fullPage: name.endsWith("-phone") });
  }
}

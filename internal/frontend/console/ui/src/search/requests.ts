// The requests of a search, to the node's LogQL routes.

import { ApiError, request, tenantHeader, utf8 } from "../api";
import { lines, ndjson, parseEvent, type StoredEvent, warningsOf } from "../streams/events";
import { countQuery, typeLabel } from "./logql";
import { makesFields, thresholdOf } from "./outline";
import { bucketCount, bucketStart, endOfTime, type Range, stepFor } from "./range";
import { fitWindows } from "./windows";

export interface Search {
  query: string;
  tenant?: string;
  /** The read level. */
  r?: string;
}

export interface LogSearch extends Search {
  start: string;
  end: string;
  direction: "backward" | "forward";
}

export const iso = (time: number) => new Date(time).toISOString();

/** The bounds of a search without a range. */
export const always = { start: "0", end: iso(endOfTime) };

/** Far above the node's default: a scan may take minutes, and the user can cancel it. */
const workMs = 10 * 60_000;

/** A form, because a query may be longer than a proxy allows for a URL. */
async function post({ tenant, ...form }: { tenant?: string } & Record<string, string | number | undefined>, signal: AbortSignal): Promise<Response> {
  const given = Object.entries({ ...form, timeout: `${workMs}ms` }).filter(([, value]) => value !== undefined);
  const body = new URLSearchParams(given.map(([name, value]) => [name, String(value)])).toString();
  const headers = { ...ndjson, ...tenantHeader(tenant), "Content-Type": "application/x-www-form-urlencoded" };
  try {
    return await request("loki/api/v1/query_range", { method: "POST", headers, body, signal, workMs });
  } catch (thrown) {
    // The usual message for a POST warns that it may have been applied, but a search changes nothing.
    throw thrown instanceof ApiError && thrown.status === 0 ? new ApiError("This node does not respond.", 0) : thrown;
  }
}

/** Returns a page of a log query as the node has written it. A page with a next one may be short. */
export async function readLines(search: LogSearch & { parsed?: 1 }, limit: number, cursor: string | undefined, signal: AbortSignal) {
  const response = await post({ ...search, limit, cursor }, signal);
  const found: string[] = [];
  for await (const line of lines(response)) {
    found.push(line);
  }
  const { headers } = response;
  const warnings = warningsOf(response);
  return { lines: found, next: headers.get("Dunlin-Next") ?? undefined, examined: Number(headers.get("Dunlin-Examined")), warnings };
}

export async function readEvents(search: LogSearch, limit: number, cursor: string | undefined, signal: AbortSignal) {
  const { lines, ...page } = await readLines({ ...search, parsed: makesFields(search.query) ? 1 : undefined }, limit, cursor, signal);
  return { ...page, events: lines.map((line) => parseEvent(line)) };
}

/** The cursor at an event. The event itself is on neither side of it. */
export function position({ id, stream = "" }: StoredEvent): string {
  const base64 = btoa(utf8(stream));
  return `${id}.${base64.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "")}`;
}

export function streamAt(position: string): string {
  const base64 = position.slice(position.indexOf(".") + 1).replaceAll("-", "+").replaceAll("_", "/");
  return new TextDecoder().decode(Uint8Array.from(atob(base64), (c) => c.charCodeAt(0)));
}

/** The time of a log query's oldest event. */
export async function oldestTime(search: Search, signal: AbortSignal): Promise<number | undefined> {
  const [oldest] = (await readEvents({ ...search, ...always, direction: "forward" }, 1, undefined, signal)).events;
  return oldest && Date.parse(oldest.time);
}

export interface Series {
  labels: Record<string, string>;
  /** By bucket, with holes where the node has no point. */
  values: (number | undefined)[];
}

interface Matrix {
  data: { result: { metric: Record<string, string>; values: [number, string][] }[] };
  warnings?: string[];
}

/**
 * Evaluates a metric query at the end of each whole bucket. A point at t covers (t - range, t] and
 * a bucket [start, end), so the points lie one nanosecond before the ends.
 */
async function evaluate(search: Search, { from, to, step }: Range, signal: AbortSignal): Promise<{ series: Series[]; warnings: string[] }> {
  const justBefore = (time: number) => iso(time - 1).replace("Z", "999999Z");
  const response = await post({ ...search, start: justBefore(from + step), end: justBefore(to), step: `${step}ms`, align: 0 }, signal);
  const { data, warnings = [] }: Matrix = await response.json();
  const series = data.result.map(({ metric, values: points }) => {
    const values: Series["values"] = [];
    for (const [seconds, value] of points) {
      // Responses lack the nanoseconds, so a point's time is its bucket's end or one millisecond less.
      const bucket = Math.max(Math.ceil((Math.round(seconds * 1000) - from) / step) - 1, 0);
      values[bucket] = Number(value.replace("Inf", "Infinity"));
    }
    return { labels: metric, values };
  });
  return { series, warnings };
}

/** A series for each type. It counts exactly the events that the log query finds in the range. */
export async function countByType(search: Search, range: Range, signal: AbortSignal): Promise<Series[]> {
  const label = typeLabel(search.query);
  // A pushed line of no known level has no type.
  const typeOf = ({ [label]: type = "" }: Series["labels"]) => (label === "detected_level" && type === "unknown" ? "" : type);
  const count = async (part: Range) => {
    const { series } = await evaluate({ ...search, query: countQuery(search.query, part.step) }, part, signal);
    return series.map(({ labels, values }) => ({ labels: { type: typeOf(labels) }, values }));
  };
  const rest = (range.to - range.from) % range.step;
  const all: Series[] = range.to - rest > range.from ? await count({ ...range, to: range.to - rest }) : [];
  if (rest === 0) {
    return all;
  }
  for (const { labels, values } of await count({ from: range.to - rest, to: range.to, step: rest })) {
    if (!all.some((series) => series.labels.type === labels.type)) {
      all.push({ labels, values: [] });
    }
    all.find((series) => series.labels.type === labels.type)!.values[bucketCount(range) - 1] = values[0];
  }
  return all;
}

/** Evaluates a rewritten query. An error points into the text that the user has written. */
async function evaluateAs(query: string, search: Search, range: Range, signal: AbortSignal) {
  try {
    return await evaluate({ ...search, query }, range, signal);
  } catch (thrown) {
    if (query !== search.query && thrown instanceof ApiError && thrown.position?.column) {
      await evaluate(search, range, signal); // fails at once, with the right column
    }
    throw thrown;
  }
}

/** The node allows 11,000 in one request. */
const pointsPerRequest = 10_000;
/** Enough for each minute of 30 days. */
const maxPoints = 45_000;

/** Evaluates a range of any number of points. */
async function evaluateInParts(query: string, search: Search, range: Range, signal: AbortSignal) {
  const byLabels = new Map<string, Series>();
  const warnings = new Set<string>();
  for (let first = 0; first < bucketCount(range); first += pointsPerRequest) {
    const part = { ...range, from: bucketStart(range, first), to: bucketStart(range, first + pointsPerRequest) };
    const found = await evaluateAs(query, search, part, signal);
    found.warnings.forEach((warning) => warnings.add(warning));
    for (const { labels, values } of found.series) {
      const key = JSON.stringify(labels);
      const series = byLabels.get(key) ?? { labels, values: [] };
      values.forEach((value, i) => (series.values[first + i] = value));
      byLabels.set(key, series);
    }
  }
  return { series: [...byLabels.values()], warnings: [...warnings] };
}

/** A wider window would change what passes a threshold. Such a query therefore gets a point for each of its windows, as far as they fit. */
function stepOf(query: string, { from, to, step }: Range): number {
  const [shortest = step] = thresholdOf(query) ? fitWindows(query, step).short : [];
  return Math.max(shortest, stepFor(to - from, maxPoints));
}

/**
 * Returns the series in the buckets of "range", and the buckets that a chart has room for, which may be longer.
 * The last point is at the range's end, or now: a point in the future would show a drop that did not happen.
 * Windows that are shorter than the step are widened to it, unless exactWindows is set.
 */
export async function readSeries(search: Search, asked: Range, exactWindows: boolean, signal: AbortSignal) {
  const now = Math.ceil(Date.now() / 1000) * 1000;
  const to = asked.to - now < asked.step ? Math.min(asked.to, now) : asked.to;
  const covering = (length: number, step: number) => ({ from: to - Math.min(Math.ceil(length / step), Math.floor(to / step)) * step, to, step });
  const chart = covering(asked.to - asked.from, asked.step);
  const range = covering(to - chart.from, stepOf(search.query, chart));
  const fitted = fitWindows(search.query, range.step);
  return { chart, range, shortWindows: fitted.short, ...(await evaluateInParts(exactWindows ? search.query : fitted.query, search, range, signal)) };
}

import { checkId } from "../core/ids.js";
import { type CallOptions, checkCallback, checkInteger, checkName, checkOptions, type Level, levelText } from "../core/input.js";
import type { ReceiptOptions } from "../core/receipt.js";
import type { Scope } from "../core/scope.js";
import { formatTime, parseBound, type Ticks, type Time } from "../core/time.js";
import { type Cluster, ndjson } from "../net/cluster.js";
import type { Config } from "../net/config.js";
import type { Response } from "../net/exchange.js";
import { linesOf } from "../net/lines.js";
import { decodeEventLine, StoredEvent } from "./event.js";
import { pageWarnings, starWarning, warner, type WarningOptions } from "./warnings.js";

export interface RangeOptions extends CallOptions {
  /** The earliest event time, or an age such as `"1h"`. */
  since?: Time | undefined;
  /** The end of the time range, which it excludes; or an age. */
  until?: Time | undefined;
  /** Returns the newest events first. */
  desc?: boolean | undefined;
  /** The most events to return; by default all. */
  limit?: number | undefined;
}

export interface ReadOptions extends RangeOptions, WarningOptions, ReceiptOptions {
  /** Returns only events after this id. To follow a stream use `tail`, because polling misses events that arrive late. */
  after?: string | undefined;
  /** How many replicas must respond. `serial` makes each page linearizable with conditional appends. */
  r?: Level | "serial" | "local_serial" | undefined;
}

export interface Page<T> {
  events: StoredEvent<T>[];
  next: string | undefined;
}

export function isNdjson(response: Response): boolean {
  return response.headers["content-type"]?.startsWith(ndjson) === true;
}

export function decodePage<T>(config: Config, response: Response, stream?: string): Page<T> {
  if (!isNdjson(response)) {
    throw new SyntaxError("it is not NDJSON");
  }
  const events = linesOf(response.body).map((text) => {
    const line = decodeEventLine(text, stream);
    if (line === undefined) {
      throw new SyntaxError("it has a line that is no event");
    }
    return new StoredEvent<T>(line, config);
  });
  return { events, next: (response.headers["dunlin-next"] as string | undefined) || undefined };
}

/** Requests pages as the caller consumes them. A page can be empty, and still have a successor. */
export async function* paged<T>(
  scope: Scope,
  pageSize: number,
  limit: number | undefined,
  fetchPage: (cursor: string | undefined, size: string) => Promise<{ events: T[]; next: string | undefined }>,
): AsyncGenerator<T> {
  let left = limit === undefined || limit === Infinity ? Infinity : checkInteger("limit", limit, 0);
  for (let cursor: string | undefined; left > 0; ) {
    const page = await fetchPage(cursor, String(Math.min(pageSize, left)));
    for (const event of page.events) {
      scope.throwIfEnded();
      yield event;
    }
    left -= page.events.length;
    cursor = page.next;
    if (cursor === undefined) {
      return;
    }
  }
}

export function boundText(what: string, value: Time | undefined, now: Ticks): string | undefined {
  return value === undefined ? undefined : formatTime(parseBound(what, value, now));
}

export function read<T>(cluster: Cluster, scope: Scope, now: Ticks, stream: string, options: ReadOptions): AsyncGenerator<StoredEvent<T>> {
  checkOptions(options, ["since", "until", "after", "desc", "limit", "r", "onWarning", "onReceipt", "signal"]);
  const onReceipt = checkCallback("onReceipt", options.onReceipt);
  const warn = warner(options);
  const query = {
    stream: checkName("stream", stream),
    from: boundText("since", options.since, now),
    to: boundText("until", options.until, now),
    after: options.after === undefined ? undefined : checkId("after", options.after),
    order: options.desc ? "desc" : undefined,
    r: levelText("r", options.r),
  };
  let found = false;
  return paged(scope, 1000, options.limit, async (cursor, limit) => {
    const request = { method: "GET", path: "/v1/stream/events", query: { ...query, cursor, limit }, headers: { Accept: ndjson }, onReceipt };
    const page = await cluster.send(scope, request, (response) => {
      pageWarnings(response).forEach(warn);
      return decodePage<T>(cluster.config, response, stream);
    });
    found ||= page.events.length > 0;
    if (!found && page.next === undefined && stream.endsWith("*")) {
      warn(starWarning(stream));
    }
    return page;
  });
}

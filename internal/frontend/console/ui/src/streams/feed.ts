// Follows a tail through errors and pauses, without a gap.

import { ApiError, asError, request } from "../api";
import { pause } from "../load";
import type { Watermark } from "../types";
import { keyOf, type Source, type StoredEvent, tail } from "./events";

export const maxEvents = 200;
const reconnectMs = 2000;
/** A node sends a watermark every 5 seconds. */
const stalledAfterSeconds = 15;
const silentAfterSeconds = 30;
/** The node's own "now" includes the last second too, because clocks differ. */
const startMarginMs = 1000;

export interface Feed {
  source: Source;
  /** When the user began the tail, by the browser's two clocks. */
  began: { wall: number; monotonic: number };
  /** Whether a request may still begin at "now". Only one that is sent at once may. */
  fresh: boolean;
  /** Where the next request begins: the last watermark's cursor, or else the cluster's time at which the tail began. */
  after?: string;
  /** By key, oldest first. After a reconnect, events since the last watermark come again. */
  events: Map<string, StoredEvent>;
  watermark?: Watermark;
  connected: boolean;
  /** The response goes on, but brings no event and no later watermark. */
  stalled: boolean;
  error?: Error;
  changed: boolean;
}

/** A feed that is not active at once, as in a background tab, later catches up. */
export function newFeed(source: Source, active: boolean): Feed {
  return { source, began: { wall: Date.now(), monotonic: performance.now() }, fresh: active, events: new Map(), connected: false, stalled: false, changed: false };
}

export const isFinal = (error?: Error) => error instanceof ApiError && error.status >= 400 && error.status < 500 && error.status !== 429;

/** While a tail waits for nodes, it still brings the events of other ranges. */
export const isStalled = (feed: Feed) => feed.stalled || !!feed.watermark?.waiting;

/** The browser's clock may be far from the cluster's, so it only measures the time that has passed. */
async function clusterTimeAt({ wall, monotonic }: Feed["began"], signal: AbortSignal): Promise<string> {
  const response = await request("v1/openapi.yaml", { method: "HEAD", signal });
  const microseconds = Number(response.headers.get("Dunlin-Clock"));
  if (!microseconds) {
    throw new Error("This node does not tell its time, because it has not joined a cluster or distrusts its clock. The tail waits, and skips nothing.");
  }
  // The monotonic clock may stop while the computer sleeps, and the wall clock may be set back.
  const elapsed = Math.max(Date.now() - wall, performance.now() - monotonic);
  return new Date(Math.floor(microseconds / 1000 - elapsed - startMarginMs)).toISOString();
}

async function read(feed: Feed, signal: AbortSignal) {
  // A second "now" would skip the events since the first.
  if (!feed.fresh && !feed.after) {
    feed.after = await clusterTimeAt(feed.began, signal);
  }
  feed.fresh = false;
  // A node that hangs, or a broken link, closes no connection. Only the time shows it.
  const silence = new AbortController();
  const secondsWithout = { line: 0, progress: 0 };
  const watch = setInterval(() => {
    secondsWithout.line++;
    secondsWithout.progress++;
    if (secondsWithout.progress === stalledAfterSeconds) {
      Object.assign(feed, { stalled: true, changed: true });
    }
    if (secondsWithout.line === silentAfterSeconds) {
      silence.abort();
    }
  }, 1000);
  try {
    for await (const item of tail(feed.source, feed.after, AbortSignal.any([signal, silence.signal]))) {
      const progressed = take(feed, item);
      secondsWithout.line = 0;
      if (progressed) {
        secondsWithout.progress = 0;
      }
      Object.assign(feed, { connected: true, stalled: secondsWithout.progress >= stalledAfterSeconds, error: undefined, changed: true });
    }
  } catch (thrown) {
    throw silence.signal.aborted ? new Error(`This node has sent nothing for ${silentAfterSeconds} seconds.`) : thrown;
  } finally {
    clearInterval(watch);
  }
}

/** Returns whether the line has moved the tail on. */
function take(feed: Feed, item: StoredEvent | Watermark): boolean {
  if ("id" in item) {
    feed.events.set(keyOf(item), item);
    if (feed.events.size > maxEvents) {
      feed.events.delete(feed.events.keys().next().value!);
    }
    return true;
  }
  if (!item.after) {
    throw new Error("The response is not a tail. Check the proxy in front of this node.");
  }
  const later = item.complete !== feed.watermark?.complete;
  Object.assign(feed, { watermark: item, after: item.after });
  return later;
}

/** Tails into feed, and resumes whenever the response ends. */
export async function follow(feed: Feed, signal: AbortSignal) {
  Object.assign(feed, { connected: false, changed: true }); // after a pause
  while (!signal.aborted) {
    let error: Error | undefined;
    try {
      await read(feed, signal);
    } catch (thrown) {
      error = thrown instanceof TypeError ? new Error("The connection to this node was lost.") : asError(thrown);
    }
    if (signal.aborted) {
      return;
    }
    Object.assign(feed, { connected: false, error, changed: true });
    if (isFinal(error)) {
      return;
    }
    await pause(reconnectMs, signal);
  }
}

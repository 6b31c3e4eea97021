import { type CallOptions, checkCallback, checkFlag, checkName, checkOptions, type Level, levelText, optionalText, type WriteOptions } from "./core/input.js";
import type { ReceiptOptions } from "./core/receipt.js";
import type { Scope } from "./core/scope.js";
import { formatTime, parseBound, type Ticks, type Time } from "./core/time.js";
import type { Cluster } from "./net/cluster.js";
import { bodyWith } from "./net/exchange.js";
import { targetOf } from "./net/rewrite.js";
import { paged } from "./read/pages.js";
import { warner, type WarningOptions } from "./read/warnings.js";

export interface ListStreamsOptions extends CallOptions {
  /** Lists only the names that begin so. A star is no wildcard. */
  prefix?: string | undefined;
  /** Lists only the names after this one. */
  after?: string | undefined;
  /** The most streams to return; by default all. */
  limit?: number | undefined;
  /** Also returns each stream's size, and the time of its last event. That costs far more. */
  details?: boolean | undefined;
  /** How many replicas must respond. The default is `one`, which may miss a stream that was created a moment ago. */
  r?: Level | undefined;
}

/** A stream in a list. Without `details`, it has only its name. */
export interface Stream {
  name: string;
  /** The time of its last event; empty if no replica can read that. */
  last?: string;
  events?: number;
  /** The uncompressed size of its events. */
  bytes?: number;
  /** `events` and `bytes` are estimates, because the stream is too large to count. */
  about?: boolean;
}

type Listed = string | (Omit<Stream, "name"> & { stream: string });

export function listStreams(cluster: Cluster, scope: Scope, options: ListStreamsOptions): AsyncGenerator<Stream> {
  checkOptions(options, ["prefix", "after", "limit", "details", "r", "signal"]);
  const query = {
    prefix: optionalText("prefix", options.prefix),
    after: optionalText("after", options.after),
    details: checkFlag("details", options.details) ? "1" : undefined,
    r: levelText("r", options.r),
  };
  return streamsAt(cluster, scope, "/v1/streams", query, options.limit);
}

/** Yields the streams of either route that lists them. */
export function streamsAt(cluster: Cluster, scope: Scope, path: string, query: Record<string, string | undefined>, most?: number): AsyncGenerator<Stream> {
  const pageSize = query["details"] ? 200 : 5000; // details cost a look at each stream
  return paged(scope, pageSize, most, (cursor, limit) =>
    cluster.send(scope, { method: "GET", path, query: { ...query, after: cursor ?? query["after"], limit } }, (response) => {
      const { streams, next } = bodyWith<{ streams: Listed[]; next: string | null }>("streams", response);
      return { events: streams.map(toStream), next: next ?? undefined };
    }),
  );
}

function toStream(listed: Listed): Stream {
  if (typeof listed === "string") {
    return { name: listed };
  }
  const { stream, ...details } = listed;
  return { name: stream, ...details };
}

export interface DeleteStreamOptions extends WriteOptions, WarningOptions, ReceiptOptions {
  /** Deletes only the events before this time or age. Undefined is refused, since a missing value must not delete all. */
  before?: Time;
}

export async function deleteStream(cluster: Cluster, scope: Scope, now: Ticks, stream: string, options: DeleteStreamOptions): Promise<void> {
  checkOptions(options, ["before", "w", "onWarning", "onReceipt", "signal"]);
  const onReceipt = checkCallback("onReceipt", options.onReceipt);
  const warn = warner(options);
  const query = {
    stream: checkName("stream", stream),
    before: "before" in options ? formatTime(parseBound("before", options.before, now)) : undefined,
    w: levelText("w", options.w),
  };
  const request = { method: "DELETE", path: "/v1/stream", query, targets: [targetOf("stream", stream)], onReceipt };
  await cluster.write(scope, request, [], (response) => bodyWith<{ timestamp: number }>("timestamp", response));
  if (stream.endsWith("*")) {
    warn(`only the stream named ${JSON.stringify(stream)} was deleted: the star is an ordinary character here`);
  }
}

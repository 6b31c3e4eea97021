import { checkName, checkOptions, levelText, type WriteOptions } from "./core/input.js";
import type { Scope } from "./core/scope.js";
import { formatTime, parseBound, type Ticks, type Time } from "./core/time.js";
import type { Cluster } from "./net/cluster.js";
import { bodyWith } from "./net/exchange.js";
import { targetOf } from "./net/rewrite.js";
import { warner, type WarningOptions } from "./read/warnings.js";

export interface DeleteStreamOptions extends WriteOptions, WarningOptions {
  /** Deletes only the events before this time or age. Undefined is refused, since a missing value must not delete all. */
  before?: Time;
}

export async function deleteStream(cluster: Cluster, scope: Scope, now: Ticks, stream: string, options: DeleteStreamOptions): Promise<void> {
  checkOptions(options, ["before", "w", "onWarning", "signal"]);
  const warn = warner(options);
  const query = {
    stream: checkName("stream", stream),
    before: "before" in options ? formatTime(parseBound("before", options.before, now)) : undefined,
    w: levelText("w", options.w),
  };
  const request = { method: "DELETE", path: "/v1/stream", query, targets: [targetOf("stream", stream)] };
  await cluster.write(scope, request, [], (response) => bodyWith<{ timestamp: number }>("timestamp", response));
  if (stream.endsWith("*")) {
    warn(`only the stream named ${JSON.stringify(stream)} was deleted: the star is an ordinary character here`);
  }
}

// Turns two readings of the members' cumulative counters into one point of the charts.

import type { Counters, Latencies, Traffic } from "../types";

/** Rates are per second, and latencies in seconds. Null is unknown, which is not zero. */
export interface Rates {
  written: number | null;
  read: number | null;
  failed: number | null;
  writeP50: number | null;
  writeP99: number | null;
  readP50: number | null;
  readP99: number | null;
}

export function rates(before: Traffic["members"], after: Traffic["members"]): Rates {
  const pairs: [Counters, Counters][] = [];
  for (const [id, now] of Object.entries(after)) {
    const then = before[id];
    // A member that was silent, or has restarted, counts again from its next reading.
    if (then && now.uptime_seconds > then.uptime_seconds) {
      pairs.push([then, now]);
    }
  }
  const rate = (counter: "rows_written" | "rows_read" | "failed") => {
    const each = pairs.map(([then, now]) => Math.max(0, now[counter] - then[counter]) / (now.uptime_seconds - then.uptime_seconds));
    return each.length > 0 ? each.reduce((a, b) => a + b) : null;
  };
  const writes = pairs.flatMap(([then, now]) => increase(then.writes, now.writes));
  const reads = pairs.flatMap(([then, now]) => increase(then.reads, now.reads));
  return {
    written: rate("rows_written"),
    read: rate("rows_read"),
    failed: rate("failed"),
    writeP50: quantile(writes, 0.5),
    writeP99: quantile(writes, 0.99),
    readP50: quantile(reads, 0.5),
    readP99: quantile(reads, 0.99),
  };
}

/** The throughput counts the rows of all reads, but the latency leaves out those whose time depends on the size of a table or a backlog. */
export const whyNoReadLatency = (points: Partial<Rates>[]) => (points.some((p) => p.read) ? "Tails and scans are not timed" : "No reads");

interface Bucket {
  index: number;
  count: number;
}

function increase(then: Latencies, now: Latencies): Bucket[] {
  const wasReset = Object.entries(then).some(([index, count]) => (now[index] ?? 0) < count);
  return wasReset ? [] : Object.entries(now).map(([index, count]) => ({ index: Number(index), count: count - (then[index] ?? 0) }));
}

/** The upper bound of the quantile's bucket, which is at most 9% too high. */
function quantile(buckets: Bucket[], q: number): number | null {
  const used = buckets.filter((b) => b.count > 0).sort((a, b) => a.index - b.index);
  let remaining = q * used.reduce((sum, b) => sum + b.count, 0);
  for (const { index, count } of used) {
    remaining -= count;
    if (remaining <= 0) {
      return 2 ** (index / 8);
    }
  }
  return null;
}

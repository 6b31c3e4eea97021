// The errors by which a handler says what its failure means. The file does no I/O.
import { shareClasses } from "../core/copies.js";
import { aggregated, isError, messageOf } from "../core/errors.js";
import { durationMs } from "../core/time.js";
import type { Wish } from "./sizer.js";

/**
 * Says that no event is to blame, as in an outage of the handler's database. The batch comes again, and none of
 * its events becomes a dead letter. It also counts as another error's `cause`, and overrules `Park`.
 */
export class RetryLater extends Error {
  override name = "RetryLater";
  /**
   * How long the worker waits, from 0.25 s to an hour, in place of its back-off: a duration, or the text of a
   * Retry-After header. A number is milliseconds, and the text `"120"` is seconds. Any other value leaves the
   * back-off. If the part passes to another worker meanwhile, that worker does not wait.
   */
  readonly after: number | string | null | undefined;

  constructor(message?: string, options?: { cause?: unknown; after?: number | string | null | undefined }) {
    super(message ?? messageOf(options?.cause ?? "retry later"), options);
    this.after = options?.after;
  }
}

/**
 * Says that an event of the batch will never succeed. The batch is split at once, and an event that gets this
 * verdict alone becomes a dead letter, within `deadLetterLimit`. It also counts as another error's `cause`.
 */
export class Park extends Error {
  override name = "Park";

  constructor(message?: string, options?: { cause?: unknown }) {
    super(message ?? messageOf(options?.cause ?? "park the event"), options);
  }
}

shareClasses({ RetryLater, Park });

const delayMinMs = 250;
const delayMaxMs = 3_600_000;

function chainOf(thrown: unknown): unknown[] {
  // The loop also visits what it adds to the set, and a cycle adds nothing.
  const chain = new Set([thrown]);
  for (const link of chain) {
    if (isError(link)) {
      [link.cause, ...aggregated(link)].forEach((inner) => chain.add(inner));
    }
  }
  return [...chain];
}

export function wishOf(thrown: unknown): Wish {
  const chain = chainOf(thrown);
  if (chain.some((link) => link instanceof RetryLater)) {
    return "later";
  }
  return chain.some((link) => link instanceof Park) ? "park" : undefined;
}

/** Returns the longest delay that a failure asks for. */
export function delayMsOf(thrown: unknown, nowMs: number): number | undefined {
  const asked = chainOf(thrown).map((link) => (link instanceof RetryLater ? afterMs(link.after, nowMs) : NaN));
  const delays = asked.filter((ms) => !Number.isNaN(ms));
  return delays.length === 0 ? undefined : Math.min(Math.max(...delays, delayMinMs), delayMaxMs);
}

/** Never throws: a downstream's odd header must not turn the verdict into a failure that counts. */
function afterMs(after: unknown, nowMs: number): number {
  if (typeof after === "string" && /^\s*\d+(\.\d+)?\s*$/.test(after)) {
    return Number(after) * 1000;
  }
  if (typeof after === "string" && after.endsWith(" GMT")) {
    return Date.parse(after) - nowMs;
  }
  try {
    return after === 0 ? 0 : durationMs("after", after);
  } catch {
    return NaN;
  }
}

// The errors by which a handler says what its failure means. The file does no I/O.
import { shareClasses } from "../core/copies.js";
import { aggregated, isError, messageOf } from "../core/errors.js";
import type { Wish } from "./sizer.js";

/**
 * Says that no event is to blame, as in an outage of the handler's database. The batch comes again, and none of
 * its events becomes a dead letter. It also counts as another error's `cause`, and overrules `Park`.
 */
export class RetryLater extends Error {
  override name = "RetryLater";

  constructor(message?: string, options?: { cause?: unknown }) {
    super(message ?? messageOf(options?.cause ?? "retry later"), options);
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

export function wishOf(thrown: unknown): Wish {
  // The loop also visits what it adds to the set, and a cycle adds nothing.
  const chain = new Set([thrown]);
  for (const link of chain) {
    if (isError(link)) {
      [link.cause, ...aggregated(link)].forEach((inner) => chain.add(inner));
    }
  }
  if ([...chain].some((link) => link instanceof RetryLater)) {
    return "later";
  }
  return [...chain].some((link) => link instanceof Park) ? "park" : undefined;
}

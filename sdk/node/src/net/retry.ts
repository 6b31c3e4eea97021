// Which failures are retried, and after what pause. The file does no I/O.
import { ConnectionError, hasStatus, ResponseError, UnavailableError } from "../core/errors.js";
import type { Config } from "./config.js";

const retryAfterMaxMs = 30_000;

/** Reports whether another attempt may succeed. */
export function isRetryable(error: unknown): boolean {
  return error instanceof ConnectionError || error instanceof UnavailableError;
}

/** Reports whether an error response comes from something other than Dunlin, such as a gateway without a route. */
export function isForeign(error: unknown): boolean {
  return error instanceof ResponseError && error.foreign;
}

/** Reports whether a response's status blames the request. A 500 may be the fault of one node. */
export function blamesRequest(error: unknown): boolean {
  return error instanceof ResponseError && error.status < 500 && error.status !== 429;
}

/** Reports whether all nodes would refuse the request. */
export function isRejection(error: unknown): boolean {
  return blamesRequest(error) && !isForeign(error);
}

/** Reports whether a foreign response may pass with time. A gateway's limit on the size of a request stays. */
export function isGatewayFault(error: unknown): boolean {
  return isForeign(error) && !hasStatus(error, 413);
}

export function isRateLimit(error: unknown): boolean {
  return error instanceof ResponseError && error.problem.rate_limited === true;
}

/** The pause that an error asks for; 0 if none. */
export function retryAfterMs(error: unknown): number {
  const seconds = error instanceof ResponseError ? Number(error.problem.retry_after) : 0;
  return seconds > 0 ? Math.min(seconds * 1000, retryAfterMaxMs) : 0;
}

export function backoffMs(firstMs: number, limitMs: number, earlierPauses: number): number {
  return Math.min(firstMs * 2 ** earlierPauses, limitMs);
}

/** A pause varies by a quarter, so that clients that were refused together do not come back together. */
export function pauseMs(config: Config, earlierPauses: number, askedMs: number, random = Math.random()): number {
  const backoff = backoffMs(config.pauseMinMs, config.pauseMaxMs, earlierPauses) * (0.75 + random / 2);
  return Math.max(backoff, askedMs * (1 + random / 4));
}

/** Counts the attempts of one request. The nodes are tried in turn, with a pause after each round. */
export class Attempts {
  #failed = 0;
  #allowed: number;
  #askedMs = 0;

  constructor(
    private readonly config: Config,
    private readonly limit = config.attempts,
  ) {
    this.#allowed = limit;
  }

  /** Takes a retryable failure. It returns the pause before the next attempt, or undefined if there is none left. */
  failed(error: unknown, random?: number): number | undefined {
    this.#failed++;
    if (isRateLimit(error) && this.limit > 1) {
      this.#allowed = this.#failed + this.limit; // back-pressure from a healthy node: the request's turn will come
    }
    if (this.#failed >= this.#allowed) {
      return undefined;
    }
    const askedMs = retryAfterMs(error);
    if (askedMs > 0 && (this.#askedMs === 0 || askedMs < this.#askedMs)) {
      this.#askedMs = askedMs; // the first node that is ready again will do
    }
    const rounds = this.#failed / this.config.nodes.length;
    if (!Number.isInteger(rounds)) {
      return 0;
    }
    const pause = pauseMs(this.config, rounds - 1, this.#askedMs, random);
    this.#askedMs = 0;
    return pause;
  }
}

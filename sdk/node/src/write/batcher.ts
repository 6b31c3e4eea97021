// Decides which writes share a request. It never waits for a batch to fill: writes wait for the end of
// the event loop's turn, and then only while all permits are taken.
import { clearTimeout, setImmediate, setTimeout } from "../core/timers.js";
import type { PendingWrite } from "./pending.js";

export interface BatchLimits {
  writes: number;
  bytes: number;
  /** How many requests are in flight before further writes wait. */
  permits: number;
  /**
   * For callers that wait: a request keeps its permit only so long, and a full batch needs none. A
   * request to a node that hangs would otherwise hold up all writes until it times out.
   */
  permitMs?: number;
}

/**
 * An event costs the nodes far less if its request has about a hundred of its stream. A node groups 1 MiB of a body by
 * stream, which is also the most that nginx accepts by default. It ends a request after 10,000 invalid lines in a row.
 */
export const bulkLimits: BatchLimits = { writes: 8192, bytes: 1 << 20, permits: 4 };
/** A request costs the nodes as much as about ten of its items. More permits would spread a few dozen callers too thinly. */
export const appendLimits: BatchLimits = { ...bulkLimits, permits: 1, permitMs: 20 };
/** Tails and groups deliver events as they were written, so a batch must not overtake one that is being retried. */
export const orderedLimits: BatchLimits = { ...bulkLimits, permits: 1 };

class Batch<P extends PendingWrite> {
  readonly writes: P[] = [];
  readonly #names = new Set<string>();
  #bytes = 0;

  /** Reports whether the write has joined. */
  add(pending: P, limits: BatchLimits): boolean {
    const { name, bytes } = pending;
    const fits = this.writes.length < limits.writes && this.#bytes + bytes <= limits.bytes && !this.#names.has(name);
    if (!fits && this.writes.length > 0) {
      return false;
    }
    this.writes.push(pending);
    this.#names.add(name);
    this.#bytes += bytes;
    return true;
  }
}

/** Only the last batch takes writes. */
function addTo<P extends PendingWrite>(batches: Batch<P>[], pending: P, limits: BatchLimits): void {
  if (!batches.at(-1)?.add(pending, limits)) {
    const batch = new Batch<P>();
    batch.add(pending, limits);
    batches.push(batch);
  }
}

/** Splits writes into requests. */
export function batchesOf<P extends PendingWrite>(writes: P[], limits: BatchLimits): P[][] {
  const batches: Batch<P>[] = [];
  writes.forEach((pending) => addTo(batches, pending, limits));
  return batches.map((batch) => batch.writes);
}

export class Batcher<P extends PendingWrite> {
  readonly #waiting: Batch<P>[] = [];
  #permitsTaken = 0;
  #scheduled = false;

  /** @param send must not reject */
  constructor(
    private readonly limits: BatchLimits,
    private readonly send: (writes: P[]) => Promise<void>,
  ) {}

  add(pending: P): void {
    addTo(this.#waiting, pending, this.limits);
    this.#schedule();
  }

  #schedule(): void {
    if (!this.#scheduled && this.#waiting.length > 0) {
      this.#scheduled = true;
      setImmediate(() => this.#dispatch());
    }
  }

  #dispatch(): void {
    this.#scheduled = false;
    while (this.#waiting.length > 0 && this.#permitsTaken < this.limits.permits) {
      const release = this.#takePermit();
      void this.send(this.#waiting.shift()!.writes).then(release);
    }
    while (this.#waiting.length > 1 && this.limits.permitMs !== undefined) {
      void this.send(this.#waiting.shift()!.writes);
    }
  }

  #takePermit(): () => void {
    this.#permitsTaken++;
    let held = true;
    const release = () => {
      clearTimeout(expiry);
      if (held) {
        held = false;
        this.#permitsTaken--;
        this.#schedule();
      }
    };
    const expiry = this.limits.permitMs === undefined ? undefined : setTimeout(release, this.limits.permitMs);
    return release;
  }
}

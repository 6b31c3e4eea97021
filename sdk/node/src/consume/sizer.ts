// Decides how many events a handler gets next, and when a failure is the fault of one event. The file does no I/O.
//
// Three things make a batch smaller:
//
//   - A timeout halves the limit. The limit grows again when a batch was quick enough.
//   - A batch that has used up its attempts is split, as in a binary search. If the 6th of 8 events is
//     bad, the handler gets events 1-8 (fails), 1-4, 5-6 (fails), 5, and 6 (fails).
//   - The events of a batch during which a worker has died come one by one.
//
// Only an event that has failed alone, in all its attempts, is called bad.

export interface SizePolicy {
  batchSize: number;
  batchTimeoutMs: number | undefined;
  attempts: number;
}

export type Verdict = "retry" | "halve" | "split" | "bad event";

/**
 * What a failed handler asks for. After "later" the attempts begin again, since the earlier failures probably had the
 * same cause. "park" uses up the attempts, but not after a timeout, which may have caused the failure.
 */
export type Wish = "later" | "park" | undefined;

/** The first counted crash may be the work of another part's event. Only the later trials have the process to themselves. */
const crashesMin = 2;

/** Follows the batches of one part. */
export class Sizer {
  /** The attempts in a row that have failed with the current batch. */
  failures = 0;
  #limit: number;
  /**
   * Counts the next events, among which the handler has last failed or timed out. The limit does not grow
   * before they are handled: an event that hangs would cost a timeout after each growth.
   */
  #suspects = 0;
  #splitting = false;
  /** The event of the last failed batch, if that had only one. */
  #alone: string | undefined;
  /** The calls with the current batch that have ended with "later". */
  #postponed = 0;
  /** The next events that come alone. Each step of a binary search for a crash could cost a process and a lease. */
  #singles: number;

  /** @param crashed the events of the batch during which the part's last owner has died */
  constructor(
    private readonly policy: SizePolicy,
    crashed = 0,
  ) {
    this.#singles = crashed;
    this.#limit = policy.batchSize;
  }

  /** The most events of the next batch. */
  get size(): number {
    if (this.afterCrash) {
      return 1;
    }
    return this.#splitting ? Math.min(this.#limit, Math.max(this.#suspects >> 1, 1)) : this.#limit;
  }

  /** The next event is among those of a crashed batch. */
  get afterCrash(): boolean {
    return this.#singles > 0;
  }

  /** The pauses that the current batch has had. The next pause grows with that number. */
  get retries(): number {
    return Math.max(this.failures + this.#postponed - 1, 0);
  }

  /** Reports whether an event is bad, after so many workers in a row have died with that event alone. */
  isLethal(crashes: number): boolean {
    const { attempts } = this.policy;
    return crashes >= crashesMin && (crashes >= attempts || attempts === Infinity);
  }

  succeeded(events: number, tookMs: number): void {
    this.#nextBatch(events);
    this.#suspects = Math.max(this.#suspects - events, 0);
    if (this.#suspects > 0) {
      return;
    }
    this.#splitting = false;
    // The limit rises to what fits into two thirds of the timeout. Doubling blindly would time out again and again.
    const fit = (events * (this.policy.batchTimeoutMs ?? 0) * 2) / 3 / Math.max(tookMs, 0.001);
    this.#limit = Math.max(this.#limit, Math.floor(Math.min(fit, 2 * this.#limit, this.policy.batchSize)));
  }

  /** @param first identifies the batch's first event */
  failed(events: number, first: string, timedOut: boolean, wish?: Wish): Verdict {
    // A batch that is read again may have other events. None is blamed for the failures of another.
    if (events === 1 && first !== this.#alone) {
      this.failures = 0;
    }
    this.#alone = events === 1 ? first : undefined;
    this.failures++;
    if (wish === "later") {
      this.failures = 0;
      this.#postponed++;
    }
    const exhausted = this.failures >= this.policy.attempts || (wish === "park" && !timedOut);
    if (events === 1) {
      return exhausted ? "bad event" : "retry";
    }
    // A half gets one attempt, since each attempt repeats the good events before the bad one.
    if (!timedOut && !exhausted && (!this.#splitting || wish === "later")) {
      return "retry";
    }
    this.#suspects = events;
    this.#nextBatch(0);
    if (timedOut) {
      this.#limit = events >> 1;
      return "halve";
    }
    this.#splitting = true;
    return "split";
  }

  /** Forgets the failures, after the bad event was dead-lettered. */
  endSearch(): void {
    this.#nextBatch(1);
    this.#suspects = 0;
    this.#splitting = false;
  }

  #nextBatch(passedEvents: number): void {
    this.failures = 0;
    this.#postponed = 0;
    this.#singles = Math.max(this.#singles - passedEvents, 0);
  }
}

import { messageOf } from "../core/errors.js";
import { Scope, sleep } from "../core/scope.js";
import { performance, setImmediate } from "../core/timers.js";
import { backoffMs, pauseMs, retryAfterMs } from "../net/retry.js";
import type { EventLine } from "../read/event.js";
import { tailOnce } from "../read/tail.js";
import { Gatherer } from "./gatherer.js";
import { type Lease, leaseEnded, revoked, stopTimedOut } from "./lease.js";
import { isSkipped } from "./letters.js";
import { Offers } from "./offer.js";
import type { SyncResponse } from "./protocol.js";
import type { Shared } from "./shared.js";

/**
 * How long a batch is retried from memory. An event that was deleted meanwhile must not hold up its part
 * for ever, nor come back as a dead letter.
 */
const rereadAfterMs = 30_000;

/** Tails one part under one token, and passes its events to the handler. */
export class PartReader {
  readonly offers: Offers;
  readonly #query: { prefix: string; type: string; r: string; part: string };
  /** The handler has had events that no watermark covers yet. */
  #midway = false;

  constructor(
    private readonly shared: Shared,
    readonly lease: Lease,
    { prefix, type, r, of }: SyncResponse,
  ) {
    this.#query = { prefix, type, r, part: `${lease.commit.part}/${of}` };
    this.offers = new Offers(shared, lease, (text, cause) => this.#report(text, cause));
  }

  /** Retries every failure of a tail, and never rejects. If the user has lost access, the next sync ends the worker. */
  async run(): Promise<void> {
    const { lease } = this;
    for (let failures = 0; !lease.wanted.ended && lease.holds(); failures++) {
      const before = lease.commit.after;
      const step = this.offers.sizer.size;
      const error = await this.#tail(step).catch((unexpected: unknown) => unexpected);
      if (error !== undefined) {
        this.shared.cluster.forgetRefusedClock(error);
        this.#report("the tail has failed", error);
      }
      const resized = error === undefined && this.offers.sizer.size !== step;
      if (resized || lease.commit.after !== before) {
        failures = 0;
      }
      if (!resized) {
        await sleep(lease.wanted, pauseMs(this.shared.cluster.config, failures, retryAfterMs(error)));
      }
    }
    if (lease.owned.reason === revoked || lease.owned.reason === leaseEnded) {
      this.#report(messageOf(lease.owned.reason));
    }
    lease.release();
  }

  #report(text: string, cause?: unknown): void {
    const message = `part ${this.#query.part}: ${text}`;
    this.shared.report(cause === undefined ? new Error(message) : new Error(`${message}: ${messageOf(cause)}`, { cause }));
  }

  /**
   * Reads from one node, until that fails or the reader needs another step, and returns the failure.
   * It drops the events after the last watermark: the next tail has them again.
   */
  async #tail(step: number): Promise<unknown> {
    const { cluster, settings, turns } = this.shared;
    const skips = (event: EventLine) => isSkipped(event, settings.group, settings.deadLetter);
    const gatherer = new Gatherer(step, skips);
    const connection = new Scope(this.lease.owned);
    const query = { ...this.#query, after: this.lease.commit.after, batch: step.toString() };
    const reading = gatherer.read(connection, tailOnce(cluster, connection, query));
    this.#midway = false;
    try {
      return await this.#follow(gatherer, step);
    } finally {
      turns.release(this.lease);
      this.shared.interrupted ||= this.#midway && this.lease.owned.reason === stopTimedOut;
      connection.end();
      await reading;
    }
  }

  async #follow(gatherer: Gatherer, step: number): Promise<unknown> {
    const { lease, offers } = this;
    while (!lease.wanted.ended && offers.sizer.size === step) {
      const piece = await gatherer.next(lease.wanted);
      if (piece === undefined) {
        return gatherer.error;
      }
      if (piece.events.length > 0 && !(await this.#deliver(piece.events))) {
        break;
      }
      lease.advance(piece.after, offers.passage);
      offers.passage = undefined;
      this.#midway = false;
      // The turn is kept up to the watermark, so that a stop need not wait for the batches of other parts.
      this.shared.turns.release(lease);
      await new Promise((resolve) => setImmediate(resolve)); // a handler that never waits must not starve the syncs
    }
    return undefined;
  }

  /**
   * Offers events until they are handled or dead-lettered. It returns false if the connection must end: the part
   * is handed over, or the batch must be read again.
   *
   * A smaller batch is read again, and not cut from the events, so that it too ends at a cursor.
   */
  async #deliver(events: EventLine[]): Promise<boolean> {
    const { lease, offers, shared } = this;
    if (!(await shared.turns.take(lease, lease.wanted)) || lease.wanted.ended) {
      return false;
    }
    this.#midway = true;
    const readMs = performance.now();
    while (lease.holds() && events.length <= offers.sizer.size) {
      if (await offers.offer(events)) {
        return true;
      }
      const { handlerPauseMs, handlerPauseMaxMs } = shared.cluster.config;
      await sleep(lease.wanted, offers.delayMs ?? backoffMs(handlerPauseMs, handlerPauseMaxMs, offers.sizer.retries));
      if (lease.wanted.ended || performance.now() - readMs >= rereadAfterMs || !(await shared.turns.take(lease, lease.wanted))) {
        return false;
      }
    }
    return false;
  }
}

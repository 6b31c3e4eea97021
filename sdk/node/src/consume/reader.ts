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
      const step = this.#step;
      const error = await this.#tail(step).catch((unexpected: unknown) => unexpected);
      if (error !== undefined) {
        this.shared.cluster.forgetRefusedClock(error);
        this.#report("the tail has failed", error);
      }
      const resized = error === undefined && this.#step !== step;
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

  /** The most events that the tail should send between two watermarks; undefined if it cannot be asked. */
  get #step(): number | undefined {
    return this.shared.reports ? this.offers.sizer.size : undefined;
  }

  /**
   * Reads from one node, until that fails or the reader needs another step, and returns the failure.
   * It drops the events after the last watermark: the next tail has them again.
   */
  async #tail(step: number | undefined): Promise<unknown> {
    const { cluster, settings, turns } = this.shared;
    const skips = (event: EventLine) => isSkipped(event, settings.group, settings.deadLetter);
    const gatherer = new Gatherer(step ?? settings.batchSize, step !== undefined, skips);
    const connection = new Scope(this.lease.owned);
    const query = { ...this.#query, after: this.lease.commit.after, batch: step?.toString() };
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

  async #follow(gatherer: Gatherer, step: number | undefined): Promise<unknown> {
    const { lease, offers } = this;
    while (this.#midway || (!lease.wanted.ended && this.#step === step)) {
      // A handover waits for the watermark that covers the events which the handler has had.
      const piece = await gatherer.next(this.#midway ? lease.owned : lease.wanted);
      if (piece === undefined) {
        return gatherer.error;
      }
      if (piece.events.length > 0 && !(await this.#deliver(piece.events, step !== undefined))) {
        break;
      }
      if (piece.after !== undefined) {
        lease.advance(piece.after, offers.passage);
        offers.passage = undefined;
        this.#midway = false;
        // The turn is kept up to the watermark, so that a stop need not wait for the batches of other parts.
        this.shared.turns.release(lease);
      }
      await new Promise((resolve) => setImmediate(resolve)); // a handler that never waits must not starve the syncs
    }
    return undefined;
  }

  /**
   * Offers events until each is handled or dead-lettered. It returns false if the connection must end: the part
   * is handed over, or the batch must be read again.
   *
   * With steps, a smaller batch is read again, so that it too ends at a cursor. Otherwise it is cut from the events.
   */
  async #deliver(events: EventLine[], stepped: boolean): Promise<boolean> {
    const { lease, offers, shared } = this;
    if (!(await shared.turns.take(lease, lease.wanted)) || (!this.#midway && lease.wanted.ended)) {
      return false;
    }
    this.#midway = true;
    const readMs = performance.now();
    while (events.length > 0 && lease.holds()) {
      const size = Math.min(events.length, offers.sizer.size);
      if (stepped && size < events.length) {
        return false;
      }
      if (await offers.offer(events.slice(0, size), stepped)) {
        events = events.slice(size);
        continue;
      }
      const { handlerPauseMs, handlerPauseMaxMs } = shared.cluster.config;
      await sleep(lease.wanted, offers.delayMs ?? backoffMs(handlerPauseMs, handlerPauseMaxMs, offers.sizer.retries));
      // Without steps, a new tail would repeat all events since the last watermark. That is done only once
      // the cluster has been upgraded, since a dead letter needs steps.
      const reread = shared.reports && (!stepped || performance.now() - readMs >= rereadAfterMs);
      if (lease.wanted.ended || reread || !(await shared.turns.take(lease, lease.wanted))) {
        return false;
      }
    }
    return events.length === 0;
  }
}

// One call of the handler, and what follows from its failure.
import { messageOf } from "../core/errors.js";
import { Scope, sleep } from "../core/scope.js";
import { performance } from "../core/timers.js";
import { type EventLine, StoredEvent } from "../read/event.js";
import type { DeadLetterStream } from "./deadletter.js";
import type { Lease, Passage } from "./lease.js";
import { type Facts, hopsMax, hopsOf, letterKey } from "./letters.js";
import { cutError, findLetter, type Stall } from "./protocol.js";
import type { Shared } from "./shared.js";
import { Sizer } from "./sizer.js";
import { delayMsOf, wishOf } from "./verdict.js";

/** A handler is reported at the first sync after this time, and then every minute. */
const slowAfterMs = 20_000;
const slowEveryMs = 60_000;
/** A batch that takes so long is committed at once. A crash before the next regular sync would repeat all of its work. */
const commitAfterMs = 5000;
/** Limits the steps of a dead letter, so that a part that waits for them says so. */
const deadLetterTimeoutMs = 20_000;

const batchTimedOut = new Error("the batch has exceeded batchTimeout");
const deadLetterTimedOut = new Error(`no result within ${deadLetterTimeoutMs} ms`);

interface HandlerFailure {
  error: unknown;
  timedOut: boolean;
}

/** One call of the handler. */
class Attempt {
  readonly first: EventLine;
  readonly #began = new Date();
  readonly #beganMs = performance.now();
  reportAtAgeMs = slowAfterMs;

  constructor(readonly events: EventLine[]) {
    this.first = events[0]!;
  }

  get ageMs(): number {
    return performance.now() - this.#beganMs;
  }

  get name(): string {
    const event = `${this.first.id} of stream ${JSON.stringify(this.first.stream)}`;
    return this.events.length === 1 ? `event ${event}` : `the batch of ${this.events.length} events that begins with ${event}`;
  }

  stall(reason: Stall["reason"], attempts: number): Stall {
    return { reason, since: this.#began.toISOString(), attempts, stream: this.first.stream, id: this.first.id, events: this.events.length };
  }
}

/** Offers the batches of one part to the handler. */
export class Offers {
  readonly sizer: Sizer;
  /** How the part has got past the last batch, until a watermark commits that. */
  passage: Passage | undefined;
  /** The delay that the handler has asked for at its last call. */
  delayMs: number | undefined;
  #running: Attempt | undefined;

  constructor(
    private readonly shared: Shared,
    private readonly lease: Lease,
    private readonly report: (text: string, cause?: unknown) => void,
  ) {
    this.sizer = new Sizer(shared.settings, lease.grant.crash?.events);
  }

  /** Calls the handler at most once, and reports whether the part may go past the events. */
  async offer(events: EventLine[]): Promise<boolean> {
    this.delayMs = undefined;
    const crashes = this.#crashesOn(events);
    if (this.sizer.isLethal(crashes) && (await this.#passLethalEvent(new Attempt(events), crashes))) {
      return true;
    }
    const needsTrial = crashes > 0 || this.lease.grant.crash !== undefined || this.sizer.afterCrash;
    if (needsTrial && !(await this.#beginTrial(events, crashes > 0))) {
      return false;
    }
    const attempt = new Attempt(events);
    if (crashes > 0) {
      this.report(`${attempt.name} is tried alone, because a worker has died while handling it`);
    }
    const failure = await this.#call(attempt);
    this.lease.endTrial();
    if (failure !== undefined) {
      return await this.#passFailure(attempt, failure);
    }
    this.sizer.succeeded(events.length, attempt.ageMs);
    this.passage = { recovered: this.#heldAmong(events), urgent: attempt.ageMs >= commitAfterMs };
    return true;
  }

  reportIfSlow(): void {
    const attempt = this.#running;
    if (attempt === undefined || attempt.ageMs < attempt.reportAtAgeMs) {
      return;
    }
    attempt.reportAtAgeMs = attempt.ageMs + slowEveryMs;
    if (this.lease.commit.stall === undefined) {
      this.lease.addStall(attempt.stall("running", 0));
    }
    this.report(`the handler has been running for ${Math.round(attempt.ageMs / 1000)} s on ${attempt.name}`);
  }

  #keyOf(event: EventLine): string {
    return letterKey(this.shared.settings.group, event);
  }

  /** Returns the key of the event whose dead letter the budget has refused, if a batch has that event. */
  #heldAmong(events: EventLine[]): string | undefined {
    const { held } = this.lease.grant;
    return held && events.some((event) => this.#keyOf(event) === held) ? held : undefined;
  }

  /** Returns how many owners of the part in a row have died with this batch, if it is one event. */
  #crashesOn(events: EventLine[]): number {
    const { key, count = 0 } = this.lease.grant.crash ?? {};
    return count > 0 && events.length === 1 && key === this.#keyOf(events[0]!) ? count : 0;
  }

  /** A suspect runs alone, so that it is not blamed for a crash by another part's event. */
  async #beginTrial(events: EventLine[], isSuspect: boolean): Promise<boolean> {
    const { lease } = this;
    if (isSuspect && !(await this.shared.turns.takeAll(lease, lease.wanted))) {
      return false;
    }
    const first = events[0]!;
    return await lease.beginTrial({ key: this.#keyOf(first), stream: first.stream, id: first.id, events: events.length });
  }

  async #call(attempt: Attempt): Promise<HandlerFailure | undefined> {
    const { handler, batchTimeoutMs } = this.shared.settings;
    const { part, token, stall } = this.lease.commit;
    const scope = new Scope(this.lease.owned);
    if (batchTimeoutMs !== undefined) {
      scope.endAfter(batchTimeoutMs, batchTimedOut);
    }
    const controller = new AbortController();
    const stopListening = scope.onEnd(() => controller.abort(scope.reason));
    let hasSignal = false;
    const batch = {
      part,
      token: BigInt(token),
      attempt: 1 + (stall?.attempts ?? 0),
      get signal() {
        hasSignal = true;
        return controller.signal;
      },
    };
    this.#running = attempt;
    try {
      // Each attempt gets new objects, so that retries and dead letters do not see what a handler has changed.
      const events = attempt.events.map((line) => new StoredEvent(line, this.shared.cluster.config));
      await handler(events, batch);
      // A handler that has the signal may have left its loop. Any other has done all its work, however late.
      if (hasSignal || this.lease.owned.ended) {
        controller.signal.throwIfAborted();
      }
      return undefined;
    } catch (error) {
      return { error: error ?? new Error("the handler has failed without a reason"), timedOut: scope.reason === batchTimedOut };
    } finally {
      this.#running = undefined;
      stopListening();
      scope.end();
    }
  }

  /** Logs a failed attempt with what follows it, and keeps it for the next sync. */
  #stall(attempt: Attempt, reason: Stall["reason"], next: string, error: unknown): false {
    const attempts = this.lease.addStall({ ...attempt.stall(reason, 1), error: cutError(messageOf(error)) });
    this.report(`${attempt.name} has failed (attempt ${attempts}), and ${next}`, error);
    return false;
  }

  /** Decides what follows a failed attempt, and reports whether the part may go past its event. */
  async #passFailure(attempt: Attempt, { error, timedOut }: HandlerFailure): Promise<boolean> {
    this.shared.turns.release(this.lease); // a bad event must not hold up the other parts
    if (this.lease.wanted.ended) {
      // The stop or the handover may have caused the failure, so the events are not to blame.
      this.report(`${attempt.name} has failed, and will come again`, error);
      return false;
    }
    const wish = wishOf(error);
    const verdict = this.sizer.failed(attempt.events.length, attempt.first.id + attempt.first.stream, timedOut, wish);
    if (verdict === "bad event") {
      return await this.#passBadEvent(attempt, error, this.sizer.failures);
    }
    const next = { retry: "will come again", halve: `will come again in batches of ${this.sizer.size}`, split: "will be split to find the bad event" };
    this.delayMs = delayMsOf(error, Date.now());
    const when = this.delayMs === undefined ? "" : ` after ${Math.round(this.delayMs) / 1000} s`;
    return this.#stall(attempt, wish === "later" ? "retry_later" : "failing", next[verdict] + when, error);
  }

  /**
   * Dead-letters an event without calling the handler, and reports whether it has.
   *
   * An event that cannot be set aside must be tried again, since the handler may have been repaired. That may kill
   * this worker too, so the worker's other parts first get some time.
   */
  async #passLethalEvent(attempt: Attempt, crashes: number): Promise<boolean> {
    this.shared.turns.release(this.lease);
    const error = new Error(`${crashes} workers in a row have died while handling this event`);
    if (await this.#passBadEvent(attempt, error, crashes)) {
      return true;
    }
    await sleep(this.lease.wanted, this.shared.cluster.config.handlerPauseMaxMs);
    return false;
  }

  /** Dead-letters an event that has used up its attempts, and reports whether it has. */
  async #passBadEvent(attempt: Attempt, error: unknown, attempts: number): Promise<boolean> {
    const { deadLetters: stream, settings } = this.shared;
    if (stream === undefined) {
      return this.#stall(attempt, "bad_event", "its part stays there until the handler takes it, or a dead-letter stream is given", error);
    }
    const facts = { part: this.lease.commit.part, attempts, error: cutError(messageOf(error)), hops: hopsOf(attempt.first) };
    try {
      if (!(await this.#deadLetter(stream, attempt.first, facts))) {
        const advice = `repair the handler, or run "dunlin group resume ${settings.group}"`;
        return this.#stall(attempt, "dead_letter_limit", `will come again, since the part has spent its budget of dead letters (${advice})`, error);
      }
    } catch (refusal) {
      const text = `cannot append its dead letter to ${JSON.stringify(stream.name)}: ${messageOf(refusal)}; the handler's error: ${messageOf(error)}`;
      return this.#stall(attempt, "dead_letter_refused", "will come again", new Error(text, { cause: error }));
    }
    this.sizer.endSearch();
    this.passage = { letter: this.#keyOf(attempt.first), urgent: true };
    this.report(`${attempt.name} has failed, and was appended to ${JSON.stringify(stream.name)} as a dead letter`, error);
    return true;
  }

  /** Takes steps 1 and 2 in deadletter.ts. It reports false if the part has spent its budget. */
  async #deadLetter(stream: DeadLetterStream, event: EventLine, facts: Facts): Promise<boolean> {
    if (facts.hops > hopsMax) {
      throw new Error(`the event is a dead letter with ${hopsMax} hops: check that no groups read each other's dead letters`);
    }
    const letters = this.lease.commit.dead_letters;
    const key = this.#keyOf(event);
    const scope = new Scope(this.lease.owned).endAfter(deadLetterTimeoutMs, deadLetterTimedOut);
    try {
      const chosen = await stream.choose(scope, key, findLetter(letters, key));
      if (chosen === undefined) {
        return true;
      }
      const admitted = await this.lease.commitLetter(scope, chosen);
      if (admitted === undefined) {
        return false;
      }
      await stream.append(scope, admitted, event, facts);
      return true;
    } finally {
      scope.end();
    }
  }
}

import { Condition, Scope, startTimer } from "../core/scope.js";
import { clearTimeout, performance } from "../core/timers.js";
import { type Commit, findLetter, type Grant, type Letter, type Stall, withAppended, withBegun, withHandled } from "./protocol.js";

export const revoked = new Error("the part was reassigned, or its cursor was moved");
export const leaseEnded = new Error("the lease has ended before it could be renewed");
export const stopTimedOut = new Error("the stop timeout has interrupted a batch, so some events will be handled again");

/** How the reader has got past a batch. The next watermark commits that. */
export interface Passage {
  /** The key of the event's dead letter; undefined if the handler has taken the batch. */
  letter?: string;
  /** The key of the held event, if the handler has taken that event. */
  recovered?: string | undefined;
  /** The commit should not wait for the next regular sync. */
  urgent: boolean;
}

/** The ownership of one part under one token, and what the next sync commits for it. */
export class Lease {
  /** Ends when the part is lost, which aborts the handler's signal. */
  readonly owned: Scope;
  /** Ends before that in an orderly handover. The reader then stops at a watermark. */
  readonly wanted: Scope;
  /** Is replaced, never changed, because a sync compares its response with what it has sent. */
  commit: Commit;
  /** Each `commitNow` has a number. These are the last that was made, sent, and confirmed by a response. */
  #made = 0;
  #sent = 0;
  #confirmed = 0;
  readonly #synced = new Condition();
  #validUntilMs = 0;
  #expiry: NodeJS.Timeout | undefined;

  constructor(
    /** Of the last response. */
    public grant: Grant,
    wanted: Scope,
    working: Scope,
    private readonly syncSoon: () => void,
  ) {
    const { part, token, after, stall, dead_letters } = grant;
    this.commit = { part, token, after, stall, dead_letters };
    this.owned = new Scope(working);
    this.wanted = new Scope(wanted, this.owned);
    this.owned.onEnd(() => clearTimeout(this.#expiry));
  }

  renew(grant: Grant, validUntilMs: number): void {
    if (this.owned.ended) {
      return;
    }
    if (grant.give_up) {
      this.wanted.end();
    }
    this.#validUntilMs = validUntilMs;
    clearTimeout(this.#expiry);
    this.#expiry = startTimer(validUntilMs - performance.now(), () => this.owned.end(leaseEnded));
    this.grant = grant;
  }

  nextCommit(): Commit {
    this.#sent = this.#made;
    return this.commit;
  }

  /** Follows `renew` with the response to a commit. */
  confirm(sent: Commit): void {
    if (this.owned.ended) {
      return;
    }
    this.#confirmed = this.#sent;
    // A refused letter must not be sent again: the next budget would pay for an event that has not failed again.
    if (this.commit.dead_letters === sent.dead_letters) {
      this.commit = { ...this.commit, dead_letters: this.grant.dead_letters };
    }
    if (this.commit.recovered === sent.recovered) {
      this.commit = { ...this.commit, recovered: undefined };
    }
    this.#synced.changed();
  }

  /** Looks at the clock, because after a pause of the process or a busy handler the reader may run before the timer. */
  holds(): boolean {
    if (performance.now() >= this.#validUntilMs) {
      this.owned.end(leaseEnded);
    }
    return !this.owned.ended;
  }

  release(): void {
    this.owned.end();
    this.commit = { ...this.commit, release: true };
    this.syncSoon();
  }

  /** Changes the cursor and the dead letters together: step 3 in deadletter.ts. */
  advance(after: string, passage: Passage | undefined): void {
    let letters = this.commit.dead_letters;
    if (passage !== undefined) {
      letters = passage.letter === undefined ? withHandled(letters) : withAppended(letters, passage.letter);
    }
    const stall = after === this.commit.after ? this.commit.stall : undefined;
    this.commit = { ...this.commit, after, stall, dead_letters: letters, recovered: passage?.recovered ?? this.commit.recovered };
    if (passage?.urgent) {
      this.syncSoon();
    }
  }

  /** Continues the stall that the part has had since its cursor last moved, also under another owner. It returns all attempts. */
  addStall(stall: Stall): number {
    const earlier = this.commit.stall;
    const attempts = stall.attempts + (earlier?.attempts ?? 0);
    this.commit = { ...this.commit, stall: { ...stall, since: earlier?.since ?? stall.since, attempts } };
    return attempts;
  }

  /** Takes step 1 in deadletter.ts. It returns the letter as the group's row has it, or undefined if the budget has refused it. */
  async commitLetter(scope: Scope, letter: Letter): Promise<Letter | undefined> {
    if (!(await this.#commitNow(scope, { dead_letters: withBegun(this.commit.dead_letters, letter) }))) {
      throw new Error("the group's row has not been written", { cause: scope.reason });
    }
    const stored = findLetter(this.grant.dead_letters, letter.key);
    if (stored === undefined && !this.grant.held) {
      throw new Error("the group's row has not taken the letter");
    }
    return stored;
  }

  /** Announces a batch, so that the node knows it if this worker dies. It reports whether the handler may run. */
  async beginTrial(trial: Commit["trial"]): Promise<boolean> {
    const mayRun = (await this.#commitNow(this.wanted, { trial })) && this.holds();
    if (!mayRun) {
      this.endTrial();
    }
    return mayRun;
  }

  /** Asks for a sync, so that a later crash does not count against the batch. */
  endTrial(): void {
    if (this.commit.trial !== undefined) {
      this.commit = { ...this.commit, trial: undefined };
      this.syncSoon();
    }
  }

  /** Changes the commit, and reports whether a sync with that change has succeeded before the scope's end. */
  #commitNow(scope: Scope, change: Partial<Commit>): Promise<boolean> {
    this.commit = { ...this.commit, ...change };
    this.#made++;
    this.syncSoon();
    return this.#synced.until(() => this.#confirmed === this.#made, scope);
  }
}

// A worker of a consumer group. It syncs with the group in a loop, and runs a PartReader for each part that it owns.
import { randomBytes } from "node:crypto";
import { hostname } from "node:os";
import { DunlinError, messageOf, notify } from "../core/errors.js";
import { Condition, Scope } from "../core/scope.js";
import { performance } from "../core/timers.js";
import type { Request } from "../net/cluster.js";
import { isRejection } from "../net/retry.js";
import { type Connection, DeadLetterStream } from "./deadletter.js";
import { Lease, revoked, stopTimedOut } from "./lease.js";
import type { Settings } from "./options.js";
import { type Commit, groupRequest, type SyncResponse } from "./protocol.js";
import { PartReader } from "./reader.js";
import type { Shared } from "./shared.js";
import { Turns } from "./turns.js";

const leaveTimeoutMs = 10_000;
/** How long the worker waits for handlers whose signals it has aborted. */
const abortTimeoutMs = 3000;
const leaveTimedOut = new Error(`no result within ${leaveTimeoutMs} ms`);

export class Worker {
  readonly #id: string;
  readonly #shared: Shared;
  /** A reader that has lost its part stays here until it has ended, so that two handlers never run for one part. */
  readonly #readers = new Map<number, PartReader>();
  /** Handlers and syncs go on after a stop, because a batch that was broken off would be handled twice. */
  readonly #working: Scope;
  readonly #news = new Condition();
  /** A reader has ended or has an urgent commit, or the worker is to stop. */
  #syncDue = false;
  #seq = 0;
  #syncTimeoutMs: number;
  #last: SyncResponse | undefined;

  /**
   * @param wanted ends to stop the worker cleanly
   * @param lifetime ends to stop it at once
   */
  constructor(
    connection: Connection,
    settings: Settings,
    private readonly wanted: Scope,
    private readonly lifetime: Scope,
  ) {
    const { cluster } = connection;
    this.#id = `${settings.worker || hostname()}/${randomBytes(6).toString("hex")}`;
    this.#working = new Scope(lifetime);
    this.#syncTimeoutMs = cluster.config.timeoutMs;
    this.#shared = {
      cluster,
      settings,
      deadLetters: settings.deadLetter === undefined ? undefined : new DeadLetterStream(connection, settings.group, settings.deadLetter),
      turns: new Turns(settings.parallel),
      interrupted: false,
      report: (error) => notify(settings.onError, error),
    };
  }

  async run(): Promise<void> {
    const stopListening = this.wanted.onEnd(() => {
      this.#working.endAfter(this.#shared.settings.stopTimeoutMs, stopTimedOut);
      this.#syncSoon();
    });
    void this.#probeDeadLetters();
    try {
      await this.#syncUntilStopped();
    } finally {
      stopListening();
      this.#working.end(new Error("the worker has ended"));
      await this.#news.until(() => !this.#reading, undefined, abortTimeoutMs);
    }
    if (this.#last !== undefined) {
      await this.#leave();
    }
    if (this.#reading || this.#shared.interrupted) {
      throw new DunlinError(stopTimedOut.message);
    }
  }

  get #reading(): boolean {
    return [...this.#readers.values()].some(({ lease }) => !lease.commit.release);
  }

  #syncSoon(): void {
    this.#syncDue = true;
    this.#news.changed();
  }

  async #probeDeadLetters(): Promise<void> {
    const cause = await this.#shared.deadLetters?.probe(this.#working);
    if (cause !== undefined) {
      this.#shared.report(new Error(`a part will wait at its first bad event, because no dead letter can be appended: ${cause.message}`, { cause }));
    }
  }

  async #syncUntilStopped(): Promise<void> {
    const done = () => this.#working.ended || (this.wanted.ended && !this.#reading);
    while (!done()) {
      this.#syncDue = false;
      this.#readers.forEach((reader) => reader.offers.reportIfSlow());
      const commits = this.#commits();
      let pauseMs = this.#shared.cluster.config.pauseMaxMs;
      try {
        const { response, sentMs } = await this.#sync(this.#working, { parts: commits, stopping: this.wanted.ended });
        this.#apply(commits, response, sentMs + response.valid_seconds * 1000);
        pauseMs = sentMs + response.sync_seconds * 1000 - performance.now();
      } catch (cause) {
        if (this.#last === undefined || isRejection(cause)) {
          throw cause;
        }
        if (!this.#working.ended) {
          this.#shared.report(new Error(`cannot commit or renew the lease: ${messageOf(cause)}`, { cause }));
        }
      }
      await this.#news.until(() => this.#syncDue || done(), this.#working, pauseMs);
    }
  }

  #commits(): Commit[] {
    return [...this.#readers.values()].map(({ lease }) => lease.nextCommit());
  }

  /** Also returns when the successful attempt was sent, from which time the lease counts. */
  async #sync(scope: Scope, fields: { parts: Commit[]; stopping: boolean; leave?: boolean }): Promise<{ response: SyncResponse; sentMs: number }> {
    const { cluster, settings } = this.#shared;
    this.#seq++;
    // The first request has only what every release accepts, so that an older cluster reaches the check below.
    const joined = this.#last !== undefined;
    const hasBudget = joined && settings.deadLetter !== undefined;
    const body = {
      worker: this.#id,
      seq: this.#seq,
      ...fields,
      valid_seconds: this.#last?.valid_seconds,
      budget: hasBudget ? { letters: settings.deadLetterLimit, period_seconds: settings.deadLetterPeriodSeconds } : undefined,
      dead_letter: joined ? (settings.deadLetter ?? "") : undefined,
    };
    let sentMs = 0;
    const request: Request = {
      ...groupRequest("POST", settings.group, "/sync", body),
      outlastsGateway: joined, // at the start, the address is more likely wrong
      unpooled: true,
      timeoutMs: () => {
        sentMs = performance.now();
        return this.#syncTimeoutMs;
      },
    };
    const response = await cluster.send(scope, request, ({ body }) => decodeSync(body));
    if (response.counts_dead_letters !== true) {
      throw new DunlinError("the cluster is older than 0.7, or has not finished its upgrade: upgrade all nodes before the clients");
    }
    return { response, sentMs };
  }

  #apply(sent: Commit[], response: SyncResponse, validUntilMs: number): void {
    for (const warning of response.warnings ?? []) {
      if (!this.#last?.warnings?.includes(warning)) {
        this.#shared.report(new Error(warning));
      }
    }
    this.#last = response;
    // A node that hangs must leave time to renew the lease at another.
    this.#syncTimeoutMs = Math.min(this.#shared.cluster.config.timeoutMs, (response.valid_seconds * 1000) / 3);

    const grants = response.parts ?? [];
    for (const commit of sent) {
      const { lease } = this.#readers.get(commit.part)!;
      const grant = grants.find(({ part, token }) => part === commit.part && token === commit.token);
      if (commit.release) {
        this.#readers.delete(commit.part);
      } else if (grant === undefined) {
        lease.owned.end(revoked);
      } else {
        lease.renew(grant, validUntilMs);
        lease.confirm(commit);
      }
    }
    for (const grant of grants) {
      if (!this.#readers.has(grant.part) && !this.wanted.ended) {
        const lease = new Lease(grant, this.wanted, this.#working, () => this.#syncSoon());
        const reader = new PartReader(this.#shared, lease, response);
        lease.renew(grant, validUntilMs);
        this.#readers.set(grant.part, reader);
        void reader.run();
      }
    }
  }

  /** Makes the last commit. A part whose handler still runs is kept until the lease ends. */
  async #leave(): Promise<void> {
    const scope = new Scope(this.lifetime).endAfter(leaveTimeoutMs, leaveTimedOut);
    try {
      await this.#sync(scope, { parts: this.#commits(), stopping: true, leave: !this.#reading });
    } catch (cause) {
      throw new DunlinError(`the last commit has failed, so some events may be handled again: ${messageOf(cause)}`, { cause });
    } finally {
      scope.end();
    }
  }
}

function decodeSync(body: Buffer): SyncResponse {
  const response = JSON.parse(body.toString()) as SyncResponse;
  if (typeof response.valid_seconds !== "number" || typeof response.sync_seconds !== "number") {
    throw new SyntaxError("it has no lease");
  }
  return response;
}

// Stores batches of events, for append, appendMany and producers alike.
import { AbortError, amend, asDunlinError, type DunlinError, hasStatus, reportReceipt, SupersededError } from "../core/errors.js";
import type { Scope } from "../core/scope.js";
import { type Cluster, ndjson, type Patience, type Request, supersededOf } from "../net/cluster.js";
import type { Response } from "../net/exchange.js";
import { linesOf } from "../net/lines.js";
import { blamesRequest, isForeign, isGatewayFault, isRateLimit, isRetryable } from "../net/retry.js";
import { Rewrite, supersedes, targetOf } from "../net/rewrite.js";
import { eventJson } from "./encode.js";
import { type Pending, unsettled, whileWanted } from "./pending.js";
import { readResults, type Results } from "./results.js";

/** How many events of a refused batch are sent alone at one time. */
const aloneMax = 16;

export interface SendOptions {
  w: string | undefined;
  patience?: Patience;
}

/** What the requests for one batch share. */
interface Delivery extends SendOptions {
  scope: Scope;
  /** Of the first request. Every retry keeps it, even one that sends an event alone. */
  timestamp?: bigint | undefined;
  number?: number | undefined;
  rewrite?: Rewrite;
}

/** Why a request was not read to its end. */
interface Refusal {
  error: unknown;
  unread: Pending[];
}

const eventTarget = ({ event }: Pending) => targetOf("event", event.stream, event.id);

export class Sender {
  /** The user may append, but may not choose timestamps. */
  #appendOnly = false;

  constructor(private readonly cluster: Cluster) {}

  /** Settles every event, and never rejects. The requests end early if others settle all events. */
  async send(parent: Scope, batch: Pending[], options: SendOptions): Promise<void> {
    const events = unsettled(batch);
    const scope = whileWanted(parent, events);
    const first: Delivery = { ...options, scope };
    await this.#deliver(first, events);
    for (const [rewrite, group] of this.#planRewrites(first, events)) {
      await this.#deliver({ ...first, timestamp: undefined, rewrite }, group);
    }
    scope.end();
  }

  /** Groups the superseded events that somebody still waits for. It settles those that get no second write. */
  #planRewrites(first: Delivery, events: Pending[]): [Rewrite, Pending[]][] {
    const hidden = events.filter((pending) => !pending.settled);
    if (hidden.length === 0) {
      return [];
    }
    const later = this.cluster.recentWrites.after(first.number ?? 0);
    const groups = new Map<bigint, [Rewrite, Pending[]]>();
    for (const pending of hidden) {
      const rewrite = Rewrite.plan(pending.superseded!, later([targetOf("stream", pending.event.stream), eventTarget(pending)]));
      pending.superseded = undefined;
      if (rewrite === undefined) {
        pending.settle();
        continue;
      }
      if (pending.inDoubt) {
        pending.settle(new SupersededError());
        continue;
      }
      const key = rewrite.followed ? rewrite.above : 0n;
      const [shared, group] = groups.get(key) ?? [rewrite, []];
      shared.above = rewrite.above > shared.above ? rewrite.above : shared.above;
      group.push(pending);
      groups.set(key, [shared, group]);
    }
    return [...groups.values()];
  }

  /**
   * A refusal of a shared request may be the fault of any event, so an event fails only when it is refused alone.
   * The events that no node has judged keep their order, and share requests as far as they can.
   */
  async #deliver(delivery: Delivery, events: Pending[]): Promise<void> {
    let open = unsettled(events);
    while (open.length > 1) {
      const refusal = await this.#sendTogether(delivery, open);
      const unread = new Set(refusal?.unread);
      await this.#sendEachAlone(delivery, open.filter((pending) => !unread.has(pending)));
      open = unsettled(open);
      if (open.length > 1) {
        await this.#narrow(delivery, open, refusal?.error);
        open = unsettled(open);
      }
    }
    await this.#sendEachAlone(delivery, open);
  }

  /** Settles at least the first of the events that a refusal has left unread. Halving limits what is sent again. */
  async #narrow(delivery: Delivery, events: Pending[], refusal: unknown): Promise<void> {
    if (hasStatus(refusal, 403)) {
      // A node stops reading at a timestamp that the user may not choose, or at a stream that the user may not write.
      const first = events[0]!;
      const wasAppendOnly = this.#appendOnly;
      if (hasStatus(await this.#sendAlone(delivery, first), 403)) {
        await this.#sendEachAlone(delivery, events.filter(({ event }) => event.stream === first.event.stream));
      } else if (this.#appendOnly && !wasAppendOnly) {
        return;
      }
    } else if (!hasStatus(refusal, 400) && !hasStatus(refusal, 413)) {
      return await this.#sendEachAlone(delivery, events); // neither the size nor an event is the cause, so each half would fail too
    }
    const rest = unsettled(events);
    await this.#deliver(delivery, rest.slice(0, rest.length >> 1));
  }

  async #sendEachAlone(delivery: Delivery, events: Pending[]): Promise<void> {
    const open = unsettled(events);
    for (let i = 0; i < open.length; i += aloneMax) {
      await Promise.all(unsettled(open.slice(i, i + aloneMax)).map((pending) => this.#sendAlone(delivery, pending)));
    }
  }

  /** Leaves the refused events unsettled. Each retry has only the events that still need one. */
  async #sendTogether(delivery: Delivery, events: Pending[]): Promise<Refusal | undefined> {
    let refusal: Refusal | undefined;
    let open = events;
    const request: Request = {
      ...this.#request(delivery, events),
      path: "/v1/events",
      query: { ack: "each", w: delivery.w, receipt: events.some(({ onReceipt }) => onReceipt) ? "1" : undefined },
      headers: { "Content-Type": ndjson },
      body: () => {
        open = unsettled(open);
        open.forEach((pending) => pending.attemptBegins(request.timestamp));
        return open.map(({ event }) => `${eventJson(event, true)}\n`).join("");
      },
      mayRetry: (error) => {
        open.filter(({ inFlight }) => inFlight).forEach((pending) => pending.attemptFailed(error));
        request.mayBeStored ||= open.some((pending) => pending.inDoubt);
        return true;
      },
    };
    try {
      await this.cluster.send(delivery.scope, request, (response) => {
        const results = readResults(linesOf(response.body), open.map(({ event }) => event.id));
        const retries = this.#applyResults(request, results, open);
        const ending = results.errors[results.reported];
        if (blamesRequest(ending)) {
          refusal = { error: ending, unread: open.slice(results.reported) };
        }
        open = [...retries.keys()];
        const errors = [...retries.values()];
        const reason = errors.find(isRateLimit) ?? errors[0];
        if (reason !== undefined) {
          throw amend(reason, { mayBeApplied: false }); // each event has noted its own outcome
        }
      });
    } catch (error) {
      const isOutage = request.outlastsGateway && isGatewayFault(error);
      if (isOutage || !blamesRequest(error) || concernsAllEvents(error)) {
        const failure = asDunlinError(error);
        const namesReplicas = isRetryable(failure) && failure.receipt !== undefined; // which may be those of another event
        open.forEach((pending) => pending.settle(namesReplicas ? (pending.error ?? failure) : failure));
      } else {
        refusal = { error, unread: [...open, ...(refusal?.unread ?? [])] };
      }
    }
    delivery.timestamp = request.timestamp;
    delivery.number = request.number;
    return refusal;
  }

  /** Settles the events whose results are final, and returns those that need another attempt. */
  #applyResults(request: Request, { errors, latest, superseded, receipts }: Results, sent: Pending[]): Map<Pending, DunlinError> {
    this.cluster.observe(request, latest);
    const retries = new Map<Pending, DunlinError>();
    for (const [i, pending] of sent.entries()) {
      const error = errors[i];
      if (error === undefined) {
        reportReceipt(pending.settled ? undefined : pending.onReceipt, receipts.get(i));
        acknowledge(request, pending, superseded.get(i));
        continue;
      }
      pending.attemptFailed(error);
      if (isRetryable(error)) {
        retries.set(pending, error);
      } else if (!blamesRequest(error)) {
        pending.settle(error);
      }
    }
    return retries;
  }

  /** Returns the error with which the event has failed. */
  async #sendAlone(delivery: Delivery, pending: Pending): Promise<DunlinError | undefined> {
    const { event } = pending;
    const request: Request = {
      ...this.#request(delivery, [pending]),
      path: "/v1/stream/events",
      query: { stream: event.stream, w: delivery.w },
      headers: { "Content-Type": "application/json" },
      onReceipt: pending.onReceipt,
      body: () => {
        if (pending.settled) {
          throw new AbortError("the append was aborted"); // its caller may have been told that nothing was written
        }
        pending.attemptBegins(request.timestamp);
        return eventJson(event, false);
      },
      mayRetry: (error) => {
        pending.attemptFailed(error);
        return true;
      },
    };
    const read = (response: Response) => {
      checkAcknowledged(response, event.id);
      return supersededOf(response);
    };
    try {
      const superseded = await this.cluster.send(delivery.scope, request, read).catch(async (error: unknown) => {
        if (!hasStatus(error, 403) || isForeign(error) || !request.stamped || this.cluster.config.authorization === undefined) {
          throw error;
        }
        await this.cluster.send(delivery.scope, { ...request, stamped: false, timestamp: undefined }, read);
        this.#appendOnly = true;
        return undefined;
      });
      delivery.number ??= request.number;
      acknowledge(request, pending, superseded);
      return undefined;
    } catch (error) {
      const failure = asDunlinError(error);
      pending.settle(failure);
      return failure;
    }
  }

  #request({ timestamp, number, rewrite, patience }: Delivery, events: Pending[]) {
    const stamped = !this.#appendOnly;
    const targets = events.filter(({ event }) => event.mayReplace).map(eventTarget);
    const doubtful = events.filter((pending) => pending.inDoubt);
    const kept = earliestTimestamp(doubtful) ?? (rewrite?.byNode ? undefined : timestamp);
    const mayBeStored = doubtful.length > 0;
    return { method: "POST", isWrite: true, stamped, timestamp: stamped ? kept : undefined, mayBeStored, targets, number, rewrite, ...patience };
  }
}

function earliestTimestamp(events: Pending[]): bigint | undefined {
  const timestamps = events.flatMap(({ timestamp }) => timestamp ?? []);
  return timestamps.length === 0 ? undefined : timestamps.reduce((a, b) => (b < a ? b : a));
}

/** Settles a stored event, unless its first write is superseded. */
function acknowledge(request: Request, pending: Pending, superseded: bigint | undefined): void {
  const isFirstWrite = request.timestamp !== undefined && request.rewrite === undefined;
  if (superseded && isFirstWrite && supersedes(superseded, request.timestamp!, pending.inDoubt)) {
    pending.supersede(superseded);
  } else {
    pending.settle();
  }
}

/** A wrong password or level would be refused for each event again. */
export function concernsAllEvents(error: unknown): boolean {
  return hasStatus(error, 401) || (hasStatus(error, 400) && error.problem.field === "w");
}

/** Another server at the node's address may respond with 200 too. */
export function checkAcknowledged(response: Response, id: string): void {
  const body = JSON.parse(response.body.toString()) as { id?: unknown };
  if (body.id !== id) {
    throw new Error(`it does not acknowledge the event ${id}`);
  }
}

// Writes values. Puts and deletes without a condition, and putMany, all end here.
//
// Several writes share POST /v1/write, and each has its own result. A write that the shared request leaves undecided
// goes on alone, with that request's timestamp and with its own doubt. So nodes that lack the route still work, and
// no retry undoes a later write.
import { amend, asDunlinError, DunlinError, hasStatus, type Problem, problemError, recallReplicas, reportReceipt, WritesFailedError } from "../core/errors.js";
import { parse } from "../core/json.js";
import type { OnReceipt } from "../core/receipt.js";
import type { Scope } from "../core/scope.js";
import { performance } from "../core/timers.js";
import type { Cluster, Request } from "../net/cluster.js";
import { bodyWith, type Response } from "../net/exchange.js";
import { isForeign, isRateLimit, isRetryable } from "../net/retry.js";
import { supersedes } from "../net/rewrite.js";
import { appendLimits, type BatchLimits, batchesOf } from "./batcher.js";
import type { Change } from "./change.js";
import { Merger } from "./merger.js";
import { PendingWrite, unsettled, whileWanted } from "./pending.js";

/**
 * A node of release 0.8 reads up to 256 KiB of a request that it refuses. With more, it closes the connection, which
 * can lose the refusal.
 */
const limits: BatchLimits = { ...appendLimits, writes: 256, bytes: 240 << 10 };
/** How long writes are sent alone after the route was refused. */
const unmergedMs = 60_000;

class PendingChange extends PendingWrite {
  constructor(
    readonly change: Change,
    report: (error?: DunlinError) => void,
    onReceipt?: OnReceipt,
  ) {
    super(report, onReceipt);
  }

  /** Nodes refuse a request that names a key twice. */
  get name(): string {
    return this.change.target;
  }

  get bytes(): number {
    return this.change.bytes;
  }
}

/** An item of the response to POST /v1/write. */
interface Result {
  status: number;
  timestamp?: number | bigint;
  superseded?: number | bigint;
  receipt?: unknown;
  error?: Problem;
}

export class ValueWriter {
  readonly #merger: Merger<PendingChange>;
  #unmergedUntil = 0;

  /** @param lifetime of the client */
  constructor(
    private readonly cluster: Cluster,
    lifetime: Scope,
  ) {
    this.#merger = new Merger(limits, (writes, w) => this.#send(lifetime, writes, w));
  }

  write(scope: Scope, change: Change, w: string | undefined, onReceipt: OnReceipt | undefined): Promise<void> {
    return this.#merger.write(scope, w, (report) => new PendingChange(change, report, onReceipt));
  }

  async writeMany(scope: Scope, changes: Change[], w: string | undefined): Promise<number> {
    const results = new Map<Change, DunlinError | undefined>();
    const writes = changes.map((change) => new PendingChange(change, (error) => results.set(change, error)));
    for (const some of batchesOf(writes, limits)) {
      await this.#send(scope, some, w);
      if (scope.ended || some.every(({ change }) => concernsAll(results.get(change)))) {
        break;
      }
    }
    const unsent = scope.ended ? scope.abortError() : new DunlinError("the write was not sent, because the earlier ones have failed");
    writes.forEach((pending) => pending.settle(unsent));
    const ordered = changes.map((change) => results.get(change));
    if (ordered.every((error) => error === undefined)) {
      return ordered.length;
    }
    const failed = new WritesFailedError(ordered);
    if (!scope.ended) {
      throw failed;
    }
    const aborted = recallReplicas(scope.abortError(failed.mayBeApplied), failed.receipt);
    throw Object.assign(aborted, { results: ordered });
  }

  /** Settles every write of a batch, and never rejects. */
  async #send(scope: Scope, batch: PendingChange[], w: string | undefined): Promise<void> {
    const writes = unsettled(batch);
    const small = writes.filter(({ change }) => change.mayShare);
    const merges = small.length > 1 && performance.now() >= this.#unmergedUntil;
    const alone = merges ? writes.filter(({ change }) => !change.mayShare) : writes;
    const sending = alone.map((pending) => this.#sendAlone(scope, pending, w, undefined));
    if (merges) {
      const number = await this.#sendTogether(scope, small, w);
      sending.push(...small.filter(({ settled }) => !settled).map((pending) => this.#sendAlone(scope, pending, w, number)));
    }
    await Promise.all(sending);
  }

  /** Returns the request's number. It leaves unsettled the superseded writes, and those of a refused request. */
  async #sendTogether(parent: Scope, writes: PendingChange[], w: string | undefined): Promise<number | undefined> {
    const scope = whileWanted(parent, writes);
    let sent = writes;
    const request: Request = {
      method: "POST",
      path: "/v1/write",
      query: { w, receipt: writes.some(({ onReceipt }) => onReceipt) ? "1" : undefined },
      headers: { "Content-Type": "application/json" },
      isWrite: true,
      stamped: true,
      targets: writes.map(({ name }) => name),
      body: () => {
        sent = unsettled(writes);
        sent.forEach((pending) => pending.attemptBegins(request.timestamp));
        return JSON.stringify({ writes: sent.map(({ change }) => change.item()) });
      },
      mayRetry: (error) => {
        sent.filter(({ inFlight }) => inFlight).forEach((pending) => pending.attemptFailed(error));
        request.mayBeStored ||= unsettled(sent).some(({ inDoubt }) => inDoubt);
        return true;
      },
    };
    try {
      await this.cluster.send(scope, request, (response) => this.#takeResults(sent, readResults(response, sent.length)));
    } catch (thrown) {
      const error = asDunlinError(thrown);
      if (scope.ended) {
        unsettled(writes).forEach((pending) => pending.settle(error));
      } else if (concernsAll(error) || hasStatus(error, 500)) {
        unsettled(writes).forEach((pending) => pending.settle(pending.error ?? error));
      } else if (hasStatus(error, 404) || isForeign(error)) {
        this.#unmergedUntil = performance.now() + unmergedMs; // a node of release 0.8, or a proxy that has a list of routes
      }
    }
    scope.end();
    return request.number;
  }

  /** Throws if some writes need another attempt. */
  #takeResults(sent: PendingChange[], results: Result[]): void {
    sent.forEach((pending, i) => this.#takeResult(pending, results[i]!));
    const errors = unsettled(sent).map(({ error }) => error!);
    const reason = errors.find(isRateLimit) ?? errors[0];
    if (reason !== undefined) {
      throw amend(reason, { mayBeApplied: false }); // each write has noted its own outcome
    }
  }

  #takeResult(pending: PendingChange, result: Result): void {
    if (result.status !== 200) {
      const error = problemError({ ...result.error, status: result.status }, true);
      pending.attemptFailed(error);
      if (!isRetryable(error) && error.problem.field !== "Dunlin-Timestamp") {
        pending.settle(error);
      }
      return;
    }
    this.cluster.clock.observe(BigInt(result.timestamp!));
    if (!pending.settled) {
      reportReceipt(pending.onReceipt, result.receipt);
    }
    const named = BigInt(result.superseded ?? 0);
    if (supersedes(named, pending.timestamp!, pending.inDoubt)) {
      pending.supersede(named);
    } else {
      pending.settle();
    }
  }

  async #sendAlone(parent: Scope, pending: PendingChange, w: string | undefined, number: number | undefined): Promise<void> {
    const scope = whileWanted(parent, [pending]);
    const targets = [pending.name];
    const request: Request = {
      ...pending.change.request(w),
      targets,
      number,
      timestamp: pending.timestamp,
      mayBeStored: pending.inDoubt,
      onReceipt: pending.onReceipt,
      onAttempt: ({ timestamp, rewrite }) => {
        pending.attemptBegins(timestamp);
        pending.inDoubt ||= rewrite !== undefined; // the first write is stored
      },
      mayRetry: (error) => {
        pending.attemptFailed(error);
        return true;
      },
    };
    try {
      if (pending.superseded === undefined) {
        await this.cluster.write(scope, request, targets, checkWritten);
      } else {
        await this.cluster.rewrite(scope, request, pending.superseded, targets, checkWritten);
      }
      pending.settle();
    } catch (thrown) {
      pending.settle(asDunlinError(thrown));
    }
  }
}

/** Another server at the node's address may respond with 200 too. */
export function checkWritten(response: Response): void {
  bodyWith<{ timestamp: number }>("timestamp", response);
}

/** An outage, a wrong password or an invalid level would fail each further request too. */
function concernsAll(error: DunlinError | undefined): boolean {
  return isRetryable(error) || hasStatus(error, 401) || (hasStatus(error, 400) && error.problem.field === "w");
}

function readResults(response: Response, count: number): Result[] {
  const { results } = parse(response.body.toString()) as { results?: Result[] };
  const isResult = ({ status, timestamp, error }: Result) => (status === 200 ? timestamp !== undefined : error !== undefined);
  if (!Array.isArray(results) || results.length !== count || !results.every(isResult)) {
    throw new SyntaxError("it lacks a result for each write");
  }
  return results;
}

// Reads of single events and values, many of which can share a request.
//
// A shared request decides only the items that it finds, or finds missing. Each other item then gets a request
// of its own. So errors and retries are those of a single read, and nodes that lack the route still work.
import { hasStatus, ResponseError, UnavailableError } from "../core/errors.js";
import { checkId } from "../core/ids.js";
import { checkName, invalid, textOfHeader } from "../core/input.js";
import { members } from "../core/json.js";
import type { OnReceipt } from "../core/receipt.js";
import { Scope } from "../core/scope.js";
import { performance, setImmediate } from "../core/timers.js";
import { type Value, versionOf } from "../kv.js";
import type { Cluster, Request } from "../net/cluster.js";
import type { Response } from "../net/exchange.js";
import { appendLimits } from "../write/batcher.js";
import { decodeEventLine, StoredEvent } from "./event.js";

/** Names an event. */
export interface EventRef {
  stream: string;
  id: string;
}

/** Concurrent reads in one request. More would save the nodes little, and use only one node at a time. */
const mergedMax = 64;
const perRequest = 256;
const requestBytes = 512 << 10;
const leftoversAtOnce = 8;
/** How long reads are sent alone after the route was refused. */
const unmergedMs = 60_000;
/** How long a call with a signal waits for a shared response, which waits for its slowest item. */
const patienceMs = 200;
const notFound = "urn:dunlin:problem:not-found";

export class PointRead {
  decided = false;
  event: StoredEvent | undefined;
  value: Value | undefined;

  private constructor(readonly names: EventRef | { bucket: string; key: string }) {}

  static ofValue(bucket: unknown, key: unknown): PointRead {
    return new PointRead({ bucket: checkName("bucket", bucket), key: checkName("key", key) });
  }

  /** Returns the same read without a result. */
  copy(): PointRead {
    return new PointRead(this.names);
  }

  static ofEvent(ref: EventRef): PointRead {
    if (ref?.stream === undefined) {
      throw invalid("an item of events", ref, "give an object with stream and id");
    }
    return new PointRead({ stream: checkName("stream", ref.stream), id: checkId("id", ref.id) });
  }
}

/** A result of POST /v1/read, apart from its event. */
interface Result {
  value?: { data: string; content_type: string; version: string; expires?: string | null };
  error?: { type?: string };
}

/** The reads of one consistency level. */
interface Lane {
  r: string | undefined;
  /** Whether a request has the lane's one permit. */
  busy: boolean;
  /** Waits for the permit. */
  open?: Batch | undefined;
}

interface Batch {
  reads: PointRead[];
  /** Ends with the request, or when the last caller has left. */
  done: Scope;
  callers: number;
}

export class PointReader {
  readonly #lanes = new Map<string | undefined, Lane>();
  #unmergedUntil = 0;

  /** @param lifetime of the client. A shared request must outlive the signal of any one caller. */
  constructor(
    private readonly cluster: Cluster,
    private readonly lifetime: Scope,
  ) {}

  /**
   * Shares a request while the permit of its level is taken. That request is sent after all its calls have begun, so
   * each sees at least what its own would have seen. `hasty` says that the call has a signal, which may be a deadline.
   */
  async read(scope: Scope, read: PointRead, r: string | undefined, hasty: boolean): Promise<void> {
    const lane = this.#lanes.get(r) ?? { r, busy: false };
    this.#lanes.set(r, lane);
    if (!this.#merges()) {
      return this.#readAlone(scope, read, r);
    }
    if (!lane.busy) {
      return this.#readAlone(scope, read, r).finally(this.#takePermit(lane, 1));
    }
    scope.throwIfEnded();
    const shared = read.copy(); // the batch may outlast this call's interest in it
    const batch = this.#join(lane, shared);
    const waiting = new Scope(scope, batch.done);
    if (hasty) {
      waiting.endAfter(patienceMs, new DOMException("a shared read is slow", "TimeoutError"));
    }
    await new Promise<void>((resolve) => waiting.onEnd(resolve));
    this.#leave(lane, batch, waiting.reason);
    scope.throwIfEnded();
    if (shared.decided) {
      Object.assign(read, shared);
    } else {
      await this.#readAlone(scope, read, r);
    }
  }

  /** A shared request has no receipt, so the read goes alone. */
  async readWithReceipt(scope: Scope, read: PointRead, r: string | undefined, onReceipt: OnReceipt): Promise<void> {
    await this.#readAlone(scope, read, r, onReceipt);
  }

  async readMany(scope: Scope, reads: PointRead[], r: string | undefined): Promise<void> {
    for (const some of requestsOf(reads)) {
      if (this.#merges()) {
        await this.#readTogether(scope, some, r, {});
      }
      const left = some.filter((read) => !read.decided);
      while (left.length > 0) {
        await Promise.all(left.splice(0, leftoversAtOnce).map((read) => this.#readAlone(scope, read, r)));
      }
    }
  }

  #merges(): boolean {
    return performance.now() >= this.#unmergedUntil;
  }

  #join(lane: Lane, read: PointRead): Batch {
    const batch = lane.open ?? { reads: [], done: new Scope(this.lifetime), callers: 0 };
    lane.open = batch;
    batch.reads.push(read);
    batch.callers++;
    if (batch.reads.length === mergedMax) {
      void this.#send(lane, batch); // a full batch needs no permit, so only one batch ever waits
    }
    return batch;
  }

  /** The last caller ends the request with its own reason, so a node that has outlasted a deadline is avoided. */
  #leave(lane: Lane, batch: Batch, reason: unknown): void {
    batch.callers--;
    if (batch.callers === 0) {
      lane.open = lane.open === batch ? undefined : lane.open;
      batch.done.end(reason);
    }
  }

  /** Returns what passes the permit on, unless its time is over. */
  #takePermit(lane: Lane, callers: number): () => void {
    lane.busy = true;
    const held = new Scope().endAfter(appendLimits.permitMs!, undefined);
    held.onEnd(() => {
      lane.busy = false;
      const batch = lane.open;
      if (batch !== undefined) {
        void this.#send(lane, batch).then(this.#takePermit(lane, batch.callers));
      }
    });
    return () => {
      // The request's callers run first, so that their next reads join the next batch. A lone one needs no batch.
      if (callers > 1 || lane.open !== undefined) {
        setImmediate(() => held.end());
      } else {
        held.end();
      }
    };
  }

  async #send(lane: Lane, batch: Batch): Promise<void> {
    lane.open = undefined;
    // After a failure each caller makes its own attempts, and throws its own error.
    await this.#readTogether(batch.done, batch.reads, lane.r, { mayRetry: () => false }).catch(() => {});
    batch.done.end();
  }

  async #readTogether(scope: Scope, reads: PointRead[], r: string | undefined, retries: Pick<Request, "mayRetry">): Promise<void> {
    const request: Request = {
      ...retries,
      method: "POST",
      path: "/v1/read",
      query: { r },
      headers: { "Content-Type": "application/json", Accept: "application/x-ndjson" },
      body: JSON.stringify({ reads: reads.map((read) => read.names) }),
    };
    try {
      await this.cluster.send(scope, request, (response) => this.#takeResults(reads, response));
    } catch (error) {
      if (!(error instanceof ResponseError) || error instanceof UnavailableError) {
        throw error;
      }
      // A proxy may let only GET pass.
      if (!error.problem.type?.startsWith("urn:dunlin:problem:")) {
        this.#unmergedUntil = performance.now() + unmergedMs;
      }
    }
  }

  #takeResults(reads: PointRead[], response: Response): void {
    const lines = response.body.toString().split("\n").filter(Boolean);
    if (lines.length === reads.length) {
      reads.forEach((read, i) => this.#takeResult(read, lines[i]!));
    }
  }

  #takeResult(read: PointRead, line: string): void {
    const event = "id" in read.names ? members(line).get("event") : undefined;
    if (event !== undefined) {
      this.#takeEvent(read, event);
      return;
    }
    const { value, error } = JSON.parse(line) as Result;
    if (value !== undefined && "key" in read.names) {
      read.value = { data: Buffer.from(value.data, "base64"), contentType: value.content_type, version: value.version, ...expiryOf(value.expires) };
    }
    read.decided = read.value !== undefined || error?.type === notFound;
  }

  #takeEvent(read: PointRead, text: string): void {
    const { stream, id } = read.names as EventRef;
    const line = decodeEventLine(text, stream);
    if (line?.id !== id) {
      throw new SyntaxError(`the response lacks the event ${id}`);
    }
    read.event = new StoredEvent(line, this.cluster.config);
    read.decided = true;
  }

  async #readAlone(scope: Scope, read: PointRead, r: string | undefined, onReceipt?: OnReceipt): Promise<void> {
    const { names } = read;
    try {
      if ("id" in names) {
        const request = { method: "GET", path: `/v1/stream/events/${names.id}`, query: { stream: names.stream, r }, onReceipt };
        await this.cluster.send(scope, request, (response) => this.#takeEvent(read, response.body.toString().replace(/[\r\n]/g, " ")));
      } else {
        read.value = await this.cluster.send(scope, { method: "GET", path: "/v1/kv", query: { ...names, r }, onReceipt }, valueOf);
      }
    } catch (error) {
      // A proxy's 404 says nothing about the item.
      if (!hasStatus(error, 404) || error.problem.type !== notFound) {
        throw error;
      }
    }
  }
}

function valueOf(response: Response): Value {
  const contentType = textOfHeader(response.headers["content-type"] ?? "");
  const expires = response.headers["dunlin-expires"] as string | undefined;
  return { data: response.body, contentType, version: versionOf(response), ...expiryOf(expires) };
}

/** A node of release 0.8 says nothing, which is not the same as never. */
function expiryOf(expires: string | null | undefined): Pick<Value, "expires"> {
  return expires === undefined ? {} : { expires: expires === "never" ? null : expires };
}

function* requestsOf(reads: PointRead[]): Generator<PointRead[]> {
  let some: PointRead[] = [];
  let bytes = 0;
  for (const read of reads) {
    some.push(read);
    bytes += Buffer.byteLength(JSON.stringify(read.names));
    if (some.length === perRequest || bytes >= requestBytes) {
      yield some;
      some = [];
      bytes = 0;
    }
  }
  if (some.length > 0) {
    yield some;
  }
}

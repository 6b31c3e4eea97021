// Requests to a cluster: the choice of a node, failover, and the clock that requests carry.
import { randomInt } from "node:crypto";
import type http from "node:http";
import { amend, asDunlinError, ConnectionError, DunlinError, messageOf, problemError, recallReplicas, reportReceipt, ResponseError, SupersededError } from "../core/errors.js";
import type { OnReceipt, Receipt } from "../core/receipt.js";
import { Scope, sleep } from "../core/scope.js";
import type { Ticks } from "../core/time.js";
import { performance } from "../core/timers.js";
import { ClusterClock, type Instant, parseClock } from "./clock.js";
import { addressOf, type Config } from "./config.js";
import { Exchange, receiptFields, refusal, type Response, SilenceError } from "./exchange.js";
import { Host, type Node } from "./host.js";
import { LineSplitter } from "./lines.js";
import { Attempts, blamesRequest, isForeign, isGatewayFault, isRateLimit, isRetryable } from "./retry.js";
import { RecentWrites, refusalsMax, Rewrite, supersedes } from "./rewrite.js";
import { Rotation } from "./rotation.js";
import { Trust } from "./trust.js";

/** A tail sends a watermark at least every 10 s. */
const tailSilenceMs = 30_000;
/** After this wait, any failure counts as silence. For example, a pulled cable may give EHOSTUNREACH before a timeout. */
const silentAfterMs = 1000;

const clockPath = "/v1/openapi.yaml";
/** A slower report of the time may have waited for this process, and be old. It is requested again, twice at most. */
const clockQuickMs = 250;

export const ndjson = "application/x-ndjson";

/** How a request waits out failures. The request for the time before a write does the same. */
export interface Patience {
  /** Replaces the limit on attempts: they go on while it returns true, and until each node has had one. */
  persist?: ((error: DunlinError) => boolean) | undefined;
  /** Also retries after a gateway's own error response. */
  outlastsGateway?: boolean | undefined;
  /** The pauses of an outage do not keep the program running. */
  background?: boolean | undefined;
}

export interface Request extends Patience {
  method: string;
  path: string;
  /** Names go here, because proxies normalize paths. */
  query?: Record<string, string | undefined>;
  headers?: Record<string, string>;
  /** A function makes the body of each attempt. */
  body?: string | Uint8Array | (() => string);
  isWrite?: boolean;
  /** Gives all attempts one Dunlin-Timestamp, which `timestamp` then holds. */
  stamped?: boolean;
  timestamp?: bigint | undefined;
  /** What a stamped write replaces. */
  targets?: string[];
  /** Orders the stamped writes of a client. A rewrite keeps it. */
  number?: number | undefined;
  /** Is undefined in the first write of a call. */
  rewrite?: Rewrite | undefined;
  /** A failed attempt may have been applied, so the timestamp is final. */
  mayBeStored?: boolean;
  /** How often nodes have refused a timestamp that the request needs. */
  refusals?: number;
  /** The request does not wait for a connection behind others. */
  unpooled?: boolean;
  /** Is called as each attempt begins, and returns its limit on silence. A 102 response ends a silence too. */
  timeoutMs?: () => number;
  /** Asks for the receipt of each success, and gets it. */
  onReceipt?: OnReceipt | undefined;
  /** Hears of each attempt as it begins. */
  onAttempt?: (request: Request) => void;
  /** Hears of each failed attempt, and can forbid another. */
  mayRetry?: (error: DunlinError) => boolean;
}

function now(): Instant {
  return { monotonicMs: performance.now(), wallMs: Date.now() };
}

export class Cluster {
  readonly clock = new ClusterClock();
  readonly recentWrites = new RecentWrites();
  readonly #hosts: Host[];
  readonly #rotation = new Rotation<Node>([], 0);
  readonly #probes = new Scope();

  constructor(readonly config: Config) {
    const trust = config.ca && new Trust(config.ca);
    this.#hosts = config.nodes.map((url) => new Host(url, trust, config.timeoutMs, () => this.#listNodes()));
    this.#listNodes();
  }

  close(): void {
    this.#probes.end();
    this.#hosts.forEach((host) => host.close());
  }

  /**
   * Tries a request until a node has served it, or refused it for good. `read` decodes a successful
   * response; if it throws, the attempt has failed.
   */
  async send<T>(scope: Scope, request: Request, read: (response: Response) => T): Promise<T> {
    return await this.#failOver(scope, request, undefined, async (node) => {
      const response = await this.#fetch(scope, node, request);
      const isServed = response.status < 300 || response.status === 404; // a read that finds nothing has a receipt too
      if (request.onReceipt !== undefined && isServed) {
        reportReceipt(request.onReceipt, receiptFields(response, request.isWrite === true));
      }
      if (response.status >= 300) {
        throw refusal(response, request.isWrite === true);
      }
      try {
        return read(response);
      } catch (cause) {
        throw cause instanceof DunlinError ? cause : malformed(node, request, cause);
      }
    });
  }

  /**
   * Makes a stamped write, and one more if a newer timestamp has superseded it, and if that undoes nothing.
   * The second response needs no check, since the first has named every write from before the call.
   *
   * @param replacedBy the targets of writes that replace all of this one
   */
  async write<T>(scope: Scope, plain: Request, replacedBy: string[], read: (response: Response) => T): Promise<T> {
    const request: Request = { ...plain, isWrite: true, stamped: true };
    const [result, named] = await this.send(scope, request, (response) => [read(response), supersededOf(response)] as const);
    const isSuperseded = supersedes(named, request.timestamp!, request.mayBeStored === true);
    const second = isSuperseded ? await this.rewrite(scope, request, named, replacedBy, read) : undefined;
    return second ?? result;
  }

  /** Goes on with a stamped write that is stored, but that a newer timestamp hides. It returns undefined if no second write is due. */
  async rewrite<T>(scope: Scope, request: Request, named: bigint, replacedBy: string[], read: (response: Response) => T): Promise<T | undefined> {
    const rewrite = Rewrite.plan(named, this.recentWrites.after(request.number!)(replacedBy));
    if (rewrite === undefined) {
      return undefined;
    }
    if (request.mayBeStored) {
      throw new SupersededError();
    }
    try {
      return await this.send(scope, { ...request, isWrite: true, stamped: true, timestamp: undefined, rewrite }, read);
    } catch (error) {
      throw amend(asDunlinError(error), { mayBeApplied: true }); // the first write may have had a part of its effect
    }
  }

  /** Yields the decoded lines of an endless response from one node. The caller may take its time between them. */
  async *follow<T>(scope: Scope, request: Request, decode: (line: string) => T, round = new Set<Node>()): AsyncGenerator<T> {
    const node = await this.#pick(scope, round);
    const exchange = this.#begin(scope, node, request);
    try {
      exchange.expectWithin(this.config.timeoutMs);
      const head = await this.#awaitHead(node, request, exchange);
      if (head.statusCode !== 200) {
        throw refusal(await exchange.readAll(), false);
      }
      const silenceMs = Math.max(tailSilenceMs, this.config.timeoutMs);
      const splitter = new LineSplitter();
      exchange.expectWithin(silenceMs);
      for await (const chunk of exchange.chunks()) {
        exchange.expectWithin(undefined);
        for (const line of splitter.push(chunk)) {
          scope.throwIfEnded();
          yield decode(line);
        }
        exchange.expectWithin(silenceMs);
      }
    } catch (cause) {
      if (!scope.ended) {
        this.#addToRound(round, node);
        node.host.failed();
        this.#noteFailure(node, exchange, cause); // a deadline is the normal end of a tail, and no fault of the node
      }
      throw cause instanceof DunlinError ? cause : malformed(node, request, cause);
    } finally {
      exchange.close();
    }
  }

  /** Asks one node for the cluster's time. */
  async time(scope: Scope, round: Set<Node>): Promise<Ticks> {
    const question = { ...this.#clockRequest({}), mayRetry: () => false };
    const node = await this.#pick(scope, round);
    try {
      const { micros } = await this.#failOver(scope, question, node, () => this.#askTime(scope, node, question));
      return micros * 10n;
    } catch (error) {
      this.#addToRound(round, node);
      throw error;
    }
  }

  /**
   * Drops a clock value that a node has refused as too far ahead. The value came from a node whose clock
   * is wrong, and would fail every request. It reports whether the error was such a refusal.
   */
  forgetRefusedClock(error: unknown): boolean {
    const field = error instanceof ResponseError ? error.problem.field : undefined;
    if (field === "Dunlin-Timestamp") {
      this.clock.forget();
    } else if (field === "Dunlin-Clock") {
      this.clock.seen = 0n;
    }
    return field === "Dunlin-Timestamp" || field === "Dunlin-Clock";
  }

  /** Takes a time from a response into the session. */
  observe(request: Request, micros: bigint): void {
    if (!request.rewrite?.byNode) {
      this.clock.observe(micros);
    }
  }

  #listNodes(): void {
    const nodes = this.#hosts.flatMap((host) => host.nodes);
    this.#rotation.replace(nodes, randomInt(nodes.length));
  }

  async #pick(scope: Scope, tried?: ReadonlySet<Node>): Promise<Node> {
    for (;;) {
      scope.throwIfEnded();
      const node = this.#rotation.pick(performance.now(), tried);
      this.#rotation.takeProbes(performance.now(), node).forEach((silent) => void this.#probe(silent));
      if (await node.host.prepare(scope, node)) {
        return node;
      }
    }
  }

  /** Notes a node that has failed a call, and reports whether that has ended the call's round. */
  #addToRound(round: Set<Node>, node: Node): boolean {
    const isOver = round.add(node).size >= this.#rotation.nodes.length;
    if (isOver) {
      round.clear();
    }
    return isOver;
  }

  /** Lets a silent node show that it responds again. A caller's request would risk a whole timeout for that. */
  async #probe(node: Node): Promise<void> {
    const scope = new Scope(this.#probes).endAfter(this.config.clockTimeoutMs, undefined, { background: true });
    let exchange: Exchange | undefined;
    try {
      await node.host.prepare(scope, node); // no request resolves the name while all its nodes are silent
      exchange = this.#begin(scope, node, { method: "HEAD", path: clockPath, unpooled: true });
      exchange.unref();
      await exchange.head;
      this.#rotation.probed(node, performance.now(), true);
    } catch {
      node.host.failed();
      this.#rotation.probed(node, performance.now(), false);
    } finally {
      exchange?.close();
      scope.end();
    }
  }

  async #failOver<T>(scope: Scope, request: Request, first: Node | undefined, attempt: (node: Node) => Promise<T>): Promise<T> {
    const attempts = new Attempts(this.config, request.persist ? Infinity : undefined);
    const round = new Set<Node>();
    const pick = () => this.#pick(scope, round);
    let triedAll = false;
    let mayBeApplied = false;
    let receipt: Receipt | undefined;
    try {
      for (let node = first ?? (await pick()); ; node = await pick()) {
        scope.throwIfEnded();
        if (request.stamped && request.timestamp === undefined && !request.rewrite?.byNode) {
          node = await this.#stamp(scope, node, request);
        }
        const { isPortDoubtful } = node.host;
        try {
          return await attempt(node);
        } catch (thrown) {
          const error = asDunlinError(thrown);
          mayBeApplied ||= error.mayBeApplied;
          request.mayBeStored ||= error.mayBeApplied;
          receipt = error.receipt ?? receipt;
          if (isRetryable(error) || isForeign(error)) {
            node.host.failed();
          }
          if (this.#addToRound(round, node)) {
            triedAll = true;
          }
          const allowed = request.mayRetry?.(error) !== false && (request.persist?.(error) !== false || !triedAll);
          if (request.mayBeStored && request.rewrite !== undefined && request.timestamp === undefined) {
            throw error; // the node would give each attempt a higher timestamp
          }
          if (refusesTimestamp(error) && needsItsTimestamp(request)) {
            if (!this.#noteRefusal(request)) {
              throw error;
            }
            continue;
          }
          const retriesForeign = request.outlastsGateway || (isPortDoubtful && blamesRequest(error));
          const curable = this.forgetRefusedClock(error) || isRetryable(error) || (retriesForeign && isGatewayFault(error));
          const pauseMs = allowed && curable ? attempts.failed(error) : undefined;
          if (pauseMs === undefined) {
            throw error;
          }
          if (refusesTimestamp(error)) {
            request.timestamp = undefined;
          }
          if (pauseMs > 0) {
            await sleep(scope, pauseMs, { background: request.background && !isRateLimit(error) });
          }
        }
      }
    } catch (thrown) {
      throw amend(recallReplicas(asDunlinError(thrown), receipt), { mayBeApplied });
    }
  }

  /** Counts a refusal of a timestamp that a request needs, and reports whether it has another attempt. */
  #noteRefusal(request: Request): boolean {
    if (request.rewrite === undefined) {
      this.clock.forget(); // a rewrite's timestamp is no fault of the clock
    }
    request.refusals = (request.refusals ?? 0) + 1;
    if (request.refusals < refusalsMax) {
      return true;
    }
    if (request.mayBeStored || request.rewrite === undefined) {
      return false;
    }
    request.rewrite.byNode = true;
    request.timestamp = undefined;
    return true;
  }

  /**
   * Sets a write's timestamp, and returns the node by whose clock that was done. The write goes there first:
   * through a node whose clock is behind, it could hide what others write next.
   */
  async #stamp(scope: Scope, preferred: Node, write: Request): Promise<Node> {
    const question = this.#clockRequest(write);
    for (let node = preferred; ; ) {
      const fresh = this.clock.stamp(node, now());
      if (fresh !== undefined) {
        write.timestamp = write.rewrite?.timestamp(fresh) ?? fresh;
        write.number ??= this.recentWrites.nextNumber();
        this.recentWrites.note(write.number, write.targets ?? [], write.timestamp);
        return node;
      }
      ({ node } = await this.#failOver(scope, question, node, (asked) => this.#askTime(scope, asked, question)));
    }
  }

  #clockRequest({ persist, outlastsGateway, background }: Patience): Request {
    const timeoutMs = () => Math.min(this.config.timeoutMs, this.config.clockTimeoutMs);
    return { method: "HEAD", path: clockPath, timeoutMs, persist, outlastsGateway, background };
  }

  async #askTime(scope: Scope, node: Node, question: Request): Promise<{ node: Node; micros: bigint }> {
    for (let tries = 1; ; tries++) {
      const sentMs = performance.now();
      const response = await this.#fetch(scope, node, question);
      const micros = parseClock(response.headers["dunlin-clock"]);
      if (micros === 0n && response.status >= 300) {
        throw refusal(response, false);
      }
      if (micros === 0n) {
        throw problemError({ status: 503, detail: `${addressOf(node.url)} cannot timestamp writes: it has not joined a cluster yet, or its clock is skewed` }, false);
      }
      if (performance.now() - sentMs < clockQuickMs || tries === 3) {
        this.clock.hear(node, micros, now());
        return { node, micros };
      }
    }
  }

  async #fetch(scope: Scope, node: Node, request: Request): Promise<Response> {
    const timeoutMs = request.timeoutMs?.() ?? this.config.timeoutMs;
    const exchange = this.#begin(scope, node, request);
    try {
      exchange.expectWithin(timeoutMs);
      await this.#awaitHead(node, request, exchange);
      const response = await exchange.readAll();
      this.observe(request, parseClock(response.trailers["dunlin-clock"])); // of a response that began before the write
      return response;
    } catch (error) {
      this.#noteFailure(node, exchange, error);
      throw error;
    } finally {
      exchange.close();
    }
  }

  #begin(scope: Scope, node: Node, request: Request): Exchange {
    scope.throwIfEnded();
    const headers = { ...request.headers };
    if (this.config.authorization !== undefined) {
      headers["Authorization"] = this.config.authorization;
    }
    if (this.clock.seen > 0n && request.path !== clockPath) {
      headers["Dunlin-Clock"] = String(this.clock.seen);
    }
    if (request.timestamp !== undefined) {
      headers["Dunlin-Timestamp"] = String(request.timestamp);
    }
    request.onAttempt?.(request);
    const query = encodeForm({ ...request.query, ...(request.onReceipt && { receipt: "1" }) });
    const body = typeof request.body === "function" ? request.body() : request.body;
    const message = {
      method: request.method,
      target: query ? `${request.path}?${query}` : request.path,
      headers,
      body: typeof body === "string" ? Buffer.from(body) : body,
      isWrite: request.isWrite === true,
    };
    return new Exchange(node, request.unpooled ? node.unpooled : node.pooled, message, scope);
  }

  async #awaitHead(node: Node, request: Request, exchange: Exchange): Promise<http.IncomingMessage> {
    const head = await exchange.head;
    node.hasResponded = true;
    if ("dunlin-clock" in head.headers) {
      node.host.confirmPort();
    }
    this.#rotation.responded(node);
    this.observe(request, parseClock(head.headers["dunlin-clock"]));
    return head;
  }

  /** A node that has outlasted an AbortSignal.timeout is avoided too, or short calls would keep going there. */
  #noteFailure(node: Node, exchange: Exchange, error: unknown): void {
    const deadline = error instanceof DunlinError && (error.cause as Error | undefined)?.name === "TimeoutError";
    if (deadline || error instanceof ConnectionError) {
      this.#rotation.failed(node, performance.now(), exchange.waitedMs);
    }
    if (deadline || error instanceof SilenceError || exchange.waitedMs >= silentAfterMs) {
      this.#rotation.fellSilent(node, performance.now());
    }
  }
}

/** Returns the newer timestamp that has superseded a write; 0 if there is none. */
export function supersededOf(response: Response): bigint {
  return parseClock(response.headers["dunlin-superseded"]);
}

function refusesTimestamp(error: DunlinError): boolean {
  return error instanceof ResponseError && error.problem.field === "Dunlin-Timestamp";
}

/** With a fresh timestamp, a rewrite would lose, and a write that may be stored would take effect twice. */
function needsItsTimestamp({ timestamp, rewrite, mayBeStored }: Request): boolean {
  return timestamp !== undefined && (rewrite !== undefined || mayBeStored === true);
}

function malformed(node: Node, request: Request, cause: unknown): ConnectionError {
  return new ConnectionError(`the response from ${addressOf(node.url)} is malformed: ${messageOf(cause)}`, { cause, mayBeApplied: request.isWrite });
}

/** Leaves out the fields that are undefined or empty. */
export function encodeForm(fields: Record<string, string | undefined>): string {
  return Object.entries(fields)
    .flatMap(([name, value]) => (value ? `${name}=${encodeURIComponent(value)}` : []))
    .join("&");
}

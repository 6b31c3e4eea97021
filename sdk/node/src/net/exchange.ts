// One HTTP request to one node.
import http from "node:http";
import https from "node:https";
import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { ConnectionError, DunlinError, messageOf, type Problem, problemError } from "../core/errors.js";
import { fieldsOf } from "../core/json.js";
import { Scope, startTimer } from "../core/scope.js";
import { clearTimeout, performance, setImmediate } from "../core/timers.js";
import { addressOf, defaultPort } from "./config.js";
import type { Trust } from "./trust.js";

const connectTimeoutMs = 2000;
/** A page ends at 4 MiB, and a value at what the cluster's settings allow. */
const bodyBytesMax = 128 << 20;
const excerptBytes = 500;
/** A body leaves in pieces, because a socket reports only the end of a write. */
const pieceBytes = 64 << 10;

export interface Peer {
  url: URL;
  trust: Trust | undefined;
  /** The address has sent an HTTP response to this client. Until then, its port may be the wrong one. */
  hasResponded: boolean;
}

export interface Message {
  method: string;
  /** With the query. It is sent as it is, so ".." has no effect. */
  target: string;
  headers: Record<string, string>;
  body: Uint8Array | undefined;
  isWrite: boolean;
}

export interface Response {
  status: number;
  headers: http.IncomingHttpHeaders;
  trailers: NodeJS.Dict<string>;
  body: Buffer;
}

/** A node has not responded in time. */
export class SilenceError extends ConnectionError {}

/** The caller must close an exchange. */
export class Exchange {
  /** Resolves with the response's head. */
  readonly head: Promise<http.IncomingMessage>;
  readonly #request: http.ClientRequest;
  readonly #scope: Scope;
  #watchdog: NodeJS.Timeout | undefined;
  #waitingSinceMs = 0;
  #failure: DunlinError | undefined;
  #rejectHead: (error: DunlinError) => void = () => {};
  /** Before the connection is established, the node cannot have received anything. */
  #connected = false;

  constructor(
    private readonly peer: Peer,
    agent: http.Agent,
    private readonly message: Message,
    scope: Scope,
  ) {
    const { url } = peer;
    const { method, target: path, body } = message;
    const headers = body === undefined ? message.headers : { ...message.headers, "Content-Length": body.length };
    const options = { agent, method, path, headers, maxHeaderSize: 1 << 20 };
    this.#request = (url.protocol === "https:" ? https : http).request(url, options);
    this.#scope = new Scope(scope);
    this.head = new Promise((resolve, reject) => {
      this.#rejectHead = reject;
      this.#request.once("response", resolve);
    });
    this.#request.on("error", (cause) => {
      if ((this.#request.socket as TLSSocket | null)?.authorizationError) {
        peer.trust?.reload();
      }
      this.#fail(this.#connectionError(cause));
    });
    this.#request.on("information", () => this.#noteProgress());
    this.#request.once("socket", (socket) => this.#awaitConnection(socket));
    this.#send(body);
    this.#scope.onEnd(() => {
      if (scope.ended) {
        this.#fail(scope.abortError(this.#inDoubt));
      }
    });
  }

  /** The time since the last progress, or call of `expectWithin`. */
  get waitedMs(): number {
    return performance.now() - this.#waitingSinceMs;
  }

  get #inDoubt(): boolean {
    return this.message.isWrite && this.#connected;
  }

  #send(body: Uint8Array | undefined): void {
    if (body === undefined || body.length <= pieceBytes) {
      this.#request.end(body);
      return;
    }
    this.#request.write(body.subarray(0, pieceBytes), (error) => {
      if (!error && !this.#request.destroyed) {
        this.#noteProgress();
        this.#send(body.subarray(pieceBytes));
      }
    });
  }

  /** A slow link is no silence: each retry would be cut off at the same place. */
  #noteProgress(): void {
    this.#waitingSinceMs = performance.now();
    this.#watchdog?.refresh(); // no effect once it is cleared
  }

  #awaitConnection(socket: Socket): void {
    if (this.#request.reusedSocket || !socket.connecting) {
      this.#connected = true;
      return;
    }
    const connecting = new Scope(this.#scope);
    const timer = startTimer(connectTimeoutMs, () => {
      // After a busy event loop, timers run before the news of a connection that was made in time.
      setImmediate(() => connecting.ended || this.#fail(this.#connectionError(`no connection within ${connectTimeoutMs} ms`)));
    });
    connecting.onEnd(() => clearTimeout(timer));
    socket.once("connect", () => connecting.end());
    socket.once(this.peer.url.protocol === "https:" ? "secureConnect" : "connect", () => (this.#connected = true));
  }

  #connectionError(cause: unknown): ConnectionError {
    const text = messageOf(cause).trim();
    const advice = /self.signed|unable to (verify|get)/.test(text) ? '; set ca or DUNLIN_CA to the output of "dunlin ca"' : "";
    const message = `the request to ${addressOf(this.peer.url)} has failed: ${text}${advice}${this.#portAdvice}`;
    return new ConnectionError(message, { cause, mayBeApplied: this.#inDoubt });
  }

  /** A node's other ports give errors that do not point at the port, such as a parse error or an expired certificate. */
  get #portAdvice(): string {
    const advice = `; if that is not a node's HTTP port, give that port: the default port is ${defaultPort}`;
    return this.peer.hasResponded || this.peer.url.port === defaultPort ? "" : advice;
  }

  #fail(error: DunlinError): void {
    this.#failure ??= error;
    this.#rejectHead(this.#failure);
    this.#request.destroy();
  }

  /** Fails the exchange after a time without progress, unless this method is called again. Undefined sets no limit. */
  expectWithin(ms: number | undefined): void {
    clearTimeout(this.#watchdog);
    this.#waitingSinceMs = performance.now();
    if (ms !== undefined) {
      const text = `${addressOf(this.peer.url)} has not responded for ${Math.round(ms)} ms`;
      this.#watchdog = startTimer(ms, () => this.#fail(new SilenceError(text + this.#portAdvice, { mayBeApplied: this.#inDoubt })));
    }
  }

  /** Lets the program exit while the exchange waits. Call it before the exchange has its socket. */
  unref(): void {
    this.#request.once("socket", (socket) => socket.unref());
  }

  /** Yields the body as it arrives. A body that is cut off ends with an error. */
  async *chunks(): AsyncGenerator<Buffer> {
    try {
      yield* (await this.head) as AsyncIterable<Buffer>;
    } catch (cause) {
      throw this.#failure ?? this.#connectionError(cause);
    }
  }

  async readAll(): Promise<Response> {
    const head = await this.head;
    const chunks: Buffer[] = [];
    let bytes = 0;
    for await (const chunk of this.chunks()) {
      this.#noteProgress();
      chunks.push(chunk);
      bytes += chunk.length;
      if (bytes > bodyBytesMax) {
        throw this.#connectionError(`the response is longer than ${bodyBytesMax} bytes`);
      }
    }
    return { status: head.statusCode ?? 0, headers: head.headers, trailers: head.trailers, body: Buffer.concat(chunks) };
  }

  /** Keeps the connection for the next request only if the response was read whole. */
  close(): void {
    clearTimeout(this.#watchdog);
    this.#scope.end();
    this.#request.destroy(); // no effect once the agent has the socket back
  }
}

/** Reads an error response. Of a body that is not a node's, such as a proxy's page, it keeps the start. */
export function refusal(response: Response, isWrite: boolean): DunlinError {
  const { status, headers, body } = response;
  const problem: Problem = { title: http.STATUS_CODES[status], ...decodeProblem(headers["content-type"], body), status };
  const seconds = Number(headers["retry-after"]);
  if (Number.isInteger(seconds) && seconds > 0) {
    problem.retry_after = seconds;
  }
  const error = problemError(problem, isWrite);
  error.foreign &&= !isSummary(body);
  return error;
}

/** A node's response to a batch has the status of its failed events, but is no problem. */
function isSummary(body: Buffer): boolean {
  const { accepted, failed } = fieldsOf(body.toString());
  return typeof accepted === "number" && typeof failed === "number";
}

/** Returns the fields of a response that must have a certain one. A gateway's page may have the status 200 too. */
export function bodyWith<T>(field: keyof T & string, response: Response): T {
  const fields = fieldsOf(response.body.toString());
  if (!(field in fields)) {
    throw new SyntaxError(`it lacks the field "${field}"`);
  }
  return fields as T;
}

/** Returns the receipt's fields, if there are any. Those of a read are in a header, since its body may be a user's value. */
export function receiptFields(response: Response, isWrite: boolean): unknown {
  return isWrite ? (fieldsOf(response.body.toString()) as { receipt?: unknown }).receipt : fieldsOf(String(response.headers["dunlin-receipt"]));
}

function decodeProblem(contentType: string | undefined, body: Buffer): Partial<Problem> {
  const excerpt = { detail: body.toString("utf8", 0, excerptBytes).trim() };
  try {
    return contentType?.startsWith("application/problem+json") ? (JSON.parse(body.toString()) as Problem) : excerpt;
  } catch {
    return excerpt;
  }
}

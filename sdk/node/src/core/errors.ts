import { inspect } from "node:util";
import { shareClasses } from "./copies.js";
import { describeReplicas, type OnReceipt, type Receipt, toReceipt } from "./receipt.js";

/** The base class of all errors of this package. */
export class DunlinError extends Error {
  override name = "DunlinError";
  /** True if the write may be stored, or may yet be. False if nothing was written. */
  readonly mayBeApplied: boolean;
  /** The id of the event whose append has failed. An append with this `id` cannot store a duplicate. */
  declare readonly eventId?: string;
  /** After a failure for lack of replicas: which have responded, when, and which have not. */
  declare readonly receipt?: Receipt;

  constructor(message: string, options: { cause?: unknown; mayBeApplied?: boolean; receipt?: Receipt | undefined } = {}) {
    super(message, options);
    this.mayBeApplied = options.mayBeApplied ?? false;
    if (options.receipt !== undefined) {
      this.receipt = options.receipt;
    }
  }
}

/** An argument or a setting is invalid. No request was sent. */
export class InputError extends DunlinError {
  override name = "InputError";
}

/** No node has responded in time, or the response was incomplete. */
export class ConnectionError extends DunlinError {
  override name = "ConnectionError";
}

/** The call's signal was aborted, or the client was closed. `cause` is the signal's reason. */
export class AbortError extends DunlinError {
  override name = "AbortError";
  /** Only of `putMany`: the result of each write, as in `WritesFailedError`. */
  declare readonly results?: readonly (DunlinError | undefined)[];
}

/**
 * The write may have been applied, and its retry has found a newer write or delete. To repeat the call would overrule
 * the newer write, so read the data first.
 */
export class SupersededError extends DunlinError {
  override name = "SupersededError";

  constructor() {
    super("the write may have been applied, and a newer write or delete has superseded it: read the data before you repeat the write", { mayBeApplied: true });
  }
}

/** A producer's buffer has no room for the event, which was not queued. */
export class BufferFullError extends DunlinError {
  override name = "BufferFullError";
}

/** The body of an error response (RFC 9457), with the field names of the HTTP API. */
export interface Problem {
  /** Such as `urn:dunlin:problem:unavailable`. A proxy's response has none. */
  type?: string;
  title?: string;
  status: number;
  detail?: string;
  /** The invalid part of the request. */
  field?: string;
  may_have_applied?: boolean;
  rate_limited?: boolean;
  disk_full?: boolean;
  /** In seconds. */
  retry_after?: number;
  version?: string;
  [other: string]: unknown;
}

/** A node, or a proxy before it, has responded with an error. */
export class ResponseError extends DunlinError {
  override name = "ResponseError";
  readonly status: number;
  readonly problem: Problem;
  /** @internal The response is not Dunlin's, and so says nothing about the cluster. */
  foreign: boolean;

  constructor(problem: Problem, mayBeApplied = false) {
    super(`${problem.detail || problem.title || "the request has failed"} (${problem.status})`, { mayBeApplied, receipt: toReceipt(problem["receipt"]) });
    this.status = problem.status;
    this.problem = problem;
    this.foreign = !hasOwnType(problem);
  }
}

/** A node has found the request invalid or too large (400, 409, 413, 415 and the like). The same call would fail again. */
export class BadRequestError extends ResponseError {
  override name = "BadRequestError";
}

/** The user name or the password is wrong or missing (401). */
export class LoginError extends ResponseError {
  override name = "LoginError";
}

/** The user lacks a permission, or the connection lacks TLS (403). */
export class PermissionError extends ResponseError {
  override name = "PermissionError";
}

/** Nodes are overloaded, or too few replicas respond (429, 502, 503, 504). A later call may succeed. */
export class UnavailableError extends ResponseError {
  override name = "UnavailableError";
}

/** The condition of a write does not hold, and nothing was written. */
export class ConditionFailedError extends ResponseError {
  override name = "ConditionFailedError";
  /** The id of the stream's last event, or the value's version. It is null if nothing is stored. */
  readonly version: string | null = this.problem.version || null;
}

/** An event that `appendMany` or a producer could not store. */
export interface Failure {
  /** The event's position among all events of the call or the producer, from 0. */
  index: number;
  /** Pass it to `appendMany` to try again, also after JSON.stringify and JSON.parse. It is missing if the event could not be encoded. */
  event?: { stream: string; id: string; type: string | undefined; data: unknown; json?: string };
  error: DunlinError;
}

/** Some events of `appendMany` or of a producer were not acknowledged. */
export class IncompleteError extends DunlinError {
  override name = "IncompleteError";

  constructor(
    /** The number of acknowledged events. */
    readonly stored: number,
    /** The number of the other events. */
    readonly failed: number,
    /**
     * All failures of an array, and those of at least 16 MiB of events from an iterator or a producer. If `onError`
     * has received the failures, only the first 100 are here. Compare the length with `failed`.
     */
    readonly failures: readonly Failure[],
    mayBeApplied: boolean,
  ) {
    const first = failures[0];
    const omission = failures.length < failed ? ` (failures has ${failures.length} of them, and only onError gets all)` : "";
    const summary = `${failed} of ${stored + failed} events were not acknowledged${omission}`;
    super(`${summary}; event ${first?.index}: ${first?.error.message}`, { cause: first?.error, mayBeApplied, receipt: first?.error.receipt });
  }
}

/** Some writes of `putMany` were not acknowledged. */
export class WritesFailedError extends DunlinError {
  override name = "WritesFailedError";
  /** The number of acknowledged writes. */
  readonly stored: number;
  /** The number of the other writes. */
  readonly failed: number;

  constructor(
    /** For each write of the call, in order, its error, or undefined if it was acknowledged. */
    readonly results: readonly (DunlinError | undefined)[],
  ) {
    const errors = results.filter((error) => error !== undefined);
    const first = errors[0];
    const mayBeApplied = results.some((error) => error === undefined || error.mayBeApplied);
    const summary = `${errors.length} of ${results.length} writes were not acknowledged`;
    super(`${summary}; write ${results.indexOf(first)}: ${first?.message}`, { cause: first, mayBeApplied, receipt: first?.receipt });
    this.stored = results.length - errors.length;
    this.failed = errors.length;
  }
}

/** Some dead letters of a replay have failed, and wait for the next replay. `cause` is the last failure. */
export class ReplayError extends DunlinError {
  override name = "ReplayError";

  constructor(
    readonly replayed: number,
    readonly failed: number,
    /** The letters that were left after `RetryLater`, or after a failure of the cluster. */
    readonly untried: number,
    cause: unknown,
  ) {
    super(`the replay is incomplete (${replayed} replayed, ${failed} failed, ${untried} not tried): ${messageOf(cause)}`, { cause, mayBeApplied: true });
  }
}

shareClasses({ DunlinError, InputError, ConnectionError, AbortError, SupersededError, BufferFullError, IncompleteError, WritesFailedError, ReplayError });
shareClasses({ ResponseError, BadRequestError, LoginError, PermissionError, UnavailableError, ConditionFailedError });

function hasOwnType({ type }: Problem): boolean {
  return typeof type === "string" && type.startsWith("urn:dunlin:problem:");
}

const classByStatus: Record<number, typeof ResponseError> = {
  401: LoginError,
  403: PermissionError,
  404: ResponseError,
  412: ConditionFailedError,
  429: UnavailableError,
  502: UnavailableError,
  503: UnavailableError,
  504: UnavailableError,
};

/** Makes the error for a problem. A server error without an explanation may follow a write that succeeded. */
export function problemError(problem: Problem, isWrite: boolean): ResponseError {
  const isClientError = problem.status >= 400 && problem.status < 500;
  const ErrorClass = classByStatus[problem.status] ?? (isClientError ? BadRequestError : ResponseError);
  const unexplained = problem.status === 500 || (problem.status > 500 && !hasOwnType(problem));
  return new ErrorClass(problem, isWrite && (problem.may_have_applied === true || unexplained));
}

/** Copies an error with other facts. Appends that share a request share its error, but not their outcomes. */
export function amend(error: DunlinError, facts: { mayBeApplied?: boolean; eventId?: string }): DunlinError {
  const copy = new Error(error.message, "cause" in error ? { cause: error.cause } : {});
  Object.setPrototypeOf(copy, Object.getPrototypeOf(error) as object);
  return Object.assign(copy, error, { stack: error.stack }, facts);
}

/** Keeps an attempt at a node that is down, or a deadline, from hiding which replicas an earlier attempt has lacked. */
export function recallReplicas(error: DunlinError, earlier: Receipt | undefined): DunlinError {
  const isUnserved = error instanceof ConnectionError || error instanceof UnavailableError || error instanceof AbortError;
  if (earlier === undefined || error.receipt !== undefined || !isUnserved) {
    return error;
  }
  const message = `${error.message}; an earlier attempt had too few replicas: ${describeReplicas(earlier)}`;
  return Object.assign(amend(error, {}), { message, stack: error.stack?.replace(error.message, () => message), receipt: earlier });
}

/** Wraps an unexpected exception, after which the outcome of a write is unknown. */
export function asDunlinError(thrown: unknown): DunlinError {
  return thrown instanceof DunlinError ? thrown : new DunlinError(messageOf(thrown), { cause: thrown, mayBeApplied: true });
}

export function hasStatus(error: unknown, status: number): error is ResponseError {
  return error instanceof ResponseError && error.status === status;
}

/** Reports whether a request was refused for what it contains, so that a request with other events may succeed. */
export function refusesContent(error: unknown): boolean {
  return hasStatus(error, 400) || hasStatus(error, 413);
}

/** Under Jest, the errors of Node's own modules are no instances of the global Error. */
export function isError(value: unknown): value is Error {
  return value instanceof Error || Error.isError(value);
}

/** Returns the members of an AggregateError, and nothing for another error. */
export function aggregated(error: Error): unknown[] {
  return "errors" in error && Array.isArray(error.errors) ? error.errors : [];
}

/** Describes any thrown value. */
export function messageOf(thrown: unknown): string {
  if (isError(thrown) && !thrown.message && aggregated(thrown).length > 0) {
    return aggregated(thrown).map(messageOf).join("; "); // one for each address of a host name
  }
  if (isError(thrown)) {
    return String(thrown.message || thrown.name);
  }
  return typeof thrown === "string" ? thrown : show(thrown);
}

/** Shows the start of a value in a message. */
export function show(value: unknown): string {
  return inspect(value, { depth: 1, maxStringLength: 100, maxArrayLength: 5, breakLength: Infinity });
}

/** Calls a user's callback. Its failure must neither stop the caller nor become an unhandled rejection. */
export function notify<T>(callback: ((value: T) => unknown) | undefined, value: T): void {
  const call = async () => await callback?.(value);
  call().catch((thrown) => process.emitWarning(`a callback has failed: ${messageOf(thrown)}`, "DunlinWarning"));
}

/** Gives a user's callback the receipt that a response has, if there are both. */
export function reportReceipt(onReceipt: OnReceipt | undefined, fields: unknown): void {
  const receipt = onReceipt && toReceipt(fields);
  if (receipt !== undefined) {
    notify(onReceipt, receipt);
  }
}

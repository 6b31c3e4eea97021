import { DunlinError, InputError, isError } from "../core/errors.js";
import { checkCallback, checkGroup, checkInteger, checkName, checkOptions, invalid, optionalText } from "../core/input.js";
import { type Duration, durationMs } from "../core/time.js";
import type { StoredEvent } from "../read/event.js";

export interface BatchInfo {
  /** The part of the group that the events belong to, from 1. */
  part: number;
  /** A fencing token: a later owner of the part has a higher one. */
  token: bigint;
  /** 1, plus the failures and crashes of any worker since the part's cursor last moved. */
  attempt: number;
  /** Is aborted when the worker loses the part, at `batchTimeout`, and at `stopTimeout`. */
  signal: AbortSignal;
}

/**
 * Handles events of one part, in the tail's order. If it throws or rejects, the events come again.
 * They also come again if it takes its signal, and returns after an abort. `RetryLater` and `Park` say what a failure means.
 */
export type Handler<T = unknown> = (events: StoredEvent<T>[], batch: BatchInfo) => unknown;

export interface ConsumeOptions {
  /** Stops the worker cleanly: the handlers finish, the worker commits and hands its parts over, and `consume` resolves. */
  signal?: AbortSignal | undefined;
  /** The most events of a batch: 1 to 1,000, which is the default. */
  batchSize?: number | undefined;
  /**
   * Aborts the signal of a handler that takes longer. The batch has then failed, even if the handler returns, and the
   * part's batches are halved until they are quick again. The part waits for the handler, and a handler that never
   * takes `signal` from its second argument can still succeed.
   */
  batchTimeout?: Duration | undefined;
  /**
   * How often a batch may fail before it is split to find its bad event, and how often that event may then fail
   * alone. By default a batch is never split, or after 5 attempts with `deadLetter`.
   */
  attempts?: number | undefined;
  /** The stream to which a bad event is appended, so that its part can go on. Without it, the part keeps trying. */
  deadLetter?: string | undefined;
  /**
   * How many events of a part may be dead-lettered within `deadLetterPeriod`, or in a row; 10 by default. The part then
   * stalls at its next bad event, and writes no dead letter until that event succeeds, or until `resumeGroup`.
   */
  deadLetterLimit?: number | undefined;
  /** From a second to 30 days; an hour by default. */
  deadLetterPeriod?: Duration | undefined;
  /** The most handlers that run at once, each for another part; by default one for each part. */
  parallel?: number | undefined;
  /** How long handlers may go on after a stop; 20 s by default. */
  stopTimeout?: Duration | undefined;
  /** Names the worker in `dunlin group show`; by default the host name. A random suffix makes it unique. */
  worker?: string | undefined;
  /** Gets the errors after which the worker goes on. A handler's error is the `cause`. The default writes to stderr. */
  onError?: ((error: Error) => unknown) | undefined;
}

export type Settings = ReturnType<typeof readSettings>;

const budgetNames = ["deadLetterLimit", "deadLetterPeriod"] as const;
const periodMaxMs = durationMs("the longest period", "30d");

export function checkDeadLetter(value: unknown): string {
  const stream = checkName("deadLetter", value);
  if (stream.endsWith("*")) {
    throw invalid("deadLetter", stream, "name one stream, not a prefix");
  }
  return stream;
}

export function logErrors(group: string): (error: Error) => void {
  return (error) => console.error(`dunlindb: group ${group}: ${error.message}${framesOf(error.cause)}`);
}

/** Returns where a handler has thrown an error. The stack of the client's own error would tell its user nothing. */
function framesOf(cause: unknown): string {
  const stack = isError(cause) && !(cause instanceof DunlinError) ? (cause.stack ?? "") : "";
  const start = stack.indexOf("\n    at ");
  return start < 0 ? "" : stack.slice(start);
}

function periodSeconds(period: Duration): number {
  const ms = durationMs("deadLetterPeriod", period);
  if (ms < 1000 || ms > periodMaxMs) {
    throw invalid("deadLetterPeriod", period, 'give a second to 30 days, such as "1h"');
  }
  return Math.ceil(ms / 1000);
}

export function readSettings(group: string, handler: unknown, options: ConsumeOptions) {
  checkOptions(options, ["signal", "batchSize", "batchTimeout", "attempts", "deadLetter", ...budgetNames, "parallel", "stopTimeout", "worker", "onError"]);
  checkCallback("the handler", handler ?? null);
  checkCallback("onError", options.onError);
  const deadLetter = options.deadLetter === undefined ? undefined : checkDeadLetter(options.deadLetter);
  const budgetName = budgetNames.find((name) => options[name] !== undefined);
  if (deadLetter === undefined && budgetName !== undefined) {
    throw new InputError(`${budgetName} has no effect without deadLetter: name a stream`);
  }
  const attemptsByDefault = deadLetter === undefined ? Infinity : 5;
  return {
    group: checkGroup(group),
    handler: handler as Handler,
    batchSize: checkInteger("batchSize", options.batchSize ?? 1000, 1, 1000),
    batchTimeoutMs: options.batchTimeout === undefined ? undefined : durationMs("batchTimeout", options.batchTimeout),
    attempts: options.attempts === undefined ? attemptsByDefault : checkInteger("attempts", options.attempts, 1),
    deadLetter,
    deadLetterLimit: checkInteger("deadLetterLimit", options.deadLetterLimit ?? 10, 1),
    deadLetterPeriodSeconds: periodSeconds(options.deadLetterPeriod ?? "1h"),
    parallel: options.parallel === undefined ? Infinity : checkInteger("parallel", options.parallel, 1),
    stopTimeoutMs: durationMs("stopTimeout", options.stopTimeout ?? "20s"),
    worker: optionalText("worker", options.worker),
    onError: options.onError ?? logErrors(group),
  };
}

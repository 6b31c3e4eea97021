// Reads the response to a bulk append with ack=each. The file does no I/O.
import { ConnectionError, type DunlinError, type Problem, problemError } from "../core/errors.js";
import { parse } from "../core/json.js";

interface ResultLine {
  /** From 1. Without it, the error says why the rest of the request was not read. */
  line?: number;
  id?: string;
  status?: string;
  timestamp?: number | bigint;
  superseded?: number | bigint;
  receipt?: unknown;
  error?: Problem;
}

function parseLine(text: string): ResultLine {
  try {
    return parse(text) ?? {};
  } catch {
    return {};
  }
}

export interface Results {
  /** An error, or undefined, for each id that was sent. */
  errors: (DunlinError | undefined)[];
  /** How many of the first events have a line of their own. */
  reported: number;
  latest: bigint;
  /** The newer timestamps that hide some of the stored events, by index. */
  superseded: Map<number, bigint>;
  /** The fields of the stored events' receipts, by index, if the request has asked for them. */
  receipts: Map<number, unknown>;
}

/** The response's status is 200 whatever happened, so only a line with an event's number and id acknowledges it. */
export function readResults(lines: string[], ids: string[]): Results {
  const unreported = () => new ConnectionError("the response did not report on the event", { mayBeApplied: true });
  const errors: (DunlinError | undefined)[] = [];
  let rest: DunlinError | undefined;
  let latest = 0n;
  const superseded = new Map<number, bigint>();
  const receipts = new Map<number, unknown>();
  for (const text of lines.slice(0, ids.length)) {
    const result = parseLine(text);
    const error = result.error && problemError(result.error, true);
    if (result.line !== errors.length + 1) {
      rest = result.line ? undefined : error;
      break;
    }
    const stored = !error && result.status === "ok" && result.id === ids[errors.length];
    if (stored && result.superseded) {
      superseded.set(errors.length, BigInt(result.superseded));
    }
    if (stored && result.receipt) {
      receipts.set(errors.length, result.receipt);
    }
    errors.push(stored ? undefined : (error ?? unreported()));
    if (stored && (result.timestamp ?? 0) > latest) {
      latest = BigInt(result.timestamp!);
    }
  }
  const reported = errors.length;
  while (errors.length < ids.length) {
    rest ??= unreported();
    errors.push(rest);
  }
  return { errors, reported, latest, superseded, receipts };
}

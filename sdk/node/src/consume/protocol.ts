// The messages of POST /v1/groups/{group}/sync, by which a worker commits cursors, renews its lease and
// learns its parts. The file does no I/O.
import { checkGroup } from "../core/input.js";
import type { Request } from "../net/cluster.js";

export function groupRequest(method: string, group: string, route: string, body?: object): Request {
  const content = body && { headers: { "Content-Type": "application/json" }, body: JSON.stringify(body) };
  return { method, path: `/v1/groups/${checkGroup(group)}${route}`, ...content };
}

/** Says that all events of a part before a cursor have been handled. */
export interface Commit {
  part: number;
  token: string;
  after: string;
  /** The part's reader has ended, and the cursor is final. */
  release?: boolean;
  stall?: Stall | undefined;
  dead_letters?: DeadLetters | undefined;
  /** Repeats the grant's `held` once the handler has succeeded on that event, which renews the part's budget. */
  recovered?: string | undefined;
  /** The announced batch, for as long as the handler has it. The key, the stream and the id are those of its first event. */
  trial?: { key: string; stream: string; id: string; events: number } | undefined;
}

/** A part that the worker owns, with what its last owner has committed. */
export interface Grant extends Omit<Commit, "release" | "recovered" | "trial"> {
  /** Asks the worker to finish its batch, and to release the part. */
  give_up?: boolean;
  /** The key of the event whose dead letter the budget has refused. */
  held?: string;
  /** An earlier owner has vanished, perhaps in a trial. `count` owners in a row have died with the event of `key` alone. */
  crash?: { key?: string; events?: number; count?: number };
}

export interface SyncResponse {
  prefix: string;
  type: string;
  r: string;
  of: number;
  /** How long the grants hold, from when the request was sent. */
  valid_seconds: number;
  sync_seconds: number;
  parts: Grant[] | null;
  /** All nodes run release 0.7 or later. */
  counts_dead_letters?: boolean;
  warnings?: string[];
}

/** Says why a part's cursor does not move. `stream` and `id` are those of the batch's first event. */
export interface Stall {
  reason: "running" | "failing" | "bad_event" | "dead_letter_limit" | "dead_letter_refused" | "retry_later" | "crashed";
  since: string;
  attempts: number;
  error?: string;
  stream: string;
  id: string;
  events: number;
}

/** The key and the time of a dead letter, which together give its id. */
export interface Letter {
  key: string;
  time: string;
}

export interface DeadLetters {
  /** The dead letters since the handler last succeeded. */
  in_a_row?: number;
  /** Dead letters that may have been appended, of events after the cursor. */
  begun?: Letter[];
}

const begunMax = 8;
const errorBytesMax = 1024;

export function findLetter(letters: DeadLetters | undefined, key: string): Letter | undefined {
  return letters?.begun?.find((letter) => letter.key === key);
}

function othersThan(letters: DeadLetters | undefined, key: string): Letter[] {
  return letters?.begun?.filter((letter) => letter.key !== key) ?? [];
}

/** The oldest letter makes room: its event has been handled after all, or deleted. */
export function withBegun(letters: DeadLetters | undefined, letter: Letter): DeadLetters {
  return { ...letters, begun: [...othersThan(letters, letter.key), letter].slice(-begunMax) };
}

/** Notes that the cursor has passed a letter's event. */
export function withAppended(letters: DeadLetters | undefined, key: string): DeadLetters {
  return { in_a_row: (letters?.in_a_row ?? 0) + 1, begun: othersThan(letters, key) };
}

/** Notes that the handler has succeeded. */
export function withHandled(letters: DeadLetters | undefined): DeadLetters | undefined {
  return letters?.in_a_row ? { ...letters, in_a_row: 0 } : letters;
}

/** Returns as much of an error's text as a group or a dead letter keeps, without lone surrogates. */
export function cutError(text: string): string {
  const bytes = Buffer.from(text);
  if (bytes.length <= errorBytesMax) {
    return bytes.toString();
  }
  // A streaming decoder holds back a character that is cut in two.
  return `${new TextDecoder().decode(bytes.subarray(0, errorBytesMax - 3), { stream: true })}…`;
}

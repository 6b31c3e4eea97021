// The form of the events in a dead-letter stream, which is the same in all clients. The file does no I/O.
import { createHash } from "node:crypto";
import { keyedId } from "../core/ids.js";
import { fieldsOf, members } from "../core/json.js";
import { parseTime } from "../core/time.js";
import type { EventLine } from "../read/event.js";
import type { Letter } from "./protocol.js";

// The group's name follows each of these types.
export const letterType = "dunlin.dead_letter/";
/** Of an event with the data that has not fitted into its dead letter. */
export const dataType = "dunlin.dead_letter_data/";
/** Of an event which says that a dead letter has been replayed. */
export const recordType = "dunlin.dead_letter_replayed/";

/** Ends the copies of two groups that read each other's dead letters. */
export const hopsMax = 3;

/** What a dead letter says about its event's failure. */
export interface Facts {
  part: number;
  attempts: number;
  error: string;
  /** Counts the dead letters that are nested in this one. */
  hops: number;
  /** The ids of the letters whose replay has failed with this error. */
  replaces?: string[];
}

export interface WholeLetter {
  facts: Facts;
  event: EventLine;
  /** The id of the event in the same stream that has the failed event's data. */
  dataId: string;
}

const textOf = (value: unknown) => (typeof value === "string" ? value : "");
const countOf = (value: unknown) => (Number.isSafeInteger(value) ? Math.max(value as number, 0) : 0);

/** Reports whether a worker passes over an event: the record of a replay, or one of its own dead letters. */
export function isSkipped({ stream, type = "" }: EventLine, group: string, deadLetter: string | undefined): boolean {
  const isOwn = stream === deadLetter && (type === letterType + group || type === dataType + group);
  return isOwn || type.startsWith(recordType);
}

/** Returns the hops of a failed event's dead letter. */
export function hopsOf({ type = "", json }: EventLine): number {
  if (type.startsWith(letterType)) {
    return Math.min(countOf(fieldsOf(json).hops), hopsMax) + 1;
  }
  return type.startsWith(dataType) ? 1 : 0;
}

/** The key differs between groups, and between events of two streams that have one id. */
export function letterKey(group: string, event: Pick<EventLine, "id" | "stream">): string {
  return createHash("sha256").update(`${group}\0${event.id}\0${event.stream}`).digest("hex").slice(0, 32);
}

/** The id of a dead letter (0), or of the event with its data (1). */
export function letterId(letter: Letter, place: 0 | 1 | 2): string {
  return keyedId(parseTime("a dead letter's time", letter.time), letter.key, place);
}

/** Keeps the text of the event's data. It returns undefined for data that is not that of a dead letter. */
export function decodeLetter(json: string): WholeLetter | undefined {
  const letter = fieldsOf(json);
  const event = (letter.event ?? {}) as Record<string, unknown>;
  const stream = textOf(event.stream);
  const id = textOf(event.id);
  if (stream === "" || id === "" || event.data === undefined) {
    return undefined;
  }
  const data = members(members(json).get("event")!).get("data")!;
  const expires = textOf(event.expires) || undefined;
  return {
    facts: { part: countOf(letter.part), attempts: countOf(letter.attempts), error: textOf(letter.error), hops: countOf(letter.hops) },
    event: { stream, id, time: textOf(event.time), expires, type: textOf(event.type) || undefined, json: data, line: undefined, error: undefined },
    dataId: textOf(letter.data_id),
  };
}

import { randomInt } from "node:crypto";
import { InputError } from "../core/errors.js";
import { checkEventTime, checkId, Ids, keyedId, timeOfId } from "../core/ids.js";
import { checkName, checkText, invalid, optionalText } from "../core/input.js";
import { RawJson, stringify } from "../core/json.js";
import { formatTime, parseTime, type Ticks, type Time, WallClock } from "../core/time.js";

export interface EventOptions {
  type?: string | undefined;
  /** A timeuuid, which contains the event's time. Events with the same stream and id are the same event. */
  id?: string | undefined;
  /** The event's time; by default now. */
  time?: Time | undefined;
  /**
   * A business key of up to 1,024 bytes, from which the id is derived together with `time` and `seq`. A retry must
   * have the same `time`, so take that from the record, and not from the clock. A repeat replaces the stored event.
   */
  key?: string | undefined;
  /** Orders events with keys and equal times; its low 32 bits count. Omit it if untrusted users choose keys, since it shortens their hash. */
  seq?: number | bigint | undefined;
  /** The exact text of `data`, which a failed event carries through JSON.stringify. It is ignored once `data` is changed. */
  json?: string | undefined;
}

export const eventOptionNames = ["type", "id", "time", "key", "seq", "json"] as const;

/** An event for `appendMany`. */
export interface NewEvent extends EventOptions {
  stream: string;
  data: unknown;
}

export interface Appended {
  id: string;
  /** In RFC 3339, with a precision of 100 ns. */
  time: string;
}

/** An event that has its id, and can therefore be sent any number of times. */
export interface Encoded {
  stream: string;
  id: string;
  type: string | undefined;
  /** The data, without line breaks. */
  json: string;
  /** About the size of its line. */
  bytes: number;
  /** The caller has given the id or a key, so the event may have other versions. */
  mayReplace?: boolean;
  /** Is set if another thread's attempt may have stored the event: that attempt's timestamp, or null if it had none. */
  storedWith?: bigint | null;
  /** When its TTL ends, in RFC 3339. */
  expires?: string | undefined;
}

/** About what the names of the fields and an id take. */
const fieldBytes = 80;
const keyBytesMax = 1024;

/** Gives events their ids. It copies their data, so the caller may change its objects at once. */
export class Encoder {
  readonly clock = new WallClock();
  readonly ids = new Ids(randomInt(2 ** 30));

  encode(stream: string, data: unknown, options: EventOptions): Encoded {
    checkName("stream", stream);
    const type = optionalText("type", options.type) || undefined;
    const json = exactText(stringify(data), optionalText("json", options.json));
    const bytes = fieldBytes + Buffer.byteLength(stream) + Buffer.byteLength(type ?? "") + Buffer.byteLength(json);
    return { stream, id: this.#identify(options), type, json, bytes, mayReplace: (options.id ?? options.key) !== undefined };
  }

  newId(time: Time | undefined): string {
    return this.ids.next(time === undefined ? this.clock.now() : eventTime(time));
  }

  #identify(options: EventOptions): string {
    const { id, time, key, seq } = options;
    if (key !== undefined || seq !== undefined) {
      return idOfKey(options);
    }
    if (id === undefined) {
      return this.newId(time);
    }
    const checked = checkId("id", id);
    if (time !== undefined && parseTime("time", time) !== timeOfId(checked)) {
      throw invalid("time", time, `the id has the time ${formatTime(timeOfId(checked))}; give only one of them`);
    }
    return checked;
  }
}

function eventTime(time: Time): Ticks {
  return checkEventTime("time", time, parseTime("time", time));
}

/** The client derives the id as a node would, so that results and failures have the id. */
function idOfKey({ id, time, key, seq }: EventOptions): string {
  if (key === undefined) {
    throw new InputError("seq needs a key: the id is derived from both");
  }
  if (id !== undefined) {
    throw new InputError("key and id exclude each other: give one of them");
  }
  if (time === undefined) {
    throw new InputError("key needs a time, since the id is derived from both: give a time that each retry repeats, such as when the order was placed");
  }
  if (checkText("key", key) === "" || Buffer.byteLength(key) > keyBytesMax) {
    throw invalid("key", key, "give 1 to 1,024 bytes");
  }
  return keyedId(eventTime(time), key, seq === undefined ? undefined : lowBits(seq));
}

function lowBits(seq: number | bigint): number {
  const isExact = typeof seq === "bigint" || Number.isSafeInteger(seq);
  if (!isExact || seq < 0) {
    throw invalid("seq", seq, "give an integer from 0 on, and from 2^53 on a bigint");
  }
  return Number(BigInt.asUintN(32, BigInt(seq)));
}

/** Returns the saved text if the data is what JSON.parse makes of that text, which may have rounded numbers. */
function exactText(dataText: string, saved: string | undefined): string {
  if (saved === undefined || saved === dataText) {
    return dataText;
  }
  const raw = new RawJson(saved);
  return JSON.stringify(raw) === dataText ? raw.text : dataText;
}

/** Writes an event for a request that names the stream itself, or else with its stream. */
export function eventJson(event: Encoded, withStream: boolean): string {
  const stream = withStream ? `"stream":${JSON.stringify(event.stream)},` : "";
  const type = event.type === undefined ? "" : `"type":${JSON.stringify(event.type)},`;
  const expires = event.expires === undefined ? "" : `"expires":${JSON.stringify(event.expires)},`;
  return `{${stream}"id":"${event.id}",${expires}${type}"data":${event.json}}`;
}

export function appended({ id }: Encoded): Appended {
  return { id, time: formatTime(timeOfId(id)) };
}

// Checks and encodes the puts and deletes of keys. The file does no I/O.
import { types } from "node:util";
import { InputError, show } from "../core/errors.js";
import { checkName, checkOptions, checkText, headerText, invalid, mapList } from "../core/input.js";
import { durationMs, endOfTime, formatTime, isDurationText, parseTime, type Time } from "../core/time.js";
import type { Request } from "../net/cluster.js";
import { targetOf } from "../net/rewrite.js";

export interface ValueOptions {
  /** The value expires after this time, such as `"90s"` or `"7d"`. A number is refused, since a wrong unit would lose data. */
  ttl?: string | undefined;
  /**
   * Or at this time, which must not be past. Null is never, and `value.expires` keeps the expiry that was read.
   * Without `ttl`, undefined is refused: an unknown expiry must not make a value permanent.
   */
  expires?: Time | null | undefined;
  /** By default UTF-8 text for a string, and `application/octet-stream` for bytes. */
  contentType?: string | undefined;
}

export const valueOptionNames = ["ttl", "expires", "contentType"] as const;

/** A value that `putMany` stores. */
export interface Put extends ValueOptions {
  bucket: string;
  key: string;
  value: string | Uint8Array;
}

/** A key that `putMany` deletes. */
export interface Delete {
  bucket: string;
  key: string;
  delete: true;
}

interface Content {
  data: Buffer;
  contentType: string;
  expiry: { ttl?: string; expires?: string };
}

/** A larger value gets its own request, which costs less than base64 does. */
const sharedDataMax = 16 << 10;
/** About what the names of the fields and an expiry take. */
const fieldBytes = 128;

/** A put or a delete that is ready to be sent. */
export class Change {
  readonly bucket: string;
  readonly key: string;
  readonly target: string;

  /** @param content is missing in a delete */
  constructor(
    bucket: unknown,
    key: unknown,
    private readonly content?: Content,
  ) {
    this.bucket = checkName("bucket", bucket);
    this.key = checkName("key", key);
    this.target = targetOf("key", this.bucket, this.key);
  }

  get mayShare(): boolean {
    return (this.content?.data.length ?? 0) <= sharedDataMax;
  }

  /** About its size in a shared request. A larger value counts too, which limits how many are sent at once. */
  get bytes(): number {
    const dataBytes = Math.min(this.content?.data.length ?? 0, sharedDataMax);
    return fieldBytes + Buffer.byteLength(this.target) + Buffer.byteLength(this.content?.contentType ?? "") + Math.ceil((dataBytes * 4) / 3);
  }

  /** Returns a request for this change alone. */
  request(w: string | undefined): Request {
    const { bucket, key, content } = this;
    if (content === undefined) {
      return { method: "DELETE", path: "/v1/kv", query: { bucket, key, w } };
    }
    const headers = { "Content-Type": headerText("contentType", content.contentType) };
    return { method: "PUT", path: "/v1/kv", query: { bucket, key, ...content.expiry, w }, headers, body: content.data };
  }

  /** Returns its item of POST /v1/write. */
  item(): object {
    const { bucket, key, content } = this;
    if (content === undefined) {
      return { bucket, key, delete: true };
    }
    return { bucket, key, data: content.data.toString("base64"), content_type: content.contentType, ...content.expiry };
  }
}

export function encodePut(bucket: unknown, key: unknown, value: unknown, options: ValueOptions): Change {
  const isText = typeof value === "string";
  if (!isText && !types.isUint8Array(value)) {
    throw invalid("the value", value, "give a string or a Uint8Array; for JSON, call stringify() first");
  }
  const contentType = options.contentType ?? (isText ? "text/plain; charset=utf-8" : "application/octet-stream");
  headerText("contentType", contentType); // whether a put is valid must not depend on whether it shares a request
  const data = isText ? Buffer.from(checkText("the value", value)) : Buffer.from(value); // a copy, since a retry must send the same bytes
  return new Change(bucket, key, { data, contentType: contentType.trim(), expiry: expiryOf(options) });
}

/** Refuses two writes of one key, since the writes of a call have no order. */
export function encodeAll(writes: Iterable<Put | Delete>): Change[] {
  const changes = new Map<string, Change>();
  for (const change of mapList("writes", writes, encode)) {
    if (changes.has(change.target)) {
      throw new InputError(`writes has the key ${show(change.key)} of ${show(change.bucket)} twice: keep one write`);
    }
    changes.set(change.target, change);
  }
  return [...changes.values()];
}

function encode(write: Put | Delete): Change {
  if (typeof write !== "object" || write === null) {
    throw invalid("an item of writes", write, "give {bucket, key, value} or {bucket, key, delete: true}");
  }
  if (!("delete" in write)) {
    checkOptions(write, ["bucket", "key", "value", ...valueOptionNames]);
    return encodePut(write.bucket, write.key, write.value, write);
  }
  if (write.delete !== true) {
    throw invalid("delete", write.delete, "give true, or leave it out of a put");
  }
  checkOptions(write, ["bucket", "key", "delete"]);
  return new Change(write.bucket, write.key);
}

function expiryOf(options: ValueOptions): Content["expiry"] {
  const { ttl, expires } = options;
  if (ttl !== undefined) {
    if (expires != null) {
      throw new InputError("ttl and expires exclude each other: give one of them");
    }
    if (!isDurationText(ttl)) {
      throw invalid("ttl", ttl, 'give a duration with its unit, such as "90s" or "7d"');
    }
    return { ttl: `${Math.ceil(durationMs("ttl", ttl))}ms` };
  }
  if (expires === null || !("expires" in options)) {
    return {};
  }
  if (expires === undefined) {
    throw invalid("expires", expires, "give a time, null for never, or a ttl; a node of release 0.8 does not report a value's expiry");
  }
  const ticks = parseTime("expires", expires);
  // This refuses only what formatTime may not be able to write. A node decides by its own clock what is past.
  if (ticks < 0n || ticks >= endOfTime) {
    throw invalid("expires", expires, "give a time in the future, and within 20 years");
  }
  return { expires: formatTime(ticks) };
}

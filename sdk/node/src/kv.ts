import { InputError } from "./core/errors.js";
import { type CallOptions, checkCallback, checkName, checkOptions, invalid, type Level, levelText, optionalText, type WriteOptions } from "./core/input.js";
import type { ReceiptOptions } from "./core/receipt.js";
import type { Scope } from "./core/scope.js";
import type { Cluster } from "./net/cluster.js";
import { bodyWith, type Response } from "./net/exchange.js";
import { paged } from "./read/pages.js";
import { warner, type WarningOptions } from "./read/warnings.js";
import { Change, type Delete, encodeAll, encodePut, type Put, valueOptionNames, type ValueOptions } from "./write/change.js";
import { sendIf } from "./write/conditional.js";
import { checkWritten, ValueWriter } from "./write/values.js";

export interface Value {
  data: Buffer;
  contentType: string;
  /** For `ifMatch`. */
  version: string;
  /**
   * When the value expires, in RFC 3339, or null for never. To keep the expiry, pass this to `put`.
   * It is missing if a node of release 0.8 has served the read, and `put` refuses undefined.
   */
  expires?: string | null;
}

export interface Written {
  /** The value's new version. Only a write with a condition learns it. */
  version: string | undefined;
}

export interface GetOptions extends CallOptions {
  /** How many replicas must respond. `serial` makes the read linearizable with conditional writes. */
  r?: Level | "serial" | "local_serial" | undefined;
}

export interface DeleteOptions extends WriteOptions, ReceiptOptions {
  /** Writes only if the value has this version, or with `"*"` any. Undefined is refused, unless `ifAbsent` is true. */
  ifMatch?: string | undefined;
}

export interface PutOptions extends DeleteOptions, ValueOptions {
  /** Writes only if the key has no value. */
  ifAbsent?: boolean | undefined;
}

export interface ListKeysOptions extends CallOptions, WarningOptions {
  /** Lists only this bucket; by default all. */
  bucket?: string | undefined;
  /** Lists only the keys whose names begin so. A star is no wildcard. */
  prefix?: string | undefined;
  /** The most keys to return; by default all. */
  limit?: number | undefined;
  /** How many replicas must respond. */
  r?: Level | undefined;
}

/** A key in a list. */
export interface Key {
  bucket: string;
  key: string;
}

/** A proxy that compresses adds W/ to the ETag. */
export function versionOf(response: Response): string {
  return (response.headers.etag ?? "").replace(/^W\/|"/g, "");
}

function writtenVersion(response: Response): string {
  checkWritten(response);
  return versionOf(response);
}

/** The calls that write values. */
export class Values {
  readonly #writer: ValueWriter;

  /** @param lifetime of the client */
  constructor(
    private readonly cluster: Cluster,
    lifetime: Scope,
  ) {
    this.#writer = new ValueWriter(cluster, lifetime);
  }

  async put(scope: Scope, bucket: string, key: string, value: string | Uint8Array, options: PutOptions): Promise<Written> {
    checkOptions(options, ["ifMatch", "ifAbsent", ...valueOptionNames, "w", "onReceipt", "signal"]);
    return await this.#write(scope, encodePut(bucket, key, value, options), options);
  }

  async delete(scope: Scope, bucket: string, key: string, options: DeleteOptions): Promise<void> {
    checkOptions(options, ["ifMatch", "w", "onReceipt", "signal"]);
    await this.#write(scope, new Change(bucket, key), options);
  }

  async putMany(scope: Scope, writes: Iterable<Put | Delete>, options: WriteOptions): Promise<number> {
    checkOptions(options, ["w", "signal"]);
    return await this.#writer.writeMany(scope, encodeAll(writes), levelText("w", options.w));
  }

  async #write(scope: Scope, change: Change, options: PutOptions): Promise<Written> {
    const version = expectedVersion(options);
    const w = levelText("w", options.w);
    const onReceipt = checkCallback("onReceipt", options.onReceipt);
    if (version === undefined) {
      await this.#writer.write(scope, change, w, onReceipt);
      return { version: undefined };
    }
    const request = { ...change.request(w), isWrite: true, onReceipt };
    return { version: (await sendIf(this.cluster, scope, request, { version, recognized: false }, writtenVersion)) || undefined };
  }
}

export function listKeys(cluster: Cluster, scope: Scope, options: ListKeysOptions): AsyncGenerator<Key> {
  checkOptions(options, ["bucket", "prefix", "limit", "r", "onWarning", "signal"]);
  const warn = warner(options);
  const query = {
    bucket: options.bucket === undefined ? undefined : checkName("bucket", options.bucket),
    prefix: optionalText("prefix", options.prefix),
    r: levelText("r", options.r),
  };
  let found = false;
  return paged(scope, 5000, options.limit, async (cursor, limit) => {
    const request = { method: "GET", path: "/v1/keys", query: { ...query, cursor, limit } };
    const page = await cluster.send(scope, request, (response) => bodyWith<{ keys: Key[]; next: string | null; warning?: string }>("keys", response));
    found ||= page.keys.length > 0;
    if (!found && page.warning !== undefined) {
      warn(page.warning);
    }
    return { events: page.keys, next: page.next ?? undefined };
  });
}

/** Returns null if the key must have no value, and undefined if the write has no condition. */
function expectedVersion(options: PutOptions): string | null | undefined {
  const { ifMatch, ifAbsent } = options;
  if (ifAbsent && ifMatch !== undefined) {
    throw new InputError("ifMatch and ifAbsent exclude each other: give one of them");
  }
  if (ifAbsent) {
    return null;
  }
  if (!("ifMatch" in options)) {
    return undefined;
  }
  // {ifMatch: value?.version} must not overwrite a value that was stored since the read.
  if (typeof ifMatch !== "string" || !/^[!#-~]+$/.test(ifMatch)) {
    throw invalid("ifMatch", ifMatch, "give the version from get(); for a key without a value, set ifAbsent");
  }
  return ifMatch;
}

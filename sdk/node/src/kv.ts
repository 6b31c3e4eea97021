import { types } from "node:util";
import { InputError } from "./core/errors.js";
import { type CallOptions, checkName, checkOptions, checkText, headerText, invalid, type Level, levelText, type WriteOptions } from "./core/input.js";
import type { Scope } from "./core/scope.js";
import { durationMs, isDurationText } from "./core/time.js";
import type { Cluster, Request } from "./net/cluster.js";
import { bodyWith, type Response } from "./net/exchange.js";
import { targetOf } from "./net/rewrite.js";
import { sendIf } from "./write/conditional.js";

export interface Value {
  data: Buffer;
  contentType: string;
  /** For `ifMatch`. */
  version: string;
}

export interface Written {
  /** The value's new version. Only a write with a condition learns it. */
  version: string | undefined;
}

export interface GetOptions extends CallOptions {
  /** How many replicas must respond. `serial` makes the read linearizable with conditional writes. */
  r?: Level | "serial" | "local_serial" | undefined;
}

export interface DeleteOptions extends WriteOptions {
  /** Writes only if the value has this version, or with `"*"` any. Undefined is refused, unless `ifAbsent` is true. */
  ifMatch?: string | undefined;
}

export interface PutOptions extends DeleteOptions {
  /** Writes only if the key has no value. */
  ifAbsent?: boolean | undefined;
  /** The value expires after this time, such as `"90s"` or `"7d"`. A number is refused, since a wrong unit would lose data. */
  ttl?: string | undefined;
  /** By default UTF-8 text for a string, and `application/octet-stream` for bytes. */
  contentType?: string | undefined;
}

function valueRequest(method: string, bucket: string, key: string, query: Request["query"]): Request {
  return { method, path: "/v1/kv", query: { bucket: checkName("bucket", bucket), key: checkName("key", key), ...query } };
}

/** A proxy that compresses adds W/ to the ETag. */
export function versionOf(response: Response): string {
  return (response.headers.etag ?? "").replace(/^W\/|"/g, "");
}

function writtenVersion(response: Response): string {
  bodyWith<{ timestamp: number }>("timestamp", response);
  return versionOf(response);
}

export async function put(cluster: Cluster, scope: Scope, bucket: string, key: string, value: string | Uint8Array, options: PutOptions): Promise<Written> {
  checkOptions(options, ["ifMatch", "ifAbsent", "ttl", "contentType", "w", "signal"]);
  const isText = typeof value === "string";
  if (!isText && !types.isUint8Array(value)) {
    throw invalid("the value", value, "give a string or a Uint8Array; for JSON, call stringify() first");
  }
  if (options.ttl !== undefined && !isDurationText(options.ttl)) {
    throw invalid("ttl", options.ttl, 'give a duration with its unit, such as "90s" or "7d"');
  }
  const ttl = options.ttl === undefined ? undefined : `${Math.ceil(durationMs("ttl", options.ttl))}ms`;
  const contentType = options.contentType ?? (isText ? "text/plain; charset=utf-8" : "application/octet-stream");
  const request: Request = {
    ...valueRequest("PUT", bucket, key, { ttl, w: levelText("w", options.w) }),
    headers: { "Content-Type": headerText("contentType", contentType) },
    body: isText ? checkText("the value", value) : Buffer.from(value), // a copy, since a retry must send the same bytes
  };
  return { version: (await write(cluster, scope, request, options)) || undefined };
}

export async function remove(cluster: Cluster, scope: Scope, bucket: string, key: string, options: DeleteOptions): Promise<void> {
  checkOptions(options, ["ifMatch", "w", "signal"]);
  await write(cluster, scope, valueRequest("DELETE", bucket, key, { w: levelText("w", options.w) }), options);
}

function write(cluster: Cluster, scope: Scope, request: Request, options: PutOptions): Promise<string> {
  const version = expectedVersion(options);
  if (version === undefined) {
    const targets = [targetOf("key", request.query!["bucket"]!, request.query!["key"]!)];
    return cluster.write(scope, { ...request, targets }, targets, writtenVersion);
  }
  return sendIf(cluster, scope, { ...request, isWrite: true }, { version, recognized: false }, writtenVersion);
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

import { amend, asDunlinError, ConditionFailedError, InputError } from "../core/errors.js";
import { checkId, laterId } from "../core/ids.js";
import { type CallOptions, checkOptions, invalid, levelText } from "../core/input.js";
import type { Scope } from "../core/scope.js";
import { type Cluster, ndjson, type Request } from "../net/cluster.js";
import type { Response } from "../net/exchange.js";
import { type Appended, appended, type Encoder, eventJson } from "./encode.js";
import { checkAcknowledged } from "./sender.js";

export interface AppendManyIfOptions extends CallOptions {
  /** The id of the stream's last event, or null for a stream without events. Undefined counts as null. */
  last: string | null | undefined;
  /** Of the first event. To repeat a call whose outcome is unknown, pass its error's `eventId`. An id must sort after `last`. */
  id?: string | undefined;
  /** With `local_quorum`, only writes through the nodes of one datacenter exclude each other. */
  w?: "quorum" | "local_quorum" | "each_quorum" | "all" | undefined;
}

export interface AppendIfOptions extends AppendManyIfOptions {
  type?: string | undefined;
}

/** An event for `appendManyIf`. */
export interface NextEvent {
  type?: string | undefined;
  data: unknown;
}

/**
 * Sends a write that needs a version, or with null that nothing is stored.
 *
 * Unless a node recognizes the write when it comes again, it is retried only while it surely was not
 * applied: a second attempt could not tell the first one's result from another writer's.
 */
export async function sendIf<T>(
  cluster: Cluster,
  scope: Scope,
  write: Request,
  condition: { version: string | null; recognized: boolean },
  read: (response: Response) => T,
): Promise<T> {
  const { version, recognized } = condition;
  const header: Record<string, string> = version === null ? { "If-None-Match": "*" } : { "If-Match": version === "*" ? "*" : `"${version}"` };
  const headers: Record<string, string> = { ...write.headers, ...header };
  const request: Request = {
    ...write,
    query: { ...write.query, conditional: "1" }, // if a proxy removes the header, the node refuses the write
    headers,
    mayRetry: (error) => {
      if (error.mayBeApplied) {
        headers["Dunlin-Retry"] = "1"; // the node must not store events again that were deleted meanwhile
      }
      return recognized || !error.mayBeApplied;
    },
  };
  try {
    return await cluster.send(scope, request, read);
  } catch (error) {
    // The node has looked for the event of an earlier attempt, and the condition now bars that attempt too.
    throw error instanceof ConditionFailedError ? amend(error, { mayBeApplied: false }) : error;
  }
}

export function appendIf(cluster: Cluster, encoder: Encoder, scope: Scope, stream: string, data: unknown, options: AppendIfOptions): Promise<Appended> {
  checkOptions(options, ["last", "type", "id", "w", "signal"]);
  const { type, ...rest } = options;
  return appendManyIf(cluster, encoder, scope, stream, [{ type, data }], rest);
}

/** The events' ids let a node recognize a retry, and respond with success if the events are stored. */
export async function appendManyIf(
  cluster: Cluster,
  encoder: Encoder,
  scope: Scope,
  stream: string,
  source: readonly NextEvent[],
  options: AppendManyIfOptions,
): Promise<Appended> {
  checkOptions(options, ["last", "id", "w", "signal"]);
  if (!("last" in options)) {
    throw new InputError("a conditional append needs the option last: the id of the stream's last event, or null for a stream without events");
  }
  if (!Array.isArray(source) || source.length === 0) {
    throw invalid("events", source, "give an array of at least one {type, data}");
  }
  const last = options.last == null ? null : checkId("last", options.last);
  const now = encoder.clock.now();
  const firstId = checkId("id", options.id ?? (last === null ? encoder.ids.next(now) : encoder.ids.after(last, now)));
  // All ids follow from the first, so the caller needs only that one to repeat the call.
  const events = Array.from(source, (event: NextEvent, i) => {
    if (typeof event !== "object" || event === null) {
      throw invalid("the event", event, "give an object such as {type, data}");
    }
    checkOptions(event, ["type", "data"]);
    return encoder.encode(stream, event.data, { type: event.type, id: laterId(firstId, i) });
  });
  const final = events.at(-1)!;
  const request: Request = {
    method: "POST",
    path: "/v1/stream/events",
    query: { stream, w: levelText("w", options.w) },
    headers: { "Content-Type": ndjson },
    body: events.map((event) => `${eventJson(event, false)}\n`).join(""),
    isWrite: true,
  };
  try {
    await sendIf(cluster, scope, request, { version: last, recognized: true }, (response) => checkAcknowledged(response, final.id));
  } catch (error) {
    throw amend(asDunlinError(error), { eventId: firstId });
  }
  return appended(final);
}

// A dead letter must be stored once, whenever the worker crashes. So each attempt must give it the same id,
// and an id contains a time. The bad event's own time will not do, because the dead-letter stream's retention
// period may be past it. The worker therefore takes three steps:
//
//  1. It chooses the present time, and commits it with the letter's key.
//  2. It appends the dead letter.
//  3. It commits the cursor after the event, and removes the letter's key in the same commit.
//
// After a crash before step 3, the part's next owner meets the event again, and finds its time in the grant.
// That owner may be written in another language, so keys, ids and data are the same in all clients.
import { createHash } from "node:crypto";
import { PermissionError, refusesContent } from "../core/errors.js";
import { keyedId } from "../core/ids.js";
import { RawJson } from "../core/json.js";
import type { Scope } from "../core/scope.js";
import { formatTime, parseTime, ticksPerMs } from "../core/time.js";
import { type Cluster, ndjson } from "../net/cluster.js";
import { isRejection } from "../net/retry.js";
import type { EventLine } from "../read/event.js";
import type { Appender } from "../write/append.js";
import type { Encoder } from "../write/encode.js";
import type { Letter } from "./protocol.js";

/** Retention could soon delete a dead letter that is appended with an older time. */
const letterAgeMax = 3_600_000n * ticksPerMs;

export interface Connection {
  cluster: Cluster;
  appender: Appender;
  encoder: Encoder;
}

/** Returns the group that has written an event as a dead letter, or as the data of one. */
export function deadLetterGroup(event: EventLine): string | undefined {
  return /^dunlin\.dead_letter(?:_data)?\/(.*)$/s.exec(event.type ?? "")?.[1];
}

/** The key differs between groups, and between events of two streams that have one id. */
export function letterKey(group: string, event: Pick<EventLine, "id" | "stream">): string {
  return createHash("sha256").update(`${group}\0${event.id}\0${event.stream}`).digest("hex").slice(0, 32);
}

/** The id of a dead letter (0), or of the event with its data (1). */
export function letterId(letter: Letter, place: 0 | 1): string {
  return keyedId(parseTime("a dead letter's time", letter.time), letter.key, place);
}

export class DeadLetterStream {
  constructor(
    private readonly connection: Connection,
    private readonly group: string,
    readonly name: string,
  ) {}

  /** Appends no events, and returns a refusal. A missing permission would otherwise show only at the first bad event. */
  async probe(scope: Scope): Promise<Error | undefined> {
    const request = { method: "POST", path: "/v1/stream/events", query: { stream: this.name }, headers: { "Content-Type": ndjson } };
    try {
      return await this.connection.cluster.send(scope, request, () => undefined);
    } catch (error) {
      return error instanceof PermissionError ? error : undefined;
    }
  }

  /** Chooses the letter for step 1. It returns undefined if an earlier attempt is known to have appended it. */
  async choose(scope: Scope, key: string, begun: Letter | undefined): Promise<Letter | undefined> {
    const now = this.connection.encoder.clock.now();
    const fresh = { key, time: formatTime(now) };
    if (begun === undefined) {
      return fresh;
    }
    const age = now - parseTime("a dead letter's time", begun.time);
    if (age <= letterAgeMax && age >= -letterAgeMax) {
      return begun;
    }
    const request = { method: "GET", path: `/v1/stream/events/${letterId(begun, 0)}`, query: { stream: this.name, r: "quorum" } };
    try {
      return await this.connection.cluster.send(scope, request, () => undefined);
    } catch (error) {
      if (isRejection(error)) {
        return fresh; // the dead letter is missing, or the user may only append
      }
      throw error;
    }
  }

  /**
   * Takes step 2. It writes two events if the data is as large, or as deeply nested, as a node accepts.
   * The data comes first, so that a dead letter never lacks it.
   */
  async append(scope: Scope, letter: Letter, bad: EventLine, facts: { part: number; attempts: number; error: string }): Promise<void> {
    const { appender, encoder } = this.connection;
    const put = (place: 0 | 1, type: string, data: unknown) =>
      appender.append(scope, encoder.encode(this.name, data, { id: letterId(letter, place), type: `${type}/${this.group}` }), "quorum");
    const head = { group: this.group, ...facts };
    const event = { stream: bad.stream, id: bad.id, time: bad.time, type: bad.type, data: new RawJson(bad.json) };
    try {
      await put(0, "dunlin.dead_letter", { ...head, event });
    } catch (error) {
      if (!refusesContent(error)) {
        throw error;
      }
      await put(1, "dunlin.dead_letter_data", event.data);
      await put(0, "dunlin.dead_letter", { ...head, data_id: letterId(letter, 1), event: { ...event, data: null } });
    }
  }
}

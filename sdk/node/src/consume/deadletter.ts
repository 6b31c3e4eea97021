// A dead letter must be stored once, whenever the worker crashes. So each attempt must give it the same id,
// and an id contains a time. The bad event's own time will not do, because the dead-letter stream's retention
// period may be past it. The worker therefore takes three steps:
//
//  1. It chooses the present time, and commits it with the letter's key. The node may refuse the letter for the
//     part's budget, or replace the time by that of the event's recent letter.
//  2. It appends the dead letter.
//  3. It commits the cursor after the event, and removes the letter's key in the same commit.
//
// After a crash before step 3, the part's next owner meets the event again, and finds its time in the grant.
// That owner may be written in another language, so keys, ids and data are the same in all clients.
import { PermissionError, refusesContent } from "../core/errors.js";
import { timeOfId } from "../core/ids.js";
import { RawJson } from "../core/json.js";
import type { Scope } from "../core/scope.js";
import { formatTime, parseTime, ticksPerMs } from "../core/time.js";
import { type Cluster, ndjson } from "../net/cluster.js";
import { isRejection } from "../net/retry.js";
import { decodeEventLine, type EventLine } from "../read/event.js";
import type { Appender } from "../write/append.js";
import type { Encoder } from "../write/encode.js";
import { dataType, type Facts, letterId, letterType, recordType } from "./letters.js";
import type { Letter } from "./protocol.js";

/** Retention could soon delete a dead letter that is appended with an older time. */
const letterAgeMax = 3_600_000n * ticksPerMs;

export interface Connection {
  cluster: Cluster;
  appender: Appender;
  encoder: Encoder;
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
      return error instanceof PermissionError && isRejection(error) ? error : undefined;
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
    try {
      await this.read(scope, letterId(begun, 0));
      return undefined;
    } catch (error) {
      if (isRejection(error)) {
        return fresh; // the dead letter is missing, or the user may only append
      }
      throw error;
    }
  }

  /** Returns the text of an event's data. */
  read(scope: Scope, id: string): Promise<string> {
    const request = { method: "GET", path: `/v1/stream/events/${id}`, query: { stream: this.name, r: "quorum" } };
    return this.connection.cluster.send(scope, request, ({ body }) => {
      const event = decodeEventLine(body.toString());
      if (event?.id !== id) {
        throw new SyntaxError(`it is not the event ${id}`);
      }
      return event.json;
    });
  }

  /** Notes that a letter has been replayed. The record has the letter's time, so retention removes both together. */
  record(scope: Scope, id: string): Promise<void> {
    const { appender, encoder } = this.connection;
    const options = { key: id, time: formatTime(timeOfId(id)), type: recordType + this.group };
    return appender.append(scope, encoder.encode(this.name, { letter: id }, options), "quorum");
  }

  /**
   * Takes step 2. It writes two events if the data is as large, or as deeply nested, as a node accepts.
   * The data comes first, so that a dead letter never lacks it. Both expire with the failed event.
   */
  async append(scope: Scope, letter: Letter, bad: EventLine, facts: Facts): Promise<void> {
    const { appender, encoder } = this.connection;
    const put = (place: 0 | 1 | 2, type: string, data: unknown) => {
      const encoded = encoder.encode(this.name, data, { id: letterId(letter, place), type: type + this.group });
      return appender.append(scope, { ...encoded, expires: bad.expires }, "quorum");
    };
    const head = { group: this.group, ...facts, hops: facts.hops || undefined };
    const event = { stream: bad.stream, id: bad.id, time: bad.time, expires: bad.expires, type: bad.type, data: new RawJson(bad.json) };
    try {
      await put(0, letterType, { ...head, event });
    } catch (error) {
      if (!refusesContent(error)) {
        throw error;
      }
      const withoutData = { ...head, data_id: letterId(letter, 1), event: { ...event, data: null } };
      // The origin lets an erasure find the data even without the letter. An error may quote the data.
      await put(2, dataType, { ...withoutData, error: "" });
      await put(1, dataType, event.data);
      await put(0, letterType, withoutData);
    }
  }
}

// When a superseded write is sent once more, and with which timestamp. The file does no I/O.
//
// A node never raises a client's timestamp, because the request may be a delayed attempt of a call that has
// ended. The node reports the newer timestamp that a replica holds. The client knows that its caller still
// waits, and sends the write once more, above that timestamp.
//
// That is safe only if no earlier attempt may have been applied. Otherwise the newer timestamp may belong to
// somebody who has seen the write and has acted on it, and a higher timestamp would undo that. So a write
// whose attempt is in doubt never gets another timestamp.
import { randomInt } from "node:crypto";

/**
 * Keeps apart the clients that were told the same timestamp, in microseconds. Two writes with one timestamp
 * could be stored as a mix of both.
 */
const spread = 64;
/** How often nodes may refuse a timestamp that a write needs. The first refusal may come from a node whose clock is behind. */
export const refusalsMax = 2;
/** The events of four full requests. */
const remembered = 32_768;
const timestampMax = 2n ** 63n - 1n;

/** Names what a write replaces. */
export function targetOf(kind: "key" | "event" | "stream", ...names: string[]): string {
  return JSON.stringify([kind, ...names]);
}

/** Judges a timestamp that a response names. A busy replica of release 0.8 may name a retry's own first attempt. */
export function supersedes(named: bigint, own: bigint, mayBeStored: boolean): boolean {
  return named > (mayBeStored ? own : 0n);
}

/** The second write of a call. */
export class Rewrite {
  /** Nodes refuse the timestamp as too far ahead, so the write goes without one. The node's own must not enter the session. */
  byNode = false;

  /**
   * @param above the timestamp that has superseded the first write
   * @param followed this client has begun a later write of the same target, which must stay the later one
   */
  constructor(
    public above: bigint,
    readonly followed: boolean,
  ) {}

  /** Returns undefined if the newer timestamp is among those of this client's later writes of the same target. */
  static plan(superseded: bigint, ownLater: bigint[]): Rewrite | undefined {
    return ownLater.includes(superseded) ? undefined : new Rewrite(superseded, ownLater.length > 0);
  }

  /** The clock does not learn the result, which may lie far ahead. */
  timestamp(fresh: bigint): bigint {
    const least = this.above + BigInt(this.followed ? 1 : 2 + randomInt(spread));
    const chosen = this.followed || least > fresh ? least : fresh;
    return chosen < timestampMax ? chosen : timestampMax;
  }
}

/** Keeps a write from rising above a later write of this client, such as a producer's event above a delete. */
export class RecentWrites {
  #count = 0;
  #noted = 0;
  readonly #writes: { number: number; target: string; timestamp: bigint }[] = [];

  nextNumber(): number {
    return ++this.#count;
  }

  note(number: number, targets: string[], timestamp: bigint): void {
    for (const target of targets) {
      this.#writes[this.#noted++ % remembered] = { number, target, timestamp };
    }
  }

  /** Returns a function that gives the timestamps of the writes of some targets that began after the one with a number. */
  after(number: number): (targets: string[]) => bigint[] {
    const later = new Map<string, bigint[]>();
    for (const { target, timestamp } of this.#writes.filter((write) => write.number > number)) {
      const timestamps = later.get(target) ?? [];
      timestamps.push(timestamp);
      later.set(target, timestamps);
    }
    return (targets) => targets.flatMap((target) => later.get(target) ?? []);
  }
}

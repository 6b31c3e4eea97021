// The cluster's clock, as far as this client knows it. The file does no I/O.
//
// All attempts of a write carry one timestamp, so that a late attempt cannot overwrite a newer
// write. The client's own clock cannot supply it: if that clock is slow, the write would be acknowledged
// and hidden by older data. So the client asks a node for the time, and adds the time elapsed since.

/** How long a node's report is used. It is well below the skew that nodes accept. */
const reportValidMs = 2000;

/** A reading of both local clocks. The monotonic one stands still while the machine sleeps. */
export interface Instant {
  monotonicMs: number;
  wallMs: number;
}

interface Report {
  micros: bigint;
  heard: Instant;
  /** The age from which the next write asks again. */
  renewAtMs: number;
}

export class ClusterClock {
  /** The largest Dunlin-Clock of any response, which each request carries; 0 if there is none. */
  seen = 0n;
  #lastStamp = 0n;
  #reports = new WeakMap<object, Report>();

  observe(micros: bigint): void {
    if (micros > this.seen) {
      this.seen = micros;
    }
  }

  /** Takes a node's response to a request for the time. Other responses also reflect what clients have stamped. */
  hear(node: object, micros: bigint, now: Instant): void {
    this.#reports.set(node, { micros, heard: now, renewAtMs: reportValidMs / 2 });
  }

  /** Returns a timestamp above all that this client has seen or used, or undefined if the node must be asked first. */
  stamp(node: object, now: Instant): bigint | undefined {
    const report = this.#reports.get(node);
    if (report === undefined) {
      return undefined;
    }
    const ageMs = now.monotonicMs - report.heard.monotonicMs;
    const slept = Math.abs(now.wallMs - report.heard.wallMs - ageMs) > reportValidMs / 2;
    if (slept || ageMs >= report.renewAtMs) {
      report.renewAtMs = reportValidMs; // other writes go on with the report while this one asks
      return undefined;
    }
    const estimate = report.micros + BigInt(Math.floor(ageMs * 1000));
    this.#lastStamp = [this.seen + 1n, this.#lastStamp + 1n].reduce((a, b) => (a > b ? a : b), estimate);
    return this.#lastStamp;
  }

  /** Drops all values, after a node has refused one that came from a wrong clock. */
  forget(): void {
    this.seen = 0n;
    this.#lastStamp = 0n;
    this.#reports = new WeakMap();
  }
}

/** Reads a header that has a timestamp; 0 if there is none. */
export function parseClock(header: unknown): bigint {
  return typeof header === "string" && /^\d+$/.test(header) ? BigInt(header) : 0n;
}

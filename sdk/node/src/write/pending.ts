import { amend, type DunlinError } from "../core/errors.js";
import type { Encoded } from "./encode.js";

/** An event on its way to the cluster. It is settled once. */
export class Pending {
  settled = false;
  /** A request with the event has had no result yet. */
  inFlight = false;
  /** The newer timestamp that hides the event, until a second write is planned. */
  superseded: bigint | undefined;
  /** An attempt that has failed may have stored the event. */
  inDoubt: boolean;
  /** Of the last attempt that had one. */
  timestamp: bigint | undefined;
  #wasSuperseded = false;
  /** Tells the event's batch, which is canceled when nobody waits for it. */
  onSettled: ((error?: DunlinError) => void) | undefined;

  constructor(
    readonly event: Encoded,
    private readonly report: (error?: DunlinError) => void,
  ) {
    this.inDoubt = event.storedWith !== undefined;
    this.timestamp = event.storedWith ?? undefined;
  }

  attemptBegins(timestamp: bigint | undefined): void {
    this.inFlight = true;
    this.timestamp = timestamp ?? this.timestamp;
  }

  attemptFailed(error: DunlinError): void {
    this.inFlight = false;
    this.inDoubt ||= error.mayBeApplied;
  }

  /** The event is stored, but a newer timestamp hides it. */
  supersede(timestamp: bigint): void {
    this.superseded = timestamp;
    this.inFlight = false;
    this.#wasSuperseded = true;
  }

  /** Returns the event for another thread, which must not give it a higher timestamp if it may be stored. */
  handOver(): Encoded {
    return this.inDoubt || this.inFlight ? { ...this.event, storedWith: this.timestamp ?? null } : this.event;
  }

  /** Without an error, the event is stored. The event's own attempts decide `mayBeApplied`, not the error. */
  settle(error?: DunlinError): void {
    if (this.settled) {
      return;
    }
    this.settled = true;
    this.report(error && amend(error, { mayBeApplied: this.inDoubt || this.inFlight || this.#wasSuperseded, eventId: this.event.id }));
    this.onSettled?.(error);
  }
}

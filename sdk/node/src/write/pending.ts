import { amend, type DunlinError, recallReplicas } from "../core/errors.js";
import type { OnReceipt, Receipt } from "../core/receipt.js";
import { Scope } from "../core/scope.js";
import type { Encoded } from "./encode.js";

/** A write on its way to the cluster. It is settled once. */
export abstract class PendingWrite {
  settled = false;
  /** A request with the write has had no result yet. */
  inFlight = false;
  /** The newer timestamp that hides the write, until a second write is planned. */
  superseded: bigint | undefined;
  /** An attempt that has failed may have stored the write. */
  inDoubt = false;
  /** Of the last attempt that had one. */
  timestamp: bigint | undefined;
  /** Of the last attempt that has failed. */
  error: DunlinError | undefined;
  #wasSuperseded = false;
  /** Of the last attempt that had too few replicas. */
  #receipt: Receipt | undefined;
  /** Tells the write's batch, which is canceled when nobody waits for it. */
  onSettled: ((error?: DunlinError) => void) | undefined;

  constructor(
    private readonly report: (error?: DunlinError) => void,
    readonly onReceipt?: OnReceipt,
  ) {}

  /** Two writes with one name may not share a request. */
  abstract get name(): string;
  /** About its size in a shared request. */
  abstract get bytes(): number;

  attemptBegins(timestamp: bigint | undefined): void {
    this.inFlight = true;
    this.timestamp = timestamp ?? this.timestamp;
  }

  attemptFailed(error: DunlinError): void {
    this.inFlight = false;
    this.inDoubt ||= error.mayBeApplied;
    this.error = error;
    this.#receipt = error.receipt ?? this.#receipt;
  }

  /** The write is stored, but a newer timestamp hides it. */
  supersede(timestamp: bigint): void {
    this.superseded = timestamp;
    this.inFlight = false;
    this.#wasSuperseded = true;
  }

  /** Without an error, the write is stored. The write's own attempts decide `mayBeApplied`, not the error. */
  settle(error?: DunlinError): void {
    if (this.settled) {
      return;
    }
    this.settled = true;
    this.report(error && this.ownError(error));
    this.onSettled?.(error);
  }

  protected ownError(error: DunlinError): DunlinError {
    return amend(recallReplicas(error, this.#receipt), { mayBeApplied: this.inDoubt || this.inFlight || this.#wasSuperseded });
  }
}

/** An event on its way to the cluster. */
export class Pending extends PendingWrite {
  constructor(
    readonly event: Encoded,
    report: (error?: DunlinError) => void,
    onReceipt?: OnReceipt,
  ) {
    super(report, onReceipt);
    this.inDoubt = event.storedWith !== undefined;
    this.timestamp = event.storedWith ?? undefined;
  }

  /** Two versions in one request would have one timestamp, and the stored event could get the type of one and the data of the other. */
  get name(): string {
    return this.event.id + this.event.stream;
  }

  get bytes(): number {
    return this.event.bytes;
  }

  /** Returns the event for another thread, which must not give it a higher timestamp if it may be stored. */
  handOver(): Encoded {
    return this.inDoubt || this.inFlight ? { ...this.event, storedWith: this.timestamp ?? null } : this.event;
  }

  protected override ownError(error: DunlinError): DunlinError {
    return Object.assign(super.ownError(error), { eventId: this.event.id });
  }
}

/** Leaves out the writes that wait for a second write. */
export function unsettled<P extends PendingWrite>(writes: P[]): P[] {
  return writes.filter((pending) => !pending.settled && pending.superseded === undefined);
}

/** Returns a scope that ends once all the writes are settled. The last one's cause shows whether a node has outlasted a deadline. */
export function whileWanted(parent: Scope, writes: PendingWrite[]): Scope {
  const scope = new Scope(parent);
  let waiting = writes.length;
  for (const pending of writes) {
    pending.onSettled = (error) => {
      waiting--;
      if (waiting === 0) {
        scope.end(error?.cause);
      }
    };
  }
  return scope;
}

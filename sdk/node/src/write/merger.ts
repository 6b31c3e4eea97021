import type { DunlinError } from "../core/errors.js";
import type { Scope } from "../core/scope.js";
import { Batcher, type BatchLimits } from "./batcher.js";
import type { PendingWrite } from "./pending.js";

/** Lets concurrent writes of one kind and one consistency level share requests. */
export class Merger<P extends PendingWrite> {
  readonly #byLevel = new Map<string | undefined, Batcher<P>>();

  /** @param send must not reject. A shared request must outlive the signal of any one caller. */
  constructor(
    private readonly limits: BatchLimits,
    private readonly send: (writes: P[], w: string | undefined) => Promise<void>,
  ) {}

  /** Waits for the result of the write that `make` returns, or until the scope ends. */
  write(scope: Scope, w: string | undefined, make: (report: (error?: DunlinError) => void) => P): Promise<void> {
    return new Promise((resolve, reject) => {
      scope.throwIfEnded();
      const pending = make((error) => {
        stopListening();
        return error ? reject(error) : resolve();
      });
      const stopListening = scope.onEnd(() => pending.settle(scope.abortError()));
      this.#batcher(w).add(pending);
    });
  }

  #batcher(w: string | undefined): Batcher<P> {
    const batcher = this.#byLevel.get(w) ?? new Batcher<P>(this.limits, (writes) => this.send(writes, w));
    this.#byLevel.set(w, batcher);
    return batcher;
  }
}

// The queue behind appendMany and producers.
import type { DunlinError, Failure } from "../core/errors.js";
import { RawJson } from "../core/json.js";
import { Condition, type Scope } from "../core/scope.js";
import { Batcher, type BatchLimits } from "./batcher.js";
import type { Encoded } from "./encode.js";
import { Pending } from "./pending.js";

export class Outbox {
  /** The size of the events that have no result yet. Its owner enforces a limit. */
  bytes = 0;
  /** Those events by index, oldest first. */
  readonly unsettled = new Map<number, Pending>();
  readonly results = new Condition();
  readonly #batcher: Batcher<Pending>;

  constructor(limits: BatchLimits, send: (events: Pending[]) => Promise<void>) {
    this.#batcher = new Batcher(limits, send);
  }

  /** Indexes must rise. */
  add(index: number, event: Encoded, onResult: (failure: Failure | undefined, bytes: number) => void): void {
    const pending = new Pending(event, (error) => {
      this.bytes -= event.bytes;
      this.unsettled.delete(index);
      onResult(error && failureOf(index, event, error), event.bytes);
      this.results.changed();
    });
    this.bytes += event.bytes;
    this.unsettled.set(index, pending);
    this.#batcher.add(pending);
  }

  /** Waits until the events below an index have their results, and reports false if the scope ends first. */
  settledBelow(index: number, scope?: Scope): Promise<boolean> {
    const oldest = () => this.unsettled.keys().next().value ?? Infinity;
    return this.results.until(() => oldest() >= index, scope);
  }
}

function failureOf(index: number, { stream, id, type, json }: Encoded, error: DunlinError): Failure {
  return { index, event: { stream, id, type, data: new RawJson(json), json }, error };
}

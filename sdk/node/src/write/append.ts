import type { OnReceipt } from "../core/receipt.js";
import type { Scope } from "../core/scope.js";
import { appendLimits } from "./batcher.js";
import type { Encoded } from "./encode.js";
import { Merger } from "./merger.js";
import { Pending } from "./pending.js";
import type { Sender } from "./sender.js";

/** Stores single events. */
export class Appender {
  readonly #merger: Merger<Pending>;

  /** @param lifetime of the client */
  constructor(sender: Sender, lifetime: Scope) {
    this.#merger = new Merger(appendLimits, (events, w) => sender.send(lifetime, events, { w }));
  }

  append(scope: Scope, event: Encoded, w: string | undefined, onReceipt?: OnReceipt): Promise<void> {
    return this.#merger.write(scope, w, (report) => new Pending(event, report, onReceipt));
  }
}

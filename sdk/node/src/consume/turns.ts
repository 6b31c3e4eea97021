import { Condition, type Scope } from "../core/scope.js";

/** The permits of the option `parallel`, which parts get in the order in which they have asked. */
export class Turns {
  /** Says of each holder whether it must run alone. */
  readonly #queue = new Map<object, boolean>();
  readonly #moved = new Condition();

  constructor(private readonly permits: number) {}

  /** Reports false if the scope ends first. A holder may call it again. */
  take(holder: object, scope: Scope): Promise<boolean> {
    if (!this.#queue.has(holder)) {
      this.#queue.set(holder, false);
    }
    return this.#moved.until(() => this.#mayRun(holder), scope);
  }

  /** Waits until no other handler of the worker runs, and lets none begin. */
  takeAll(holder: object, scope: Scope): Promise<boolean> {
    this.release(holder); // holders behind its old place may be running
    this.#queue.set(holder, true);
    return this.take(holder, scope);
  }

  /** Gives up the permit, or the place in the queue. */
  release(holder: object): void {
    if (this.#queue.delete(holder)) {
      this.#moved.changed();
    }
  }

  #mayRun(holder: object): boolean {
    const place = [...this.#queue.keys()].indexOf(holder);
    const meetsLoner = [...this.#queue.values()].slice(0, place + 1).includes(true);
    return place === 0 || (place < this.permits && !meetsLoner);
  }
}

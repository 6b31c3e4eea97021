// Counts the results of events, and keeps their failures for an IncompleteError. The file does no I/O.
import { type Failure, IncompleteError } from "../core/errors.js";

/** An endless source must not fill the memory with its failures. */
export const failureBytesMax = 16 << 20;
/** So many failures need no room. */
const failuresMin = 100;

export class Tally {
  stored = 0;
  failed = 0;
  #inDoubt = false;
  #failures: Failure[] = [];
  #takenBytes = 0;

  /** @param room is left for failed events. The tallies of a producer share it. */
  constructor(private readonly room: { bytes: number }) {}

  add(failure: Failure | undefined, bytes: number): void {
    if (failure === undefined) {
      this.stored++;
      return;
    }
    this.failed++;
    this.#inDoubt ||= failure.error.mayBeApplied;
    if (this.#failures.length < failuresMin || bytes <= this.room.bytes) {
      this.#failures.push(failure);
      this.room.bytes -= bytes;
      this.#takenBytes += bytes;
    }
  }

  /** Gives the room back, once the failures are reported. */
  release(): void {
    this.room.bytes += this.#takenBytes;
    this.#takenBytes = 0;
  }

  static sum(tallies: Tally[]): Tally {
    const sum = new Tally({ bytes: 0 });
    for (const tally of tallies) {
      sum.stored += tally.stored;
      sum.failed += tally.failed;
      sum.#inDoubt ||= tally.#inDoubt;
    }
    sum.#failures = tallies.flatMap((tally) => tally.#failures);
    return sum;
  }

  throwIfFailed(): void {
    if (this.failed > 0) {
      const failures = this.#failures.toSorted((a, b) => a.index - b.index);
      throw new IncompleteError(this.stored, this.failed, failures, this.stored > 0 || this.#inDoubt);
    }
  }
}

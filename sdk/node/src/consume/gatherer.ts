import { ConnectionError } from "../core/errors.js";
import { Condition, type Scope } from "../core/scope.js";
import { performance } from "../core/timers.js";
import { SilenceError } from "../net/exchange.js";
import type { EventLine } from "../read/event.js";
import type { Watermark } from "../read/tail.js";

const pieceBytesMax = 4 << 20;
/**
 * How long a reader stays at a node that cannot reach enough replicas. That node may be the one that is
 * cut off, while the worker renews its lease through the others.
 */
const waitingMaxMs = 10_000;
/** After such a pause in reading, a node may have closed the connection because of it. */
const heldMinMs = 1000;

/** Consecutive events of a tail, and the cursor after them. */
export interface Piece {
  events: EventLine[];
  bytes: number;
  after: string;
}

/**
 * Reads one connection ahead of the handler, and joins what arrives while the handler is busy. A tail sends a
 * watermark four times a second. If each ended a batch, a slow handler would fall behind a trickle of events.
 *
 * It holds two pieces: one that is ready, and one that is being read.
 */
export class Gatherer {
  /** Why the connection has ended, if that is worth a report. */
  error: unknown;
  #ready: Piece | undefined;
  #ended = false;
  #held = false;
  readonly #state = new Condition();

  /** @param batchSize the most events of a piece, and between two watermarks of the tail */
  constructor(
    private readonly batchSize: number,
    private readonly skips: (event: EventLine) => boolean,
  ) {}

  /** Returns undefined once the connection or the scope has ended. */
  async next(scope: Scope): Promise<Piece | undefined> {
    await this.#state.until(() => this.#ready !== undefined || this.#ended, scope);
    const piece = scope.ended ? undefined : this.#ready;
    this.#ready = undefined;
    this.#state.changed();
    return piece;
  }

  /** Reads until the scope or the lines end. It never rejects. */
  async read(scope: Scope, lines: AsyncIterable<EventLine | Watermark>): Promise<void> {
    let open: Omit<Piece, "after"> = { events: [], bytes: 0 };
    let wholeMs = performance.now();
    try {
      for await (const line of lines) {
        if ("kind" in line) {
          await this.#pass(scope, { ...open, after: line.after });
          open = { events: [], bytes: 0 };
          wholeMs = line.waiting ? wholeMs : performance.now();
          if (line.waiting && performance.now() - wholeMs >= waitingMaxMs) {
            throw delayError(line.waiting);
          }
        } else if (!this.skips(line)) {
          open.events.push(line);
          open.bytes += line.json.length;
        }
      }
    } catch (error) {
      // A node closes a connection that is not read. For a slow handler in a backlog, that is no failure.
      const closedForUs = this.#held && error instanceof ConnectionError && !(error instanceof SilenceError);
      this.error = scope.ended || closedForUs ? undefined : error;
    }
    this.#ended = true;
    this.#state.changed();
  }

  async #pass(scope: Scope, piece: Piece): Promise<void> {
    const waiting = this.#ready;
    if (waiting !== undefined && this.#fit(waiting, piece)) {
      this.#ready = { events: waiting.events.concat(piece.events), bytes: waiting.bytes + piece.bytes, after: piece.after };
      return;
    }
    const beganMs = performance.now();
    await this.#state.until(() => this.#ready === undefined, scope);
    scope.throwIfEnded();
    this.#held ||= performance.now() - beganMs >= heldMinMs;
    this.#ready = piece;
    this.#state.changed();
  }

  #fit(first: Piece, second: Piece): boolean {
    return first.events.length + second.events.length <= this.batchSize && first.bytes + second.bytes <= pieceBytesMax;
  }
}

function delayError({ nodes, ranges }: NonNullable<Watermark["waiting"]>): Error {
  const reason = nodes?.length ? `the nodes ${nodes.join(", ")} are unreachable` : "the node cannot read them";
  return new Error(`events of ${ranges} token ranges are delayed, because ${reason}`);
}

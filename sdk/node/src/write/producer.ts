import { BufferFullError, ConnectionError, type DunlinError, type Failure, InputError, notify } from "../core/errors.js";
import { type CallOptions, checkCallback, checkInteger, checkOptions, levelText, type WriteOptions } from "../core/input.js";
import { Scope } from "../core/scope.js";
import { type Duration, durationMs } from "../core/time.js";
import { clearTimeout, performance, setTimeout } from "../core/timers.js";
import type { Config } from "../net/config.js";
import { isRateLimit } from "../net/retry.js";
import { orderedLimits } from "./batcher.js";
import { type Encoded, type Encoder, eventOptionNames, type EventOptions } from "./encode.js";
import { type Holder, holders, isExiting, watchExit, writeStderr } from "./exit.js";
import { Outbox } from "./outbox.js";
import type { Sender } from "./sender.js";
import { failureBytesMax, Tally } from "./tally.js";

export interface ProducerOptions {
  w?: WriteOptions["w"];
  /** The limit on events that are not acknowledged yet, as JSON; 16 MiB by default. */
  bufferBytes?: number | undefined;
  /** How long the cluster may acknowledge nothing before the producer gives up on events that every node has failed; no limit by default. */
  retryFor?: Duration | undefined;
  /** Gets each event that the producer gives up on. The default is a process warning, at most every ten seconds. */
  onError?: ((failure: Failure) => unknown) | undefined;
}

/** @internal What a producer needs of its client. */
export interface ProducerHost {
  config: Config;
  sender: Sender;
  encoder: Encoder;
  lifetime: Scope;
  /** The producers and log destinations that the client must flush when it closes. */
  open: Set<{ close(): Promise<void> }>;
}

/** What a producer does with the events that it holds at the program's end. */
interface Ending {
  /** How long an outage may delay the end. Without it, `retryFor` applies. */
  lingerMs?: number | undefined;
  report: (events: Encoded[]) => void;
}

const warnEveryMs = 10_000;
/** @internal A `retryFor` without a limit. */
export const forEver = Number.MAX_SAFE_INTEGER;

/**
 * Appends events in the background, in order, one batch at a time.
 *
 * Buffered events keep the program running until they have a result, also through an outage. `process.exit()`, an
 * uncaught exception, and a SIGINT or SIGTERM without a handler wait up to five seconds for them. The number of
 * events that are left then goes to stderr.
 */
export class Producer {
  readonly #host: ProducerHost;
  readonly #outbox: Outbox;
  readonly #bufferBytes: number;
  readonly #onError: (failure: Failure) => unknown;
  readonly #holder: Holder;
  readonly #failureRoom: { bytes: number };
  /** Takes the results of the events that were sent since the last call of flush. */
  #current: Tally;
  /** Those of earlier events, until a flush has reported them. */
  readonly #unreported = new Set<Tally>();
  #sent = 0;
  #closed = false;
  /** When the cluster last showed that it works, or the buffer last was empty. */
  #progressMs = 0;
  #warnedMs = -Infinity;
  #toldOfOutage = false;
  #lastError: DunlinError | undefined;
  #lingering: NodeJS.Timeout | undefined;

  /** @internal */
  constructor(host: ProducerHost, options: ProducerOptions, { lingerMs, report }: Ending = { report: reportLoss }) {
    checkOptions(options, ["w", "bufferBytes", "retryFor", "onError"]);
    checkCallback("onError", options.onError);
    const w = levelText("w", options.w);
    const retryForMs = durationMs("retryFor", options.retryFor ?? forEver);
    const persist = (error: DunlinError) => {
      this.#lastError = error;
      if (isRateLimit(error)) {
        this.#progressMs = performance.now();
      }
      const outageMs = performance.now() - this.#progressMs;
      if (outageMs >= warnEveryMs && outageMs < retryForMs && !this.#toldOfOutage) {
        this.#toldOfOutage = true;
        process.emitWarning(`a producer cannot send its events, and keeps trying: ${error.message}`, "DunlinWarning");
      }
      return outageMs < retryForMs;
    };
    this.#host = host;
    this.#bufferBytes = checkInteger("bufferBytes", options.bufferBytes ?? 16 << 20, 1);
    this.#onError = options.onError ?? ((failure) => this.#warn(failure));
    this.#failureRoom = { bytes: options.onError ? 0 : Math.max(this.#bufferBytes, failureBytesMax) };
    this.#current = new Tally(this.#failureRoom);
    const patience = { persist, outlastsGateway: true, background: lingerMs !== undefined };
    this.#outbox = new Outbox(orderedLimits, (events) => host.sender.send(host.lifetime, events, { w, patience }));
    this.#holder = {
      onIdle: () => lingerMs !== undefined && this.#linger(lingerMs),
      backlog: () => ({ config: host.config, w, events: [...this.#outbox.unsettled.values()].map((pending) => pending.handOver()) }),
      settled: (scope) => this.#outbox.settledBelow(this.#sent, scope),
      report,
    };
    host.open.add(this);
    watchExit();
  }

  /** The size of the events that have no result yet. */
  get bufferedBytes(): number {
    return this.#outbox.bytes;
  }

  /**
   * Queues an event, and returns its id. Events without `id` and `time` sort in the order of these calls.
   * It throws `BufferFullError` if there is no room: to slow down instead, await `ready` before each call.
   */
  send(stream: string, data: unknown, options: EventOptions = {}): string {
    if (this.#closed || isExiting()) {
      throw new InputError(isExiting() ? "the program exits, and can send no more events" : "the producer is closed");
    }
    checkOptions(options, eventOptionNames);
    const event = this.#host.encoder.encode(stream, data, options);
    if (this.bufferedBytes + event.bytes > this.#bufferBytes) {
      throw new BufferFullError(
        `the producer's buffer holds ${this.bufferedBytes} of ${this.#bufferBytes} bytes, and has no room for ${event.bytes} more: await ready(), or raise bufferBytes`,
      );
    }
    if (this.#outbox.unsettled.size === 0) {
      this.#progressMs = performance.now();
      holders.add(this.#holder);
    }
    const tally = this.#current;
    this.#outbox.add(this.#sent, event, (failure, bytes) => this.#record(tally, failure, bytes));
    this.#sent++;
    return event.id;
  }

  /** Waits until at least half of the buffer is free. */
  async ready(options: CallOptions = {}): Promise<void> {
    const scope = Scope.of(options.signal);
    if (!(await this.#outbox.results.until(() => this.bufferedBytes <= this.#bufferBytes / 2, scope))) {
      throw scope!.abortError();
    }
  }

  /**
   * Waits for the results of all events that were sent before the call. It throws `IncompleteError` if any of them
   * has failed, unless a flush that has ended before the call has reported that. A signal ends only the wait.
   */
  async flush(options: CallOptions = {}): Promise<void> {
    const scope = Scope.of(options.signal);
    const covered = [...this.#unreported.add(this.#current)];
    this.#current = new Tally(this.#failureRoom);
    if (!(await this.#outbox.settledBelow(this.#sent, scope))) {
      throw scope!.abortError(true);
    }
    for (const tally of covered) {
      this.#unreported.delete(tally);
      tally.release();
    }
    Tally.sum(covered).throwIfFailed();
  }

  /** Refuses further events, and flushes. If the signal ends the wait, the producer gives up on the remaining events. */
  async close(options: CallOptions = {}): Promise<void> {
    const scope = new Scope(Scope.of(options.signal));
    this.#closed = true;
    const flushed = this.flush();
    scope.onEnd(() => this.#abandon(scope.abortError()));
    try {
      await flushed;
    } finally {
      scope.end();
      this.#host.open.delete(this);
    }
  }

  /** Keeps a finished program running for a last while. After any progress, the next outage begins a new wait. */
  #linger(ms: number): void {
    const progressMs = this.#progressMs;
    this.#lingering = setTimeout(() => {
      if (this.#progressMs === progressMs) {
        this.#abandon(new ConnectionError("the program ends during an outage"));
      }
    }, ms);
  }

  /** Gives up on the remaining events. Their error also says why they were waiting. */
  #abandon(error: DunlinError): void {
    if (this.#lastError !== undefined) {
      error.message += `; the last failure: ${this.#lastError.message}`;
    }
    this.#outbox.unsettled.forEach((pending) => pending.settle(error));
  }

  #record(tally: Tally, failure: Failure | undefined, bytes: number): void {
    tally.add(failure, bytes);
    if (this.#outbox.unsettled.size === 0) {
      holders.delete(this.#holder);
      clearTimeout(this.#lingering);
      this.#lastError = undefined;
    }
    if (failure === undefined) {
      this.#progressMs = performance.now();
      this.#toldOfOutage = false;
    } else {
      notify(this.#onError, failure);
    }
  }

  #warn({ event, error }: Failure): void {
    if (performance.now() - this.#warnedMs >= warnEveryMs) {
      this.#warnedMs = performance.now();
      process.emitWarning(`a producer gives up on an event of ${JSON.stringify(event?.stream)}, and perhaps on more: ${error.message}`, "DunlinWarning");
    }
  }
}

function reportLoss(events: Encoded[]): void {
  writeStderr(`dunlindb: the program exits before ${events.length} events were acknowledged, so they may be lost\n`);
}

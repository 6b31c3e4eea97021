import { IncompleteError, messageOf, notify } from "../core/errors.js";
import { type CallOptions, checkName, checkOptions, optionalText } from "../core/input.js";
import { RawJson } from "../core/json.js";
import { Producer, type ProducerHost, type ProducerOptions } from "./producer.js";

/** How long an outage delays the end of a program. pino waits ten seconds for a transport. */
export const lingerMs = 5000;
/** Programs exit in the callback of a flush, and pino passes no signal that could end the wait. */
const flushMsMax = 60_000;

export interface LogOptions extends Omit<ProducerOptions, "onError"> {
  /** The type of all events. */
  type?: string | undefined;
  /** Gets the lines that Dunlin has not acknowledged, each after a line with the reason if that is new; by default stderr. */
  fallback?: { write(text: string): unknown } | undefined;
}

/**
 * A destination for pino, or for any logger that writes whole lines. Each line becomes an event: JSON as it is,
 * and other text as a string.
 *
 * Writing never blocks and never throws. A line goes to the fallback if the buffer is full, if the line is refused
 * or given up on, or if the program exits before the acknowledgement. A program that has nothing else to do waits
 * five seconds for an outage to end, unless `retryFor` is given.
 */
export class LogDestination {
  /** By this field, pino tells a destination from its options. */
  readonly writable = true;
  readonly #producer: Producer;
  readonly #open: ProducerHost["open"];
  readonly #stream: string;
  readonly #type: string | undefined;
  readonly #fallback: { write(text: string): unknown };
  #lastReason = "";

  /** @internal */
  constructor(host: ProducerHost, stream: string, options: LogOptions) {
    checkOptions(options, ["type", "fallback", "w", "bufferBytes", "retryFor"]);
    const { type, fallback = process.stderr, ...rest } = options;
    this.#stream = checkName("stream", stream);
    this.#type = optionalText("type", type);
    this.#fallback = fallback;
    this.#producer = new Producer(
      { ...host, open: new Set() }, // the client closes this destination instead, which does not throw
      { ...rest, onError: ({ event, error }) => this.#divert((event?.data as RawJson).text, error.name, error.message) },
      {
        lingerMs: options.retryFor === undefined ? lingerMs : undefined,
        report: (events) => events.forEach(({ json }) => this.#divert(json, "exit", "the program exits before their acknowledgement")),
      },
    );
    this.#open = host.open.add(this);
  }

  write(text: string | Uint8Array): boolean {
    const lines = (typeof text === "string" ? text : Buffer.from(text).toString()).split(/\r?\n/);
    for (const line of lines.filter(Boolean)) {
      try {
        this.#producer.send(this.#stream, dataOf(line), { type: this.#type });
      } catch (error) {
        this.#divert(line, (error as Error).name, messageOf(error));
      }
    }
    return true;
  }

  /**
   * Serves pino's `logger.flush(callback)`. The callback gets an error if the producer has given up on a line,
   * or if lines still wait after a minute. Those stay in the buffer.
   */
  flush(callback?: (error?: Error) => void): void {
    this.#producer.flush({ signal: AbortSignal.timeout(flushMsMax) }).then(
      () => notify(callback, undefined),
      (error: Error) => notify(callback, error),
    );
  }

  /** As `Producer.close`, but failed lines are no error, since the fallback has them. Later lines go there too. */
  async close(options: CallOptions = {}): Promise<void> {
    try {
      await this.#producer.close(options);
    } catch (error) {
      if (!(error instanceof IncompleteError)) {
        throw error;
      }
    }
    this.#open.delete(this);
  }

  #divert(line: string, reason: string, message: string): void {
    const heading = reason === this.#lastReason ? "" : `dunlindb: these log lines may be missing from ${JSON.stringify(this.#stream)}: ${message}\n`;
    this.#lastReason = reason;
    notify((text) => this.#fallback.write(text), `${heading}${line}\n`);
  }
}

function dataOf(line: string): unknown {
  try {
    return new RawJson(line);
  } catch {
    return line;
  }
}

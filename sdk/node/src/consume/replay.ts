// A replay deletes nothing. After each letter it appends a record to the dead-letter stream, and the next replay,
// on any machine, leaves that letter out. A crash between the handler and the record repeats one event.
import { hasStatus, InputError, messageOf, notify, ReplayError } from "../core/errors.js";
import { checkId, timeOfId } from "../core/ids.js";
import { checkCallback, checkFlag, checkGroup, checkOptions, optionalText } from "../core/input.js";
import { Scope } from "../core/scope.js";
import { formatTime, type Time } from "../core/time.js";
import { isRejection } from "../net/retry.js";
import { StoredEvent } from "../read/event.js";
import { read } from "../read/pages.js";
import { type Connection, DeadLetterStream } from "./deadletter.js";
import { stopTimedOut } from "./lease.js";
import { decodeLetter, type WholeLetter } from "./letters.js";
import { checkDeadLetter, type Handler, logErrors } from "./options.js";
import { type DeadLetter, type Picked, Picker } from "./picker.js";
import { cutError, groupRequest } from "./protocol.js";
import { wishOf } from "./verdict.js";

export interface ReplayOptions {
  /** The stream with the group's dead letters. The user needs the rights to read it and to append to it. */
  deadLetter: string;
  /** The earliest time of a failure, or an age such as `"1h"`. */
  since?: Time | undefined;
  /** The end of the time range, which it excludes; or an age. */
  until?: Time | undefined;
  /** Picks the letters whose error contains this text. */
  error?: string | undefined;
  /** Also picks the letters that have been replayed. */
  again?: boolean | undefined;
  /** Only returns the letters: the handler is not called, and nothing is written. */
  dryRun?: boolean | undefined;
  /** Gets each failure after which the replay goes on. A handler's error is the `cause`. The default writes to stderr. */
  onError?: ((error: Error) => unknown) | undefined;
  /** Ends the replay with an `AbortError`. A running handler has 20 s to finish, before its own signal is aborted. */
  signal?: AbortSignal | undefined;
}

export interface ReplayResult {
  /** The picked letters: the newest of each event. */
  letters: DeadLetter[];
  /** The number of events that the handler has taken; 0 with `dryRun`. */
  replayed: number;
  /** The number of letters that were left out, because an earlier replay has finished them. */
  done: number;
}

const stopTimeoutMs = 20_000;
const forgetMax = 1000;

/** A failure after which the replay goes on with the next letter. */
class LetterFailure extends Error {}

export function readReplaySettings(group: string, handler: unknown, options: ReplayOptions) {
  checkOptions(options, ["deadLetter", "since", "until", "error", "again", "dryRun", "onError", "signal"]);
  checkCallback("the handler", handler ?? null);
  checkCallback("onError", options.onError);
  return {
    group: checkGroup(group),
    handler: handler as Handler,
    deadLetter: checkDeadLetter(options.deadLetter),
    range: { since: options.since, until: options.until },
    error: optionalText("error", options.error) ?? "",
    again: checkFlag("again", options.again),
    dryRun: checkFlag("dryRun", options.dryRun),
    onError: options.onError ?? logErrors(group),
  };
}

export class Replay {
  readonly #stream: DeadLetterStream;
  /** The handler and its record outlast a stop, so that an orderly stop repeats nothing. */
  readonly #working: Scope;

  constructor(
    private readonly connection: Connection,
    private readonly settings: ReturnType<typeof readReplaySettings>,
    private readonly wanted: Scope,
    lifetime: Scope,
  ) {
    this.#stream = new DeadLetterStream(connection, settings.group, settings.deadLetter);
    this.#working = new Scope(lifetime);
  }

  async run(): Promise<ReplayResult> {
    const stopListening = this.wanted.onEnd(() => this.#working.endAfter(stopTimeoutMs, stopTimedOut));
    try {
      const { picked, done } = await this.#plan();
      const due = this.settings.dryRun ? [] : picked;
      if (due.length > 0) {
        await this.#prepare(due);
        await this.#replayAll(due);
      }
      return { letters: picked.map(({ newest }) => newest), replayed: due.length, done };
    } finally {
      stopListening();
      this.#working.end();
    }
  }

  async #plan(): Promise<{ picked: Picked[]; done: number }> {
    const { cluster, encoder } = this.connection;
    const picker = new Picker(this.settings);
    for await (const event of read(cluster, this.wanted, encoder.clock.now(), this.#stream.name, { ...this.settings.range, r: "quorum" })) {
      picker.add(event);
    }
    return picker.pick();
  }

  /** Finds a missing right before the first event. It then tells the group that the next failure of these events needs a new letter. */
  async #prepare(picked: Picked[]): Promise<void> {
    const refusal = await this.#stream.probe(this.wanted);
    if (refusal !== undefined) {
      refusal.message = `a replay records its progress in the dead-letter stream: ${refusal.message}`;
      throw refusal;
    }
    try {
      for (let i = 0; i < picked.length; i += forgetMax) {
        const keys = picked.slice(i, i + forgetMax).map(({ key }) => key);
        const request = groupRequest("POST", this.settings.group, "/forget", { keys });
        await this.connection.cluster.send(this.wanted, request, ({ body }): unknown => JSON.parse(body.toString()));
      }
    } catch (error) {
      // A dropped group remembers no letters.
      if (!isRejection(error) || !hasStatus(error, 404)) {
        throw error;
      }
    }
  }

  async #replayAll(all: Picked[]): Promise<void> {
    let replayed = 0;
    let failed = 0;
    let lastFailure: Error | undefined;
    for (const picked of all) {
      try {
        await this.#replayOne(picked);
        replayed++;
      } catch (thrown) {
        if (this.wanted.ended) {
          throw this.wanted.abortError(true);
        }
        failed++;
        const goesOn = thrown instanceof LetterFailure;
        const { id, stream } = picked.newest;
        lastFailure = new Error(`dead letter ${id}, of stream ${JSON.stringify(stream)}: ${messageOf(thrown)}`, { cause: goesOn ? thrown.cause : thrown });
        if (!goesOn) {
          break;
        }
        notify(this.settings.onError, lastFailure);
      }
    }
    if (failed > 0) {
      throw new ReplayError(replayed, failed, all.length - replayed - failed, lastFailure);
    }
  }

  async #replayOne(picked: Picked): Promise<void> {
    const letter = await this.#read(picked.newest.id);
    try {
      await this.#call(letter);
    } catch (cause) {
      if (this.wanted.ended || wishOf(cause) === "later") {
        throw cause;
      }
      await this.#parkAgain(picked, letter, messageOf(cause));
      throw new LetterFailure(`the event has failed again, and has a new dead letter: ${messageOf(cause)}`, { cause });
    }
    await this.#record(picked);
  }

  /** Returns a letter with its event's data, which the plan does not keep in memory. */
  async #read(id: string): Promise<WholeLetter> {
    try {
      const letter = decodeLetter(await this.#stream.read(this.wanted, id));
      if (letter === undefined) {
        throw new LetterFailure("its data is not that of a dead letter: delete the letter, or pick other times");
      }
      if (letter.dataId !== "") {
        letter.event.json = await this.#stream.read(this.wanted, checkId("data_id", letter.dataId));
      }
      return letter;
    } catch (cause) {
      const isFaultOfLetter = isRejection(cause) || cause instanceof InputError;
      throw isFaultOfLetter ? new LetterFailure(`cannot read the letter or its event's data: ${messageOf(cause)}`, { cause }) : cause;
    }
  }

  async #call({ event, facts }: WholeLetter): Promise<void> {
    const { handler } = this.settings;
    const controller = new AbortController();
    const stopListening = this.#working.onEnd(() => controller.abort(this.#working.reason));
    try {
      const events = [new StoredEvent(event, this.connection.cluster.config)];
      await handler(events, { part: facts.part, token: 0n, attempt: facts.attempts + 1, signal: controller.signal });
      controller.signal.throwIfAborted(); // the handler may have left its work at the signal
    } finally {
      stopListening();
    }
  }

  /** Appends the new letter before it records the old letter, so that a crash loses neither. */
  async #parkAgain(picked: Picked, { event, facts }: WholeLetter, error: string): Promise<void> {
    const now = this.connection.encoder.clock.now();
    const earliest = timeOfId(picked.newest.id) + 1n; // the old letter may come from a clock that is ahead
    const next = { key: picked.key, time: formatTime(now > earliest ? now : earliest) };
    try {
      await this.#stream.append(this.#working, next, event, { ...facts, attempts: facts.attempts + 1, error: cutError(error), replaces: picked.ids });
    } catch (cause) {
      throw new Error(`cannot replace the letter: ${messageOf(cause)}; the handler's error: ${error}`, { cause });
    }
    await this.#record(picked);
  }

  async #record({ ids }: Picked): Promise<void> {
    try {
      for (const id of ids) {
        await this.#stream.record(this.#working, id);
      }
    } catch (cause) {
      throw new Error(`cannot record the replay, so the next replay repeats this event: ${messageOf(cause)}`, { cause });
    }
  }
}

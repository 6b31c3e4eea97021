import type { Connection } from "./consume/deadletter.js";
import { type ConsumeOptions, type Handler, readSettings } from "./consume/options.js";
import { readReplaySettings, Replay, type ReplayOptions, type ReplayResult } from "./consume/replay.js";
import { Worker } from "./consume/worker.js";
import { InputError } from "./core/errors.js";
import { type CallOptions, checkCallback, checkOptions, levelText, mapList, type WriteOptions } from "./core/input.js";
import type { ReceiptOptions } from "./core/receipt.js";
import { Condition, Scope } from "./core/scope.js";
import type { Ticks, Time } from "./core/time.js";
import { Eraser, type Erasure, type ErasuresOptions, listErasures } from "./erasures.js";
import * as groups from "./groups.js";
import * as kv from "./kv.js";
import { Cluster } from "./net/cluster.js";
import { type Config, type ConnectOptions, readConfig } from "./net/config.js";
import type { StoredEvent } from "./read/event.js";
import { read, type ReadOptions } from "./read/pages.js";
import { type EventRef, PointRead, PointReader } from "./read/points.js";
import { type MetricOptions, query, queryMetric, type QueryOptions, type Series } from "./read/query.js";
import { tail, type TailOptions, type Watermark } from "./read/tail.js";
import { deleteStream, type DeleteStreamOptions, listStreams, type ListStreamsOptions, type Stream } from "./streams.js";
import { Appender } from "./write/append.js";
import type { Delete, Put } from "./write/change.js";
import { appendIf, type AppendIfOptions, appendManyIf, type AppendManyIfOptions, type NextEvent } from "./write/conditional.js";
import { type Appended, appended, Encoder, eventOptionNames, type EventOptions, type NewEvent } from "./write/encode.js";
import { LogDestination, type LogOptions } from "./write/logs.js";
import { appendMany, type AppendManyOptions } from "./write/many.js";
import { Producer, type ProducerHost, type ProducerOptions } from "./write/producer.js";
import { Sender } from "./write/sender.js";

export interface AppendOptions extends EventOptions, WriteOptions, ReceiptOptions {}

/** Makes a client, which a whole program should share. It checks the options, and connects at the first call. */
export function connect(options: ConnectOptions = {}): Client {
  return new Client(readConfig(options, process.env));
}

/**
 * A client of one cluster. A call tries one node after another when a connection fails, or the response
 * is 429, 502, 503 or 504. Each call sees the order of the client's earlier writes, on any node.
 */
export class Client {
  readonly #cluster: Cluster;
  readonly #encoder = new Encoder();
  readonly #sender: Sender;
  readonly #appender: Appender;
  readonly #points: PointReader;
  readonly #values: kv.Values;
  /** Ends as `close` begins, which stops the workers. */
  readonly #open = new Scope();
  /** Ends as `close` finishes, which aborts all that still runs. */
  readonly #lifetime = new Scope();
  readonly #producers: ProducerHost["open"] = new Set();
  readonly #workers = new Set<Promise<unknown>>();
  readonly #callEnded = new Condition();
  #calls = 0;
  #refusesCalls = false;

  /** @internal */
  constructor(config: Config) {
    this.#cluster = new Cluster(config);
    this.#sender = new Sender(this.#cluster);
    this.#appender = new Appender(this.#sender, this.#lifetime);
    this.#points = new PointReader(this.#cluster, this.#lifetime);
    this.#values = new kv.Values(this.#cluster, this.#lifetime);
  }

  /**
   * Stores one event. The event gets its id before the first attempt, so no retry stores it twice.
   * Concurrent calls share requests, and each has its own result. A read has them in the order of the calls,
   * but a tail or a group may not. See `stringify` for what `data` may hold.
   */
  append(stream: string, data: unknown, options: AppendOptions = {}): Promise<Appended> {
    return this.#call(options, async (scope) => {
      checkOptions(options, [...eventOptionNames, "w", "onReceipt", "signal"]);
      const event = this.#encoder.encode(stream, data, options);
      await this.#appender.append(scope, event, levelText("w", options.w), checkCallback("onReceipt", options.onReceipt));
      return appended(event);
    });
  }

  /**
   * Stores events of any streams, from a source of any length, and returns their number. It is not atomic, and
   * its requests overlap: a read has the events in order, but a tail or a group may not. A producer keeps that order too.
   *
   * An invalid or superseded event fails alone. After any other failure the rest of the source is not read. Either way
   * the call throws `IncompleteError`, whose `stored` and `failed` add up to the events that were read.
   */
  appendMany(events: Iterable<NewEvent> | AsyncIterable<NewEvent>, options: AppendManyOptions = {}): Promise<number> {
    return this.#call(options, (scope) => appendMany(this.#sender, this.#encoder, scope, events, options));
  }

  /**
   * Stores an event if `last` is still the stream's last event, and else throws `ConditionFailedError`.
   *
   * After a lost response, the retry finds out whether the event was stored. If no retry gets through, the
   * error has `mayBeApplied`: repeat the call with the same `last`, and the error's `eventId` as `id`.
   */
  appendIf(stream: string, data: unknown, options: AppendIfOptions): Promise<Appended> {
    return this.#call(options, (scope) => appendIf(this.#cluster, this.#encoder, scope, stream, data, options));
  }

  /** As `appendIf`, for up to 1,000 events and 2 MiB, which are stored all or not at all. It returns the last event's id and time. */
  appendManyIf(stream: string, events: readonly NextEvent[], options: AppendManyIfOptions): Promise<Appended> {
    return this.#call(options, (scope) => appendManyIf(this.#cluster, this.#encoder, scope, stream, events, options));
  }

  /** Makes an event's id in advance, for a program that stores it before the append. */
  newId(time?: Time): string {
    return this.#encoder.newId(time);
  }

  /** Deletes all events that have been written to one stream, or those before a time. Later appends are visible. */
  deleteStream(stream: string, options: DeleteStreamOptions = {}): Promise<void> {
    return this.#call(options, (scope) => deleteStream(this.#cluster, scope, this.#encoder.clock.now(), stream, options));
  }

  /**
   * Deletes all that was written to a stream before the call, as `dunlin stream erase` does. It has no undo. The cluster
   * then removes the events' copies and bytes by itself: `erasures` shows how far it is. After an error, repeat the call.
   *
   * It deletes nothing while a member runs release 0.7, or if the name ends in a star and has no events, but would
   * match other streams as a pattern.
   */
  eraseStream(stream: string, options: WriteOptions = {}): Promise<Erasure> {
    return this.#call(options, (scope) => new Eraser(this.#cluster, scope, options).erase("stream", stream));
  }

  /**
   * Erases all streams whose names begin with a prefix, even deleted ones, as `eraseStream` erases one. All members
   * must be up, and the user needs to read and write the prefix. An empty prefix is refused.
   */
  erasePrefix(prefix: string, options: WriteOptions = {}): Promise<Erasure> {
    return this.#call(options, (scope) => new Eraser(this.#cluster, scope, options).erase("prefix", prefix));
  }

  /** Returns the running erasures, and those that have ended in the last week, oldest first. */
  erasures(options: ErasuresOptions = {}): Promise<Erasure[]> {
    return this.#call(options, (scope) => listErasures(this.#cluster, scope, options));
  }

  /** Yields streams by name, and requests pages as they are needed. */
  listStreams(options: ListStreamsOptions = {}): AsyncGenerator<Stream, void> {
    return this.#iterate(options, (scope) => listStreams(this.#cluster, scope, options));
  }

  /** Yields a stream's events by time, and requests pages as they are needed. */
  read<T = unknown>(stream: string, options: ReadOptions = {}): AsyncGenerator<StoredEvent<T>, void> {
    return this.#iterate(options, (scope, now) => read<T>(this.#cluster, scope, now, stream, options));
  }

  /** Yields the matches of a LogQL log query, by default of all time. Quote users' text with JSON.stringify. */
  query<T = unknown>(logql: string, options: QueryOptions = {}): AsyncGenerator<StoredEvent<T>, void> {
    return this.#iterate(options, (scope, now) => query<T>(this.#cluster, scope, now, logql, options));
  }

  /** Runs a LogQL metric query, such as `sum by (type) (count_over_time({stream="orders"}[1h]))`. */
  queryMetric(logql: string, options: MetricOptions = {}): Promise<Series[]> {
    return this.#call(options, (scope) => queryMetric(this.#cluster, scope, this.#encoder.clock.now(), logql, options));
  }

  /**
   * Yields events as they are written, and watermarks between them, until the loop is left or the signal aborts.
   *
   * If a connection breaks, the tail resumes from the last watermark at another node, and the events after that
   * watermark come again. Once a node has served the tail, it waits out any outage.
   */
  tail<T = unknown>(options: TailOptions): AsyncGenerator<StoredEvent<T> | Watermark, void> {
    return this.#iterate(options, (scope, now) => tail<T>(this.#cluster, scope, now, options));
  }

  /** Returns a key's value, or undefined if it has none. Concurrent calls share requests. */
  get(bucket: string, key: string, options: kv.GetOptions & ReceiptOptions = {}): Promise<kv.Value | undefined> {
    return this.#call(options, async (scope) => {
      checkOptions(options, ["r", "onReceipt", "signal"]);
      const r = levelText("r", options.r);
      const onReceipt = checkCallback("onReceipt", options.onReceipt);
      const read = PointRead.ofValue(bucket, key);
      if (onReceipt === undefined) {
        await this.#points.read(scope, read, r, options.signal !== undefined);
      } else {
        await this.#points.readWithReceipt(scope, read, r, onReceipt);
      }
      return read.value;
    });
  }

  /** Returns the value of each key, or undefined, with few requests. The keys are not read at one moment. */
  getMany(bucket: string, keys: Iterable<string>, options: kv.GetOptions = {}): Promise<(kv.Value | undefined)[]> {
    return this.#call(options, async (scope) => {
      const reads = mapList("keys", keys, (key) => PointRead.ofValue(bucket, key));
      await this.#points.readMany(scope, reads, readLevel(options));
      return reads.map((read) => read.value);
    });
  }

  /** Returns the event of each stream and id, or undefined, as `getMany` returns values. */
  readEvents<T = unknown>(events: Iterable<EventRef>, options: kv.GetOptions = {}): Promise<(StoredEvent<T> | undefined)[]> {
    return this.#call(options, async (scope) => {
      const reads = mapList("events", events, (ref) => PointRead.ofEvent(ref));
      await this.#points.readMany(scope, reads, readLevel(options));
      return reads.map((read) => read.event as StoredEvent<T> | undefined);
    });
  }

  /**
   * Stores a value. If a condition does not hold, it throws `ConditionFailedError`. A write with a condition is
   * not retried once it may have been applied: its error then has `mayBeApplied`.
   *
   * Concurrent puts and deletes without a condition share requests. Without `ttl` or `expires`, the value is
   * permanent, even if it replaces one that expires.
   */
  put(bucket: string, key: string, value: string | Uint8Array, options: kv.PutOptions = {}): Promise<kv.Written> {
    return this.#call(options, (scope) => this.#values.put(scope, bucket, key, value, options));
  }

  /** Deletes a key. A condition works as in `put`. */
  delete(bucket: string, key: string, options: kv.DeleteOptions = {}): Promise<void> {
    return this.#call(options, (scope) => this.#values.delete(scope, bucket, key, options));
  }

  /**
   * Puts and deletes values of any buckets with few requests, and returns their number. It is not atomic.
   *
   * If the client refuses an item, or two items have one key, it throws `InputError` and sends nothing. If writes fail,
   * it throws `WritesFailedError`, or `AbortError` after an abort. Both have `results`, with an entry for each write.
   * A write that fails does not stop the others, unless all writes of a request fail in an outage, at the login, or for an invalid `w`.
   */
  putMany(writes: Iterable<Put | Delete>, options: WriteOptions = {}): Promise<number> {
    return this.#call(options, (scope) => this.#values.putMany(scope, writes, options));
  }

  /** Yields keys in no useful order. Every listing scans all buckets, so it suits maintenance, and not the path of a request. */
  listKeys(options: kv.ListKeysOptions = {}): AsyncGenerator<kv.Key, void> {
    return this.#iterate(options, (scope) => kv.listKeys(this.#cluster, scope, options));
  }

  /**
   * Creates a consumer group. A group that exists with the same settings, apart from `from`, keeps its cursors, so
   * a program may call this at each start. Other settings give a `BadRequestError` with the status 409.
   */
  createGroup(group: string, options: groups.CreateGroupOptions): Promise<groups.CreatedGroup> {
    return this.#call(options, (scope) => groups.create(this.#cluster, scope, this.#encoder.clock.now(), group, options));
  }

  /** Returns a group's settings, lag, waiting events and stalls. A missing group gives a `ResponseError` with the status 404. */
  showGroup(group: string, options: CallOptions = {}): Promise<groups.Group> {
    return this.#call(options, (scope) => groups.show(this.#cluster, scope, group, options));
  }

  /** Moves a group's cursors to `"start"`, `"now"`, an ingest time or an age, or one part's to a cursor. Running workers follow. */
  seekGroup(group: string, to: Time, options: groups.PartOptions = {}): Promise<groups.Group> {
    return this.#call(options, (scope) => groups.seek(this.#cluster, scope, this.#encoder.clock.now(), group, to, options));
  }

  /** Gives a new budget of dead letters to the parts that wait at their limit, and returns their numbers. */
  resumeGroup(group: string, options: groups.PartOptions = {}): Promise<number[]> {
    return this.#call(options, (scope) => groups.resume(this.#cluster, scope, group, options));
  }

  /**
   * Stops a group's deliveries, and replaces an earlier pause. Within seconds, the workers finish their batches
   * and stand by. Retention does not wait for the group.
   */
  pauseGroup(group: string, options: groups.PauseOptions = {}): Promise<groups.Group> {
    return this.#call(options, (scope) => groups.pause(this.#cluster, scope, group, options));
  }

  /** Ends a group's pause, if it has one. */
  unpauseGroup(group: string, options: CallOptions = {}): Promise<groups.Group> {
    return this.#call(options, (scope) => groups.unpause(this.#cluster, scope, group, options));
  }

  /**
   * Deletes a group and its cursors, which ends its workers. No event is deleted. It returns false if there was
   * no such group, as after a retry whose first response was lost.
   */
  dropGroup(group: string, options: CallOptions = {}): Promise<boolean> {
    return this.#call(options, (scope) => groups.drop(this.#cluster, scope, group, options));
  }

  /**
   * Runs a worker of a consumer group, until its signal aborts or the client is closed.
   *
   * For each part that the worker owns, the handler gets one batch after another. A batch is committed after the
   * handler has resolved, so an event may come again after a crash. A handler that blocks the event loop for
   * longer than the group's lease loses its part.
   *
   * The call rejects if its first request fails, the group is dropped, the user loses access, the last commit
   * fails, or `stopTimeout` interrupts a batch. A handler that ignores its signal may then still be running.
   * The worker waits out all other failures.
   */
  async consume<T = unknown>(group: string, handler: Handler<T>, options: ConsumeOptions = {}): Promise<void> {
    const settings = readSettings(group, handler, options);
    await this.#work(options, (connection, wanted) => new Worker(connection, settings, wanted, this.#lifetime).run());
  }

  /**
   * Calls a handler with the event of each dead letter that no replay has finished, as a batch of one whose token is 0.
   *
   * An event that fails again gets a new letter, and the call throws `ReplayError` after the other letters.
   * `RetryLater` ends the replay at once with that error, and leaves the letter as it is.
   */
  async replay<T = unknown>(group: string, handler: Handler<T>, options: ReplayOptions): Promise<ReplayResult> {
    const settings = readReplaySettings(group, handler, options);
    return await this.#work(options, (connection, wanted) => new Replay(connection, settings, wanted, this.#lifetime).run());
  }

  /** Makes a producer, whose `send` does not wait for the cluster. */
  producer(options: ProducerOptions = {}): Producer {
    return new Producer(this.#producerHost(), options);
  }

  /** Makes a destination that appends a logger's lines to a stream: `pino(db.logDestination("logs/shop"))`. */
  logDestination(stream: string, options: LogOptions = {}): LogDestination {
    return new LogDestination(this.#producerHost(), stream, options);
  }

  /**
   * Stops workers and replays, closes the producers, waits for the calls in progress, and then aborts reads, queries and
   * tails. It throws if a producer does, but not for a log destination's lines. A signal cuts the waiting short,
   * and aborts all that is left.
   *
   * A program ends without this call too: idle connections do not keep it running.
   */
  async close(options: CallOptions = {}): Promise<void> {
    const closed = new Error("the client is closed");
    const stopListening = Scope.of(options.signal)?.onEnd(() => this.#lifetime.end(closed));
    this.#open.end(closed);
    if (this.#workers.size > 0) {
      await Promise.allSettled(this.#workers); // their handlers may still make calls
    }
    this.#refusesCalls = true;
    const flushes = await Promise.allSettled([...this.#producers].map((producer) => producer.close()));
    await this.#callEnded.until(() => this.#calls === 0, this.#lifetime);
    stopListening?.();
    this.#lifetime.end(closed);
    this.#cluster.close();
    const failed = flushes.find((result) => result.status === "rejected");
    if (failed !== undefined) {
      throw failed.reason;
    }
  }

  #checkOpen(): void {
    if (this.#refusesCalls) {
      throw new InputError("the client is closed");
    }
  }

  #producerHost(): ProducerHost {
    this.#checkOpen();
    return { config: this.#cluster.config, sender: this.#sender, encoder: this.#encoder, lifetime: this.#lifetime, open: this.#producers };
  }

  #scope(options: CallOptions | undefined): Scope {
    this.#checkOpen();
    return new Scope(this.#lifetime, Scope.of(options?.signal));
  }

  async #call<T>(options: CallOptions, run: (scope: Scope) => Promise<T>): Promise<T> {
    const scope = this.#scope(options);
    this.#calls++;
    try {
      return await run(scope);
    } finally {
      scope.end();
      this.#calls--;
      this.#callEnded.changed();
    }
  }

  /** Runs a call that has a handler. `close` stops it first, since the handler may make other calls. */
  async #work<T>(options: CallOptions, run: (connection: Connection, wanted: Scope) => Promise<T>): Promise<T> {
    this.#checkOpen();
    const wanted = new Scope(this.#open, Scope.of(options.signal));
    const running = run({ cluster: this.#cluster, appender: this.#appender, encoder: this.#encoder }, wanted);
    this.#workers.add(running);
    try {
      return await running;
    } finally {
      this.#workers.delete(running);
      wanted.end();
    }
  }

  async *#iterate<T>(options: CallOptions, run: (scope: Scope, now: Ticks) => AsyncIterable<T>): AsyncGenerator<T, void> {
    const scope = this.#scope(options);
    try {
      yield* run(scope, this.#encoder.clock.now());
    } finally {
      scope.end();
    }
  }
}

function readLevel(options: kv.GetOptions): string | undefined {
  checkOptions(options, ["r", "signal"]);
  return levelText("r", options.r);
}

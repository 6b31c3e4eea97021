// The public surface of the package. Its folders, each of which uses only those above it:
//
//   core     errors, ids, times, JSON, cancellation
//   net      requests with failover, and the cluster's clock
//   write    appends, puts, producers and the log destination
//   read     reads, queries and tails
//   consume  the worker of a consumer group, and replays
export { type AppendOptions, type Client, connect } from "./client.js";
export type { BatchInfo, ConsumeOptions, Handler } from "./consume/options.js";
export type { DeadLetter } from "./consume/picker.js";
export type { ReplayOptions, ReplayResult } from "./consume/replay.js";
export { Park, RetryLater } from "./consume/verdict.js";
export {
  AbortError,
  BadRequestError,
  BufferFullError,
  ConditionFailedError,
  ConnectionError,
  DunlinError,
  type Failure,
  IncompleteError,
  InputError,
  LoginError,
  PermissionError,
  type Problem,
  ReplayError,
  ResponseError,
  SupersededError,
  UnavailableError,
  WritesFailedError,
} from "./core/errors.js";
export type { CallOptions, Level, WriteOptions } from "./core/input.js";
export { parse, RawJson, stringify } from "./core/json.js";
export type { Receipt, ReceiptOptions, Replica } from "./core/receipt.js";
export type { Duration, Time } from "./core/time.js";
export type { Erasure, ErasuresOptions } from "./erasures.js";
export type { CreatedGroup, CreateGroupOptions, Group, GroupPosition, PartOptions, PauseOptions } from "./groups.js";
export type { DeleteOptions, GetOptions, Key, ListKeysOptions, PutOptions, Value, Written } from "./kv.js";
export type { ConnectOptions } from "./net/config.js";
export type { StoredEvent } from "./read/event.js";
export type { ReadOptions } from "./read/pages.js";
export type { EventRef } from "./read/points.js";
export type { Pushed } from "./read/pushed.js";
export type { MetricOptions, QueryOptions, Series } from "./read/query.js";
export type { TailOptions, Watermark } from "./read/tail.js";
export type { DeleteStreamOptions, ListStreamsOptions, Stream } from "./streams.js";
export { transport as default, type TransportOptions } from "./transport.js"; // pino loads the default export
export type { Delete, Put, ValueOptions } from "./write/change.js";
export type { AppendIfOptions, AppendManyIfOptions, NextEvent } from "./write/conditional.js";
export type { Appended, EventOptions, NewEvent } from "./write/encode.js";
export type { LogDestination, LogOptions } from "./write/logs.js";
export type { AppendManyOptions } from "./write/many.js";
export type { Producer, ProducerOptions } from "./write/producer.js";

import { asDunlinError, type Failure, InputError, notify, recallReplicas, refusesContent, SupersededError } from "../core/errors.js";
import { checkCallback, checkOptions, invalid, levelText, type WriteOptions } from "../core/input.js";
import type { Receipt } from "../core/receipt.js";
import type { Scope } from "../core/scope.js";
import { bulkLimits } from "./batcher.js";
import { type Encoded, type Encoder, eventOptionNames, type NewEvent } from "./encode.js";
import { Outbox } from "./outbox.js";
import { concernsAllEvents, type Sender } from "./sender.js";
import { failureBytesMax, Tally } from "./tally.js";

export interface AppendManyOptions extends WriteOptions {
  /** Gets each failed event at once, also at an abort. A source without an end needs it, since `failures` has a limit. */
  onError?: ((failure: Failure) => unknown) | undefined;
}

/** How far the source is read ahead of the acknowledgements. */
const windowBytes = 4 << 20;
/** About the size of the error of an event that could not be encoded. */
const errorBytes = 1024;

export async function appendMany(
  sender: Sender,
  encoder: Encoder,
  scope: Scope,
  source: Iterable<NewEvent> | AsyncIterable<NewEvent>,
  options: AppendManyOptions,
): Promise<number> {
  checkOptions(options, ["w", "onError", "signal"]);
  checkCallback("onError", options.onError);
  const w = levelText("w", options.w);
  if (typeof source !== "object" || source === null || !(Symbol.iterator in source || Symbol.asyncIterator in source)) {
    throw invalid("events", source, "give an array or another iterable of {stream, data}");
  }
  const roomBytes = Array.isArray(source) ? Infinity : failureBytesMax;
  const tally = new Tally({ bytes: options.onError ? 0 : roomBytes });
  let stopped = false;
  let receipt: Receipt | undefined;
  const record = (failure: Failure | undefined, bytes: number) => {
    tally.add(failure, bytes);
    if (failure !== undefined) {
      stopped ||= !isFaultOfEvent(failure);
      receipt ??= failure.error.receipt;
      notify(options.onError, failure);
    }
  };
  const outbox = new Outbox(bulkLimits, (events) => sender.send(scope, events, { w }));

  let index = 0;
  const feed = async () => {
    for await (const event of source) {
      if (scope.ended) {
        return;
      }
      try {
        outbox.add(index, encode(encoder, event), record);
      } catch (error) {
        record({ index, error: asDunlinError(error) }, errorBytes);
      }
      index++;
      if (outbox.bytes >= windowBytes) {
        await outbox.results.until(() => outbox.bytes < windowBytes);
      }
      if (stopped) {
        return;
      }
    }
  };
  try {
    // An abort does not wait for a source that has no next event yet.
    await Promise.race([feed(), new Promise<void>((resolve) => scope.onEnd(resolve))]);
  } finally {
    await outbox.settledBelow(index); // also if the source throws, so that no write goes on after the call
  }
  if (scope.ended) {
    throw recallReplicas(scope.abortError(index > 0), receipt);
  }
  tally.throwIfFailed();
  return tally.stored;
}

/** Any other failure would probably hit the rest of the source too. */
function isFaultOfEvent({ error }: Failure): boolean {
  return error instanceof InputError || error instanceof SupersededError || (refusesContent(error) && !concernsAllEvents(error));
}

function encode(encoder: Encoder, event: NewEvent): Encoded {
  if (typeof event !== "object" || event === null) {
    throw invalid("the event", event, "give an object such as {stream, data}");
  }
  checkOptions<NewEvent & { kind?: unknown }>(event, ["stream", "data", ...eventOptionNames, "kind"]); // a stored event has a kind
  return encoder.encode(event.stream, event.data, event);
}

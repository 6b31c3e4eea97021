// Flushes the producers that hold events at the program's end. One listener serves all, since Node warns of more than ten.
import { writeSync } from "node:fs";
import { isMainThread } from "node:worker_threads";
import { Scope, sleep } from "../core/scope.js";
import type { Encoded } from "./encode.js";
import { type Backlog, canRescue, rescue } from "./rescue.js";
import { flushAtSignals, flushMs } from "./signals.js";

export interface Holder {
  /** The event loop has nothing left but background work. */
  onIdle(): void;
  backlog(): Backlog;
  /** Waits for the results of the present events, or for the end of the scope. */
  settled(scope: Scope): Promise<unknown>;
  /** The program ends now without these events, so only synchronous calls have an effect. */
  report(events: Encoded[]): void;
}

export const holders = new Set<Holder>();
let exiting = false;

/** Lets the lines that pino has taken before a signal reach its thread. */
const threadLagMs = 100;
/** A program that sends without a pause never has an empty buffer. */
const drainRounds = 3;
const fullPipePauseMs = 10;

export function isExiting(): boolean {
  return exiting;
}

/** Sends on the event loop, where `finish` cannot: the program goes on meanwhile, and may send more. */
async function drain(): Promise<void> {
  if (isMainThread && canRescue()) {
    return;
  }
  const scope = new Scope().endAfter(flushMs, undefined);
  await sleep(scope, isMainThread ? 0 : threadLagMs);
  for (let round = 0; round < drainRounds; round++) {
    await Promise.all([...holders].map((holder) => holder.settled(scope)));
  }
  scope.end();
}

function finish(ms: number): void {
  exiting = true;
  const all = [...holders];
  holders.clear();
  const left = rescue(all.map((holder) => holder.backlog()), ms);
  all.forEach((holder, i) => left[i]!.length > 0 && holder.report(left[i]!));
}

const onExit = () => finish(flushMs);

export function watchExit(): void {
  if (!process.listeners("exit").includes(onExit)) {
    process.on("exit", onExit);
    process.on("beforeExit", () => holders.forEach((holder) => holder.onIdle()));
    flushAtSignals({ drain, finish });
  }
}

/** A thread's process.stderr needs the main thread, which is blocked while the program exits. */
export function writeStderr(text: string): void {
  for (let rest = Buffer.from(text); rest.length > 0; ) {
    try {
      rest = rest.subarray(writeSync(2, rest));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EAGAIN") {
        throw error;
      }
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, fullPipePauseMs);
    }
  }
}

// Sends events when the event loop will not run again: a new thread does it, while this one blocks.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { Worker } from "node:worker_threads";
import type { Config } from "../net/config.js";
import directory from "./directory.cjs";
import type { Encoded } from "./encode.js";

/** The events that one producer holds, in order. */
export interface Backlog {
  config: Config;
  w: string | undefined;
  events: Encoded[];
}

/** What the thread gets. Its arrays are shared. */
export interface RescueJob {
  backlogs: (Omit<Backlog, "config"> & { config: Omit<Config, "nodes" | "parseData">; nodes: string[]; stored: Uint8Array })[];
  /** A flag for the start of the thread, and one for its end. */
  signs: Int32Array;
}

/** A busy machine may take seconds to start a thread. */
const startMsMax = 4000;
const threadFile = join(directory, "rescue-thread.js");

/** A bundler leaves the thread's file out. */
export function canRescue(): boolean {
  return directory !== "" && existsSync(threadFile);
}

/** Returns the events of each backlog that are not acknowledged within the time. */
export function rescue(backlogs: Backlog[], ms: number): Encoded[][] {
  const job: RescueJob = {
    backlogs: backlogs.map(({ config, w, events }) => ({
      config: { ...config, nodes: undefined, parseData: undefined },
      nodes: config.nodes.map(({ href }) => href),
      w,
      events,
      stored: new Uint8Array(new SharedArrayBuffer(events.length)),
    })),
    signs: new Int32Array(new SharedArrayBuffer(8)),
  };
  if (backlogs.length > 0 && ms > 0 && canRescue()) {
    try {
      new Worker(threadFile, { workerData: job, execArgv: [], env: { ...process.env, NODE_OPTIONS: "" } }).unref();
      if (Atomics.wait(job.signs, 0, 0, startMsMax) !== "timed-out") {
        Atomics.wait(job.signs, 1, 0, ms);
      }
    } catch {
      // The program may not start threads. The caller reports the events.
    }
  }
  return job.backlogs.map(({ events, stored }) => events.filter((_, i) => Atomics.load(stored, i) === 0));
}

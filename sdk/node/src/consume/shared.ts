import type { Cluster } from "../net/cluster.js";
import type { DeadLetterStream } from "./deadletter.js";
import type { Settings } from "./options.js";
import type { Turns } from "./turns.js";

/** What the readers of a worker share. */
export interface Shared {
  cluster: Cluster;
  settings: Settings;
  deadLetters: DeadLetterStream | undefined;
  turns: Turns;
  /** The stop timeout has ended a reader between a batch and its watermark. */
  interrupted: boolean;
  report(error: Error): void;
}

// The real timers and the real monotonic clock. A test may replace the global ones, as Jest's fake timers
// do, while the client talks to a real node. The file takes them once, because node:test also replaces those
// of node:timers.
import { performance as realPerformance } from "node:perf_hooks";
import * as timers from "node:timers";

export const { clearTimeout, setImmediate, setTimeout } = timers;
export const performance = realPerformance;

// Nodes up to release 0.5 send no reason codes. Only this file reads the wording of their messages.

import type { Problem } from "./errors.js";

/** Returns a problem's reason code, or the code that the words of an older node stand for. */
export function reasonOf(problem: Problem): string | undefined {
  if (typeof problem.reason === "string") {
    return problem.reason;
  }
  const isLogQuery = typeof problem.detail === "string" && problem.detail.startsWith("query is a log query");
  return isLogQuery ? "log_query" : undefined;
}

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

const listenerTexts = {
  admin: "This is the admin port of a Dunlin node",
  gossip: "this port is for gossip",
  cql: "the lowest supported version is 3 and the greatest is 5",
};

/** Reports whether a response to a probe comes from a certain listener of a node. */
export function isFrom(listener: keyof typeof listenerTexts, response: string): boolean {
  return response.includes(listenerTexts[listener]);
}

// Reads a JSON array of queries, and prints those that the grammar of Grafana's editor rejects.

import { json } from "node:stream/consumers";
import { parser } from "@grafana/lezer-logql";

/** @param {string} query */
function hasError(query) {
  const cursor = parser.parse(query).cursor();
  do {
    if (cursor.type.isError) {
      return true;
    }
  } while (cursor.next());
  return false;
}

const queries = /** @type {string[]} */ (await json(process.stdin));
console.log(JSON.stringify(queries.filter(hasError)));

// What the editor needs to know about a statement before the node sees it.

import { streamScopes } from "../permissions";
import type { Session } from "../types";

export const quoteText = (text: string) => `'${text.replaceAll("'", "''")}'`;

/** Returns the first word, in capitals. Comments are skipped as cql/parse skips them. */
function firstWord(statement: string): string {
  const tokens = /\/\*.*?\*\/|(?:--|\/\/)[^\r\n]*|(\w+)/gs;
  for (const [, word] of statement.matchAll(tokens)) {
    if (word) {
      return word.toUpperCase();
    }
  }
  return "";
}

/** Reports whether the statement removes a whole object or column, so that the editor has to ask first. */
export function destroys(statement: string): boolean {
  const verb = firstWord(statement);
  return verb === "DROP" || verb === "TRUNCATE" || (verb === "ALTER" && /\bDROP\b/i.test(statement));
}

/** Returns a statement that the user may run. An empty editor shows and runs it. */
export function exampleFor(session: Session): string {
  const scopes = streamScopes(session, "read");
  if (scopes.some(({ name }) => name === "")) {
    return "SELECT * FROM dunlin.events LIMIT 10";
  }
  const stream = scopes.find(({ prefix }) => !prefix);
  if (stream) {
    return `SELECT * FROM dunlin.events WHERE stream = ${quoteText(stream.name)} LIMIT 10`;
  }
  // A grant on a prefix names no stream that is sure to exist. Every user may read the schema.
  return "SELECT keyspace_name, table_name FROM system_schema.tables";
}

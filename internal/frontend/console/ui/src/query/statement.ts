// What the editor needs to know about a statement before the node sees it.

import { streamScopes } from "../permissions";
import type { Session } from "../types";
import { deletedRows, type KeyLookup } from "./deletes";
import { nameAt, qualified, tokensOf } from "./tokens";

export const quoteText = (text: string) => `'${text.replaceAll("'", "''")}'`;

/** A result stays on the screen after the editor was cleared. */
export const withoutPassword = (statement: string) => statement.replace(/(password\s*=?\s*)(?:'(?:[^']|'')*'?|\$\$.*?(?:\$\$|$))/gis, "$1'…'");

export interface Loss {
  /** Completes "This deletes". */
  what: string;
  /** An administrator can bring the rows back during the undo window. */
  undoable?: boolean;
}

/**
 * Says what a statement deletes, if that is a whole object, a column, or more than one row. The editor then has to ask first.
 * The keyspace is that of unqualified names.
 */
export async function lossOf(statement: string, keyspace: string | undefined, keyOf: KeyLookup): Promise<Loss | undefined> {
  const tokens = tokensOf(statement);
  const words = tokens.map((token) => token.toUpperCase());
  const [verb, kind = ""] = words;
  const isTable = kind === "TABLE" || kind === "COLUMNFAMILY";
  const name = nameAt(tokens, verb === "TRUNCATE" && !isTable ? 1 : 2);
  const table = qualified(name, keyspace);
  if (verb === "TRUNCATE") {
    return { what: `all rows of the table ${table}`, undoable: true };
  }
  if (verb === "DROP" && isTable) {
    return { what: `the table ${table}, with all its rows`, undoable: true };
  }
  if (verb === "DROP" && (kind === "KEYSPACE" || kind === "SCHEMA")) {
    return { what: `the keyspace ${name}, with all its tables and their rows`, undoable: true };
  }
  if (verb === "DROP") {
    return { what: `the ${kind.toLowerCase()} ${name}` };
  }
  if (verb === "ALTER" && words.includes("DROP")) {
    return { what: `the values of the dropped columns, in all rows of ${table}` };
  }
  if (verb === "ALTER" && isTable && (words.includes("'RETENTION'") || words.includes("$$RETENTION$$"))) {
    return { what: `the oldest rows of ${table}, if the new retention period is shorter` };
  }
  const what = verb === "DELETE" || verb === "BEGIN" ? await deletedRows(tokens, keyspace, keyOf) : undefined;
  return what ? { what } : undefined;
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

// What the editor needs to know about a statement before the node sees it.

import { streamScopes } from "../permissions";
import type { Session } from "../types";

export const quoteText = (text: string) => `'${text.replaceAll("'", "''")}'`;

const comments = String.raw`/\*.*?\*/|(?:--|//)[^\r\n]*`;
const quoted = String.raw`'(?:[^']|'')*'|"(?:[^"]|"")*"`;

/** Returns the words, quoted texts and signs of a statement. Comments are skipped as cql/parse skips them. */
function tokensOf(statement: string): string[] {
  const token = new RegExp(String.raw`${comments}|(${quoted}|\w+|\S)`, "gs");
  return [...statement.matchAll(token)].flatMap(([, text]) => text ?? []);
}

/** Reads the name after some keywords, such as DROP TABLE IF EXISTS. A quoted name keeps its case. */
function nameAt(tokens: string[], at: number): string {
  const start = tokens.slice(at, at + 2).join(" ").toUpperCase() === "IF EXISTS" ? at + 2 : at;
  const parts = tokens[start + 1] === "." ? [tokens[start], tokens[start + 2]] : [tokens[start]];
  return parts.map((part = "") => (part.startsWith('"') ? part.slice(1, -1).replaceAll('""', '"') : part.toLowerCase())).join(".");
}

export interface Loss {
  /** Completes "This deletes". */
  what: string;
  /** An administrator can bring the rows back during the undo window. */
  undoable?: boolean;
}

/** Says what a statement deletes, if that is a whole object, a column, or the oldest rows. The keyspace is that of unqualified names. */
export function lossOf(statement: string, keyspace?: string): Loss | undefined {
  const tokens = tokensOf(statement);
  const words = tokens.map((token) => token.toUpperCase());
  const [verb, kind = ""] = words;
  const isTable = kind === "TABLE" || kind === "COLUMNFAMILY";
  const name = nameAt(tokens, verb === "TRUNCATE" && !isTable ? 1 : 2);
  const table = keyspace && !name.includes(".") ? `${keyspace}.${name}` : name;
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
  if (verb === "ALTER" && isTable && words.includes("'RETENTION'")) {
    return { what: `the oldest rows of ${table}, if the new retention period is shorter` };
  }
  return undefined;
}

/** Reports whether the editor has to ask first. */
export const destroys = (statement: string) => lossOf(statement) !== undefined;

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

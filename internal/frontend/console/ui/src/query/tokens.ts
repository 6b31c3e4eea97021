// Splits CQL as internal/frontend/cql/parse does, as far as the editor's questions need it.

const comments = String.raw`/\*.*?\*/|(?:--|//)[^\r\n]*`;
const quoted = String.raw`'(?:[^']|'')*'|"(?:[^"]|"")*"|\$\$.*?\$\$`;
const uuid = String.raw`[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}`;

/** Returns the words, numbers, quoted texts and signs of a statement, without its comments. */
export function tokensOf(statement: string): string[] {
  const token = new RegExp(String.raw`${comments}|(${quoted}|${uuid}|\d+|\w+|[<>!]=|\S)`, "gis");
  return [...statement.matchAll(token)].flatMap(([, text]) => text ?? []);
}

/** A quoted name keeps its case. */
export const nameOf = (token = "") => (token.startsWith('"') ? token.slice(1, -1).replaceAll('""', '"') : token.toLowerCase());

/** Reads the name after some keywords, such as DROP TABLE IF EXISTS. */
export function nameAt(tokens: string[], at: number): string {
  const start = tokens.slice(at, at + 2).join(" ").toUpperCase() === "IF EXISTS" ? at + 2 : at;
  const parts = tokens[start + 1] === "." ? [tokens[start], tokens[start + 2]] : [tokens[start]];
  return parts.map((part) => nameOf(part)).join(".");
}

export const qualified = (name: string, keyspace?: string) => (keyspace && !name.includes(".") ? `${keyspace}.${name}` : name);

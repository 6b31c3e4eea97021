// Finds the DELETEs that can take more than one row. Only the table's primary key tells them from the others.

import { nameAt, nameOf, qualified } from "./tokens";

export interface PrimaryKey {
  partition: string[];
  clustering: string[];
}

/** Returns undefined for a table whose key is unknown. */
export type KeyLookup = (table: string) => Promise<PrimaryKey | undefined>;

interface Deletion {
  table: string;
  /** The tokens of its WHERE clause. */
  where: string[];
}

const endsWhere = ["IF", ";", "INSERT", "UPDATE", "DELETE", "APPLY"];

/** A DELETE that names columns is left out: like an UPDATE, it must name its rows. */
function deletionsOf(tokens: string[], keyspace?: string): Deletion[] {
  const deletions: Deletion[] = [];
  let open: Deletion | undefined;
  let inWhere = false;
  for (const [i, token] of tokens.entries()) {
    const word = token.toUpperCase();
    if (endsWhere.includes(word)) {
      open = undefined;
      inWhere = false;
    }
    if (word === "DELETE" && tokens[i + 1]?.toUpperCase() === "FROM") {
      open = { table: qualified(nameAt(tokens, i + 2), keyspace), where: [] };
      deletions.push(open);
    } else if (inWhere) {
      open?.where.push(token);
    }
    inWhere ||= word === "WHERE";
  }
  return deletions;
}

/** The columns that have one value, by a = 1 or (a, b) = (1, 2). */
function fixedColumns(where: string[]): string[] {
  return where.flatMap((token, i) => {
    if (token !== "=") {
      return [];
    }
    const start = where[i - 1] === ")" ? where.lastIndexOf("(", i) : i - 1;
    return where[start - 1]?.toUpperCase() === "TOKEN" ? [] : where.slice(start, i).map((name) => nameOf(name));
  });
}

/** The words for one such deletion, and for several. Undefined means a single row. */
function extentOf({ where }: Deletion, key?: PrimaryKey): [one: string, several: string] | undefined {
  if (!key) {
    return ["all matching rows", "all matching rows"];
  }
  const fixed = fixedColumns(where);
  const isFixed = (column: string) => fixed.includes(column);
  const onePartition = key.partition.every(isFixed);
  if (onePartition && key.clustering.every(isFixed)) {
    return undefined;
  }
  if (key.clustering.every(isFixed)) {
    return ["several rows", "several rows"];
  }
  if (where.some((token) => key.clustering.includes(nameOf(token)))) {
    return [onePartition ? "a range of rows" : "ranges of rows", "ranges of rows"];
  }
  const partitions = "all rows of several partitions";
  return [onePartition ? "all rows of a partition" : partitions, partitions];
}

/** Says what the DELETEs of a statement or a batch take. It returns undefined if each names one row. */
export async function deletedRows(tokens: string[], keyspace: string | undefined, keyOf: KeyLookup): Promise<string | undefined> {
  const keys = new Map<string, PrimaryKey | undefined>();
  const losses = new Map<string, string>();
  for (const deletion of deletionsOf(tokens, keyspace)) {
    const { table } = deletion;
    if (!keys.has(table)) {
      keys.set(table, await keyOf(table));
    }
    const extent = extentOf(deletion, keys.get(table));
    if (extent) {
      const [one, several] = [`${extent[0]} of ${table}`, `${extent[1]} of ${table}`];
      losses.set(several, losses.has(several) ? several : one);
    }
  }
  return losses.size > 0 ? new Intl.ListFormat("en").format(losses.values()) : undefined;
}

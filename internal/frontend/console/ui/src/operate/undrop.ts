// The requests that bring back an offline table.

import { post } from "../api";
import { count, plural } from "../format";

export interface OfflineTable {
  id: number;
  table: string;
  reason: "drop" | "drop_keyspace" | "truncate" | "replace" | "restore";
  label?: string;
  since: string;
  /** A table that a restore fills has no undo window. */
  until?: string;
  /** A merge has begun, so no node deletes the table until that is finished or the table is forgotten. */
  merging?: boolean;
  bytes: number;
}

export interface Outcome {
  summary: string;
  warnings: string[];
}

interface Undropped {
  tables: { table: string }[];
  warnings?: string[];
}

interface Merged {
  rows: number;
  past_retention?: number;
  dropped_columns?: string[];
  rules_suspended?: boolean;
  next?: string;
}

const pathOf = ({ table }: OfflineTable) => `v1/tables/${encodeURIComponent(table)}`;

/** The node refuses to take the name from a table that has rows. */
export async function undrop(table: OfflineTable, as?: string): Promise<Outcome> {
  const done = await post<Undropped>(`${pathOf(table)}/undrop`, { id: table.id, as });
  return { summary: `${done.tables.map((t) => t.table).join(", ")} is back.`, warnings: done.warnings ?? [] };
}

/** Runs all steps of a merge. After an error or an abort it can be run again. */
export async function merge(table: OfflineTable, onProgress: (rows: number) => void, signal: AbortSignal): Promise<Outcome> {
  let rows = 0;
  let pastRetention = 0;
  let step: Merged | undefined;
  do {
    step = await post<Merged>(`${pathOf(table)}/merge`, { id: table.id, after: step?.next }, signal);
    rows += step.rows;
    pastRetention += step.past_retention ?? 0;
    onProgress(rows);
  } while (step.next);

  const warnings: string[] = [];
  if (pastRetention > 0) {
    warnings.push(`Rows past the retention period were left out: ${count(pastRetention)}.`);
  }
  if (step.dropped_columns?.length) {
    warnings.push(`Dropped columns were left out: ${step.dropped_columns.join(", ")}.`);
  }
  if (step.rules_suspended) {
    warnings.push("The retention rules are suspended until you set them again.");
  }
  return { summary: `Merged ${plural(rows, "row")} into ${table.table}. The offline copy stays until its undo window ends.`, warnings };
}

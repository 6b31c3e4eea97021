import type { ComponentChildren } from "preact";
import { cql } from "../api";
import { Code, Search } from "../components/controls";
import { Icon } from "../components/icon";
import { Badge, Card } from "../components/layout";
import { Await, Empty } from "../components/states";
import { bytes, duration } from "../format";
import { type Loaded, useLoad } from "../load";
import { keptFor } from "../operate/kept";
import { href, type Params, update } from "../router";
import type { Table } from "../types";
import type { PrimaryKey } from "./deletes";
import { quoteText } from "./statement";

const quoteName = (name: string) => `"${name.replaceAll('"', '""')}"`;
const isSystem = (keyspace: string) => /^system(_(auth|schema|views|virtual_schema|distributed|traces))?$/.test(keyspace);

/** Reads all pages of a statement on the schema, which every user may see. */
async function selectAll(statement: string, signal?: AbortSignal): Promise<Record<string, string>[]> {
  const all: Record<string, string>[] = [];
  let cursor: string | undefined;
  do {
    const { columns, rows, next } = await cql({ statement, cursor, consistency: "one", page_size: 1000 }, signal);
    all.push(...rows.map((row) => Object.fromEntries(columns.map(({ name }, i) => [name, row[i] ?? ""]))));
    cursor = next ?? undefined;
  } while (cursor);
  return all;
}

/** Returns the tables of each keyspace. The system's keyspaces come last. */
export async function listTables(signal: AbortSignal): Promise<Map<string, string[]>> {
  const [keyspaces, tables] = await Promise.all([
    selectAll("SELECT keyspace_name FROM system_schema.keyspaces", signal),
    selectAll("SELECT keyspace_name, table_name FROM system_schema.tables", signal),
  ]);
  const names = keyspaces.map((k) => k.keyspace_name!).sort((a, b) => Number(isSystem(a)) - Number(isSystem(b)) || a.localeCompare(b));
  const byKeyspace = new Map(names.map((name): [string, string[]] => [name, []]));
  for (const t of tables) {
    byKeyspace.get(t.keyspace_name!)?.push(t.table_name!);
  }
  return byKeyspace;
}

interface TreeProps {
  tables: Loaded<Map<string, string[]>>;
  sizes: Table[];
  params: Params;
  onChoose: () => void;
}

export function TableTree({ tables, sizes, params, onChoose }: TreeProps) {
  const wanted = (params.find ?? "").trim().toLowerCase();
  const sizeOf = new Map(sizes.map((t) => [t.name, bytes(t.bytes)]));

  function keyspaces(all: Map<string, string[]>) {
    const shown = [...all]
      .map(([keyspace, names]) => ({ keyspace, names: names.filter((name) => `${keyspace}.${name}`.toLowerCase().includes(wanted)) }))
      .filter(({ names }) => !wanted || names.length > 0);
    if (shown.length === 0) {
      return <Empty icon="search" title="No table matches" />;
    }
    return shown.map(({ keyspace, names }) => (
      <details key={keyspace} open={!!wanted || !isSystem(keyspace) || !!params.table?.startsWith(`${keyspace}.`)}>
        <summary>
          <Icon name="chevron" />
          <span class="clip">{keyspace}</span>
        </summary>
        {names.length === 0 && <p class="hint">No tables</p>}
        {names.map((name) => {
          const table = `${keyspace}.${name}`;
          return (
            <a key={name} href={href("query", { ...params, table })} aria-current={table === params.table || undefined} onClick={onChoose}>
              <Icon name="table" />
              <span class="clip grow">{name}</span>
              <small title="On this node">{sizeOf.get(table)}</small>
            </a>
          );
        })}
      </details>
    ));
  }
  return (
    <Card>
      <div class="toolbar">
        <Search label="Find a table" value={params.find} onSearch={(find) => update({ find }, "replace")} />
      </div>
      <nav class="tree" aria-label="Tables">
        <Await loaded={tables}>{keyspaces}</Await>
      </nav>
    </Card>
  );
}

const kinds = ["partition_key", "clustering", "static", "regular"];

function columnsOf(name: string, signal?: AbortSignal) {
  const [keyspace = "", table = ""] = name.split(".");
  return selectAll(`SELECT * FROM system_schema.columns WHERE keyspace_name = ${quoteText(keyspace)} AND table_name = ${quoteText(table)}`, signal);
}

/** Returns undefined if there is no such table, or the node does not tell. The editor then asks. */
export async function primaryKey(name: string): Promise<PrimaryKey | undefined> {
  const columns = await columnsOf(name).catch(() => []);
  const named = (kind: string) => columns.filter((column) => column.kind === kind).map((column) => column.column_name!);
  return columns.length > 0 ? { partition: named("partition_key"), clustering: named("clustering") } : undefined;
}

async function describe(name: string, signal: AbortSignal) {
  const [keyspace = "", table = ""] = name.split(".");
  const quoted = `${quoteName(keyspace)}.${quoteName(table)}`;
  const [columns, described] = await Promise.all([columnsOf(name, signal), selectAll(`DESCRIBE TABLE ${quoted}`, signal)]);
  columns.sort((a, b) => kinds.indexOf(a.kind!) - kinds.indexOf(b.kind!) || Number(a.position) - Number(b.position));
  const definition = described.map((row) => row.create_statement).join("\n\n");
  // The node knows which names need quotes.
  const spelled = /^CREATE TABLE (\S+) \(/.exec(definition)?.[1] ?? quoted;
  return { columns, definition, select: `SELECT * FROM ${spelled}` };
}

function keptFact({ retention_seconds: table, retention_suspended: tableSuspended, size_limit: limit }: Table): string {
  const { time, cause } = keptFor({ table, tableSuspended, limit });
  return `rows are kept: ${time.toLowerCase()} (${cause})`;
}

interface SchemaProps {
  name: string;
  size?: Table;
  tabs: ComponentChildren;
  run: (statement: string) => void;
}

export function TableSchema({ name, size, tabs, run }: SchemaProps) {
  const schema = useLoad([name], (signal) => describe(name, signal));
  const select = schema.data?.select;
  const facts = size && [
    `${bytes(size.bytes)} on this node`,
    size.window_seconds && `windows of ${duration(size.window_seconds)}`,
    (size.retention_seconds || size.size_limit) && keptFact(size),
    size.retention_suspended && "retention suspended until set again",
    size.size_limit?.suspended && "size limit suspended until set again",
  ];
  const actions = (
    <>
      {select && <button onClick={() => run(select)}>Show rows</button>}
      {tabs}
    </>
  );
  return (
    <Card title={name} note={facts?.filter(Boolean).join(" · ")} actions={actions}>
      <Await loaded={schema}>
        {({ columns, definition }) => (
          <>
            <div class="scroll">
              <table aria-label="Columns">
                <thead>
                  <tr>
                    <th>Column</th>
                    <th>Type</th>
                    <th>Role</th>
                  </tr>
                </thead>
                <tbody>
                  {columns.map((column) => (
                    <tr key={column.column_name}>
                      <td>
                        <strong class="name">{column.column_name}</strong>
                      </td>
                      <td>
                        <code>{column.type}</code>
                      </td>
                      <td>
                        {column.kind === "partition_key" && <Badge tone="info">Partition key</Badge>}
                        {column.kind === "clustering" && <Badge>Clustering, {column.clustering_order}</Badge>}
                        {column.kind === "static" && <Badge>Static</Badge>}
                      </td>
                    </tr>
                  ))}
                </tbody>
              </table>
            </div>
            <div class="definition">
              <Code text={definition} />
            </div>
          </>
        )}
      </Await>
    </Card>
  );
}

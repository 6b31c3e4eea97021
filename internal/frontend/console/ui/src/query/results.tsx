import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { Statement } from "../api";
import { Code, Pager } from "../components/controls";
import { Card } from "../components/layout";
import { Empty, ErrorNotice, Loading, Notice } from "../components/states";
import { latency, plural } from "../format";
import type { Action } from "../load";
import type { Paging } from "../router";
import type { CqlResult } from "../types";
import { withoutPassword } from "./statement";

export interface Page {
  /** As it was run: the editor may have changed since. */
  statement: Statement;
  /** The cursors that have led to this page. */
  cursors: string[];
  result: CqlResult;
  seconds: number;
}

type ReadPage = (statement: Statement, cursors: string[]) => void;

interface Props {
  execution: Action<Page, Parameters<ReadPage>>;
  readPage: ReadPage;
  tabs: ComponentChildren;
}

const previewLength = 200;
const numeric = /^(tinyint|smallint|int|bigint|varint|float|double|decimal|counter)$/;

export const StatementText = ({ text }: { text: string }) => <code class="statement">{withoutPassword(text)}</code>;

export function Results({ execution, readPage, tabs }: Props) {
  const { data, error, busy, args: [statement] = [] } = execution;
  // While the next page loads, the last one stays. Another statement's result would pass for this one's.
  const page = data?.statement === statement ? data : undefined;
  return (
    <Card title="Result" note={statement && <StatementText text={statement.statement} />} actions={tabs}>
      <ErrorNotice error={error} />
      {page && (
        <div class={busy ? "outdated" : undefined}>
          {page.result.warnings?.map((warning) => (
            <Notice key={warning} tone="warning">
              {warning}
            </Notice>
          ))}
          {page.result.columns.length > 0 ? <Rows page={page} run={readPage} /> : <Done page={page} />}
        </div>
      )}
      {!page && busy && <Loading />}
      {!page && !busy && !error && (
        <Empty icon="query" title="Run a statement">
          Write one, or press Run to try the example. Choose a table to see its schema.
        </Empty>
      )}
    </Card>
  );
}

function Done({ page: { result, seconds } }: { page: Page }) {
  const what = result.changed ?? (result.keyspace && `Using the keyspace ${result.keyspace}`);
  return <Notice tone="good">{`Done in ${latency(seconds)}${what ? `: ${what}` : "."}`}</Notice>;
}

function Rows({ page, run }: { page: Page; run: ReadPage }) {
  const { statement, cursors, result } = page;
  const { columns, rows, next } = result;
  const [opened, setOpened] = useState<{ page: Page; row: number }>();
  const paging: Paging = {};
  if (cursors.length > 0) {
    paging.first = () => run(statement, []);
    paging.previous = () => run(statement, cursors.slice(0, -1));
  }
  if (next) {
    paging.next = () => run(statement, [...cursors, next]);
  }
  const align = (column: number) => (numeric.test(columns[column]!.type) ? "number" : undefined);
  return (
    <>
      <div class="scroll limited" key={cursors.at(-1)}>
        <table class="rows" aria-label="Result">
          <thead>
            <tr>
              {columns.map(({ name, type }, i) => (
                <th key={i} class={align(i)}>
                  {name}
                  <small>{type}</small>
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {rows.map((row, i) => (
              <tr key={i}>
                {row.map((value, j) => (
                  <td key={j} class={align(j)}>
                    <Cell value={value} open={opened?.page === page && opened.row === i} onOpen={() => setOpened({ page, row: i })} />
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {rows.length === 0 && <Empty icon="table" title="No rows" />}
      <Pager paging={paging}>{`Page ${cursors.length + 1} · ${plural(rows.length, "row")} · ${latency(page.seconds)}`}</Pager>
    </>
  );
}

/** A value that does not fit its cell opens in full. */
function Cell({ value, open, onOpen }: { value: string | null; open: boolean; onOpen: () => void }) {
  if (value === null) {
    return <i class="muted">null</i>;
  }
  if (value.length <= 48 && !value.includes("\n")) {
    return <span class="name">{value}</span>;
  }
  if (open) {
    return <Code text={value} />;
  }
  return (
    <button class="plain" title="Show all of it" onClick={onOpen}>
      <span class="clip">{value.slice(0, previewLength)}</span>
    </button>
  );
}

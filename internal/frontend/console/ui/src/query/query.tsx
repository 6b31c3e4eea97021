import { useEffect, useRef, useState } from "preact/hooks";
import { cql, type Statement } from "../api";
import { Form, refocus, Segments, Select } from "../components/controls";
import { Icon } from "../components/icon";
import { Card, PageHeader } from "../components/layout";
import { Notice } from "../components/states";
import { type Loaded, useAction, useIsShown, useLoad } from "../load";
import { useSession } from "../permissions";
import { type Params, updateView, useDraft } from "../router";
import type { Status } from "../types";
import { ConfirmStatement } from "./confirm";
import { type Page, Results, StatementText } from "./results";
import { listTables, primaryKey, TableSchema, TableTree } from "./schema";
import { exampleFor, type Loss, lossOf } from "./statement";

const levels = ["one", "local_one", "quorum", "local_quorum", "each_quorum", "all"];

/** The URL goes into the browser's history, where no password belongs. */
const linkable = (text: string) => !/password/i.test(text) && text.length <= 8000;

/** The editor loses the focus, and a result may arrive, after the user has left this view. */
const remember = (changes: Params) => updateView("query", changes, "replace");

const textOf = ({ statement }: Statement) => statement;

export function QueryView({ params, status }: { params: Params; status: Loaded<Status> }) {
  const { table, keyspace, consistency = "quorum" } = params;
  const example = exampleFor(useSession());
  const [unconfirmed, setUnconfirmed] = useState<{ request: Statement; loss: Loss }>();
  const [notRun, setNotRun] = useState<string>();
  const [text, setText] = useDraft(params.q);
  const isShown = useIsShown();
  const editor = useRef<HTMLTextAreaElement>(null);
  // Choosing a table shows its schema, until a statement is run.
  const [resultOver, setResultOver] = useState<string>();
  const showsSchema = table !== undefined && table !== resultOver;
  // The schema and the result each have their own copy of the tabs.
  const panes = useRef<HTMLDivElement>(null);
  useEffect(() => refocus(panes.current?.querySelector<HTMLElement>(".segments :checked")), [showsSchema]);

  const tables = useLoad([], listTables);
  const [schemaChanges, setSchemaChanges] = useState(0);

  const execution = useAction<Page, [Statement, string[]]>(async (statement, cursors) => {
    const started = performance.now();
    const result = await cql({ ...statement, cursor: cursors.at(-1) });
    if (result.keyspace) {
      remember({ keyspace: result.keyspace });
    }
    if (result.changed) {
      tables.reload();
      status.reload();
      setSchemaChanges((n) => n + 1);
    }
    return { statement, cursors, result, seconds: (performance.now() - started) / 1000 };
  }, textOf);

  const keepInUrl = (statement: string) => {
    if (linkable(statement)) {
      remember({ q: statement });
    }
  };
  const readPage = (request: Statement, cursors: string[]) => {
    const started = execution.run(request, cursors);
    setNotRun(started ? undefined : request.statement);
  };
  const execute = (request: Statement) => {
    setUnconfirmed(undefined);
    setResultOver(table);
    readPage(request, []);
  };
  // The request is fixed before the check, so that what runs is what was checked.
  const check = useAction(async (request: Statement) => {
    const loss = await lossOf(request.statement, request.keyspace, primaryKey);
    if (!loss) {
      execute(request);
    } else if (isShown()) {
      setUnconfirmed({ request, loss });
    } else {
      throw new Error("It was not run, because it needs a confirmation.");
    }
  }, textOf);
  const run = (typed: string) => {
    const statement = typed.trim() === "" ? example : typed;
    setText(statement);
    keepInUrl(statement);
    // A statement that cannot run now is not confirmed first.
    const started = !execution.busy && check.run({ statement, keyspace, consistency });
    setNotRun(started ? undefined : statement);
  };
  const runOnCtrlEnter = (event: KeyboardEvent) => {
    if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) {
      event.preventDefault();
      run(editor.current!.value);
    }
  };

  const sizes = status.data?.tables ?? [];
  const keyspaces = ["", ...(tables.data?.keys() ?? [])];
  const tabs = table && (
    <Segments label="Show" value={showsSchema ? "Schema" : "Result"} options={["Result", "Schema"]} onChange={(tab) => setResultOver(tab === "Result" ? table : undefined)} />
  );
  return (
    <>
      <PageHeader title="CQL" />
      {unconfirmed && <ConfirmStatement {...unconfirmed.request} loss={unconfirmed.loss} onRun={() => execute(unconfirmed.request)} onClose={() => setUnconfirmed(undefined)} />}
      <div class="columns browser">
        <TableTree tables={tables} sizes={sizes} params={params} onChoose={() => setResultOver(undefined)} />
        <div class="stack" ref={panes}>
          <Card>
            <Form class="editor" onSubmit={() => run(text)}>
              <textarea
                ref={editor}
                aria-label="CQL statement"
                placeholder={example}
                rows={5}
                spellcheck={false}
                autocapitalize="none"
                value={text}
                onInput={(e) => setText(e.currentTarget.value)}
                onBlur={() => keepInUrl(text)}
                onKeyDown={runOnCtrlEnter}
              />
              <div class="toolbar centered inline">
                <Select label="Keyspace" value={keyspace ?? ""} options={keyspaces} describe={(k) => k || "none"} onChange={(k) => remember({ keyspace: k })} />
                <Select label="Consistency" value={consistency} options={levels} onChange={(level) => remember({ consistency: level })} />
                <span class="hint grow end">
                  <kbd>{/Mac/.test(navigator.userAgent) ? "⌘" : "Ctrl"}</kbd> <kbd>Enter</kbd>
                </span>
                <button class="primary" aria-busy={check.busy || execution.busy}>
                  <Icon name="play" />
                  Run
                </button>
              </div>
            </Form>
          </Card>
          {notRun !== undefined && (
            <Notice tone="critical">
              This was not run, because another statement was still running. Run it again once that has ended.
              <StatementText text={notRun} />
            </Notice>
          )}
          {showsSchema ? (
            <TableSchema key={schemaChanges} name={table} size={sizes.find((t) => t.name === table)} tabs={tabs} run={run} />
          ) : (
            <Results execution={execution} readPage={readPage} tabs={tabs} />
          )}
        </div>
      </div>
    </>
  );
}

// What a search shows while it runs, after it has failed, and when it has found nothing.

import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import { ApiError } from "../api";
import { Empty, ErrorNotice, Notice } from "../components/states";
import { count, duration } from "../format";
import { type Loaded, useLoad } from "../load";
import { href, type Params } from "../router";
import { errorOffset, parseScope } from "./logql";
import { isOnLabels } from "./outline";
import { modeOf, queryOf } from "./params";
import { allTime } from "./range";

export interface Task<T> extends Loaded<T> {
  canceled: boolean;
  cancel: () => void;
}

/** Runs a request once, as soon as it is wanted. Closing its connection ends the query on the node. */
export function useTask<T>(wanted: boolean, load: (signal: AbortSignal) => Promise<T>): Task<T> {
  const [{ attempt, canceled }, setState] = useState({ attempt: 0, canceled: false });
  const loaded = useLoad(wanted && !canceled ? [attempt] : null, load);
  return {
    ...loaded,
    canceled,
    cancel: () => setState({ attempt, canceled: true }),
    reload: () => setState({ attempt: attempt + 1, canceled: false }),
  };
}

interface Props<T> {
  task: Task<T>;
  /** What the task does, such as "Searching". */
  doing: string;
  /** The LogQL that the user has written, to point into. */
  query?: string;
  children: (data: T) => ComponentChildren;
}

export function Outcome<T>({ task, doing, query, children }: Props<T>) {
  if (task.data !== undefined) {
    return <>{children(task.data)}</>;
  }
  if (task.error) {
    return <Failure error={task.error} query={query} retry={task.reload} />;
  }
  return (
    <div class="searching" role="status">
      {task.canceled ? "Canceled" : <Elapsed doing={doing} />}
      <button onClick={task.canceled ? task.reload : task.cancel}>{task.canceled ? "Run again" : "Cancel"}</button>
    </div>
  );
}

function Elapsed({ doing }: { doing: string }) {
  const [seconds, setSeconds] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => setSeconds((n) => n + 1), 1000);
    return () => clearInterval(timer);
  }, []);
  return (
    <>
      <i class="spinner" />
      {doing}… <span aria-hidden="true">{seconds > 0 && duration(seconds)}</span>
    </>
  );
}

function Failure({ error, query, retry }: { error: Error; query?: string; retry: () => void }) {
  const invalid = error instanceof ApiError && error.status === 400;
  const offset = invalid && query !== undefined ? errorOffset(query, error.position) : undefined;
  if (offset === undefined || query === undefined) {
    return (
      <div class="failure">
        <ErrorNotice error={error} retry={invalid ? undefined : retry} />
      </div>
    );
  }
  const culprit = /^(\w+|\S)/u.exec(query.slice(offset))?.[0] ?? "";
  const edit = () => {
    const editor = document.querySelector<HTMLTextAreaElement>(".search-form textarea");
    editor?.focus();
    editor?.setSelectionRange(offset, offset + culprit.length);
  };
  return (
    <div class="failure">
      <Notice tone="critical">
        {error.message}
        <pre>
          {query.slice(0, offset)}
          <mark>{culprit || " "}</mark>
          {query.slice(offset + culprit.length)}
        </pre>
        <button class="link" onClick={edit}>
          Edit there
        </button>
      </Notice>
    </div>
  );
}

/** Offers each way to widen the search. */
export function NothingFound({ params, title = "No event matches", examined }: { params: Params; title?: string; examined?: number }) {
  const { streams = "", labels, tenant, text, type, from } = params;
  const mode = modeOf(params);
  const filters = mode !== "LogQL";
  const pushed = tenant ? `the lines of the tenant ${tenant}` : "the lines that were pushed without a tenant";
  const offers: [unknown, string, Params][] = [
    [from !== allTime, "Search all time", { from: allTime, to: undefined }],
    [mode === "Names" && !parseScope(streams).prefix, `Search ${streams}*`, { streams: `${streams}*` }],
    [mode === "Names" && streams, "Search all streams", { streams: undefined }],
    [mode === "Labels" && labels, "Any labels", { labels: undefined }],
    [filters && text && params.case !== "any", "Ignore case", { case: "any" }],
    [filters && text && params.word, "Also within words", { word: undefined }],
    [filters && type, mode === "Labels" ? "Any level" : "Any type", { type: undefined }],
  ];
  return (
    <Empty icon="search" title={title}>
      {examined ? `None of the ${count(examined)} events that were examined. ` : ""}
      {isOnLabels(queryOf(params)) && `Labels select only among ${pushed}. `}
      The search covers the streams that you may read, by each event's own time.
      <span class="chips">
        {offers
          .filter(([applies]) => applies)
          .map(([, label, changes]) => (
            <a key={label} class="button" href={href("search", { ...params, ...changes })}>
              <span class="clip">{label}</span>
            </a>
          ))}
      </span>
    </Empty>
  );
}

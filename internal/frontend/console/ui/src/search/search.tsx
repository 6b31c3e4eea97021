// The Search view. The URL holds the whole search, and a change of the URL starts the next one.

import { useMemo, useState } from "preact/hooks";
import { asError } from "../api";
import { ErrorNotice } from "../components/states";
import { type Params, update } from "../router";
import { Around } from "./around";
import { SearchForm } from "./form";
import { LiveLogs, Logs } from "./logs";
import { Metrics } from "./metrics";
import { isLogQuery } from "./outline";
import { searchOf } from "./params";
import { defaultFrom, type Range, resolve } from "./range";
import type { Search } from "./requests";

export function SearchView({ params }: { params: Params }) {
  const [run, setRun] = useState(0);
  const { from = defaultFrom, to, order, mode, windows } = params;
  const { value: search, error: unreadable } = attempt(() => searchOf(params));
  const key = JSON.stringify([search, from, to, order, mode, windows, run]);
  // "Now" is fixed once for each search, so that its pages, its chart and its download agree.
  // eslint-disable-next-line react-hooks/exhaustive-deps -- the key includes from and to
  const { value: range, error } = useMemo(() => attempt(() => resolve(from, to, Date.now())), [key]);
  const start = (changes: Params) => {
    update({ ...changes, event: undefined, around: undefined });
    setRun(run + 1); // an unchanged search runs again too
  };
  return (
    <>
      <SearchForm params={params} range={range} onSearch={start} />
      <ErrorNotice error={unreadable ?? error} />
      {/* A new key unmounts the last search, which aborts its requests. */}
      {search && range && <Results key={key} search={search} range={range} params={params} />}
      {params.around && <Around key={params.around} at={params.around} params={params} />}
    </>
  );
}

function Results(props: { search: Search; range: Range; params: Params }) {
  if (!isLogQuery(props.search.query)) {
    return <Metrics {...props} />;
  }
  return props.params.mode === "live" ? <LiveLogs {...props} /> : <Logs {...props} />;
}

function attempt<T>(read: () => T): { value?: T; error?: Error } {
  try {
    return { value: read() };
  } catch (thrown) {
    return { error: asError(thrown) };
  }
}

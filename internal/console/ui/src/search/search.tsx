// The Search view. The URL holds the whole search, and a change of the URL starts the next one.

import { useMemo, useState } from "preact/hooks";
import { asError } from "../api";
import { ErrorNotice } from "../components/states";
import { type Params, update } from "../router";
import { Around } from "./around";
import { queryOf, SearchForm } from "./form";
import { isLogQuery } from "./logql";
import { Logs } from "./logs";
import { Metrics } from "./metrics";
import { allTime, defaultFrom, type Range, resolve } from "./range";

export function SearchView({ params }: { params: Params }) {
  const [run, setRun] = useState(0);
  const { from = defaultFrom, to, r, order } = params;
  const query = queryOf(params);
  const key = JSON.stringify([query, from, to, r, order, run]);
  // "Now" is fixed once for each search, so that its pages, its chart and its download agree.
  // eslint-disable-next-line react-hooks/exhaustive-deps -- the key includes from and to
  const { range, error } = useMemo(() => tryToResolve(from, to), [key]);
  const search = (changes: Params) => {
    update({ ...changes, event: undefined, around: undefined });
    setRun(run + 1); // an unchanged search runs again too
  };
  const Results = isLogQuery(query) ? Logs : Metrics;
  return (
    <>
      <SearchForm params={params} range={from === allTime ? undefined : range} onSearch={search} />
      <ErrorNotice error={error} />
      {/* A new key unmounts the last search, which aborts its requests. */}
      {range && <Results key={key} search={{ query, r }} range={range} params={params} />}
      {params.around && <Around key={params.around} at={params.around} r={r} />}
    </>
  );
}

function tryToResolve(from: string, to?: string): { range?: Range; error?: Error } {
  try {
    return { range: resolve(from, to, Date.now()) };
  } catch (thrown) {
    return { error: asError(thrown) };
  }
}

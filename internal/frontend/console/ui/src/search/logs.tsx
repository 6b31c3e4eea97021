// The result of a log query: a histogram by type, and the events.

import { useMemo, useState } from "preact/hooks";
import { Icon } from "../components/icon";
import { ErrorNotice } from "../components/states";
import { count, latency, plural } from "../format";
import { href, type Params, update } from "../router";
import { EventTable } from "../streams/event-table";
import type { StoredEvent } from "../streams/events";
import { Tail } from "../streams/tail";
import { DownloadEvents } from "./download";
import { ColumnPicker, columnsOf, EventActions } from "./fields";
import { highlighter } from "./logql";
import { allTime, type Range, rounded } from "./range";
import { countByType, iso, type LogSearch, oldestTime, readEvents, type Search } from "./requests";
import { countEvents, histogram, type Plotted, sum } from "./series";
import { NothingFound, Outcome, useTask } from "./states";
import { TimeChart } from "./time-chart";
import { failureRemarks, Warnings } from "./warnings";
import { RangeNote, zoomTo } from "./zoom";

const pageSize = 100;
/** More rows make the page slow. */
const maxRows = 2000;

interface Props {
  search: Search;
  range: Range;
  params: Params;
}

interface Page {
  events: StoredEvent[];
  next?: string;
}

export function Logs({ search, range, params }: Props) {
  const logs: LogSearch = { ...search, start: iso(range.from), end: iso(range.to), direction: params.order === "asc" ? "forward" : "backward" };
  const first = useTask(true, async (signal) => {
    const started = performance.now();
    const page = await readEvents(logs, pageSize, undefined, signal);
    return { ...page, seconds: (performance.now() - started) / 1000 };
  });
  return (
    <section class="card results">
      <Warnings warnings={first.data?.warnings ?? []} />
      <Outcome task={first} doing="Searching" query={params.q}>
        {(page) =>
          page.events.length === 0 && !page.next ? (
            <NothingFound params={params} examined={page.examined} />
          ) : (
            <>
              <Histogram search={search} range={range} params={params} page={page} />
              <Events logs={logs} params={params} first={page} seconds={page.seconds} />
            </>
          )
        }
      </Outcome>
    </section>
  );
}

/** The events that a search finds, as they arrive. */
export function LiveLogs({ search, params }: Omit<Props, "range">) {
  const highlight = useMemo(() => highlighter(search.query), [search.query]);
  const columns = useMemo(() => columnsOf(params.columns), [params.columns]);
  return <Tail source={search} table={{ search: params, streams: true, columns, highlight, details: (event) => <EventActions event={event} params={params} /> }} />;
}

function Histogram({ search, range: asked, params, page }: Props & { page: Page }) {
  // A page that has all matches spares the cluster a second scan.
  const complete = !page.next;
  const counts = useTask(true, async (signal) => {
    let range = asked;
    if (params.from === allTime && !params.to) {
      const oldest = complete ? Math.min(...page.events.map(({ time }) => Date.parse(time))) : await oldestTime(search, signal);
      range = rounded(oldest ?? 0, Math.max(Date.now(), (oldest ?? 0) + 1));
    }
    const series = complete ? countEvents(page.events, range) : await countByType(search, range, signal);
    return { range, series: histogram(series) };
  });
  return (
    <div class="histogram">
      <Outcome task={counts} doing="Counting">
        {({ range, series }) => (
          <>
            <div class="summary">
              <h2>{plural(sum(series.map(({ values }) => sum(values))), "event")}</h2>
              <RangeNote range={range} unit="bar" />
            </div>
            <TimeChart label="Events by type" kind="bars" range={range} series={series} onZoom={zoomTo} />
            <Legend series={series} params={params} />
          </>
        )}
      </Outcome>
    </div>
  );
}

/** With filters, a type's link shows only that type, or all types again. */
function Legend({ series, params }: { series: Plotted[]; params: Params }) {
  return (
    <ul class="legend" aria-label="Types">
      {series.map(({ name, color, values, type }, i) => {
        const content = (
          <>
            <i class={`swatch ${color}`} />
            <span class="clip">{name}</span> <b>{count(sum(values))}</b>
          </>
        );
        const chosen = type === params.type;
        const link = href("search", { ...params, type: chosen ? undefined : type, event: undefined });
        return (
          <li key={i}>
            {type && params.q === undefined ? (
              <a href={link} title={chosen ? "Show all types" : "Show only this type"}>
                {content}
                {chosen && <Icon name="close" />}
              </a>
            ) : (
              <span>{content}</span>
            )}
          </li>
        );
      })}
    </ul>
  );
}

function Events({ logs, params, first, seconds }: { logs: LogSearch; params: Params; first: Page; seconds: number }) {
  const { events, next, more, busy, error } = usePages(logs, first);
  const highlight = useMemo(() => highlighter(logs.query), [logs.query]);
  const columns = useMemo(() => columnsOf(params.columns), [params.columns]);
  const oldestFirst = logs.direction === "forward";
  const full = events.length >= maxRows;
  return (
    <div class={params.wrap ? "listing wrapped" : "listing"}>
      <div class="summary">
        <span class="hint grow" role="status">
          {next ? `The ${oldestFirst ? "oldest" : "newest"} ${count(events.length)}` : `${count(events.length)} found`} · {latency(seconds)}
        </span>
        <button class="quiet" title="Reverse the order" onClick={() => update({ order: oldestFirst ? undefined : "asc" })}>
          {oldestFirst ? "Oldest first" : "Newest first"}
        </button>
        <button class="quiet" aria-pressed={!!params.wrap} onClick={() => update({ wrap: params.wrap ? undefined : 1 }, "replace")}>
          Wrap
        </button>
        <ColumnPicker events={events} columns={columns} />
        <DownloadEvents logs={logs} />
      </div>
      <Warnings warnings={failureRemarks(events)} />
      <EventTable
        events={events}
        search={params}
        streams
        columns={columns}
        highlight={highlight}
        opened={params.event}
        onOpen={(event) => update({ event }, "replace")}
        details={(event) => <EventActions event={event} params={params} />}
      />
      <ErrorNotice error={error} />
      {(next || events !== first.events) && (
        <footer class="more">
          <button aria-busy={busy} aria-disabled={!next || full} onClick={next && !full ? more : undefined}>
            {next ? "Show more" : "No more events"}
          </button>
          {next && full && <span class="hint">This page holds no more. Zoom in, or download all events.</span>}
        </footer>
      )}
    </div>
  );
}

/** Appends further pages to the first. */
function usePages(logs: LogSearch, first: Page) {
  const [all, setAll] = useState(first);
  const [wanted, setWanted] = useState<string>();
  const page = useTask(wanted !== undefined && wanted === all.next, async (signal) => {
    const { events, next } = await readEvents(logs, pageSize, all.next, signal);
    setAll({ events: [...all.events, ...events], next });
  });
  const busy = wanted !== undefined && wanted === all.next && !page.error;
  const more = () => {
    if (!busy) {
      setWanted(all.next);
      page.reload();
    }
  };
  return { ...all, more, busy, error: page.error };
}

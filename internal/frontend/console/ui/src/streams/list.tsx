import { useMemo, useState } from "preact/hooks";
import { get } from "../api";
import { Pager, Search, Segments } from "../components/controls";
import { Icon } from "../components/icon";
import { Card, Meter, Missing, PageHeader } from "../components/layout";
import { Await, Empty } from "../components/states";
import { bytes, compact, count, plural, timestamp } from "../format";
import { useLoad } from "../load";
import { mayList, seesCluster, streamScopes, useSession } from "../permissions";
import { href, type Params, update, usePaging } from "../router";
import type { HeavyStream } from "../types";
import { Crumbs } from "./crumbs";
import { type Entry, folderKind, folderOf, folders, listEntries, sorted, streamLink, type StreamPage, streamsPerPage, total } from "./folders";
import { distinctFirst, parseLabelSet, sharedNames, streamText } from "./labels";
import { SendButton } from "./send";
import { FirstLabels, StreamName } from "./stream-name";

const rowsAtOnce = 100;

export function StreamList({ params }: { params: Params }) {
  const session = useSession();
  const prefix = (params.prefix ?? "").replace(/\*$/, "");
  const allowed = mayList(session, prefix);
  const listing = useLoad(allowed ? [prefix, params.cursor] : null, (signal) =>
    listEntries(prefix, params.cursor, (after) => get<StreamPage>("v1/streams", { prefix, after, limit: streamsPerPage, details: 1 }, signal)),
  );
  const paging = usePaging(params.cursor, listing.data?.next);
  const title = folderOf(prefix) ? (
    <>
      <a href={href("streams")}>Streams</a>
      <Icon name="chevron" />
      <Crumbs name={folderOf(prefix)} />
    </>
  ) : (
    "Streams"
  );
  const actions = (
    <>
      {allowed && prefix && (
        <a class="button" href={href("streams", { stream: `${prefix}*` })}>
          <Icon name="streams" />
          All their events
        </a>
      )}
      {streamScopes(session, "append").length > 0 && <SendButton onSent={(stream) => (location.hash = streamLink(stream))} />}
    </>
  );
  return (
    <>
      <PageHeader title={title} actions={actions} />
      <div class={seesCluster(session) ? "columns aside" : "stack"}>
        <Card>
          <div class="toolbar">
            <Search label="Find by prefix" value={params.prefix} onSearch={(text) => update({ prefix: text, cursor: undefined }, "replace")} />
          </div>
          {allowed ? <Await loaded={listing}>{(data) => <Entries key={prefix} {...data} prefix={prefix} sort={params.sort} />}</Await> : <ReadableScopes />}
          {allowed && (paging.first || paging.next) && <Pager paging={paging}>There are too many names for one page</Pager>}
        </Card>
        {seesCluster(session) && <Hottest by={params.top === "size" ? "size" : "writes"} />}
      </div>
    </>
  );
}

interface Listing {
  entries: Entry[];
  next?: string;
  complete: boolean;
  prefix: string;
  sort?: string;
}

function Entries({ entries, next, complete, prefix, sort = "name" }: Listing) {
  const [shown, setShown] = useState(rowsAtOnce);
  const shared = useMemo(() => sharedNames(entries.flatMap(({ stream }) => parseLabelSet(stream) ?? [])), [entries]);
  if (entries.length === 0) {
    return <NoStreams more={!!next} prefix={prefix} />;
  }
  // Sorting a part of the streams would present the largest of that part as the largest of all.
  const by = complete ? sort : "name";
  const heading = (name: string, label: string) => (
    <th class={name === "name" ? undefined : "number"} aria-sort={name === by ? (name === "name" ? "ascending" : "descending") : undefined}>
      {complete ? (
        <button class="plain" onClick={() => update({ sort: name }, "replace")}>
          {label}
        </button>
      ) : (
        label
      )}
    </th>
  );
  const all = { ...total("", entries), partial: !complete };
  return (
    <div class="scroll">
      <table class="folders" aria-label="Streams">
        <thead>
          <tr>
            {heading("name", "Name")}
            {heading("events", "Events")}
            {heading("size", "Size")}
            {heading("last", "Last event (UTC)")}
          </tr>
        </thead>
        <tbody>
          {sorted(entries, by)
            .slice(0, shown)
            .map((entry) => (
              <tr key={entry.stream}>
                <td class="fill">
                  <EntryLink entry={entry} parent={folderOf(prefix)} sort={sort} shared={shared} />
                </td>
                <Figures entry={entry} />
              </tr>
            ))}
        </tbody>
        <tfoot>
          <tr>
            <td>
              {streamCount(all)}{" "}
              {entries.length > shown && (
                <button class="link" onClick={() => setShown(shown + 5 * rowsAtOnce)}>
                  Show more
                </button>
              )}
              {!complete && <small>Too many to add up or sort: choose a folder or a longer prefix.</small>}
            </td>
            <Figures entry={all} />
          </tr>
        </tfoot>
      </table>
    </div>
  );
}

const streamCount = ({ partial, streams = 1 }: Entry) => `${partial ? "≥ " : ""}${plural(streams, "stream")}`;

const labelsInRow = 6;

/** Of a pushed stream's labels, those that it shares with the other entries come last. */
function EntryLink({ entry, parent, sort, shared }: { entry: Entry; parent: string; sort: string; shared: string[] }) {
  const { stream } = entry;
  const folder = entry.streams !== undefined;
  const link = folder ? href("streams", { prefix: stream, sort: sort === "name" ? undefined : sort }) : streamLink(stream);
  const set = parseLabelSet(stream);
  const path = folders(stream).filter(({ prefix }) => prefix.length > parent.length);
  const name = path.map(({ text }) => text).join("") + (set ? "" : stream.slice(folderOf(stream).length));
  return (
    <a class="entry" href={link} title={streamText(stream)} aria-label={streamText(stream)}>
      <Icon name={folder ? "folder" : "streams"} />
      {(name || !set) && <span class="name">{name || stream}</span>}
      {set && (
        <span class="labels">
          <FirstLabels labels={distinctFirst(set, shared)} most={labelsInRow} />
        </span>
      )}
      {folder && <small>{[folderKind(stream), streamCount(entry)].filter(Boolean).join(" · ")}</small>}
    </a>
  );
}

function Figures({ entry }: { entry: Entry }) {
  const sign = (entry.partial ? "≥ " : "") + (entry.about ? "~" : "");
  return (
    <>
      <td class="number" data-unit={entry.events === 1 ? "event" : "events"}>
        {sign + count(entry.events)}
      </td>
      <td class="number">{sign + bytes(entry.bytes)}</td>
      <td class="number muted">{entry.last && !entry.partial ? timestamp(entry.last).replace(/\.\d+$/, "") : <Missing />}</td>
    </>
  );
}

function NoStreams({ more, prefix }: { more: boolean; prefix: string }) {
  if (more) {
    return <Empty icon="search" title="None on this page, but there may be more" />;
  }
  return prefix ? (
    <Empty icon="search" title="No stream has this prefix">
      Names are case-sensitive.
    </Empty>
  ) : (
    <Empty icon="streams" title="No streams yet">
      A stream begins with its first event. Send one from here, or load a file with <code>dunlin event load</code>.
    </Empty>
  );
}

function StreamLink({ stream }: { stream: string }) {
  return (
    <a href={streamLink(stream)} title={streamText(stream)}>
      <StreamName stream={stream} most={2} />
    </a>
  );
}

/** For a user who may not list what they have asked for. */
function ReadableScopes() {
  const scopes = streamScopes(useSession(), "read");
  if (scopes.length === 0) {
    return (
      <Empty icon="locked" title="You may not read any stream">
        An administrator can change that with <code>dunlin user grant</code>.
      </Empty>
    );
  }
  return (
    <Empty icon="locked" title="You may read these streams">
      <span class="chips">
        {scopes.map(({ name, prefix }) => (
          <a key={`${prefix} ${name}`} class="button" href={prefix ? href("streams", { prefix: name }) : streamLink(name)}>
            {prefix ? `${name}*` : <StreamName stream={name} />}
          </a>
        ))}
      </span>
    </Empty>
  );
}

function Hottest({ by }: { by: "writes" | "size" }) {
  const load = (signal: AbortSignal) => get<{ streams: HeavyStream[] | null }>("v1/streams/top", { by, limit: 10 }, signal);
  // Sizes change slowly, and cost each node more to estimate.
  const top = useLoad([by], load, by === "writes" ? 5000 : undefined);
  const amount = (s: HeavyStream) => (by === "writes" ? s.events : s.bytes);
  const choice = (
    <Segments label="Rank by" value={by} options={["writes", "size"]} describe={(o) => (o === "size" ? "Size" : "Writes")} onChange={(o) => update({ top: o }, "replace")} />
  );
  return (
    <Card title={by === "writes" ? "Hottest" : "Largest"} note={<>Estimated · <a href={href("top", { by })}>All tables</a></>} actions={choice}>
      <Await loaded={top}>
        {({ streams }) =>
          streams?.length ? (
            <ol class="ranking">
              {streams.toSorted((a, b) => amount(b) - amount(a)).map((s) => (
                <li key={s.stream}>
                  <StreamLink stream={s.stream} />
                  <span class="hint">{by === "writes" ? `${s.events < 0.1 ? "<0.1" : compact(s.events)} events/s` : bytes(s.bytes)}</span>
                  <Meter share={amount(s) / Math.max(...streams.map(amount))} />
                </li>
              ))}
            </ol>
          ) : (
            <Empty icon="streams" title={by === "writes" ? "No stream is busy" : "No stream is large"} />
          )
        }
      </Await>
    </Card>
  );
}

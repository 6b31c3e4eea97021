import { useMemo, useState } from "preact/hooks";
import { Field, Form, Pager, Search, Segments, Select } from "../components/controls";
import { Icon } from "../components/icon";
import { Card, PageHeader } from "../components/layout";
import { Await, Empty, Notice } from "../components/states";
import { count, plural } from "../format";
import { useLoad } from "../load";
import { concerns, ErasureNotices, useErasures } from "../operate/erasures";
import { mayOnStream, useSession } from "../permissions";
import { href, type Params, update, useDraft, usePaging } from "../router";
import { highlighter, logQuery, type Scope } from "../search/logql";
import { canName, labelSearch } from "../search/narrow";
import { scopeSearch } from "../search/params";
import { allTime } from "../search/range";
import { always, readEvents } from "../search/requests";
import { Warnings } from "../search/warnings";
import type { Member } from "../types";
import { Crumbs } from "./crumbs";
import { EventTable } from "./event-table";
import { pageSize, readPage, type Selection } from "./events";
import { type LabelSet, parseLabelSet, ranked } from "./labels";
import { SendButton } from "./send";
import { Chip } from "./stream-name";
import { Tail } from "./tail";

/** Shows one stream, or with a name that ends in "*" all streams with that prefix. */
export function Stream({ name, params, members }: { name: string; params: Params; members: Member[] }) {
  const session = useSession();
  const [sent, setSent] = useState<string>();
  const live = params.mode === "live";
  const prefix = name.endsWith("*") && !params.exact;
  const scope = { name: prefix ? name.slice(0, -1) : name, prefix };
  const all = useErasures();
  const erasures = all.data?.filter((erasure) => concerns(erasure, scope)) ?? [];
  const erasing = erasures.some(({ state }) => state !== "erased");
  const set = parseLabelSet(name);
  const search = set ? labelSearch(set, ranked(set.labels).filter((label) => canName(label.name))) : scopeSearch(scope);
  const title = (
    <>
      <a href={href("streams")}>Streams</a>
      <Icon name="chevron" />
      <Crumbs name={name} />
    </>
  );
  const actions = (
    <>
      <Segments
        label="Mode"
        value={live ? "live" : ""}
        options={["", "live"]}
        describe={(mode) => (mode ? "Live tail" : "Browse")}
        onChange={(mode) => update({ mode, cursor: undefined })}
      />
      <a class="button" href={href("search", { ...search, from: allTime })}>
        <Icon name="search" />
        Search events
      </a>
      {!prefix && mayOnStream(session, "append", name) && <SendButton stream={name} onSent={(_, id) => setSent(id)} />}
    </>
  );
  return (
    <>
      <PageHeader title={title} actions={actions} />
      {set && <Labels set={set} live={live} />}
      <ErasureNotices erasures={erasures} error={all.error} members={members} />
      {sent && (
        <Notice tone="good">
          Stored the event <code>{sent}</code>
        </Notice>
      )}
      {live ? <Live scope={scope} params={params} /> : <Browse scope={scope} params={params} lastSent={sent} erasing={erasing} />}
    </>
  );
}

/** Each label leads to the events of all streams that have it. */
function Labels({ set, live }: { set: LabelSet; live: boolean }) {
  const times = live ? { mode: "live" } : { from: allTime };
  return (
    <div class="labels all" role="group" aria-label="Labels of the stream">
      {ranked(set.labels).map((label) => (
        <Chip key={label.name} {...label} href={canName(label.name) ? href("search", { ...labelSearch(set, [label]), ...times }) : undefined} />
      ))}
    </div>
  );
}

function Live({ scope, params: { type, text } }: { scope: Scope; params: Params }) {
  const query = logQuery({ scope, type, text });
  const highlight = useMemo(() => highlighter(query), [query]);
  const search = { ...scopeSearch(scope, { type, text }), mode: "live" };
  return (
    <Tail source={text ? { query } : { ...scope, type }} table={{ search, streams: scope.prefix, highlight }}>
      <Search label="Only with this text" value={text} onSearch={(text) => update({ text }, "replace")} />
      <Search label="Only this type" value={type} onSearch={(type) => update({ type }, "replace")} />
    </Tail>
  );
}

/** Only a query reads several streams in the order of time. The node then filters by type. */
async function readPrefix({ stream, from = always.start, to = always.end, type, cursor, order }: Selection, signal: AbortSignal) {
  const query = logQuery({ scope: { name: stream, prefix: true }, type });
  const page = await readEvents({ query, start: from, end: to, direction: order === "asc" ? "forward" : "backward" }, pageSize, cursor, signal);
  return { ...page, searched: undefined };
}

function Browse({ scope, params, lastSent, erasing }: { scope: Scope; params: Params; lastSent?: string; erasing: boolean }) {
  const { from, to, type, cursor, order = "desc" } = params;
  const selection = { stream: scope.name, from, to, type, cursor, order };
  const page = useLoad([selection, scope, lastSent], async (signal) => (scope.prefix ? readPrefix(selection, signal) : readPage(selection, signal)));
  const paging = usePaging(cursor, page.data?.next);
  const search = { ...scopeSearch(scope, { type }), from: from ?? allTime, to };
  const filtered = !!(from || to || type);
  return (
    <Card>
      <Filters params={params} order={order} refresh={page.reload} />
      <Warnings warnings={page.data?.warnings ?? []} />
      <Await loaded={page}>
        {({ events, next }) => {
          if (events.length > 0) {
            return <EventTable events={events} search={search} streams={scope.prefix} opened={params.event} onOpen={(event) => update({ event }, "replace")} />;
          }
          if (next) {
            return (
              <Empty icon="search" title="None so far">
                Next continues the search. A range of time makes it shorter.
              </Empty>
            );
          }
          if (cursor || filtered) {
            return <Empty icon={filtered ? "search" : "streams"} title={cursor ? "No more events" : "No event matches"} />;
          }
          return erasing ? <Empty icon="erasures" title="No events can be read, but their erasure has not finished" /> : <NoEvents scope={scope} />;
        }}
      </Await>
      <Pager paging={paging}>
        {page.data && plural(page.data.events.length, "event")}
        {page.data?.searched !== undefined && type && ` of this type, among ${count(page.data.searched)}`}
      </Pager>
    </Card>
  );
}

function NoEvents({ scope: { name, prefix } }: { scope: Scope }) {
  if (prefix) {
    return <Empty icon="streams" title="No stream with this prefix has events" />;
  }
  return (
    <Empty icon="streams" title="This stream has no events">
      <a href={href("streams", { stream: `${name}*` })}>Show the events of {name}*</a>
    </Empty>
  );
}

function Filters({ params, order, refresh }: { params: Params; order: string; refresh: () => void }) {
  const [from, setFrom] = useDraft(params.from);
  const [to, setTo] = useDraft(params.to);
  const [type, setType] = useDraft(params.type);
  const apply = (changes: Params) => update({ from: from.trim(), to: to.trim(), type, cursor: undefined, event: undefined, ...changes });
  const submit = () => {
    apply({});
    refresh();
  };
  return (
    <Form class="toolbar" onSubmit={submit}>
      <Field label="From (UTC)">
        <input placeholder="YYYY-MM-DD hh:mm" value={from} onInput={(e) => setFrom(e.currentTarget.value)} />
      </Field>
      <Field label="Before (UTC)">
        <input placeholder="YYYY-MM-DD hh:mm" value={to} onInput={(e) => setTo(e.currentTarget.value)} />
      </Field>
      <Field label="Type">
        <input placeholder="Any" spellcheck={false} value={type} onInput={(e) => setType(e.currentTarget.value)} />
      </Field>
      <Select label="Order" value={order} options={["desc", "asc"]} describe={(o) => (o === "asc" ? "Oldest first" : "Newest first")} onChange={(o) => apply({ order: o })} />
      <button>
        <Icon name="refresh" />
        Apply
      </button>
      {(params.from || params.to || params.type) && (
        <button type="button" class="quiet" onClick={() => apply({ from: "", to: "", type: "" })}>
          Clear
        </button>
      )}
    </Form>
  );
}

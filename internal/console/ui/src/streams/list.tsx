import { get } from "../api";
import { Pager, Search, Segments } from "../components/controls";
import { Card, Meter, Missing, PageHeader } from "../components/layout";
import { Await, Empty } from "../components/states";
import { bytes, compact, count, plural, timestamp } from "../format";
import { useLoad } from "../load";
import { mayList, seesCluster, streamScopes, useSession } from "../permissions";
import { href, type Params, update, usePaging } from "../router";
import type { HeavyStream, StreamSummary } from "../types";
import { SendButton } from "./send";

const pageSize = 25;

interface Page {
  streams: StreamSummary[];
  next: string | null;
}

export function StreamList({ params }: { params: Params }) {
  const session = useSession();
  const prefix = params.prefix ?? "";
  const allowed = mayList(session, prefix);
  const query = { prefix, after: params.cursor, limit: pageSize, details: 1 };
  const page = useLoad(allowed ? [query] : null, (signal) => get<Page>("v1/streams", query, signal));
  const paging = usePaging(params.cursor, page.data?.next);
  const open = (stream: string) => (location.hash = href("streams", { stream }));
  return (
    <>
      <PageHeader title="Streams" actions={streamScopes(session, "append").length > 0 && <SendButton onSent={open} />} />
      <div class={seesCluster(session) ? "columns aside" : "stack"}>
        <Card>
          <div class="toolbar">
            <Search label="Find by prefix" value={prefix} onSearch={(text) => update({ prefix: text, cursor: undefined }, "replace")} />
          </div>
          {allowed ? <Await loaded={page}>{(data) => <Streams page={data} prefix={prefix} />}</Await> : <ReadableScopes />}
          {allowed && (paging.first || paging.next || page.data?.streams.length !== 0) && (
            <Pager paging={paging}>{page.data && `${plural(page.data.streams.length, "stream")} on this page`}</Pager>
          )}
        </Card>
        {seesCluster(session) && <Hottest by={params.top === "size" ? "size" : "writes"} />}
      </div>
    </>
  );
}

function Streams({ page, prefix }: { page: Page; prefix: string }) {
  if (page.streams.length === 0 && page.next) {
    return <Empty icon="search" title="None on this page, but there may be more" />;
  }
  if (page.streams.length === 0) {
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
  return (
    <div class="scroll">
      <table aria-label="Streams">
        <thead>
          <tr>
            <th>Stream</th>
            <th class="number">Events</th>
            <th class="number">Size</th>
            <th class="number">Last event (UTC)</th>
          </tr>
        </thead>
        <tbody>
          {page.streams.map(({ stream, about, ...summary }) => (
            <tr key={stream}>
              <td class="fill">
                <StreamLink stream={stream} />
              </td>
              <td class="number">{(about ? "~" : "") + count(summary.events)}</td>
              <td class="number">{(about ? "~" : "") + bytes(summary.bytes)}</td>
              <td class="number muted">{summary.last ? timestamp(summary.last).replace(/\.\d+$/, "") : <Missing />}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function StreamLink({ stream }: { stream: string }) {
  return (
    <a class="name" href={href("streams", { stream })} title={stream}>
      {stream}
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
          <a key={`${prefix} ${name}`} class="button" href={href("streams", prefix ? { prefix: name } : { stream: name })}>
            {prefix ? `${name}*` : name}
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
    <Card title={by === "writes" ? "Hottest" : "Largest"} note="Estimated" actions={choice}>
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

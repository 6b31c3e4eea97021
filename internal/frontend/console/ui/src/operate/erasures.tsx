import { ApiError, get } from "../api";
import { Code, Search } from "../components/controls";
import { Badge, Card, Missing, PageHeader } from "../components/layout";
import { Await, Empty, Notice } from "../components/states";
import { count, plural, shortId, since, timestamp } from "../format";
import { plain } from "../groups/stall";
import { type Loaded, useLoad } from "../load";
import { mayErase, useSession } from "../permissions";
import { href, type Params, update } from "../router";
import type { Scope } from "../search/logql";
import { streamLink } from "../streams/folders";
import { streamText } from "../streams/labels";
import type { Member } from "../types";

/** One by a query has neither a stream nor a prefix. */
export interface Erasure {
  stream?: string;
  prefix?: string;
  user?: string;
  /** In microseconds. */
  at: number;
  state: "running" | "erased" | "incomplete";
  ended?: string;
  waiting: { node: string; why: string }[];
  unsearched?: boolean;
  restored?: boolean;
}

const everyMs = 5000;
const maxRows = 200;
const maxNotices = 3;

/** Those that need attention come first, and then the newest. */
const states = ["running", "incomplete", "erased"];
const byAttention = (a: Erasure, b: Erasure) => states.indexOf(a.state) - states.indexOf(b.state) || b.at - a.at;

const begun = ({ at }: Erasure) => new Date(at / 1000).toISOString();
const toSecond = (time: string) => timestamp(time).slice(0, -4);
const keyOf = ({ at, stream, prefix, user }: Erasure) => JSON.stringify([at, stream, prefix, user]);

/** Loads nothing for a user who may begin no erasure, and so may see none. */
export function useErasures(): Loaded<Erasure[]> {
  const load = async (signal: AbortSignal) => (await get<{ erasures: Erasure[] }>("v1/erasures", {}, signal)).erasures.sort(byAttention);
  return useLoad(mayErase(useSession()) ? [] : null, load, everyMs);
}

/** Whether an erasure has deleted events of a stream, or of some streams with a prefix. */
export function concerns({ stream, prefix }: Erasure, scope: Scope): boolean {
  const name = stream ?? prefix;
  if (name === undefined) {
    return false;
  }
  return name === scope.name || (scope.prefix && name.startsWith(scope.name)) || (prefix !== undefined && scope.name.startsWith(prefix));
}

export function Erasures({ params, members }: { params: Params; members: Member[] }) {
  const erasures = useErasures();
  const running = erasures.data?.filter((e) => e.state === "running").length;
  const search = <Search label="Filter by name or state" value={params.find} onSearch={(find) => update({ find }, "replace")} />;
  return (
    <>
      <PageHeader title="Erasures" note="Those that are running, and those that have ended in the last week" />
      <Card title={running === undefined ? "Erasures" : `${count(running)} running`} actions={search}>
        <Await loaded={erasures}>{(all) => <ErasureTable all={all} filter={params.find ?? ""} members={members} />}</Await>
      </Card>
      <div class="stack tight">
        <p class="hint">An erasure deletes events, and then removes their copies and bytes from the members' files. Backups need an erasure of their own. This command shows what an erasure would delete, and begins it without --dry-run:</p>
        <Code text="dunlin stream erase STREAM --dry-run" />
      </div>
    </>
  );
}

function ErasureTable({ all, filter, members }: { all: Erasure[]; filter: string; members: Member[] }) {
  const wanted = filter.trim().toLowerCase();
  const found = all.filter((e) => [subjectOf(e), e.state, String(e.at)].some((text) => text.toLowerCase().includes(wanted)));
  if (found.length === 0) {
    return <Empty icon="erasures" title={all.length === 0 ? "No erasure is running, and none has ended lately" : "No erasure matches"} />;
  }
  return (
    <div class="scroll">
      <table class="stacked erasures" aria-label="Erasures">
        <thead>
          <tr>
            <th>Of</th>
            <th>State</th>
            <th>Begun (UTC)</th>
            <th>Ended (UTC)</th>
            <th>Waits for</th>
          </tr>
        </thead>
        <tbody>
          {found.slice(0, maxRows).map((e) => (
            <tr key={keyOf(e)}>
              <td>
                <Subject erasure={e} />
                <small>at {e.at}</small>
              </td>
              <td>
                <State erasure={e} />
              </td>
              <td data-label="Begun (UTC)">
                {toSecond(begun(e))}
                <small>{since(begun(e))} ago</small>
              </td>
              <td data-label="Ended (UTC)">{e.ended ? toSecond(e.ended) : <Missing />}</td>
              <td data-label="Waits for" class="fill wrap wide">
                {e.state === "erased" ? <Missing /> : <Obstacles erasure={e} members={members} />}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
      {found.length > maxRows && <footer class="pager hint">{`The first ${maxRows} of ${count(found.length)}. The filter finds the others.`}</footer>}
    </div>
  );
}

function subjectOf({ stream, prefix, user }: Erasure): string {
  if (stream !== undefined) {
    return `the stream ${plain(streamText(stream))}`;
  }
  if (prefix !== undefined) {
    return `the prefix ${plain(prefix)}`;
  }
  return user ? `a query of ${plain(user)}` : "a query";
}

function Subject({ erasure }: { erasure: Erasure }) {
  const { stream, prefix } = erasure;
  const link = stream === undefined ? prefix && href("streams", { stream: `${prefix}*` }) : streamLink(stream);
  const text = subjectOf(erasure).replace(/^the /, "");
  return link ? (
    <a class="name" href={link} title={text}>
      {text}
    </a>
  ) : (
    <span class="name">{text}</span>
  );
}

function State({ erasure: { state } }: { erasure: Erasure }) {
  if (state === "running") {
    return <Badge tone="info">Running</Badge>;
  }
  return state === "erased" ? <Badge tone="good">Erased</Badge> : <Badge tone="critical">Incomplete</Badge>;
}

/** What an erasure waits for, and why it has to be repeated. */
function Obstacles({ erasure: { state, waiting, restored, unsearched }, members }: { erasure: Erasure; members: Member[] }) {
  const nameOf = (id: string) => members.find((m) => m.id === id)?.http ?? shortId(id);
  const lines = waiting.map(({ node, why }) => `Node ${nameOf(node)} ${plain(why)}.`);
  if (state === "running" && lines.length === 0) {
    lines.push("The cluster has not reported its first step yet.");
  }
  if (restored) {
    lines.push("A restore may have brought events back. Repeat the erasure.");
  }
  if (unsearched) {
    lines.push(state === "running" ? "Some place was not searched. Repeat the erasure, unless its command is still running." : "Some events may have been missed. Repeat the erasure.");
  }
  return (
    <>
      {lines.map((line) => (
        <p key={line}>{line}</p>
      ))}
    </>
  );
}

/** For the page of a stream, whose deleted events would otherwise look gone for good. */
export function ErasureNotices({ erasures, error, members }: { erasures: Erasure[]; error?: Error; members: Member[] }) {
  const refused = error instanceof ApiError && error.status === 403;
  const tones = { running: "warning", erased: "good", incomplete: "critical" } as const;
  const outcome = (e: Erasure) =>
    ({
      running: `has been running for ${since(begun(e))}. Its events are deleted, but files may still hold them.`,
      erased: `ended ${e.ended && toSecond(e.ended)} UTC. No member's files hold its events. Backups, disk snapshots and the disks of removed nodes may still hold them.`,
      incomplete: "is incomplete.",
    })[e.state];
  return (
    <>
      {error && !refused && <Notice tone="warning">The erasures could not be listed. {error.message}</Notice>}
      {erasures.slice(0, maxNotices).map((e) => (
        <Notice key={keyOf(e)} tone={tones[e.state]}>
          The <a href={href("erasures", { find: e.at })}>erasure</a> of {subjectOf(e)} {outcome(e)}
          <Obstacles erasure={e} members={members} />
        </Notice>
      ))}
      {erasures.length > maxNotices && <a href={href("erasures")}>{plural(erasures.length - maxNotices, "further erasure")}</a>}
    </>
  );
}

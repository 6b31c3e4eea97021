import { useState } from "preact/hooks";
import { get, request } from "../api";
import { Code } from "../components/controls";
import { Dialog } from "../components/dialog";
import { Badge, Card, PageHeader } from "../components/layout";
import { Await, Empty, ErrorNotice, Notice } from "../components/states";
import { count, duration, percent, shortId } from "../format";
import { useAction, useLoad } from "../load";
import { useSession } from "../permissions";

interface RunningQuery {
  id: string;
  node: string;
  user?: string;
  from: string;
  query: string;
  waiting: boolean;
  seconds: number;
  examined: number;
  done: number;
}

interface Listing {
  queries: RunningQuery[];
  missing?: { node: string; reason: string }[];
}

const everyMs = 2000;

export function Running() {
  const listing = useLoad([], (signal) => get<Listing>("v1/queries", {}, signal), everyMs);
  const [chosen, setChosen] = useState<RunningQuery>();
  const [stopped, setStopped] = useState<RunningQuery>();
  const choose = (query: RunningQuery) => {
    setStopped(undefined);
    setChosen(query);
  };
  const finish = () => {
    setStopped(chosen);
    setChosen(undefined);
    listing.reload();
  };
  return (
    <>
      <PageHeader title="Running queries" note="The searches and counts that run or wait on all nodes, the oldest first" />
      {stopped && <Notice tone="good">The query {stopped.id} was stopped.</Notice>}
      {listing.data?.missing?.map(({ node, reason }) => (
        <Notice key={node} tone="warning">
          The queries of node {shortId(node)} are not listed: {reason}.
        </Notice>
      ))}
      <Card>
        <Await loaded={listing}>{(data) => <Queries listing={data} onStop={choose} />}</Await>
      </Card>
      {chosen && <StopDialog query={chosen} onDone={finish} onClose={() => setChosen(undefined)} />}
    </>
  );
}

function Queries({ listing, onStop }: { listing: Listing; onStop: (query: RunningQuery) => void }) {
  if (!listing.queries.length) {
    return (
      <Empty icon="running" title={listing.missing ? "No query is running on the other nodes" : "No query is running"}>
        A query appears here until it has its result.
      </Empty>
    );
  }
  return (
    <div class="scroll">
      <table class="stacked" aria-label="Running queries">
        <thead>
          <tr>
            <th>Query</th>
            <th>User</th>
            <th>Age</th>
            <th>Examined</th>
            <th aria-label="Action" />
          </tr>
        </thead>
        <tbody>
          {listing.queries.map((q) => (
            <tr key={q.id}>
              <td class="fill">
                <code class="clip" title={q.query}>
                  {q.query}
                </code>
                <small>
                  {q.id} on node {shortId(q.node)}
                </small>
              </td>
              <td data-label="User">
                <span class="clip">{q.user ?? "No login"}</span>
                <small>{q.from}</small>
              </td>
              <td data-label="Age">{duration(q.seconds)}</td>
              <td data-label="Examined">
                {q.waiting ? <Badge tone="warning">Waiting</Badge> : count(q.examined)}
                {!q.waiting && <small>about {percent(q.done)} done</small>}
              </td>
              <td class="number">
                <button aria-label={`Stop query ${q.id}`} onClick={() => onStop(q)}>
                  Stop
                </button>
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

/** The action is called Stop, because Cancel closes a dialog. */
function StopDialog({ query, onDone, onClose }: { query: RunningQuery; onDone: () => void; onClose: () => void }) {
  const { administrator } = useSession();
  const stop = useAction(async () => {
    await request(`v1/queries/${encodeURIComponent(query.id)}`, { method: "DELETE" });
    onDone();
  }, () => `Stop the query ${query.id}`);
  const submit = administrator && (
    <button class="primary" aria-busy={stop.busy}>
      Stop the query
    </button>
  );
  return (
    <Dialog title={`Stop the query of ${query.user ?? query.from}`} action={submit} busy={stop.busy} onSubmit={() => administrator && stop.run()} onClose={onClose}>
      <Code text={query.query} />
      <p class="hint">Its client gets an error, and may send the query again.</p>
      {!administrator && (
        <div class="stack tight">
          <p class="hint">This needs an administrator, and an open cluster's console has no login. Run this on a node's machine:</p>
          <Code text={`dunlin queries cancel ${query.id} --data-dir DIR`} />
        </div>
      )}
      <ErrorNotice error={stop.error} />
    </Dialog>
  );
}

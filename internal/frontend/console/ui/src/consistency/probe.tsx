import { useState } from "preact/hooks";
import { asError, request } from "../api";
import { Icon } from "../components/icon";
import { Card, type Tone } from "../components/layout";
import { Empty, ErrorNotice, Notice } from "../components/states";
import { capitalize, latency, shortId } from "../format";
import { useAction } from "../load";
import { mayOnBucket, useSession } from "../permissions";
import type { Member, Receipt } from "../types";

const bucket = "dunlin-console";

interface Result {
  w: string;
  r: string;
  write: Receipt;
  read?: Receipt;
  found?: boolean;
  readError?: Error;
}

/** Writes a key that was never used, so a read that does not find it is stale. */
async function probe(w: string, r: string): Promise<Result> {
  const key = { bucket, key: crypto.getRandomValues(new Uint32Array(3)).join("-"), receipt: 1 };
  const written = await request("v1/kv", { method: "PUT", query: { ...key, w, ttl: "1m" }, body: "probe" });
  const result: Result = { w, r, write: (await written.json()).receipt };
  try {
    const read = await request("v1/kv", { query: { ...key, r }, expect: [404] });
    return { ...result, found: read.ok, read: JSON.parse(read.headers.get("Dunlin-Receipt") ?? "null") ?? undefined };
  } catch (thrown) {
    return { ...result, readError: asError(thrown) };
  }
}

export function Probe({ w, r, members }: { w: string; r: string; members: Member[] }) {
  const session = useSession();
  const allowed = !session.data_refused && mayOnBucket(session, "write", bucket) && mayOnBucket(session, "read", bucket);
  const { run, busy, data, error } = useAction(probe);
  const [notSent, setNotSent] = useState(false);
  const button = allowed && (
    <button class="primary" aria-busy={busy} onClick={() => setNotSent(!run(w, r))}>
      <Icon name="play" />
      Write and read
    </button>
  );
  return (
    <Card title="Try these levels" note="Which replicas respond, and when" actions={button}>
      {notSent && <Notice tone="warning">Your last test was not sent, because the one before it was still running.</Notice>}
      <ErrorNotice error={error} />
      {data && <Outcome result={data} members={members} />}
      {!data && !error && allowed && (
        <Empty icon="consistency" title="Send a write, then read it back">
          It uses a new key in <code>dunlin.kv</code>, which expires after a minute.
        </Empty>
      )}
      {!allowed && (
        <Empty icon="locked" title="You may not send this test">
          {capitalize(session.data_refused ?? `it needs the read and write permissions on bucket:${bucket}`)}.
        </Empty>
      )}
    </Card>
  );
}

function Outcome({ result, members }: { result: Result; members: Member[] }) {
  const { write, read, found, readError } = result;
  const scaleMs = Math.max(write.latency_ms, read?.latency_ms ?? 0);
  const nameOf = (id: string) => members.find((m) => m.id === id)?.http ?? shortId(id);
  return (
    <div class="body stack">
      <Timeline title={`Write at ${result.w}`} receipt={write} scaleMs={scaleMs} nameOf={nameOf} />
      {read && <Timeline title={`Read at ${result.r}`} receipt={read} scaleMs={scaleMs} nameOf={nameOf} />}
      <ErrorNotice error={readError && new Error(`The write is stored, but the read failed: ${readError.message}`)} />
      {found === true && <Notice tone="good">The read saw the write{read?.repaired && ", and repaired a replica that was behind"}.</Notice>}
      {found === false && <Notice tone="warning">The read was stale: the replicas that it asked did not have the write yet.</Notice>}
    </div>
  );
}

const outcomes: Record<string, { label: string; tone: Tone }> = {
  ok: { label: "", tone: "good" },
  pending: { label: "not waited for", tone: "neutral" },
  "not asked": { label: "not asked", tone: "neutral" },
  hinted: { label: "hinted", tone: "warning" },
  dead: { label: "down", tone: "critical" },
};

function Timeline({ title, receipt, scaleMs, nameOf }: { title: string; receipt: Receipt; scaleMs: number; nameOf: (id: string) => string }) {
  const width = (ms: number) => `${Math.min(ms / scaleMs, 1) * 100}%`;
  const replicas = receipt.replicas.toSorted((a, b) => nameOf(a.node).localeCompare(nameOf(b.node)));
  return (
    <section class="timeline" aria-label={title}>
      <h3>
        {title} <span>{latency(receipt.latency_ms / 1000)}</span>
      </h3>
      <ul>
        {replicas.map(({ node, outcome, latency_ms: ms }) => {
          const { label, tone } = outcomes[outcome] ?? { label: outcome.replaceAll("_", " "), tone: "critical" };
          return (
            <li key={node} class={tone}>
              <span class="clip" title={node}>
                {nameOf(node)}
              </span>
              <span class="track" aria-hidden="true">
                {ms !== undefined && <span style={{ width: width(ms) }} />}
                {outcome === "pending" && <span class="pending" style={{ width: width(receipt.latency_ms) }} />}
              </span>
              <span class="outcome">{[label, ms !== undefined && latency(ms / 1000)].filter(Boolean).join(" ") || "ok"}</span>
            </li>
          );
        })}
      </ul>
    </section>
  );
}

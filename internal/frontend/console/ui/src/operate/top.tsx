import { get } from "../api";
import { Segments, Select } from "../components/controls";
import { Icon } from "../components/icon";
import { Card, Meter, PageHeader } from "../components/layout";
import { Await, Empty, Notice } from "../components/states";
import { bytes, capitalize, compact, plural, shortId } from "../format";
import { plain } from "../groups/stall";
import { useLoad } from "../load";
import { href, type Params, update } from "../router";
import { streamLink } from "../streams/folders";
import { StreamName } from "../streams/stream-name";
import type { Status } from "../types";

/** It has a stream, or a bucket and a key, or else its key as a condition of CQL. */
interface Partition {
  table: string;
  stream?: string;
  bucket?: string;
  key?: string;
  where?: string;
  count: number;
  bytes: number;
}

interface Ranking {
  partitions: Partition[];
  /** The ids of the members that gave no figures. */
  missing?: string[];
}

const measures = {
  writes: { counted: "Rows written", note: "Estimated over the last two to four minutes", none: "No partition was written lately" },
  reads: { counted: "Reads", note: "Estimated over the last two to four minutes", none: "No partition was read lately" },
  size: { counted: "Rows", note: "Estimated from what the nodes store", none: "No partition is large" },
};

type Measure = keyof typeof measures;

const everyMs = 5000;

export function Top({ params, status }: { params: Params; status?: Status }) {
  const { table = "" } = params;
  const by: Measure = params.by === "reads" || params.by === "size" ? params.by : "writes";
  // For sizes, each node reads rows. So they are loaded only on request.
  const ranking = useLoad([table, by], (signal) => get<Ranking>("v1/top", { table, by }, signal), by === "size" ? undefined : everyMs);
  const tables = (status?.tables ?? []).map(({ name }) => name).sort();
  const missing = ranking.data?.missing?.map((id) => status?.members?.find((m) => m.id === id)?.http ?? shortId(id));
  return (
    <>
      <PageHeader title="Hottest partitions" note={measures[by].note} />
      {missing && (
        <Notice tone="warning">
          The figures may be too low, because {plural(missing.length, "node")} gave none: {missing.join(", ")}.
        </Notice>
      )}
      <Card>
        <div class="toolbar centered inline">
          <Segments label="Rank by" value={by} options={Object.keys(measures)} describe={capitalize} onChange={(by) => update({ by }, "replace")} />
          <Select label="Table" value={table} options={["", ...tables]} describe={(name) => name || "All tables"} onChange={(table) => update({ table }, "replace")} />
          {by === "size" && (
            <button onClick={ranking.reload}>
              <Icon name="refresh" />
              Estimate again
            </button>
          )}
        </div>
        <Await loaded={ranking}>{({ partitions }) => (partitions.length > 0 ? <Partitions partitions={partitions} by={by} /> : <Empty icon="top" title={measures[by].none} />)}</Await>
      </Card>
    </>
  );
}

function Partitions({ partitions, by }: { partitions: Partition[]; by: Measure }) {
  const amount = (p: Partition) => (by === "size" ? p.bytes : p.count);
  const most = Math.max(...partitions.map(amount));
  const per = by === "size" ? "" : "/s";
  const { counted } = measures[by];
  return (
    <div class="scroll">
      <table class="stacked top" aria-label="Partitions">
        <thead>
          <tr>
            <th>Partition</th>
            <th>Table</th>
            <th class="number">{counted}</th>
            <th class="number">Bytes</th>
          </tr>
        </thead>
        <tbody>
          {partitions.map((p) => (
            <tr key={JSON.stringify([p.table, p.stream, p.bucket, p.key, p.where])}>
              <td class="fill wrap wide">
                <Name partition={p} />
                <Meter share={amount(p) / (most || 1)} />
              </td>
              <td data-label="Table" class="wide">
                <a href={href("query", { table: p.table })}>{p.table}</a>
              </td>
              <td data-label={counted} class="number">
                {(p.count < 0.1 ? "<0.1" : compact(p.count)) + per}
              </td>
              <td data-label="Bytes" class="number">
                {bytes(p.bytes) + per}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function Name({ partition: { stream, bucket, key = "", where = "" } }: { partition: Partition }) {
  if (stream !== undefined) {
    return (
      <a href={streamLink(stream)}>
        <StreamName stream={stream} />
      </a>
    );
  }
  if (bucket === undefined) {
    return <code>{plain(where)}</code>;
  }
  return (
    <>
      <span class="muted">bucket</span> <code>{plain(bucket)}</code> <span class="muted">key</span> <code>{plain(key)}</code>
    </>
  );
}

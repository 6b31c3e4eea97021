import { Search } from "../components/controls";
import { Badge, Card, Meter, Missing, type Tone } from "../components/layout";
import { Empty } from "../components/states";
import { bytes, duration, plural, shortId, since } from "../format";
import { update } from "../router";
import { type Node, nodeHref } from "./condition";

const worstFirst: Tone[] = ["critical", "warning", "info", "good"];

export function Nodes({ nodes, filter = "" }: { nodes: Node[]; filter?: string }) {
  const wanted = filter.trim().toLowerCase();
  const shown = nodes
    .filter((n) => [n.id, n.http, n.datacenter, n.zone, n.condition.label].some((text) => text.toLowerCase().includes(wanted)))
    .sort((a, b) => worstFirst.indexOf(a.condition.tone) - worstFirst.indexOf(b.condition.tone));
  const versions = new Set(nodes.flatMap((n) => n.version ?? []));
  return (
    <Card title="Nodes" actions={<Search label="Filter nodes" value={filter} onSearch={(node) => update({ node }, "replace")} />}>
      {shown.length === 0 ? (
        <Empty icon="search" title="No node matches">
          Filter by address, id, datacenter, zone or status.
        </Empty>
      ) : (
        <div class="scroll limited">
          <table class="stacked" aria-label="Nodes">
            <thead>
              <tr>
                <th>Node</th>
                <th>Status</th>
                <th>Zone</th>
                <th>Behind by</th>
                <th title="Tables, write-ahead logs, hints and obsolete files">Files</th>
                <th>Disk</th>
              </tr>
            </thead>
            <tbody>
              {shown.map((node) => (
                <Row key={node.id} node={node} showsVersion={versions.size > 1} />
              ))}
            </tbody>
          </table>
        </div>
      )}
    </Card>
  );
}

function Row({ node, showsVersion }: { node: Node; showsVersion: boolean }) {
  const downtime = node.since && since(node.since);
  const uptime = node.uptime_seconds !== undefined && duration(node.uptime_seconds);
  const lasted = node.alive ? uptime : downtime;
  return (
    <tr class={node.alive ? "linked" : "linked down"}>
      <td>
        <a class="clip address" href={nodeHref(node)}>
          {node.http}
        </a>
        <small>
          <code>{shortId(node.id)}</code>
          {node.self && " · this node"}
          {showsVersion && node.version && ` · ${node.version}`}
        </small>
      </td>
      <td>
        <Badge tone={node.condition.tone}>
          {node.condition.label}
        </Badge>
        {lasted && <small>{`${node.alive ? "running" : "for"} ${lasted}`}</small>}
      </td>
      <td data-label="Zone">
        {node.zone || <Missing />}
        <small>{node.datacenter}</small>
      </td>
      <td data-label="Behind by">
        <Lag node={node} />
      </td>
      <td data-label="Files">{node.disk ? bytes(node.disk.stored_bytes) : <Missing />}</td>
      <td data-label="Disk">{node.disk?.total_bytes ? <Volume disk={node.disk} /> : <Missing />}</td>
    </tr>
  );
}

function Lag({ node: { hints_pending: pending, lag } }: { node: Node }) {
  const age = lag && lag.seconds > 0 && duration(lag.seconds);
  if (!pending?.hints) {
    return lag ? <span class="hint">{age || "not compared yet"}</span> : <Missing />;
  }
  return (
    <>
      {plural(pending.hints, "hint")}
      <small>{[bytes(pending.bytes), age].filter(Boolean).join(" · ")}</small>
    </>
  );
}

/** The bar and its label both show the used share. Other programs' files count too. */
export function Volume({ disk }: { disk: NonNullable<Node["disk"]> }) {
  const used = 1 - disk.free_bytes / disk.total_bytes;
  return (
    <>
      <div class="disk">
        {`${Math.round(used * 100)}% used`}
        <Meter share={used} tone={used > 0.9 ? "critical" : "neutral"} />
      </div>
      <small>{`${bytes(disk.free_bytes)} free of ${bytes(disk.total_bytes)}`}</small>
    </>
  );
}

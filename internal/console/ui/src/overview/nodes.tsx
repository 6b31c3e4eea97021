import { Search } from "../components/controls";
import { Badge, Card, Meter, Missing, type Tone } from "../components/layout";
import { Empty } from "../components/states";
import { bytes, duration, percent, plural, shortId, since } from "../format";
import { update } from "../router";
import type { Node } from "./condition";

const worstFirst: Tone[] = ["critical", "warning", "info", "good"];

export function Nodes({ nodes, filter = "" }: { nodes: Node[]; filter?: string }) {
  const wanted = filter.trim().toLowerCase();
  const shown = nodes
    .filter((n) => [n.id, n.admin, n.datacenter, n.zone, n.condition.label].some((text) => text.toLowerCase().includes(wanted)))
    .sort((a, b) => worstFirst.indexOf(a.condition.tone) - worstFirst.indexOf(b.condition.tone));
  return (
    <Card title="Nodes" actions={<Search label="Filter nodes" value={filter} onSearch={(node) => update({ node }, "replace")} />}>
      {shown.length === 0 ? (
        <Empty icon="search" title="No node matches">
          Filter by address, id, datacenter, zone or status.
        </Empty>
      ) : (
        <div class="scroll limited">
          <table aria-label="Nodes">
            <thead>
              <tr>
                <th>Node</th>
                <th>Status</th>
                <th>Zone</th>
                <th>Behind by</th>
                <th>Disk</th>
                <th>Version</th>
              </tr>
            </thead>
            <tbody>
              {shown.map((node) => (
                <Row key={node.id} node={node} />
              ))}
            </tbody>
          </table>
        </div>
      )}
    </Card>
  );
}

function Row({ node }: { node: Node }) {
  const downtime = node.since && since(node.since);
  const uptime = node.uptime_seconds !== undefined && duration(node.uptime_seconds);
  const lasted = node.alive ? uptime : downtime;
  return (
    <tr>
      <td>
        <strong class="clip address" title={node.admin}>
          {node.admin}
        </strong>
        <small title={node.id}>
          <code>{shortId(node.id)}</code>
          {node.self && " · this node"}
        </small>
      </td>
      <td>
        <Badge tone={node.condition.tone} title={node.detail}>
          {node.condition.label}
        </Badge>
        {lasted && <small>{`${node.alive ? "running" : "for"} ${lasted}`}</small>}
      </td>
      <td>
        {node.zone || <Missing />}
        <small>{node.datacenter}</small>
      </td>
      <td title={node.lag?.reason}>
        <Lag node={node} />
      </td>
      <td>{node.disk ? <Disk disk={node.disk} /> : <Missing />}</td>
      <td>{node.version ?? <Missing />}</td>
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

function Disk({ disk }: { disk: NonNullable<Node["disk"]> }) {
  if (disk.total_bytes === 0) {
    return <>{bytes(disk.stored_bytes)}</>;
  }
  const used = 1 - disk.free_bytes / disk.total_bytes;
  return (
    <>
      {bytes(disk.stored_bytes)} stored
      <div class="disk" title={`The volume is ${percent(used)} full, of ${bytes(disk.total_bytes)}`}>
        <small>{bytes(disk.free_bytes)} free</small>
        <Meter share={used} tone={used > 0.9 ? "critical" : "neutral"} />
      </div>
    </>
  );
}

import { Icon } from "../components/icon";
import { Badge, Card, Fact, Figure, Meter, PageHeader } from "../components/layout";
import { Await, Empty, ErrorNotice } from "../components/states";
import { bytes, capitalize, count, duration, plural, shortId, since } from "../format";
import type { Loaded } from "../load";
import { href } from "../router";
import type { Status } from "../types";
import { type Cluster, useCluster } from "./cluster";
import { consoleUrl, type Node, nodeHref } from "./condition";
import { Findings } from "./health";
import { Volume } from "./nodes";
import { type History, TrafficCharts } from "./traffic";

const largestTables = 8;

/** The page of the member whose id begins as given. */
export function NodePage({ id, traffic }: { id: string; traffic: Loaded<History> }) {
  const cluster = useCluster();
  const node = id ? cluster.data?.nodes.find((n) => n.id.startsWith(id)) : undefined;
  const title = (
    <>
      <a href={href("overview")}>Nodes</a>
      <Icon name="chevron" />
      <span class="clip">{node?.http ?? id}</span>
      {node && <Badge tone={node.condition.tone}>{node.condition.label}</Badge>}
    </>
  );
  if (!cluster.data || !node) {
    return (
      <>
        <PageHeader title={title} />
        <Card>
          <Await loaded={cluster}>
            {() => (
              <Empty icon="search" title="No member has this id">
                The node may have been removed or replaced.
              </Empty>
            )}
          </Await>
        </Card>
      </>
    );
  }
  return (
    <>
      <PageHeader title={title} />
      <ErrorNotice error={cluster.error} />
      <div class={cluster.error ? "stack outdated" : "stack"}>
        <Details node={node} cluster={cluster.data} traffic={traffic} />
      </div>
    </>
  );
}

function Details({ node, cluster, traffic }: { node: Node; cluster: Cluster; traffic: Loaded<History> }) {
  const findings = cluster.diagnosis.findings.filter((f) => f.nodes?.includes(node.id));
  const pending = node.hints_pending;
  const held = node.hints_held;
  return (
    <>
      <dl class="card figures">
        {node.alive ? (
          <Figure label="Running for" value={node.uptime_seconds ? duration(node.uptime_seconds) : "–"}>
            {node.version && `Dunlin ${node.version}`}
          </Figure>
        ) : (
          <Figure label="Down for" value={node.since ? since(node.since) : "–"} tone="critical">
            as gossip reports
          </Figure>
        )}
        <Figure label="Replicas" value={count(node.replicas_held)}>
          owns {plural(node.ranges_owned, "range")}
        </Figure>
        <Figure label="Hints for it" value={pending ? count(pending.hints) : "–"}>
          {pending?.hints ? `${bytes(pending.bytes)} to replay` : "writes that it missed"}
        </Figure>
        <Figure label="Hints on it" value={held ? count(held.hints) : "–"}>
          {held?.hints ? `${bytes(held.bytes)} for other nodes` : "kept for other nodes"}
        </Figure>
      </dl>
      {findings.length > 0 && (
        <Card title="Findings">
          <Findings findings={findings} />
        </Card>
      )}
      {node.alive && <TrafficCharts traffic={traffic} member={node.id} />}
      <div class={node.disk ? "columns two" : "stack"}>
        {node.disk && <Storage node={node} disk={node.disk} status={cluster.status} />}
        <Identity node={node} />
      </div>
    </>
  );
}

function Storage({ node, disk, status }: { node: Node; disk: NonNullable<Node["disk"]>; status: Status }) {
  return (
    <Card title="Storage">
      <dl class="facts">
        {disk.total_bytes > 0 && (
          <Fact label="Disk">
            <Volume disk={disk} />
          </Fact>
        )}
        <Fact label="Dunlin's files">
          {bytes(disk.stored_bytes)}
          <small>Tables, and also write-ahead logs, hints, dropped tables and obsolete files. The newest writes may be missing until the next flush.</small>
        </Fact>
        <Fact label="Tables">
          {/* A status has only the sizes of the node that gave it. */}
          {node.self ? <TableSizes status={status} /> : <a href={consoleUrl(node) + nodeHref(node)}>See them in this node's own console</a>}
        </Fact>
      </dl>
    </Card>
  );
}

function TableSizes({ status }: { status: Status }) {
  const tables = (status.tables ?? []).toSorted((a, b) => b.bytes - a.bytes);
  const total = tables.reduce((sum, t) => sum + t.bytes, 0);
  return (
    <>
      {`${bytes(total)} in ${plural(tables.length, "table")}`}
      <small>Rows that are not flushed yet count uncompressed.</small>
      <ul class="sizes" aria-label="Largest tables">
        {tables.slice(0, largestTables).map((table) => (
          <li key={table.name}>
            <a class="clip" href={href("query", { table: table.name })}>
              {table.name}
            </a>
            <Meter share={table.bytes / (total || 1)} />
            <span class="hint end">{bytes(table.bytes)}</span>
          </li>
        ))}
      </ul>
    </>
  );
}

function Identity({ node }: { node: Node }) {
  return (
    <Card title="Identity">
      <dl class="facts">
        <Fact label="Id">
          <code>
            <b>{shortId(node.id)}</b>
            {node.id.slice(shortId(node.id).length)}
          </code>
        </Fact>
        <Fact label="Location">{[node.datacenter, node.zone].filter(Boolean).join(", ")}</Fact>
        <Fact label="HTTP">{node.http}</Fact>
        <Fact label="Admin">
          {node.admin}
          {node.self && <small>Serves this console</small>}
        </Fact>
        <Fact label="Internode">{node.internode}</Fact>
        <Fact label="Gossip">{node.gossip}</Fact>
        {node.lag && <Fact label="Behind">{capitalize(node.lag.reason)}</Fact>}
        {node.detail && <Fact label="Last error">{capitalize(node.detail)}</Fact>}
      </dl>
    </Card>
  );
}

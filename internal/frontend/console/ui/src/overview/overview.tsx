import { ApiError } from "../api";
import { Card, Figure, Meter, PageHeader } from "../components/layout";
import { Await, ErrorNotice, Notice } from "../components/states";
import { bytes, capitalize, compact, count, duration, percent, plural, since, timestamp } from "../format";
import type { Loaded } from "../load";
import { href, type Params } from "../router";
import type { Change, Convergence, Status } from "../types";
import { WhatWorks } from "./availability";
import { useCluster } from "./cluster";
import { consoleUrl, type Node } from "./condition";
import { Health } from "./health";
import { Keyspaces } from "./keyspaces";
import { Nodes } from "./nodes";
import { ReplicationChanges } from "./replication";
import { Rings } from "./ring";
import { type History, TrafficCharts } from "./traffic";

export function Overview({ params, traffic }: { params: Params; traffic: Loaded<History> }) {
  const cluster = useCluster();
  const { data } = cluster;
  // Traffic is polled more often and with less patience, so it is the first to miss the node.
  const lost = traffic.error instanceof ApiError && traffic.error.status === 0;
  const error = lost ? traffic.error : cluster.error;
  const header = <PageHeader title="Overview" actions={data && <span class="hint">Dunlin {data.status.version} at {location.host}</span>} />;
  if (!data) {
    return (
      <>
        {header}
        <Card>
          <Await loaded={cluster}>{() => null}</Await>
        </Card>
      </>
    );
  }
  const charts = <TrafficCharts key="charts" traffic={traffic} />;
  const figures = <Figures key="figures" status={data.status} nodes={data.nodes} failed={traffic.data?.points.at(-1)?.cluster.failed} />;
  const obstacle = !error && data.status.convergence?.obstacle && <Obstacle key="obstacle" convergence={data.status.convergence} />;
  const topology = (
    <div key="topology" class="columns topology">
      <Nodes nodes={data.nodes} filter={params.node} />
      <Rings nodes={data.nodes} />
    </div>
  );
  return (
    <>
      {header}
      {error ? <Outdated error={error} at={data.at} nodes={data.nodes} /> : <Health diagnosis={data.diagnosis} nodes={data.nodes} />}
      <div class={error ? "stack outdated" : "stack"}>
        {!error && data.status.availability && <WhatWorks availability={data.status.availability} nodes={data.nodes} />}
        {data.status.change && <Progress change={data.status.change} />}
        <ReplicationChanges changes={data.status.replication_changes ?? []} />
        {!error && <ErrorNotice error={traffic.error} />}
        {/* In an outage, the nodes matter more than the figures and the charts. */}
        {data.nodes.some((n) => !n.alive) ? [topology, figures, obstacle, charts] : [figures, obstacle, charts, topology]}
        <Keyspaces keyspaces={data.status.keyspaces ?? []} />
      </div>
    </>
  );
}

/** Replaces the verdict on health, which must not outlive the node that gave it. */
function Outdated({ error, at, nodes }: { error: Error; at: string; nodes: Node[] }) {
  const others = nodes.filter((n) => n.alive && !n.self).slice(0, 3);
  return (
    <Notice tone="critical">
      <strong>{capitalize(error.message)}</strong> What you see is {since(at)} old.
      {others.length > 0 && " Other nodes serve this console too:"}
      {others.map((n) => (
        <a key={n.id} class="spaced" href={consoleUrl(n)}>
          {n.admin}
        </a>
      ))}
    </Notice>
  );
}

function Figures({ status, nodes, failed }: { status: Status; nodes: Node[]; failed?: number | null }) {
  const sum = (of: (n: Node) => number | undefined) => nodes.reduce((total, n) => total + (of(n) ?? 0), 0);
  const up = nodes.filter((n) => n.alive).length;
  const unreported = nodes.filter((n) => !n.disk).length;
  const hints = sum((n) => n.hints_pending?.hints);
  const datacenters = new Set(nodes.map((n) => n.datacenter)).size;
  const backup = status.last_backup;
  return (
    <dl class="card figures">
      <Figure label="Nodes up" value={`${up} of ${nodes.length}`} tone={up < nodes.length ? "critical" : undefined}>
        in {plural(datacenters, "datacenter")}
      </Figure>
      <Figure label="Dunlin's files" value={bytes(sum((n) => n.disk?.stored_bytes))}>
        {unreported > 0 ? `without ${plural(unreported, "node")}` : "replicas, logs and hints"}
      </Figure>
      <Figure label="Pending hints" value={count(hints)}>
        {hints > 0 ? `${bytes(sum((n) => n.hints_pending?.bytes))} to replay` : "nothing to replay"}
      </Figure>
      {status.convergence && <Converged convergence={status.convergence} />}
      <Figure label="Failed requests" value={failed == null ? "–" : compact(failed)}>
        per second
      </Figure>
      <Figure label="Last backup" value={backup ? `${since(backup.finished)} ago` : "None"}>
        <a href={href("backups")}>{backup ? "Details" : "How to back up"}</a>
      </Figure>
    </dl>
  );
}

const toSecond = (time: string) => `${timestamp(time).slice(0, -4)} UTC`;

/** The age is the node's, because the browser's clock may be wrong. */
function Converged({ convergence: { until, age_seconds: age = 0, obstacle } }: { convergence: Convergence }) {
  return (
    <Figure label="Replicas converged" value={until ? `${duration(age)} ago` : "Unknown"} tone={obstacle ? "warning" : undefined}>
      {until && <span title={`Every write that was acknowledged before ${toSecond(until)} has reached all replicas`}>up to {age < 86_400 ? toSecond(until).slice(11) : toSecond(until)}</span>}
    </Figure>
  );
}

function Obstacle({ convergence: { until, obstacle } }: { convergence: Convergence }) {
  return <Notice tone="info">{until ? `Replicas have converged up to ${toSecond(until)}, and no further, because ${obstacle}.` : `It is unknown up to what time replicas have converged, because ${obstacle}.`}</Notice>;
}

const phases: Record<string, string> = {
  announced: "Announcing it to all nodes",
  streaming: "Copying data",
  flipped: "Switching reads to the new replicas",
};

function Progress({ change }: { change: Change }) {
  const share = change.ranges > 0 ? change.done / change.ranges : 0;
  const facts = [
    `${count(change.done)} of ${plural(change.ranges, "range replica")}`,
    `${bytes(change.bytes_done)} of about ${bytes(change.bytes_total)}`,
    change.bytes_per_second && `${bytes(change.bytes_per_second)}/s`,
    change.remaining_seconds && `about ${duration(change.remaining_seconds)} left`,
  ];
  return (
    <Card title={`Topology change: ${change.kind}`} note={phases[change.phase] ?? change.phase} actions={<strong>{percent(share)}</strong>}>
      <div class="body progress">
        <Meter share={share} />
        <p class="hint">{facts.filter(Boolean).join(" · ")}</p>
        {change.waiting?.map((reason) => (
          <Notice key={reason} tone="info">
            {capitalize(reason)}
          </Notice>
        ))}
      </div>
    </Card>
  );
}

import { get } from "../api";
import { Code } from "../components/controls";
import { Badge, Card, Missing, PageHeader } from "../components/layout";
import { Await, Empty, Notice } from "../components/states";
import { period, plural, timestamp } from "../format";
import { useLoad } from "../load";
import type { SizeLimit } from "../types";

interface Rule {
  streams: string;
  /** 0 is an exception from the rules of shorter prefixes. */
  days: number;
  cutoff?: string;
  suspended?: boolean;
  overridden?: boolean;
  members_pending: number;
}

interface Listing {
  rules: Rule[];
  table_retention_seconds: number;
  table_retention_suspended?: boolean;
  table_size_limit?: SizeLimit;
  table_cutoff?: string;
}

const everyMs = 10_000;

export function Retention() {
  const listing = useLoad([], (signal) => get<Listing>("v1/stream-retention", {}, signal), everyMs);
  return (
    <>
      <PageHeader title="Retention" note="The longest matching prefix decides how long a stream keeps its events" />
      {listing.data?.table_size_limit && <SizeLimitNotice limit={listing.data.table_size_limit} />}
      <Card>
        <Await loaded={listing}>{(data) => <Rules listing={data} />}</Await>
      </Card>
      <div class="stack tight">
        <p class="hint">Rules are changed with a command, which shows what it would delete:</p>
        <Code text="dunlin stream retention set 'debug/*' 3d --dry-run" />
      </div>
    </>
  );
}

function Rules({ listing }: { listing: Listing }) {
  const tableSeconds = listing.table_retention_seconds;
  const limit = listing.table_size_limit;
  if (!listing.rules.length && !tableSeconds && !limit && !listing.table_cutoff) {
    return (
      <Empty icon="retention" title="No retention rules">
        All events are kept until they are deleted.
      </Empty>
    );
  }
  return (
    <div class="scroll">
      <table class="stacked" aria-label="Retention rules">
        <thead>
          <tr>
            <th>Streams</th>
            <th>State</th>
            <th>Period</th>
            <th>Cutoff (UTC)</th>
          </tr>
        </thead>
        <tbody>
          {listing.rules.map((rule) => (
            <tr key={rule.streams}>
              <td title={rule.streams}>
                <strong class="clip">{rule.streams}</strong>
              </td>
              <td>
                <State rule={rule} />
              </td>
              <td data-label="Period">{rule.days ? plural(rule.days, "day") : "As the table"}</td>
              <td data-label="Cutoff">{rule.cutoff?.slice(0, 10) ?? <Missing />}</td>
            </tr>
          ))}
          <tr>
            <td>
              All streams
              <small>table dunlin.events</small>
            </td>
            <td>{listing.table_retention_suspended && <Suspended />}</td>
            <td data-label="Period">{tableSeconds ? period(tableSeconds) : "Unlimited"}</td>
            <td data-label="Cutoff">
              <TableCutoff listing={listing} />
            </td>
          </tr>
          {limit && <SizeLimitRow limit={limit} />}
        </tbody>
      </table>
    </div>
  );
}

function TableCutoff({ listing: { table_cutoff: cutoff, table_retention_seconds: seconds } }: { listing: Listing }) {
  if (cutoff) {
    return <>{timestamp(cutoff).slice(0, 16).replace(" 00:00", "")}</>;
  }
  return seconds ? <>By whole windows</> : <Missing />;
}

function SizeLimitNotice({ limit }: { limit: SizeLimit }) {
  if (limit.suspended) {
    return null;
  }
  return (
    <Notice tone="warning">
      A size limit overrules all periods and exceptions. When disks are over {limit.max_disk_percent}% full, it deletes the oldest events early, and spares only the last{" "}
      {period(limit.min_retention_seconds)}.{limit.obstacle && ` This node's disk is over the limit, but ${limit.obstacle}.`}
    </Notice>
  );
}

function SizeLimitRow({ limit }: { limit: SizeLimit }) {
  const state = limit.kept_seconds ? <Badge tone="warning">Has left {period(limit.kept_seconds)}</Badge> : <Badge tone="info">In force</Badge>;
  return (
    <tr>
      <td>
        Size limit
        <small>all streams, over {limit.max_disk_percent}% of a disk</small>
      </td>
      <td>{limit.suspended ? <Suspended /> : state}</td>
      <td data-label="Period">At least {period(limit.min_retention_seconds)}</td>
      <td data-label="Cutoff">As disks fill</td>
    </tr>
  );
}

function Suspended() {
  return <Badge tone="warning">Suspended until set again</Badge>;
}

function State({ rule }: { rule: Rule }) {
  if (!rule.days) {
    return <Badge>Exception</Badge>;
  }
  if (rule.overridden) {
    return <Badge tone="warning">Overridden by the table</Badge>;
  }
  if (rule.suspended) {
    return <Suspended />;
  }
  if (!rule.cutoff) {
    return <Badge tone="info">Waiting for a cutoff</Badge>;
  }
  return rule.members_pending ? <Badge tone="info">Pending on {plural(rule.members_pending, "node")}</Badge> : <Badge tone="good">Applied</Badge>;
}

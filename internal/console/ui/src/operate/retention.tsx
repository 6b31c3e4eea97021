import { get } from "../api";
import { Code } from "../components/controls";
import { Badge, Card, Missing, PageHeader } from "../components/layout";
import { Await, Empty } from "../components/states";
import { period, plural } from "../format";
import { useLoad } from "../load";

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
}

const everyMs = 10_000;

export function Retention() {
  const listing = useLoad([], (signal) => get<Listing>("v1/stream-retention", {}, signal), everyMs);
  return (
    <>
      <PageHeader title="Retention" note="The longest matching prefix decides how long a stream keeps its events" />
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
  if (!listing.rules.length && !tableSeconds) {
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
            <td data-label="Cutoff">{tableSeconds ? "By whole windows" : <Missing />}</td>
          </tr>
        </tbody>
      </table>
    </div>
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

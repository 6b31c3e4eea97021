import { get } from "../api";
import { Code } from "../components/controls";
import { Badge, Card, Fact, Missing, PageHeader } from "../components/layout";
import { Await, Empty, Notice } from "../components/states";
import { count, duration, plural, since, timestamp } from "../format";
import { useLoad } from "../load";
import { href, type Params } from "../router";
import { type DeadLetters, LetterList, WaitingLetters } from "./letters";
import { type Stall, StallDetails } from "./stall";

interface Progress {
  complete?: string;
  lag_seconds: number;
  progress_age_seconds: number;
}

interface Position extends Progress {
  part: number;
  worker?: string;
  stall?: Stall;
}

interface Waiting {
  events: number;
  accuracy: string;
  counted_at: string;
}

interface Pause {
  until?: string;
  warning?: string;
}

interface Group extends Progress {
  name: string;
  prefix: string;
  type?: string;
  parts: number;
  r: string;
  lease_seconds: number;
  workers: number;
  unowned_parts: number;
  stalled_parts?: number;
  waiting?: Waiting;
  overtaken?: { confirmed: boolean; message: string };
  pause?: Pause;
  dead_letters?: DeadLetters;
  positions?: Position[];
  unreadable?: string;
}

const everyMs = 5_000;
// The limits of the alert rules.
const stalledSeconds = 600;
const laggingSeconds = 3600;
/** A worker that keeps up is behind by a watermark and a commit at most. */
const currentSeconds = 30;
/** An older count of waiting events is shown with its age. */
const countFreshMs = 30_000;

export function Groups({ params }: { params: Params }) {
  const groups = useLoad([], async (signal) => (await get<{ groups: Group[] }>("v1/groups", {}, signal)).groups, everyMs);
  const selected = groups.data?.find((g) => g.name === params.group);
  return (
    <>
      <PageHeader title="Consumer groups" note="Who handles which events, and how far behind they are" />
      {selected && <Parts group={selected} />}
      <Card title={groups.data ? plural(groups.data.length, "group") : "Groups"}>
        <Await loaded={groups}>{(all) => <GroupTable groups={all} />}</Await>
      </Card>
      <Card title="Use groups" note="With the command line">
        <dl class="facts commands">
          <Fact label="Create a group">
            <Code text="dunlin group create NAME 'PREFIX*' --from start" />
          </Fact>
          <Fact label="Run a worker">
            <Code text="dunlin group consume NAME --exec COMMAND" />
          </Fact>
          <Fact label="Pause for an outage">
            <Code text="dunlin group pause NAME --for 30m" />
          </Fact>
          <Fact label="Repeat an hour">
            <Code text="dunlin group seek NAME 1h" />
          </Fact>
        </dl>
      </Card>
    </>
  );
}

function GroupTable({ groups }: { groups: Group[] }) {
  if (groups.length === 0) {
    return <Empty icon="groups" title="There is no consumer group that you may use" />;
  }
  return (
    <div class="scroll">
      <table class="stacked" aria-label="Groups">
        <thead>
          <tr>
            <th>Group</th>
            <th>Streams</th>
            <th>Workers</th>
            <ProgressHeadings />
            <th>Waiting</th>
            <th>Dead letters</th>
          </tr>
        </thead>
        <tbody>
          {groups.map((g) => (
            <tr key={g.name}>
              <td>
                <a class="name" href={href("groups", { group: g.name })} onClick={() => scrollTo(0, 0)}>
                  {g.name}
                </a>
                {g.overtaken && <small class="toned critical">{g.overtaken.confirmed ? "Lost events" : "May have lost events"}</small>}
              </td>
              {g.unreadable ? (
                <td colSpan={8}>
                  <Badge tone="critical">Unreadable</Badge>
                </td>
              ) : (
                <>
                  <td data-label="Streams" class="wrap">
                    <code>{g.prefix}*</code>
                    {g.type && <small>type {g.type}</small>}
                  </td>
                  <td data-label="Workers">
                    {g.workers}
                    <small>
                      {g.parts - g.unowned_parts} of {plural(g.parts, "part")} owned
                    </small>
                  </td>
                  <ProgressCells progress={g} attended={g.workers > 0} stalled={!!g.stalled_parts} paused={!!g.pause} />
                  <td data-label="Waiting">
                    <WaitingEvents waiting={g.waiting} />
                  </td>
                  <td data-label="Dead letters">
                    <WaitingLetters letters={g.dead_letters} />
                  </td>
                </>
              )}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function Parts({ group }: { group: Group }) {
  const loaded = useLoad([group.name], (signal) => get<Group>(`v1/groups/${encodeURIComponent(group.name)}`, {}, signal), everyMs);
  const note = group.unreadable ? undefined : `Read at ${group.r}, with a lease of ${duration(group.lease_seconds)}. In a backlog, the lag falls only at the end.`;
  return (
    <Card title={`Parts of ${group.name}`} note={note} actions={<a href={href("groups")}>Close</a>}>
      <Await loaded={loaded}>
        {({ positions = [], overtaken, waiting, pause, dead_letters }) => (
          <>
            <div class="group-notices">
              {overtaken && (
                <Notice tone={overtaken.confirmed ? "critical" : "warning"}>
                  {overtaken.message} This notice ends after 7 days, or with a seek of the whole group.
                </Notice>
              )}
              {pause && <PauseNotice name={group.name} pause={pause} />}
              {positions.map((p) => p.stall && <StallDetails key={p.part} part={p.part} stall={p.stall} />)}
              <p>
                Waiting events: <WaitingEvents waiting={waiting} />
              </p>
            </div>
            <PartTable positions={positions} paused={!!pause} />
            <LetterList group={group.name} letters={dead_letters} />
          </>
        )}
      </Await>
    </Card>
  );
}

function PauseNotice({ name, pause }: { name: string; pause: Pause }) {
  return (
    <Notice tone={pause.warning ? "warning" : "info"}>
      <strong>The group is paused{pause.until && ` until ${timestamp(pause.until).slice(0, -4)} UTC`}</strong>
      {pause.warning && <p>{pause.warning}</p>}
      <Code text={`dunlin group unpause ${name}`} />
    </Notice>
  );
}

function PartTable({ positions, paused }: { positions: Position[]; paused: boolean }) {
  return (
    <div class="scroll">
      <table class="stacked" aria-label="Parts">
        <thead>
          <tr>
            <th>Part</th>
            <th>Worker</th>
            <ProgressHeadings />
          </tr>
        </thead>
        <tbody>
          {positions.map((p) => (
            <tr key={p.part}>
              <td data-label="Part">{p.part}</td>
              <td data-label="Worker" class="wrap">
                {p.worker ? <code>{p.worker}</code> : <Missing />}
              </td>
              <ProgressCells progress={p} attended={!!p.worker} stalled={!!p.stall} paused={paused} />
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function WaitingEvents({ waiting }: { waiting?: Waiting }) {
  if (!waiting) {
    return <span class="muted">unknown</span>;
  }
  const qualifier = { counted: "", at_least: "at least " }[waiting.accuracy] ?? "about ";
  const old = Date.now() - Date.parse(waiting.counted_at) > countFreshMs;
  return (
    <>
      {qualifier + count(waiting.events)} {old && <small>counted {since(waiting.counted_at)} ago</small>}
    </>
  );
}

function ProgressHeadings() {
  return (
    <>
      <th>State</th>
      <th>Lag</th>
      <th>Complete to (UTC)</th>
      <th>Moved</th>
    </>
  );
}

interface ProgressProps {
  progress: Progress;
  attended: boolean;
  /** A worker has reported a stall. */
  stalled: boolean;
  paused: boolean;
}

const begun = ({ complete = "" }: Progress) => Date.parse(complete) > 0;

function ProgressCells({ progress, attended, stalled, paused }: ProgressProps) {
  return (
    <>
      <td data-label="State">
        <State progress={progress} attended={attended} stalled={stalled} paused={paused} />
      </td>
      <td data-label="Lag">{duration(progress.lag_seconds)}</td>
      <td data-label="Complete to (UTC)">{begun(progress) ? timestamp(progress.complete!).slice(0, -4) : "The start"}</td>
      <td data-label="Moved">{duration(progress.progress_age_seconds)} ago</td>
    </>
  );
}

function State({ progress, attended, stalled, paused }: ProgressProps) {
  if (paused) {
    return <Badge tone="info">Paused</Badge>;
  }
  if (!attended) {
    return <Badge tone="warning">No worker</Badge>;
  }
  if (stalled || progress.progress_age_seconds > stalledSeconds) {
    return <Badge tone="critical">Stalled</Badge>;
  }
  if (progress.lag_seconds > currentSeconds || !begun(progress)) {
    return <Badge tone={progress.lag_seconds > laggingSeconds ? "warning" : "info"}>Behind</Badge>;
  }
  return <Badge tone="good">Current</Badge>;
}

import { Select } from "../components/controls";
import { Badge, Card, Missing } from "../components/layout";
import { Await, Notice } from "../components/states";
import { count, duration, latency, plural } from "../format";
import type { Loaded } from "../load";
import { type Params, update } from "../router";
import type { Pair, Staleness } from "../types";

export function goalOf({ table = "dunlin.events", stale = "0s", percentile = "99.9", survive = "1" }: Params) {
  return { table, stale, percentile, survive };
}

interface Props {
  report: Loaded<Staleness>;
  goal: ReturnType<typeof goalOf>;
  tables: string[];
  w: string;
  r: string;
}

export function Advisor({ report, goal, tables, w, r }: Props) {
  const set = (name: keyof typeof goal) => (value: string) => update({ [name]: value }, "replace");
  return (
    <Card title="Advisor" note="The fastest levels that meet your goal">
      <div class="toolbar">
        <Select label="Table" value={goal.table} options={tables} onChange={set("table")} />
        <Select
          label="Allowed staleness"
          value={goal.stale}
          options={["0s", "5ms", "10ms", "50ms", "100ms", "500ms", "1s", "5s"]}
          describe={(o) => (o === "0s" ? "None" : o)}
          onChange={set("stale")}
        />
        <Select label="Percentile" value={goal.percentile} options={["90", "99", "99.9"]} onChange={set("percentile")} />
        <Select label="Survive the loss of" value={goal.survive} options={["0", "1", "2"]} describe={(o) => plural(Number(o), "node")} onChange={set("survive")} />
      </div>
      <Await loaded={report}>
        {(data) => (
          <>
            <Advice report={data} />
            <Pairs report={data} w={w} r={r} />
            <Evidence report={data} />
          </>
        )}
      </Await>
    </Card>
  );
}

function Advice({ report: { advice, pairs, survive } }: { report: Staleness }) {
  const advised = pairs.find((pair) => pair.advised);
  const tone = advised && Math.min(advised.write_spare, advised.read_spare) < survive ? "critical" : "info";
  return (
    <Notice tone={advised ? tone : "warning"}>
      {advice.w && <strong>{`Write at ${advice.w}, and read at ${advice.r}. `}</strong>}
      {advice.reason}
    </Notice>
  );
}

const optionalLatency = (seconds: number | null) => (seconds === null ? <Missing /> : latency(seconds));

function Pairs({ report, w, r }: { report: Staleness; w: string; r: string }) {
  return (
    <div class="scroll">
      <table class="stacked pairs" aria-label="Pairs of levels">
        <thead>
          <tr>
            <th>Write / read</th>
            <th class="number">Stale at most (p{report.percentile})</th>
            <th class="number">Write p99</th>
            <th class="number">Read p99</th>
            <th class="number" title="How many more nodes may fail while writes, and reads, still work">
              Can lose (W / R)
            </th>
            <th class="number" title="Replicas that have a write when it is acknowledged">
              Copies
            </th>
            <th>Verdict</th>
          </tr>
        </thead>
        <tbody>
          {report.pairs.map((pair) => {
            const selected = pair.w === w && pair.r === r;
            return (
              <tr key={`${pair.w} ${pair.r}`} class={selected ? "clickable selected" : "clickable"} onClick={() => update({ w: pair.w, r: pair.r }, "replace")}>
                <td>
                  <button class="plain" aria-pressed={selected}>{`${pair.w} / ${pair.r}`}</button>
                </td>
                <td class="number" data-label="Stale at most">
                  <Bound pair={pair} />
                </td>
                <td class="number" data-label="Write p99">{optionalLatency(pair.write_p99_seconds)}</td>
                <td class="number" data-label="Read p99">{optionalLatency(pair.read_p99_seconds)}</td>
                <td class="number" data-label="Can lose (W / R)">
                  <Tolerance pair={pair} />
                </td>
                <td class="number" data-label="Copies">{pair.copies}</td>
                <td class="wrap wide">
                  <Verdict pair={pair} />
                </td>
              </tr>
            );
          })}
        </tbody>
      </table>
    </div>
  );
}

function Tolerance({ pair }: { pair: Pair }) {
  const now = `${pair.write_spare} / ${pair.read_spare}`;
  const allUp = `${pair.write_survives.nodes} / ${pair.read_survives.nodes}`;
  if (now === allUp) {
    return <>{now}</>;
  }
  return (
    <>
      <strong class="toned critical">{now}</strong>
      <small>{allUp} with all up</small>
    </>
  );
}

function Bound({ pair: { bound, overlap } }: { pair: Pair }) {
  const locally = overlap === "datacenter" && <small>never in the writer's datacenter</small>;
  return (
    <>
      {bound.state === "measured" && <span title={`Likely ${latency(bound.likely_seconds)}`}>{latency(bound.seconds)}</span>}
      {bound.state === "never" && "never"}
      {bound.state === "unknown" && <span class="muted">too few samples</span>}
      {bound.state === "unbounded" && <Badge tone="warning">unbounded</Badge>}
      {locally}
    </>
  );
}

function Verdict({ pair }: { pair: Pair }) {
  if (pair.advised) {
    return <Badge tone="good">Advised</Badge>;
  }
  return (
    <>
      {!pair.available && <Badge tone="critical">Unavailable</Badge>} {pair.rejected ? <span class="hint">{pair.rejected}</span> : "Meets the goal"}
    </>
  );
}

function Evidence({ report }: { report: Staleness }) {
  const { summary, behind, silent } = report.worst_case;
  return (
    <footer class="evidence">
      <p>
        <strong>At worst:</strong> {summary}
      </p>
      {[...behind, ...silent].map(({ node, address, reason }) => (
        <p key={node + reason} class="hint">{`${address}: ${reason}`}</p>
      ))}
      <p class="hint">
        From {plural(report.samples, "sample")} of the last {duration(report.window_seconds)}.
        {report.samples < report.samples_needed && ` This percentile needs ${count(report.samples_needed)}; a lower one needs fewer.`}
      </p>
    </footer>
  );
}

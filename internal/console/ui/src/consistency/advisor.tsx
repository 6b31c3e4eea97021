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
            <Advice advice={data.advice} />
            <Pairs report={data} w={w} r={r} />
            <Evidence report={data} />
          </>
        )}
      </Await>
    </Card>
  );
}

function Advice({ advice }: { advice: Staleness["advice"] }) {
  return (
    <Notice tone={advice.w ? "info" : "warning"}>
      {advice.w && <strong>{`Write at ${advice.w}, and read at ${advice.r}. `}</strong>}
      {advice.reason}
    </Notice>
  );
}

const optionalLatency = (seconds: number | null) => (seconds === null ? <Missing /> : latency(seconds));

function Pairs({ report, w, r }: { report: Staleness; w: string; r: string }) {
  return (
    <div class="scroll">
      <table aria-label="Pairs of levels">
        <thead>
          <tr>
            <th>Write / read</th>
            <th class="number">Stale at most (p{report.percentile})</th>
            <th class="number">Write p99</th>
            <th class="number">Read p99</th>
            <th class="number" title="How many nodes may be down while writes, and reads, still work">
              Survives (W / R)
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
                <td class="number">
                  <Bound pair={pair} />
                </td>
                <td class="number">{optionalLatency(pair.write_p99_seconds)}</td>
                <td class="number">{optionalLatency(pair.read_p99_seconds)}</td>
                <td class="number">{`${pair.write_survives.nodes} / ${pair.read_survives.nodes}`}</td>
                <td class="number">{pair.copies}</td>
                <td class="wrap">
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

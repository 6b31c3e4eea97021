import { useMemo, useRef } from "preact/hooks";
import type uPlot from "uplot";
import { get } from "../api";
import { type Axis, Chart, type ChartSpec, colors } from "../components/chart";
import { Card } from "../components/layout";
import { clock, compact, latency, plural } from "../format";
import { type Loaded, useLoad } from "../load";
import type { Traffic } from "../types";
import { earlierPoints, type Point, pointOf } from "./history";
import { type Rates, whyNoReadLatency } from "./rates";

const everyMs = 2000;
const timeoutMs = 8000;
const historySeconds = 600;
/** After a longer pause, as while the tab was hidden, the charts start again from the nodes' history. */
const maxIntervalSeconds = 10;

export interface History {
  points: Point[];
  reading: Traffic;
  /** Of the reading, in Unix seconds. */
  time: number;
}

export function useTraffic(allowed: boolean): Loaded<History> {
  const last = useRef<History | null>(null);
  const poll = async (signal: AbortSignal) => {
    const before = last.current;
    const continues = before !== null && Math.abs(Date.now() / 1000 - before.time) < maxIntervalSeconds;
    const query = { history: continues ? undefined : "true" };
    const reading = await get<Traffic>("v1/traffic", query, AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]));
    const time = Date.now() / 1000;
    if (continues) {
      const kept = before.points.filter((p) => p.time > time - historySeconds && p.time < time);
      last.current = { time, reading, points: [...kept, pointOf(time, before.reading.members, reading.members)] };
    } else {
      last.current = { time, reading, points: earlierPoints(time, reading.members) };
    }
    return last.current;
  };
  return useLoad(allowed ? [] : null, poll, everyMs);
}

const timeAxis: Axis = {
  format: clock,
  scale: {
    time: true,
    // From the data, because uPlot widens the range of a single point to a day.
    range: ({ data: [times] }) => {
      const end = times[times.length - 1] ?? Date.now() / 1000;
      return [Math.min(times[0] ?? end, end - 60), end];
    },
  },
};

const fromZero = (leastTop: number): uPlot.Scale => ({ range: (_, __, max) => [0, Math.max((max ?? 0) * 1.15, leastTop)] });

const throughputChart: ChartSpec = {
  series: [
    { label: "Written", color: colors.teal },
    { label: "Read", color: colors.violet },
  ],
  x: timeAxis,
  y: { format: compact, scale: fromZero(10) },
  height: 150,
};

const latencyChart = (color: string): ChartSpec => ({
  series: [
    { label: "p99", color },
    { label: "p50", color, dashed: true },
  ],
  x: timeAxis,
  y: { format: latency, scale: fromZero(0.001) },
  height: 150,
});

const charts: { title: string; unit?: string; spec: ChartSpec; fields: (keyof Rates)[]; idle: (points: Partial<Rates>[]) => string }[] = [
  { title: "Throughput", unit: "rows/s", spec: throughputChart, fields: ["written", "read"], idle: () => "No traffic" },
  { title: "Write latency", spec: latencyChart(colors.teal), fields: ["writeP99", "writeP50"], idle: () => "No writes" },
  { title: "Read latency", spec: latencyChart(colors.violet), fields: ["readP99", "readP50"], idle: whyNoReadLatency },
];

/** Shows what one member has coordinated, or else the whole cluster. */
export function TrafficCharts({ traffic, member }: { traffic: Loaded<History>; member?: string }) {
  const all = traffic.data?.points;
  const points = useMemo(() => all?.map((p) => ({ time: p.time, ...(member ? p.members[member] : p.cluster) })), [all, member]);
  const columns = useMemo(() => {
    const shown = points ?? [];
    return charts.map(({ fields }): uPlot.AlignedData => [shown.map((p) => p.time), ...fields.map((field) => shown.map((p) => p[field] ?? null))]);
  }, [points]);
  const silent = member ? 0 : (traffic.data?.reading.silent.length ?? 0);
  const note = (unit?: string) => [unit, silent > 0 && `without ${plural(silent, "node")}`].filter(Boolean).join(", ");

  function placeholder({ fields, idle }: (typeof charts)[number]) {
    if (traffic.error) {
      return "Not updating";
    }
    if (!points || points.length === 0) {
      return "Measuring…";
    }
    return points.some((p) => fields.some((field) => p[field])) ? undefined : idle(points);
  }
  return (
    <div class="columns three">
      {charts.map((chart, i) => (
        <Card key={chart.title} title={chart.title} actions={<span class="hint">{note(chart.unit)}</span>}>
          <Chart label={chart.title} spec={chart.spec} data={columns[i]!} restingIndex={points && points.length - 1} placeholder={placeholder(chart)} />
        </Card>
      ))}
    </div>
  );
}

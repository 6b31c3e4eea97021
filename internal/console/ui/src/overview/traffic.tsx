import { useMemo, useRef } from "preact/hooks";
import type uPlot from "uplot";
import { get } from "../api";
import { type Axis, Chart, type ChartSpec, colors } from "../components/chart";
import { Card } from "../components/layout";
import { clock, compact, latency, plural } from "../format";
import { type Loaded, useLoad } from "../load";
import type { Traffic } from "../types";
import { type Rates, rates } from "./rates";

const everyMs = 2000;
const timeoutMs = 8000;
const historySeconds = 600;
/** Readings further apart, as after the tab was hidden, leave a gap instead of an average. */
const maxIntervalSeconds = 10;

export interface History {
  points: (Rates & { time: number })[];
  reading: Traffic;
}

export function useTraffic(allowed: boolean): Loaded<History> {
  const last = useRef<History | null>(null);
  const poll = async (signal: AbortSignal) => {
    const reading = await get<Traffic>("v1/traffic", {}, AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]));
    const time = Date.now() / 1000;
    const points = (last.current?.points ?? []).filter((p) => p.time > time - historySeconds && p.time < time);
    const recent = time - (points.at(-1)?.time ?? 0) < maxIntervalSeconds;
    const before = recent && last.current ? last.current.reading.members : {};
    last.current = { reading, points: [...points, { time, ...rates(before, reading.members) }] };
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

const charts: { title: string; unit?: string; spec: ChartSpec; fields: (keyof Rates)[]; idle: string }[] = [
  { title: "Throughput", unit: "rows/s", spec: throughputChart, fields: ["written", "read"], idle: "No traffic" },
  { title: "Write latency", spec: latencyChart(colors.teal), fields: ["writeP99", "writeP50"], idle: "No writes" },
  { title: "Read latency", spec: latencyChart(colors.violet), fields: ["readP99", "readP50"], idle: "No reads" },
];

export function TrafficCharts({ traffic }: { traffic: Loaded<History> }) {
  const points = traffic.data?.points;
  const columns = useMemo(() => {
    const all = points ?? [];
    return charts.map(({ fields }): uPlot.AlignedData => [all.map((p) => p.time), ...fields.map((field) => all.map((p) => p[field]))]);
  }, [points]);
  const silent = traffic.data?.reading.silent.length ?? 0;
  const note = (unit?: string) => [unit, silent > 0 && `without ${plural(silent, "node")}`].filter(Boolean).join(", ");

  function placeholder({ fields, idle }: (typeof charts)[number]) {
    if (traffic.error) {
      return "Not updating";
    }
    if (!points || points.length < 2) {
      return "Measuring…";
    }
    return points.some((p) => fields.some((field) => p[field])) ? undefined : idle;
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

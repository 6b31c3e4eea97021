import type uPlot from "uplot";
import { Chart, type ChartSpec, colors } from "../components/chart";
import { Card } from "../components/layout";
import { Empty, Loading } from "../components/states";
import { latency, percent, plural } from "../format";
import type { Loaded } from "../load";
import type { Pair, Staleness } from "../types";

// Both axes are logarithmic, and have no zero: what is less is drawn at their start.
const seconds = { min: 1e-4, max: 10 };
const minShare = 1e-4;
/** As for the advisor's percentiles, a share is known only if so many samples could lie in it. */
const tailSamples = 10;

const spec: ChartSpec = {
  series: [
    { label: "At most", color: colors.amber },
    { label: "Likely", color: colors.violet, dashed: true },
  ],
  x: { format: latency, scale: { time: false, distr: 3, range: () => [seconds.min, seconds.max] }, splits: [1e-4, 1e-3, 0.01, 0.1, 1, 10] },
  y: { format: (share) => (share <= minShare ? "≤" : "") + percent(share), scale: { distr: 3, range: () => [minShare, 1] }, splits: [1e-4, 1e-3, 0.01, 0.1, 1] },
  height: 250,
  stepped: true,
};

function columns(curve: Pair["curve"], leastBound: number): uPlot.AlignedData {
  const points = [
    { ...curve.findLast((p) => p.seconds <= seconds.min)!, seconds: seconds.min },
    ...curve.filter((p) => p.seconds > seconds.min && p.seconds < seconds.max),
    { ...curve.at(-1)!, seconds: seconds.max },
  ];
  return [points.map((p) => p.seconds), points.map((p) => Math.max(p.bound, leastBound)), points.map((p) => Math.max(p.likely, minShare))];
}

export function Curve({ report, w, r }: { report: Loaded<Staleness>; w: string; r: string }) {
  const pair = report.data?.pairs.find((p) => p.w === w && p.r === r);
  const samples = report.data && !!pair?.curve.length && <span class="hint">{plural(report.data.samples, "sample")}</span>;

  function content() {
    if (!report.data && !report.error) {
      return <Loading />;
    }
    if (!report.data) {
      return <Empty icon="critical" title="The curve could not be loaded" />;
    }
    if (!pair) {
      return <Empty icon="info" title="There is no curve for these levels" />;
    }
    if (pair.overlap === "always") {
      return (
        <Empty icon="good" title="Never stale">
          A read at {r} always asks a replica that has acknowledged a write at {w}.
        </Empty>
      );
    }
    if (pair.curve.length === 0) {
      return (
        <Empty icon="streams" title="No recent writes to measure">
          The curve comes from real acknowledgements. <code>dunlin advise --check 30s</code> gives an idle cluster some.
        </Empty>
      );
    }
    const leastBound = Math.max(Math.min(tailSamples / report.data.samples, 1), minShare);
    return (
      <>
        <Chart label="Staleness curve" spec={spec} data={columns(pair.curve, leastBound)} />
        {leastBound > minShare && (
          <p class="body hint">
            A bound below {percent(leastBound)} needs more samples: <code>dunlin advise --check 30s</code>
          </p>
        )}
      </>
    );
  }
  return (
    <Card title="Chance of a stale read" note={`By time since the acknowledgement, at ${w} / ${r}`} actions={samples}>
      {content()}
    </Card>
  );
}

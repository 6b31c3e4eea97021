// The result of a metric query: a line for each series, and a table of them.

import { Icon } from "../components/icon";
import { Missing } from "../components/layout";
import { Notice } from "../components/states";
import { exact, percent } from "../format";
import { type Params, update } from "../router";
import { save } from "./download";
import { logQuery, parseScope } from "./logql";
import { thresholdOf } from "./outline";
import { allTime, bucketStart, formatTime, type Range, rounded } from "./range";
import { iso, oldestTime, readSeries, type Search, type Series } from "./requests";
import { coarsen, finite, metricLines, type Plotted, sum } from "./series";
import { NothingFound, Outcome, useTask } from "./states";
import { TimeChart } from "./time-chart";
import { Warnings } from "./warnings";
import { durationText } from "./windows";
import { RangeNote, zoomTo } from "./zoom";

/** More lines cannot be told apart. The table has all series. */
const maxLines = 24;

export function Metrics({ search, range: asked, params }: { search: Search; range: Range; params: Params }) {
  const asWritten = params.windows === "exact";
  const threshold = thresholdOf(search.query);
  const lowest = threshold === "<";
  const result = useTask(true, async (signal) => {
    let range = asked;
    if (params.from === allTime && !params.to) {
      const now = Date.now();
      const oldest = await oldestTime({ ...search, query: logQuery({ scope: parseScope("") }) }, signal);
      range = rounded(Math.min(oldest ?? now, now - 60_000), now);
    }
    const read = await readSeries(search, range, asWritten, signal);
    const lines = metricLines(read.series);
    const drawn = lines.slice(0, maxLines).map((line) => ({ ...line, values: coarsen(line.values, read.range, read.chart, lowest ? Math.min : Math.max) }));
    return { ...read, lines, drawn };
  });
  return (
    <section class="card results">
      <Warnings warnings={result.data?.warnings ?? []} />
      {result.data && <WindowNotice short={result.data.shortWindows} step={result.data.range.step} asWritten={asWritten} />}
      <Outcome task={result} doing="Counting" query={params.q}>
        {({ chart, range, series, lines, drawn }) =>
          lines.length === 0 ? (
            <NothingFound params={params} title={threshold ? "No point passes the comparison" : "The result has no points"} />
          ) : (
            <>
              <div class="summary">
                <h2>{lines.length > maxLines ? `The highest ${maxLines} of ${lines.length} series` : `${lines.length} series`}</h2>
                <RangeNote range={chart} unit="point" />
                <button class="quiet" onClick={() => save("series.ndjson", pointLines(series, range))}>
                  <Icon name="download" />
                  Download
                </button>
              </div>
              <TimeChart label="Series" kind="lines" range={chart} series={drawn} onZoom={zoomTo} />
              {range.step < chart.step && (
                <p class="hint chart-note">
                  The query ran at steps of {durationText(range.step)}. The chart shows the {lowest ? "lowest" : "highest"} value of each {durationText(chart.step)}.
                </p>
              )}
              <SeriesTable lines={lines} range={range} />
              <p class="hint chart-note">A point has the time at which its window ends, so its events can be up to one window older. Click a point to zoom in.</p>
            </>
          )
        }
      </Outcome>
    </section>
  );
}

/** Says that the chart has wider windows than the query, or else that it skips time. */
function WindowNotice({ short, step, asWritten }: { short: number[]; step: number; asWritten: boolean }) {
  const [shortest] = short;
  if (!shortest) {
    return null;
  }
  const written = short.map((length) => `[${durationText(length)}]`).join(" and ");
  const fitted = durationText(step);
  return (
    <div class="warnings">
      <Notice tone={asWritten ? "warning" : "info"}>
        {asWritten
          ? `This chart skips time: its points are ${fitted} apart, and [${durationText(shortest)}] covers only ${percent(shortest / step)} of that. A burst between two points is invisible. `
          : `The points are ${fitted} apart, so the chart uses [${fitted}] in place of ${written}, and skips no event. Counts, sums and thresholds apply to that window. `}
        <button type="button" class="link" onClick={() => update({ windows: asWritten ? undefined : "exact" })}>
          {asWritten ? `Use [${fitted}]` : `Keep ${written}`}
        </button>
      </Notice>
    </div>
  );
}

function pointLines(series: Series[], range: Range): string[] {
  const line = (labels: Series["labels"], value: number, i: number) =>
    JSON.stringify({ labels, time: iso(bucketStart(range, i + 1)), value: Number.isFinite(value) ? value : String(value) });
  return series.flatMap(({ labels, values }) => values.flatMap((value, i) => (value === undefined ? [] : [line(labels, value, i)])));
}

/** A mean has more digits than its values, and they say nothing. */
const meanOf = (values: number[]) => Number((sum(values) / values.length).toPrecision(9));

function SeriesTable({ lines, range }: { lines: Plotted[]; range: Range }) {
  return (
    <div class="scroll">
      <table class="series" aria-label="Series">
        <thead>
          <tr>
            <th>Labels</th>
            {["Lowest", "Mean", "Highest", "Last"].map((name) => (
              <th key={name} class="number">
                {name}
              </th>
            ))}
            <th class="number">Last window ends (UTC)</th>
          </tr>
        </thead>
        <tbody>
          {lines.map(({ name, color, values }, i) => {
            const known = finite(values);
            const figures = [Math.min(...known), meanOf(known), Math.max(...known), known.at(-1)!];
            const lastTime = bucketStart(range, values.findLastIndex(Number.isFinite) + 1);
            return (
              <tr key={i}>
                <td class="fill" title={name}>
                  <code class="clip">
                    <i class={i < maxLines ? `swatch ${color}` : "swatch"} /> {name}
                  </code>
                </td>
                {figures.map((figure, column) => (
                  <td key={column} class="number">
                    {known.length > 0 ? exact(figure) : <Missing />}
                  </td>
                ))}
                <td class="number muted">{known.length > 0 ? formatTime(lastTime) : <Missing />}</td>
              </tr>
            );
          })}
        </tbody>
      </table>
    </div>
  );
}

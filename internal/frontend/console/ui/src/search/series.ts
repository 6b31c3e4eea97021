// Turns a result's series into what a chart draws.

import type { StoredEvent } from "../streams/events";
import { labelText, parseLabelSet, streamText } from "../streams/labels";
import { levelOf, levels } from "../streams/level";
import { bucketStart, type Range } from "./range";
import type { Series } from "./requests";

export interface Plotted {
  name: string;
  /** The class that sets --shape. */
  color: string;
  values: Series["values"];
  /** The type of all its events, if they have one. */
  type?: string;
}

const paletteSize = 8;
const paletteColor = (index: number) => `series-${index % paletteSize}`;

export const sum = (values: Series["values"]) => values.reduce<number>((total, value) => total + (value ?? 0), 0);

/** What countByType returns, for a search whose events are all at hand. */
export function countEvents(events: StoredEvent[], { from, step }: Range): Series[] {
  const byType = new Map<string, Series>();
  for (const { type = "", time } of events) {
    const series = byType.get(type) ?? { labels: { type }, values: [] };
    const bucket = Math.floor((Date.parse(time) - from) / step);
    series.values[bucket] = (series.values[bucket] ?? 0) + 1;
    byType.set(type, series);
  }
  return [...byType.values()];
}

/** Levels come first, the most severe at the bottom of a bar. The rarest of the other types are joined. */
export function histogram(all: Series[]): Plotted[] {
  const severity = ({ labels }: Series) => levels.indexOf(levelOf(labels.type) ?? "none");
  const sorted = all.toSorted((a, b) => severity(a) - severity(b) || sum(b.values) - sum(a.values));
  const shown = sorted.length > paletteSize ? paletteSize - 1 : paletteSize;
  const plotted = sorted.slice(0, shown).map(({ labels: { type }, values }, i): Plotted => {
    const level = levelOf(type);
    return { name: type || "No type", type, values, color: level ? `level-${level}` : paletteColor(i) };
  });
  const others = sorted.slice(shown);
  if (others.length > 0) {
    const length = Math.max(...others.map(({ values }) => values.length));
    const values = Array.from({ length }, (_, i) => sum(others.map((series) => series.values[i])));
    plotted.push({ name: `${others.length} other types`, values, color: "neutral" });
  }
  return plotted;
}

export const finite = (values: Series["values"]) => values.filter((value): value is number => Number.isFinite(value));

/** A selector on names gives a pushed stream's whole name as the label "stream". */
const seriesLabel = ([name, value]: [string, string]) => (name === "stream" && parseLabelSet(value) ? streamText(value) : labelText({ name, value }));

/** A metric query's series, the highest first. */
export function metricLines(all: Series[]): Plotted[] {
  const peak = ({ values }: Series) => Math.max(-Number.MAX_VALUE, ...finite(values));
  const levelOfSeries = ({ labels }: Series) => levelOf(labels.detected_level) ?? levelOf(labels.type);
  // Lines of one color could not be told apart.
  const byLevel = new Set(all.map(levelOfSeries)).size === all.length;
  return all
    .toSorted((a, b) => peak(b) - peak(a))
    .map((series, i) => {
      const { labels, values } = series;
      const level = byLevel && levelOfSeries(series);
      const name = Object.entries(labels).map(seriesLabel).join(", ");
      return { name: name || "Value", values, color: level ? `level-${level}` : paletteColor(i) };
    });
}

/** Gives each bucket of a chart the highest, or else the lowest, of the finer points that end within it. */
export function coarsen(values: Series["values"], fine: Range, chart: Range, pick: (a: number, b: number) => number): Series["values"] {
  const picked: Series["values"] = [];
  values.forEach((value, i) => {
    const bucket = Math.max(Math.ceil((bucketStart(fine, i + 1) - chart.from) / chart.step) - 1, 0);
    const other = picked[bucket];
    picked[bucket] = Number.isFinite(other) && Number.isFinite(value) ? pick(other!, value!) : (finite([other, value])[0] ?? value);
  });
  return picked;
}

/** Round values from at most low to at least high, with zero among them. */
export function scale(low: number, high: number, whole: boolean): number[] {
  const [from, to] = [Math.min(low, 0), Math.max(high, 0)];
  const rough = Math.max(to / 3 - from / 3 || 1, whole ? 1 : 1e-12);
  const power = 10 ** Math.floor(Math.log10(rough));
  const step = [1, 2, 5, 10].map((factor) => factor * power).find((candidate) => candidate >= rough * 0.75)!;
  const first = Math.floor(from / step);
  const last = Math.max(Math.ceil(to / step), first + 1);
  return Array.from({ length: last - first + 1 }, (_, i) => (first + i) * step);
}

import { useContext, useEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import { ThemeContext } from "../theme";

export interface Series {
  label: string;
  /** Hex RGB, legible on both themes. */
  color: string;
  dashed?: boolean;
}

export const colors = { teal: "#14a394", violet: "#8577f0", amber: "#dd8a1e" };

export interface Axis {
  format: (value: number) => string;
  scale: uPlot.Scale;
  /** Where the labels go. By default, uPlot decides. */
  splits?: number[];
}

/** How a chart looks. It has to be a constant, because a new one rebuilds the chart. */
export interface ChartSpec {
  series: Series[];
  x: Axis;
  y: Axis;
  height: number;
  stepped?: boolean;
}

interface Props {
  label: string;
  spec: ChartSpec;
  data: uPlot.AlignedData;
  /** The point that the legend shows while the pointer is elsewhere. */
  restingIndex?: number;
  /** Shown over the chart, if it has nothing to draw. */
  placeholder?: string;
}

export function Chart({ label, spec, data, restingIndex, placeholder }: Props) {
  const theme = useContext(ThemeContext);
  const container = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | null>(null);
  const [hovered, setHovered] = useState<number | null>(null);

  useEffect(() => {
    const element = container.current!;
    const chart = new uPlot(options(spec, element, setHovered), [[], ...spec.series.map(() => [])], element);
    const resizing = new ResizeObserver(() => chart.setSize({ width: element.clientWidth, height: spec.height }));
    resizing.observe(element);
    plot.current = chart;
    return () => {
      resizing.disconnect();
      chart.destroy();
    };
  }, [spec, theme]);
  useEffect(() => plot.current?.setData(data), [data, spec, theme]);

  const index = hovered ?? restingIndex;
  const valueAt = (column: number, axis: Axis) => {
    const value = index === undefined ? undefined : data[column]?.[index];
    return value == null ? "" : axis.format(value);
  };
  return (
    <figure class="chart" aria-label={label}>
      <figcaption>
        {spec.series.map((series, i) => (
          <span key={series.label}>
            <i style={{ borderColor: series.color, borderTopStyle: series.dashed ? "dotted" : "solid" }} />
            {series.label} <b>{valueAt(i + 1, spec.y)}</b>
          </span>
        ))}
        {hovered !== null && <span class="at">{valueAt(0, spec.x)}</span>}
      </figcaption>
      <div ref={container} style={{ height: `${spec.height}px` }} />
      {placeholder && <p class="placeholder">{placeholder}</p>}
    </figure>
  );
}

function options(spec: ChartSpec, element: HTMLElement, onHover: (index: number | null) => void): uPlot.Options {
  const style = getComputedStyle(element);
  const axis = ({ format, splits }: Axis): uPlot.Axis => ({
    stroke: style.color,
    font: `11px ${style.fontFamily}`,
    grid: { stroke: style.borderTopColor, width: 1 },
    ticks: { show: false },
    values: (_, values) => values.map(format),
    ...(splits && { splits, filter: (_, values) => values }),
  });
  return {
    width: element.clientWidth,
    height: spec.height,
    padding: [10, 24, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false } },
    hooks: { setCursor: [(chart) => onHover(chart.cursor.idx ?? null)] },
    scales: { x: spec.x.scale, y: spec.y.scale },
    axes: [
      { ...axis(spec.x), size: 28, space: 80, ...(spec.x.scale.time && { grid: { show: false } }) },
      { ...axis(spec.y), size: 56, space: 32 },
    ],
    series: [
      {},
      ...spec.series.map((series) => ({
        stroke: series.color,
        width: 1.75,
        ...(series.dashed ? { dash: [3, 4] } : { fill: `${series.color}14` }),
        ...(spec.stepped && { paths: uPlot.paths.stepped!({ align: 1 }) }),
        points: { show: false, size: 4, fill: series.color, filter: isolatedPoints },
      })),
    ],
  };
}

/** A value between two gaps is part of no line, so it gets a dot. */
function isolatedPoints(chart: uPlot, series: number): number[] {
  const values = Array.from(chart.data[series] ?? []);
  return [...values.keys()].filter((i) => values[i] != null && values[i - 1] == null && values[i + 1] == null);
}

// Bars or lines over a range of time, which the mouse, a finger and the keyboard can all zoom into.
// uPlot, which draws the other charts, stacks no bars and selects only by mouse.

import { useEffect, useRef, useState } from "preact/hooks";
import { refocus } from "../components/controls";
import { compact, exact } from "../format";
import { bucketCount, bucketStart, formatTime, type Range, ticks } from "./range";
import { finite, type Plotted, scale, sum } from "./series";

interface Props {
  label: string;
  kind: "bars" | "lines";
  range: Range;
  series: Plotted[];
  onZoom: (from: number, to: number) => void;
}

/** The buckets that the user points at. An anchor is where a selection began. */
interface Cursor {
  at: number;
  anchor?: number;
}

/** A zoom replaces the chart. If the keyboard zoomed, the next chart takes the focus. */
let zoomedByKeyboard = false;

const percent = (share: number) => `${share * 100}%`;

export function TimeChart({ label, kind, range, series, onZoom }: Props) {
  const [cursor, setCursor] = useState<Cursor>();
  const plot = useRef<HTMLDivElement>(null);
  useEffect(() => {
    refocus(zoomedByKeyboard ? plot.current : null);
    zoomedByKeyboard = false;
  }, []);
  const buckets = bucketCount(range);
  const clamp = (bucket: number) => Math.max(0, Math.min(bucket, buckets - 1));
  const x = (time: number) => (time - range.from) / (range.to - range.from);
  const edge = (bucket: number) => x(bucketStart(range, bucket));
  const heights = kind === "bars" ? Array.from({ length: buckets }, (_, i) => sum(series.map((s) => s.values[i]))) : series.flatMap((s) => finite(s.values));
  const marks = scale(Math.min(...heights), Math.max(...heights), kind === "bars");
  const y = (value: number) => (marks.at(-1)! - value) / (marks.at(-1)! - marks[0]!);

  const span = ({ at, anchor = at }: Cursor) => [Math.min(at, anchor), Math.max(at, anchor) + 1] as const;
  const zoom = (selected: Cursor) => {
    const [first, end] = span(selected);
    setCursor(undefined);
    onZoom(bucketStart(range, first), bucketStart(range, end));
  };
  const bucketAt = (event: PointerEvent) => {
    const box = (event.currentTarget as Element).getBoundingClientRect();
    const steps = (((event.clientX - box.left) / box.width) * (range.to - range.from)) / range.step;
    // A bar fills its bucket. A line's point lies at its bucket's end, and the nearest point is meant.
    return clamp(kind === "bars" ? Math.floor(steps) : Math.round(steps) - 1);
  };
  const press = (event: PointerEvent) => {
    if (event.button === 0) {
      (event.currentTarget as Element).setPointerCapture(event.pointerId);
      setCursor({ at: bucketAt(event), anchor: bucketAt(event) });
    }
  };
  const release = (event: PointerEvent) => {
    const at = bucketAt(event);
    // A finger cannot hover, so its tap shows the values.
    if (cursor?.anchor === undefined || (event.pointerType === "touch" && at === cursor.anchor)) {
      setCursor({ at });
    } else {
      zoom({ at, anchor: cursor.anchor });
    }
  };
  const type = (event: KeyboardEvent) => {
    const at = cursor?.at ?? buckets;
    const target = { ArrowLeft: at - 1, ArrowRight: at + 1, Home: 0, End: buckets }[event.key];
    if (target !== undefined && !event.altKey) {
      event.preventDefault();
      setCursor({ at: clamp(target), anchor: event.shiftKey ? (cursor?.anchor ?? clamp(at)) : undefined });
    } else if (event.key === "Enter" && cursor) {
      zoomedByKeyboard = true;
      zoom(cursor);
    } else if (event.key === "Escape") {
      setCursor(undefined);
    }
  };

  const [first, end] = cursor ? span(cursor) : [0, 0];
  return (
    <figure class={`time-chart ${kind}`} aria-label={label}>
      <div
        ref={plot}
        class="plot"
        tabIndex={0}
        role="application"
        aria-label="Arrow keys move, Shift selects, and Enter zooms in"
        onPointerDown={press}
        onPointerMove={(event) => setCursor({ at: bucketAt(event), anchor: event.buttons ? cursor?.anchor : undefined })}
        onPointerUp={release}
        onPointerLeave={(event) => event.pointerType !== "touch" && setCursor(undefined)}
        onPointerCancel={() => setCursor(undefined)}
        onBlur={() => setCursor(undefined)}
        onKeyDown={type}
      >
        {marks.map((mark) => (
          <div key={mark} class="y-mark" style={{ top: percent(y(mark)) }}>
            <span>{compact(mark)}</span>
          </div>
        ))}
        {ticks(range, innerWidth < 700 ? 4 : 9).map(({ time, label }) => (
          <span key={time} class="x-mark" style={{ left: percent(x(time)) }}>
            {label}
          </span>
        ))}
        {cursor && <div class={end - first > 1 ? "band selecting" : "band"} style={{ left: percent(edge(first)), width: percent(edge(end) - edge(first)) }} />}
        <svg viewBox="0 0 1 1" preserveAspectRatio="none" aria-hidden="true">
          {/* The first series is drawn last, so that no other covers it. */}
          {series.map((one, i) => <path key={i} class={one.color} d={kind === "bars" ? barPath(series, i, edge, y) : linePath(one, edge, y)} />).reverse()}
          {kind === "lines" && series.map((one, i) => <path key={`dots ${i}`} class={`dots ${one.color}`} d={dotPath(one, edge, y)} />).reverse()}
        </svg>
        {cursor && (
          <div class="tip card" role="status" style={edge(first) + edge(end) < 1 ? { left: percent(Math.min(edge(end), 0.5)) } : { right: percent(Math.min(1 - edge(first), 0.5)) }}>
            <Values kind={kind} range={range} series={series} first={kind === "bars" ? first : cursor.at} end={kind === "bars" ? end : cursor.at + 1} />
          </div>
        )}
      </div>
    </figure>
  );
}

type Position = (value: number) => number;

/** The bars of one series, on top of those before it. */
function barPath(series: Plotted[], index: number, edge: Position, y: Position): string {
  const bars = series[index]!.values.map((value, i) => {
    const below = sum(series.slice(0, index).map((s) => s.values[i]));
    const gap = (edge(i + 1) - edge(i)) * 0.09;
    // A single error among thousands of events must still show.
    const top = Math.min(y(below + (value ?? 0)), y(below) - 0.015);
    return value ? `M${edge(i) + gap} ${y(below)}V${top}H${edge(i + 1) - gap}V${y(below)}z` : "";
  });
  return bars.join("");
}

/** The line breaks where a point is missing. */
function linePath({ values }: Plotted, edge: Position, y: Position): string {
  const has = (i: number) => Number.isFinite(values[i]);
  return values.map((value, i) => (has(i) ? `${has(i - 1) ? "L" : "M"}${edge(i + 1)} ${y(value!)}` : "")).join("");
}

/** A point between two gaps, such as a short burst, has no line. It gets a dot that is large enough to notice. */
function dotPath({ values }: Plotted, edge: Position, y: Position): string {
  const has = (i: number) => Number.isFinite(values[i]);
  return values.map((value, i) => (has(i) && !has(i - 1) && !has(i + 1) ? `M${edge(i + 1)} ${y(value!)}h0` : "")).join("");
}

const maxValues = 8;

function Values({ kind, range, series, first, end }: Pick<Props, "kind" | "range" | "series"> & { first: number; end: number }) {
  const present = series.filter(({ values }) => values.slice(first, end).some((value) => value !== undefined));
  const [from, to] = [formatTime(bucketStart(range, first)), formatTime(bucketStart(range, end))];
  return (
    <>
      <p class="hint">{kind === "lines" ? to : `${from} to ${to.replace(from.slice(0, 11), "")}`}</p>
      {present.slice(0, maxValues).map(({ name, color, values }, i) => (
        <p key={i}>
          <i class={`swatch ${color}`} />
          <span class="clip grow">{name}</span>
          <b>{exact(sum(values.slice(first, end)))}</b>
        </p>
      ))}
      {present.length > maxValues && <p class="hint">and {present.length - maxValues} more</p>}
      {present.length === 0 && <p>No events</p>}
    </>
  );
}

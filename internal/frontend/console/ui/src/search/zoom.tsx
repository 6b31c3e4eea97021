import { duration } from "../format";
import { update } from "../router";
import { formatTime, type Range, widened } from "./range";

export const zoomTo = (from: number, to: number) => update({ from: formatTime(from), to: formatTime(to), event: undefined });

/** Names a chart's range, and offers a wider one. */
export function RangeNote({ range, unit }: { range: Range; unit: string }) {
  const [from, to] = [formatTime(range.from), formatTime(range.to)];
  const step = range.step < 1000 ? `${range.step}ms` : duration(range.step / 1000);
  return (
    <>
      <span class="hint grow">
        {from} to {to.replace(from.slice(0, 11), "")} UTC · {step} per {unit}
      </span>
      <button class="quiet" onClick={() => zoomTo(...widened(range, Date.now()))}>
        Zoom out
      </button>
    </>
  );
}

// A metric's point covers a window, such as [1m]. A window that is shorter than the step between points skips time.

import { tokens } from "./outline";

const [second, minute, hour, day] = [1000, 60_000, 3_600_000, 86_400_000];
const units = Object.entries({ y: 365 * day, w: 7 * day, d: day, h: hour, m: minute, s: second, ms: 1 });
const durationPattern = new RegExp(`^${units.map(([unit]) => String.raw`(?:(\d+)${unit})?`).join("")}$`);

/** Returns 0 for a text that the node refuses. */
function milliseconds(text: string): number {
  const [, ...amounts] = durationPattern.exec(text) ?? [];
  return units.reduce((sum, [, size], i) => sum + Number(amounts[i] ?? 0) * size, 0);
}

/** Writes a step or a window as LogQL does. */
export function durationText(ms: number): string {
  const [unit, size] = units.find(([, size]) => size <= day && ms % size === 0)!;
  return `${ms / size}${unit}`;
}

export interface Fitted {
  /** The query, in which no window is shorter than the step. */
  query: string;
  /** The lengths of the windows that were too short, in ascending order. */
  short: number[];
}

export function fitWindows(query: string, step: number): Fitted {
  const all = tokens(query);
  const short = all
    .filter((_, i) => all[i - 1]?.text === "[" && all[i + 1]?.text === "]")
    .map((token) => ({ ...token, length: milliseconds(token.text) }))
    .filter(({ length }) => length > 0 && length < step);
  return {
    query: short.reduceRight((text, { start, end }) => text.slice(0, start) + durationText(step) + text.slice(end), query),
    short: [...new Set(short.map(({ length }) => length))].sort((a, b) => a - b),
  };
}

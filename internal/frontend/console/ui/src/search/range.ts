// A search's range of time, and its division into buckets. Times are Unix milliseconds.

import { timestamp } from "../format";

const second = 1000;
const minute = 60 * second;
const hour = 60 * minute;
const day = 24 * hour;
const units: Record<string, number> = { s: second, m: minute, h: hour, d: day, w: 7 * day };

export const allTime = "all";
export const defaultFrom = "now-1h";

/** The values of the parameter "from" that the menu offers. */
export const presets = new Map([
  ["now-5m", "Last 5 minutes"],
  ["now-15m", "Last 15 minutes"],
  [defaultFrom, "Last hour"],
  ["now-6h", "Last 6 hours"],
  ["now-24h", "Last 24 hours"],
  ["now-7d", "Last 7 days"],
  ["now-30d", "Last 30 days"],
  [allTime, "All time"],
]);

/** The end of a range that has none. */
export const endOfTime = Date.UTC(2200, 0, 1);

/** [from, to), in buckets that begin at from. The last bucket may be shorter. */
export interface Range {
  from: number;
  to: number;
  step: number;
}

export function parseTime(text: string, now: number): number {
  const [relative, amount = "0", unit = "s"] = /^now(?:-(\d+)([smhdw]))?$/.exec(text) ?? [];
  if (relative) {
    return Math.max(0, now - Number(amount) * units[unit]!);
  }
  const [, date, clock = "00:00", zone = "Z"] = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?) ?(Z|[+-]\d\d:\d\d)?)?$/.exec(text) ?? [];
  const time = Date.parse(`${date}T${clock}${zone}`);
  // Date.parse turns 30 February into a day of March.
  if (!date || !(time >= 0 && time <= endOfTime) || !new Date(date).toISOString().startsWith(date)) {
    throw new Error(`"${text}" is not a time between 1970 and 2200. Write 2026-03-14 06:10, which is UTC, or now-2h.`);
  }
  return time;
}

/** As short as parseTime can read it back. */
export const formatTime = (time: number) => timestamp(new Date(time).toISOString()).replace(/(:00)?\.000$/, "");

const multiples = (unit: number, ...factors: number[]) => factors.map((factor) => factor * unit);
const steps = [
  ...multiples(1, 2, 5, 10, 20, 50, 100, 200, 500),
  ...multiples(second, 1, 2, 5, 10, 15, 30),
  ...multiples(minute, 1, 2, 5, 10, 15, 30),
  ...multiples(hour, 1, 2, 3, 6, 12),
  ...multiples(day, 1, 2, 7, 14, 30, 90, 365, 3650, 36500),
];

/** The shortest round step that divides a length into at most so many parts. */
export const stepFor = (length: number, parts: number) => steps.find((step) => length / step <= parts)!;

const maxBuckets = 100;

/** Widens a range to round times, at which its buckets then begin. */
export function rounded(from: number, to: number): Range {
  const step = stepFor(to - from, maxBuckets);
  return { from: Math.floor(from / step) * step, to: Math.ceil(to / step) * step, step };
}

/** A range that ends now is rounded. A range with an end is exact. */
export function resolve(fromText: string, toText: string | undefined, now: number): Range {
  const from = fromText === allTime ? 0 : parseTime(fromText, now);
  const to = toText ? parseTime(toText, now) : now;
  if (from >= to) {
    throw new Error("The range ends before it begins. Choose an earlier start, or a later end.");
  }
  return toText ? { from, to, step: stepFor(to - from, maxBuckets) } : rounded(from, to);
}

export const bucketCount = ({ from, to, step }: Range) => Math.ceil((to - from) / step);

export const bucketStart = ({ from, to, step }: Range, index: number) => Math.min(from + index * step, to);

/** Three times the range, around its middle, but not far into the future. */
export function widened({ from, to }: Range, now: number): [number, number] {
  const length = to - from;
  const end = to + length > now ? Math.max(to, Math.ceil(now / minute) * minute) : to + length;
  return [Math.max(0, from - length), Math.min(end, to + length)];
}

/** Round times for an axis, each with as much of the date and the clock as tells them apart. */
export function ticks({ from, to }: Range, most: number): { time: number; label: string }[] {
  const step = stepFor(to - from, most);
  const found = [];
  for (let time = Math.ceil(from / step) * step; time <= to; time += step) {
    const text = new Date(time).toISOString();
    const clock = step < second ? text.slice(14, 23) : text.slice(11, step < minute ? 19 : 16);
    found.push({ time, label: time % day === 0 ? text.slice(step < 30 * day ? 5 : 0, 10) : clock });
  }
  return found;
}

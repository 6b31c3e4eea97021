import { types } from "node:util";
import { checkText, invalid } from "./input.js";
import { performance } from "./timers.js";

/** Milliseconds, or a text such as `"500ms"`, `"90s"`, `"1h30m"` or `"7d"`. */
export type Duration = number | string;

/** A Date, or RFC 3339 text, which keeps a precision of 100 ns. A time of day needs a zone, and a plain date is UTC. */
export type Time = Date | string;

/** A time in units of 100 ns since 1970, the precision of an event's time. */
export type Ticks = bigint;

export const ticksPerMs = 10_000n;
const ticksPerSecond = 10_000_000n;
/** Events have times from 1970 up to this one. */
export const endOfTime: Ticks = BigInt(Date.UTC(2200, 0)) * ticksPerMs;

const unitMs = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000, w: 604_800_000 };

export function isDurationText(value: unknown): value is string {
  return typeof value === "string" && /^(\d+(\.\d+)?(ms|[smhdw]))+$/.test(value);
}

/** Returns a positive duration in milliseconds. */
export function durationMs(what: string, value: unknown): number {
  let ms = typeof value === "number" ? value : 0;
  if (isDurationText(value)) {
    for (const [, amount, unit] of value.matchAll(/([\d.]+)(\D+)/g)) {
      ms += Number(amount) * unitMs[unit as keyof typeof unitMs];
    }
  }
  if (!(ms > 0 && ms <= Number.MAX_SAFE_INTEGER)) {
    throw invalid(what, value, 'give a positive duration, in milliseconds or such as "90s" or "1h30m"');
  }
  return ms;
}

const rfc3339 = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d)(?::(\d\d)(?:\.(\d+))?)?(Z|[+-]\d\d:\d\d)?)?$/i;

/** Refuses text with a time of day and no zone, which `new Date` reads as local time and other programs as UTC. */
export function checkZone(what: string, value: unknown): void {
  const [, , minute, , , zone] = (typeof value === "string" && rfc3339.exec(value)) || [];
  if (minute !== undefined && zone === undefined) {
    throw invalid(what, value, 'the time has no zone; add "Z" for UTC or an offset such as "-05:00", or give a Date');
  }
}

function parseText(text: string): Ticks | undefined {
  const [, day, minute = "00:00", second = "00", fraction = "", zone = "Z"] = rfc3339.exec(text) ?? [];
  const ms = Date.parse(`${day}T${minute}:${second}${zone.toUpperCase()}`);
  // Date.parse reads February 30 as a day in March.
  if (day === undefined || Number.isNaN(ms) || !new Date(day).toISOString().startsWith(day)) {
    return undefined;
  }
  return BigInt(ms) * ticksPerMs + BigInt(fraction.slice(0, 7).padEnd(7, "0"));
}

/** Refuses numbers, since seconds and milliseconds are easily confused. */
export function parseTime(what: string, value: unknown, advice = 'give a Date, or a text such as "2026-01-02T03:04:05.678Z"'): Ticks {
  if (types.isDate(value) && !Number.isNaN(value.getTime())) {
    return BigInt(value.getTime()) * ticksPerMs;
  }
  checkZone(what, value);
  const ticks = typeof value === "string" ? parseText(value) : undefined;
  if (ticks === undefined) {
    throw invalid(what, value, advice);
  }
  return ticks;
}

/** Reads an end of a time range, where a duration means so long ago. The result is within the times of events. */
export function parseBound(what: string, value: unknown, now: Ticks): Ticks {
  const ticks = isDurationText(value)
    ? now - BigInt(Math.round(durationMs(what, value))) * ticksPerMs
    : parseTime(what, value, 'give a Date, a text such as "2026-01-02T03:04:05Z", or an age such as "1h"');
  if (ticks < 0n) {
    return 0n;
  }
  return ticks < endOfTime ? ticks : endOfTime - 1n;
}

/** Reads a position in the order of writes: a cursor, `"start"`, `"now"`, an ingest time or an age. The node checks the texts. */
export function positionText(what: string, value: unknown, now: Ticks): string {
  checkZone(what, value);
  const isForNode = typeof value === "string" && value !== "" && !isDurationText(value);
  return isForNode ? checkText(what, value) : formatTime(parseBound(what, value, now));
}

/** Writes the shortest RFC 3339 form, as nodes do. */
export function formatTime(ticks: Ticks): string {
  const seconds = new Date(Number(ticks / ticksPerSecond) * 1000).toISOString().slice(0, 19);
  const fraction = String(ticks % ticksPerSecond).padStart(7, "0").replace(/0+$/, "");
  return fraction ? `${seconds}.${fraction}Z` : `${seconds}Z`;
}

/**
 * The wall clock in microseconds. Date.now() has whole milliseconds, so an event could sort before one
 * that another process has appended just before. The monotonic clock supplies the fraction.
 */
export class WallClock {
  #offsetMs = 0;
  #lastMs = 0;

  now(wallMs = Date.now(), monotonicMs = performance.now()): Ticks {
    let ms = monotonicMs + this.#offsetMs;
    if (ms < wallMs || ms > wallMs + 2) {
      this.#offsetMs = wallMs - monotonicMs;
      ms = wallMs;
    }
    // A small correction must not reorder events. After a large step back, the new time is the better one.
    if (ms > this.#lastMs || ms < this.#lastMs - 1000) {
      this.#lastMs = ms;
    }
    return BigInt(Math.floor(this.#lastMs * 1000)) * 10n;
  }
}

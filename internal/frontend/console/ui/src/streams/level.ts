import { rawMember } from "../json";

/** From the most severe. "none" is any type that names no level. */
export const levels = ["fatal", "error", "warn", "info", "debug", "none"] as const;

type Level = (typeof levels)[number];

// These are the names that the label detected_level knows.
const spellings: [Level, RegExp][] = [
  ["fatal", /^(fatal[2-4]?|ftl|panic|crit|critical|alert|emerg|emergency)$/i],
  ["error", /^(error[2-4]?|err|severe|fail)$/i],
  ["warn", /^(warn[2-4]?|warning|wrn)$/i],
  ["info", /^(info[2-4]?|information|informational|inf|notice)$/i],
  ["debug", /^(debug[2-4]?|dbg|dbug|fine|finer|finest|trace[2-4]?|trce|verbose|vrb)$/i],
  ["debug", /^CONFIG$/],
];

/** The log level that an event's type names, if any. */
export const levelOf = (type = ""): Level | undefined => spellings.find(([, pattern]) => pattern.test(type))?.[0];

/** The levels of OTLP's severity numbers: 1 to 4, 5 to 8, and so on. */
const severityRanges: Level[] = ["debug", "debug", "info", "warn", "error", "fatal"];

/** The level that an event's type names, or else the level of its OTLP record. */
export function levelOfEvent({ type, data }: { type?: string; data: string }): Level | undefined {
  const named = levelOf(type);
  if (named || !data.startsWith('{"body":')) {
    return named;
  }
  const numbered = severityRanges[Math.ceil(Number(rawMember(data, "severity_number")) / 4) - 1];
  return numbered ?? (rawMember(data, "event_name") ? levelOf(rawMember(data, "severity")?.slice(1, -1)) : undefined);
}

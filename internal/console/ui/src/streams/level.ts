/** From the most severe. "none" is any type that names no level. */
export const levels = ["fatal", "error", "warn", "info", "debug", "none"] as const;

type Level = (typeof levels)[number];

const spellings: [Level, RegExp][] = [
  ["fatal", /^(fatal|panic|crit|critical|alert|emerg|emergency)$/i],
  ["error", /^(error|err|severe)$/i],
  ["warn", /^(warn|warning)$/i],
  ["info", /^(info|information|notice)$/i],
  ["debug", /^(debug|trace)$/i],
];

/** The log level that an event's type names, if any. */
export const levelOf = (type = ""): Level | undefined => spellings.find(([, pattern]) => pattern.test(type))?.[0];
